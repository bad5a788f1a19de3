/**
 * Coalesces the writes that do not use the outbox. Each call has its own place in its key's queue. When its turn comes,
 * it takes along the calls directly behind it that have the same options, and one request writes their final result.
 *
 * Limit: CALLS_MAX calls share a request.
 */

import type { BucketPutResult, Context } from "../../api.ts";
import { AccessError, TimedOutError } from "../../../base/errors.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { isAbsence } from "../../offline/kept-requests.ts";
import type { WriteOptions } from "../../offline/request-host.ts";
import { EARLIER_CALL } from "./key-queues.ts";
import { UNREAD, writeDirectly } from "./direct-writes.ts";
import type { KeyForms } from "./key-forms.ts";
import type { BucketSteps, Found, Plan, Started, WriteCall } from "./write-call.ts";
import { clockOf, contextOf } from "./write-call.ts";

const CALLS_MAX = 1_000;

/** The call that holds a place in a key's queue; see `BucketHost.lastTurn`. */
const callsByTurn = new WeakMap<object, unknown>();

export class DirectCall<Value> {
  readonly #steps: BucketSteps<Value>;
  readonly #forms: KeyForms;
  readonly #call: WriteCall;
  readonly #asked: WriteOptions;
  readonly #isPut: boolean;
  #next: DirectCall<Value> | undefined;
  /** A call that runs "alone" leaves its timeout to its requests, whose errors say more. */
  #state: "waiting" | "alone" | "shared" = "waiting";
  /** Set if the call has timed out, or has been part of an earlier call's request. */
  #outcome: { readonly result: BucketPutResult } | { readonly error: unknown } | undefined;
  #wasRefused = false;

  /** Returns undefined for a call that needs a request of its own. */
  static of<Value>(steps: BucketSteps<Value>, forms: KeyForms, call: WriteCall, asked: WriteOptions) {
    const { kind } = call.termsOf(forms.fresh);
    const replacesEarlier = kind === "update" || (kind === "put" && steps.overwrites === "seen");
    // A version stores only one operation id, and a retry is recognized by finding that id.
    const isAlone = (asked.operation ?? asked.context ?? asked.finds) !== undefined;
    return replacesEarlier && !isAlone ? new DirectCall(steps, forms, call, asked) : undefined;
  }

  private constructor(steps: BucketSteps<Value>, forms: KeyForms, call: WriteCall, asked: WriteOptions) {
    this.#steps = steps;
    this.#forms = forms;
    this.#call = call;
    this.#asked = asked;
    this.#isPut = call.termsOf(forms.fresh).kind === "put";
  }

  /** Runs `start` in the call's turn, unless the call has an outcome by then. */
  inTurn(start: () => Promise<Started>): Promise<Started> {
    const { host } = this.#steps;
    const key = this.#forms.fresh;
    const last = host.lastTurn(key);
    const before = last && (callsByTurn.get(last) as DirectCall<Value> | undefined);
    if (before !== undefined && this.#hasOptionsOf(before)) before.#next = this;
    return new Promise((resolve, reject) => {
      const cancel = this.#asked.endsAt?.watch(() => {
        if (this.#state === "alone" || this.#outcome !== undefined) return;
        const isShared = this.#state === "shared";
        const error = new TimedOutError(isShared ? "a write that it shares with other calls" : EARLIER_CALL, isShared);
        this.#outcome = { error };
        reject(error);
      });
      const work = async () => {
        this.#state = "alone";
        if (this.#outcome === undefined) return start();
        if ("error" in this.#outcome) throw this.#outcome.error;
        return { outcome: this.#outcome.result };
      };
      host.inTurn(key, undefined, work).finally(cancel).then(resolve, reject);
      callsByTurn.set(host.lastTurn(key)!, this);
    });
  }

  /** Writes this call together with those that wait behind it. */
  async write(address: Key, asked: WriteOptions): Promise<BucketPutResult> {
    const waiting = this.#waiting(() => true);
    let batch = DirectCall.#throughLastPut(waiting);
    let context: Context | undefined;
    const readers = new Set(batch.filter((each) => each.#call.termsOf(address).reads !== "never"));
    const isOpen = !batch.at(-1)!.#isPut && this.#mayShareEarlierRead(address);
    const combine = (first: Plan, got: Found): Plan => {
      if (isOpen) batch = this.#waiting((each) => !each.#isPut);
      const plans = [first];
      try {
        // A lent dot numbers the steps of one update only.
        for (const each of first.options.actor === undefined ? batch.slice(1) : []) {
          const found = each.#isPut ? (readers.has(each) ? got : UNREAD) : resultOf(plans.at(-1)!, got);
          plans.push(each.#call.plan(address, found)!);
        }
      } catch {
        // The batch ends before a function that throws. That function runs again in its own turn, on the stored value.
      }
      batch = DirectCall.#throughLastPut(batch.slice(0, plans.length));
      const puts = plans.filter((_, at) => at < batch.length && batch[at]!.#isPut);
      const plan = batch.length === 1 ? first : this.#combined(address, plans.slice(0, batch.length), puts);
      context = plan.options.context;
      return plan;
    };
    const onThrown = () => void (batch = [this]);
    if (batch.length > 1) for (const each of batch) each.#state = "shared";
    // The calls have the same `timeoutMs`, so the last one has the latest deadline.
    const shared = { ...asked, endsAt: batch.at(-1)!.#asked.endsAt ?? asked.endsAt };
    try {
      const sharing = { reads: readers.size > 0, combine, onThrown };
      const result = await writeDirectly(this.#steps, this.#call, address, shared, this.#forms.fresh, sharing);
      // The context that a call returns must not cover the value of a later call.
      const resultFor = (each: DirectCall<Value>) =>
        each === batch.at(-1) ? result : { ...result, context: context! };
      for (const each of batch) each.#outcome ??= { result: resultFor(each) };
      return resultFor(this);
    } catch (error) {
      // Only single steps show which call is at fault, and a check may accept each of them.
      const isRefused = batch.length > 1 && error instanceof AccessError && !isAbsence(error) && !error.mayTakeEffect;
      for (const each of batch)
        if (isRefused) each.#wasRefused = true;
        else each.#outcome ??= { error };
      if (this.#outcome !== undefined) throw error;
    } finally {
      for (const each of waiting) each.#state = each === this ? "alone" : "waiting";
    }
    return this.write(address, asked);
  }

  /** A put must not depend on the condition of a later update. */
  static #throughLastPut<Value>(calls: DirectCall<Value>[]): DirectCall<Value>[] {
    return calls.slice(0, calls.findLastIndex((each) => each.#isPut) + 1 || calls.length);
  }

  /** This call, and the unfinished ones behind it up to the first that does not fit. */
  #waiting(fits: (call: DirectCall<Value>) => boolean): DirectCall<Value>[] {
    const calls: DirectCall<Value>[] = [this];
    if (this.#wasRefused) return calls;
    for (let each = this.#next; each !== undefined && fits(each) && calls.length < CALLS_MAX; each = each.#next)
      if (each.#outcome === undefined) calls.push(each);
    return calls;
  }

  /** Updates replace what the first of them was given. Puts replace what the page had at their calls. */
  #combined(address: Key, plans: readonly Plan[], puts: readonly Plan[]): Plan {
    const { value, options } = plans.at(-1)!;
    if (puts.length === 0) return { value, options: { ...plans[0]!.options, operation: options.operation } };
    const clock = puts.reduce<Clock>((all, put) => joinClocks(all, clockOf(address, put.options.context)), []);
    return { value, options: { ...options, context: contextOf(this.#steps.host, address, clock) } };
  }

  /**
   * Whether an update may use a read that began before its call, which saves it a round trip. A read quorum promises a
   * later read, under last-write-wins nothing would notice a stale one, and a running request cannot get more time.
   */
  #mayShareEarlierRead(address: Key): boolean {
    const { host, quorums, offline, versions, isLastWriteWins } = this.#steps;
    const set = host.device.contact.view?.buckets.find(({ name }) => address.startsWith(`${name}/`))?.properties;
    const hasQuorum = [set, quorums, this.#asked as typeof quorums].some((it) => it?.r || it?.pr || it?.w || it?.pw);
    if (hasQuorum || this.#asked.endsAt !== undefined || isLastWriteWins(address, this.#asked)) return false;
    return offline === "keep" || versions.showsNewest;
  }

  /** Buckets are compared by their options, because a program may call `store.bucket` for each write. */
  #hasOptionsOf(other: DirectCall<Value>): boolean {
    const [own, others] = [this, other].map((each) => {
      const { quorums, offline, overwrites, deletesAll, versions } = each.#steps;
      const asked = { ...each.#asked, endsAt: undefined, signal: undefined };
      return JSON.stringify([each.#forms.all, quorums, asked, offline, overwrites, deletesAll, versions.showsNewest]);
    });
    const hasSameSeal = this.#steps.versions.seal === other.#steps.versions.seal;
    return own === others && hasSameSeal && this.#asked.signal === other.#asked.signal;
  }
}

/** The record that an update is given in place of a read after this write. */
function resultOf({ value, options }: Plan, got: Found): Found {
  const operation = options.operation as Found["siblings"][number]["operation"];
  return { ...got, siblings: [{ value, operation, at: 0, dots: [], checksum: 0 }] };
}
