/**
 * The node behind the development mode: the only member of its cluster, with no links and no secret. Its data is in
 * memory, or in a folder that only this mode opens.
 */

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { StorageError } from "../../base/errors.ts";
import * as keeperCode from "../../core/keeper-parts.ts";
import { parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import * as memberCode from "../../host/driver/member-start.ts";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import type { Clock, Storage } from "../../host/driver/ports.ts";
import { defaultTableBytes } from "../../host/driver/table-memory.ts";
import type { SeenWrites } from "../../client/dynamodb/seen-writes.ts";
import { TabringStore } from "../../client/store/store.ts";
import type { StoreTransport } from "../../client/store/parts.ts";
import { filesFolderOf } from "../storage/migrations/git-subfolder.ts";
import { FileStorage, throwUncaught } from "../storage/file-storage.ts";
import { DEVELOPMENT_KEY, IDENTITY_FILE } from "../storage/private-files.ts";
import { historyFolder } from "../table-history/history-folder.ts";
import { historyInMemory } from "../table-history/history-in-memory.ts";
import { TableArchive } from "../table-history/table-archive.ts";
import { SavedWrites } from "./saved-writes.ts";

/** The node never meets another, so every folder can have the same one. */
const NODE = "1".padStart(32, "0") as NodeId;
/** Only buckets use the ring, and a smaller one is created sooner. */
const PARTITIONS = 16;

// Capture these at load time, because a test that runs the endpoint in its own process may install fake timers.
const { setTimeout, clearTimeout, setImmediate } = globalThis;
const clock: Clock = {
  now: performance.now.bind(performance),
  wall: Date.now,
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

/** Each slice of a large drop starts when the previous one is stored. Yielding lets requests in between. */
class YieldingStorage extends MemoryStorage {
  override async commit(...commit: Parameters<Storage["commit"]>): Promise<void> {
    await super.commit(...commit);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

const NO_LINKS: StoreTransport = {
  seedState: "none",
  open: () => Promise.resolve(),
  close: () => Promise.resolve(),
  connect() {},
  disconnect() {},
  send() {},
  setCut() {},
  setServerCut() {},
};

export interface DevNodeOptions {
  readonly tableBytesMax?: number | undefined;
  readonly dataFolder?: string | undefined;
  readonly ttlDelayMs?: number | undefined;
  readonly onNotice: (text: string) => void;
}

export interface DevNode {
  readonly store: TabringStore;
  readonly archive: TableArchive;
  readonly seenWrites: SeenWrites;
  close(): Promise<void>;
}

const random = (bytes: number): Uint8Array => new Uint8Array(randomBytes(bytes));

export async function openDevNode(options: DevNodeOptions): Promise<DevNode> {
  const { dataFolder, tableBytesMax = defaultTableBytes(), onNotice: notice } = options;
  const folder = dataFolder === undefined ? undefined : resolve(dataFolder);
  // The tables enforce their own limit.
  const storage = folder === undefined ? new YieldingStorage({ bytesMax: Infinity }) : folderStorage(folder, notice);
  await storage.open();
  let close = () => storage.close();
  try {
    const ttlDelayMs = await rememberedDelay(storage, options.ttlDelayMs);
    const seenWrites = await SavedWrites.open(storage, clock);
    const files = folder === undefined ? historyInMemory() : historyFolder(folder);
    const archive = await TableArchive.open({ files, clock, random, notice, keepsExpired: Boolean(ttlDelayMs) });
    const store = new TabringStore({
      memberCode,
      keeperCode,
      node: NODE,
      cluster: "dynamodb-dev",
      storage,
      transport: NO_LINKS,
      clock,
      random,
      // As a keeping server, the node may hold large tables.
      zone: `keeper:${NODE}`,
      isServer: true,
      capacity: 1,
      tableBytesMax,
      // Setting this also has the engine loaded together with the tables.
      ttlDelayMs,
      tableArchive: archive,
    });
    archive.attach(store);
    close = async () => {
      await archive.close();
      await Promise.all([seenWrites.close(), store.close()]);
    };
    await store.open(parametersFrom({ partitions: PARTITIONS }));
    return { store, archive, seenWrites, close };
  } catch (error) {
    await Promise.allSettled([close()]);
    throw error;
  }
}

/** A start without the option would otherwise delete the expired items that earlier starts have kept. */
async function rememberedDelay(storage: Storage, given: number | undefined): Promise<number> {
  const row = { store: "meta", key: "ttl-delay" } as const;
  const [bytes] = await storage.read([row]);
  const stored = Number(Buffer.from(bytes ?? []).toString());
  if (given !== undefined && given !== stored)
    await storage.commit([{ ...row, value: Buffer.from(String(given)) }], "strict");
  return given ?? stored;
}

/** Opens only a database that this mode has created, because a cluster's data must never be served without keys. */
function folderStorage(folder: string, onNotice: (text: string) => void): Storage {
  const refusal = new StorageError(
    `The data folder ${folder} belongs to a cluster, and the development mode would serve its tables without keys. ` +
      "Nothing was changed. Choose a new folder, or serve this one with `tabring --dynamodb`.",
  );
  if (existsSync(join(filesFolderOf(folder), IDENTITY_FILE))) throw refusal;
  const mark = { store: "meta", key: DEVELOPMENT_KEY } as const;
  return new FileStorage({
    folder,
    onNotice,
    onFailure: throwUncaught,
    async prepare(disk, { isNew }) {
      if (isNew) return [{ ...mark, value: Uint8Array.of(1) }];
      if ((await disk.read([mark]))[0] === undefined) throw refusal;
      return [];
    },
  });
}
