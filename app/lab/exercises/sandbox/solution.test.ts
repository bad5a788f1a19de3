import * as v from "valibot";
import { expect, test } from "vitest";
import { Interpreter } from "./interpreter.ts";
import { type Globals, Solution, seededWorld } from "./solution.ts";
import { SolutionError } from "./source.ts";

const ANY = { schema: v.unknown(), words: "a value" };

async function started(source: string, globals?: Globals): Promise<Solution> {
  const solution = new Solution(await Interpreter.open(), source, globals);
  solution.start(["f"]);
  return solution;
}
const resultOf = async (body: string) => (await started(`function f() { ${body} }`)).call("f", [], ANY);

test.each([
  "const set = structuredClone({ s: new Set([[1]]), m: new Map([[1, { a: 2 }]]) }); return [[...set.s], [...set.m]]",
  "const a = { n: [1] }; a.a = a; const b = structuredClone(a); b.n.push(2); return [a.n, b.a.n]",
  'return ["b", "A10", "a", "A9"].sort((a, b) => a.localeCompare(b, undefined, { numeric: true }))',
  'return ["b", "A", "a"].sort(new Intl.Collator().compare)',
  'return [atob(btoa("é")), new TextDecoder().decode(new TextEncoder().encode("ü€"))]',
  "return [/^[0-9a-f-]{14}4.{21}$/.test(crypto.randomUUID()), crypto.randomUUID() === crypto.randomUUID()]",
  "return [new Date(0).toISOString(), new Date() instanceof Date, Date.now() <= new Date().getTime()]",
  "class E extends Error { #n = 1; constructor() { super(); this.name = `E${this.#n}`; } } return new E().name",
  "return [[3, 1].toSorted().at(-1), Object.hasOwn({ a: 1 }, 'a'), crypto.getRandomValues(new Uint8Array(2)).length]",
])("ordinary JavaScript gives the same result as in a browser: %s", async (body) => {
  // oxlint-disable-next-line no-implied-eval -- The engine that runs the tests is the reference.
  expect(await resultOf(body)).toEqual((new Function(body) as () => unknown)());
});

test("every method of a browser's console works, and a failed assertion is printed", async () => {
  const names = ["log", "table", "dir", "group", "groupEnd", "time", "timeEnd", "count", "trace", "clear", "warn"];
  const solution = await started(`function f() {
    ${names.map((name) => `console.${name}("x");`).join("")}
    console.assert(true, "no");
    console.assert(false, "seen", new Map([["a", new Set([1])]]), { list: [undefined] });
  }`);
  solution.run("f", []);
  expect(solution.printed.slice(-2)).toEqual(["x", 'Assertion failed: seen Map {"a" => Set {1}} {list: [undefined]}']);
});

test.each([
  ["for (;;);", "did not finish"],
  ["for (;;) try { for (;;); } catch {}", "did not finish"],
  ["(async () => { for (;;) await 0; })(); return 1", "did not finish"],
  ["const all = []; for (;;) all.push(new Array(1e6).fill(1))", "more than 64 MiB"],
  ["globalThis.all = []; for (;;) all.push(new Array(500).fill(0))", "more than 64 MiB"],
  ["return new Uint8Array(1e9).length", "more than 64 MiB"],
  ["let deep = []; for (let i = 0; i < 1e5; i++) deep = [deep]; return JSON.stringify(deep)", "stack"],
  ["setTimeout(f, 1)", "setTimeout is not available"],
  ["Object.prototype.toJSON = () => 1; return 1", "changed a built-in object"],
])("%s ends with advice", async (body, advice) => {
  const result = resultOf(body);
  await expect(result).rejects.toThrow(SolutionError);
  await expect(result).rejects.toThrow(advice);
});

test("the code sees nothing of its host", async () => {
  const names = ["process", "require", "postMessage", "indexedDB", "WebSocket", "importScripts", "host", "program"];
  expect(await resultOf(`return [${names.map((name) => `typeof ${name}`).join()}]`)).toEqual(
    names.map(() => "undefined"),
  );
});

test("randomness and time come from the checker, so that a history can be replayed", async () => {
  const solution = await started("const f = () => [Math.random(), crypto.randomUUID(), Date.now(), +new Date()]");
  const results = [7, 7, 8].map((seed) => {
    solution.world = seededWorld(seed);
    return solution.call("f", [], ANY);
  });
  expect(results[0]).toEqual(results[1]);
  expect(results[0]).not.toEqual(results[2]);
});

test("a restart forgets variables and globals, and copies share nothing", async () => {
  const source = `let n = 0; const { seen } = { seen: new Set() };
    function f() { seen.add(++n); globalThis.g = (globalThis.g ?? 0) + 1; return [n, g]; }`;
  const interpreter = await Interpreter.open();
  const [a, b] = [new Solution(interpreter, source), new Solution(interpreter, source)];
  for (const each of [a, b]) each.start(["f"]);
  a.call("f", [], ANY);
  expect([a.call("f", [], ANY), b.call("f", [], ANY)].join(" ")).toBe("2,2 1,1");
  expect(Object.fromEntries(a.variables())).toEqual({ n: "2", seen: "Set {1, 2}" });
  a.start(["f"]);
  expect(a.call("f", [], ANY)).toEqual([1, 1]);
});

test("an exercise's functions get copies of JSON, and their errors have the student's line", async () => {
  const sent: unknown[] = [];
  const send = (to: unknown, body: unknown): void => {
    if (to !== "B") throw new TypeError("There is no such node");
    sent.push(body);
  };
  const solution = await started(
    `let resume;
    async function f(to, body) {
      await new Promise((resolve) => (resume = resolve));
      send(to, body ?? { me, saved: disk.get(), missing: undefined });
    }
    const go = () => resume();
    const bad = () => send("B", new Set());`,
    { constants: { me: "A" }, functions: { send, "disk.get": () => [1] } },
  );
  solution.run("f", ["B"]);
  expect(sent).toEqual([]);
  solution.run("go", []);
  expect(sent).toEqual([{ me: "A", saved: [1] }]);
  solution.run("f", ["Z"]);
  expect(() => solution.run("go", [])).toThrow("go() threw TypeError: There is no such node (line 4).");
  expect(() => solution.run("bad", [])).toThrow(/send was given a Set.*\(line 7\)/);
});
