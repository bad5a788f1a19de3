/** Turns the default export of an exercise file into an `Exercise`. */

import * as v from "valibot";
import type { Exercise } from "../exercise.ts";
import { judgeNodes } from "./judge.ts";
import { nodeNames } from "./plan.ts";
import { FAULT_KINDS, type NodeExercise, type Problem } from "./problem.ts";

/** The exercise itself is wrong, which must not be held against a student. */
export class ExerciseError extends Error {
  override readonly name = "ExerciseError";
  readonly code = "bad-exercise";
}

const whole = (least: number, most: number) => v.pipe(v.number(), v.integer(), v.minValue(least), v.maxValue(most));
const [text, texts, hook] = [v.optional(v.string()), v.optional(v.array(v.string())), v.optional(v.function())];
const flag = v.optional(v.boolean());
const functionName = v.pipe(
  v.string(),
  v.regex(
    /^(?!(?:send|reply|setTimer|clearTimer|disk|me|nodes|peers|print|random|now|compare|encode|decode)$)[a-z]\w*$/i,
    "This name is invalid, or the sandbox uses it",
  ),
);
const schema = v.strictObject({
  ...{ title: v.string(), task: v.array(v.string()), starter: v.string(), hint: text, lesson: text },
  ...{ requestType: text, audit: text, bookkeeping: texts, entries: texts, isSequential: flag },
  ...{ requests: v.function(), check: v.function(), checkEnd: hook, finalRequests: hook },
  ...{ prepare: hook, label: hook, expected: hook, mustReply: hook },
  functions: v.optional(
    v.record(functionName, v.strictObject({ signature: v.string(), says: v.string(), isReported: flag, run: hook })),
  ),
  nodeCounts: v.optional(v.pipe(v.array(whole(2, 7)), v.nonEmpty())),
  faults: v.array(v.picklist(FAULT_KINDS)),
  requestsMax: v.optional(whole(1, 1_000)),
  retries: v.optional(v.picklist(["same node", "any node"])),
  timeoutMs: v.optional(whole(1, 60_000)),
  settleMs: v.optional(whole(0, 60_000)),
  benchmark: v.optional(v.object({ nodeCount: whole(2, 7), requests: v.array(v.unknown()), reference: v.object({}) })),
});
const requestsSchema = v.pipe(v.array(v.object({ type: v.string(), id: v.optional(v.never()) })), v.nonEmpty());

/** Throws `ExerciseError` unless the value is a valid `NodeExercise`. */
export function nodeExercise(definition: unknown): Exercise & { readonly problem: Problem } {
  const problem = problemOf(definition);
  const { task, starter, hint = "", lesson = "" } = problem;
  return { task: () => task, starter, hint, lesson, problem, judge: (judging) => judgeNodes(judging, problem) };
}

function problemOf(definition: unknown): Problem {
  const [issue] = v.safeParse(schema, definition).issues ?? [];
  if (issue !== undefined) {
    const path = v.getDotPath(issue);
    if (path === null) throw new ExerciseError("An exercise file needs `export default defineExercise({ … })`.");
    const fault = issue.expected === "never" ? "is unknown" : issue.input === undefined ? "is missing" : undefined;
    throw new ExerciseError(`The exercise's \`${path}\` ${fault ?? `is wrong. ${issue.message}`}.`);
  }
  const given = definition as NodeExercise;
  const { requestsMax = 40, timeoutMs = 1_000, settleMs = 5_000, entries = ["A"] } = given;
  const nodeCounts = [...(given.nodeCounts ?? [3])].sort((a, b) => a - b);
  if (given.faults.includes("lost reply") && given.retries === undefined)
    throw new ExerciseError('The fault "lost reply" needs `retries`.');
  if (entries.length === 0 || entries.some((node) => !nodeNames(nodeCounts[0]!).includes(node)))
    throw new ExerciseError("The exercise's `entries` must name nodes of its smallest cluster, such as A.");
  if (given.audit !== undefined && !given.requests(0).some(({ type }) => type === given.audit))
    throw new ExerciseError("The exercise's `audit` must be the type of one of its requests.");
  for (let index = 0; index < requestsMax; index++)
    if (!v.is(requestsSchema, given.requests(index)))
      throw new ExerciseError(`\`requests(${index})\` must return an array of objects with a \`type\` and no \`id\`.`);
  return {
    ...given,
    ...{ nodeCounts, requestsMax, timeoutMs, settleMs },
    label: (request) => given.label?.(request) ?? Object.values(request).map(wordOf).join(" "),
    mustReply: (operation, group, nodes) => given.mustReply?.(operation, group, nodes) ?? group.length === nodes.length,
    check: (observed) => validated("check", given.check(observed)),
    checkEnd: (observed) => validated("checkEnd", given.checkEnd?.(observed)),
  };
}

const wordOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));

function validated<Result>(name: string, result: Result): Result {
  if (result === undefined || v.is(v.object({ promise: v.string(), says: v.string() }), result)) return result;
  throw new ExerciseError(`The exercise's \`${name}\` must return undefined or { promise, says }.`);
}
