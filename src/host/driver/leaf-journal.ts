/**
 * Persists the sums of a node's Merkle leaves (see `core/dynamo/repair/merkle-forest.ts`), so that a restart need not
 * read all records.
 *
 * Each transaction that changes records also writes one journal entry with its changes to the sums, so records and sums
 * change atomically. After CHECKPOINT_AFTER entries or CHANGES_MAX changes, a checkpoint applies the entries to the
 * stored sums and removes them, in one commit. The sums are stored in "stretches" of STRETCH adjacent leaves.
 *
 * A corrupt entry or stretch is ignored. The affected sums stay wrong until the scrub has read the records.
 *
 * Limits: CHECKPOINT_AFTER entries, plus those written during a checkpoint. A failed checkpoint is retried after
 * another CHECKPOINT_AFTER entries.
 */

import { addDigests, type Digest, type Leaf } from "../../core/dynamo/repair/merkle-forest.ts";
import { TabringError } from "../../base/errors.ts";
import { type LeafChange, decodeLeafRow, encodeLeafRow } from "../wire/leaf-row.ts";
import type { Clock, Storage, StorageWrite } from "./ports.ts";

const CHECKPOINT_AFTER = 1_024;
/** Startup reads these changes in addition to the sums. A ring of 256 partitions has twice this many sums. */
const CHANGES_MAX = 65_536;
/** The leaves of eight partitions. */
const STRETCH = 4_096;
const CHANGES_PER_TASK = 4_096;
const ROWS_PER_SCAN = 512;
const BYTES_PER_SCAN = 4_194_304;
const NUMBER_DIGITS = 14;

export class LeafJournal {
  readonly #storage: Pick<Storage, "scan" | "commit">;
  readonly #checkpointAfter: number;
  readonly #clock: Pick<Clock, "nextTask"> | undefined;
  #next = 1;
  #rows = 0;
  #changes = 0;
  #checkpointing: Promise<void> | undefined;

  constructor(
    storage: Pick<Storage, "scan" | "commit">,
    checkpointAfter = CHECKPOINT_AFTER,
    clock?: Pick<Clock, "nextTask">,
  ) {
    this.#clock = clock;
    this.#storage = storage;
    this.#checkpointAfter = checkpointAfter;
  }

  /** Returns all sums that are not 0. Rejects if the storage does. */
  async load(): Promise<{ leaf: Leaf; digest: Digest }[]> {
    const sums: Sums = new Map();
    const { rows, stretches } = await this.#read();
    this.#changes = 0;
    const last = rows.at(-1);
    if (last !== undefined) this.#next = Math.max(this.#next, numberOf(last.key) + 1);
    this.#rows = rows.length;
    // A page can show its first list meanwhile.
    const pauseAfter = this.#pacer();
    for (const [i, { bytes }] of [...stretches, ...rows].entries()) {
      const changes = decoded(bytes);
      apply(sums, changes);
      if (i >= stretches.length) this.#changes += changes.length;
      await pauseAfter(changes.length);
    }
    const leaves: { leaf: Leaf; digest: Digest }[] = [];
    for (const [stretch, digests] of sums) eachSum(stretch, digests, (leaf, digest) => leaves.push({ leaf, digest }));
    return leaves;
  }

  /** Returns the journal entry to add to a transaction that makes these changes. */
  row(changes: readonly LeafChange[]): StorageWrite {
    this.#rows++;
    this.#changes += changes.length;
    return { store: "leaves", key: keyOf("row", this.#next++), value: encodeLeafRow(changes), isNew: true };
  }

  /** Starts a checkpoint if one is due. Call this after each transaction. */
  checkpointIfDue(): void {
    if (this.#checkpointing !== undefined || (this.#rows < this.#checkpointAfter && this.#changes < CHANGES_MAX))
      return;
    this.#rows = this.#changes = 0;
    this.#checkpointing = this.#checkpoint()
      .catch(() => undefined)
      .finally(() => {
        this.#checkpointing = undefined;
      });
  }

  /** Resolves when no checkpoint is running. */
  async idle(): Promise<void> {
    await this.#checkpointing;
  }

  async #checkpoint(): Promise<void> {
    // A scan may see only some of the entries written while it runs, so leave all of those for the next checkpoint.
    const end = keyOf("row", this.#next);
    const { rows: found, stretches } = await this.#read();
    const rows = found.filter(({ key }) => key < end);
    const stored = new Map(stretches.map(({ key, bytes }) => [numberOf(key), bytes]));
    const pauseAfter = this.#pacer();
    const changed = new Map<number, LeafChange[]>();
    for (const { bytes } of rows) {
      const changes = decoded(bytes);
      for (const change of changes) {
        const stretch = Math.floor(change.leaf / STRETCH);
        (changed.get(stretch) ?? changed.set(stretch, []).get(stretch)!).push(change);
      }
      await pauseAfter(changes.length);
    }
    const writes: StorageWrite[] = [];
    for (const [stretch, changes] of changed) {
      const sums: Sums = new Map();
      if (stored.has(stretch)) apply(sums, decoded(stored.get(stretch)!));
      apply(sums, changes);
      const all: LeafChange[] = [];
      eachSum(stretch, sums.get(stretch)!, (leaf, digest) => all.push({ leaf, change: "set", digest }));
      writes.push({
        store: "leaves",
        key: keyOf("stretch", stretch),
        value: all.length === 0 ? null : encodeLeafRow(all),
      });
      await pauseAfter(all.length);
    }
    for (const { key } of rows) writes.push({ store: "leaves", key, value: null });
    await this.#storage.commit(writes, "relaxed");
  }

  /** A large store has over 100,000 sums, which would hold the thread for too long. */
  #pacer(): (count: number) => Promise<void> {
    let work = 0;
    return async (count) => {
      if ((work += count) < CHANGES_PER_TASK) return;
      work = 0;
      await this.#clock?.nextTask?.();
    };
  }

  /** Reads the journal entries, in numerical order, and the stretches. */
  async #read(): Promise<{ rows: Row[]; stretches: Row[] }> {
    const rows: Row[] = [];
    const stretches: Row[] = [];
    for (let after = ""; ;) {
      const page = await this.#storage.scan("leaves", {
        after,
        before: "~",
        countMax: ROWS_PER_SCAN,
        bytesMax: BYTES_PER_SCAN,
      });
      for (const [key, bytes] of page.entries) (key.startsWith("row") ? rows : stretches).push({ key, bytes });
      const last = page.entries.at(-1);
      if (page.done || last === undefined) return { rows, stretches };
      after = last[0];
    }
  }
}

interface Row {
  readonly key: string;
  readonly bytes: Uint8Array;
}

/** Keyed by stretch. With a map keyed by leaf, building the map would dominate the startup time of a large store. */
type Sums = Map<number, Float64Array>;

function decoded(bytes: Uint8Array): readonly LeafChange[] {
  try {
    return decodeLeafRow(bytes);
  } catch (error) {
    if (error instanceof TabringError) return [];
    throw error;
  }
}

function apply(sums: Sums, changes: readonly LeafChange[]): void {
  for (const { leaf, change, digest } of changes) {
    const stretch = Math.floor(leaf / STRETCH);
    let digests = sums.get(stretch);
    if (digests === undefined) sums.set(stretch, (digests = new Float64Array(STRETCH)));
    digests[leaf % STRETCH] = change === "set" ? digest : addDigests(digests[leaf % STRETCH]!, digest);
  }
}

function eachSum(stretch: number, digests: Float64Array, take: (leaf: Leaf, digest: Digest) => void): void {
  for (let i = 0; i < STRETCH; i++) if (digests[i] !== 0) take(stretch * STRETCH + i, digests[i]!);
}

function keyOf(kind: "row" | "stretch", number: number): string {
  return `${kind} ${String(number).padStart(NUMBER_DIGITS, "0")}`;
}
function numberOf(key: string): number {
  return Number(key.slice(key.indexOf(" ") + 1));
}
