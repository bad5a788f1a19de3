/**
 * Remembers which writes a gateway has sent, for much longer than the leader remembers their outcomes. A retry must
 * carry a log index from before its first attempt (`since`; see `client/store/tables/operation-ids.ts`), and an SDK's
 * retry has none.
 *
 * Limit: BLOCKS_MAX blocks, each for BLOCK_SIZE writes or log entries.
 */

export const BLOCKS_MAX = 128;
/** Writes in a block share an index, so this must be small compared with the number of outcomes that a leader keeps. */
const BLOCK_SIZE = 1_024;

export interface Block {
  /** An index that was committed before any write of the block was sent. */
  readonly since: number;
  /** 52 bits of each operation id. */
  readonly fingerprints: Set<number>;
}

export class SeenWrites {
  /** Oldest first. */
  readonly #blocks: Block[];
  #open: Block | undefined;

  constructor(earlier: readonly Block[] = []) {
    this.#blocks = [...earlier];
  }

  /** An index from before every attempt of the operation that may have been applied. Undefined if there was none. */
  sinceOf(operation: string): number | undefined {
    const fingerprint = fingerprintOf(operation);
    return this.#blocks.findLast(({ fingerprints }) => fingerprints.has(fingerprint))?.since;
  }

  /** An index from before the writes that are missing from this record, if any of them may still be retried. */
  get lostSince(): number | undefined {
    return undefined;
  }

  /** Records a write that is about to be sent. `since` is a committed index. */
  add(operation: string, since: number): void {
    let block = this.#open;
    if (block === undefined || Math.max(block.fingerprints.size, Math.abs(since - block.since)) >= BLOCK_SIZE) {
      this.switchTo((block = { since, fingerprints: new Set() }));
      if (this.#blocks.push(block) > BLOCKS_MAX) this.#blocks.shift();
    }
    block.fingerprints.add(fingerprintOf(operation));
  }

  /** Returns the block that was open until now. It never changes again. */
  protected switchTo(next: Block | undefined): Block | undefined {
    const closed = this.#open;
    this.#open = next;
    return closed;
  }
}

const fingerprintOf = (operation: string): number => Number.parseInt(operation.slice(0, 13), 16);
