/**
 * A 52-bit string hash: two 32-bit multiply-xor lanes that are mixed at the end. It is meant for digests that are
 * compared and summed, and is not cryptographic. With 52 bits, the sum of two digests is still exact in a JavaScript
 * number.
 */

/** One more than the largest digest. */
export const HASH52_END = 2 ** 52;

const LANE_A = 0x85ebca6b;
const LANE_B = 0xc2b2ae35;

/** Returns an integer from 0 to 2^52 - 1 that depends on every UTF-16 code unit of `text` and on its position. */
export function hash52(text: string): number {
  let a = 0x9e3779b9 ^ text.length;
  let b = 0x27d4eb2f;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    a = Math.imul(a ^ unit, LANE_A);
    b = Math.imul(b ^ unit, LANE_B);
    // Without this, the high bits would never influence the low ones.
    a ^= a >>> 15;
    b ^= b >>> 13;
  }
  a = finish(a ^ Math.imul(b, LANE_A));
  b = finish(b ^ Math.imul(a, LANE_B));
  return (a >>> 12) * 2 ** 32 + (b >>> 0);
}

function finish(lane: number): number {
  let mixed = lane ^ (lane >>> 16);
  mixed = Math.imul(mixed, LANE_B);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, LANE_A);
  return mixed ^ (mixed >>> 16);
}
