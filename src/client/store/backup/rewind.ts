/**
 * Rewinds a bucket to an earlier point in time. Reads each partition and its history from the members, computes the
 * value of each key at that time (`core/extensions/backup/point-in-time.ts`), and writes that value.
 *
 * The first pass only reads, so nothing is written if the history does not cover that time or too few members reply.
 * Keys that already have their old values are skipped, so a second run completes an interrupted rewind.
 *
 * Limits: one partition of the bucket and its history in memory, several if they are small, or all of it for Yjs
 * documents, and WRITE_CONCURRENCY concurrent key writes.
 */

import { PART_TIMEOUT_MS, WRITE_CONCURRENCY, bytesOf, forEachConcurrently, partitionsAhead } from "./bulk-work.ts";
import type { RewindOptions, RewindPreview, RewindReport } from "../../api.ts";
import { isExpiry } from "../../values/version-order.ts";
import { PartitionReader } from "../../../core/extensions/backup/partition-reader.ts";
import { type DvvSet, EMPTY, sync } from "../../../core/dynamo/replica/dvvset.ts";
import {
  IncompleteGatheringError,
  MomentNotCoveredError,
  NotReadyError,
  OverloadedError,
} from "../../../base/errors.ts";
import { composed, spellingsOf } from "../../../base/spellings.ts";
import type { Key, Millis, Partition } from "../../../core/dynamo/protocol/identifiers.ts";
import { stateAt } from "../../../core/extensions/backup/point-in-time.ts";
import { callAside } from "../../../host/driver/request-errors.ts";
import { hasExpired, readableAt } from "../../values/expiry.ts";
import { type ErasedData, Mentions, erasedIn } from "./erased-users.ts";
import { addToDocument, planDocument } from "./restored-document.ts";
import { overwrite, partway } from "./rewritten-versions.ts";
import { liveValues, readsAsDeleted, readsTheSame } from "./restored-key.ts";
import type { StoreHost } from "../parts.ts";

const NO_HISTORY = "it keeps no history; set the option `history` for it on all members";

interface KeyStates {
  readonly key: Key;
  readonly then: DvvSet;
  readonly now: DvvSet;
  /** Set if the key belongs to a user who has been erased since. `then` is the present state in that case. */
  readonly isErased?: true;
}

/** The past and the present state of each key of the bucket in one partition. */
interface PartitionStates {
  readonly states: readonly KeyStates[];
  readonly coveredFrom: Millis;
  readonly unread?: readonly string[];
}

export async function previewRewind(
  host: StoreHost,
  bucket: string,
  at: Millis,
  options: RewindOptions,
): Promise<RewindPreview> {
  return (await planRewind(host, bucket, at, options)).preview;
}

/** Reads the bucket once, or three times if a user has been erased since. */
async function planRewind(host: StoreHost, bucket: string, at: Millis, options: RewindOptions) {
  const mentions = new Mentions();
  const preview = await countChanges(host, at, statesOf(host, bucket, at, options), mentions);
  async function* records() {
    for await (const { states } of partitionsOf(host, bucket, at, options))
      yield states.map(({ key, then }) => ({ key, set: then }));
  }
  const earlier = { persons: mentions.persons, at, records };
  const erased = options.erased === "restore" ? undefined : await erasedIn(host, earlier, options.signal);
  if (erased === undefined) return { preview };
  return { preview: await countChanges(host, at, statesOf(host, bucket, at, options, erased)), erased };
}

async function countChanges(
  host: StoreHost,
  at: Millis,
  partitions: AsyncIterable<PartitionStates>,
  mentions?: Mentions,
): Promise<RewindPreview> {
  const counts = { keys: 0, changed: 0, deleted: 0, broughtBack: 0, unchanged: 0, coveredFrom: 0 };
  let [expired, erased] = [0, 0];
  const missed = new Set<string>();
  for await (const { states, coveredFrom, unread = [] } of partitions) {
    for (const node of unread) missed.add(node);
    counts.coveredFrom = Math.max(counts.coveredFrom, coveredFrom);
    for (const state of states) {
      mentions?.add({ key: state.key, set: state.then });
      if (state.isErased) erased++;
      counts.keys++;
      counts[changeOf(host.expiry().reading(), state)]++;
      if (hasExpiredSince(at, host.expiry().reading(), state.then)) expired++;
    }
  }
  return {
    ...counts,
    ...(expired > 0 && { expired }),
    ...(erased > 0 && { erased }),
    ...(missed.size > 0 && { unread: [...missed].sort() }),
  };
}

export async function rewind(
  host: StoreHost,
  bucket: string,
  at: Millis,
  options: RewindOptions,
): Promise<RewindReport> {
  const { preview, erased } = await planRewind(host, bucket, at, options);
  let keys = 0;
  let written = 0;
  let hasBegun = false;
  // `overwrite` rereads the key, which may have changed since the partition was read.
  const rewindOne = async ({ key, then, isErased }: KeyStates, signal: AbortSignal): Promise<void> => {
    hasBegun = true;
    if (!isErased && (await overwrite(host, key, then, { signal })) > 0) written++;
    keys++;
    callAside(() => options.onProgress?.({ keys, written }));
  };
  try {
    for await (const { states } of statesOf(host, bucket, at, options, erased))
      await forEachConcurrently(WRITE_CONCURRENCY, states, rewindOne, options.signal);
  } catch (error) {
    const state = `The rewind is incomplete: at least ${written} keys were written. It is safe to run again.`;
    throw hasBegun ? partway(error, state) : error;
  }
  return { ...preview, written };
}

function changeOf(wall: Millis, { then, now }: KeyStates): "changed" | "deleted" | "broughtBack" | "unchanged" {
  if (readsTheSame(wall, then, now)) return "unchanged";
  if (liveValues(wall, then).length === 0) return "deleted";
  return readsAsDeleted(wall, now) ? "broughtBack" : "changed";
}

/**
 * The tombstone of an expired value carries that value's timestamp, so the history may return the tombstone even for a
 * time before the expiry.
 */
function hasExpiredSince(moment: Millis, wall: Millis, { siblings }: DvvSet): boolean {
  if (hasExpired(moment, siblings)) return false;
  return (
    hasExpired(wall, siblings) || (siblings.length > 0 && siblings.every((one) => isExpiry(readableAt(wall, one))))
  );
}

/** The states to write, with those of documents last. */
async function* statesOf(
  host: StoreHost,
  bucket: string,
  at: Millis,
  options: RewindOptions,
  erased?: ErasedData,
): AsyncGenerator<PartitionStates> {
  const withoutErased = (state: KeyStates): KeyStates => {
    const rest = erased!.remainderOf({ key: state.key, set: state.then });
    return rest ? { ...state, then: rest.set } : { ...state, then: state.now, isErased: true };
  };
  const documents = new Map<string, KeyStates[]>();
  for await (const read of partitionsOf(host, bucket, at, options)) {
    const states = erased === undefined ? read.states : read.states.map(withoutErased);
    yield { ...read, states: states.filter((state) => state.isErased || !addToDocument(documents, state)) };
  }
  for (const [document, states] of documents)
    for (const step of documentSteps(host.expiry().reading(), document, states)) yield { states: step, coveredFrom: 0 };
}

async function* partitionsOf(
  host: StoreHost,
  bucket: string,
  at: Millis,
  options: RewindOptions,
): AsyncGenerator<PartitionStates> {
  const { view } = host.driver();
  if (view === undefined)
    throw new NotReadyError("This node has not joined its cluster yet. Nothing was changed. Wait for `ready()`.");
  const { history = {}, light } = host.parts();
  if (!Object.keys(history).some((name) => composed(name) === composed(bucket))) {
    if (light !== true || bucket.includes("/")) throw notCovered(bucket, at, undefined, NO_HISTORY);
  }
  if (!(at <= host.wall())) throw notCovered(bucket, at, undefined, "that moment is not in the past");
  const w = options.w ?? view.parameters.w;
  const parts = view.claims.flatMap((_, partition) => spellingsOf(bucket).map((spelling) => ({ partition, spelling })));
  for (let count = 0, bytes = 0; count < parts.length;) {
    const some = parts.slice(count, count + partitionsAhead(count, bytes));
    const reads = some.map(({ partition, spelling }) => readPartition(host, spelling, at, partition, w, options));
    // No read outlasts the call, and the error is that of the first partition, whichever fails first.
    await Promise.allSettled(reads);
    for (const reading of reads) {
      const read = await reading;
      for (const { key, then, now } of read.states) bytes += bytesOf({ key, set: then }) + bytesOf({ key, set: now });
      count++;
      yield read;
    }
  }
}

/** The states that reset a document as a whole. Its other keys stay as they are. */
function documentSteps(wall: Millis, document: string, states: readonly KeyStates[]): KeyStates[][] {
  const records = (time: "then" | "now") => states.map((state) => ({ key: state.key, set: state[time] }));
  const present = new Map(states.map(({ key, now }) => [key, now]));
  const steps = planDocument(wall, document, records("then"), records("now")).steps.map((step) =>
    step.map(({ key, set }) => ({ key, then: set, now: present.get(key) ?? EMPTY })),
  );
  for (const { key } of steps.flat()) present.delete(key);
  return [...steps, [...present].map(([key, now]) => ({ key, then: now, now }))];
}

async function readPartition(
  host: StoreHost,
  bucket: string,
  at: Millis,
  partition: Partition,
  w: number,
  { partTimeoutMs = PART_TIMEOUT_MS, signal, w: asked }: RewindOptions,
): Promise<PartitionStates> {
  const sets = new Map<Key, DvvSet[]>();
  const stores = ["hints", "records", "history"] as const;
  const wanted = { partition, stores, prefix: `${bucket}/`, moment: at, w: asked, timeoutMs: partTimeoutMs };
  for await (const what of host.driver().gather(PartitionReader, wanted)) {
    signal?.throwIfAborted();
    if (what.outcome === "failed")
      throw what.code === "overloaded"
        ? new OverloadedError()
        : new NotReadyError("Reading the bucket timed out. This step changed nothing. Rewind again.");
    if (what.outcome === "page") {
      for (const { key, set } of what.records) {
        const known = sets.get(key);
        if (known === undefined) sets.set(key, [set]);
        else known.push(set);
      }
      continue;
    }
    const { coversW, coveredFrom, unread } = what.part;
    if (coversW > w && coveredFrom === Number.MAX_SAFE_INTEGER) throw notCovered(bucket, at, undefined, NO_HISTORY);
    if (coversW > w && coveredFrom > at)
      throw notCovered(
        bucket,
        at,
        coveredFrom,
        `the earliest moment that its history covers is ${dateOf(coveredFrom)}`,
      );
    if (coversW > w) throw new IncompleteGatheringError(partition, w, unread);
    const states = [...sets].map(([key, known]) => ({
      key,
      then: stateAt(known, at),
      now: known.reduce((all, set) => sync(all, set), EMPTY),
    }));
    return { states, coveredFrom, unread };
  }
  throw new NotReadyError("Reading the bucket ended early. This step changed nothing. Rewind again.");
}

function notCovered(bucket: string, at: Millis, coveredFrom: Millis | undefined, why: string): Error {
  return new MomentNotCoveredError(bucket, at, coveredFrom, why, dateOf(at));
}

/** In the form that `tabring rewind --to` accepts. A number that is no date stays a number. */
function dateOf(at: Millis): string {
  const date = new Date(Math.ceil(at));
  return Number.isNaN(date.getTime()) ? String(at) : date.toISOString();
}
