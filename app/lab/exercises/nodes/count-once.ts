/** The exercise on a counter that counts each request once. Its new idea is to store which requests have counted. */

import * as v from "valibot";
import type { Exercise } from "../exercise.ts";
import { judgeNodes } from "./judge.ts";
import { DELAY_MS, type Problem } from "./problem.ts";
import { longCuts, oneWay, spreadBenchmark, timesOf } from "./spread.ts";

type Request = { readonly type: "add"; readonly amount: number } | { readonly type: "read" };

const READ = { type: "read" } as const;
const NUMBER = { schema: v.number(), words: "a number" };
const ANYTHING = { schema: v.unknown(), words: "anything" };

const addOne = (): Request => ({ type: "add", amount: 1 });

const problem: Problem<Request> = {
  nodeCounts: [2, 3, 4],
  faults: ["loss", "duplicate", "delay", "cut", "crash", "crash", "torn", "torn", "lost reply"],
  timeoutMs: 1_000,
  settleMs: 5_000,
  retries: "any node",
  workload(random, nodes, size) {
    const favourite = random.pick(nodes)!;
    const loyalty = random.pick([0, 0.8])!;
    const requests = timesOf(random, size).map((atMs, client) => {
      // Equal amounts refute a node that recognizes a request by its amount.
      const add = { type: "add", amount: random.pick([1, 1, 2, 5])! } as const;
      const node = random.chance(loyalty) ? favourite : random.pick(nodes)!;
      return { client, atMs, node, body: client > 0 && random.chance(0.2) ? READ : add };
    });
    return { requests };
  },
  classics: [
    ...longCuts(addOne()),
    // Lost acknowledgements cause repetitions after many other requests, or much later. No id may be forgotten by then.
    oneWay(12, addOne, "A", 100, "B"),
    oneWay(1, addOne, "A", 12_000, "B"),
  ],
  finalRequests: (nodes) => nodes.map((node) => ({ node, body: READ })),
  expected: ({ type }) => (type === "read" ? NUMBER : ANYTHING),
  label: (request) => (request.type === "read" ? "read" : `add ${request.amount}`),
  check({ operations, ended }) {
    if (ended.body.type !== "read" || ended.reply === undefined) return undefined;
    const read = ended.reply.result as number;
    const adds = operations.filter(({ body }) => body.type === "add");
    const amounts = adds.map(({ body }) => (body.type === "add" ? body.amount : 0));
    const total = amounts.reduce((sum, amount) => sum + amount, 0);
    const sums = new Set([0]);
    for (const amount of amounts) for (const sum of Array.from(sums)) sums.add(sum + amount);
    // Clients repeat a request until it is answered, so every add has been confirmed before the final reads.
    if (ended.isFinal ? read === total : sums.has(read)) return undefined;
    const added = amounts.length > 1 && amounts.length < 7 ? `${amounts.join(" + ")} = ${total}` : total;
    const [promise, start] =
      ended.isFinal && read < total
        ? ["at least once", "Every confirmed request must count, but after 5 seconds without faults"]
        : ["at most once", "No request may count twice or in part, but"];
    const says = `${start} ${ended.node} reads ${read} where clients have added ${added}.`;
    return { promise, says, about: [...adds, ended] };
  },
  benchmark: spreadBenchmark<Request>(20, addOne, READ, (result, _, index) => (result as number) > index),
  reference: { messagesPerRequest: 8, latencyMs: 11 },
};

export const countOnce: Exercise = {
  task: () => [
    'Write a node of a replicated counter. Clients send `{ id, type: "add", amount }` with a positive amount, and ' +
      '`{ id, type: "read" }`, whose reply is the total. A read may lag behind, but must never count a request twice.',
    "The network is as unreliable as in the broadcast exercise. Now replies get lost too, and nodes crash and " +
      "restart, even between two lines of a handler. Only the disk survives, and each `disk.set` is atomic. A client " +
      "that gets no reply sends its request again with the same `id`, perhaps to another node.",
    `When the faults end, each message takes ${DELAY_MS} ms, and a node must reply within a second. After 5 seconds, ` +
      "a read at any node must count every request exactly once.",
  ],
  starter: `// The disk has get(key), set(key, value), delete(key) and keys().
function add(amount) {
  disk.set("total", (disk.get("total") ?? 0) + amount);
}

// Runs first, and after each crash, with new variables and no timers.
function onStart() {}

// A repeated request has the same request.id.
function onRequest(request) {
  if (request.type === "read") return reply(request, disk.get("total") ?? 0);
  add(request.amount);
  for (const peer of peers) send(peer, { amount: request.amount });
  reply(request);
}

function onMessage(from, message) {
  add(message.amount);
}

function onTimer(name) {}
`,
  hint:
    "A total does not say which requests it contains. Store each request under its id, compute the total from them, " +
    "and spread them as you spread the values of a broadcast, also after a restart.",
  lesson:
    "No network delivers exactly once. The usual solution delivers at least once and makes the update idempotent: " +
    "the id and the amount reach the disk in one write, before the reply. Payment APIs call such an id an " +
    "idempotency key.",
  judge: (judging) => judgeNodes(judging, problem),
};
