/**
 * Checks what a store with siblings ends up with. Contexts are the student's own, so the checker goes by what each
 * client had read before it wrote. Every put must have its own value, and each node has one client.
 *
 * A put must replace the values that came with its context. It may also replace whatever else its client had seen,
 * which includes that client's own earlier puts. Plain vector clocks do so, and dotted ones do not.
 */

import * as v from "valibot";
import { listed } from "../../../shared/words.ts";
import { quote } from "../sandbox/solution.ts";
import type { Observed, Operation, Violation } from "./problem.ts";

interface Put {
  readonly type: "put";
  readonly key: string;
  readonly value: string;
  readonly context?: unknown;
}
export type KeyAccess = Put | { readonly type: "get"; readonly key: string };
type Call = Operation<KeyAccess>;

export const foundSchema = v.object({ values: v.array(v.string()), context: v.optional(v.unknown()) });

/** What a get has returned. */
const foundBy = ({ reply }: Call) => reply!.result as v.InferOutput<typeof foundSchema>;
const isAnsweredGet = ({ body, reply }: Call): boolean => body.type === "get" && reply !== undefined;
const spelled = (values: readonly string[]): string => listed(values.map(quote)) || "nothing";

/** The result of the latest get of the key at this node. */
export function latestFound(calls: readonly Call[], node: string, key: string) {
  const get = calls.findLast((call) => isAnsweredGet(call) && call.node === node && call.body.key === key);
  return get && foundBy(get);
}

interface Version {
  readonly put: Call;
  readonly value: string;
  readonly mustReplace: readonly string[];
  /** Includes the version's own value. */
  readonly mayReplace: ReadonlySet<string>;
}

/** The calls are those of one key. */
function versionsOf(calls: readonly Call[]): Version[] {
  const versions: Version[] = [];
  for (const [i, put] of calls.entries()) {
    if (put.body.type !== "put") continue;
    const { key, value } = put.body;
    const earlier = calls.slice(0, i).filter(({ node }) => node === put.node);
    const read = earlier.filter(isAnsweredGet).flatMap((get) => foundBy(get).values);
    const seen = versions.filter((version) => version.put.node === put.node || read.includes(version.value));
    const mayReplace = new Set([value, ...seen.flatMap((version) => [...version.mayReplace])]);
    versions.push({ put, value, mustReplace: latestFound(earlier, put.node, key)?.values ?? [], mayReplace });
  }
  return versions;
}

/** The first acknowledged version that none of the present ones accounts for. */
function missingFrom(present: readonly Version[], versions: readonly Version[]): Version | undefined {
  return versions.findLast(({ put, value }) => put.reply && !present.some(({ mayReplace }) => mayReplace.has(value)));
}

/** Checks the operation that has just ended. An owner must have been cut off for its final get. */
export function wrongSiblings(observed: Observed<KeyAccess>, isOwner: boolean): Violation<KeyAccess> | undefined {
  const get = observed.ended;
  if (!isAnsweredGet(get)) return undefined;
  const { key } = get.body;
  const calls = observed.operations.filter(({ body }) => body.key === key);
  const versions = versionsOf(calls);
  const { values } = foundBy(get);
  const returned = versions.filter(({ value }) => values.includes(value));
  const result = get.isFinal
    ? `in the end ${isOwner ? `the owner ${get.node}, asked alone,` : get.node} returned ${spelled(values)}`
    : `${get.node}’s get returned ${spelled(values)}`;
  const violation = (promise: string, says: string, ...about: Call[]) => ({ promise, says, about });

  const invented = values.find((value) => !returned.some((version) => version.value === value));
  if (invented !== undefined)
    return violation("invented", `No client had put ${quote(invented)} under ${quote(key)}, but ${result}.`, get);
  if (values.length > returned.length) return violation("once", `Each sibling must appear once, but ${result}.`, get);

  for (const { put, value, mustReplace } of versions) {
    const old = mustReplace.find((each) => values.includes(each));
    if (old === undefined || !(values.includes(value) || (get.isFinal && put.reply))) continue;
    const says = `${put.node}’s client had read ${quote(old)} and replaced it with ${quote(value)}, but ${result}.`;
    return violation("replaced", says, put, get);
  }
  if (!get.isFinal) return undefined;

  const lost = missingFrom(returned, versions);
  if (lost !== undefined) {
    const unseen = values.length === 0 ? "" : `, whose writer${values.length > 1 ? "s" : ""} had not seen it`;
    const says = `${lost.put.node} acknowledged ${quote(lost.value)}, but ${result}${unseen}.`;
    return violation("kept", says, lost.put, get);
  }

  // A put without a reply may have reached only some owners, and so they may disagree about its key for ever.
  const other = versions.every(({ put }) => put.reply) && calls.find((call) => call.isFinal && isAnsweredGet(call));
  if (other && [...foundBy(other).values].sort().join() !== [...values].sort().join()) {
    const says = `The nodes must agree, but ${result}, and ${other.node} ${spelled(foundBy(other).values)}.`;
    return violation("agreed", says, other, get);
  }

  const disk = isOwner ? "" : [...observed.diskOf(get.node)].join();
  const left = versions.find(({ put, value }) => put.reply && disk.includes(value));
  if (left === undefined) return undefined;
  const says = `${get.node} is no owner of ${quote(key)}, but in the end its disk still holds ${quote(left.value)}.`;
  return violation("handed off", says, left.put, get);
}
