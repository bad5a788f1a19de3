/**
 * Finds an invite link in a string, and undoes the changes that people, email clients and link scanners make to links.
 * This module knows only that a link has fields after its "#", one of which is its credential: a 43-character secret,
 * or a grant, which begins with its own length (`host/wire/grant.ts`). Callers validate the other fields.
 *
 * Limit: a link truncated exactly between two fields after its credential looks complete. New links therefore end with
 * the credential.
 */

export interface FoundLink {
  /** The URL before the "#". Empty if the input has none. */
  readonly page: string;
  readonly fields: URLSearchParams;
}

/** Why a link cannot be repaired, phrased as the end of a sentence. It never quotes the link. */
export interface LinkFault {
  readonly fault: string;
}

const TEXT_LENGTH_MAX = 20_000;
const WRAPPINGS_MAX = 4;
const TRACE_OF_INVITE = /#([^#]*[?&;])?((cluster|secret)=|grant=1[0-9a-f]{3}[\w-]{40})/i;
const ESCAPED_FIELD = /(cluster|secret|grant)%(25)*3D|%(25)*26(secret|grant)=/i;
const SEED_WITH_QUERY = /seeds=wss?:[^&]*\?/;
/** Matches the secret field, allowing spaces anywhere. Trailing underscores are a chat program's italics markup. */
const SECRET = /[#?&] ?s ?e ?c ?r ?e ?t ?=((?: ?[\w-]){43})_*(?![\w-])/;
/** Matches the name of the grant field, and captures the grant's length. */
const GRANT_START = /[#?&] ?g ?r ?a ?n ?t ?=(?= ?1((?: ?[0-9a-f]){3}))/;
const GRANT_LENGTH_MIN = 64;
/** The possible last characters of base64url, by its length modulo 4. */
const ENDS = [/$/, /^$/, /[AQgw]$/, /[AEIMQUYcgkosw048]$/];
export const CUT_OFF: LinkFault = { fault: "its end is cut off" };

/** `names` are the fields that the caller reads. Returns undefined if the input has no trace of an invite. */
export function findLink(text: string, names: readonly string[]): FoundLink | LinkFault | undefined {
  if (text.length > TEXT_LENGTH_MAX)
    return /[#?&](cluster|secret)=/.test(text) ? { fault: "the text around it is too long" } : undefined;
  const plain = unwrapped(text);
  // After unescaping, the query fields of a server's URL cannot be distinguished from the link's own fields.
  if (SEED_WITH_QUERY.test(plain) && !SEED_WITH_QUERY.test(text)) return { fault: "the server's address was changed" };
  const found = plain
    .replace(/([^=/])(?=https?:\/\/)/gi, "$1\n")
    .split("\n")
    .filter((part) => TRACE_OF_INVITE.test(part.replaceAll(" ", "")))
    .map((part) => linkIn(part, names));
  // An email may show a shortened link next to the complete one.
  const whole = found.filter((link) => "fields" in link);
  if (new Set(whole.map(({ fields }) => String(fields))).size > 1) return { fault: "there are two different links" };
  return whole[0] ?? found[0];
}

/** Removes escapes and link scanner wrappers, and collapses each run of whitespace to one space. */
function unwrapped(given: string): string {
  // Quoted-printable email source ends its lines with "=". An address bar drops the line break that follows.
  const joined = given.replace(/=\s+|=(?!3D)/g, "");
  let text = /cluster=3D.*(secret|grant)=3D[\w-]{43}/.test(joined) ? joined.replaceAll("=3D", "=") : given;
  for (let i = 0; i < WRAPPINGS_MAX; i++) {
    text = text
      .replace(/&(amp;|amp%3B|#0?38;|#x26;)+|\\u0026/gi, "&")
      // Two forms of Proofpoint's scanner.
      .replace(/^.*\/v3\/__(http\S+)__;.*/s, (_, link: string) => link.replace("*", "#"))
      .replace(/\bu=https?-3A__[^&]*/, (field) => field.replaceAll("-", "%").replaceAll("_", "/"));
    if (credentialsIn(text).length > 0 && TRACE_OF_INVITE.test(text)) break;
    const escaped = text.split("&").find((field) => ESCAPED_FIELD.test(field));
    // Other scanners embed the link in one query parameter of their own URL.
    const inner = escaped && /^[^#]*?=(https?[:%].*)/is.exec(escaped)?.[1];
    if (escaped !== undefined) text = decoded(inner ?? text, /(%[0-9a-f]{2})+/gi);
    else if (!text.includes("#")) text = text.replace("%23", "#");
  }
  // An address bar escapes whitespace, quotes and non-ASCII characters. Escapes within a server's URL are kept.
  return decoded(text, /(%(0[9ad]|2[02]|3[ce]|5c|60|[89a-f][0-9a-f]))+/gi)
    .replace(/[\u00ad\u200b-\u200f\u202a-\u202e\u2060\ufeff\\]|<wbr>/g, "")
    .replace(/&(quot|gt|nbsp);/g, '"')
    .replace(/\s[\s>]*/g, " ");
}

function decoded(text: string, escapes: RegExp): string {
  return text.replace(escapes, (run) => new URLSearchParams(`=${run}`).get("")!);
}

/** The complete secret and the complete grant in a string. `value` may contain spaces. */
function credentialsIn(text: string): { name: string; value: string; from: number; to: number }[] {
  const length = Number.parseInt(GRANT_START.exec(text)?.[1]!.replaceAll(" ", "") ?? "0", 16);
  const grant = new RegExp(`${GRANT_START.source}((?: ?[\\w-]){${length}})_*(?![\\w-])`);
  return Object.entries({ secret: SECRET, ...(length >= GRANT_LENGTH_MIN && { grant }) }).flatMap(([name, pattern]) => {
    const match = pattern.exec(text);
    return match === null ? [] : { name, value: match.at(-1)!, from: match.index, to: match.index + match[0].length };
  });
}

function linkIn(text: string, names: readonly string[]): FoundLink | LinkFault {
  const [credential, second] = credentialsIn(text);
  if (credential === undefined) return faultOfCredential(text);
  if (second !== undefined) return { fault: "it has both a secret and a grant" };
  const { name, value, from, to } = credential;
  // A value with spaces and an invalid last character was truncated, then filled up by the words after the link.
  if (value.includes(" ") && !ENDS[value.replaceAll(" ", "").length % 4]!.test(value)) return CUT_OFF;
  const tail = tailIn(text.slice(to), names);
  if (typeof tail !== "string") return tail;
  const link = `${text.slice(0, from + 1)}${name}=${value}${tail}`.replaceAll(" ", "");
  const fragment = link.slice(link.lastIndexOf("#") + 1);
  const fields = new URLSearchParams(fragment.replace(/^(\/[^?]*|[^=?]*)\?/, ""));
  if (["cluster", name].some((field) => fields.getAll(field).length > 1))
    return { fault: `it names two clusters or two ${name}s` };
  // A page may have a `grant` field of its own, which is no credential.
  if (name === "secret") fields.delete("grant");
  return {
    page: /https?:\/\/[^#]+(?=#)/i.exec(link)?.[0].replace(/^\w+/, (scheme) => scheme.toLowerCase()) ?? "",
    fields,
  };
}

function faultOfCredential(text: string): LinkFault {
  if (/(CLUSTER|SECRET)=/.test(text)) return { fault: "its letters were changed to capitals" };
  if (/…|\.\.\./.test(text)) return { fault: "a part of it was replaced by dots" };
  const [, grant = "", length = "", stray] = /grant=(1([0-9a-f]{3})[\w-]*)([^\w -]+\w)?/.exec(text) ?? [];
  if (stray !== undefined || grant.length > Number.parseInt(length, 16)) return { fault: "its grant was changed" };
  return /secret=([\w-]{44}|[\w-]*[^\w -]+\w)/.test(text) ? { fault: "its secret was changed" } : CUT_OFF;
}

/** The fields after the secret, without the punctuation and the words that follow the link. */
function tailIn(text: string, names: readonly string[]): string | LinkFault {
  const [first = "", ...words] = text.replace(/^=/, "").split(" ");
  const lastField = (fields: string): string => fields.slice(fields.lastIndexOf("&") + 1);
  const isBegun = (fields: string): boolean =>
    fields.includes("&") && names.some((name) => name !== lastField(fields) && name.startsWith(lastField(fields)));
  let joined = first;
  while (words.length > 0 && (isBegun(joined) || /^([\w=-]*&|=)\w/.test(words[0]!))) joined += words.shift()!;
  const tail = /^(&[\w-]*(=[\w%.:/~+=-]*)?)*/.exec(joined)![0];
  const rest = joined.slice(tail.length);
  if (isBegun(tail)) return CUT_OFF;
  if (names.some((name) => rest.includes(`&${name}`))) return { fault: "it has stray characters between its parts" };
  const bare = tail.replace(/[.:/~_]+$/, "");
  const endsInValue = bare === joined && names.some((name) => lastField(tail).startsWith(`${name}=`));
  return endsInValue && /^[a-z0-9-]/.test(words[0] ?? "") ? { fault: "it is unclear where it ends" } : bare;
}
