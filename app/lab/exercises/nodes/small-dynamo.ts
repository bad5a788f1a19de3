/** The exercise on a store that is always writable, with vector clocks and hinted handoff (Dynamo, 4.4 and 4.6). */

import * as v from "valibot";
import type { Prng } from "../../../../src/base/prng.ts";
import type { Exercise } from "../exercise.ts";
import { quote } from "../sandbox/solution.ts";
import { judgeNodes } from "./judge.ts";
import type { Observed, Outage, PlannedRequest, Problem, Slowdown, Violation, Workload } from "./problem.ts";
import { type KeyAccess, foundSchema, latestFound, wrongSiblings } from "./siblings.ts";

const NODES = ["A", "B", "C", "D", "E"];
const OWNERS = new Map([
  ["ada", ["A", "B", "C"]],
  ["ben", ["C", "D", "E"]],
  ["cleo", ["E", "A", "B"]],
]);
/** The checker searches disks for these, so none is likely to occur in a student's own data. */
const VALUES = "Dune Emma Ulysses Walden Beloved Hamlet Matilda Rebecca Solaris Ivanhoe Dracula Momo".split(" ");

function ownersOf(key: unknown): readonly string[] {
  const owners = OWNERS.get(key as string);
  if (owners === undefined) throw new TypeError(`owners needs the key of a request, but got ${quote(key ?? null)}`);
  return owners;
}

/** Two clients edit one version at once, and a third merges their siblings, whose clocks overlap. */
function conflict(random: Prng, nodes: readonly string[]): Workload<KeyAccess> {
  const key = random.pick([...OWNERS.keys()])!;
  const values = random.shuffled(VALUES);
  const [first, second, third] = random.shuffled(nodes) as [string, string, string];
  const rounds = [[first], random.shuffled([first, second]), [third]];
  const requests = rounds.flatMap((writers, round) =>
    writers.flatMap((node, turn): PlannedRequest<KeyAccess>[] => {
      const [client, atMs] = [nodes.indexOf(node), 10 + 300 * round];
      const put = {
        client,
        node,
        atMs: atMs + 25 + 15 * turn,
        body: { type: "put", key, value: values.pop()! },
      } as const;
      return round === 0 ? [put] : [{ client, node, atMs, body: { type: "get", key } }, put];
    }),
  );
  return random.chance(0.3) ? { requests } : { requests, faults: [] };
}

/** Clients read and write a key or two, in turn or at once, while the nodes are partitioned in one way and another. */
function partitioned(random: Prng, nodes: readonly string[], size: number): Workload<KeyAccess> {
  const keys = random.shuffled([...OWNERS.keys()]).slice(0, random.pick([1, 1, 2]));
  const requests: PlannedRequest<KeyAccess>[] = [];
  const outages: (Outage | Slowdown)[] = [];
  // Few writers make long chains of versions, and many make siblings.
  const writers = random.shuffled(nodes).slice(0, random.pick([2, 3, 3, 5]));
  let atMs = 10;
  for (const value of random.shuffled(VALUES).slice(0, size + 1)) {
    const [node, key] = [random.pick(writers)!, random.pick(keys)!];
    const client = nodes.indexOf(node);
    if (requests.length > 0 && random.chance(0.6)) requests.push({ client, node, atMs, body: { type: "get", key } });
    requests.push({ client, node, atMs, body: { type: "put", key, value } });
    const trouble = random.pick(["cut", "cut", "cut", "slow", "slow", "none", "none", "none", "none"]);
    if (trouble === "cut") {
      const peers = random.shuffled(nodes.filter((other) => other !== node));
      const side = [node, ...peers.splice(0, random.below(4))];
      const links = side.flatMap((one) => peers.map((other) => [one, other] as const));
      outages.push({ kind: "cut", links, atMs: atMs - 1, forMs: random.pick([5, 60, 150, 300, 300, 1_500])! });
      if (random.chance(0.3)) outages.push({ kind: "crash", node, atMs: atMs + 25, forMs: 3 });
    } else if (trouble === "slow") {
      const [to, delayMs] = [random.pick(ownersOf(key))!, random.pick([60, 150, 400])!];
      const [from, target] = random.shuffled([node, to]) as [string, string];
      if (to !== node) outages.push({ kind: "slow", from, to: target, atMs, forMs: 35, delayMs });
    }
    atMs += random.pick([2, 15, 50, 50, 130])!;
  }
  return random.chance(0.5) ? { requests, outages } : { requests, outages, faults: [] };
}

function putAt(node: string, atMs: number, value: number, key = "ada"): PlannedRequest<KeyAccess> {
  return { client: NODES.indexOf(node), node, atMs, body: { type: "put", key, value: VALUES[value]! } };
}

function cutOff(node: string, atMs: number, forMs: number): Outage {
  return { kind: "cut", links: NODES.filter((other) => other !== node).map((other) => [node, other]), atMs, forMs };
}

const CLASSICS: readonly Workload<KeyAccess>[] = [
  // Five siblings.
  { requests: NODES.map((node, i) => putAt(node, 10, i)) },
  // An owner crashes while it stores a value, or the coordinator between the steps of a put.
  { requests: [putAt("A", 10, 0)], fragile: "B" },
  { requests: [putAt("A", 10, 0), putAt("A", 60, 1)], fragile: "A" },
  // One node holds hints for all keys.
  ...["A", "C"].map((node) => ({
    requests: [...OWNERS.keys()].map((key, i) => putAt(node, 10, i, key)),
    outages: [cutOff(node, 0, 100)],
  })),
  // A hint must outlast a long partition.
  { requests: [putAt("D", 10, 0)], outages: [cutOff("D", 0, 20_000)] },
  // The confirmation of one put arrives after the next put, whose own messages were lost.
  ...["A", "D"].map((node) => ({ requests: [putAt(node, 10, 0), putAt(node, 15, 1)], outages: [cutOff(node, 14, 3)] })),
];

const isOwner = ({ node, body }: { node: string; body: KeyAccess }): boolean => ownersOf(body.key).includes(node);

const label = (body: KeyAccess): string => (body.type === "get" ? `get ${body.key}` : `put ${body.key}: ${body.value}`);

function unansweredRequest({ ended }: Observed<KeyAccess>): Violation<KeyAccess> | undefined {
  if (ended.gaveUp !== "timeout") return undefined;
  const says = `${ended.node} did not reply to “${label(ended.body)}” within a second, but must do so even alone.`;
  return { promise: "a reply", says, about: [ended] };
}

const problem: Problem<KeyAccess> = {
  nodeCounts: [NODES.length],
  globals: () => ({ owners: ownersOf }),
  faults: ["loss", "duplicate", "delay", "cut", "crash", "torn"],
  timeoutMs: 1_000,
  settleMs: 3_000,
  workload: (random, nodes, size) => (random.chance(0.12) ? conflict(random, nodes) : partitioned(random, nodes, size)),
  classics: CLASSICS.map((workload) => ({ nodeCount: NODES.length, workload })),
  prepare({ node, body }, earlier) {
    const found = body.type === "put" ? latestFound(earlier, node, body.key) : undefined;
    return found === undefined ? body : { ...body, context: found.context };
  },
  finalRequests(nodes, sent) {
    const keys = [...new Set(sent.map(({ body }) => body.key))];
    const gets = keys.flatMap((key) => nodes.map((node) => ({ node, body: { type: "get", key } as const })));
    // The owners come last, because cutting them off ends the calm on which the other nodes may rely.
    return [...gets.filter((get) => !isOwner(get)), ...gets.filter(isOwner).map((get) => ({ ...get, isAlone: true }))];
  },
  expected: ({ type }) =>
    type === "get"
      ? { schema: foundSchema, words: "{ values, context }, where values is an array of the values that were put" }
      : { schema: v.unknown(), words: "anything" },
  label,
  check: (observed) => wrongSiblings(observed, isOwner(observed.ended)) ?? unansweredRequest(observed),
  benchmark: {
    nodeCount: NODES.length,
    requests: NODES.flatMap((node, client) => [
      { client, node, atMs: 100 * (client + 1), body: { type: "get", key: "ada" } },
      { client, node, atMs: 100 * (client + 1), body: { type: "put", key: "ada", value: VALUES[client]! } },
    ]),
  },
  reference: { messagesPerRequest: 3.3, latencyMs: 4 },
};

export const smallDynamo: Exercise = {
  task: () => [
    "Five nodes store keys, and `owners(key)` lists the three owners of a key. Each node has one client. Reply to " +
      'its `{ type: "get", key }` with `{ values, context }`, where the context is any JSON. The client returns its ' +
      'latest context for the key, if it has one, in `{ type: "put", key, value, context }`.',
    "A put replaces the values that came with its context, and may replace the same client’s earlier puts. All other " +
      "values stay beside it, as siblings. A get may be out of date, but never returns a value together with the one " +
      "that replaced it.",
    "Reply to every request within a second, even when cut off from all owners. Messages are lost, duplicated and " +
      "delayed, and clocks disagree. A node may crash even in the middle of a handler, and keeps only its disk.",
    "Three seconds after the last fault, a get at any node must return exactly the values that were not replaced. " +
      "Each owner must return them even if it is then cut off, and no other node’s disk may still hold a value of " +
      "that key. A put without a reply may or may not count.",
  ],
  starter: `const stored = (key) => disk.get("key " + key) ?? [];

// A version is { value }. Which ones should an owner keep?
function store(key, version) {
  disk.set("key " + key, [version]);
}

function put(request) {
  const { key, value } = request;
  const version = { value };
  for (const owner of owners(key)) {
    if (owner === me) store(key, version);
    else send(owner, { type: "store", key, version });
  }
  reply(request);
}

function finishGet(id, versions) {
  if (!gets.delete(id)) return;
  const values = versions.map((version) => version.value);
  reply(id, { values, context: {} });
}

// The ids of the gets that wait for an owner.
const gets = new Set();

function onRequest(request) {
  if (request.type === "put") return put(request);
  const { id, key } = request;
  gets.add(id);
  if (owners(key).includes(me)) return finishGet(id, stored(key));
  for (const owner of owners(key)) send(owner, { type: "load", id, key });
  setTimer(id, 100);
}

function onMessage(from, { type, id, key, version, versions }) {
  if (type === "store") store(key, version);
  if (type === "load") send(from, { type: "loaded", id, versions: stored(key) });
  if (type === "loaded") finishGet(id, versions);
}

function onTimer(name) {
  // No owner has answered a get.
  finishGet(name, []);
}
`,
  hint:
    "Give each version a vector clock (also called a version vector): the put’s context, with this node’s entry set " +
    "to a counter that it keeps on its disk. An owner keeps each version whose clock no other one includes, and a " +
    "get’s context is the maximum of their clocks. Before you reply to a put, save a hint on the disk for each other " +
    "owner. Send it again, also after a restart, until that owner confirms it, and then delete it.",
  lesson:
    "The usual solution is Dynamo with R = W = 1. It is always available and only eventually consistent, which is " +
    "the opposite choice to the register’s. With several clients at one node, plain vector clocks would take their " +
    "concurrent puts for one after the other, and lose the first. Tabring and Riak add dots for that reason.",
  judge: (judging) => judgeNodes(judging, problem),
};
