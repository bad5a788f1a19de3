/**
 * Invite links. The invite is in the URL's fragment, which browsers never send to a server:
 *
 *     #cluster=ID [&seeds=ADDRESS … | &same-browser] [&found] [&light] [&seal=BASE64URL] &secret=BASE64URL
 *     #cluster=ID [&seeds=ADDRESS … | &same-browser] [&seal=BASE64URL] &grant=GRANT
 *
 * Without `seeds`, the server is the one that served the page. The secret or grant comes last so that a truncated link
 * is detected. Other fields and a path, as in `#/shop?cluster=…`, belong to the page.
 */

import type { GuestInvite, Invite } from "../api.ts";
import { TabringError } from "../../base/errors.ts";
import { SAME_BROWSER } from "../../host/browser/signaling.ts";
import { InvalidArgumentError, type Kind, isPlain, kind, parseArgument } from "../../host/driver/arguments.ts";
import { findLink } from "./invite-text.ts";
import { isLoopback, isServerAddress } from "../../host/wire/signaling-news.ts";

const CLUSTER = /^[A-Za-z0-9_-]{1,64}$/;
const SECRET = /^[A-Za-z0-9_-]{43}$/;
const FIELDS = ["cluster", "seeds", SAME_BROWSER, "found", "secret", "light", "seal", "grant"];
/** In a link with a secret, such a field belongs to the page, because it is too short to be a grant or a key. */
const PAGE_FIELD = /^(grant|seal)=.{0,40}$/;
/** The name of a secret, key or grant in a URL, however it is escaped, with the start of its value. */
const CREDENTIAL = /(secret|seal|grant)(=|%(25)*3D)[\w%=-]{43}/i;

const LINK = kind("a string or a URL", (given) => typeof given === "string" || given instanceof URL);
const PAGE: Kind = {
  wanted: "an absolute URL, such as `location.href`",
  own: (given) => {
    try {
      return new URL(given as string);
    } catch {
      return undefined;
    }
  },
};

const ANY_INVITE: Kind = {
  wanted: "an invite with `cluster`, `seeds` and either `secret` or `grant`, such as `store.invite`",
  own: (given) => {
    if (!isPlain(given) || !Array.isArray(given["seeds"])) return undefined;
    const { cluster, secret = "", grant, seal, found, light } = given;
    if ([cluster, secret, grant ?? "", seal ?? ""].some((field) => typeof field !== "string")) return undefined;
    const invite = { cluster, secret, seeds: given["seeds"].map(String), grant, seal, found, light } as Invite;
    return faultOf(invite) === undefined ? invite : undefined;
  },
};

/** A server's invite. It drops the sealing key, which a server must not keep or print. */
export const INVITE: Kind = {
  wanted: "an invite with `cluster`, `secret` and `seeds`, such as a member's `store.invite`",
  own: (given, of) => {
    const { cluster, secret, seeds, found, light } = (ANY_INVITE.own(given, of) ?? {}) as Partial<Invite>;
    return secret ? { cluster, secret, seeds, found, light } : undefined;
  },
};

/**
 * A URL contains an invite that is incomplete or was altered. Nothing was opened.
 *
 * ```ts
 * try {
 *   parseInvite(location.href);
 * } catch (error) {
 *   if (error instanceof TabringError && error.code === "damaged-invite") document.body.textContent = error.message;
 * }
 * ```
 */
export class DamagedInviteError extends TabringError {
  constructor(fault: string) {
    super("damaged-invite", `The invite link is damaged: ${fault}. Nothing was opened. Ask for the whole link again.`);
  }
}

/**
 * Parses the invite in a URL's fragment, and returns it as options for `openStore`. Returns undefined if there is no
 * invite. Accepts the links that `inviteLink` creates and that the server prints.
 *
 * The result has `shared` set. It also has `light` and `cache` set if the link asks for a light client, or if this page
 * was served over plain HTTP, where browsers support only light clients. For a guest link, the result has `grant`, and
 * its `secret` is empty.
 *
 * Links that were mangled in transit are repaired. This covers surrounding punctuation or words, line breaks, `&amp;`,
 * percent-encoding, and wrapping by a link scanner.
 *
 * Throws a `DamagedInviteError` if the fragment has a `cluster` or `secret` field but no complete invite.
 *
 * ```ts
 * const store = await openStore(parseInvite(location.href) ?? { cluster: "my-app" });
 * ```
 */
export function parseInvite(link: string | URL): Invite | undefined {
  const text = String(parseArgument<string | URL>("The link of parseInvite", link, LINK, "Nothing was read.")).trim();
  const found = findLink(text, FIELDS);
  if (found === undefined) return undefined;
  if ("fault" in found) throw new DamagedInviteError(found.fault);
  const { page, fields } = found;
  const named = [...fields.getAll("seeds"), ...(fields.has(SAME_BROWSER) ? [SAME_BROWSER] : [])];
  const seeds = named.length > 0 ? named : [serverOf(page)];
  const reserved = [...fields].filter(([name, value]) => fields.has("grant") || !PAGE_FIELD.test(`${name}=${value}`));
  const invite: Invite = {
    cluster: fields.get("cluster") ?? "",
    secret: fields.get("secret") ?? "",
    seeds,
    shared: true,
    ...Object.fromEntries(reserved.filter(([name]) => name === "grant" || name === "seal")),
  };
  const fault = faultOf(invite);
  if (fault !== undefined) throw new DamagedInviteError(fault);
  if (invite.grant !== undefined) return invite;
  if (fields.has("light") || globalThis.isSecureContext === false) return { ...invite, light: true, cache: true };
  return fields.has("found") ? { ...invite, found: true } : invite;
}

/**
 * Returns the URL `page` with the invite in its fragment. The page's own path and fields in the fragment are kept, and
 * any earlier invite is replaced. Anyone who has a link with the secret can read and change all data; pass the result
 * of `store.grant` to create a guest link instead. The link for a cluster without a server works only in this browser.
 *
 * Throws an `InvalidArgumentError` if `invite` is incomplete, if `page` is not an absolute URL, or if a guest link
 * would reveal a secret that is elsewhere in `page`.
 *
 * ```ts
 * const link = inviteLink(store.invite, location.href);
 * const forPhones = inviteLink({ ...store.invite, light: true }, "http://192.168.1.7:8787/");
 * ```
 */
export function inviteLink(invite: Invite | GuestInvite, page: string | URL): URL {
  const nothing = "No link was created.";
  const parsed = parseArgument<Invite>("The invite", invite, ANY_INVITE, nothing);
  const { cluster, secret, grant, seal, seeds, found, light } = parsed;
  const url = parseArgument<URL>("The page of inviteLink", page, PAGE, nothing);
  const own = serverOf(url.href);
  const places = [...new Set(seeds.map((seed) => seenFrom(url, seed)))];
  if (grant) removeMangledInvite(url);
  const { path, query } = fragmentOf(url.href);
  const fields = [
    ...pageFields(query, grant !== undefined),
    `cluster=${cluster}`,
    ...(places.every((seed) => seed === own) ? [] : places).map((seed) =>
      seed === SAME_BROWSER ? seed : `seeds=${encodeURIComponent(seed)}`,
    ),
    ...(found === true && !grant ? ["found"] : []),
    ...(light === true && !grant ? ["light"] : []),
    ...(seal ? [`seal=${seal}`] : []),
    grant ? `grant=${grant}` : `secret=${secret}`,
  ];
  url.hash = (path === "" ? "" : `${path}?`) + fields.join("&");
  return url;
}

function pageFields(query: string, isGuest: boolean): string[] {
  const isOwn = (field: string) => !FIELDS.includes(field.split("=")[0]!) || (!isGuest && PAGE_FIELD.test(field));
  return query.split("&").filter((field) => field !== "" && isOwn(field));
}

/**
 * The page may have been opened with a mangled link, as in `&amp;secret=…`. Such a field looks like one of the page's
 * own, and a guest link that kept it would give the secret away.
 */
function removeMangledInvite(url: URL): void {
  const hasCredential = (text: string) =>
    CREDENTIAL.test(text.replaceAll("%20", "")) || findLink(text, FIELDS) !== undefined;
  const { path, query } = fragmentOf(url.href);
  if (hasCredential(`#${path}?${pageFields(query, true).join("&")}`)) url.hash = hasCredential(`#${path}`) ? "" : path;
  if (hasCredential(url.pathname + url.search))
    throw new InvalidArgumentError(
      "The page of inviteLink has an invite or a secret before its #, which a guest link would reveal. " +
        "No link was created. Pass the page's plain address.",
    );
}

function isGrant(text: string): boolean {
  return /^1[0-9a-f]{3}[\w-]{60,}$/.test(text) && text.length === Number.parseInt(text.slice(1, 4), 16);
}

function faultOf({ cluster, secret, grant, seal, seeds }: Invite): string | undefined {
  if (!CLUSTER.test(cluster)) return "the cluster's id is missing or not valid";
  if (grant === undefined && !SECRET.test(secret)) return "the secret is missing or not valid";
  if (grant !== undefined && (secret !== "" || !isGrant(grant))) return "the grant is not valid";
  if (seal !== undefined && !SECRET.test(seal)) return "the sealing key is not valid";
  if (seeds.join() === SAME_BROWSER || seeds.every(isServerAddress)) return undefined;
  return "the server's address is missing or not valid";
}

/** The parts of `#path?query`, `#path` or `#query`. */
function fragmentOf(address: string): { path: string; query: string } {
  const fragment = /#(.*)/s.exec(address)?.[1] ?? "";
  if (/^[^/?]*=/.test(fragment)) return { path: "", query: fragment };
  const [path = "", ...rest] = fragment.split("?");
  return { path, query: rest.join("?") };
}

/** Returns the WebSocket URL of the server that served a page, or an empty string if the page is not from a server. */
export function serverOf(page: string): string {
  const [, secure, host] = /^http(s?):\/\/(?:[^/?#]*@)?([^/?#]+)/.exec(page) ?? [];
  return host === undefined ? "" : `ws${secure}://${host}/signal`;
}

/** A localhost server on the page's port is the page's own server. Use the page's host name so a phone can reach it. */
function seenFrom(page: URL, seed: string): string {
  if (!isLoopback(seed)) return seed;
  const renamed = new URL(seed);
  renamed.hostname = page.hostname;
  return renamed.href === serverOf(page.href) ? renamed.href : seed;
}
