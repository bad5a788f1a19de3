/** For tests: the ways in which a link gets mangled when people share it. */

type Change = (link: string) => string;

const inSecret = (link: string, text: string): string => link.replace(/(secret|grant)=.{20}/, (start) => start + text);
const inFragment = (link: string, change: Change): string => link.replace(/(?<=#).*/, change);
const scanned: Change = (link) => `https://scanner.test/?url=${encodeURIComponent(link)}&data=05%7C02&reserved=0`;

/** Variants that still contain the complete invite. */
export const REPAIRED: Readonly<Record<string, Change>> = {
  "a full stop": (link) => `${link}.`,
  "a comma and words": (link) => `${link}, see you & bring a phone`,
  "a closing bracket": (link) => `${link}).`,
  "a closing quote": (link) => `${link}”`,
  "a slash": (link) => `${link}/`,
  "a line break at the end": (link) => `${link}%0D%0A`,
  "round brackets": (link) => `(${link})`,
  "angle brackets": (link) => `<${link}>`,
  "straight quotes": (link) => `"${link}"`,
  "curly quotes": (link) => `„${link}“`,
  italics: (link) => `_${link}_`,
  "a sentence": (link) => `Room #4, see https://school.test/ and join ${link} Thanks!`,
  Markdown: (link) => `[${link.slice(0, 60)}…](${link})`,
  backslashes: (link) => link.replace(/[&_=?]/g, "\\$&"),
  HTML: (link) => `<a href="${link.replaceAll("&", "&amp;")}">Join</a>`,
  "a line break": (link) => inSecret(link, "\r\n"),
  "a space": (link) => inSecret(link, " "),
  "a quoted mail": (link) => `> ${inSecret(link, "\n> ")}\n> Bye`,
  "the source of a mail": (link) => inSecret(link.replaceAll("=", "=3D"), "=\r\n"),
  "invisible characters": (link) => `${inSecret(link, "\u200b\u00ad")}\u200e`,
  "&amp;": (link) => link.replaceAll("&", "&amp;"),
  "&amp; twice": (link) => link.replaceAll("&", "&amp;amp;"),
  "%26": (link) => link.replaceAll("&", "%26"),
  "%3D": (link) => link.replaceAll("=", "%3D"),
  "%23": (link) => link.replace("#", "%23"),
  "an escaped fragment": (link) => inFragment(link, encodeURIComponent),
  "a fragment escaped twice": (link) => inFragment(link, (text) => encodeURIComponent(encodeURIComponent(text))),
  "an escaped link": encodeURIComponent,
  "a tracking field": (link) => `${link}&utm_source=mail`,
  "a tracking query": (link) => `${link}?fbclid=abc`,
  "a link scanner": scanned,
  "two link scanners": (link) => scanned(scanned(link)),
  "a search engine's redirect": (link) => `https://find.test/url?q=${link.replace(/[#=&%]/g, encodeURIComponent)}&sa=D`,
  "a scanner that writes stars": (link) => `https://scanner.test/v3/__${link.replace("#", "*")}__;Iw!!abc$`,
  "a scanner that writes dashes": (link) => {
    const dashed = link.replace(/[^a-z0-9./]/gi, (sign) => `-${sign.charCodeAt(0).toString(16).toUpperCase()}`);
    return `https://scanner.test/v2/url?u=${dashed.replaceAll("/", "_")}&d=Dw`;
  },
  "being pasted twice": (link) => link + link,
};

/** Variants that lose information, each with a fragment of the expected error message. */
export const REFUSED: Readonly<Record<string, readonly [Change, string]>> = {
  "a cut in the secret": [(link) => link.replace(/((secret|grant)=.{40}).*/, "$1"), "cut off"],
  "a cut and words": [(link) => link.replace(/((secret|grant)=.{40}).*/, "$1 see you"), "cut off"],
  "a cut at the first &": [(link) => link.split("&")[0]!, "cut off"],
  "a cut in a later field": [(link) => `${link}&lig`, "cut off"],
  "dots in the middle": [(link) => link.replace(/(secret|grant)=.{20}/, "$1=…"), "dots"],
  capitals: [(link) => inFragment(link, (text) => text.toUpperCase()), "capitals"],
  "a dash by autocorrection": [(link) => link.replace(/((secret|grant)=.{9})../, "$1–"), "secret was changed"],
  "a letter too many": [(link) => inSecret(link, "x"), "secret was changed"],
  "a second link": [(link) => `${link} ${link.replace("cluster=", "cluster=x")}`, "two different links"],
};
