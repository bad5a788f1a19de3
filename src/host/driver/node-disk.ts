/**
 * The disk of one node. Performs the node's storage effects through group commit, converts between records and bytes,
 * and reports each result as an event. A scan waits for all earlier writes of records, hints and history, because the
 * node relies on seeing them.
 */

import { TabringError } from "../../base/errors.ts";
import { Slab } from "../../base/slab.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { NodeMeta, ReadRecord } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import { COVERED_ADDRESS } from "../../core/dynamo/replica/coverage-row.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import type { LeafChange } from "../wire/leaf-row.ts";
import { decodeMeta, encodeMeta } from "../wire/node-meta.ts";
import { decodeRecord, lendRecord } from "../wire/record.ts";
import type { DiskRecords } from "./disk-records.ts";
import { currentCoverage } from "./earlier-coverage.ts";
import type { Happening } from "./freezable-input.ts";
import { GroupCommit } from "./group-commit.ts";
import { KeyListing } from "./key-listing.ts";
import { NoRoomError } from "./no-room.ts";
import { onDemand } from "./on-demand.ts";
import type { Clock, ScanPage, Storage, StorageWrite } from "./ports.ts";
import { asError } from "./request-errors.ts";
import { TombstoneFilter } from "./tombstone-filter.ts";

/** The key of the node's own state in the store `meta`. */
export const META_KEY = "node";
/** The key of the access list in the store `meta`. */
export const ACCESS_KEY = "access";

const TABLE_PAGE_BYTES = 8 * 1_048_576;
const LONG_LISTING = 128;
/** With more stores in flight, a page would spend more time on showing each record twice than that could save. */
const QUIET_STORES_MAX = 4;

const inspecting = onDemand("the inspector", () => import("./disk-records.ts"));

type EffectOf<Kind extends Effect["kind"]> = Extract<Effect, { kind: Kind }>;
type Writes = EffectOf<"store">["writes"];

export interface NodeDiskHandlers {
  /** A storage effect has completed or failed. */
  ended(result: Happening): void;
  /** See `DriverOptions.onStoring`. */
  storing?(key: Key, set: DvvSet): (() => void) | undefined;
  /** These writes are durable. */
  stored(writes: Writes): void;
  refusalChanged(): void;
}

export class NodeDisk {
  readonly #storage: GroupCommit;
  readonly #files: Pick<Storage, "wipe" | "peekRecord">;
  readonly #keys: KeyListing;
  readonly #history: Config["history"];
  readonly #handlers: NodeDiskHandlers;
  readonly #slab: Slab | undefined;
  readonly #nextTask: () => Promise<void> | undefined;
  #nextTurn = Promise.resolve();
  #storesInFlight = 0;
  /** Those of them that a scan or a listing must see. */
  #scannedInFlight = 0;
  /** The most stores that were in flight since the disk was last idle, and in the period before. */
  #peak = 0;
  #lastPeak = 0;
  /** Why the disk rejected the latest write of records or hints; undefined if that write succeeded. */
  refusal: string | undefined;
  /** The access list that the disk had when it was opened. */
  accessRow: Uint8Array | undefined;
  /** Set when the code for tables or guests is loaded, which happens before the node writes such a row. */
  lendTableRow!: (text: string) => Uint8Array;
  /** Set when the code for tables is loaded. */
  decodeTableRow!: (bytes: Uint8Array) => string | undefined;

  constructor(storage: Storage, clock: Clock, history: Config["history"], handlers: NodeDiskHandlers) {
    this.#history = history;
    this.#storage = new GroupCommit(storage, clock);
    this.#keys = new KeyListing(storage, () => this.#earlierWrites());
    this.#nextTask = () => clock.nextTask?.();
    this.#files = storage;
    this.#handlers = handlers;
    this.#slab = storage.takesViews === true ? new Slab() : undefined;
  }

  /** Resolves with the node's persisted state, or undefined at its first start. Rejects if the state is corrupt. */
  async open(slicesPerSecond: () => number): Promise<NodeMeta | undefined> {
    await this.#storage.open(slicesPerSecond);
    const [bytes, access] = await this.#storage.read([META_KEY, ACCESS_KEY].map((key) => ({ store: "meta", key })));
    this.accessRow = access;
    return bytes === undefined ? undefined : decodeMeta(bytes);
  }

  /**
   * Returns a page of table rows. They are stored in `meta`. The upper bound works because
   * "0" is the character after "/".
   */
  tableRows(countMax: number, after = "table/"): Promise<ScanPage> {
    return this.#storage.scan("meta", { after, before: "table0", countMax, bytesMax: TABLE_PAGE_BYTES });
  }

  /** Returns a page of the rows of `usage-ledger.ts`, which are stored like table rows. */
  usageRows(after = "usage/"): Promise<ScanPage> {
    return this.#storage.scan("meta", { after, before: "usage0", countMax: 4_096, bytesMax: TABLE_PAGE_BYTES });
  }

  load({ ticket, reads }: EffectOf<"load">): void {
    const keys = reads.map(({ store, address }) => ({ store, key: address }));
    this.#storage.addRead(keys, (values) => {
      const records = reads.map(({ address }, i) => {
        if (values instanceof Error) return "failed";
        const record = values[i] && decoded(values[i]);
        const isCoverage = address === COVERED_ADDRESS && typeof record === "object";
        return isCoverage ? currentCoverage(record, this.#history) : record;
      });
      this.#handlers.ended({ kind: "loaded", ticket, records });
    });
  }

  loadTable({ ticket, keys }: EffectOf<"load-table">): void {
    const reads = keys.map((key) => ({ store: "meta", key }) as const);
    this.#storage.addRead(reads, (values) =>
      this.#handlers.ended(
        values instanceof Error
          ? { kind: "storage-failed", ticket, reason: values.message }
          : { kind: "table-loaded", ticket, texts: values.map((value) => value && this.decodeTableRow(value)) },
      ),
    );
  }

  store({ ticket, writes, durability, wipes }: EffectOf<"store">): void {
    const leaves: LeafChange[] = [];
    const encoded: StorageWrite[] = [];
    // Deletes and the node's small metadata succeed even on a full disk, so their success does not clear `refusal`.
    let needsRoom = false;
    for (const write of writes) {
      if (write.store === "leaves") leaves.push(write);
      else if (write.store === "meta") encoded.push({ store: "meta", key: META_KEY, value: encodeMeta(write.meta) });
      else if (write.store === "access") encoded.push({ store: "meta", key: ACCESS_KEY, value: this.#row(write.text) });
      else if (write.store === "usage")
        encoded.push({ store: "meta", key: `usage/${write.partition}`, value: this.#row(write.text) });
      else if (write.store === "table") {
        const { key, text } = write;
        encoded.push({ store: "meta", key, value: text === null ? null : this.#row(text) });
        needsRoom ||= text !== null;
      } else {
        const lent = write.record && lendRecord(write.record);
        encoded.push({
          store: write.store,
          key: write.address,
          value: lent && this.#copyOf(lent),
        });
        needsRoom ||= write.record !== null;
      }
    }
    const isScanned = Number(encoded.some(({ store }) => store !== "meta"));
    const [first] = writes;
    const isQuiet = Math.max(this.#storesInFlight, this.#lastPeak) < QUIET_STORES_MAX && this.refusal === undefined;
    const onEnded =
      isQuiet && first?.store === "records" && first.record !== null
        ? this.#handlers.storing?.(keyOfRecord(first.address), first.record.set)
        : undefined;
    this.#peak = Math.max(this.#peak, ++this.#storesInFlight);
    this.#scannedInFlight += isScanned;
    this.#storage.addCommit(encoded, durability, leaves, (error) => {
      onEnded?.();
      this.#scannedInFlight -= isScanned;
      if (--this.#storesInFlight === 0) this.#onIdle();
      this.#keys.onCommitted(encoded, error === undefined);
      if (needsRoom) this.#setRefusal(error?.message);
      if (error !== undefined) {
        const cause = error instanceof NoRoomError && { noRoom: error.why };
        return this.#handlers.ended({ kind: "storage-failed", ticket, reason: error.message, ...cause });
      }
      this.#handlers.stored(writes);
      const wiping = wipes && this.#files.wipe?.();
      if (wiping === undefined) return this.#handlers.ended({ kind: "stored", ticket });
      const failed = { kind: "storage-failed", ticket, reason: "Deleted values could not be wiped." } as const;
      void wiping.then((isWiped) => this.#handlers.ended(isWiped ? { kind: "stored", ticket } : failed));
    });
  }

  async scan({ ticket, store, after, before, countMax, bytesMax }: EffectOf<"scan">): Promise<void> {
    try {
      await this.#earlierWrites();
      const page = await this.#storage.scan(store, { after, before, countMax, bytesMax });
      const entries = page.entries.map(([address, bytes]) => ({ address, record: decoded(bytes) }));
      this.#handlers.ended({ kind: "scanned", ticket, entries, done: page.done });
    } catch (error) {
      this.#handlers.ended({ kind: "storage-failed", ticket, reason: asError(error).message });
    }
  }

  async listKeys({ ticket, range, omitsDeletedIn }: EffectOf<"list-keys">): Promise<void> {
    const filter = omitsDeletedIn && new TombstoneFilter(omitsDeletedIn);
    try {
      const keys = (await this.#keys.list(range, filter)) as readonly Key[];
      // The node reads and sends the listed records at once, so long listings that end together take turns.
      if (keys.length >= LONG_LISTING) await this.#takeTurn();
      const sets = new Map<Key, DvvSet>();
      for (const key of keys) {
        const bytes = this.#files.peekRecord?.(key);
        const record = bytes && decoded(bytes);
        if (typeof record === "object") sets.set(key, record.set);
      }
      const omitted = filter?.omittedUntil !== undefined && { omittedUntil: filter.omittedUntil };
      this.#handlers.ended({ kind: "keys-listed", ticket, keys, ...(sets.size > 0 && { sets }), ...omitted });
    } catch (error) {
      this.#handlers.ended({ kind: "storage-failed", ticket, reason: asError(error).message });
    }
  }

  async loadLeaves({ ticket }: EffectOf<"load-leaves">): Promise<void> {
    try {
      // A page's first list waits for the node's other reads at its start, but not for this long one.
      await this.#nextTask();
      const leaves = await this.#storage.loadLeaves();
      this.#handlers.ended({ kind: "leaves-loaded", ticket, leaves });
    } catch (error) {
      this.#handlers.ended({ kind: "storage-failed", ticket, reason: asError(error).message });
    }
  }

  async recordsOf(key: Key): Promise<DiskRecords> {
    // A trace event precedes its store, and a tool that reacts to the event must not get the earlier record.
    const [code] = await Promise.all([inspecting(), this.#storage.committed()]);
    return code.recordsOf(this.#storage, key, decoded);
  }

  async close(): Promise<void> {
    await this.#storage.committed();
    await this.#storage.close();
  }

  /** A node flushes its state at every start, and a page's first list need not wait for that. */
  #earlierWrites(): Promise<void> {
    return this.#scannedInFlight === 0 ? Promise.resolve() : this.#storage.committed();
  }

  /** The first caller goes on at once, and each further one a task after the one before it. */
  #takeTurn(): Promise<void> {
    const turn = this.#nextTurn;
    this.#nextTurn = turn.then(this.#nextTask);
    return turn;
  }

  #onIdle(): void {
    this.#slab?.reuse();
    [this.#lastPeak, this.#peak] = [this.#peak, 0];
  }

  #row(text: string): Uint8Array {
    return this.#copyOf(this.lendTableRow(text));
  }

  #copyOf(lent: Uint8Array): Uint8Array {
    return this.#slab?.copy(lent) ?? lent.slice();
  }

  #setRefusal(why: string | undefined): void {
    if (why === this.refusal) return;
    this.refusal = why;
    this.#handlers.refusalChanged();
  }
}

function decoded(bytes: Uint8Array): ReadRecord {
  try {
    return decodeRecord(bytes);
  } catch (error) {
    if (error instanceof TabringError) return "damaged";
    throw error;
  }
}
