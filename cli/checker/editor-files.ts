/** The files with which a student starts: the task with its code, and the types of the sandbox's globals. */

import type { Exercise } from "../../app/lab/exercises/exercise.ts";
import type { Problem } from "../../app/lab/exercises/nodes/problem.ts";

/** Without the types of browsers and Node, an editor does not offer what the sandbox lacks, such as `setTimeout`. */
const SETTINGS = {
  compilerOptions: { target: "es2023", lib: ["es2023"], types: [], strict: false },
  files: ["solution.js", "globals.d.ts"],
};

const HANDLERS =
  "A node defines `onRequest(request)`, and may define `onMessage(from, message)`, `onTimer(name)` and `onStart()`, " +
  "which also runs after a crash. globals.d.ts describes what it can call.";

const WEB_GLOBALS = `/** The output appears with the failing history. */
declare const console: Record<"log" | "info" | "warn" | "error" | "assert", (...values: unknown[]) => void>;
declare const crypto: { randomUUID(): string };
declare const performance: { now(): number };
declare function structuredClone<Value>(value: Value): Value;
`;

function nodeGlobals({ requestType = "{ type: string; [field: string]: any }", functions = {} }: Problem): string {
  const own = Object.entries(functions).map(
    ([name, { signature, says }]) => `/** ${says.replaceAll("*/", "* /")} */\ndeclare function ${name}${signature};\n`,
  );
  return `type ClientRequest = { id: string } & (${requestType});

/** The name of this node. */
declare const me: string;
/** The names of all nodes. */
declare const nodes: string[];
/** The names of the other nodes. */
declare const peers: string[];
/** Sends any JSON to a node's \`onMessage\`. The task says what can happen to it on the way. */
declare function send(to: string, message: unknown): void;
/** Answers a client, once. It takes the request or its id. */
declare function reply(request: { id: string } | string, result?: unknown): void;
/** Calls \`onTimer(name)\` once, and replaces a timer of the same name. */
declare function setTimer(name: string | number, ms: number): void;
declare function clearTimer(name: string | number): void;
/** Only the disk survives a crash. It stores JSON, and each write is atomic. */
declare const disk: {
  get(key: string | number): any;
  set(key: string | number, value: unknown): void;
  delete(key: string | number): void;
  keys(): string[];
};
${own.join("")}`;
}

/** Returns the texts by their file names. */
export function editorFiles(exercise: Exercise, title: string, seed: number, command: string): Record<string, string> {
  const { problem, starter } = exercise;
  const paragraphs = [title, ...exercise.task(seed), ...(problem ? [HANDLERS] : [])];
  const lines = paragraphs.flatMap((text) => [...(text.match(/\S.{0,96}(?=\s|$)|\S+/g) ?? []), ""]);
  const task = [...lines, `Check it with: ${command}`].map((line) => `// ${line}`.trimEnd()).join("\n");
  const code = starter.replace(/^(?:async )?function onRequest\((\w+)\)/m, "/** @param {ClientRequest} $1 */\n$&");
  return {
    "solution.js": `${task}\n\n${code}`,
    "globals.d.ts": (problem ? nodeGlobals(problem) : "") + WEB_GLOBALS,
    "jsconfig.json": `${JSON.stringify(SETTINGS, null, 2)}\n`,
  };
}
