/**
 * Checks that the reads and writes of one register are linearizable. Every write must have its own value.
 *
 * No search over orders is needed then (Gibbons and Korach, "Testing shared memories", 1997). A write and the reads of
 * its value must stand together in any order, so a history is linearizable unless two values must each precede the
 * other. Those few operations are also the whole explanation.
 */

import { quote } from "../sandbox/solution.ts";
import type { Observed, Operation, Violation } from "./problem.ts";

export type Access = { readonly type: "read" } | { readonly type: "write"; readonly value: string };
type Call = Operation<Access>;

/** An operation without a reply may take effect at any later time, or never. */
const endOf = (call: Call): number => call.reply?.order ?? Infinity;
const valueOf = ({ body, reply }: Call): unknown => (body.type === "write" ? body.value : (reply?.result ?? null));
const nameOf = (call: Call): string => `${call.node}’s ${call.body.type} of ${quote(valueOf(call))}`;

/** Checks the operation that has just ended. The end of a write cannot break a history that was linearizable. */
export function unexplainedRead(
  observed: Pick<Observed<Access>, "operations" | "ended">,
): Violation<Access> | undefined {
  const read = observed.ended;
  if (read.body.type !== "read" || read.reply === undefined) return undefined;
  const calls = observed.operations.filter(({ body, reply }) => body.type === "write" || reply !== undefined);
  const value = valueOf(read);
  const own = calls.filter((call) => valueOf(call) === value);
  if (value !== null && own.every(({ body }) => body.type === "read")) {
    const says = `${read.node}’s read returned ${quote(value)}, which no client had written.`;
    return { promise: "invented", says, about: [read] };
  }
  for (const newer of calls) {
    if (valueOf(newer) === value || valueOf(newer) === null || endOf(newer) > read.sent.order) continue;
    const first =
      newer.body.type === "read"
        ? `${newer.node}’s read returned ${quote(valueOf(newer))}`
        : `${nameOf(newer)} had finished`;
    const stale = `${first}, but ${read.node}’s later read returned the older ${quote(value)}`;
    if (value === null) return { promise: "linearizable", says: `${stale}.`, about: [newer, read] };
    for (const after of calls.filter((call) => valueOf(call) === valueOf(newer))) {
      const before = own.find((call) => endOf(call) < after.sent.order);
      if (before === undefined) continue;
      const says = `${stale} (${nameOf(before)} ended before ${nameOf(after)} began).`;
      return { promise: "linearizable", says, about: [...new Set([before, after, newer, read])] };
    }
  }
  return undefined;
}
