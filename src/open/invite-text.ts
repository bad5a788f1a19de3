/**
 * Finds an invite link in a text, and undoes what people, mail programs and link scanners do to links. It knows only
 * that a link has fields behind its "#", one of them a secret of 43 characters. Its callers check the other fields.
 *
 * Limit: a link that was cut exactly between two fields after its secret looks whole. So new links end with the secret.
 */

export interface FoundLink {
  /** The address before the "#"; empty if the text has none. */
  readonly page: string;
  readonly fields: URLSearchParams;
}

/** Why a link cannot be repaired, as the end of a sentence. It never quotes the link. */
export interface LinkFault {
  readonly fault: string;
}

const TEXT_LENGTH_MAX = 20_000;
const WRAPPINGS_MAX = 4;
const TRACE_OF_INVITE = /#([^#]*[?&;])?(cluster|secret)=/i;
const ESCAPED_FIELD = /(cluster|secret)%(25)*3D|%(25)*26secret=/i;
const SEED_WITH_QUERY = /seeds=wss?:[^&]*\?/;
/** The field of the secret, with gaps anywhere. Underscores after it are a chat program's italics. */
const SECRET = /[#?&] ?s ?e ?c ?r ?e ?t ?=((?: ?[\w-]){43})_*(?![\w-])/;
/** The last character of 32 bytes in base64url. */
const END_OF_SECRET = /[AEIMQUYcgkosw048]$/;
export const CUT_OFF: LinkFault = { fault: "its end is cut off" };

/** `names` are the fields that the caller reads. Undefined if the text has no trace of an invite. */
export function findLink(text: string, names: readonly string[]): FoundLink | LinkFault | undefined {
  if (text.length > TEXT_LENGTH_MAX)
    return /[#?&](cluster|secret)=/.test(text) ? { fault: "the text around it is too long" } : undefined;
  const plain = unwrapped(text);
  // The fields of a server's address can no longer be told from those of the link.
  if (SEED_WITH_QUERY.test(plain) && !SEED_WITH_QUERY.test(text)) return { fault: "the server's address was changed" };
  const found = plain
    .replace(/([^=/])(?=https?:\/\/)/gi, "$1\n")
    .split("\n")
    .filter((part) => TRACE_OF_INVITE.test(part.replaceAll(" ", "")))
    .map((part) => linkIn(part, names));
  // A mail may show a shortened link beside the whole one.
  const whole = found.filter((link) => "fields" in link);
  if (new Set(whole.map(({ fields }) => String(fields))).size > 1) return { fault: "there are two different links" };
  return whole[0] ?? found[0];
}

/** The text without escapes and link scanners, and with one space for each gap. */
function unwrapped(given: string): string {
  // The source of a mail (quoted-printable) ends its lines with "=". An address bar drops the line break after it.
  const joined = given.replace(/=\s+|=(?!3D)/g, "");
  let text = /cluster=3D.*secret=3D[\w-]{43}/.test(joined) ? joined.replaceAll("=3D", "=") : given;
  for (let i = 0; i < WRAPPINGS_MAX; i++) {
    text = text
      .replace(/&(amp;|amp%3B|#0?38;|#x26;)+|\\u0026/gi, "&")
      // Two forms of Proofpoint's scanner.
      .replace(/^.*\/v3\/__(http\S+)__;.*/s, (_, link: string) => link.replace("*", "#"))
      .replace(/\bu=https?-3A__[^&]*/, (field) => field.replaceAll("-", "%").replaceAll("_", "/"));
    if (SECRET.test(text) && TRACE_OF_INVITE.test(text)) break;
    const escaped = text.split("&").find((field) => ESCAPED_FIELD.test(field));
    // Other scanners have the link in one field of their own address.
    const inner = escaped && /^[^#]*?=(https?[:%].*)/is.exec(escaped)?.[1];
    if (escaped !== undefined) text = decoded(inner ?? text, /(%[0-9a-f]{2})+/gi);
    else if (!text.includes("#")) text = text.replace("%23", "#");
  }
  // An address bar escapes gaps, quotes and all that is not ASCII. Escapes in a server's address stay.
  return decoded(text, /(%(0[9ad]|2[02]|3[ce]|5c|60|[89a-f][0-9a-f]))+/gi)
    .replace(/[\u00ad\u200b-\u200f\u202a-\u202e\u2060\ufeff\\]|<wbr>/g, "")
    .replace(/&(quot|gt|nbsp);/g, '"')
    .replace(/\s[\s>]*/g, " ");
}

function decoded(text: string, escapes: RegExp): string {
  return text.replace(escapes, (run) => new URLSearchParams(`=${run}`).get("")!);
}

function linkIn(text: string, names: readonly string[]): FoundLink | LinkFault {
  const match = SECRET.exec(text);
  if (match === null) return faultOfSecret(text);
  const secret = match[1]!;
  // Otherwise words after a link that was cut off have filled up its secret.
  if (secret.includes(" ") && !END_OF_SECRET.test(secret)) return CUT_OFF;
  const tail = tailIn(text.slice(match.index + match[0].length), names);
  if (typeof tail !== "string") return tail;
  const link = `${text.slice(0, match.index + 1)}secret=${secret}${tail}`.replaceAll(" ", "");
  const fragment = link.slice(link.lastIndexOf("#") + 1);
  const fields = new URLSearchParams(fragment.replace(/^(\/[^?]*|[^=?]*)\?/, ""));
  if (["cluster", "secret"].some((name) => fields.getAll(name).length > 1))
    return { fault: "it names two clusters or two secrets" };
  return {
    page: /https?:\/\/[^#]+(?=#)/i.exec(link)?.[0].replace(/^\w+/, (scheme) => scheme.toLowerCase()) ?? "",
    fields,
  };
}

function faultOfSecret(text: string): LinkFault {
  if (/(CLUSTER|SECRET)=/.test(text)) return { fault: "its letters were changed to capitals" };
  if (/…|\.\.\./.test(text)) return { fault: "a part of it was replaced by dots" };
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
