import { expect, test } from "vitest";
import { nodeExercise } from "./nodes/node-exercise.ts";
import type { Move } from "./nodes/plan.ts";
import { FAULT_KINDS, type FaultKind, type NodeExercise } from "./nodes/problem.ts";
import { type SteerRequest, type SteeredHistory, steer } from "./steer.ts";
import { stateAt } from "./story/story.ts";

const SOURCE = `let [count, ticks] = [0, 0];
const rounds = [];
function onStart() { setTimer("tick", 20); }
function onTimer() { ticks++; onStart(); }
function onRequest(request) {
  if (request.type === "read") return reply(request, count);
  disk.set("asked", true);
  send("B", { type: "add", round: 7, id: crypto.randomUUID(), for: request.id });
  reply(request);
}
function onMessage() { counted(++count); }`;

const DEFINITION: NodeExercise = {
  ...{ title: "Count to one", task: [], starter: "", nodeCounts: [2], settleMs: 1_000 },
  bookkeeping: ["rounds", "round"],
  functions: { counted: { signature: "(count: number): void", says: "", isReported: true } },
  faults: FAULT_KINDS.filter((kind) => kind !== "lost reply"),
  requests: () => [{ type: "add" }],
  finalRequests: () => [{ node: "B", body: { type: "read" } }],
  check({ reported, answered }) {
    if (reported?.args[0] === 2) return { promise: "once", says: "Counted twice." };
    return answered?.isFinal && answered.reply!.result === 0 ? { promise: "kept", says: "Not counted." } : undefined;
  },
};
const exerciseWith = (faults: readonly FaultKind[] = DEFINITION.faults) => nodeExercise({ ...DEFINITION, faults });
const planOf = (...moves: Move[]) => ({ seed: 1, nodeCount: 2, skewMsMax: 0, moves, isOpen: true });

async function act(from: Omit<SteerRequest, "action">, action: SteerRequest["action"], faults?: FaultKind[]) {
  const request = JSON.stringify({ plan: from.plan, ownFrom: from.ownFrom, action });
  const result = await steer(exerciseWith(faults), SOURCE, JSON.parse(request) as SteerRequest);
  if ("error" in result) throw new Error(result.error);
  return result;
}

/** Each name is the title of a group and the label of a choice. */
async function press(from: SteeredHistory, ...names: string[]): Promise<SteeredHistory> {
  let history = from;
  for (const name of names) {
    const found = history.choices.flatMap(({ title, choices }) =>
      choices.filter(({ label }) => `${title}: ${label}` === name),
    );
    history = await act(history, { move: found[0]!.move });
  }
  return history;
}

const sent = await press(await act({ plan: planOf() }, { from: [0, 0] }), "A: Send “add”");
const variablesOf = ({ story }: SteeredHistory, step = story.steps.length - 1) =>
  [0, 1].map((node) => stateAt(story, step, node).variables.map(({ name, value }) => `${name} ${value}`));

test("a promise breaks at the move that breaks it, and no move can follow", async () => {
  const once = await press(sent, "A → B: Duplicate", "A → B: Deliver");
  expect(once.story.failure).toBe("");
  expect(await press(once, "A → B: Deliver")).toMatchObject({ story: { failure: "Counted twice." }, choices: [] });
});

test.each([
  [["Time: Next event"], ""],
  [["B: Crash", "B: Restart"], ""],
  [["A → B: Drop"], "Not counted."],
  [["Links: Cut A–B", "Links: Heal A–B"], "Not counted."],
  [["A → B: Deliver", "B: Crash"], "Not counted."],
])("after %j, the history runs to its end with the failure %j", async (names, failure) => {
  expect(await act(await press(sent, ...names), "finish")).toMatchObject({ story: { failure }, choices: [] });
});

test("steering from any step, or from a gap, starts with the state that the step shows", async () => {
  const ended = await act(await press(sent, "A: Fire tick", "Time: Run 100 ms"), "finish");
  expect(ended.story.steps.some(({ words }) => words.startsWith("Not shown"))).toBe(true);
  for (const [index, { position }] of ended.story.steps.entries())
    expect(variablesOf(await act(ended, { from: position! }))).toEqual(variablesOf(ended, index));
});

test("a student's own steps are all shown, however many repeat", async () => {
  const moves = Array.from({ length: 80 }, (): Move => ({ kind: "timer", node: "A", steps: 1 }));
  const { story } = await act({ plan: planOf(...moves), ownFrom: 0 }, "finish");
  expect(story.steps.slice(1, 81).map(({ words }) => words)).toEqual(moves.map(() => 'A’s timer "tick" fires.'));
});

test("ids get short names that last, and bookkeeping is left out", async () => {
  const { choices } = await press(sent, "A: Send “add”");
  const messages = choices.filter(({ about }) => about === "message").map(({ detail }) => detail);
  expect(messages).toEqual(["add id:id2 for:req2", "add id:id1 for:req1"]);
  expect(variablesOf(sent)[0]).toEqual(["count 0", "ticks 0"]);
});

test("faults that the search had only prepared do not strike the student", async () => {
  const plan = planOf({ kind: "tear", node: "A", after: 1 }, { kind: "mute", links: [["A", "B"]] });
  const history = await press(await act({ plan }, { from: [2, 0] }), "A: Send “add”", "Time: Next event");
  expect(variablesOf(history)[1]).toContain("count 1");
});

test("only the exercise's faults are offered or accepted", async () => {
  const { choices } = await act(sent, { from: [1, 1] }, ["loss"]);
  const kinds = choices.flatMap((group) => group.choices.map(({ move }) => move.kind));
  expect([...new Set(kinds)]).toEqual(["wait", "request", "drop"]);
  await expect(act(sent, { move: { kind: "crash", node: "A" } }, ["loss"])).rejects.toThrow("not possible");
});

test("an invalid request and broken code are errors", async () => {
  await expect(act({ plan: { ...planOf(), nodeCount: 3 } }, "finish")).rejects.toThrow("does not belong");
  await expect(act(sent, { from: [-1, 0] })).rejects.toThrow("does not belong");
  expect(await steer(exerciseWith(), "function (", { plan: planOf(), action: "finish" })).toHaveProperty("error");
});
