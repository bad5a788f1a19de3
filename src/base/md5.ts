/**
 * MD5 (RFC 1321), the ring's 128-bit hash (paper, section 4.2). It is used only to place keys, never for security.
 * Every request hashes a short key, so this implementation allocates nothing but its result.
 */

const SINES = Int32Array.from({ length: 64 }, (_, i) => Math.abs(Math.sin(i + 1)) * 2 ** 32);
/** Four rotations for each of the four rounds. */
const ROTATIONS = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];
const INITIAL = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476);
const state = new Int32Array(4);
/** All zero between blocks. */
const block = new Int32Array(16);

/** The 16 bytes of MD5 over `bytes`. */
export function md5Of(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  state.set(INITIAL);
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    block[(at >> 2) & 15] = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    if ((at & 63) === 60) mixBlock();
  }
  // The padding: one set bit, zeros, and the number of bits in the last two words of a block.
  for (; at <= length; at++) block[(at >> 2) & 15]! |= (at < length ? bytes[at]! : 0x80) << (8 * (at & 3));
  if ((length & 63) >= 56) mixBlock();
  block[14] = length << 3;
  block[15] = length >>> 29;
  mixBlock();
  const digest = new Uint8Array(16);
  for (let i = 0; i < 16; i++) digest[i] = state[i >> 2]! >> (8 * (i & 3));
  return digest;
}

function mixBlock(): void {
  let a = state[0]!;
  let b = state[1]!;
  let c = state[2]!;
  let d = state[3]!;
  for (let i = 0; i < 64; i++) {
    let mixed: number;
    if (i < 16) mixed = (((b & c) | (~b & d)) + block[i]!) | 0;
    else if (i < 32) mixed = (((b & d) | (c & ~d)) + block[(5 * i + 1) & 15]!) | 0;
    else if (i < 48) mixed = ((b ^ c ^ d) + block[(3 * i + 5) & 15]!) | 0;
    else mixed = ((c ^ (b | ~d)) + block[(7 * i) & 15]!) | 0;
    const sum = (a + SINES[i]! + mixed) | 0;
    const by = ROTATIONS[4 * (i >> 4) + (i & 3)]!;
    a = d;
    d = c;
    c = b;
    b = (b + ((sum << by) | (sum >>> (32 - by)))) | 0;
  }
  state[0]! += a;
  state[1]! += b;
  state[2]! += c;
  state[3]! += d;
  for (let i = 0; i < 16; i++) block[i] = 0;
}
