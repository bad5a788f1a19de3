/**
 * The invite link is `/#/shop?cluster=<id>&secret=<base64url>`, with these optional fields:
 * - `&cart=<id>`: opens a shared cart
 * - `&light`: the tab joins as a light client
 * - `&same-browser`: the cluster has no server
 * - `&class` or `&teach`: the tab belongs to a pupil or to the teacher of a class
 *
 * Everything is in the fragment. A browser never sends it, so only the page learns the secret. It stays in
 * the address bar, so a reload opens the same cluster.
 */

export interface Invite {
  /** 1 to 64 characters of a-z, A-Z, 0-9, `-` and `_`. */
  readonly cluster: string;
  /** 32 bytes in base64url. */
  readonly secret: string;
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
const SECRET = /^[A-Za-z0-9_-]{43}$/;
const CART = /^[a-z0-9-]{1,24}$/;
const LINK_LENGTH_MAX = 2_000;
const SECRET_BYTES = 32;

export function isCartId(text: string): boolean {
  return CART.test(text);
}

export function fragmentOf(invite: Invite): string {
  const cart = invite.cart === undefined ? "" : `&cart=${invite.cart}`;
  const light = invite.light === true ? "&light" : "";
  const place = invite.sameBrowser === true ? "&same-browser" : "";
  const role = invite.class === undefined ? "" : invite.class === "teacher" ? "&teach" : "&class";
  return `#/shop?cluster=${invite.cluster}&secret=${invite.secret}${cart}${light}${place}${role}`;
}

/** The whole link, to this page. */
export function linkOf(invite: Invite): string {
  return `${location.origin}${location.pathname}${fragmentOf(invite)}`;
}

/** Finds the invite in a link, a fragment or a text around one; undefined if there is no complete one. */
export function parseInvite(text: string): Invite | undefined {
  if (text.length > LINK_LENGTH_MAX) return undefined;
  const found = /#\/shop\?([^\s#]*)/.exec(text);
  if (found === null) return undefined;
  const fields = new URLSearchParams(found[1]);
  const cluster = fields.get("cluster") ?? "";
  const secret = fields.get("secret") ?? "";
  const cart = fields.get("cart") ?? undefined;
  if (!CLUSTER.test(cluster) || !SECRET.test(secret)) return undefined;
  return {
    cluster,
    secret,
    ...(cart !== undefined && isCartId(cart) && { cart }),
    ...(fields.has("light") && { light: true }),
    ...(fields.has("same-browser") && { sameBrowser: true }),
    ...(fields.has("class") && { class: "pupil" }),
    ...(fields.has("teach") && { class: "teacher" }),
  };
}

/** Makes an invite to a new cluster with a random name and secret. */
export function newInvite(): Invite {
  const letters = "abcdefghijkmnpqrstuvwxyz23456789";
  const drawn = crypto.getRandomValues(new Uint8Array(8));
  const cluster = `shop-${Array.from(drawn, (byte) => letters[byte % letters.length]).join("")}`;
  const bytes = crypto.getRandomValues(new Uint8Array(SECRET_BYTES));
  const secret = btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
  return { cluster, secret };
}
