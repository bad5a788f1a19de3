/** Corrects a single flipped bit with the help of a CRC-32. */

import { crc32 } from "../../base/crc32.ts";

const CRC_POLYNOMIAL = 0xedb88320;

/** Finds bytes that have the CRC-32 `sum` and differ from `bytes` in at most one bit, or returns undefined. */
export function correctedBytes(bytes: Buffer, sum: number): Buffer | undefined {
  const syndrome = crc32(bytes) ^ sum;
  if (syndrome === 0) return bytes;
  // A CRC is linear: the change that a flipped bit causes depends only on that bit's distance from the end.
  for (let bit = 8 * bytes.length - 1, change = 1; bit >= 0; bit--) {
    change = change & 1 ? CRC_POLYNOMIAL ^ (change >>> 1) : change >>> 1;
    if (change === syndrome) return flipped(bytes, bit);
  }
  return undefined;
}

export function flipped(bytes: Buffer, bit: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[Math.floor(bit / 8)]! ^= 1 << (bit % 8);
  return copy;
}
