/**
 * The log of recent writes: for each partition, the keys most recently changed on this node's disk, in order, with
 * their record digests. `recent-writes.ts` uses it to bring a replica up to date before trees are compared.
 *
 * A position covers every change that was durable when that position was the head. The log never hides a gap: each
 * partition has a floor, and positions below the floor are reported as not covered.
 *
 * Limits: `entriesMax` keys and `bytesMax` bytes of keys, divided equally among the partitions, with at least one key
 * each. The log is kept only in memory, because persisting it would make every write more expensive.
 */

import type { Key, Partition } from "../protocol/identifiers.ts";
import type { Digest } from "./merkle-forest.ts";

/** Increases with each change in any partition. 0 before the first change. */
export type LogPosition = number;

export interface LoggedChange {
  readonly key: Key;
  readonly digest: Digest;
}

/** The changes since the requested positions. */
export interface LogExcerpt {
  /** Partitions for which the log no longer has all changes, in ascending order. */
  readonly uncovered: readonly Partition[];
  /** The changes of the other partitions, in order. */
  readonly changes: readonly Entry[];
  /** All changes up to this position are included. */
  readonly upTo: LogPosition;
  /** Whether there are later changes. */
  readonly more: boolean;
}

interface Entry extends LoggedChange {
  readonly position: LogPosition;
}

interface Stretch {
  /** Ordered by position. Each key appears once, with its latest change. */
  readonly entries: Map<Key, Entry>;
  bytes: number;
}

export class WriteLog {
  /** 16 lower-case hexadecimal digits, generated at each startup because the log does not survive a restart. */
  readonly id: string;
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  readonly #stretches = new Map<Partition, Stretch>();
  readonly #floors = new Map<Partition, LogPosition>();
  #head: LogPosition = 0;
  #size = 0;

  /** If `entriesMax` is 0, nothing is kept or covered, but the head still shows whether anything has changed. */
  constructor(id: string, entriesMax: number, bytesMax: number) {
    this.id = id;
    this.#entriesMax = entriesMax;
    this.#bytesMax = bytesMax;
  }

  get isKept(): boolean {
    return this.#entriesMax > 0;
  }

  /** The position of the last change. */
  get head(): LogPosition {
    return this.#head;
  }

  /** The number of keys. */
  get size(): number {
    return this.#size;
  }

  get memory(): unknown {
    return { id: this.id, head: this.#head, stretches: this.#stretches, floors: this.#floors };
  }

  /** Logs that the key's record is durable with this digest. `partitions` is the total number of partitions. */
  append(partition: Partition, partitions: number, key: Key, digest: Digest): void {
    if (!this.isKept) return void this.#head++;
    const stretch = this.#stretches.get(partition) ?? { entries: new Map<Key, Entry>(), bytes: 0 };
    this.#stretches.set(partition, stretch);
    this.#take(stretch, key);
    stretch.entries.set(key, { key, digest, position: ++this.#head });
    stretch.bytes += bytesOf(key);
    this.#size++;
    const entriesMax = Math.max(1, Math.floor(this.#entriesMax / partitions));
    const bytesMax = this.#bytesMax / partitions;
    if (stretch.entries.size <= entriesMax && stretch.bytes <= bytesMax) return;
    for (const { key: oldest, position } of stretch.entries.values()) {
      if (stretch.entries.size <= entriesMax && (stretch.bytes <= bytesMax || stretch.entries.size === 1)) break;
      this.#take(stretch, oldest);
      this.#floors.set(partition, position);
    }
  }

  /** Removes a key whose record was dropped deliberately, so that no peer tries to fetch it. */
  remove(partition: Partition, key: Key): void {
    const stretch = this.#stretches.get(partition);
    if (stretch === undefined) return;
    this.#take(stretch, key);
    if (stretch.entries.size === 0) this.#stretches.delete(partition);
  }

  /** Marks a gap after a failed write: unknown keys may have changed, so no earlier position covers the partition. */
  breakOff(partition: Partition): void {
    if (!this.isKept) return void this.#head++;
    this.#size -= this.#stretches.get(partition)?.entries.size ?? 0;
    this.#stretches.delete(partition);
    this.#floors.set(partition, ++this.#head);
  }

  /** Whether the log has all changes of the partition after this position. */
  covers(partition: Partition, position: LogPosition): boolean {
    return this.isKept && position <= this.#head && position >= (this.#floors.get(partition) ?? 0);
  }

  /** The digest of the key's durable record, if that has changed recently. */
  digestOf(partition: Partition, key: Key): Digest | undefined {
    return this.#stretches.get(partition)?.entries.get(key)?.digest;
  }

  /** The oldest changes since these positions: at most `changesMax`, and `bytesMax` bytes of keys, but at least one. */
  since(from: ReadonlyMap<Partition, LogPosition>, changesMax: number, bytesMax: number): LogExcerpt {
    const uncovered: Partition[] = [];
    const found: Entry[] = [];
    for (const [partition, position] of from)
      if (!this.covers(partition, position)) uncovered.push(partition);
      else
        for (const entry of this.#stretches.get(partition)?.entries.values() ?? [])
          if (entry.position > position) found.push(entry);
    uncovered.sort((a, b) => a - b);
    found.sort((a, b) => a.position - b.position);
    const changes: Entry[] = [];
    let bytes = 0;
    for (const entry of found) {
      bytes += bytesOf(entry.key);
      if (changes.length >= changesMax || (changes.length > 0 && bytes > bytesMax)) break;
      changes.push(entry);
    }
    const more = changes.length < found.length;
    return { uncovered, changes, upTo: more ? changes.at(-1)!.position : this.#head, more };
  }

  #take(stretch: Stretch, key: Key): void {
    if (!stretch.entries.delete(key)) return;
    stretch.bytes -= bytesOf(key);
    this.#size--;
  }
}

function bytesOf(key: Key): number {
  return 2 * key.length;
}
