/**
 * Export and restore for a store.
 *
 * An export reads each partition from several members (`core/backup/partition-reader.ts`) and writes it into an
 * archive. It contains every write that was acknowledged before the export of its partition began, or a later one
 * that replaced it.
 *
 * A restore checks the whole archive and then writes it with ordinary puts, so it can be undone like any write.
 * The operation id of a put is made of archive, key and version, so a second run repeats nothing.
 * `restored-key.ts` decides what becomes of each key.
 *
 * Limits: an export keeps PARTS_AHEAD parts in memory, with one page each; a restore keeps one partition, and
 * names SKIPPED_MAX skipped keys.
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
export const WRITES_AT_ONCE = 16;
/** How much of an archive in memory is copied at a time. */
const SOURCE_BYTES = 1_048_576;

/** Yields the archive as a stream. To stop reading ends the export. */
export async function* exportArchive(host: StoreHost, options: ExportOptions): AsyncGenerator<Uint8Array> {
  const { view } = host.driver();
  const { node, cluster, random } = host.parts();
  if (view === undefined)
    throw new NotReadyError(
      "This node has not met its cluster yet. Nothing was exported. Wait until it is a member (`ready()`).",
    );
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
    // An error is handled when the turn of this partition comes.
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
            : new NotReadyError(
                "The export has ended, because nothing was read from it for a long time. Export again.",
              );
        if (what.outcome === "page") yield* writer.recordsOf(partition, mergedByKey(what.records));
        else {
          const { part } = what;
          if (part.coversW > w && options.incomplete !== "tell")
            throw new IncompleteGatheringError(partition, w, part.unread);
          const { attempts, members } = part;
          // The caller has asked for the writes of every member, so the dormant ones count as unread.
          const missed = options.w === 1 ? dormant() : [];
          if (missed.length > 0 && options.incomplete !== "tell")
            throw new IncompleteGatheringError(partition, w, missed);
          const unread = [...new Set([...part.unread, ...missed])].sort();
          // Each dormant member may have given one of a write's acknowledgements.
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
      if (!isBytes(bytes)) throw notASource("The archive's source gave something that is", bytes);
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
      "Pass a Blob, a Uint8Array, or a function that returns the Uint8Arrays anew at each call.",
  );
}

/** Yields every piece of an archive in order, after checking it. Throws if the archive is not complete. */
async function* piecesOf(source: ArchiveSource, signal: AbortSignal | undefined): AsyncGenerator<ArchivePiece> {
  const reader = new ArchiveReader();
  for await (const bytes of bytesOf(source)) {
    signal?.throwIfAborted();
    yield* reader.push(bytes);
  }
  reader.end();
}

/** Reads the whole archive and returns its description, or throws what is wrong with it. */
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
 * Writes new versions instead of the archived records. The archive's clocks may be older than a tombstone that was
 * reaped since, and its writers may belong to a cluster that is gone.
 */
export async function restoreArchive(
  host: StoreHost,
  source: ArchiveSource,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const verified = await verifyArchive(source, options.signal);
  const { counts, skipped, restore } = restorerOf(host, verified, options);
  const rename = renamer(options);
  // All entries of a key lie in one part. Merge them first: a later page may replace a version of an earlier one.
  let partition: Partition | undefined;
  let entries: ArchiveRecord[] = [];
  const flush = async (): Promise<void> => {
    const records = mergedByKey(entries);
    entries = [];
    await atOnce(WRITES_AT_ONCE, records, async ({ key, set }) => {
      const target = rename(key);
      options.signal?.throwIfAborted();
      if (target !== undefined) await restore(key, clientKey(target), set);
    });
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
 * Runs `work` for each item, at most `most` at a time. After a failure it starts no more, waits for the running
 * ones, and throws the first error.
 */
export async function atOnce<T>(most: number, items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const failures: unknown[] = [];
  let next = 0;
  const run = async (): Promise<void> => {
    while (next < items.length && failures.length === 0) {
      const item = items[next++]!;
      try {
        await work(item);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(most, items.length) }, run));
  if (failures.length > 0) throw failures[0];
}

/** The key under which a key is restored; undefined if it is not to be restored. */
function renamer({ bucket, into }: RestoreOptions): (key: Key) => string | undefined {
  if (into !== undefined && bucket === undefined)
    throw new InvalidKeyError(
      "`into` names another bucket, but `bucket` does not say which one goes there. Nothing was restored. Name both.",
    );
  return (key) => {
    // Each node has its own canary key.
    if (key.startsWith(`${CANARY_BUCKET}/`)) return undefined;
    if (bucket === undefined) return key;
    if (!key.startsWith(`${bucket}/`)) return undefined;
    return into === undefined ? key : `${into}${key.slice(bucket.length)}`;
  };
}

/** Restores single records, and counts what becomes of them. */
function restorerOf(host: StoreHost, archive: ArchiveManifestInfo, options: RestoreOptions) {
  const { signal, w } = options;
  const keptBecause = { changed: 0, deleted: 0, expired: 0 };
  const counts = { keys: 0, written: 0, broughtBack: 0, unchanged: 0, kept: 0, keptBecause, versions: 0 };
  const skipped: SkippedKey[] = [];
  const restore = async (key: Key, target: Key, archived: DvvSet): Promise<void> => {
    const { set: present, first } = await host.driver().get(target, undefined, undefined, signal);
    const isSameKey = archive.cluster === host.parts().cluster && target === key;
    const restoredId = ({ operation }: Sibling) => restoredOperation(archive.id, target, operation);
    const plan = planRestore({ ...options, archived, present, wall: host.wall(), isSameKey, restoredId });
    if ("versions" in plan) {
      // All of them have the same context, so that none of them replaces another.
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
