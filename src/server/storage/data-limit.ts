/**
 * Decides which commits a server accepts near its data limit. The limit covers the records, hints and history of
 * buckets, with their keys and clocks. A full server must still store its own state in order to start, and tombstones
 * for the keys that it has in order to free space. It must also take access away from users. Tables and history have
 * their own limits.
 */

import { type StorageError, TabringError } from "../../base/errors.ts";
import { USERS_BUCKET, decodeUser, mergeUsers, scopesOf } from "../../core/extensions/access/user-record.ts";
import type { Sibling } from "../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import { storedBytes } from "../../host/driver/memory-storage.ts";
import { NoRoomError } from "../../host/driver/no-room.ts";
import { ACCESS_KEY } from "../../host/driver/node-disk.ts";
import type { StorageWrite, StoreName } from "../../host/driver/ports.ts";
import { decodeRecord } from "../../host/wire/record.ts";
import type { Readable } from "./database.ts";

const DATA_BYTES_MAX = 10 * 1_073_741_824;
/** Space allowed beyond the limit for tombstones to grow, and again for the markers by which they are forgotten. */
const TOMBSTONE_RESERVE_BYTES = 64 * 1_048_576;

export const BUCKET_STORES: readonly StoreName[] = ["records", "hints", "history"];

/** What a commit does to the data of buckets. */
export interface Change {
  readonly growth: number;
  /**
   * The most demanding of the writes that grow. Only a `delete` can lead to less data. `access` stands for roles and
   * revocations, whose size is bounded, and for a user's record unless it only gains scopes.
   */
  readonly adds: "nothing" | "access" | "delete" | "marker" | "clock" | "data";
}

export class DataLimit {
  readonly #bytesMax: number;
  readonly #reserveBytes: number;
  /** The size of the data when a commit was last refused. Reset when a later commit adds data or frees space. */
  #refusedAtBytes = Infinity;
  /** The reserve begins here, so that it also exists under a limit that was set below the size of the data. */
  #reserveFrom: number | undefined;
  /** Markers have a reserve of their own, because nothing could be forgotten once deletes had used it up. */
  #markerBytes = 0;

  constructor(bytesMax = DATA_BYTES_MAX, reserveBytes = TOMBSTONE_RESERVE_BYTES) {
    this.#reserveBytes = reserveBytes;
    this.#bytesMax = bytesMax;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  get advice(): string {
    return (
      `The server is full: the limit is ${this.#bytesMax} bytes. Reads, deletes and tables still work. Delete keys, ` +
      "or restart the server with a larger --data-limit (the option `dataBytesMax`)."
    );
  }

  isFull(bytes: number): boolean {
    return bytes >= Math.min(this.#bytesMax, this.#refusedAtBytes);
  }

  /** Whether the commits can be accepted without reading the values that they replace. */
  surelyFit(bytes: number, commits: readonly (readonly StorageWrite[])[]): boolean {
    for (const writes of commits) bytes += bytesOf(writes);
    return bytes <= this.#bytesMax && this.#refusedAtBytes === Infinity;
  }

  /** The error for a change to data of this size, or undefined if the change is accepted. */
  refusal(bytes: number, { growth, adds }: Change): StorageError | undefined {
    const excess = bytes + growth - this.#bytesMax;
    this.#reserveFrom ??= Math.max(bytes, this.#bytesMax);
    const isReserveSpent = bytes + growth > this.#reserveFrom + this.#reserveBytes;
    const markerBytes = Math.min(excess, this.#markerBytes + (adds === "marker" || growth < 0 ? growth : 0));
    const lacksRoom = { data: excess > 0, clock: isReserveSpent, marker: markerBytes > this.#reserveBytes };
    if (growth > 0 && adds !== "nothing" && adds !== "access" && adds !== "delete" && lacksRoom[adds]) {
      this.#refusedAtBytes = bytes;
      return new NoRoomError("data-limit", `This write was not stored. ${this.advice}`);
    }
    this.#markerBytes = Math.max(0, markerBytes);
    if (growth < 0 || (adds !== "nothing" && adds !== "access" && excess <= 0)) this.#refusedAtBytes = Infinity;
    return undefined;
  }
}

export function bytesOf(writes: readonly StorageWrite[]): number {
  let bytes = 0;
  for (const { key, value } of writes) bytes += storedBytes(key, value ?? undefined);
  return bytes;
}

/** Asks `judge` about each commit in order. A commit that it refuses does not count for the later ones. */
export async function judgeCommits<Refusal>(
  disk: Readable,
  commits: readonly (readonly StorageWrite[])[],
  judge: (change: Change, writes: readonly StorageWrite[]) => Refusal | undefined,
): Promise<(Refusal | undefined)[]> {
  const nameOf = ({ store, key }: StorageWrite) => `${store} ${key}`;
  const isCounted = ({ store }: StorageWrite) => BUCKET_STORES.includes(store);
  const counted = commits.flat().filter(isCounted);
  const stored = await disk.read(counted);
  const values = new Map(counted.map((write, i) => [nameOf(write), stored[i]]));
  return commits.map((writes) => {
    const own = new Map<string, Uint8Array | undefined>();
    const kinds = new Set<Change["adds"]>();
    if (writes.some(isAccessList)) kinds.add("access");
    let growth = 0;
    for (const write of writes.filter(isCounted)) {
      const [name, after] = [nameOf(write), write.value ?? undefined];
      const before = (own.has(name) ? own : values).get(name);
      const more = storedBytes(write.key, after) - storedBytes(write.key, before);
      growth += more;
      own.set(name, after);
      if (isUserRecord(write) && after !== undefined && !onlyGainsScopes(before, after)) kinds.add("access");
      else if (more > 0 && write.store !== "history") kinds.add(kindOf(before, after!));
    }
    const adds =
      (["data", "clock", "marker", "delete", "access"] as const).find((kind) => kinds.has(kind)) ?? "nothing";
    const refusal = judge({ growth, adds }, writes);
    if (refusal === undefined) for (const [name, value] of own) values.set(name, value);
    return refusal;
  });
}

export const isAccessList = ({ store, key }: StorageWrite): boolean => store === "meta" && key === ACCESS_KEY;

/** The address of a hint begins like that of its record. */
const isUserRecord = ({ key }: StorageWrite): boolean => keyOfRecord(key).startsWith(`${USERS_BUCKET}/`);

function onlyGainsScopes(before: Uint8Array | undefined, after: Uint8Array): boolean {
  const userOf = (record: Uint8Array | undefined) =>
    mergeUsers(
      ((record && siblingsOf(record)) ?? []).flatMap(({ value }) => (value === null ? [] : decodeUser(value))),
    );
  const [old, user] = [userOf(before), userOf(after)];
  const [had, lacked] = [new Set(scopesOf(old)), new Set(old.removed.map(({ scope }) => scope))];
  const loses = user.endedAt > old.endedAt || user.removed.some(({ scope }) => !lacked.has(scope));
  return !loses && scopesOf(user).some((scope) => !had.has(scope));
}

/** Sizes cannot identify a delete: a tombstone can be larger than the old value, or have a concurrent sibling. */
function kindOf(before: Uint8Array | undefined, after: Uint8Array): Change["adds"] {
  // A tombstone for a key that this server never had frees nothing, and anybody who may write can make any number.
  if (before === undefined) return "data";
  const [siblings, former] = [siblingsOf(after), siblingsOf(before) ?? []];
  if (siblings === undefined) return "data";
  const weight = weightOf(former);
  if (versionsOf(siblings) === versionsOf(former) && weightOf(siblings) === weight) return "marker";
  const hasOnlyValues = siblings.length > 0 && siblings.every(({ value }) => value !== null);
  if (hasOnlyValues || weightOf(siblings) > weight) return "data";
  return weight > 0 ? "delete" : "clock";
}

function versionsOf(siblings: readonly Sibling[]): string {
  return JSON.stringify(siblings.map(({ dots }) => dots));
}

function weightOf(siblings: readonly Sibling[]): number {
  return siblings.reduce((sum, { value }) => sum + (value === null ? 0 : 1 + value.length), 0);
}

function siblingsOf(record: Uint8Array): readonly Sibling[] | undefined {
  try {
    return decodeRecord(record).set.siblings;
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}
