/** Names a secret without revealing it. This is a lazy chunk for pages on plain HTTP, which have no WebCrypto. */

import { sha256 } from "@noble/hashes/sha2.js";
import { toBase64Url } from "../../base/base64.ts";
import { utf8Encode } from "../../base/bytes.ts";

/** The label is the one with which servers have always stored their replaced secrets. */
export function fingerprintOf(secret: Uint8Array): string {
  return toBase64Url(sha256(Uint8Array.of(...utf8Encode("tabring retired 1"), ...secret)));
}
