/**
 * Follows a real put and a real get through the code, and holds `docs/design.md` against them. A step that the code no
 * longer takes is reported with the line of the page to change, and with what the code does there instead.
 *
 * Every method of the classes under FOLDERS is wrapped while a request runs. Each call notes the whole stack above it,
 * so private methods are seen as well, as long as they call something that is wrapped.
 */

import { readFileSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { MemoryCluster } from "../../src/memory-cluster.ts";

const PAGE = "docs/design.md";
const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const FOLDERS = ["src/core/", "src/driver/"];
const NOT_SHIPPED = /\.test\.ts$|contract|\/testing\//;
/** Of what the code does instead of a step on the page. */
const SHOWN_MAX = 15;
/** Long enough for read repair. */
const REQUEST_MS = 3_000;
/** All modules are loaded, on a busy machine, too. */
const PREPARED_MS = 120_000;

/** A method on the way, as the page writes it. */
interface Step {
  readonly file: string;
  readonly method: string;
}

interface Row extends Step {
  readonly line: number;
}

type Method = (this: unknown, ...given: unknown[]) => unknown;

class Recorder {
  readonly steps: Step[] = [];
  isOn = false;
  /** The calls that were under way when something was noted last. */
  #open: readonly Step[] = [];

  note(...called: readonly Step[]): void {
    if (!this.isOn) return;
    const stack = [...callers(), ...called];
    const known = stack.findIndex((step, i) => textOf(step) !== textOf(this.#open[i]));
    this.steps.push(...stack.slice(known < 0 ? stack.length - 1 : known));
    this.#open = stack;
  }
}

/** From the outermost call to the one that asks. */
function callers(): Step[] {
  const { stackTraceLimit } = Error;
  const prepare = Object.getOwnPropertyDescriptor(Error, "prepareStackTrace");
  const holder: { stack?: unknown } = {};
  try {
    Error.stackTraceLimit = 100;
    Error.prepareStackTrace = (_, sites) => sites;
    Error.captureStackTrace(holder);
    const sites = holder.stack as readonly NodeJS.CallSite[];
    return sites
      .flatMap((site) => {
        const file = (site.getFileName() ?? "").replace("file://", "");
        const method = `${site.getTypeName()}.${site.getFunctionName()}`;
        const isOurs = file.startsWith(`${ROOT}src/`) && !file.endsWith(".test.ts");
        return isOurs ? [{ file: file.slice(ROOT.length), method }] : [];
      })
      .reverse();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
    Object.defineProperty(
      Error,
      "prepareStackTrace",
      prepare ?? { value: undefined, writable: true, configurable: true },
    );
  }
}

function textOf(step: Step | undefined): string {
  return step === undefined ? "" : `| \`${step.file}\` | \`${step.method}\` |`;
}

const undo: (() => void)[] = [];

async function wrapMethods(recorder: Recorder): Promise<void> {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(ROOT + folder, { recursive: true, encoding: "utf8" }).map(
      (name) => folder + name.replaceAll("\\", "/"),
    ),
  );
  for (const file of ["src/store.ts", ...files]) {
    if (!file.endsWith(".ts") || NOT_SHIPPED.test(file)) continue;
    const module = (await import(/* @vite-ignore */ ROOT + file)) as Readonly<Record<string, unknown>>;
    for (const value of Object.values(module)) {
      if (typeof value !== "function" || !String(value).startsWith("class")) continue;
      const prototype = value.prototype as object;
      for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
        if (name === "constructor" || typeof property.value !== "function") continue;
        const original = property.value as Method;
        const step = { file, method: `${value.name}.${name}` };
        const wrapper: Method = function (...given) {
          recorder.note(step);
          return original.apply(this, given);
        };
        Object.defineProperty(prototype, name, { ...property, value: wrapper });
        undo.push(() => Object.defineProperty(prototype, name, property));
      }
    }
  }
}

/** The steps below a heading of the page. */
function rowsBelow(heading: string, text: string): Row[] {
  const lines = text.split("\n");
  const start = lines.indexOf(heading);
  const end = lines.findIndex((line, i) => i > start && line.startsWith("## "));
  return lines.slice(0, end).flatMap((line, i) => {
    const [, file, method] = /^\| \d+ \| `([^`]+)` \| `([^`]+)` \|/.exec(line) ?? [];
    return i < start || file === undefined || method === undefined ? [] : [{ file, method, line: i + 1 }];
  });
}

/** Rows that the request did not come to in their order, each with what it did there. */
function staleRows(rows: readonly Row[], steps: readonly Step[]): string[] {
  const faults: string[] = [];
  let at = -1;
  rows.forEach((row, i) => {
    const found = steps.findIndex((step, place) => place > at && textOf(step) === textOf(row));
    if (found >= 0) {
      at = found;
      return;
    }
    const next = rows
      .slice(i + 1)
      .map((later) => steps.findIndex((step, place) => place > at && textOf(step) === textOf(later)))
      .find((place) => place >= 0);
    const instead = steps
      .slice(at + 1, next)
      .filter(({ method }) => /^[A-Z]/.test(method) && !/^Object\./.test(method));
    const shown = [...new Set(instead.map(textOf))].slice(0, SHOWN_MAX);
    faults.push(
      `${PAGE}:${row.line} says ${textOf(row)}, but the request does not come to it` +
        `${i === 0 ? "" : ` after line ${rows[i - 1]!.line}`}. Delete the line, or write one of these there:\n` +
        shown.map((text) => `  ${text}`).join("\n"),
    );
  });
  return faults;
}

const recorder = new Recorder();
let cluster: MemoryCluster;

beforeAll(async () => {
  await wrapMethods(recorder);
  cluster = await MemoryCluster.of(3);
}, PREPARED_MS);
afterAll(async () => {
  for (const restore of undo.reverse()) restore();
  await cluster.close();
});

/** What happens from the call to its answer, and a little longer. */
async function follow(request: (signal: AbortSignal) => Promise<unknown>): Promise<readonly Step[]> {
  recorder.steps.length = 0;
  recorder.isOn = true;
  // Whoever answers the caller calls nothing of ours, but stops listening to the signal first.
  const { signal } = new AbortController();
  signal.removeEventListener = () => recorder.note();
  const answer = request(signal);
  await cluster.clock.pass(REQUEST_MS);
  await answer;
  recorder.isOn = false;
  return recorder.steps.slice();
}

describe("docs/design.md names the steps that the code takes", () => {
  const text = readFileSync(ROOT + PAGE, "utf8");

  test("of a put", async () => {
    const rows = rowsBelow("## The way of a put", text);
    const steps = await follow((signal) => cluster.stores[0]!.put("carts/ada", new Uint8Array([1]), { signal }));
    expect(rows.length).toBeGreaterThan(10);
    expect(staleRows(rows, steps).join("\n\n")).toBe("");
  });

  test("of a get, and of the repair that follows it", async () => {
    const rows = rowsBelow("## The way of a get", text);
    // Replies that come together share a step, which ends before the caller has its answer.
    cluster.stores[2]!.faults.addLatency(5);
    const steps = await follow((signal) => cluster.stores[0]!.get("carts/ada", { signal }));
    expect(rows.length).toBeGreaterThan(5);
    expect(staleRows(rows, steps).join("\n\n")).toBe("");
  });

  test("a step that is no longer taken is told with its line and with what happens instead", () => {
    const [a, b, c] = ["A.one", "B.two", "C.three"].map((method) => ({ file: "src/a.ts", method })) as [
      Step,
      Step,
      Step,
    ];
    const rows = [a, { file: "src/a.ts", method: "Old.two" }, c].map((step, i) => ({ ...step, line: 10 + i }));
    expect(staleRows([rows[0]!, rows[2]!], [a, b, c])).toEqual([]);
    const [fault, ...more] = staleRows(rows, [a, b, c]);
    expect(more).toEqual([]);
    expect(fault).toMatch(/^docs\/design\.md:11 says .*`Old\.two`.* after line 10\./);
    expect(fault).toContain("| `src/a.ts` | `B.two` |");
    expect(fault).not.toContain("C.three");
  });
});
