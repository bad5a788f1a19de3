/**
 * The sender's turn for calls that may not wait on the device (`Terms.volatile`). They have the same drafts, queue and
 * retries as all others, but their requests have the quorum and the time limit of the calls, and can fail them.
 *
 * Nobody sends such a write again after its call, so it leaves its dot to the node. That keeps the clock of a key short
 * although servers write many keys, and scripts come and go (`core/dynamo/replica/lent-actors.ts`).
 */

import { AssertionError } from "../../base/assert.ts";
import { AccessError, OperationReusedError, QuorumError, TooManySiblingsError } from "../../base/errors.ts";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { descends } from "../../core/dynamo/replica/dvvset.ts";
import type { Deadline } from "../../host/driver/time-limit.ts";
import { solitaryIdOf } from "../values/version-order.ts";
import type { Draft, Read } from "./draft.ts";
import { type Kept, REQUEST_MS, endOf, isAbsence, isComplete, keptGet, keptPut, pauseWhile } from "./kept-requests.ts";
import type { Lane, Lanes, LanesHost, SenderParts } from "./lanes.ts";
import { includes, isProvisional, rowOf, withoutProvisional } from "./outbox-row.ts";
import type { Acknowledged, ReadOptions, Timed } from "./request-host.ts";

const CALLS_MAX = 1_000;

/** The calls before the first that does not fit. A put must not depend on the condition of a later update. */
function sharing(calls: readonly Draft[], fits: (call: Draft, at: number) => boolean): readonly Draft[] {
  const breakAt = calls.findIndex((call, at) => at > 0 && !fits(call, at));
  const run = breakAt < 0 ? calls : calls.slice(0, breakAt);
  return run.slice(0, run.findLastIndex(({ terms }) => terms.kind === "put") + 1 || run.length);
}

export class VolatileTurn {
  readonly #host: LanesHost;
  readonly #parts: SenderParts;
  readonly #lanes: Lanes;
  readonly #lane: Lane;
  readonly #options: Timed & { readonly endsAt: Deadline; readonly signal: AbortSignal };
  /** The calls that share this turn's request. */
  #due: readonly Draft[];
  #read: Read | undefined;
  /** No other device could be read, so an update has to rank below the edits that it may have missed. */
  #isSolitary = false;

  constructor(host: LanesHost, parts: SenderParts, lanes: Lanes, lane: Lane) {
    [this.#host, this.#parts, this.#lanes, this.#lane] = [host, parts, lanes, lane];
    this.#due = this.#sharingCalls();
    const { terms, caller } = this.#due.at(-1)!;
    const { isStrict } = terms.volatile!;
    // The calls have the same `timeoutMs`, so the last one has the latest deadline.
    const endsAt = endOf(host, caller!, isStrict ? defaultConfig.requestTimeoutMs : REQUEST_MS);
    this.#options = { endsAt, signal: lane.request.signal, retryMs: caller!.retryMs };
  }

  async run(): Promise<void> {
    const { calls } = this.#parts;
    const lane = this.#lane;
    if (this.#options.endsAt.leftMs <= 0) return this.#due.forEach((call) => calls.timeOut(call));
    const timed = this.#due.at(-1)!;
    let write: ClientWrite | undefined;
    timed.isTimedByRequest = true;
    try {
      this.#host.guest()?.assertAllowed("write", lane.key);
      if (this.#due.some(({ terms }) => terms.reads !== "never")) await this.#readKey();
      if (!(await this.#plan())) return;
      timed.isTimedByRequest = timed === this.#due.at(-1);
      for (const call of this.#due) call.become("sent");
      write = this.#writeOf(this.#due.at(-1)!);
      this.#onAnswer(write, await this.#send(write));
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      this.#onFailure(write, error);
    } finally {
      timed.isTimedByRequest = false;
    }
  }

  #sharingCalls(): readonly Draft[] {
    const { key, stepsUntil = -Infinity } = this.#lane;
    const calls = this.#parts.calls.of(key);
    const { terms, order } = calls[0]!;
    const fits = (call: Draft) => call.terms.volatile?.options === terms.volatile!.options && !call.terms.isAlone;
    return sharing(calls, (call, at) => at < CALLS_MAX && order > stepsUntil && fits(calls[0]!) && fits(call));
  }

  async #readKey(): Promise<void> {
    const [host, { device }, { key }] = [this.#host, this.#parts, this.#lane];
    const { contact } = device;
    const { kind, volatile } = this.#due.at(-1)!.terms;
    const { r, pr, w, isStrict } = volatile!;
    const { endsAt, signal } = this.#options;
    const since = device.cache.tick;
    const get = async (quorum?: ReadOptions) => {
      const options = { ...this.#options, r, pr, ...quorum } as ReadOptions;
      // The write quorum alone decides whether a put or delete succeeds.
      if (isStrict && kind !== "put") return { ...(await host.read(key, options)), reached: true };
      return keptGet(host, key, { ...options, endsAt: endsAt.part((ms) => ms / 2), needsOwners: kind !== "put" });
    };
    let got = await get();
    if (kind !== "put" && !got.reached && got.set.siblings.length === 0 && device.firstLinkMs > 0) {
      await pauseWhile(host, () => device.firstLinkMs > 0 && !host.closed.aborted, endsAt.leftMs / 4, signal);
      got = await get();
    }
    const isAlone = () => !contact.hasOtherDevice(got.report.answered);
    if (kind === "update" && r === undefined && isAlone() && !contact.countsNodes(key, w)) {
      // The tabs of this browser reply first, so only a larger quorum shows whether the link has silently died.
      const larger = !isStrict && got.reached && contact.readersAsked(key, false);
      if (larger) got = await get(larger);
      // With a default read quorum of 1, this node's own reply says nothing about its links.
      this.#isSolitary = isAlone() && (contact.isIsolated || !got.reached || got.report.answered.length > 1);
    }
    if (!isStrict) device.over(key, got.set, isComplete(got) ? since : undefined);
    this.#read = { stored: got.set, reached: got.reached, report: got.report };
    // Updates that were called during the read save a round trip, unless a quorum has promised them a later read, or
    // nothing would notice a stale one. A running request cannot get more time.
    const mayShare = ({ terms, caller }: Draft) =>
      terms.kind === "update" && terms.reads !== "always" && !caller?.endsAt;
    const all = this.#due[0]!.caller && !isStrict && (r ?? pr ?? w) === undefined ? this.#sharingCalls() : [];
    if (all.length > 0 && all.every(mayShare)) this.#due = all;
  }

  /** Narrows the calls to those whose writes the last one includes. Returns false if there is nothing to send. */
  async #plan(): Promise<boolean> {
    const { calls, drafts } = this.#parts;
    const read = this.#read;
    const [first] = this.#due;
    const mayBorrow = first!.terms.borrow && first!.caller && drafts.planVolatile([first!], read).length > 0;
    const loan = mayBorrow ? await first!.terms.borrow!(read!.stored, this.#options) : undefined;
    // A lent dot numbers the steps of one update only.
    const waiting = (loan ? [first!] : this.#due).filter(({ caller }) => caller !== undefined);
    const planned = waiting.length > 0 ? drafts.planVolatile(waiting, read, loan) : [];
    if (planned.length === 0 && waiting[0]?.caller) calls.endUnwritten(waiting[0]);
    this.#due = sharing(planned, ({ row }, at) => includes(row!, planned[at - 1]!.row!));
    this.#lane.sending = this.#due.at(-1)?.row;
    return this.#due.length > 0;
  }

  #writeOf({ key, row, terms, plan }: Draft): ClientWrite {
    const host = this.#host;
    const { contact } = this.#parts.device;
    const { losses } = this.#lane;
    const { operation, at, w, pw, dw, spared } = row!;
    const { value, context, actor } = row!.write!;
    const mayRank = this.#isSolitary && !terms.isAlone && host.guest() === undefined;
    const write: ClientWrite = {
      ...{ value, context: withoutProvisional(context), w, pw, dw, policy: plan!.policy },
      operation: (mayRank && solitaryIdOf(operation, spared)) || operation,
      // The key's earlier write may have been computed after this call.
      at: Math.max(at, host.wall()),
      ...((spared || terms.kind === "create") && { siblingsMax: 1, spared }),
      ...(spared && losses > 0 && { losses }),
    };
    if (!isProvisional(actor!)) return { ...write, actor: actor! };
    // A context cannot cover a later dot of the coordinator's actor without the spared versions that it has minted.
    const leavesSiblings = spared ? spared.length > 0 : terms.volatile!.sparesHidden();
    return leavesSiblings && !host.guest() ? contact.dots().assign(key, write, undefined) : write;
  }

  async #send(write: ClientWrite): Promise<Kept<Acknowledged>> {
    const host = this.#host;
    const { contact } = this.#parts.device;
    const { key, terms, plan } = this.#due.at(-1)!;
    const options = {
      ...this.#options,
      isCallersId: terms.isCallersId === true,
      isChecked: terms.kind !== "put" && this.#read!.reached && !contact.missesServer,
      prefer: write.siblingsMax === 1 ? contact.ordererOf(key).node : plan!.prefer,
    };
    if (!terms.volatile!.isStrict)
      return keptPut(
        host,
        key,
        contact.mayOutrunOthers(key, write.w) ? { ...write, spansDevices: true } : write,
        options,
      );
    host.assertAdmitted();
    const answer = await host.send(key, write, options);
    return { ...answer, reached: answer.report.answered.length >= contact.writersOf(key, write.w) };
  }

  #onAnswer(write: ClientWrite, answer: Kept<Acknowledged>): void {
    const { device, drafts, calls, requests } = this.#parts;
    const { key, sending } = this.#lane;
    const { terms } = this.#due.at(-1)!;
    // The context that a call returns must not cover the value of a later call.
    const clocks = this.#due.slice(0, -1).map(({ row }) => row?.clock ?? []);
    device.outbox.together(() => {
      drafts.onMinted(sending!, answer.clock);
      this.#host.showStored({ ...sending!, operation: write.operation, at: write.at }, answer);
      for (const call of this.#due) drafts.end(call);
      const sent = rowOf(key, { ...write, actor: undefined }, device.outbox.nextOrder());
      const result = terms.volatile!.isStrict ? answer : requests.acknowledged(sent, write, answer, answer.reached);
      for (const [at, call] of this.#due.entries())
        calls.succeed(call, { ...result, clock: clocks[at] ?? result.clock });
    });
    if (descends(write.context, answer.clock)) terms.saw?.(answer.clock, [write.operation]);
    this.#lanes.onAnswer(this.#lane, sending!, answer.report.elapsedMs);
  }

  /** `write` is undefined if the turn has failed before it had one. */
  #onFailure(write: ClientWrite | undefined, cause: unknown): void {
    const { device, calls } = this.#parts;
    const lane = this.#lane;
    const { key, terms, order } = this.#due.at(-1)!;
    const hasLost = cause instanceof TooManySiblingsError && write?.siblingsMax === 1;
    // The value that has won may have been built on this very result, and no dot of the page would show that.
    const isInDoubt = hasLost && write.spared !== undefined && device.stamps.isInDoubt(key, write.operation);
    const error = isInDoubt ? new QuorumError("put", device.contact.writersOf(key, write.w), [], []) : cause;
    // If the id was reused, the version with this id belongs to a different write, which this store has not seen.
    if (write && !(error instanceof OperationReusedError)) terms.saw?.(write.context, [write.operation]);
    // Only single steps show which call is at fault, and a check may accept each of them.
    const isRefused = error instanceof AccessError && !isAbsence(error) && !error.mayTakeEffect && this.#due.length > 1;
    if (isRefused) lane.stepsUntil = order;
    const mayRetry = isRefused || (hasLost && !isInDoubt && this.#lanes.onRejection(lane, lane.sending!));
    for (const call of [...this.#due].reverse())
      if (!mayRetry && call.caller) calls.fail(call, error);
      else if (call.state === "sent") call.become("ready");
    if (isAbsence(error)) this.#lanes.onSilence(true);
  }
}
