/**
 * Export and restore for a store.
 *
 * An export reads each partition from several members (`core/backup/partition-reader.ts`) and writes it to an archive.
 * The archive contains every write that was acknowledged before the export of its partition began, or a later write
 * that replaced it.
 *
 * A restore verifies the whole archive and then writes it with ordinary puts, so it can be undone like any other write.
 * Each put's operation id is derived from the archive, key and version, so running a restore twice duplicates nothing.
 * `restored-key.ts` decides what happens to each key.
 *
 * Limits: an export keeps PARTS_AHEAD partitions in memory, with one page each. A restore keeps one partition in
 * memory, and reports at most SKIPPED_MAX skipped keys by name.
 */

import { toHex } from "../../base/bytes.ts";
import { PartitionReader } from "../../core/backup/partition-reader.ts";
import { type DvvSet, type Sibling, sync } from "../../core/replica/dvvset.ts";
import { CANARY_BUCKET, clientKey } from "../canary.ts";
import {
  ArchiveError,
  ChangedArchiveError,
  IncompleteGatheringError,
  InvalidKeyError,
  NotReadyError,
  OverloadedError,
} from "../../base/errors.ts";
import type { Gathering } from "../../core/backup/partition-read.ts";
import { dormantMembers } from "../../core/membership/dormant-entries.ts";
import { type Key, MEMBERS_MAX, type OperationId, type Partition } from "../../core/protocol/identifiers.ts";
import type {
  ArchiveManifestInfo,
  ArchiveSource,
  ExportOptions,
  RestoreOptions,
  RestoreReport,
  SkippedKey,
} from "../../api.ts";
import { PROTOCOL_VERSION } from "../../core/protocol/protocol-versions.ts";
import { InvalidArgumentError, describeValue } from "../../driver/arguments.ts";
import { isBytes } from "../../driver/request.ts";
import { callAside } from "../../driver/request-errors.ts";
import { planRestore } from "./restored-key.ts";
import type { StoreHost } from "../parts.ts";
import {
  type ArchivePiece,
  ArchiveReader,
  type ArchiveRecord,
  ArchiveWriter,
  restoredOperation,
} from "../../wire/archive.ts";

const PARTS_AHEAD = 4;
const SKIPPED_MAX = 10_000;
export const PART_TIMEOUT_MS = 30_000;
export const WRITE_CONCURRENCY = 16;
/** The chunk size for copying an in-memory archive. */
const SOURCE_BYTES = 1_048_576;

/** Yields the archive as a stream of chunks. The export ends when the caller stops iterating. */
export async function* exportArchive(host: StoreHost, options: ExportOptions): AsyncGenerator<Uint8Array> {
  const { view } = host.driver();
  const { node, cluster, random } = host.parts();
  if (view === undefined)
    throw new NotReadyError("This node has not joined its cluster yet. Nothing was exported. Wait for `ready()`.");
  const writer = new ArchiveWriter(toHex(random(16)));
  const prefix = options.bucket === undefined ? "" : `${options.bucket}/`;
  const partitions = view.claims.length;
  const w = options.w ?? view.parameters.w;
  const dormant = () => dormantMembers(host.driver().view ?? view).map((member) => member.node);
  const begin = (partition: Partition) => {
    const wanted: Gathering = {
      partition,
      stores: ["hints", "records"],
      prefix,
      moment: 0,
      w,
      timeoutMs: options.partTimeoutMs ?? PART_TIMEOUT_MS,
    };
    const pages = host.driver().gather(PartitionReader, wanted);
    const first = pages.next();
    // The error is handled later, when the loop reaches this partition.
    first.catch(() => undefined);
    return { pages, first };
  };
  const ahead: ReturnType<typeof begin>[] = [];
  try {
    yield writer.head({
      protocol: PROTOCOL_VERSION,
      cluster,
      parameters: view.parameters,
      exporter: node,
      beganAt: host.wall(),
      prefix,
    });
    for (let partition = 0; partition < partitions; partition++) {
      for (let next = partition + ahead.length; ahead.length < PARTS_AHEAD && next < partitions; next++)
        ahead.push(begin(next));
      const { pages, first } = ahead[0]!;
      options.signal?.throwIfAborted();
      for (let got = await first; got.done !== true; got = await pages.next()) {
        const what = got.value;
        options.signal?.throwIfAborted();
        if (what.outcome === "failed")
          throw what.code === "overloaded"
            ? new OverloadedError()
            : new NotReadyError("The export timed out because its stream was not being read. Export again.");
        if (what.outcome === "page") yield* writer.recordsOf(partition, mergedByKey(what.records));
        else {
          const { part } = what;
          if (part.coversW > w && options.incomplete !== "tell")
            throw new IncompleteGatheringError(partition, w, part.unread);
          const { attempts, members } = part;
          // With w = 1 the caller wants the writes of every member, so dormant members count as unread.
          const missed = options.w === 1 ? dormant() : [];
          if (missed.length > 0 && options.incomplete !== "tell")
            throw new IncompleteGatheringError(partition, w, missed);
          const unread = [...new Set([...part.unread, ...missed])].sort();
          // Each dormant member may have supplied one of a write's acknowledgements.
          const coversW = Math.min(part.coversW + dormant().length, MEMBERS_MAX + 1);
          const endedAt = host.wall();
          writer.part({ partition, beganAt: endedAt - part.elapsedMs, endedAt, coversW, attempts, members, unread });
        }
      }
      ahead.shift();
      const { records, bytes } = writer;
      callAside(() =>
        options.onProgress?.({ partitions: partition + 1, of: partitions, records, bytes, dormant: dormant() }),
      );
    }
    yield writer.manifest(host.wall()).bytes;
  } finally {
    await Promise.allSettled(ahead.map(({ pages }) => pages.return(undefined)));
  }
}

/** Merges what several replicas returned for a key into one record. */
function mergedByKey(records: readonly ArchiveRecord[]): ArchiveRecord[] {
  const merged = new Map<Key, DvvSet>();
  for (const { key, set } of records) {
    const known = merged.get(key);
    merged.set(key, known === undefined ? set : sync(known, set));
  }
  return [...merged].map(([key, set]) => ({ key, set }));
}

/** Copies the bytes: the caller may reuse one buffer for all chunks, or change the archive while it is read. */
async function* bytesOf(source: ArchiveSource): AsyncGenerator<Uint8Array> {
  if (isBytes(source))
    for (let at = 0; at < source.length; at += SOURCE_BYTES)
      yield new Uint8Array(source.subarray(at, at + SOURCE_BYTES));
  else if (typeof source === "function")
    for await (const bytes of source()) {
      if (!isBytes(bytes)) throw notASource("A chunk from the archive's source is", bytes);
      yield new Uint8Array(bytes);
    }
  else {
    if (typeof (source as Partial<Blob> | undefined)?.stream !== "function") throw notASource("The archive is", source);
    const reader = source.stream().getReader();
    try {
      for (let got = await reader.read(); !got.done; got = await reader.read()) yield got.value;
    } finally {
      reader.releaseLock();
    }
  }
}

function notASource(what: string, given: unknown): InvalidArgumentError {
  return new InvalidArgumentError(
    `${what} ${describeValue(given)}. Nothing was restored. ` +
      "Pass a Blob, a Uint8Array, or a function that returns a new iterable of Uint8Arrays on each call.",
  );
}

/** Verifies and yields every piece of an archive, in order. Throws if the archive is incomplete. */
async function* piecesOf(source: ArchiveSource, signal: AbortSignal | undefined): AsyncGenerator<ArchivePiece> {
  const reader = new ArchiveReader();
  for await (const bytes of bytesOf(source)) {
    signal?.throwIfAborted();
    yield* reader.push(bytes);
  }
  reader.end();
}

/** Reads the whole archive and returns its description. Throws if the archive is invalid. */
export async function verifyArchive(source: ArchiveSource, signal?: AbortSignal): Promise<ArchiveManifestInfo> {
  let info: Partial<ArchiveManifestInfo> = {};
  let records = 0;
  for await (const piece of piecesOf(source, signal)) {
    if (piece.kind === "head") info = { ...piece.head };
    else if (piece.kind === "records") records += piece.records.length;
    else info = { ...info, ...piece.manifest };
  }
  return { ...(info as ArchiveManifestInfo), records };
}

/**
 * Writes new versions rather than the archived records themselves. The archive's clocks may be older than a tombstone
 * that has since been reaped, and its writers may belong to a cluster that no longer exists.
 */
export async function restoreArchive(
  host: StoreHost,
  source: ArchiveSource,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const verified = await verifyArchive(source, options.signal);
  const { counts, skipped, restore } = restorerOf(host, verified, options);
  const rename = renamer(options);
  // All entries for a key are in the same partition. Merge them before writing, because a later page may supersede a
  // version from an earlier page.
  let partition: Partition | undefined;
  let entries: ArchiveRecord[] = [];
  const flush = async (): Promise<void> => {
    const records = mergedByKey(entries);
    entries = [];
    const restoreOne = async ({ key, set }: (typeof records)[number], signal: AbortSignal): Promise<void> => {
      const target = rename(key);
      if (target !== undefined) await restore(key, clientKey(target), set, signal);
    };
    await forEachConcurrently(WRITE_CONCURRENCY, records, restoreOne, options.signal);
  };
  try {
    for await (const piece of piecesOf(source, options.signal)) {
      if (piece.kind === "head" && piece.head.id !== verified.id) throw new ChangedArchiveError(0);
      if (piece.kind !== "records") continue;
      if (piece.partition !== partition) await flush();
      partition = piece.partition;
      entries.push(...piece.records);
    }
  } catch (error) {
    throw error instanceof ArchiveError ? new ChangedArchiveError(counts.written) : error;
  }
  await flush();
  return { ...counts, skipped, archive: verified };
}

/**
 * Runs `work` for each item, with at most `most` running concurrently. After a failure it starts no more items, waits
 * for those in flight, and throws the first error. The signal that `work` receives aborts together with `signal`.
 */
export async function forEachConcurrently<T>(
  most: number,
  items: readonly T[],
  work: (item: T, signal: AbortSignal) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  const failures: unknown[] = [];
  let next = 0;
  const run = async (own: AbortSignal): Promise<void> => {
    while (next < items.length && failures.length === 0) {
      const item = items[next++]!;
      try {
        signal?.throwIfAborted();
        await work(item, own);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  // Each worker has its own signal, because Node warns of a leak when one signal has more than ten listeners.
  const workers = Array.from({ length: Math.min(most, items.length) }, () => new AbortController());
  const abort = (): void => workers.forEach((worker) => worker.abort(signal!.reason));
  signal?.addEventListener("abort", abort);
  await Promise.all(workers.map((worker) => run(worker.signal)));
  signal?.removeEventListener("abort", abort);
  if (failures.length > 0) throw failures[0];
}

/** Returns a function that maps an archived key to its target key, or to undefined if the key is to be skipped. */
function renamer({ bucket, into }: RestoreOptions): (key: Key) => string | undefined {
  if (into !== undefined && bucket === undefined)
    throw new InvalidKeyError(
      "The option `into` requires `bucket`, the archived bucket to restore. Nothing was restored. Pass both.",
    );
  return (key) => {
    // Each node has its own canary key.
    if (key.startsWith(`${CANARY_BUCKET}/`)) return undefined;
    if (bucket === undefined) return key;
    if (!key.startsWith(`${bucket}/`)) return undefined;
    return into === undefined ? key : `${into}${key.slice(bucket.length)}`;
  };
}

/** Restores one record at a time, and counts the outcomes. */
function restorerOf(host: StoreHost, archive: ArchiveManifestInfo, options: RestoreOptions) {
  const { w } = options;
  const keptBecause = { changed: 0, deleted: 0, expired: 0 };
  const counts = { keys: 0, written: 0, broughtBack: 0, unchanged: 0, kept: 0, keptBecause, versions: 0 };
  const skipped: SkippedKey[] = [];
  const restore = async (key: Key, target: Key, archived: DvvSet, signal: AbortSignal): Promise<void> => {
    const { set: present, first } = await host.driver().get(target, undefined, undefined, signal);
    const isSameKey = archive.cluster === host.parts().cluster && target === key;
    const restoredId = ({ operation }: Sibling) => restoredOperation(archive.id, target, operation);
    const plan = planRestore({ ...options, archived, present, wall: host.wall(), isSameKey, restoredId });
    if ("versions" in plan) {
      // All versions are written with the same context, so that none of them replaces another.
      for (const { value, operation, at } of plan.versions) {
        host.assertOpen();
        const write = { value, context: plan.context, operation: operation as OperationId, at, w };
        await host.driver().put(target, write, first, undefined, signal);
        counts.versions++;
      }
      counts.written++;
      if (plan.outcome === "brought-back") counts.broughtBack++;
    } else if (plan.outcome === "unchanged") counts.unchanged++;
    else {
      counts.kept++;
      keptBecause[plan.outcome]++;
      if (skipped.length < SKIPPED_MAX) skipped.push({ key: target, reason: plan.outcome });
    }
    counts.keys++;
    callAside(() => options.onProgress?.({ ...counts, keptBecause: { ...keptBecause }, of: archive.records }));
  };
  return { counts, skipped, restore };
}
