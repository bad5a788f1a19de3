/** An operator's calls to see which guests use the space, and to free it. */

import type { ReclaimOptions, ReclaimReport, UsageOptions, UsageReport } from "../../api.ts";
import { toHex } from "../../base/bytes.ts";
import { NotReadyError } from "../../base/errors.ts";
import { composed } from "../../base/spellings.ts";
import { authorOf } from "../../core/access/charges.ts";
import { filesOfChunk, filesOfUpload } from "../../core/access/file-parts.ts";
import { ListClient } from "../../core/access/list-client.ts";
import { type Person, personIn } from "../../core/access/person.ts";
import type { GatheredRecord } from "../../core/backup/partition-read.ts";
import { PartitionReader } from "../../core/backup/partition-reader.ts";
import { soleServerQuorum } from "../../core/membership/sole-server.ts";
import type { Key, Millis, OperationId } from "../../core/protocol/identifiers.ts";
import type { Clock } from "../../core/replica/dvvset.ts";
import {
  FLAG,
  InvalidArgumentError,
  type Kinds,
  SIGNAL,
  TEXT,
  kind,
  parseArgument,
  parseOptions,
} from "../../driver/arguments.ts";
import { PART_TIMEOUT_MS, WRITE_CONCURRENCY, forEachConcurrently, mergedByKey } from "../backup/bulk-work.ts";
import { partway } from "../backup/rewritten-versions.ts";
import { USER } from "./new-grant.ts";
import type { StoreHost } from "../parts.ts";
import { PERSON, personsOf } from "./member-calls.ts";
import { holdsOthersChanges } from "./shared-values.ts";

const NOTHING = "Nothing was changed.";
const DOCUMENTS = "$yjs/";
const PARTITION_CONCURRENCY = 4;
const LIMIT = kind(
  "a whole number from 1 to 10,000",
  (given) => Number.isInteger(given) && Number(given) >= 1 && Number(given) <= 10_000,
);
const USAGE: Kinds<UsageOptions> = { person: PERSON, user: USER, limit: LIMIT };
const RECLAIM: Kinds<ReclaimOptions> = {
  person: PERSON,
  user: USER,
  prefix: TEXT,
  shared: FLAG,
  dryRun: FLAG,
  signal: SIGNAL,
};

/** The versions of one key that are to be deleted. */
interface Removal {
  readonly key: Key;
  readonly context: Clock;
  readonly bytes: number;
  /** The time of the oldest version that stays, if any does. */
  readonly keptAt: Millis;
  /** Whether the versions may hold the changes of other writers. */
  readonly isShared: boolean;
}

export async function usage(host: StoreHost, given: unknown): Promise<UsageReport> {
  const { limit = 100, ...whom } = parseOptions("usage", given, USAGE, NOTHING, "refused");
  const reports = await Promise.all(
    (personsIn(host, "usage", whom, given) ?? [undefined]).map(async (person) => {
      const result = await host.driver().changeAccess({ kind: "usage", person }, ListClient);
      if (result.outcome === "changed") return result.usage!;
      throw new NotReadyError(`No member reported the usage; that needs release 0.4.0 or later. ${NOTHING} Retry.`);
    }),
  );
  return {
    bytes: reports.reduce((sum, { bytes }) => sum + bytes, 0),
    persons: reports
      .flatMap(({ persons }) => persons)
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, limit),
    complete: reports.every(({ isComplete, isCounting }) => isComplete && !isCounting),
  };
}

export async function reclaim(host: StoreHost, given: unknown): Promise<ReclaimReport> {
  const {
    prefix = "",
    shared = false,
    dryRun = false,
    signal,
    ...whom
  } = parseOptions("reclaim", given, RECLAIM, NOTHING, "refused");
  const persons = personsIn(host, "reclaim", whom, given);
  if (persons === undefined) throw new InvalidArgumentError(`reclaim needs \`person\` or \`user\`. ${NOTHING}`);
  const { found, complete } = await findRemovals(host, persons, prefix, signal);
  const removals = found.filter(({ isShared }) => shared || !isShared);
  const remove = async ({ key, context, keptAt }: Removal, own: AbortSignal): Promise<void> => {
    const operation = toHex(host.parts().random(16)) as OperationId;
    // Where the last write wins, a tombstone that was newer than the siblings that stay would hide them.
    const at = Math.max(0, Math.min(Math.round(host.wall()), keptAt - 1));
    const w = soleServerQuorum(host.driver().view);
    const write = { value: null, context, operation, at, w, policy: "siblings" } as const;
    await host.driver().put(key, write, undefined, undefined, own);
  };
  // Manifests go first, so that no listed file lacks its chunks. The records that lead a collector to chunks go last.
  const stageOf = ({ key }: Removal): number => filesOfChunk(key).length + 2 * filesOfUpload(key).length;
  try {
    for (const stage of dryRun ? [] : [0, 1, 2])
      await forEachConcurrently(
        WRITE_CONCURRENCY,
        removals.filter((each) => Math.min(2, stageOf(each)) === stage),
        remove,
        signal,
      );
  } catch (error) {
    throw partway(error, "Some of the person's values may have been deleted. It is safe to repeat the call.");
  }
  const bytes = removals.reduce((sum, each) => sum + each.bytes, 0);
  return { keys: removals.length, bytes, spared: found.length - removals.length, complete };
}

/** An option that is present but undefined is rejected, because ignoring it would widen the call. */
function personsIn(
  host: StoreHost,
  call: string,
  { person, user }: UsageOptions,
  given: unknown,
): Person[] | undefined {
  const options = (given ?? {}) as Record<string, unknown>;
  for (const [name, wanted] of Object.entries({ person: PERSON, user: USER, prefix: TEXT }))
    if (name in options) parseArgument(`The option \`${name}\` of ${call}`, options[name], wanted, NOTHING);
  if (person !== undefined && user !== undefined)
    throw new InvalidArgumentError(`${call} takes either \`person\` or \`user\`. ${NOTHING}`);
  if (user !== undefined) return personsOf(host.parts().cluster, user);
  return person === undefined ? undefined : [person];
}

async function findRemovals(host: StoreHost, persons: readonly Person[], prefix: string, signal?: AbortSignal) {
  const driver = host.driver();
  const { view } = driver;
  const notReady = () => new NotReadyError(`The keys could not be read. ${NOTHING} Wait for \`ready()\`, then retry.`);
  if (view === undefined) throw notReady();
  const isOwn = (person: Person | undefined): boolean => person !== undefined && persons.includes(person);
  const isWanted = ({ key, set }: GatheredRecord): boolean => {
    // An application's own keys may look like the records of uploads.
    const names = [key, ...filesOfChunk(key), ...filesOfUpload(key)];
    const isBelow = names.some((name) => composed(name).startsWith(composed(prefix)));
    const isSpared = key.startsWith(DOCUMENTS) && !prefix.startsWith(DOCUMENTS);
    return !isSpared && isBelow && set.clock.some(({ actor }) => isOwn(personIn(actor)));
  };
  // The parts of a file are elsewhere in its bucket, and members compare only one Unicode spelling.
  const bucket = /^[ -.0-~]*\//.exec(prefix)?.[0] ?? "";
  const removals: Removal[] = [];
  let complete = true;
  const read = async (partition: number, own: AbortSignal): Promise<void> => {
    const found: GatheredRecord[] = [];
    const stores = ["hints", "records"] as const;
    const wanted = { partition, stores, prefix: bucket, moment: 0, w: undefined, timeoutMs: PART_TIMEOUT_MS };
    for await (const what of driver.gather(PartitionReader, wanted)) {
      own.throwIfAborted();
      if (what.outcome === "failed") throw notReady();
      if (what.outcome === "page") found.push(...what.records.filter(isWanted));
      else complete &&= what.part.coversW <= view.parameters.w;
    }
    for (const { key, set } of mergedByKey(found)) {
      const values = set.siblings.filter(({ value }) => value !== null);
      const [deleted, kept] = [
        values.filter((each) => isOwn(authorOf(each))),
        values.filter((each) => !isOwn(authorOf(each))),
      ];
      if (deleted.length === 0) continue;
      // A context of only the person's actors covers no version of any other writer.
      const context = set.clock.filter(({ actor }) => isOwn(personIn(actor)));
      const bytes = deleted.reduce((sum, { value }) => sum + value!.length, 0);
      const isShared = deleted.some(({ value }) => holdsOthersChanges(key, value!, set.clock, persons));
      removals.push({ key, context, bytes, keptAt: Math.min(...kept.map(({ at }) => at)), isShared });
    }
  };
  await forEachConcurrently(PARTITION_CONCURRENCY, [...view.claims.keys()], read, signal);
  return { found: removals, complete };
}
