/**
 * Takes a bucket's write from its call to the sender (`client/offline/sender.ts`). The write becomes a draft at once.
 * It is handed on at once too, unless the key's Unicode form has to be found first, the store has not met its cluster
 * yet, or a read or a bulk call of the key was called earlier.
 */

import type { BucketPutResult } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Looked } from "../../offline/device-reads.ts";
import type { Draft, Planner, Terms } from "../../offline/draft.ts";
import { withoutProvisional } from "../../offline/outbox-row.ts";
import { closedError } from "../../offline/waiting-calls.ts";
import { readableAt } from "../../values/expiry.ts";
import { pauseWhile } from "../../offline/kept-requests.ts";
import type { KeyForms } from "./key-forms.ts";
import type { ReadOptions, Turn, WriteOptions } from "../../offline/request-host.ts";
import type { BucketSteps, Plan, Started, WriteCall } from "./write-call.ts";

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
  /** A volatile write of a bulk call gets its draft only in its turn, so that a large call needs little memory. */
  draft: Draft | undefined;
  readonly #steps: BucketSteps<Value>;
  readonly #forms: KeyForms;
  readonly #call: WriteCall;
  readonly #given: WriteOptions;

  constructor(steps: BucketSteps<Value>, forms: KeyForms, call: WriteCall, given: WriteOptions, isBulk = false) {
    const { host } = steps;
    const { all, fresh } = (this.#forms = forms);
    this.#steps = steps;
    this.#call = call;
    this.#given = given;
    host.conflicts.onWrite(steps.versions);
    const address = (all.length > 1 ? all.find((form) => host.device.knows(form)) : undefined) ?? fresh;
    const isKept = this.#isKept(address, host.isJoining());
    if (isKept || !isBulk || host.drafts.of(address).length > 0) this.#moveTo(address, isKept);
  }

  /** Runs a single call, and withdraws its draft if it fails before the sender has it. */
  async finish(): Promise<BucketPutResult> {
    const { device, sender } = this.#steps.host;
    try {
      return await this.run(this.#given);
    } catch (error) {
      throw error instanceof NotReadyError && this.draft?.row?.holder !== undefined && !device.isOpen
        ? closedError()
        : error;
    } finally {
      if (this.draft?.state === "paused") await sender.calls.withdraw([this.draft]);
    }
  }

  /** A bulk call passes the place that it has reserved in the key's queue. */
  async run(asked: WriteOptions, turn?: Turn): Promise<BucketPutResult> {
    const { host } = this.#steps;
    const { all, fresh } = this.#forms;
    const { outbox, contact } = host.device;
    if (this.#steps.offline === "keep")
      outbox.assertCanCount(this.draft?.key ?? fresh, () => contact.state !== "only-device");
    const isPlain = turn === undefined && all.length === 1 && this.#given.operation === undefined;
    if (isPlain && !host.hasTurns(fresh) && !host.isJoining()) return host.sender.submit(this.draft!, asked);
    const start = () => this.#start(asked, turn !== undefined);
    return (await (turn?.run(asked.endsAt, start) ?? host.inTurn(fresh, asked.endsAt, start))).outcome;
  }

  /** Computes the write on the key's record, without sending it. Throws if the call is going to fail. */
  async readAhead(asked: WriteOptions, looked?: Looked): Promise<void> {
    const steps = this.#steps;
    const { host } = this.#steps;
    const address = await addressOf(steps, this.#forms, asked);
    const draft = this.#isKept(address, host.isJoining()) ? this.#moveTo(address, true) : undefined;
    if (draft === undefined) await host.callsEnded(this.#forms, asked.endsAt);
    const isFollowed = draft !== undefined && host.followed.recordOf(address)?.isLive === true;
    const got = isFollowed ? undefined : (looked ?? (await steps.look(address, steps.halved(asked))));
    if (draft === undefined) {
      const { value, options } = this.#call.plan(address, got!)!;
      return void host.prepare(address, value, options, { at: host.wall() });
    }
    host.drafts.rebase(address);
    if (draft.failure !== undefined) throw draft.failure.error;
  }

  async #start(asked: WriteOptions, isBulk: boolean): Promise<Started> {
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
    const former = this.draft;
    let draft = this.#moveTo(address, this.#isKept(address, false));
    const earlierCalls = isNamed ? host.callsEnded(forms, asked.endsAt) : undefined;
    if (earlierCalls !== undefined) await earlierCalls;
    // A guest may have lost its right while the call waited for its turn.
    host.guest()?.assertAllowed("write", address);
    const mayBeRetry = isNamed && call.mayBeRetry?.(address) !== false;
    const earlier = mayBeRetry ? call.earlier?.(address, await steps.look(address, steps.halved(asked))) : undefined;
    if (earlier !== undefined) {
      await sender.calls.withdraw([draft]);
      if (!("options" in earlier)) return { outcome: earlier };
      const { saw, volatile } = draft.terms;
      const terms = { kind: "put", reads: "never", isAlone: true, saw, volatile } as const;
      draft = this.draft = host.drafts.begin(address, () => this.#withQuorums(earlier), terms);
    }
    const writing = sender.submit(draft, {
      ...((draft.terms.volatile && limited) ?? asked),
      ...(isBulk && { isBulk }),
    });
    const outcome = (earlier === undefined && call.record?.(address, writing)) || writing;
    // The drafts of later calls are now ahead of this one, and so must not be handed on before it has ended.
    return { outcome: draft.terms.volatile && draft !== former && !isBulk ? await outcome : outcome };
  }

  /** Whether the write may wait in the outbox. `isJoining` assumes that the store is going to meet its cluster. */
  #isKept(address: Key, isJoining: boolean): boolean {
    const { host, quorums, offline } = this.#steps;
    return offline === "keep" && host.device.serves(address, { ...quorums, ...this.#given }, isJoining);
  }

  #withQuorums({ value, options }: Plan): Plan {
    return { value, options: { ...this.#steps.quorums, ...options } };
  }

  /** Gives the call a draft under this form of its key. */
  #moveTo(address: Key, isKept: boolean): Draft {
    const { host, quorums, offline, overwrites } = this.#steps;
    const call = this.#call;
    const former = this.draft;
    // A store that has closed leaves its drafts to the next visit.
    const fits = former?.terms.volatile ? !isKept : isKept || !host.device.isOpen;
    if (former?.key === address && former.state === "paused" && fits) return former;
    if (former !== undefined) host.drafts.end(former);
    const planner: Planner = ({ set, standing, read, loan }) => {
      const wall = set.siblings.length > 0 ? host.expiry.reading() : 0;
      const siblings = set.siblings.map((sibling) => readableAt(wall, sibling));
      const plan = call.plan(address, { ...read, siblings, clock: set.clock, standing }, loan);
      return plan && this.#withQuorums(plan);
    };
    const saw: Terms["saw"] = (clock, unplaced) => host.seen.wrote(address, withoutProvisional(clock), unplaced);
    const terms = call.termsOf(address);
    const isAlone = this.#given.operation !== undefined || terms.kind === "create";
    Object.assign(terms, { isAlone }, overwrites === "seen" && { saw });
    if (!isKept) {
      const { r, pr, w, pw, dw, policy, timeoutMs } = { ...quorums, ...this.#given };
      const options = [r, pr, w, pw, dw, policy, timeoutMs, offline].join();
      const sparesHidden = () => host.seen.hiddenOf(address).length > 0;
      Object.assign(terms, { volatile: { r, pr, w, isStrict: offline !== "keep", options, sparesHidden } });
    }
    return (this.draft = host.drafts.begin(address, planner, terms));
  }
}
