/**
 * Calls a student's functions in the sandbox, and turns every way in which a call can go wrong into advice.
 *
 * The checker stays outside the sandbox and only exchanges JSON with it. Code that tampers with its worker can
 * therefore change its own return values, but never the verdict.
 */

import { parse } from "acorn";
import * as v from "valibot";
import type { Sandbox } from "./open-sandbox.ts";
import type { SolutionRequest } from "./serve-solution.ts";

export const SOURCE_LENGTH_MAX = 20_000;
const CALL_MS_MAX = 2_000;
/** The limit for all calls of one check together. */
const TOTAL_MS_MAX = 60_000;
const GRACE_MS = 250;
const REPLY_LENGTH_MAX = 50_000;
const PRINTED_LINES_MAX = 40;
const QUOTE_LENGTH_MAX = 240;

/** The student's code cannot be checked: it does not load, throws, hangs or returns the wrong type. */
export class SolutionError extends Error {
  override readonly name = "SolutionError";
  readonly code = "bad-solution";
}

/** What a function must return, as a schema and in words. */
export interface Expected<Value> {
  readonly schema: v.GenericSchema<unknown, Value>;
  readonly words: string;
}

const replySchema = v.pipe(
  v.string(),
  v.maxLength(REPLY_LENGTH_MAX),
  v.parseJson(),
  v.object({
    value: v.optional(v.unknown()),
    thrown: v.optional(v.string()),
    unstorable: v.optional(v.string()),
    isWhole: v.optional(v.boolean()),
    printed: v.array(v.string()),
  }),
);

/** A value as it would be written in code, shortened if necessary. */
export function quote(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length <= QUOTE_LENGTH_MAX ? text : `${text.slice(0, QUOTE_LENGTH_MAX)}…`;
}

/** Throws `SolutionError` unless the source is a valid script. Unlike `eval`, a parser says where the error is. */
export function checkSyntax(source: string): void {
  if (source.length > SOURCE_LENGTH_MAX)
    throw new SolutionError(`The code has ${source.length} characters, over the limit of ${SOURCE_LENGTH_MAX}.`);
  try {
    parse(source, { ecmaVersion: "latest", strict: true });
  } catch (error) {
    const { message, loc } = error as Error & { loc?: { line: number; column: number } };
    const reason = message.includes("sourceType")
      ? "Write plain functions, without import or export"
      : message.replace(/ \(\d+:\d+\)$/, "");
    const place = loc === undefined ? "" : ` in line ${loc.line}, column ${loc.column + 1}`;
    throw new SolutionError(`Syntax error${place}: ${reason}.`);
  }
}

export class Solution {
  /** The latest lines that the code has passed to `console.log`. */
  printed: readonly string[] = [];
  readonly #sandbox: Sandbox;
  readonly #signal: AbortSignal | undefined;
  #spentMs = 0;

  constructor(sandbox: Sandbox, signal?: AbortSignal) {
    this.#sandbox = sandbox;
    this.#signal = signal;
  }

  /** Runs the source, which must define functions with these names. */
  async load(source: string, names: readonly string[]): Promise<void> {
    const missing = await this.#request({ source, names }, "Your code");
    const name = names.find((each) => Array.isArray(missing) && missing.includes(each));
    if (name !== undefined)
      throw new SolutionError(`The code has no function named ${name}. Keep the names from the starting code.`);
  }

  async call<Value>(name: string, args: readonly unknown[], expected: Expected<Value>): Promise<Value> {
    const what = `${name}(${args.map(quote).join(", ")})`;
    const value = await this.#request({ name, args }, what);
    const result = v.safeParse(expected.schema, value);
    if (result.success) return result.output;
    throw new SolutionError(`${what} returned ${quote(value ?? null)}, but must return ${expected.words}.`);
  }

  async #request(request: SolutionRequest, what: string): Promise<unknown> {
    this.#signal?.throwIfAborted();
    const startedMs = performance.now();
    const reply = v.safeParse(replySchema, await this.#exchange(request, what));
    // One call counts for no more than its own limit, because the computer may have slept meanwhile.
    this.#spentMs += Math.min(CALL_MS_MAX, performance.now() - startedMs);
    if (this.#spentMs > TOTAL_MS_MAX)
      throw new SolutionError(`The code ran for over ${TOTAL_MS_MAX / 1_000} seconds in all, and was stopped.`);
    if (!reply.success) throw new SolutionError(`${what} returned far more data than this exercise needs.`);
    const { value, thrown, unstorable, isWhole, printed } = reply.output;
    this.printed = [...this.printed, ...printed].slice(-PRINTED_LINES_MAX);
    if (thrown !== undefined) throw new SolutionError(`${what} threw ${thrown}.`);
    if (isWhole === true) throw new SolutionError(`${what} returned nothing. Is a return statement missing?`);
    if (unstorable === undefined) return value;
    throw new SolutionError(
      `The result of ${what} has ${unstorable} in it, which cannot be stored. Use only plain objects, arrays, ` +
        "strings, numbers and booleans, and no async function.",
    );
  }

  #exchange(request: SolutionRequest, what: string): Promise<unknown> {
    const { port } = this.#sandbox;
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        const advice = "Look for a loop whose condition never becomes false.";
        reject(new SolutionError(`${what} did not finish within ${CALL_MS_MAX / 1_000} seconds. ${advice}`));
      };
      // If the page itself was busy, the reply may be queued behind the first timer. The second lets it through.
      let timer = setTimeout(() => (timer = setTimeout(giveUp, GRACE_MS)), CALL_MS_MAX);
      port.onmessage = ({ data }) => {
        clearTimeout(timer);
        // A message that nobody asked for comes from code that has taken over the port, and could flood the page.
        port.onmessage = () => this.#sandbox.close();
        resolve(data);
      };
      port.postMessage(request);
    });
  }
}
