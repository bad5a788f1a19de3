/** A plan is a named list of tasks and of the teacher's own questions. It travels as a JSON file, or in a link. */

import { type ParseError, parse } from "jsonc-parser";
import * as v from "valibot";
import { pack, unpack } from "../../lab/homework/envelope.ts";
import { fragmentOfPlace } from "../../lab/place.ts";
import { ownQuestionSchema } from "../own-question.ts";
import { visibleText } from "../pupil.ts";
import { type Task, UNIT_TASKS, taskAt, taskNamed, taskOfQuestion } from "../tasks.ts";

export const PLAN_NAME_LENGTH_MAX = 60;
export const STEPS_MAX = 60;
/** More than the longest plan needs, as a file or as a link. */
export const PLAN_TEXT_LENGTH_MAX = 500_000;
const FORMAT = "tabring-plan-1";

const planSchema = v.object({
  name: v.pipe(
    v.string(),
    v.transform(visibleText),
    v.nonEmpty("It has no name."),
    v.maxLength(PLAN_NAME_LENGTH_MAX, `Its name has more than ${PLAN_NAME_LENGTH_MAX} characters.`),
  ),
  /** A string is the address of a task in the lab. */
  steps: v.pipe(
    v.array(v.lazy((step) => (typeof step === "string" ? v.pipe(v.string(), v.maxLength(200)) : ownQuestionSchema))),
    v.maxLength(STEPS_MAX, `It has more than ${STEPS_MAX} steps.`),
  ),
});

export type Plan = v.InferOutput<typeof planSchema>;
export type Step = Plan["steps"][number];

/** The names of tasks, by the minutes that they fill, as in docs/teaching.md. Students join in the shop before. */
// prettier-ignore
export const TIMED_PLANS: Readonly<Record<number, readonly string[]>> = {
  20: ["tour", "cart"],
  30: ["last-ticket", "sleeping-leader"],
  45: ["tour", "owners", "stale-read", "room"],
  90: ["tour", "owners", "hinted-handoff", "stale-read", "assignment/stale-read", "room", "merge-carts"],
};

const planOf = (name: string, tasks: readonly string[]): Plan => ({
  name,
  steps: tasks.map((task) => taskNamed(task)!.place),
});

/** By id. The id of a timed plan is its length in minutes. */
export const READY_PLANS: ReadonlyMap<string, Plan> = new Map([
  ...Object.entries(TIMED_PLANS).map(([minutes, tasks]) => [minutes, planOf(`${minutes} minutes`, tasks)] as const),
  ...UNIT_TASKS.map(
    ({ id, title, tasks }) =>
      [
        id,
        planOf(
          `Unit ${title}`,
          tasks.map(({ name }) => name),
        ),
      ] as const,
  ),
]);

/** Undefined for a task that this release does not have. */
export function taskOfStep(step: Step): Task | undefined {
  return typeof step === "string" ? taskAt(step) : taskOfQuestion(step);
}

export function stepTitle(step: Step): string {
  return typeof step === "string" ? (taskAt(step)?.title ?? `Skipped, unknown to this release: ${step}`) : step.text;
}

export const planFile = (plan: Plan): string => JSON.stringify({ format: FORMAT, ...plan }, undefined, 2);

export const planFragment = (plan: Plan): string =>
  fragmentOfPlace({ page: "plan", text: pack({ format: FORMAT, ...plan }) });

/** Reads a plan's file or link. Otherwise says why it cannot. */
export function readPlan(text: string): { readonly plan: Plan } | { readonly fault: string } {
  const refused = (why: string) => ({ fault: `This plan cannot be opened, and nothing was saved. ${why}` });
  if (text.length > PLAN_TEXT_LENGTH_MAX) return refused("It is too long to be a plan.");
  const { json, mistake } = /^\s*(\{(?!\\rtf)|\/[/*])/.test(text) ? readFile(text) : readLink(text);
  if (mistake !== undefined) return refused(mistake);
  if (!v.is(v.object({ format: v.pipe(v.string(), v.startsWith("tabring-plan-")) }), json))
    return refused("It is truncated, or is not a plan. Ask for it again.");
  if (json.format !== FORMAT) return refused("It needs a newer release of Tabring.");
  const { success, output, issues } = v.safeParse(planSchema, json);
  if (success) return { plan: output };
  const step = issues[0].path?.[1]?.key;
  return refused(`${typeof step === "number" ? `Step ${step + 1}: ` : ""}${issues[0].message}`);
}

interface Parsed {
  readonly json?: unknown;
  readonly mistake?: string;
}

/** Teachers edit these files by hand, so comments and trailing commas are allowed. */
function readFile(text: string): Parsed {
  const errors: ParseError[] = [];
  try {
    const json: unknown = parse(text.replace(/^\uFEFF/, " "), errors, { allowTrailingComma: true });
    if (errors.length === 0) return { json };
  } catch {
    // The parser is recursive, and throws only if the stack overflows.
    return { mistake: "It is nested too deeply to be a plan." };
  }
  const { offset } = errors[0]!;
  const lines = text.slice(0, offset).split(/\r\n?|\n/);
  if (offset >= text.trimEnd().length)
    return { mistake: `It is truncated at line ${lines.length}, or lacks a closing bracket.` };
  const where = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`;
  return { mistake: `It is not valid JSON at ${where}. Check the commas, quotes and brackets there and just before.` };
}

/** Mail programs wrap and quote long links. */
function readLink(text: string): Parsed {
  return { json: unpack(/#\/lab\/plan\?of=([\w-]+)/.exec(text.replace(/[\s>]|%(0A|0D|20|3E)/gi, ""))?.[1] ?? "") };
}
