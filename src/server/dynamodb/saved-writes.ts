/**
 * Keeps the record of the endpoint's writes (`src/client/dynamodb/seen-writes.ts`) in the data folder, so that a retry
 * is also recognized after a restart. A block is saved when it is complete, and when the server stops. A crash loses
 * the open block, so for RETRY_MS_MAX afterwards every unknown retry is treated as if it had been in that block.
 */

import * as v from "valibot";
import type { Clock, Storage, StorageWrite } from "../../host/driver/ports.ts";
import { BLOCKS_MAX, type Block, SeenWrites } from "../../client/dynamodb/seen-writes.ts";
import { decodeTableRow, encodeTableRow } from "../../host/driver/table-row.ts";

/** A key in the `meta` store, and the prefix of the blocks' keys. */
const KEY = "dynamodb-writes";
const RETRY_MS_MAX = 15 * 60_000;

const stateSchema = v.object({
  /** The number of blocks that have ever been saved. */
  count: v.number(),
  /** The `since` of the open block. */
  open: v.optional(v.number()),
  /** The blocks that crashes have lost, and the wall-clock time until which their writes may be retried. */
  lost: v.optional(v.object({ since: v.number(), until: v.number() })),
});
const blockSchema = v.object({ since: v.number(), fingerprints: v.array(v.number()) });

type State = v.InferOutput<typeof stateSchema>;

export class SavedWrites extends SeenWrites {
  readonly #storage: Storage;
  readonly #clock: Pick<Clock, "wall">;
  readonly #lost: State["lost"];
  #count: number;
  /** The writes whose commit has not succeeded yet. Every commit repeats them, so that no block is skipped. */
  readonly #unsaved = new Map<string, StorageWrite>();
  #saving = Promise.resolve();

  static async open(storage: Storage, clock: Pick<Clock, "wall">): Promise<SavedWrites> {
    const read = async <Schema extends v.GenericSchema>(key: string, schema: Schema) => {
      const [row] = await storage.read([{ store: "meta", key }]);
      const text = row && decodeTableRow(row);
      return text === undefined ? undefined : v.parse(schema, JSON.parse(text));
    };
    const { count, open, lost: before } = (await read(KEY, stateSchema)) ?? { count: 0 };
    const blocks: Block[] = [];
    for (let number = Math.max(0, count - BLOCKS_MAX); number < count; number++) {
      const block = await read(keyOf(number), blockSchema);
      if (block !== undefined) blocks.push({ since: block.since, fingerprints: new Set(block.fingerprints) });
    }
    let lost = before !== undefined && before.until > clock.wall() ? before : undefined;
    if (open !== undefined) lost = { since: Math.min(open, lost?.since ?? open), until: clock.wall() + RETRY_MS_MAX };
    return new SavedWrites(storage, clock, blocks, { count, lost });
  }

  private constructor(storage: Storage, clock: Pick<Clock, "wall">, blocks: readonly Block[], { count, lost }: State) {
    super(blocks);
    this.#storage = storage;
    this.#clock = clock;
    this.#count = count;
    this.#lost = lost;
  }

  override get lostSince(): number | undefined {
    return this.#lost !== undefined && this.#clock.wall() < this.#lost.until ? this.#lost.since : undefined;
  }

  /** Call this once no further write can be sent. Never rejects. */
  close(): Promise<void> {
    this.switchTo(undefined);
    return this.#saving;
  }

  protected override switchTo(next: Block | undefined): Block | undefined {
    const closed = super.switchTo(next);
    const save = (key: string, value: object) =>
      this.#unsaved.set(key, { store: "meta", key, value: encodeTableRow(JSON.stringify(value)) });
    if (closed !== undefined) save(keyOf(this.#count++), { ...closed, fingerprints: [...closed.fingerprints] });
    save(KEY, { count: this.#count, open: next?.since, lost: this.#lost } satisfies State);
    const writes = [...this.#unsaved.values()];
    // After a failure the disk still names an older block as open, which is safe. The storage reports its own trouble.
    this.#saving = this.#storage.commit(writes, "relaxed").then(
      () => writes.forEach((write) => this.#unsaved.get(write.key) === write && this.#unsaved.delete(write.key)),
      () => undefined,
    );
    return closed;
  }
}

const keyOf = (number: number): string => `${KEY}/${number % BLOCKS_MAX}`;
