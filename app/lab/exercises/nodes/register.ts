/** The exercise on a linearizable register without a leader (Attiya, Bar-Noy and Dolev, 1995). */

import * as v from "valibot";
import type { Exercise } from "../exercise.ts";
import { judgeNodes } from "./judge.ts";
import { type Access, unexplainedRead } from "./linearizability.ts";
import type { Observed, Problem, Violation } from "./problem.ts";
import { REGISTER_CLASSICS, registerWorkload } from "./register-workload.ts";

const TIMEOUT_MS = 2_000;
/** How long a node may need to answer once it has a majority. */
const PATIENCE_MS = 1_000;

const label = (request: Access): string => (request.type === "read" ? "read" : `write ${request.value}`);

/**
 * The majority to which the ended operation's node belonged during all of the last `PATIENCE_MS`. It must be fully
 * connected and cut off from all other running nodes, so that a solution with a leader is not asked for too much.
 */
function majorityOf(observed: Observed<Access>): string[] | undefined {
  const { node, sent } = observed.ended;
  const [fromMs, toMs] = [sent.atMs + TIMEOUT_MS - PATIENCE_MS, sent.atMs + TIMEOUT_MS];
  const outages = observed.outages.filter(({ atMs, forMs }) => atMs + forMs > fromMs && atMs < toMs);
  const isSteady = outages.every(({ atMs, forMs }) => atMs <= fromMs && atMs + forMs >= toMs);
  if (!isSteady || observed.disturbedAtMs.some((atMs) => atMs >= fromMs)) return undefined;
  const running = observed.nodes.filter((one) => !outages.some((each) => each.kind === "crash" && each.node === one));
  const cuts = outages.flatMap((outage) => (outage.kind === "cut" ? outage.links : []));
  const sideOf = (one: string): string[] =>
    running.filter((other) => other === one || !cuts.some((link) => link.includes(one) && link.includes(other)));
  const side = sideOf(node);
  const isClosed = side.every((member) => sideOf(member).join() === side.join());
  return isClosed && 2 * side.length > observed.nodes.length ? side : undefined;
}

function unansweredRequest(observed: Observed<Access>): Violation<Access> | undefined {
  const { ended, nodes } = observed;
  const majority = ended.gaveUp === "timeout" ? majorityOf(observed) : undefined;
  if (majority === undefined) return undefined;
  const says =
    `${ended.node} did not reply to “${label(ended.body)}”, although for a whole second it was connected to ` +
    `${majority.length} of the ${nodes.length} nodes, itself included.`;
  return { promise: "a reply", says, about: [ended] };
}

const problem: Problem<Access> = {
  // A size that is listed more often is played more often. Three nodes show most mistakes, with the fewest messages.
  nodeCounts: [3, 3, 3, 4, 5],
  faults: ["loss", "duplicate", "delay", "cut", "crash", "torn"],
  timeoutMs: TIMEOUT_MS,
  settleMs: 0,
  workload: registerWorkload,
  classics: REGISTER_CLASSICS,
  // Each schedule ends with its own reads.
  finalRequests: () => [],
  expected: ({ type }) =>
    type === "read"
      ? { schema: v.nullish(v.string()), words: "a value that was written, or null" }
      : { schema: v.unknown(), words: "anything" },
  label,
  check: (observed) => unexplainedRead(observed) ?? unansweredRequest(observed),
  benchmark: {
    nodeCount: 5,
    requests: ["A", "B", "C", "D", "E", "A"].map((node, i) => ({
      client: 0,
      node,
      atMs: 100 * (i + 1),
      body: i % 3 === 0 ? { type: "write", value: i === 0 ? "red" : "blue" } : { type: "read" },
    })),
  },
  reference: { messagesPerRequest: 16, latencyMs: 40 },
};

export const register: Exercise = {
  task: () => [
    'Three to five nodes keep one value, a register. Clients send `{ type: "write", value }` and ' +
      '`{ type: "read" }` to any node, often several at once. Reply to a read with the value, at first `null`.',
    "Make the register linearizable: each request must seem to take effect at one instant before its reply. So once " +
      "a value has been written or read, no later read may return an older one. A write without a reply may take " +
      "effect at any later time, or never.",
    "A node that can reach a majority, itself included, must reply within a second. Any other node may stay silent. " +
      "Messages are lost, duplicated and delayed, links are cut, and clocks disagree. A node may crash even in the " +
      "middle of a handler, and keeps only its disk. Clients never repeat a request.",
  ],
  starter: `async function onRequest(request) {
  if (request.type === "write") {
    await ask({ type: "store", value: request.value }, 1);
    reply(request);
  } else {
    const answers = await ask({ type: "load" }, 1);
    reply(request, answers[0]);
  }
}

// Runs on each node that is asked, perhaps more than once.
function answer(question) {
  if (question.type === "load") return disk.get("value") ?? null;
  disk.set("value", question.value);
  return "stored";
}

// The rest repeats the earlier exercises, and can stay as it is.
const rounds = new Map();

// Asks all nodes, this one first, until \`needed\` of them have
// answered. Resolves to an array of their answers.
function ask(question, needed) {
  return new Promise((resolve) => {
    const id = Math.random().toString(36).slice(2, 8);
    rounds.set(id, { question, needed, resolve, answers: new Map() });
    const own = answer(question);
    onTimer(id);
    onMessage(me, { type: "answer", round: id, answer: own });
  });
}

function onTimer(id) {
  const { question, answers } = rounds.get(id);
  for (const peer of peers)
    if (!answers.has(peer)) send(peer, { ...question, round: id });
  setTimer(id, 100);
}

function onMessage(from, message) {
  const id = message.round;
  if (message.type !== "answer")
    return send(from, { type: "answer", round: id, answer: answer(message) });
  const round = rounds.get(id);
  if (!round) return;
  round.answers.set(from, message.answer);
  if (round.answers.size < round.needed) return;
  rounds.delete(id);
  clearTimer(id);
  round.resolve([...round.answers.values()]);
}
`,
  hint:
    "Any two majorities share a node. Store a timestamp with the value, and let a node keep only the newest. A write " +
    "first asks a majority for the highest timestamp, and adds 1; the unique `request.id` can break ties. And what " +
    "must a read do before it returns a value that so far only one node has?",
  lesson:
    "The usual solution is the ABD algorithm, in which a read writes its value back to a majority before it replies. " +
    "Overlapping quorums alone are not linearizable. The price is the one that CAP names: a minority cannot answer. " +
    "Reads and writes need no leader, but compare-and-set would need consensus.",
  judge: (judging) => judgeNodes(judging, problem),
};
