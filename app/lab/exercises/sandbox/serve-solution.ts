/** The part of the sandbox that runs beside the student's code: it loads that code and calls its functions. */

export type SolutionRequest =
  | { readonly source: string; readonly names: readonly string[] }
  | { readonly name: string; readonly args: readonly unknown[] };

/**
 * Sends an empty reply to say that it is ready, and then one reply to each request. Every reply is a JSON string.
 *
 * The worker receives this function as text, so it must not refer to anything outside itself.
 */
export function serveSolution(port: MessagePort): void {
  const [LINES_MAX, LINE_LENGTH_MAX] = [20, 300];
  let functions: Record<string, (...args: unknown[]) => unknown> = {};
  let printed: string[] = [];

  /** Names the first part of a value that JSON would drop or change without an error. */
  function unstorable(value: unknown, depth: number): string | undefined {
    if (value === undefined) return "undefined";
    if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
    if (typeof value === "string" || typeof value === "boolean" || value === null) return undefined;
    if (typeof value !== "object") return `a ${typeof value}`;
    const kind = Object.prototype.toString.call(value).slice(8, -1);
    if (kind !== "Object" && kind !== "Array") return `a ${kind}`;
    if (depth > 20) return "an object that contains itself or is nested too deeply";
    for (const part of Array.isArray(value) ? (value as unknown[]) : Object.values(value)) {
      const found = unstorable(part, depth + 1);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  function print(...values: unknown[]): void {
    if (printed.length >= LINES_MAX) return;
    const spread = (_: string, value: unknown): unknown =>
      value instanceof Set || value instanceof Map ? [...value] : value;
    const words = values.map((value) => (value instanceof Object ? JSON.stringify(value, spread) : String(value)));
    printed.push(words.join(" ").slice(0, LINE_LENGTH_MAX));
  }

  function answer(request: SolutionRequest): object {
    if ("source" in request) {
      const found = request.names.map((name) => `${name}: typeof ${name} === "function" && ${name}`).join();
      // The student's code starts on the first line, so that stack traces have the editor's line numbers.
      const text = `(function (console) {"use strict"; ${request.source}\n;return {${found}};})`;
      // oxlint-disable-next-line no-eval -- Running the student's code is the purpose of the sandbox.
      const load = globalThis.eval(`${text}\n//# sourceURL=solution.js`) as (console: object) => typeof functions;
      functions = load({ log: print, info: print, debug: print, warn: print, error: print });
      return { value: request.names.filter((name) => !functions[name]) };
    }
    const value = functions[request.name]!(...request.args);
    const fault = unstorable(value, 0);
    return fault === undefined
      ? { value }
      : { unstorable: fault, isWhole: fault === "undefined" && value === undefined };
  }

  port.onmessage = ({ data }: MessageEvent<SolutionRequest>) => {
    printed = [];
    let reply: object;
    try {
      reply = answer(data);
    } catch (error) {
      const line = /solution\.js:(\d+)/.exec(error instanceof Error ? (error.stack ?? "") : "")?.[1];
      reply = { thrown: `${String(error).slice(0, LINE_LENGTH_MAX)}${line === undefined ? "" : ` (line ${line})`}` };
    }
    port.postMessage(JSON.stringify({ ...reply, printed }));
  };
  port.postMessage("{}");
}
