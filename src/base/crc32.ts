/**
 * CRC-32 (IEEE 802.3, polynomial 0xEDB88320), eight bytes at a time. It detects flipped bits, not attackers.
 */

/** Eight tables of 256 entries. They are signed so that the checksum stays within the engine's 32-bit integers. */
const TABLES = new Int32Array(8 * 256);
for (let i = 0; i < TABLES.length; i++) {
  let value = i < 256 ? i : TABLES[i - 256]!;
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? 0xedb88320 ^ (value >>> 1) : value >>> 1;
  TABLES[i] = value;
}

/** The unsigned 32-bit checksum of `bytes` from `start` to `end`. Pass an earlier checksum as `seed` to continue it. */
export function crc32(bytes: Uint8Array, seed = 0, start = 0, end: number = bytes.length): number {
  const tables = TABLES;
  let crc = ~seed;
  let i = start;
  while (i + 8 <= end) {
    const low = crc ^ (bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24));
    crc =
      tables[0x700 | (low & 0xff)]! ^
      tables[0x600 | ((low >>> 8) & 0xff)]! ^
      tables[0x500 | ((low >>> 16) & 0xff)]! ^
      tables[0x400 | (low >>> 24)]! ^
      tables[0x300 | bytes[i + 4]!]! ^
      tables[0x200 | bytes[i + 5]!]! ^
      tables[0x100 | bytes[i + 6]!]! ^
      tables[bytes[i + 7]!]!;
    i += 8;
  }
  while (i < end) crc = tables[(crc ^ bytes[i++]!) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}
