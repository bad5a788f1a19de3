/**
 * Restores an archive. It verifies the whole archive and then writes it with ordinary puts, so it can be undone like
 * any other write. Each put's operation id is derived from the archive, key and version, so running a restore twice
 * duplicates nothing. `restored-key.ts` decides what happens to each key.
 *
 * Before it writes, it settles which persons the users of another cluster's archive are (`restored-persons.ts`),
 * and what belongs to users who have been erased since (`erased-users.ts`).
 *
 * Tables (`table-restore.ts`) are created first and filled last, so that a conflicting table stops the restore at once,
 * and full tables do not hold back the buckets.
 *
 * Limits: one partition, BATCH_BYTES of earlier partitions, and all Yjs documents, in memory.
 */

import type { ArchiveManifestInfo, ArchiveSource, RestoreOptions, RestoreReport, Store } from "../../api.ts";
import { ArchiveError, ChangedArchiveError, InvalidKeyError, NoTableError } from "../../../base/errors.ts";
import { isInBucket } from "../../../base/spellings.ts";
import { EMPTY_LIST } from "../../../core/extensions/access/access-list.ts";
import type { Key, Partition } from "../../../core/dynamo/protocol/identifiers.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { callAside } from "../../../host/driver/request-errors.ts";
import { RECEIPTS } from "../../values/reaction-receipts.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { CANARY_BUCKET } from "../canary.ts";
import type { StoreHost } from "../parts.ts";
import { piecesOf, tableCode, verify } from "./archive-source.ts";
import { restoreRoles } from "./archived-roles.ts";
import { planSettings } from "./archived-settings.ts";
import { bytesOf, mergedByKey } from "./bulk-work.ts";
import { type ErasedData, Mentions, erasedIn } from "./erased-users.ts";
import { planHold } from "./held-guests.ts";
import { KeyRestore, isClientKey } from "./key-restore.ts";
import { addToDocument } from "./restored-document.ts";
import { hasPerson, mentionsPerson, planPersons } from "./restored-persons.ts";
import { partway } from "./rewritten-versions.ts";

/** Most partitions have few keys, and a batch waits for its slowest write, so small partitions share a batch. */
const BATCH_BYTES = 2 ** 20;

export async function restoreArchive(
  host: StoreHost,
  store: Pick<Store, "bucket" | "buckets" | "setBucket" | "table" | "tables">,
  source: ArchiveSource,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const { bucket, table } = options;
  if (table !== undefined && (bucket ?? options.tables) !== undefined)
    throw new InvalidArgumentError(
      "The option `table` cannot be combined with `bucket` or `tables`. Nothing was restored. Make two calls.",
    );
  const rename = renamer(options);
  let hasPersons = false;
  const mentions = new Mentions();
  const {
    info: archive,
    access,
    settings: archivedSettings,
    hasReceipts,
    tables: all,
  } = await verify(source, options.signal, (record) => {
    mentions.add(record);
    hasPersons ||= table === undefined && rename(record.key) !== undefined && hasPerson(record);
  });
  const isWanted = ({ name }: { readonly name: string }): boolean =>
    table === undefined ? (options.tables ?? bucket === undefined) : name === table;
  const wanted = all.filter(({ archived }) => isWanted(archived));
  if (table !== undefined && wanted.length === 0)
    throw new NoTableError(`The archive has no table ${JSON.stringify(table)}. Nothing was restored. Check the name.`);
  const tables = wanted.length === 0 ? undefined : new (await tableCode()).TableRestore(host, wanted, options);
  const holdGuests = planHold(host, archive, options);
  const restoreSettings = planSettings(host, store, archivedSettings, options);
  const wantsRoles = options.roles ?? (bucket ?? table) === undefined;
  const list = access ?? EMPTY_LIST;
  hasPersons ||= (wantsRoles && list.persons.length > 0) || wanted.some(({ items }) => items.some(mentionsPerson));
  const {
    record: recordPersons,
    translateTo,
    ...persons
  } = hasPersons ? await planPersons({ host, store }, { cluster: archive.cluster, list }, options) : {};
  const totals = { of: table === undefined ? archive.records : 0, ofItems: tables?.itemCount ?? 0 };
  const showProgress = (items = 0): void =>
    callAside(() => options.onProgress?.({ ...counts, keptBecause: { ...counts.keptBecause }, items, ...totals }));
  const keys = new KeyRestore(host, store, archive, { ...options, ...(translateTo && { translateTo }) }, showProgress);
  const { counts, skipped, unfit } = keys;
  const records = () => partitionsOf(source, archive, () => counts.written, options.signal);
  for (const { items } of wanted) for (const item of items) mentions.addText(item);
  // Another cluster has the archive's own erasures only from an earlier run of this restore.
  if (archive.cluster !== host.parts().cluster) for (const person of mentions.erased) mentions.persons.delete(person);
  const earlier = {
    persons: mentions.persons,
    at: archive.beganAt,
    roles: list.roles.map(({ role }) => role),
    records,
  };
  const erased = options.erased === "restore" ? undefined : await erasedIn(host, earlier, options.signal);
  await holdGuests?.();
  await tables?.createTables();
  let roles: RestoreReport["roles"] = [];
  try {
    await recordPersons?.();
    // Receipts go first, or a server's reactions would take each restored key for a new one.
    for (const isReceipt of table !== undefined ? [] : hasReceipts ? [true, false] : [false]) {
      const targetOf = (key: Key) => (key.startsWith(RECEIPTS) === isReceipt ? rename(key) : undefined);
      await restoreBuckets(records(), keys, targetOf, erased);
    }
    if (access !== undefined && wantsRoles) {
      keys.hasBegun = true;
      roles = await restoreRoles(host, access, options);
    }
    // Settings follow the keys, because a new cluster may still have too few members for their quorums.
    const settings = await restoreSettings();
    const restored = (await tables?.restoreItems(showProgress, erased)) ?? [];
    return {
      ...counts,
      skipped,
      ...(unfit.length > 0 && { unfit }),
      tables: restored,
      roles,
      ...(settings.length > 0 && { settings }),
      ...persons,
      archive,
    };
  } catch (error) {
    // The errors of tables and of a changed archive already say how far the restore got.
    const isTold = error instanceof ArchiveError || /The restore is incomplete/.test(String(error));
    if (isTold || !(keys.hasBegun || tables !== undefined)) throw error;
    const sofar = `at least ${counts.written} keys were written`;
    throw partway(error, `The restore is incomplete: ${sofar}. It is safe to run again.`);
  }
}

/**
 * Writes new versions rather than the archived records themselves. The archive's clocks may be older than a tombstone
 * that has since been reaped, and its writers may belong to a cluster that no longer exists.
 */
async function restoreBuckets(
  partitions: AsyncIterable<readonly ArchiveRecord[]>,
  keys: KeyRestore,
  rename: ReturnType<typeof renamer>,
  erased: ErasedData | undefined,
): Promise<void> {
  const documents = new Map<string, ArchiveRecord[]>();
  const records: (ArchiveRecord & { readonly target: string })[] = [];
  let bytes = 0;
  for await (const partition of partitions) {
    for (const archived of partition) {
      const target = rename(archived.key);
      if (target === undefined) continue;
      bytes += bytesOf(archived);
      const record = erased === undefined ? archived : erased.remainderOf(archived);
      if (record === undefined) keys.skipErased(target);
      else if (target !== record.key || !addToDocument(documents, record)) records.push({ ...record, target });
    }
    if (bytes < BATCH_BYTES) continue;
    await keys.restoreKeys(records.splice(0));
    bytes = 0;
  }
  await keys.restoreKeys(records);
  for (const [document, records] of documents) await keys.restoreDocument(document, records);
}

/**
 * Reads a verified archive again. All entries for a key are in the same partition. They are merged, because a later
 * page may supersede a version from an earlier page. `written` tells an error how many keys have been written.
 */
async function* partitionsOf(
  source: ArchiveSource,
  verified: ArchiveManifestInfo,
  written: () => number,
  stop: AbortSignal | undefined,
): AsyncGenerator<ArchiveRecord[]> {
  let partition: Partition | undefined;
  const entries: ArchiveRecord[] = [];
  try {
    for await (const piece of piecesOf(source, stop)) {
      if (piece.kind === "head" && piece.head.id !== verified.id) throw new ChangedArchiveError(0);
      if (piece.kind !== "records") continue;
      if (piece.partition !== partition) yield mergedByKey(entries.splice(0));
      partition = piece.partition;
      entries.push(...piece.records);
    }
  } catch (error) {
    throw error instanceof ArchiveError ? new ChangedArchiveError(written()) : error;
  }
  yield mergedByKey(entries);
}

/** Returns a function that maps an archived key to its target key, or to undefined if the key is to be skipped. */
function renamer({ bucket, table, into }: RestoreOptions): (key: Key) => string | undefined {
  if (into !== undefined && (bucket ?? table) === undefined)
    throw new InvalidKeyError(
      "The option `into` requires `bucket` or `table`, which says what to restore. Nothing was restored. Pass both.",
    );
  if (bucket !== undefined && into !== undefined && !isClientKey(`${into}/`))
    throw new InvalidKeyError(
      "The option `into` is a reserved name, too long for a key, or not valid Unicode. Nothing was restored. " +
        "Choose another name.",
    );
  return (key) => {
    // Each node has its own canary key, and the archive's roles and settings are restored separately.
    if (key.startsWith(`${CANARY_BUCKET}/`)) return undefined;
    if (bucket === undefined) return key;
    if (!isInBucket(key, bucket)) return undefined;
    return into === undefined ? key : [into, ...key.split("/").slice(bucket.split("/").length)].join("/");
  };
}
