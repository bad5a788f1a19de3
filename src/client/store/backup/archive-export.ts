/**
 * Exports a cluster. The tables come first, as of one moment (`table-export.ts`). Then each partition is read from
 * several members (`core/extensions/backup/partition-reader.ts`). The archive contains every write that was
 * acknowledged before the export of its partition began, or a later write that replaced it.
 *
 * Without a keeping server, the archive also has every member's copies and what the page shows (`device-records.ts`).
 * A gap then does not stop the export, because the absent members may stay away for days. The archive records it.
 *
 * Limits: PARTS_AHEAD partitions in memory, or more if they are small (`partitionsAhead`), with one page each.
 */

import type { ArchiveVerdict, ExportOptions, Store } from "../../api.ts";
import { ringOf } from "../../../core/dynamo/ring/ring.ts";
import { toHex } from "../../../base/bytes.ts";
import { IncompleteGatheringError, NotReadyError, OverloadedError } from "../../../base/errors.ts";
import { isInBucket, spellingsOf } from "../../../base/spellings.ts";
import type { Gathered, Gathering } from "../../../core/extensions/backup/partition-read.ts";
import { PartitionReader } from "../../../core/extensions/backup/partition-reader.ts";
import { dormantMembers } from "../../../core/dynamo/membership/dormant-entries.ts";
import { horizonOf } from "../../../core/dynamo/horizon/horizon.ts";
import { defaultParameters } from "../../../core/dynamo/protocol/config.ts";
import type { Key, Millis, Partition } from "../../../core/dynamo/protocol/identifiers.ts";
import { PROTOCOL_VERSION } from "../../../core/dynamo/protocol/protocol-versions.ts";
import { callAside } from "../../../host/driver/request-errors.ts";
import { ArchiveWriter, type TableContents } from "../../../host/wire/archive.ts";
import { hasKeeper } from "../../offline/doubt.ts";
import { pauseWhile } from "../../offline/kept-requests.ts";
import type { StoreHost } from "../parts.ts";
import { COVERS_NOTHING, verdictOf } from "./archive-gaps.ts";
import { tableCode } from "./archive-source.ts";
import { exportedRoles, missingRoles } from "./archived-roles.ts";
import { exportedSettings } from "./archived-settings.ts";
import { PART_TIMEOUT_MS, partitionsAhead } from "./bulk-work.ts";
import { DeviceRecords, type Page } from "./device-records.ts";
import { entriesOf, partialKeysIn } from "./large-keys.ts";
import { type TablesGap, hasHeardOfTables, mayHaveTables } from "./table-signs.ts";

const PARTS_AHEAD = 4;
/** How long a whole export that accepts gaps waits for members that are online, but have no link yet. */
const LINKING_MS: Millis = 2_000;
const HEARD_LATE: TablesGap = { why: "This node heard of them only during the export.", unread: [], areKnown: true };

/** Yields the archive as a stream of chunks. The export ends when the caller stops iterating. */
export async function* exportArchive(
  host: StoreHost,
  store: Pick<Store, "buckets">,
  page: Page,
  options: ExportOptions,
): AsyncGenerator<Uint8Array, ArchiveVerdict> {
  const { node, cluster, random, clock } = host.parts();
  const { device } = page;
  const { contact } = device;
  const { doubt } = contact;
  const isJoining = () => device.isUsable && contact.view === undefined;
  await pauseWhile(
    clock,
    () => isJoining() || doubt.waitMs > 0,
    device.patienceMs(false) + doubt.waitMs,
    options.signal,
  );
  const { view } = contact;
  const hasNoServer = view === undefined || !hasKeeper(view);
  // A script has nothing to show without the members, so by default it waits for them.
  const isPage = device.isUsable || !contact.isLight;
  const acceptsGaps = (options.incomplete ?? (hasNoServer && isPage && !options.w ? "tell" : "refuse")) === "tell";
  if (view === undefined && !(acceptsGaps && device.isUsable))
    throw new NotReadyError("This node has not joined its cluster yet. Nothing was exported. Wait for `ready()`.");
  const parameters = view?.parameters ?? defaultParameters;
  const id = toHex(random(16));
  const writer = new ArchiveWriter(id);
  let extraRecords = 0;
  const partial = new Set<string>();
  const prefix = options.bucket === undefined ? "" : `${options.bucket}/`;
  // Members filter by an exact prefix, which can cover only the part of the name that all its spellings share.
  const sharedPrefix = spellingsOf(prefix).length === 1 ? prefix : /^[ -~]*/.exec(prefix)![0].slice(0, -1);
  const isWanted = ({ key }: { readonly key: string }) => sharedPrefix === prefix || isInBucket(key, options.bucket!);
  const { partitions } = parameters;
  const w = options.w ?? parameters.w;
  const dormant = () => (contact.view ? dormantMembers(contact.view).map((member) => member.node) : []);
  // A record of any age is safe only where tombstones are permanent.
  const keepsTombstones = contact.reapAfterMs === Infinity && horizonOf(view) === undefined;
  const ring = view && ringOf(view);
  const partitionOf = (key: Key) =>
    key.startsWith(sharedPrefix) && isWanted({ key }) ? (ring?.partitionOf(key) ?? 0) : undefined;
  const onDevice = new DeviceRecords(id, partitionOf);
  if (hasNoServer) await onDevice.collect(page, sharedPrefix);
  const patientUntil = clock.now() + (contact.links.listsOthers === true ? LINKING_MS : 0);
  const timeoutMs = () => (hasNoServer && acceptsGaps ? Math.max(0, patientUntil - clock.now()) : PART_TIMEOUT_MS);
  const begin = (partition: Partition) => {
    const wanted: Gathering = {
      partition,
      stores: ["hints", hasNoServer && keepsTombstones ? "copies" : "records"],
      prefix: sharedPrefix,
      moment: 0,
      w,
      timeoutMs: options.partTimeoutMs ?? timeoutMs(),
    };
    const pages = view === undefined ? unanswered(partition) : host.driver().gather(PartitionReader, wanted);
    const first = pages.next();
    // The error is handled later, when the loop reaches this partition.
    first.catch(() => undefined);
    return { pages, first, wasInDoubt: doubt.exists, awaited: doubt.awaited };
  };
  const ahead: ReturnType<typeof begin>[] = [];
  const beganAt = host.wall();
  /** The gap is a part after the last partition, which covers no write. */
  const lackTables = (gap: TablesGap): void => {
    if (options.incomplete !== "tell") throw incompleteTables(partitions, gap);
    const facts = { coversW: COVERS_NOTHING, attempts: 1, members: [], unread: [...gap.unread].sort() };
    writer.part({ partition: partitions, beganAt, endedAt: host.wall(), ...facts });
  };
  const wantsTables = options.tables ?? options.bucket === undefined;
  let lacksRoles = false;
  const found = wantsTables && view ? await tablesOf(host, options) : [];
  const tables = Array.isArray(found) ? found : [];
  if (found !== undefined && !Array.isArray(found)) lackTables(found);
  try {
    const head = { protocol: PROTOCOL_VERSION, cluster, parameters, exporter: node, beganAt, prefix };
    yield writer.head(head, tables.length > 0 ? 2 : 1);
    for (const table of tables.splice(0)) yield* writer.table(table);
    const tableBytes = writer.bytes;
    for (let partition = 0; partition < partitions; partition++) {
      const wanted = Math.max(PARTS_AHEAD, partitionsAhead(partition, writer.bytes - tableBytes));
      for (let next = partition + ahead.length; ahead.length < wanted && next < partitions; next++)
        ahead.push(begin(next));
      const { pages, first, wasInDoubt, awaited } = ahead[0]!;
      options.signal?.throwIfAborted();
      for (let got = await first; got.done !== true; got = await pages.next()) {
        const what = got.value;
        options.signal?.throwIfAborted();
        if (what.outcome === "failed")
          throw what.code === "overloaded"
            ? new OverloadedError()
            : new NotReadyError("The export timed out because its stream was not being read. Export again.");
        if (what.outcome === "page") {
          const entries = entriesOf(what.records.filter(isWanted));
          for (const key of partialKeysIn(entries)) partial.add(key);
          onDevice.onRead(partition, entries);
          yield* writer.recordsOf(partition, entries);
        } else {
          const { part } = what;
          const endedAt = host.wall();
          if (part.coversW > w && !acceptsGaps) throw new IncompleteGatheringError(partition, w, part.unread);
          const { attempts, members } = part;
          // With w = 1 the caller wants the writes of every member, so dormant members count as unread.
          const missed = options.w === 1 ? dormant() : [];
          if (missed.length > 0 && options.incomplete !== "tell")
            throw new IncompleteGatheringError(partition, w, missed);
          const unread = [...new Set([...part.unread, ...missed, ...awaited, ...doubt.awaited])].sort();
          const isInDoubt = wasInDoubt || doubt.exists;
          if (isInDoubt && options.incomplete === "refuse") throw new IncompleteGatheringError(partition, w, unread);
          // A reader of the archive could not tell these gaps from the number of unread members.
          const hasGap =
            isInDoubt || onDevice.lacksFile || (part.coversW > parameters.w && unread.length < parameters.w);
          // Each dormant member may have supplied one of a write's acknowledgements.
          const coversW = hasGap ? COVERS_NOTHING : Math.min(part.coversW + dormant().length, COVERS_NOTHING);
          const trustsCache = (keepsTombstones && !contact.isLight) || hasGap || part.coversW > w;
          yield* writer.recordsOf(partition, await onDevice.rest(partition, trustsCache));
          // The roles are read last, so that the archive has the revocations that were made during the export.
          if (partition === partitions - 1) {
            const wantsRoles = options.roles ?? options.bucket === undefined;
            const roles = await exportedRoles(host, id, wantsRoles);
            if (roles === undefined && wantsRoles && !acceptsGaps) throw incompleteRoles(partitions);
            lacksRoles = roles === undefined;
            const extra = [...(roles ?? [missingRoles(id)]), ...exportedSettings(store, id, options.bucket)];
            extraRecords = extra.length;
            yield* writer.recordsOf(partition, extra);
          }
          writer.part({ partition, beganAt: endedAt - part.elapsedMs, endedAt, coversW, attempts, members, unread });
        }
      }
      ahead.shift();
      const [records, bytes] = [writer.records - extraRecords, writer.bytes];
      const progress = { partitions: partition + 1, of: partitions, records, bytes, partialKeys: [...partial] };
      callAside(() => options.onProgress?.({ ...progress, dormant: dormant() }));
    }
    // A member that has just started may not have heard of older tables when the export began.
    if (found === undefined && hasHeardOfTables(host)) lackTables(HEARD_LATE);
    const { bytes, manifest } = writer.manifest(host.wall());
    yield bytes;
    // This comes after the manifest, so that one key does not cost the backup of the others.
    if (partial.size > 0 && options.incomplete !== "tell") throw incompleteKeys(partitions, [...partial]);
    return verdictOf(manifest.parts, parameters.w, lacksRoles || partial.size > 0);
  } finally {
    await Promise.allSettled(ahead.map(({ pages }) => pages.return(undefined)));
  }
}

/** The result for a page that has not met its cluster since it opened. */
async function* unanswered(partition: Partition): AsyncGenerator<Gathered> {
  const facts = { members: [], unread: [], coversW: COVERS_NOTHING, attempts: 1, elapsedMs: 0, coveredFrom: 0 };
  yield { outcome: "done", part: { partition, ...facts } };
}

/** Undefined if this node has found no sign that the cluster has ever had tables. */
async function tablesOf(host: StoreHost, options: ExportOptions): Promise<TableContents[] | TablesGap | undefined> {
  if (!mayHaveTables(host)) return undefined;
  let found: TableContents[] | TablesGap | undefined;
  try {
    found = await (await tableCode()).readTables(host, options.partTimeoutMs ?? PART_TIMEOUT_MS, options.signal);
  } catch (error) {
    host.assertOpen();
    // The code cannot be loaded, for example because the page's web server is down.
    if (!(error instanceof NotReadyError)) throw error;
    found = { why: error.message, unread: [], areKnown: host.parts().light !== true };
  }
  // A cluster that uses only buckets must not fail its export because nobody could be asked about tables.
  return Array.isArray(found) || found?.areKnown === true || hasHeardOfTables(host) ? found : undefined;
}

function incompleteKeys(partition: number, partialKeys: readonly string[]): IncompleteGatheringError {
  const message =
    `The archive may lack siblings of ${partialKeys.map((key) => JSON.stringify(key)).join(", ")}, which are too ` +
    "large to be read at once. Stored data is safe, and the archive has all other keys and can be restored. Merge " +
    'the siblings and export again, or accept the gap with `incomplete: "tell"`.';
  return Object.assign(new IncompleteGatheringError(partition, 0, [], message), { partialKeys });
}

function incompleteRoles(partition: number): IncompleteGatheringError {
  const cause = "The roles could not be exported, because no member replied.";
  const message =
    `${cause} Stored data is safe, but the export is incomplete and cannot be restored. Retry, or export without ` +
    'them with `roles: false`, or with `incomplete: "tell"` to record the gap in the manifest.';
  return Object.assign(new IncompleteGatheringError(partition, 0, [], message), { cause });
}

function incompleteTables(partition: number, { why, unread }: TablesGap): IncompleteGatheringError {
  const cause = `The tables could not be exported. ${why}`;
  const message =
    `${cause} Stored data is safe, but the export is incomplete and cannot be restored. Retry, or export only the ` +
    'buckets with `tables: false`, or with `incomplete: "tell"` to record the gap in the manifest.';
  return Object.assign(new IncompleteGatheringError(partition, 0, unread, message), { cause });
}
