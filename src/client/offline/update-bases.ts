/**
 * The base of an update is the value that its function was given. The update's outbox entry keeps it, so that any tab
 * can merge the change into a newer value once the function is gone (`merged-rows.ts`).
 *
 * A base is stored as its difference from the entry's own value, which is usually a few bytes. An entry that takes the
 * place of earlier steps keeps only the base of the first.
 */

import { bytesEqual } from "../../base/bytes.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { withoutDeadline } from "../../core/dynamo/replica/deadline.ts";
import { type Clock, type Dot, type DvvSet, covers, descends } from "../../core/dynamo/replica/dvvset.ts";
import { isWitnessed } from "../../core/dynamo/replica/witnesses.ts";
import { isCommon } from "../values/version-order.ts";

/** What an update's function was given. */
export interface Given {
  /** The stored bytes without their deadline. Null if the key had no value, or the device knew of none. */
  readonly value: Uint8Array | null;
  readonly deadline: Millis | undefined;
  /** Whether a page can merge the value without the bucket's options, such as its schema. */
  readonly isPlain: boolean;
  /** If the caller has passed an operation id: the start of the ids by which a retry recognizes the update. */
  readonly idStart?: string | undefined;
}

/**
 * The first dot of the results that have a change. `until` is set if the actor's later dots belong to the second
 * results of earlier calls, which cover these dots without having the change.
 */
export type Trace = Dot & { readonly until?: number };

/** A stored format. */
export interface UpdateBase extends Omit<Given, "value"> {
  /** The base has the first `head` and the last `tail` bytes of the entry's value, and `middle` between them. */
  readonly difference: { readonly head: number; readonly middle: Uint8Array; readonly tail: number } | null;
  /** For each actor, the first dot of a result with any part of the entry's change. The entry's own may be later. */
  readonly firstDots: readonly Trace[];
  /** Set if the entry is the result of a merge: the last dots of the original entries. */
  readonly mergedDots?: Clock | undefined;
}

interface Entry {
  readonly base?: UpdateBase | undefined;
  readonly spared?: readonly string[] | undefined;
  readonly write?: { readonly value: Uint8Array | null } | undefined;
}

export function baseOf({ value, ...given }: Given, result: Uint8Array, dots: readonly Trace[]): UpdateBase {
  const ascending = [...dots].sort((a, b) => a.counter - b.counter);
  const firstDots = ascending.filter(
    (dot) => dot === ascending.find(({ actor, until }) => actor === dot.actor && until === dot.until),
  );
  return { ...given, firstDots, difference: value && differenceOf(value, withoutDeadline(result)) };
}

function differenceOf(base: Uint8Array, result: Uint8Array): UpdateBase["difference"] {
  const shorter = Math.min(base.length, result.length);
  let [head, tail] = [0, 0];
  while (head < shorter && base[head] === result[head]) head++;
  while (head + tail < shorter && base[base.length - 1 - tail] === result[result.length - 1 - tail]) tail++;
  return { head, middle: base.slice(head, base.length - tail), tail };
}

/** The input and the result of an entry that has a base, both without their deadlines. */
export function valuesOf({ base, write }: Entry): readonly [base: Uint8Array | null, result: Uint8Array] {
  const result = withoutDeadline(write!.value!);
  if (base!.difference === null) return [null, result];
  const { head, middle, tail } = base!.difference;
  const value = new Uint8Array(head + middle.length + tail);
  value.set(result.subarray(0, head));
  value.set(middle, head);
  value.set(result.subarray(result.length - tail), head + middle.length);
  return [value, result];
}

/**
 * The base of one entry that stands for all these steps, oldest first. Undefined unless each has a base, and was given
 * the result of the one before: the difference would otherwise include a change that is not theirs.
 */
export function joinedBase(steps: readonly Entry[]): UpdateBase | undefined {
  if (steps.some(({ base }) => base === undefined)) return undefined;
  const values = steps.map(valuesOf);
  if (values.some(([given], at) => at > 0 && !(given && bytesEqual(given, values[at - 1]![1])))) return undefined;
  const bases = steps.map(({ base }) => base!);
  const given = { value: values[0]![0], deadline: bases[0]!.deadline, idStart: bases.at(-1)!.idStart };
  const firstDots = bases.flatMap((base) => base.firstDots);
  return baseOf({ ...given, isPlain: bases.every(({ isPlain }) => isPlain) }, steps.at(-1)!.write!.value!, firstDots);
}

/** A tab that has taken over a call's first result may also get its second, and must apply only that one. */
export function latestResults<Step extends Entry & { readonly clock: Clock }>(steps: readonly Step[]): Step[] {
  const namesOf = ({ base }: Step) => base?.firstDots.map(({ actor, counter }) => `${actor}/${counter}`) ?? [];
  const latest = new Map<string, Step>();
  for (const step of steps)
    for (const name of namesOf(step)) if (descends(step.clock, latest.get(name)?.clock ?? [])) latest.set(name, step);
  const replaces = (later: Step, step: Step) => later !== step && descends(later.clock, step.clock);
  return steps.filter((step) => !namesOf(step).some((name) => replaces(latest.get(name)!, step)));
}

/** Whether a record has the write with this dot, or one that has replaced it. A guest can only leave a witness. */
export const hasTraceOf = (clock: Clock, dot: Dot): boolean => covers(clock, dot) || isWitnessed(clock, dot);

export const isTraceIn = (clock: Clock, { actor, counter, until = Infinity }: Trace): boolean =>
  hasTraceOf(clock, { actor, counter }) && !hasTraceOf(clock, { actor, counter: until + 1 });

/** Whether the record may include some of the entry's change, so that applying it again could repeat that. */
export function mayInclude({ clock, siblings }: DvvSet, { base, spared = [] }: Entry): boolean {
  // A later dot hides the trace of an earlier one, but both are in the record only if it has forked. A result that has
  // been turned into a conflict is no fork, because it descends from nothing.
  const branches = siblings.filter((one) => !spared.includes(one.operation) && !isCommon(one));
  const test = branches.length > 1 ? hasTraceOf : isTraceIn;
  return base?.firstDots.some((dot) => test(clock, dot)) === true;
}
