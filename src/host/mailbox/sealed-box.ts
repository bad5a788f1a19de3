/**
 * What the members of a cluster keep in their box, and how they seal it. All of this is a stored format.
 *
 * A slot has the records of one part of the ring, as a replica stores them. The head has the view, and the sum of each
 * part's record digests, which is also what the Merkle trees have. So one head tells a member which parts differ from
 * its own, and exposes a slot that is missing, old or in the wrong place.
 *
 * The token, the key and the order of the slots are derived from the cluster's secret. The order is secret because a
 * key's part of the ring is public, and the server could otherwise test its guesses of keys.
 */

import { xchacha20, xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import { hkdf } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes } from "@noble/hashes/utils.js";
import { toHex, utf8Encode } from "../../base/bytes.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import { type Digest, addDigests, recordDigest } from "../../core/dynamo/repair/merkle-forest.ts";
import type { KeyedRecord } from "../../core/extensions/follow/followed.ts";
import { type Field, boolean, exactly, optional, struct } from "../wire/fields.ts";
import { decodeGuarded, lendGuarded } from "../wire/record.ts";
import { digest, records } from "../wire/values.ts";
import { view } from "../wire/view-fields.ts";
import { SLOTS, type Slot, TOKEN_BYTES } from "./mailbox-messages.ts";

const FORMAT = 1;
const NONCE_BYTES = 24;

export interface Head {
  /** By part of the ring. */
  readonly sums: readonly Digest[];
  readonly view: View | undefined;
  /** A member has deleted the cluster, so the others must not deposit their copies again. */
  readonly isDeleted: boolean;
}

export const EMPTY_HEAD: Head = { sums: Array<Digest>(SLOTS).fill(0), view: undefined, isDeleted: false };

const HEAD = struct<Head>({
  sums: exactly(SLOTS, digest),
  view: optional("whether there is a view", view),
  isDeleted: boolean("whether the cluster is deleted"),
});
const RECORDS = records(Number.MAX_SAFE_INTEGER);

export function sumOf(some: readonly KeyedRecord[]): Digest {
  return some.reduce((sum, { key, set }) => addDigests(sum, recordDigest(key, set)), 0);
}

const derived = (cluster: string, secret: Uint8Array, purpose: string, length: number): Uint8Array =>
  hkdf(sha256, secret, utf8Encode(cluster), utf8Encode(`tabring mailbox ${FORMAT} ${purpose}`), length);

/** Opens the cluster's box. It does not reveal the key of the contents. */
export const tokenOf = (cluster: string, secret: Uint8Array): string =>
  toHex(derived(cluster, secret, "token", TOKEN_BYTES));

/** The server stores only this hash, so its folder does not give access to a box. */
export const boxIdOf = (token: string): string => toHex(sha256(utf8Encode(token)));

export class SealedBox {
  readonly token: string;
  readonly #key: Uint8Array;
  readonly #random: (count: number) => Uint8Array;
  /** The slot of each part of the ring. */
  readonly #slots: readonly number[];

  constructor(cluster: string, secret: Uint8Array, random: (count: number) => Uint8Array) {
    this.token = tokenOf(cluster, secret);
    this.#key = derived(cluster, secret, "contents", 32);
    this.#random = random;
    const stream = xchacha20(derived(cluster, secret, "order", 32), new Uint8Array(24), new Uint8Array(4 * SLOTS));
    const ranks = new DataView(stream.buffer);
    this.#slots = [...EMPTY_HEAD.sums.keys()].sort((a, b) => ranks.getUint32(4 * a) - ranks.getUint32(4 * b));
  }

  slotOf(part: number): number {
    return this.#slots[part]!;
  }

  sealHead(head: Head): Uint8Array {
    return this.#seal("head", head, HEAD);
  }

  /** Undefined unless a member has sealed it. */
  openHead(sealed: Uint8Array): Head | undefined {
    return this.#open("head", sealed, HEAD);
  }

  sealPart(part: number, some: readonly KeyedRecord[]): Slot {
    const bytes = some.length === 0 ? new Uint8Array() : this.#seal(`part ${part}`, some, RECORDS);
    return { slot: this.slotOf(part), bytes };
  }

  /** Empty unless a member has sealed it for this part. */
  openPart(part: number, sealed: Uint8Array): readonly KeyedRecord[] {
    return this.#open(`part ${part}`, sealed, RECORDS) ?? [];
  }

  #seal<T>(place: string, content: T, field: Field<T>): Uint8Array {
    const nonce = this.#random(NONCE_BYTES);
    const cipher = xchacha20poly1305(this.#key, nonce, utf8Encode(place));
    return concatBytes(nonce, cipher.encrypt(lendGuarded(content, field, FORMAT)));
  }

  /** Throws for authentic bytes of a later format, which must not be taken for damage and overwritten. */
  #open<T>(place: string, sealed: Uint8Array, field: Field<T>): T | undefined {
    let plain: Uint8Array;
    try {
      const cipher = xchacha20poly1305(this.#key, sealed.subarray(0, NONCE_BYTES), utf8Encode(place));
      plain = cipher.decrypt(sealed.subarray(NONCE_BYTES));
    } catch {
      return undefined;
    }
    return decodeGuarded(plain, "hint", field, FORMAT);
  }
}
