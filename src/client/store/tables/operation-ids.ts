/**
 * The operation ids of a store's table writes. The leader remembers only recent operations, so each write carries a log
 * index from before its first attempt (`since`). If the leader has forgotten operations after that index, it rejects an
 * unknown id rather than risk applying the write twice.
 *
 * A generated id contains that index, so it can also be retried safely from another tab or after a reload. For ids that
 * the application chooses, the store remembers the indexes of the last REMEMBERED_MAX ids.
 */

import { toHex } from "../../../base/bytes.ts";
import { parseOperation } from "../../../host/driver/request.ts";

const REMEMBERED_MAX = 65_536;
/** The prefix of generated ids. A random application id has this prefix with a probability of 1 in 4 billion. */
const MARKER = "7ab1e0d5";
const INDEX_DIGITS = 10;
const RANDOM_BYTES = 7;

export interface Operation {
  readonly operation: string;
  readonly since: number;
  /** As far as this store knows, no earlier call can have applied the operation. */
  readonly isNew: boolean;
}

export class OperationIds {
  readonly #random: (bytes: number) => Uint8Array;
  /** `since` by id, oldest first; null if every attempt with the id has definitely failed. */
  readonly #remembered = new Map<string, number | null>();
  /** The highest index that is known to be committed. */
  #committed = 0;
  #routesIndex = 0;

  constructor(random: (bytes: number) => Uint8Array) {
    this.#random = random;
  }

  /** Overwrites the index instead of keeping the maximum, because a recovery or a restored backup can lower it. */
  onCommitted(index: number): void {
    this.#committed = index;
  }

  /**
   * A partition refuses a `since` from before its table was created, so such a write could not be retried after a
   * timeout. Each index counts only once, so that it cannot undo a later `onCommitted`.
   */
  onRoutes(index: number): void {
    if (index !== this.#routesIndex) this.#committed = Math.max(this.#committed, index);
    this.#routesIndex = index;
  }

  /** `given` is the option `operation` of a call. */
  begin(given: unknown): Operation {
    if (given === undefined) {
      const since = Math.min(this.#committed, 16 ** INDEX_DIGITS - 1);
      const operation = MARKER + since.toString(16).padStart(INDEX_DIGITS, "0") + toHex(this.#random(RANDOM_BYTES));
      return { operation, since, isNew: true };
    }
    const operation = parseOperation(given);
    const remembered = this.#remembered.get(operation);
    const earlier = remembered === undefined ? indexIn(operation) : (remembered ?? undefined);
    const since = earlier ?? this.#committed;
    this.#remember(operation, since);
    return { operation, since, isNew: earlier === undefined };
  }

  /** No attempt of this operation was applied or can still be applied, so the next call counts as its first. */
  onNotApplied({ operation, isNew }: Operation): void {
    if (isNew) this.#remember(operation, null);
  }

  /** The operation was applied as the log entry with this index. */
  onApplied({ operation }: Operation, index: number): void {
    if (this.#remembered.has(operation)) this.#remember(operation, index - 1);
  }

  #remember(operation: string, since: number | null): void {
    this.#remembered.delete(operation);
    this.#remembered.set(operation, since);
    if (this.#remembered.size <= REMEMBERED_MAX) return;
    // Evict in batches, because a Map is slow to find its first entry after many deletes.
    for (const oldest of [...this.#remembered.keys()].slice(0, REMEMBERED_MAX / 64)) this.#remembered.delete(oldest);
  }
}

/** Replaces the random part of an id with digits from `hash`, so that a generated id keeps its index. */
export function withRandomPart(operation: string, hash: string): string {
  return operation.slice(0, -2 * RANDOM_BYTES) + hash.slice(0, 2 * RANDOM_BYTES);
}

function indexIn(operation: string): number | undefined {
  if (!operation.startsWith(MARKER)) return undefined;
  return Number.parseInt(operation.slice(MARKER.length, MARKER.length + INDEX_DIGITS), 16);
}
