/**
 * Runs the calls that do not use the outbox: those with a quorum, those of a bucket with `offline: "fail"`, and all
 * calls of a store without a device disk. Such a call succeeds or fails as a whole, and leaves nothing to send later.
 */

import type { BucketPutResult } from "../../api.ts";
import { OperationReusedError, QuorumError, TimedOutError, TooManySiblingsError } from "../../../base/errors.ts";
import { personIn } from "../../../core/dynamo/protocol/person.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, covers, descends, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { rowOf } from "../../offline/outbox-row.ts";
import { putResult } from "../../offline/waiting-calls.ts";
import { expiring } from "../../values/expiry.ts";
import { ageOf } from "../../values/call-order.ts";
import { solitaryIdOf } from "../../values/version-order.ts";
import type { BucketHost } from "./bucket-host.ts";
import { keptPut, pause } from "../../offline/kept-requests.ts";
import type { ReadOptions, WriteOptions } from "../../offline/request-host.ts";
import type { Given } from "./seen-versions.ts";
import { type BucketSteps, type Found, type Plan, type WriteCall, clockOf, resultWithoutWrite } from "./write-call.ts";

/** The maximum number of attempts while other devices keep writing. The last attempt may leave a conflict. */
const CHANGES_MAX = 30;
/** The random backoff before a retry is at most this long, multiplied by the number of attempts so far. */
const CHANGE_AGAIN_MS: Millis = 25;

export const UNREAD: Found = { siblings: [], clock: [] };

/** The later calls that share a call's request; see `direct-call.ts`. */
interface Sharing {
  /** Whether any of the calls needs the key's record. */
  readonly reads: boolean;
  /** Returns the write of all calls, given that of the first. */
  combine(first: Plan, got: Found): Plan;
  /** The first call's function has thrown, which does not concern the others. */
  onThrown(): void;
}

/** An update takes turns with those of the browser's other tabs that name the same `lock`. */
export function writeDirectly<Value>(
  steps: BucketSteps<Value>,
  call: WriteCall,
  address: Key,
  given: WriteOptions,
  lock: Key | undefined,
  sharing?: Sharing,
): Promise<BucketPutResult> {
  const { kind } = call.termsOf(address);
  const work = () => (kind === "put" ? putDirectly : changeDirectly)(steps, call, address, given, sharing);
  const inTurn = () =>
    kind === "update" && lock !== undefined ? steps.host.inTurnOfTabs(lock, given.endsAt, work) : work();
  // A bulk call has its own window, a caller's time limit is running, and `offline: "fail"` reports an overload.
  const mayWait = lock !== undefined && given.endsAt === undefined && steps.offline === "keep";
  return mayWait ? steps.host.directWindow.run(given.signal, inTurn) : inTurn();
}

async function putDirectly<Value>(
  steps: BucketSteps<Value>,
  call: WriteCall,
  address: Key,
  given: WriteOptions,
  sharing: Sharing | undefined,
) {
  const asked = steps.timed(given);
  const look = () =>
    steps.lookBeforeWrite(address, asked).catch((error: unknown) => {
      if (!(error instanceof QuorumError) || !steps.deletesAll || call.plan(address, UNREAD)!.value) throw error;
      // The write quorum decides whether a delete succeeds, and under last-write-wins a delete needs no context.
      return steps.versions.lastWriteWins ? undefined : steps.look(address, { ...steps.halved(asked), r: 1, pr: 0 });
    });
  const reads = sharing?.reads ?? call.termsOf(address).reads !== "never";
  const got = (reads ? await look() : undefined) ?? UNREAD;
  const own = call.plan(address, got)!;
  return write(steps, address, sharing?.combine(own, got) ?? own, asked);
}

/** Reads, computes and writes, until no other device has written in between. */
async function changeDirectly<Value>(
  steps: BucketSteps<Value>,
  call: WriteCall,
  address: Key,
  given: WriteOptions,
  sharing: Sharing | undefined,
) {
  const { host } = steps;
  for (let tries = 1; ; tries++) {
    const timed = steps.timed(given);
    const { got, isSolitary } = await lookBeforeChange(steps, call, address, timed);
    const asked = { ...timed, isChecked: got.reached && !host.device.contact.missesServer };
    const earlier = call.earlier?.(address, got);
    if (earlier !== undefined) return "options" in earlier ? write(steps, address, earlier, asked) : earlier;
    let own: Plan | undefined;
    try {
      own = call.plan(address, got);
    } catch (error) {
      sharing?.onThrown();
      throw error;
    }
    if (own === undefined) return resultWithoutWrite(got);
    const hasCondition = ({ options }: Plan) =>
      tries < CHANGES_MAX && (options.conditions?.spared !== undefined || call.termsOf(address).kind === "create");
    // A put that is rejected would waste the lent actor.
    const first = (hasCondition(own) ? undefined : await call.borrow?.(address, got, asked)) ?? own;
    const shared = sharing?.combine(first, got) ?? first;
    const operation = isSolitary && solitaryIdOf(shared.options.operation, shared.options.conditions?.spared);
    const plan = operation ? { ...shared, options: { ...shared.options, operation } } : shared;
    const isConditional = hasCondition(plan);
    const writing = showing(host, address, plan, () => write(steps, address, plan, asked, isConditional, got));
    try {
      return await (call.record?.(address, writing) ?? writing);
    } catch (error) {
      if (!isConditional || !(error instanceof TooManySiblingsError)) throw error;
    }
    // The value that has won may have been built on this very result, so the function must not run on it.
    if (plan.options.conditions?.spared && host.device.stamps.isInDoubt(address, plan.options.operation))
      throw new QuorumError("put", host.device.contact.writersOf(address, asked.w), [], []);
    const ms = host.below(tries * CHANGE_AGAIN_MS);
    if (ms >= (given.endsAt?.leftMs ?? Infinity)) throw new TimedOutError("other devices to stop writing the key");
    await pause(host, ms);
  }
}

/**
 * Without an outbox, an update cannot wait for another device. `isSolitary` means that none could be read, so the
 * result has to rank below the edits that it may have missed. A quorum or an operation id of the caller prevents that.
 */
async function lookBeforeChange<Value>(steps: BucketSteps<Value>, call: WriteCall, address: Key, asked: WriteOptions) {
  const { host, quorums, versions } = steps;
  const isKept = steps.offline === "keep";
  const { contact } = host.device;
  const look = (quorum?: ReadOptions) => steps.look(address, { ...(isKept ? steps.halved(asked) : asked), ...quorum });
  let got = await look();
  const isNamed = asked.operation !== undefined || host.guest() !== undefined;
  const isRanked = versions.showsNewest && call.termsOf(address).kind === "update" && !isNamed;
  if (!isRanked || contact.hasOtherDevice(got.report.answered)) return { got, isSolitary: false };
  const { r, w } = { ...quorums, ...(asked as typeof quorums) };
  if (r !== undefined || contact.countsNodes(address, w)) return { got, isSolitary: false };
  // The tabs of this browser reply first, so only a larger quorum shows whether the link has silently died.
  const larger = isKept && got.reached && contact.readersAsked(address, false);
  if (larger) got = await look(larger);
  // With a default read quorum of 1, this node's own reply says nothing about its links.
  const hasTriedOthers = contact.isIsolated || !got.reached || got.report.answered.length > 1;
  return { got, isSolitary: hasTriedOthers && !contact.hasOtherDevice(got.report.answered) };
}

async function write<Value>(
  { host, quorums, offline, overwrites }: BucketSteps<Value>,
  key: Key,
  { value, options }: Plan,
  { endsAt, signal, retryMs, isChecked }: WriteOptions,
  isConditional = false,
  got = UNREAD,
): Promise<BucketPutResult> {
  const { contact } = host.device;
  const at = Math.max(host.wall(), (options.laterThan ?? 0) + 1);
  const prepared = host.prepare(key, value, { ...quorums, ...options }, { at });
  const spared = options.conditions?.spared;
  const unnamed = { ...prepared.write, ...(isConditional && { siblingsMax: 1, spared }) };
  // A context cannot cover a later dot of the coordinator's actor without the spared versions that it has minted.
  const leavesSiblings = (spared?.length ?? host.seen.hiddenOf(key).length) > 0;
  const write =
    leavesSiblings && !host.guest() && !unnamed.actor ? contact.dots().assign(key, unnamed, undefined) : unnamed;
  const prefer = isConditional ? contact.ordererOf(key).node : prepared.prefer;
  const asked = { endsAt, signal, retryMs, isChecked, prefer, isCallersId: options.isCallersId === true };
  const given = options.conditions?.spared && givenBy(host, key, got, write.context);
  let clock: typeof write.context | undefined = write.context;
  try {
    if (offline === "keep") {
      const sent = contact.mayOutrunOthers(key, write.w) ? { ...write, spansDevices: true as const } : write;
      const answer = await keptPut(host, key, sent, asked);
      clock = answer.clock;
      const row = rowOf(key, { ...write, actor: undefined }, host.device.outbox.nextOrder());
      return putResult(key, host.sender.requests.acknowledged(row, write, answer, answer.reached));
    }
    host.assertAdmitted();
    const answer = await host.send(key, write, asked);
    clock = answer.clock;
    return putResult(key, { ...answer, reached: answer.report.answered.length >= contact.writersOf(key, write.w) });
  } catch (error) {
    // If the id was reused, the version with this id belongs to a different write, which this store has not seen.
    if (error instanceof OperationReusedError) clock = undefined;
    throw error;
  } finally {
    if (overwrites === "seen" && clock)
      host.seen.wrote(key, clock, descends(write.context, clock) ? [write.operation] : [], given);
  }
}

/** The versions of others that an update with this context, and the updates before it, have built on. */
function givenBy(host: BucketHost, key: Key, { siblings, report }: Found, context: Clock): Given {
  const { written = [], given = { clock: [], at: -Infinity } } = host.seen.of(key) ?? {};
  return siblings
    .flatMap((one) => one.dots.map((dot) => ({ dot, at: host.now() - (ageOf(report, one) ?? 0) })))
    .filter(({ dot }) => covers(context, dot) && !covers(written, dot))
    .reduce((all, { dot, at }) => ({ clock: joinClocks(all.clock, [dot]), at: Math.max(all.at, at) }), given);
}

/** Live values show the write optimistically while `work` runs, and until the members report it. */
export async function showing(
  host: BucketHost,
  address: Key,
  { value, options }: Plan,
  work: () => Promise<BucketPutResult>,
) {
  const at = host.wall();
  const author = personIn(host.self());
  const { operation, expiresMs, deadline } = options;
  const expiry = expiring(expiresMs === undefined ? deadline : at + expiresMs);
  const ended = host.followed.writes(address, { value, operation, at, ...expiry, ...(author && { author }) });
  let result: BucketPutResult | undefined;
  try {
    return (result = await work());
  } finally {
    ended?.(result && { clock: clockOf(address, result.context), isAlone: result.siblings === 1 });
  }
}
