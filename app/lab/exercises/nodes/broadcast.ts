/** The exercise on a broadcast that survives lost messages. Its new idea is to repeat a message until it arrives. */

import * as v from "valibot";
import { listed } from "../../../shared/words.ts";
import type { Exercise } from "../exercise.ts";
import { judgeNodes } from "./judge.ts";
import { DELAY_MS, type Problem } from "./problem.ts";
import { longCuts, oneWay, spreadBenchmark, timesOf } from "./spread.ts";

type Request = { readonly type: "broadcast"; readonly value: string } | { readonly type: "read" };

const FRUITS = ["plum", "fig", "pear", "kiwi", "lime", "date", "mango", "apple"];
const READ = { type: "read" } as const;
const VALUES = { schema: v.array(v.string()), words: "an array of the values" };
const ANYTHING = { schema: v.unknown(), words: "anything" };
const BUDGET = { perRequest: 60, perSecondAtRest: 50 };

function broadcastOf(index: number): Request {
  const lap = Math.floor(index / FRUITS.length);
  return { type: "broadcast", value: `${FRUITS[index % FRUITS.length]!}${lap === 0 ? "" : lap + 1}` };
}

const problem: Problem<Request> = {
  nodeCounts: [2, 3, 4, 5],
  faults: ["loss", "loss", "duplicate", "delay", "cut", "cut"],
  timeoutMs: 1_000,
  settleMs: 5_000,
  workload(random, nodes, size) {
    const favourite = random.pick(nodes)!;
    const loyalty = random.pick([0, 0.8])!;
    const requests = timesOf(random, size).map((atMs, client) => ({
      client,
      atMs,
      node: random.chance(loyalty) ? favourite : random.pick(nodes)!,
      body: client > 0 && random.chance(0.15) ? READ : broadcastOf(client),
    }));
    return { requests };
  },
  classics: [
    ...longCuts(broadcastOf(0)),
    // Lost acknowledgements can start retries that never end, which shows only if there are many values.
    oneWay(14, broadcastOf, "B", 100),
    oneWay(56, broadcastOf, "B", 100),
    // A batch of limited size must not leave older values behind.
    oneWay(14, broadcastOf, "A", 600),
  ],
  finalRequests: (nodes) => nodes.map((node) => ({ node, body: READ, isAlone: true })),
  expected: ({ type }) => (type === "read" ? VALUES : ANYTHING),
  label: (request) => (request.type === "read" ? "read" : `broadcast ${request.value}`),
  check({ operations, ended }) {
    if (ended.reply === undefined) {
      const says = `${ended.node} did not reply within a second, which it must even if it cannot reach other nodes.`;
      return { promise: "available", says, about: [ended] };
    }
    if (ended.body.type !== "read") return undefined;
    const read = ended.reply.result as string[];
    const sent = new Map(operations.flatMap((each) => (each.body.type === "read" ? [] : [[each.body.value, each]])));
    const odd = read.find((value, i) => !sent.has(value) || read.indexOf(value) < i);
    if (odd !== undefined) {
      const [promise, why] = sent.has(odd) ? ["once", " twice"] : ["no invention", ", which nobody has broadcast"];
      return { promise, says: `${ended.node} lists ${JSON.stringify(odd.slice(0, 40))}${why}.`, about: [ended] };
    }
    const missing = [...sent].filter(([value]) => ended.isFinal && !read.includes(value));
    if (missing.length === 0) return undefined;
    const values = listed(missing.slice(0, 3).map(([value]) => `"${value}"`));
    const lack = `${ended.node} still lacks ${values}`;
    const says = `Every node must get every value, but after 5 seconds without faults ${lack}.`;
    return { promise: "delivery", says, about: [...missing.slice(0, 3).map(([, operation]) => operation), ended] };
  },
  benchmark: spreadBenchmark<Request>(60, broadcastOf, READ, (result, request) =>
    request.type === "broadcast" ? (result as string[]).includes(request.value) : false,
  ),
  budget: BUDGET,
  reference: { messagesPerRequest: 8, latencyMs: 11 },
};

export const broadcast: Exercise = {
  task: () => [
    'Write a node that spreads values to all nodes. A client sends `{ type: "broadcast", value }` to one node, with ' +
      'a new string each time. To `{ type: "read" }`, a node replies with an array of the values that it knows, each ' +
      "once, without asking other nodes. Reply to every request within a second.",
    "The network loses, duplicates and delays messages, and links may be cut for any length of time. Nodes do not " +
      `crash. When the faults end, each message takes ${DELAY_MS} ms, and 5 seconds later every node must know every ` +
      "value.",
    `The budget: in a run of five nodes without faults, ${BUDGET.perRequest} messages for each value. Once those ` +
      `5 seconds are over, a node may send another at most ${BUDGET.perSecondAtRest} messages a second. A message ` +
      "may carry many values.",
  ],
  starter: `// Each node runs its own copy of this code. Its name is \`me\`,
// and \`peers\` lists the names of the other nodes.
const values = new Set();

// A client has sent a request. Answer it once, with reply.
function onRequest(request) {
  if (request.type === "read") return reply(request, [...values]);
  values.add(request.value);
  for (const peer of peers) send(peer, { value: request.value });
  reply(request);
}

// Another node has called send(me, message).
function onMessage(from, message) {
  values.add(message.value);
}

// Runs once, ms milliseconds after setTimer(name, ms).
function onTimer(name) {}
`,
  hint:
    "A sender cannot tell that a message was lost, only that it arrived. Let the receiver say so, and use a timer to " +
    "send again whatever it has not confirmed. The confirmation can be lost too.",
  lesson:
    "The usual solutions repeat each message until it is acknowledged, or gossip all values periodically. Both give " +
    "at-least-once delivery, which is harmless here because adding a value to a set twice changes nothing.",
  judge: (judging) => judgeNodes(judging, problem),
};
