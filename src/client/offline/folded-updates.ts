/**
 * A run of this page's unsent updates of one key, as a single write. Only the last result has a draft and an outbox
 * entry. The page keeps all functions, and runs them again in order if the key turns out to have another value. So a
 * further update costs the same however many precede it, and a large value is stored once.
 *
 * Limits: FOLDED_BYTES_MAX for all keys. Beyond that, the outbox merges the steps without their functions.
 */

import type { Actor, Key, Millis, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { withDeadline } from "../../core/dynamo/replica/deadline.ts";
import { type DvvSet, equal, update } from "../../core/dynamo/replica/dvvset.ts";
import { decodeContext, encodeContext } from "../../host/wire/context.ts";
import { isLiveAt } from "../values/expiry.ts";
import { TextHistory } from "../values/text-history.ts";
import { clockWithout, unseenBy } from "../values/version-order.ts";
import { type Base, type Draft, type Plan, type Planner, Unrepeatable } from "./draft.ts";
import type { RequestHost } from "./request-host.ts";

export const FOLDED_BYTES_MAX = 128 * 2 ** 20;
/** Estimates of a step's memory: its closures, and the copies of a value that cannot be stored as a difference. */
const STEP_BYTES = 2_048;
const COPIES_KEPT = 4;

type Host = Pick<RequestHost, "self" | "wall" | "expiry">;

interface Step {
  readonly planner: Planner;
  readonly calledAt: Millis;
  readonly shrink: (history: TextHistory) => boolean;
}

export class FoldedUpdates {
  static readonly #ofDrafts = new WeakMap<Draft, FoldedUpdates>();
  readonly #host: Host;
  readonly #key: Key;
  /** The actor of the intermediate results, which exist only while the functions run. */
  readonly #actor: Actor;
  readonly #history = new TextHistory();
  readonly #steps = new Set<Step>();
  #stepsBytes = 0;
  #last: { readonly base: Base; readonly plan: Plan; readonly readAt: Millis } | undefined;
  #hasDropped = false;

  private constructor(host: Host, { key, row }: Draft) {
    this.#host = host;
    this.#key = key;
    this.#actor = `${row!.write!.actor!.slice(0, -8)}00000000` as Actor;
  }

  /** Undefined unless the draft stands for several updates. */
  static of(draft: Draft): FoldedUpdates | undefined {
    return FoldedUpdates.#ofDrafts.get(draft);
  }

  /** Makes the last draft stand for all of them. Each has been planned on the result of the one before. */
  static fold(host: Host, drafts: readonly Draft[]): void {
    const [first, last] = [drafts[0]!, drafts.at(-1)!];
    const folded = FoldedUpdates.of(first) ?? new FoldedUpdates(host, first);
    for (const draft of drafts) if (FoldedUpdates.of(draft) !== folded) folded.#add(draft);
    const plan = folded.#joined(first.base!, first.planned!, last.planned!);
    folded.#last = { base: first.base!, plan, readAt: folded.#last?.readAt ?? first.at };
    last.plan = { ...last.plan!, context: first.plan!.context };
    [last.base, last.planned, last.planner] = [first.base, plan, folded.#plan.bind(folded)];
    FoldedUpdates.#ofDrafts.set(last, folded);
  }

  get bytes(): number {
    return this.#stepsBytes + this.#history.bytes;
  }

  /** Whether a function has failed since the last call. Its change is then only in the former result. */
  takeDropped(): boolean {
    const hasDropped = this.#hasDropped;
    this.#hasDropped = false;
    return hasDropped;
  }

  #add(draft: Draft): void {
    const { planner, at, terms, planned } = draft;
    const folded = FoldedUpdates.of(draft);
    if (folded !== undefined) {
      for (const step of folded.#steps) this.#steps.add(step);
      this.#stepsBytes += folded.bytes;
      return;
    }
    this.#steps.add({ planner: planner!, calledAt: at, shrink: terms.shrink! });
    this.#stepsBytes += STEP_BYTES + (terms.shrink!(this.#history) ? 0 : COPIES_KEPT * planned!.value!.length);
  }

  #plan(base: Base): Plan {
    const readAt = this.#host.expiry.reading();
    const last = this.#last!;
    const hasExpired = base.set.siblings.some((one) => isLiveAt(last.readAt, one) !== isLiveAt(readAt, one));
    if (equal(base.set, last.base.set) && base.standing === last.base.standing && !hasExpired) return last.plan;
    let [next, first, latest]: [Base, Plan | undefined, Plan | undefined] = [base, undefined, undefined];
    for (const step of this.#steps)
      try {
        const plan = this.#run(step, next);
        [first, latest] = [first ?? plan, plan];
        const standing = plan.options.conditions?.guess ? "guessed" : "known";
        next = { stored: base.stored, set: this.#after(next.set, plan), standing };
      } catch {
        this.#steps.delete(step);
        this.#hasDropped = true;
      }
    if (first === undefined) throw new Unrepeatable();
    return (this.#last = { base, plan: this.#joined(base, first, latest!), readAt }).plan;
  }

  /** Returns the step's plan, with a deadline that counts from its own call. */
  #run({ planner, calledAt, shrink }: Step, base: Base): Plan {
    const plan = planner(base)!;
    shrink(this.#history);
    const { expiresMs, ...options } = plan.options;
    if (expiresMs === undefined) return plan;
    // A result that has already expired would delete what others have written since the call.
    if (calledAt + expiresMs <= this.#host.wall()) throw new Unrepeatable();
    return { ...plan, options: { ...options, deadline: calledAt + this.#host.expiry.behindMs() + expiresMs } };
  }

  #after(set: DvvSet, { value, options }: Plan): DvvSet {
    const { operation, deadline, laterThan = 0, context } = options;
    const at = Math.max(this.#host.wall(), laterThan + 1);
    const version = { operation: operation as OperationId, at, value: withDeadline(value!, deadline), checksum: 0 };
    return update(set, decodeContext(this.#key, context!).clock, this.#actor, version).set;
  }

  /** The last step's value, in place of the versions of `base` that the steps have replaced. */
  #joined({ set }: Base, first: Plan, { value, options }: Plan): Plan {
    const key = this.#key;
    const spared = unseenBy(decodeContext(key, options.context!).clock, set.siblings);
    const context = encodeContext({ key, clock: clockWithout(set.clock, spared), first: this.#host.self() });
    const conditions = { ...first.options.conditions, spared: options.conditions!.spared };
    return { value, options: { ...options, context, conditions } };
  }
}
