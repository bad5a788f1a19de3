/**
 * The invite link is `/#/shop?cluster=<id>&secret=<base64url>`, plus the optional fields below. They are written before
 * the secret so that a truncated link can be detected, but are also accepted after it.
 * - `&cart=<id>`: opens a shared cart
 * - `&light`: the tab joins as a light client
 * - `&same-browser`: the cluster has no server
 * - `&class` or `&teach`: the tab belongs to a student or to the teacher of a class
 *
 * A guest link has `grant=` instead of `secret=`. It opens a class as a student or, with `&view`, one cart read-only.
 *
 * Everything is in the URL fragment, which browsers never send to the server, so only the page sees the secret. The
 * fragment stays in the address bar, so a reload opens the same cluster. The exception is a teacher's pages, which are
 * projected. Their addresses, `#/class/<cluster>` and `#/class/<cluster>/shop`, leave the secret in the browser.
 */

import { toBase64Url } from "../../src/base/base64.ts";
import { CUT_OFF, type LinkFault, findLink } from "../../src/client/open/invite-text.ts";

export interface Invite {
  /** 1 to 64 characters of a-z, A-Z, 0-9, `-` and `_`. */
  readonly cluster: string;
  /** 32 bytes in base64url. Empty in a guest link. */
  readonly secret: string;
  /** The credential of a guest link. */
  readonly grant?: string;
  /** The guest link shows the cart that its grant names. */
  readonly view?: boolean;
  /** The page may be on a projector, so neither it nor its address shows the secret. */
  readonly projected?: boolean;
  /** The shared cart that the link opens, if any. */
  readonly cart?: string | undefined;
  /** This tab can shop, but stores no data for others. */
  readonly light?: boolean;
  /** The cluster has no server. Its tabs find each other within one browser, and the link works only there. */
  readonly sameBrowser?: boolean;
  /** The role of this tab in a class that uses the cluster. */
  readonly class?: "pupil" | "teacher";
}

const CLUSTER = /^[A-Za-z0-9_-]{1,64}$/;
const CART = /^[a-z0-9-]{1,24}$/;
const FIELDS = ["cluster", "secret", "grant", "view", "cart", "light", "same-browser", "class", "teach", "found"];
const SECRET_BYTES = 32;

export function isCartId(text: string): boolean {
  return CART.test(text);
}

export type ProjectedPlace = Pick<Invite, "cluster" | "class" | "light">;

/** Undefined unless the fragment is the address of a projected page. */
export function projectedPlaceIn(fragment: string): ProjectedPlace | undefined {
  const [, cluster, shop, light] = /^#\/class\/([\w-]{1,64})(\/shop)?(\?light)?$/.exec(fragment) ?? [];
  if (cluster === undefined) return undefined;
  return { cluster, light: light !== undefined, ...(shop === undefined && { class: "teacher" }) };
}

/** A guest's invite to the same cluster. */
export function guestInvite({ cluster, sameBrowser }: Invite, grant: string): Invite {
  return { cluster, secret: "", grant, ...(sameBrowser === true && { sameBrowser }) };
}

/** Whether the tab holds no replicas. A member needs Web Crypto and Web Locks, which exist only in secure contexts. */
export function isLight({ light, grant }: Invite): boolean {
  return light === true || grant !== undefined || !isSecureContext;
}

export function fragmentOf(invite: Invite): string {
  if (invite.projected === true) {
    const page = invite.class === "teacher" ? "" : "/shop";
    return `#/class/${invite.cluster}${page}${invite.light === true ? "?light" : ""}`;
  }
  const cart = invite.cart === undefined ? "" : `&cart=${invite.cart}`;
  const light = invite.light === true ? "&light" : "";
  const place = invite.sameBrowser === true ? "&same-browser" : "";
  const role = invite.class === undefined ? "" : invite.class === "teacher" ? "&teach" : "&class";
  const view = invite.view === true ? "&view" : "";
  const credential = invite.grant === undefined ? `secret=${invite.secret}` : `grant=${invite.grant}`;
  return `#/shop?cluster=${invite.cluster}${cart}${light}${place}${role}${view}&${credential}`;
}

/** The full invite URL for this page. */
export function linkOf(invite: Invite): string {
  return `${location.origin}${location.pathname}${fragmentOf(invite)}`;
}

/** `page` is the address before the "#", if the text has one. */
export type Reading = { readonly invite: Invite; readonly page: string } | LinkFault;

/** Extracts and repairs an invite from a link, a fragment or surrounding text. Undefined if nothing resembles one. */
export function readInvite(text: string): Reading | undefined {
  const found = findLink(text, FIELDS);
  if (found === undefined) return /#\/s(h(op?)?)?\b/.test(text) ? CUT_OFF : undefined;
  if ("fault" in found) return found;
  const { page, fields } = found;
  const [cluster, secret, cart] = [fields.get("cluster") ?? "", fields.get("secret"), fields.get("cart")];
  const grant = fields.get("grant");
  if (!CLUSTER.test(cluster) || (secret ?? grant) === null)
    return { fault: "the cluster’s name is missing or was changed" };
  if (cart !== null && !isCartId(cart)) return { fault: "the cart’s name is cut off or was changed" };
  // Reject unknown flags, which may be a garbled `class`. Unknown fields with a value are tracking parameters.
  if ([...fields].some(([name, value]) => value === "" && !FIELDS.includes(name)))
    return { fault: "a word in it was changed" };
  const invite: Invite = {
    cluster,
    secret: secret ?? "",
    ...(grant !== null && { grant, ...(fields.has("view") && { view: true }) }),
    ...(cart !== null && { cart }),
    ...(fields.has("light") && { light: true }),
    ...(fields.has("same-browser") && { sameBrowser: true }),
    ...(fields.has("class") && { class: "pupil" }),
    ...(fields.has("teach") && { class: "teacher" }),
  };
  return { invite, page };
}

/** Returns undefined unless the string contains a complete invite. */
export function parseInvite(text: string): Invite | undefined {
  const reading = readInvite(text);
  return reading !== undefined && "invite" in reading ? reading.invite : undefined;
}

/** Random letters and digits that are hard to mix up, five bits each. */
export function generateLetters(count: number): string {
  const letters = "abcdefghijkmnpqrstuvwxyz23456789";
  return Array.from(crypto.getRandomValues(new Uint8Array(count)), (byte) => letters[byte % letters.length]).join("");
}

/** Makes an invite to a new cluster with a random name and secret. */
export function newInvite(): Invite {
  const cluster = `shop-${generateLetters(8)}`;
  const bytes = crypto.getRandomValues(new Uint8Array(SECRET_BYTES));
  return { cluster, secret: toBase64Url(bytes) };
}
