/** Reads every record of the cluster, and deletes versions that it has found. No index leads to one person's keys. */

import { toHex } from "../../../base/bytes.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { filesOfChunk, filesOfUpload } from "../../../core/extensions/access/file-parts.ts";
import type { GatheredRecord } from "../../../core/extensions/backup/partition-read.ts";
import { PartitionReader } from "../../../core/extensions/backup/partition-reader.ts";
import { soleServerQuorum } from "../../../core/dynamo/membership/sole-server.ts";
import type { Key, Millis, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../../../core/dynamo/replica/dvvset.ts";
import { PART_TIMEOUT_MS, WRITE_CONCURRENCY, forEachConcurrently, mergedByKey } from "../backup/bulk-work.ts";
import type { StoreHost } from "../parts.ts";

const PARTITION_CONCURRENCY = 4;
const NO_BYTES = new Uint8Array();

export interface Search {
  readonly prefix?: string;
  readonly signal?: AbortSignal | undefined;
  /** Whether the values of this copy are needed. Other values are left empty, so that they take no memory. */
  needsValues(copy: GatheredRecord): boolean;
  /** Gets each key once, with all its copies and hints merged. */
  visit(record: GatheredRecord): void;
}

export interface Coverage {
  /** Whether the search has seen every write that reached its quorum. */
  hasQuorums: boolean;
  /** Whether every member that was asked has replied. */
  hasAll: boolean;
}

export async function visitRecords(host: StoreHost, search: Search): Promise<Coverage> {
  const [driver, { prefix = "", signal }] = [host.driver(), search];
  const { view } = driver;
  const notReady = () =>
    new NotReadyError("The keys could not be read. Nothing was changed. Wait for `ready()`, then retry.");
  if (view === undefined) throw notReady();
  const coverage = { hasQuorums: true, hasAll: true };
  const read = async (partition: number, own: AbortSignal): Promise<void> => {
    const [whole, emptied]: [GatheredRecord[], GatheredRecord[]] = [[], []];
    const stores = ["hints", "records"] as const;
    const wanted = { partition, stores, prefix, moment: 0, w: undefined, timeoutMs: PART_TIMEOUT_MS };
    for await (const what of driver.gather(PartitionReader, wanted)) {
      own.throwIfAborted();
      if (what.outcome === "failed") throw notReady();
      if (what.outcome === "done") {
        coverage.hasQuorums &&= what.part.coversW <= view.parameters.w;
        coverage.hasAll &&= what.part.unread.length === 0;
      } else
        for (const copy of what.records)
          if (search.needsValues(copy)) whole.push(copy);
          else emptied.push(withoutValues(copy));
    }
    // Of two copies of a version, a merge keeps the first.
    for (const record of mergedByKey([...whole, ...emptied])) search.visit(record);
  };
  await forEachConcurrently(PARTITION_CONCURRENCY, [...view.claims.keys()], read, signal);
  return coverage;
}

function withoutValues({ key, set: { clock, siblings } }: GatheredRecord): GatheredRecord {
  return { key, set: { clock, siblings: siblings.map((each) => ({ ...each, value: each.value && NO_BYTES })) } };
}

/** The versions of one key that are to be deleted. */
export interface Removal {
  readonly key: Key;
  readonly context: Clock;
  /** Where the last write wins, a later tombstone would hide the versions that stay. */
  readonly atMost: Millis;
}

export async function removeAll(host: StoreHost, removals: readonly Removal[], signal?: AbortSignal): Promise<void> {
  const remove = async ({ key, context, atMost }: Removal, own: AbortSignal): Promise<void> => {
    const operation = toHex(host.parts().random(16)) as OperationId;
    const at = Math.max(0, Math.min(Math.round(host.wall()), atMost));
    const w = soleServerQuorum(host.driver().view);
    const write = { value: null, context, operation, at, w, policy: "siblings" } as const;
    await host.driver().put(key, write, undefined, undefined, own);
  };
  // Manifests go first, so that no listed file lacks its chunks. The records that lead a collector to chunks go last.
  const stageOf = ({ key }: Removal): number => Math.min(2, filesOfChunk(key).length + 2 * filesOfUpload(key).length);
  for (const stage of [0, 1, 2]) {
    const due = removals.filter((each) => stageOf(each) === stage);
    await forEachConcurrently(WRITE_CONCURRENCY, due, remove, signal);
  }
}
