/**
 * The calls that wait for the outcome of their writes. A call ends when a node has its write or has refused it. If no
 * node can be reached, or the caller's time runs out, the call resolves with `local` and the sender goes on. A volatile
 * call fails instead.
 */

import type { BucketPutResult } from "../api.ts";
import { NotReadyError, OperationReusedError, TimedOutError, UnrepeatableUpdateError } from "../../base/errors.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { isSameValue } from "../../core/dynamo/replica/deadline.ts";
import { type Clock, covers, equal } from "../../core/dynamo/replica/dvvset.ts";
import { within } from "../../host/driver/time-limit.ts";
import { type Kept, endOf, unanswered } from "./kept-requests.ts";
import type { Acknowledged, RequestHost } from "./request-host.ts";
import { encodeContext } from "../../host/wire/context.ts";
import type { Device } from "./device.ts";
import type { Caller, Draft, Wait } from "./draft.ts";
import type { Drafts } from "./drafts.ts";
import { dotOf, withoutProvisional } from "./outbox-row.ts";

/** A quarter of a call's time limit, up to this maximum, is reserved for saving its write to the device's disk. */
const SAVING_MS: Millis = 1_000;
/** The longest that a failed call waits for the disk to drop its draft. */
const WITHDRAWAL_MS: Millis = 250;
/** The default timeout grows by this much for each change that the page has given to the disk. */
const ENTRY_MS_MAX: Millis = 250;

export class WaitingCalls {
  readonly #host: RequestHost;
  readonly #device: Device;
  readonly #drafts: Drafts;
  readonly #outcomes = new Map<Key, Set<Promise<unknown>>>();

  constructor(host: RequestHost, device: Device, drafts: Drafts) {
    this.#host = host;
    this.#device = device;
    this.#drafts = drafts;
  }

  of(key: Key): Draft[] {
    return this.#drafts.of(key).filter(({ caller }) => caller !== undefined);
  }

  /** Resolves when the key's calls so far have ended. Undefined if there are none. */
  ended(key: Key): Promise<unknown> | undefined {
    const outcomes = this.#outcomes.get(key);
    return outcomes && Promise.allSettled([...outcomes]);
  }

  /** `onAbort` is called after the caller's signal has withdrawn the write. */
  add(draft: Draft, { endsAt, signal, isBulk, retryMs }: Wait, onAbort: () => void): Promise<BucketPutResult> {
    const { key } = draft;
    const abort = (): void => {
      if (draft.caller === undefined) return;
      this.fail(draft, signal!.reason);
      onAbort();
    };
    signal?.addEventListener("abort", abort);
    const cancel = draft.terms.volatile
      ? endsAt?.watch(() => draft.isTimedByRequest || this.timeOut(draft))
      : endsAt?.part((ms) => ms - Math.min(SAVING_MS, ms / 4)).watch(() => void this.release(key, draft));
    const outcomes = this.#outcomes.get(key) ?? new Set();
    const outcome = new Promise<BucketPutResult>((resolve, reject) => {
      draft.caller = { endsAt, isBulk, retryMs, resolve, reject };
    }).finally(() => {
      cancel?.();
      signal?.removeEventListener("abort", abort);
      if (outcomes.delete(outcome) && outcomes.size === 0) this.#outcomes.delete(key);
    });
    this.#outcomes.set(key, outcomes.add(outcome));
    return outcome;
  }

  /** A node has the write, or a later one that includes it. */
  succeed(draft: Draft, result: Kept<Acknowledged>): void {
    const caller = take(draft);
    this.#drafts.end(draft);
    if (caller !== undefined) draft.terms.saw?.(result.clock);
    caller?.resolve(putResult(draft.key, result));
  }

  /** The time of a call is over, and it cannot resolve from the device. */
  timeOut(draft: Draft): void {
    const isSent = draft.state === "sent";
    const what = isSent ? "a write that it shares with other calls" : "earlier writes of the key";
    if (draft.caller !== undefined) this.fail(draft, new TimedOutError(what, isSent));
  }

  fail(draft: Draft, error: unknown, caller = take(draft)): void {
    // The write may still take effect, and the page's next put must then replace it.
    if (draft.state === "sent" && draft.row !== undefined) draft.terms.saw?.(draft.row.clock);
    void Promise.resolve(this.withdraw([draft])).then(() => caller?.reject(error));
  }

  /**
   * Ends drafts. If any is withdrawn, returns a promise for when the disk has dropped it, because a crash before then
   * would deliver a write that its caller was told had not happened.
   */
  withdraw(drafts: readonly Draft[]): Promise<void> | undefined {
    const host = this.#host;
    const device = this.#device;
    // The write stays counted until the call ends, so that `unspread` does not report it as saved before its error.
    const isSaved = ({ row, wasWithdrawn, terms }: Draft) =>
      !terms.volatile && (row?.state === "draft" || wasWithdrawn);
    const uncount = drafts.some(isSaved) ? device.outbox.countCall() : undefined;
    for (const draft of drafts) this.#drafts.end(draft);
    return uncount && within(host, host.now() + WITHDRAWAL_MS, device.flush(), "the disk").then(uncount, uncount);
  }

  /** Ends a call that has planned no write. */
  endUnwritten(draft: Draft): void {
    if (draft.rejected.length > 0 && draft.failure?.error instanceof UnrepeatableUpdateError)
      return this.fail(draft, new UnrepeatableUpdateError(draft.key, true));
    // The function's own error would tell the caller that nothing was written.
    if (draft.failure !== undefined && draft.mayTakeEffect)
      return this.fail(draft, new UnrepeatableUpdateError(draft.key, true, { cause: draft.failure.error }));
    if (draft.failure !== undefined) return this.fail(draft, draft.failure.error);
    const { set, stored, read } = draft.base!;
    const isLocal = read === undefined || !equal(set, stored);
    const { report = unanswered(this.#host), reached = false } = read ?? {};
    const result = { clock: set.clock, siblings: set.siblings.length, report, reached: reached && !isLocal };
    const caller = take(draft);
    const resolve = () => caller?.resolve(putResult(draft.key, { ...result, ...(isLocal && { local: true }) }));
    void Promise.resolve(this.withdraw([draft])).then(resolve);
  }

  /** Ends the drafts whose entries no longer belong to this page. */
  endTaken(key: Key): void {
    for (const draft of this.#drafts.of(key)) {
      if (draft.state === "paused" || !draft.isTaken) continue;
      if (this.#device.isOpen) this.succeed(draft, this.#local(key, draft.row?.clock ?? draft.plan!.context));
      else this.fail(draft, closedError());
    }
  }

  /** Ends the wait of the key's calls, up to `last`, once the device's disk has their writes. Never rejects. */
  async release(key: Key, last?: Draft): Promise<void> {
    const saving: Promise<void>[] = [];
    this.endTaken(key);
    // A volatile call cannot be released, and would replace the later ones if they resolved before it.
    const end = this.of(key).find(({ terms }) => terms.volatile)?.order ?? Infinity;
    if (last !== undefined && last.order > end) this.timeOut(last);
    this.#device.outbox.together(() => {
      for (const draft of this.of(key).filter(({ order }) => order < end && order <= (last?.order ?? Infinity)))
        if (draft.row !== undefined) saving.push(this.#release(draft, take(draft)!));
        else if (last === undefined || last === draft) this.endUnwritten(draft);
    });
    await Promise.all(saving);
  }

  async #release(draft: Draft, caller: Caller): Promise<void> {
    const host = this.#host;
    const { key } = draft;
    const row = draft.row!;
    const cached = this.#device.cache.get(key);
    const earlier = cached.siblings.find(({ operation }) => operation === row.operation);
    // If a node has this write under another dot, a second one could reappear after the first has been replaced.
    const isRepeat = earlier !== undefined && !covers(cached.clock, dotOf(row));
    const clock = isRepeat ? row.write!.context : row.clock;
    try {
      // A write that has been sent may be stored although the right has ended since, so the members have to decide.
      if (draft.state !== "sent") host.guest()?.assertAllowed("write", key);
      if (isRepeat && row.steps === undefined && !isSameValue(earlier.value, row.write!.value))
        throw new OperationReusedError(row.operation);
      draft.terms.saw?.(clock);
      if (isRepeat) this.#drafts.end(draft);
      else await this.#saved(this.#drafts.queue(draft), caller);
      caller.resolve(putResult(key, this.#local(key, clock)));
    } catch (error) {
      if (error instanceof TimedOutError) caller.reject(error);
      else this.fail(draft, host.closed.aborted ? closedError() : error, caller);
    }
  }

  /** A transaction reports no progress, so only its size can tell a slow disk from a stuck one. */
  async #saved(saving: Promise<void>, caller: Caller): Promise<void> {
    const host = this.#host;
    const endsAt = endOf(this.#host, caller);
    try {
      await within(host, endsAt, saving, "the device's disk", true);
    } catch (error) {
      if (!(error instanceof TimedOutError) || endsAt.limitMs < Infinity) throw error;
      await within(host, host.now() + this.#device.backlog * ENTRY_MS_MAX, saving, "the device's disk", true);
    }
  }

  #local(key: Key, clock: Clock): Kept<Acknowledged> {
    const device = this.#device;
    const { siblings } = device.shownOver(key, device.cache.get(key), device.rowsToRead(key));
    return { clock, siblings: siblings.length, report: unanswered(this.#host), reached: false, local: true };
  }
}

function take(draft: Draft): Caller | undefined {
  const { caller } = draft;
  draft.caller = undefined;
  return caller;
}

export function putResult(key: Key, { clock, siblings, report, reached, local }: Kept<Acknowledged>): BucketPutResult {
  const context = encodeContext({ key, clock: withoutProvisional(clock), first: report.coordinator });
  return { context, siblings, report, reached, ...(local && { local }) };
}

export function closedError(): NotReadyError {
  return new NotReadyError(
    "The store was closed before a node confirmed the write. The write is in this device's outbox, and is sent " +
      "when the store is next open. Do not repeat it.",
  );
}
