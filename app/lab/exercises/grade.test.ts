import { expect, test } from "vitest";
import { defineExercise } from "./format.ts";
import { grade } from "./grade.ts";
import { nodeExercise } from "./nodes/node-exercise.ts";

const tickets = nodeExercise(
  defineExercise({
    ...{ title: "Tickets", task: ["Never give the same reply twice."], starter: "" },
    faults: ["loss", "crash"],
    requests: () => [{ type: "take" }],
    requestsMax: 4,
    check({ operations }) {
      const results = operations.flatMap(({ reply }) => (reply ? [reply.result] : []));
      return new Set(results).size < results.length ? { promise: "unique", says: "A ticket repeats." } : undefined;
    },
  }),
);

test.each([
  ["is right", "function onRequest(r) { reply(r, r.id); }", "passed", [1, 1, 1, 1]],
  ["forgets in a crash", "let n = 0; function onRequest(r) { reply(r, me + n++); }", "failed", [1, 1, 0, 0]],
  ["fails without faults", "function onRequest(r) { reply(r, 1); }", "failed", [0, 0, 0, 0]],
  ["does not parse", "function (", "error", [0, 0, 0, 0]],
])("a node that %s gets the points of the parts that it survives", async (_, source, outcome, points) => {
  const parts = ["no faults", "loss", "crash", "full check"].map((name, i) => ({ name, points: points[i] }));
  expect(await grade(tickets, source, 1, undefined, 0.005)).toMatchObject({ outcome, parts });
});

test("a failure of the full check costs its part, even if the shorter search would miss it", async () => {
  const blind: typeof tickets = { ...tickets, judge: (all) => tickets.judge(all.faults ? { ...all, effort: 0 } : all) };
  const { parts } = await grade(blind, "let n = 0; function onRequest(r) { reply(r, me + n++); }", 1, undefined, 0.005);
  expect(parts.map(({ points }) => points)).toEqual([1, 1, 0, 0]);
});
