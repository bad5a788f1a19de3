/** The keys and values of the benchmark. A value begins with its key's number and a version, so it can be checked. */

import { Prng } from "../src/base/prng.ts";

export const VALUE_BYTES = 900;
/** The number of distinct payloads. They are random, so that compression saves nothing. */
const BODIES = 256;
/** A number is encoded as six ASCII characters of five bits each, offset from "0". */
const DIGITS = 6;
const ZERO = 48;
const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** A system has returned something that was not written. */
export class WrongItemError extends Error {}

export const keyOf = (number: number): string => `user${number}`;

export function range(from: number, before: number, step = 1): number[] {
  return Array.from({ length: Math.ceil((before - from) / step) }, (_, i) => from + i * step);
}

function numberAt(value: Uint8Array, at: number): number {
  let number = 0;
  for (let i = 0; i < DIGITS; i++) number = number * 32 + value[at + i]! - ZERO;
  return number;
}

export const keyIn = (value: Uint8Array): number => numberAt(value, 0);
export const versionIn = (value: Uint8Array): number => numberAt(value, DIGITS);

/** A check that is cheap enough to run on every get of a round. */
export function assertItem(key: number, value: Uint8Array | undefined): asserts value is Uint8Array {
  if (value?.length !== VALUE_BYTES)
    throw new WrongItemError(`A get of ${keyOf(key)} returned ${value?.length ?? "no"} bytes.`);
  if (keyIn(value) !== key) throw new WrongItemError(`A get of ${keyOf(key)} returned the item of another key.`);
}

export class Items {
  static readonly #made = new Map<boolean, Items>();
  readonly #bodies: readonly Uint8Array[];
  /** The version of the most recently generated value. */
  version = 0;

  private constructor(isText: boolean) {
    const random = Prng.fromNumber(1);
    const byte = (): number => (isText ? LETTERS.charCodeAt(random.below(LETTERS.length)) : random.below(256));
    this.#bodies = Array.from({ length: BODIES }, () => Uint8Array.from({ length: VALUE_BYTES }, byte));
  }

  static of({ isText = false }: { readonly isText?: boolean }): Items {
    if (!this.#made.has(isText)) this.#made.set(isText, new Items(isText));
    return this.#made.get(isText)!;
  }

  next(key: number, bytes = VALUE_BYTES): Uint8Array {
    return this.#make(key, ++this.version, bytes);
  }

  /** Compares every byte, and requires a version of at least `since`. */
  assertWhole(key: number, value: Uint8Array | undefined, since = 0, bytes = VALUE_BYTES): void {
    if (value?.length !== bytes || this.#make(key, versionIn(value), bytes).some((byte, i) => byte !== value[i]))
      throw new WrongItemError(`The item of ${keyOf(key)} is missing or corrupt.`);
    if (versionIn(value) < since) throw new WrongItemError(`The item of ${keyOf(key)} is out of date.`);
  }

  #make(key: number, version: number, bytes: number): Uint8Array {
    const value = this.#bodies[version & (BODIES - 1)]!.slice(0, bytes);
    for (let i = 0; i < DIGITS; i++) {
      const shift = 5 * (DIGITS - 1 - i);
      value[i] = ZERO + ((key >> shift) & 31);
      value[DIGITS + i] = ZERO + ((version >> shift) & 31);
    }
    return value;
  }
}
