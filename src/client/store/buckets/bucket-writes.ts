/**
 * Takes a bucket's write from its call to the sender (`client/offline/sender.ts`), or to `direct-writes.ts`. The write
 * is saved as a draft at once. It is handed on at once too, unless the key's Unicode form has to be found first, or a
 * read, a bulk call or a direct write of the key was called earlier. A call that comes before the device is usable, as
 * on a first visit, gets its draft in its turn, and so do the calls behind it.
 */

import type { BucketPutResult } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Looked } from "../../offline/device-reads.ts";
import type { Draft, Planner } from "../../offline/draft.ts";
import { closedError } from "../../offline/waiting-calls.ts";
import { readableAt } from "../../values/expiry.ts";
import { DirectCall } from "./direct-call.ts";
import { UNREAD, showing, writeDirectly } from "./direct-writes.ts";
import { pauseWhile } from "../../offline/kept-requests.ts";
import type { KeyForms } from "./key-forms.ts";
import type { ReadOptions, Turn, WriteOptions } from "../../offline/request-host.ts";
import type { BucketSteps, Started, WriteCall } from "./write-call.ts";

/** Returns the Unicode form under which the key is stored. */
export async function addressOf<Value>(
  steps: BucketSteps<Value>,
  { all, fresh }: KeyForms,
  asked: ReadOptions,
  find = steps.lookBeforeWrite,
): Promise<Key> {
  const { seen, sender } = steps.host;
  const isKnown = (form: Key) => (seen.of(form)?.clock.length ?? 0) > 0 || sender.calls.of(form).length > 0;
  if (all.length > 1)
    for (const form of all) if (isKnown(form) || ((await find(form, asked))?.clock.length ?? 0) > 0) return form;
  return fresh;
}

export class BucketWrite<Value> {
  /** Undefined for a call that does not use the outbox. */
  draft: Draft | undefined;
  readonly #steps: BucketSteps<Value>;
  readonly #forms: KeyForms;
  readonly #call: WriteCall;
  readonly #given: WriteOptions;

  constructor(steps: BucketSteps<Value>, forms: KeyForms, call: WriteCall, given: WriteOptions) {
    const { host } = steps;
    const { all, fresh } = (this.#forms = forms);
    this.#steps = steps;
    this.#call = call;
    this.#given = given;
    host.conflicts.onWrite(steps.versions);
    // Drafts are sent in the order in which they begin, so this one must not begin before that of an earlier call.
    if (host.hasUndrafted(fresh)) return;
    this.#moveTo((all.length > 1 ? all.find((form) => host.device.knows(form)) : undefined) ?? fresh);
    if (!host.device.isUsable && host.isInPage()) host.markUndrafted(fresh);
  }

  /** Runs a single call, and withdraws its draft if it fails before the sender has it. */
  async finish(): Promise<BucketPutResult> {
    const { device, sender } = this.#steps.host;
    try {
      return await this.run(this.#given);
    } catch (error) {
      throw error instanceof NotReadyError && this.draft?.row !== undefined && !device.isOpen ? closedError() : error;
    } finally {
      if (this.draft?.state === "paused") await sender.calls.withdraw([this.draft]);
    }
  }

  /** A bulk call passes the place that it has reserved in the key's queue. */
  async run(asked: WriteOptions, turn?: Turn): Promise<BucketPutResult> {
    const { host } = this.#steps;
    const { all, fresh } = this.#forms;
    const call = this.#call;
    const { outbox, contact } = host.device;
    if (this.#steps.offline === "keep")
      outbox.assertCanCount(this.draft?.key ?? fresh, () => contact.state !== "only-device");
    const isFree =
      turn === undefined && all.length === 1 && this.#given.operation === undefined && !host.hasTurns(fresh);
    if (this.draft !== undefined && isFree) return host.sender.submit(this.draft, asked);
    const direct = (this.draft ?? turn) ? undefined : DirectCall.of(this.#steps, this.#forms, call, asked);
    const start = () => this.#start(asked, turn !== undefined, direct);
    const started = () =>
      direct?.inTurn(start) ?? turn?.run(asked.endsAt, start) ?? host.inTurn(fresh, asked.endsAt, start);
    const work = async () => (await started()).outcome;
    const shownAt = all.find((form) => host.seen.of(form)?.clock.length) ?? fresh;
    const isUnshown = this.draft === undefined && call.termsOf(shownAt).kind === "put";
    return isUnshown ? showing(host, shownAt, call.plan(shownAt, UNREAD)!, work) : work();
  }

  /** Computes the write on the key's record, without sending it. Throws if the call is going to fail. */
  async readAhead(asked: WriteOptions, looked?: Looked): Promise<void> {
    const steps = this.#steps;
    const { host } = this.#steps;
    const address = await addressOf(steps, this.#forms, asked);
    const draft = this.#moveTo(address);
    const isFollowed = draft !== undefined && host.followed.recordOf(address)?.isLive === true;
    const got = isFollowed ? undefined : (looked ?? (await steps.look(address, steps.halved(asked))));
    if (draft === undefined) {
      const { value, options } = this.#call.plan(address, got!)!;
      return void host.prepare(address, value, options, { at: host.wall() });
    }
    host.drafts.rebase(address);
    if (draft.failure !== undefined) throw draft.failure.error;
  }

  async #start(asked: WriteOptions, isBulk: boolean, direct: DirectCall<Value> | undefined): Promise<Started> {
    const steps = this.#steps;
    const { host } = this.#steps;
    const call = this.#call;
    const forms = this.#forms;
    const { sender } = host;
    // On a first visit, the device can keep writes as soon as the store has met its cluster.
    const limited = steps.offline === "keep" && host.isJoining() ? steps.timed(asked) : undefined;
    if (limited !== undefined) await pauseWhile(host, host.isJoining, limited.endsAt!.leftMs / 2, asked.signal);
    const address = forms.all.length === 1 ? forms.fresh : await addressOf(steps, forms, asked);
    const isNamed = this.#given.operation !== undefined;
    let draft = this.#moveTo(address);
    const earlierCalls = draft === undefined || isNamed ? host.callsEnded(forms, asked.endsAt) : undefined;
    if (earlierCalls !== undefined) await earlierCalls;
    // A guest may have lost its right while the call waited for its turn.
    host.guest()?.assertAllowed("write", address);
    if (draft === undefined) {
      // Puts that depend on nothing run concurrently.
      const isConcurrent = call.termsOf(address).reads === "never" && steps.overwrites !== "seen";
      const timed = limited ?? asked;
      const lock = isBulk ? undefined : forms.fresh;
      const outcome = direct?.write(address, timed) ?? writeDirectly(steps, call, address, timed, lock);
      return { outcome: isConcurrent ? outcome : await outcome };
    }
    const earlier = isNamed ? call.earlier?.(address, await steps.look(address, steps.halved(asked))) : undefined;
    if (earlier !== undefined) {
      await sender.calls.withdraw([draft]);
      if (!("options" in earlier)) return { outcome: earlier };
      const terms = { kind: "put", reads: "never", isAlone: true, saw: draft.terms.saw } as const;
      draft = this.draft = host.drafts.begin(address, () => earlier, terms);
    }
    const writing = sender.submit(draft, { ...asked, isBulk });
    return { outcome: (earlier === undefined && call.record?.(address, writing)) || writing };
  }

  /** Gives the call a draft under this form of its key, or none if the device may not serve it. */
  #moveTo(address: Key): Draft | undefined {
    const { host, quorums, offline, overwrites } = this.#steps;
    const call = this.#call;
    const former = this.draft;
    const isServed =
      offline === "keep" && !this.#given.signal?.aborted && host.device.serves(address, { ...quorums, ...this.#given });
    if (former?.key === address && former.state === "paused" && (isServed || !host.device.isOpen)) return former;
    if (former !== undefined) host.drafts.end(former);
    if (!isServed) return (this.draft = undefined);
    const planner: Planner = ({ set, standing, read }) => {
      const wall = set.siblings.length > 0 ? host.expiry.reading() : 0;
      const siblings = set.siblings.map((sibling) => readableAt(wall, sibling));
      const plan = call.plan(address, { ...read, siblings, clock: set.clock, standing });
      return plan && { value: plan.value, options: { ...quorums, ...plan.options } };
    };
    const saw = overwrites === "seen" ? host.seen.wrote.bind(host.seen, address) : undefined;
    const terms = call.termsOf(address);
    const isAlone = this.#given.operation !== undefined || terms.kind === "create";
    return (this.draft = host.drafts.begin(address, planner, Object.assign(terms, { isAlone, saw })));
  }
}
