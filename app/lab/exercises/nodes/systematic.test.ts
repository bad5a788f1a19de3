import { expect, test } from "vitest";
import { Prng } from "../../../../src/base/prng.ts";
import { Interpreter } from "../sandbox/interpreter.ts";
import { type Globals, Solution } from "../sandbox/solution.ts";
import { nodeExercise } from "./node-exercise.ts";
import { Process } from "./process.ts";
import { Simulation } from "./simulation.ts";
import { explore } from "./systematic.ts";

const DEFINITION = { title: "", task: [], starter: "", faults: [], requests: () => [{ type: "go" }], check() {} };
const THREE_MESSAGES = `let heard = "";
  function onRequest(request) { reply(request); for (const n of "123") send("B", n); }
  function onMessage(from, n) { disk.set("heard", (heard += n)); }`;

async function beginning(source: string) {
  const [interpreter, { problem }] = [await Interpreter.open(), nodeExercise(DEFINITION)];
  const compile = (globals?: Globals) => new Solution(interpreter, source, globals);
  const processes = Process.cluster({ compile, seed: 1, random: Prng.fromNumber(1), onProgress() {} }, problem, 3);
  return (seed = 1) => new Simulation(problem, processes, { seed, nodeCount: 3, skewMsMax: 0, moves: [] });
}

const heardAt = ({ cluster }: Simulation, node: string): unknown =>
  JSON.parse(cluster.node(node).process.disk.get("heard") ?? '"-"');

test.each([
  ["delay", 0, "123"],
  ["delay", 1, "123 132 213 231 312"],
  ["delay", 2, "123 132 213 231 312 321"],
  ["loss", 1, "12 123 13 23"],
  ["duplicate", 1, "123 1231 1232 1233"],
  ["crash", 1, "123 23 3"],
  ["torn", 1, "- 1 12 123"],
  ["cut", 1, "- 1 12 123"],
] as const)("with the fault %s and %i deviations, three messages arrive as %s", async (fault, deviations, orders) => {
  const found = new Set<unknown>();
  for (const simulation of explore(await beginning(THREE_MESSAGES), [fault], [1, deviations]))
    if (simulation.calmFrom !== undefined) found.add(heardAt(simulation, "B"));
  expect([...found].map(String).sort().join(" ")).toBe(orders);
});

test.each(["Date.now()", "+new Date()", "Math.random()", "crypto.randomUUID()"])(
  "the cache of reactions does not repeat %s",
  async (call) => {
    const begin = await beginning(`function onRequest() { disk.set("heard", ${call}); }`);
    const [first, second, again] = [1, 2, 1].map((n) => {
      const simulation = begin(n);
      simulation.wait(n);
      simulation.apply({ kind: "request", node: "A", id: "r", body: { type: "go" } });
      return heardAt(simulation, "A");
    });
    expect([first === second, first === again]).toEqual([false, true]);
  },
);

test("no two lives of any nodes draw the same random number", async () => {
  const simulation = (await beginning(`disk.set("heard", Math.random()); function onRequest() {}`))();
  const drawn = "ABCABCABC".split("").map((node) => {
    for (const kind of ["crash", "restart"] as const) simulation.apply({ kind, node });
    return heardAt(simulation, node);
  });
  expect(new Set(drawn).size).toBe(9);
});

test.each([
  [{ fault: [] }, "`fault` is unknown"],
  [{ check: undefined }, "`check` is missing"],
  [{ faults: ["fire"] }, "`faults.0` is wrong"],
  [{ faults: ["lost reply"] }, "needs `retries`"],
  [{ entries: ["D"] }, "`entries` must name"],
  [{ audit: "read" }, "`audit` must be"],
  [{ functions: { send: { signature: "", says: "" } } }, "the sandbox uses it"],
  [{ requests: () => ({ type: "go" }) }, "`requests(0)` must return an array"],
])("the exercise with %j is refused", (change, advice) => {
  expect(() => nodeExercise({ ...DEFINITION, ...change })).toThrow(advice);
});
