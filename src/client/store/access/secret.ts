/** Generates and decodes a cluster's secret and keys. */

import { fromBase64Url, toBase64Url } from "../../../base/base64.ts";
import { toHex } from "../../../base/bytes.ts";

/** Random bytes are fetched in batches: each put needs 16, and fetching 16 costs as much as fetching thousands. */
const RANDOM_BYTES = 4_096;
let unused = new Uint8Array();

export function random(bytes: number): Uint8Array<ArrayBuffer> {
  if (unused.length < bytes) unused = crypto.getRandomValues(new Uint8Array(Math.max(bytes, RANDOM_BYTES)));
  const taken = unused.slice(0, bytes);
  unused = unused.fill(0, 0, bytes).subarray(bytes);
  return taken;
}

/**
 * Decodes a base64url secret to its 32 bytes. Returns undefined if the string is not a valid secret. Never throws.
 *
 * ```ts
 * const isValid = parseSecret(newCluster().secret) !== undefined;
 * ```
 */
export function parseSecret(text: string): Uint8Array | undefined {
  if (typeof text !== "string" || !/^[A-Za-z0-9_-]{43}$/.test(text)) return undefined;
  return fromBase64Url(text);
}

/** Generates a random id and secret. The public function of this name is in `client/open/new-cluster.ts`. */
export function newCluster(): { cluster: string; secret: string } {
  const secret = toBase64Url(random(32));
  return { cluster: toHex(random(8)), secret };
}

/**
 * Generates a random key for sealed buckets: 32 bytes in base64url. Values cannot be read without it, and nothing
 * stores it for you. Never throws.
 *
 * ```ts
 * import { newSealKey } from "tabring";
 *
 * const link = inviteLink({ ...store.invite, seal: newSealKey() }, location.href);
 * ```
 */
export function newSealKey(): string {
  return newCluster().secret;
}
