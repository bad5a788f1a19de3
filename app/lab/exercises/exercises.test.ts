import { describe, expect, test } from "vitest";
import { Timeline } from "../model/time/timeline.ts";
import { check } from "./check.ts";
import { EXERCISES } from "./index.ts";
import { BUDGETS, budgetOf } from "./quorum.ts";
import { FUNCTION_EXERCISES, SOLUTIONS } from "./testing/solutions.ts";
import type { ExerciseId } from "./titles.ts";

const verdictOf = (id: ExerciseId, source: string, seed = 1) => check(EXERCISES[id], source, seed);

describe.each(FUNCTION_EXERCISES)("%s", (id) => {
  test("a correct solution passes, and the starting code does not", async () => {
    expect(await verdictOf(id, SOLUTIONS[id].right(4_000_000_002), 4_000_000_002)).toMatchObject({ outcome: "passed" });
    expect(await verdictOf(id, EXERCISES[id].starter)).toMatchObject({ outcome: "failed" });
  });

  test.each(Object.entries(SOLUTIONS[id].wrong))(
    "a solution that %s gets a short counterexample, which real nodes replay",
    async (_, [source, failure]) => {
      const { summary, counterexample } = await verdictOf(id, source);
      expect(summary).toMatch(failure);
      expect(counterexample!.steps.length).toBeLessThanOrEqual(10);

      const { run, steps, key } = counterexample!;
      const timeline = new Timeline(run);
      timeline.playTo(steps.at(-1)!.endsAt);
      const { world } = timeline;
      const answers = world.trace.flatMap(({ event }) => (event.what === "answered" ? [event] : []));
      const records = world.nodes.map((node) => world.recordsOf(node.id, key as never).record);
      if (id === "choose-quorum") {
        const { outcome, values } = answers.at(-1)!;
        if (summary.includes("stale")) expect([answers.at(-2)!.outcome, ...values]).toEqual(["ok", "V1"]);
        else expect(outcome).not.toBe("ok");
      } else if (id === "preference-list") {
        const holders = world.nodes.filter((_, i) => records[i]).map(({ name }) => name.toUpperCase());
        expect(holders).toEqual(summary.split("store the key at")[1]!.match(/[A-Z]/g)!.sort());
      } else if (id === "compare-clocks") {
        // The nodes keep two siblings exactly if the clocks are concurrent.
        expect(answers.at(-1)!.values).toHaveLength(summary.includes('must be "concurrent"') ? 2 : 1);
      } else {
        // The last read finds the versions that the last step names, and a disk holds what that step wrote.
        const [read = "", written] = steps.at(-1)!.says.split("writes");
        const found = answers.findLast(({ values }) => values.length > 0)!.values.map((value) => value!.split(" ")[0]);
        expect(found.sort()).toEqual(read.match(/V\d+/g)!.sort());
        const stored = records.flatMap((record) => record?.siblings ?? []);
        const names = stored.map(({ value }) => new TextDecoder().decode(value!).split(" ")[0]);
        expect(names).toEqual(expect.arrayContaining(written?.match(/V\d+/g) ?? found));
      }
    },
  );
});

test("a failure is shrunk to the steps that cause it", async () => {
  const { counterexample } = await verdictOf("merge-carts", EXERCISES["merge-carts"].starter);
  expect(counterexample!.steps.map(({ says }) => says.replace(/^[ABC] /, ""))).toEqual([
    "is cut off from the other nodes.",
    "reads nothing, adds Emma and writes V1.",
    "reads nothing, adds Ulysses and writes V2.",
    "The network heals, and the nodes exchange their versions.",
    expect.stringMatching(/^reads V\d and V\d and writes their merge as V3\.$/),
  ]);
});

test.each(BUDGETS.map((_, seed) => seed))("budget %i is met by the predicted settings @long", async (seed) => {
  const { stalePercent, downForReads, downForWrites } = budgetOf(seed);
  const ways = (n: number, k: number): number => (k === 0 ? 1 : (ways(n - 1, k - 1) * n) / k);
  const [, ...right] = /n: (\d), r: (\d), w: (\d)/.exec(SOLUTIONS["choose-quorum"].right(seed))!.map(Number);
  // The solution, and every valid setting that differs from it by one.
  const settings = [right, ...[0, 1, 2].flatMap((i) => [-1, 1].map((by) => right.with(i, right[i]! + by)))];
  for (const [n, r, w] of settings as [number, number, number][]) {
    if (Math.min(r, w) < 1 || Math.max(r, w) > n || n > 5) continue;
    const isAvailable = w <= 5 - downForWrites && r <= 5 - downForReads && n > downForReads;
    const fits = isAvailable && 100 * ways(n - w, r) <= stalePercent * ways(n, r);
    const { outcome } = await verdictOf("choose-quorum", `const choose = () => (${JSON.stringify({ n, r, w })})`, seed);
    expect(outcome, `N = ${n}, R = ${r}, W = ${w}`).toBe(fits ? "passed" : "failed");
  }
});

test.each([
  ["function merge(carts) {\n  return [;\n}", "Syntax error in line 2, column 11: Unexpected token."],
  ["export function merge() {}", "without import or export"],
  ["function marge() {}", "no function named merge"],
  ["function merge(carts) {\n  return cart[0];\n}", "threw ReferenceError: 'cart' is not defined (line 2)."],
  ["throw 'oops'; function merge() {}", "Your code threw oops."],
  ["function merge(carts) { carts.flat(); }", "returned nothing. Is a return statement missing?"],
  ["const merge = (carts) => new Set(carts.flat())", "has a Set in it"],
  ["const merge = async (carts) => carts.flat()", "has a Promise in it"],
  ["const merge = (carts) => [carts[7]]", "has undefined in it"],
  ["const merge = (carts) => (carts.push(carts), carts)", "contains itself"],
  ["const merge = (carts) => carts", "but must return an array of titles"],
  ["const merge = () => ['x'.repeat(1e6)]", "far more data"],
  ["const merge = (carts) => merge(carts)", "stack overflow (line 1)"],
  [`// ${"x".repeat(20_000)}`, "over the limit of 20000"],
])("broken code %# gets advice instead of a counterexample", async (source, advice) => {
  const { outcome, summary } = await verdictOf("merge-carts", source);
  expect(outcome).toBe("error");
  expect(summary).toContain(advice);
});

test("console.log shows the output of the shrunk history only", async () => {
  const { printed } = await verdictOf("merge-carts", "function merge(c) { console.log('got', c.length); return c[0] }");
  expect(printed).toEqual(["got 2"]);
});

test("the output of top-level statements appears once, although they run before every call", async () => {
  const source = "console.log('start'); function merge(c) { console.log('merge'); return c[0].x.y }";
  expect(await verdictOf("merge-carts", source)).toMatchObject({ outcome: "error", printed: ["start", "merge"] });
});

test("code that is right only by its top-level variables is refuted", async () => {
  const source = SOLUTIONS["merge-removals"].subtle!["keeps its tombstones in a top-level variable"]!;
  expect(await verdictOf("merge-removals", source)).toMatchObject({ outcome: "failed" });
});

test("a wrong value that is too long for the lab still gets its counterexample", async () => {
  const source = `const empty = () => ({ total: 0, padding: "📚".repeat(600) });
    const add = (counter, node, amount) => ({ ...counter, total: counter.total + amount });
    const value = ({ total }) => total;
    const merge = (counters) => counters[0];`;
  expect((await verdictOf("counter", source)).summary).toContain("add up to");
});
