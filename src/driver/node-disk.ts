/**
 * The disk of one node: performs the node's storage effects through group commit, translates between records and
 * bytes, and reports each result as an event. A scan waits for the stores that were emitted before it, because the
 * node relies on seeing them.
 */

import { TabringError } from "../base/errors.ts";
import type { Effect, NodeMeta, ReadRecord } from "../core/protocol/effect.ts";
import type { Key } from "../core/protocol/identifiers.ts";
import { decodeMeta, decodeRecord, encodeMeta, encodeRecord } from "../wire/record.ts";
import type { DiskRecords } from "./disk-records.ts";
import type { Happening } from "./freezable-input.ts";
import { GroupCommit } from "./group-commit.ts";
import { onDemand } from "./on-demand.ts";
import type { Storage, StorageWrite } from "./ports.ts";
import { asError } from "./request-errors.ts";

/** The key of the node's own state in the store `meta`. */
export const META_KEY = "node";

const inspecting = onDemand("the inspector", () => import("./disk-records.ts"));

type EffectOf<Kind extends Effect["kind"]> = Extract<Effect, { kind: Kind }>;
type Writes = EffectOf<"store">["writes"];

export interface NodeDiskHandlers {
  /** A storage effect has ended. */
  ended(result: Happening): void;
  /** These writes are durable. */
  stored(writes: Writes): void;
  refusalChanged(): void;
}

export class NodeDisk {
  readonly #storage: GroupCommit;
  readonly #handlers: NodeDiskHandlers;
  readonly #commits = new Set<Promise<void>>();
  /** Why the disk refused the last records or hints; undefined if it stored them. */
  refusal: string | undefined;

  constructor(storage: Storage, handlers: NodeDiskHandlers) {
    this.#storage = new GroupCommit(storage);
    this.#handlers = handlers;
  }

  /** Resolves with the node's own state, undefined at its first start. Rejects if the state is damaged. */
  async open(): Promise<NodeMeta | undefined> {
    await this.#storage.open();
    const [bytes] = await this.#storage.read([{ store: "meta", key: META_KEY }]);
    return bytes === undefined ? undefined : decodeMeta(bytes);
  }

  async load({ ticket, reads }: EffectOf<"load">): Promise<void> {
    let records: (ReadRecord | undefined)[];
    try {
      const values = await this.#storage.read(reads.map(({ store, address }) => ({ store, key: address })));
      records = values.map((value) => (value === undefined ? undefined : decoded(value)));
    } catch {
      records = reads.map(() => "failed");
    }
    this.#handlers.ended({ kind: "loaded", ticket, records });
  }

  async store({ ticket, writes, durability }: EffectOf<"store">): Promise<void> {
    const leaves = writes.filter((write) => write.store === "leaves");
    const commit = this.#storage.commit(writes.flatMap(asStorageWrite), durability, leaves);
    this.#commits.add(commit);
    // A full disk still takes removals and the node's own small state: they say nothing about its room.
    const needsRoom = writes.some((write) => "record" in write && write.record !== null);
    try {
      await commit;
      if (needsRoom) this.#setRefusal(undefined);
      this.#handlers.stored(writes);
      this.#handlers.ended({ kind: "stored", ticket });
    } catch (error) {
      const reason = asError(error).message;
      if (needsRoom) this.#setRefusal(reason);
      this.#handlers.ended({ kind: "storage-failed", ticket, reason });
    } finally {
      this.#commits.delete(commit);
    }
  }

  async scan({ ticket, store, after, before, countMax, bytesMax }: EffectOf<"scan">): Promise<void> {
    try {
      await Promise.allSettled(this.#commits);
      const page = await this.#storage.scan(store, { after, before, countMax, bytesMax });
      const entries = page.entries.map(([address, bytes]) => ({ address, record: decoded(bytes) }));
      this.#handlers.ended({ kind: "scanned", ticket, entries, done: page.done });
    } catch (error) {
      this.#handlers.ended({ kind: "storage-failed", ticket, reason: asError(error).message });
    }
  }

  async loadLeaves({ ticket }: EffectOf<"load-leaves">): Promise<void> {
    try {
      const leaves = await this.#storage.loadLeaves();
      this.#handlers.ended({ kind: "leaves-loaded", ticket, leaves });
    } catch (error) {
      this.#handlers.ended({ kind: "storage-failed", ticket, reason: asError(error).message });
    }
  }

  async recordsOf(key: Key): Promise<DiskRecords> {
    return (await inspecting()).recordsOf(this.#storage, key, decoded);
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#commits);
    await this.#storage.close();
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

/** Changes of leaves are no writes of their own: group commit adds them to the transaction as one row. */
function asStorageWrite(write: Writes[number]): StorageWrite[] {
  if (write.store === "leaves") return [];
  if (write.store === "meta") return [{ store: "meta", key: META_KEY, value: encodeMeta(write.meta) }];
  return [{ store: write.store, key: write.address, value: write.record === null ? null : encodeRecord(write.record) }];
}
