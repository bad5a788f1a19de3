/**
 * Restores an archive. It verifies the whole archive and then writes it with ordinary puts, so it can be undone like
 * any other write. Each put's operation id is derived from the archive, key and version, so running a restore twice
 * duplicates nothing. `restored-key.ts` decides what happens to each key.
 *
 * Tables (`table-restore.ts`) are created first and filled last, so that a conflicting table stops the restore at once,
 * and full tables do not hold back the buckets.
 *
 * Limits: one partition in memory, and SKIPPED_MAX skipped keys reported by name.
 */

import type { ArchiveManifestInfo, ArchiveSource, RestoreOptions, RestoreReport, SkippedKey } from "../../api.ts";
import { ArchiveError, ChangedArchiveError, InvalidKeyError, NoTableError } from "../../base/errors.ts";
import type { Key, OperationId, Partition } from "../../core/protocol/identifiers.ts";
import type { DvvSet, Sibling } from "../../core/replica/dvvset.ts";
import { InvalidArgumentError } from "../../driver/arguments.ts";
import { callAside } from "../../driver/request-errors.ts";
import { type ArchiveRecord, restoredOperation } from "../../wire/archive.ts";
import { CANARY_BUCKET, clientKey } from "../canary.ts";
import type { StoreHost } from "../parts.ts";
import { piecesOf, tableCode, verify } from "./archive-source.ts";
import { WRITE_CONCURRENCY, forEachConcurrently, mergedByKey } from "./bulk-work.ts";
import { planRestore } from "./restored-key.ts";

const SKIPPED_MAX = 10_000;

export async function restoreArchive(
  host: StoreHost,
  source: ArchiveSource,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const { bucket, table } = options;
  if (table !== undefined && (bucket ?? options.tables) !== undefined)
    throw new InvalidArgumentError(
      "The option `table` cannot be combined with `bucket` or `tables`. Nothing was restored. Make two calls.",
    );
  const { info: archive, tables: all } = await verify(source, options.signal);
  const rename = renamer(options);
  const isWanted = ({ name }: { readonly name: string }): boolean =>
    table === undefined ? (options.tables ?? bucket === undefined) : name === table;
  const wanted = all.filter(({ archived }) => isWanted(archived));
  if (table !== undefined && wanted.length === 0)
    throw new NoTableError(`The archive has no table ${JSON.stringify(table)}. Nothing was restored. Check the name.`);
  const tables = wanted.length === 0 ? undefined : new (await tableCode()).TableRestore(host, wanted, options);
  const totals = { of: table === undefined ? archive.records : 0, ofItems: tables?.itemCount ?? 0 };
  const showProgress = (items = 0): void =>
    callAside(() => options.onProgress?.({ ...counts, keptBecause: { ...counts.keptBecause }, items, ...totals }));
  const { counts, skipped, restore } = restorerOf(host, archive, options, showProgress);
  await tables?.createTables();
  if (table === undefined) await restoreBuckets(source, archive, { counts, restore, rename }, options.signal);
  return { ...counts, skipped, tables: (await tables?.restoreItems(showProgress)) ?? [], archive };
}

/**
 * Writes new versions rather than the archived records themselves. The archive's clocks may be older than a tombstone
 * that has since been reaped, and its writers may belong to a cluster that no longer exists.
 */
async function restoreBuckets(
  source: ArchiveSource,
  verified: ArchiveManifestInfo,
  { counts, restore, rename }: Omit<ReturnType<typeof restorerOf>, "skipped"> & { rename: ReturnType<typeof renamer> },
  stop: AbortSignal | undefined,
): Promise<void> {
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
    await forEachConcurrently(WRITE_CONCURRENCY, records, restoreOne, stop);
  };
  try {
    for await (const piece of piecesOf(source, stop)) {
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
}

/** Returns a function that maps an archived key to its target key, or to undefined if the key is to be skipped. */
function renamer({ bucket, table, into }: RestoreOptions): (key: Key) => string | undefined {
  if (into !== undefined && (bucket ?? table) === undefined)
    throw new InvalidKeyError(
      "The option `into` requires `bucket` or `table`, which says what to restore. Nothing was restored. Pass both.",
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
function restorerOf(host: StoreHost, archive: ArchiveManifestInfo, options: RestoreOptions, onProgress: () => void) {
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
    onProgress();
  };
  return { counts, skipped, restore };
}
