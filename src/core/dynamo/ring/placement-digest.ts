/** Lets members and plans detect that they assume different rings. */

import { crc32 } from "../../../base/crc32.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import { type View, stays } from "../membership/membership.ts";
import { keepersOf, isSharded, claimsDigest } from "./ring.ts";

/**
 * A 32-bit digest of everything that decides who owns which partition. In placement 3 that is the claims. In
 * placements 1 and 2 it is the tokens in the members' entries, and which entries exist.
 */
export function placementDigest(view: View): number {
  // Without keepers the checksum is 0, which leaves the digest of the claims unchanged.
  const keepers = keepersOf(view).join() + (isSharded(view) ? " sharded" : "");
  const claims = (claimsDigest(view.claims) ^ crc32(utf8Encode(keepers))) >>> 0;
  const going = view.members.filter((member) => !stays(member)).map((member) => member.node);
  if (view.parameters.placement === 3)
    return going.length === 0 ? claims : crc32(utf8Encode(JSON.stringify([claims, going])));
  const tokens = view.members.map(({ node, capacity, zone, tokens }) => [node, capacity > 0, zone, tokens]);
  return crc32(utf8Encode(JSON.stringify([claims, tokens, going])));
}
