/**
 * The operation ids of a store's writes to tables. The leader remembers only the latest operations, so each write
 * names a log index from before its first try (`since`). If operations after that index have been forgotten, the
 * leader refuses an unknown id instead of applying the write a second time.
 *
 * A generated id contains that index, so it is also safe to retry from another tab or after a reload. For ids that the
 * application chooses, the store remembers the index of the last REMEMBERED_MAX.
 */

import { toHex } from "../../base/bytes.ts";
import { parseOperation } from "../../driver/request.ts";

const REMEMBERED_MAX = 65_536;
/** Begins a generated id. A random id of the application's begins with it once in four billion times. */
const MARKER = "7ab1e0d5";
const INDEX_DIGITS = 10;
const RANDOM_BYTES = 7;

export interface Operation {
  readonly operation: string;
  readonly since: number;
  /** No earlier call can have applied it, as far as this store knows. */
  readonly isNew: boolean;
}

export class OperationIds {
  readonly #random: (bytes: number) => Uint8Array;
  /** `since` by id, oldest first; null if every try with the id has certainly failed. */
  readonly #remembered = new Map<string, number | null>();
  /** The highest index that is known to be committed. */
  #committed = 0;

  constructor(random: (bytes: number) => Uint8Array) {
    this.#random = random;
  }

  /** Not the maximum, because a recovery or a restored backup can lower the index. */
  onCommitted(index: number): void {
    this.#committed = index;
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

  /** No try of this operation has been applied, or can be. Its next call counts as its first. */
  onNotApplied({ operation, isNew }: Operation): void {
    if (isNew) this.#remember(operation, null);
  }

  /** The operation is the entry with this index. */
  onApplied({ operation }: Operation, index: number): void {
    if (this.#remembered.has(operation)) this.#remember(operation, index - 1);
  }

  #remember(operation: string, since: number | null): void {
    this.#remembered.delete(operation);
    this.#remembered.set(operation, since);
    if (this.#remembered.size <= REMEMBERED_MAX) return;
    // Many at once, because a map finds its first entry slowly after deletes.
    for (const oldest of [...this.#remembered.keys()].slice(0, REMEMBERED_MAX / 64)) this.#remembered.delete(oldest);
  }
}

function indexIn(operation: string): number | undefined {
  if (!operation.startsWith(MARKER)) return undefined;
  return Number.parseInt(operation.slice(MARKER.length, MARKER.length + INDEX_DIGITS), 16);
}
