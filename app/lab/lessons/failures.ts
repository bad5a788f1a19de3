/** Lessons about failures: quorums, hints, repair, gossip, gray failures, lost disks, slow disks. */

import type { Millis } from "../../../src/core/protocol/identifiers.ts";
import { nodeIdOf } from "../../../src/lab/worlds/simulated-world.ts";
import type { LabNode, LabWorld } from "../../../src/lab/worlds/world.ts";
import {
  type Lesson,
  type Observation,
  answers,
  hintsKept,
  holdersOf,
  lastFound,
  node,
  nodesNamed,
  optionsWith,
  round,
  wait,
  watch,
  pauseAfter,
  halfway,
  type Move,
  byRead,
  get,
  put,
} from "./lesson.ts";

/** This key's owners are c, a and d, in that order. */
const KEY = "carts/ada";
const five = optionsWith({ nodes: nodesNamed(5) });
const strict = optionsWith({ nodes: nodesNamed(3) });

/** How long callers waited for each successful put. */
function putTimes(world: LabWorld): readonly Millis[] {
  return answers(world).flatMap(({ event, request, at }) => {
    const asked = world.trace.find((record) => record.request === request && record.event.what === "asked");
    const isPut = asked?.event.what === "asked" && asked.event.operation === "put";
    return event.outcome === "ok" && isPut ? [at - asked.at] : [];
  });
}

const quorums: Lesson = {
  id: "quorums",
  title: "Writing while cut off",
  idea:
    "A key has N copies. A write waits for W of them and a read for R. If R + W > N, a read finds the last write. " +
    "But a failed write is not undone.",
  options: strict,
  before: [
    put("a", KEY, "old", "none", { w: 3 }),
    wait(1_000),
    get("a", KEY),
    wait(500),
    { do: "cut", side: ["a"], other: ["b", "c"] },
    wait(500),
  ],
  key: KEY,
  panel: "request",
  rounds: [
    round({
      question:
        "A write waits for two of three copies (W = 2). a is cut off, and somebody writes “new” at " +
        "a. What is the answer?",
      choices: { ok: "It is written", failed: "It failed" },
      action: "We write at a, which no other node hears.",
      moves: [
        put("a", KEY, "new", "seen"),
        pauseAfter(100, "a has “new” on its disk, and is waiting for a second copy."),
        wait(7_900),
      ],
      observe: (world) => {
        const outcome = answers(world, KEY).at(-1)?.event.outcome ?? "none";
        return {
          answer: outcome === "ok" ? "ok" : "failed",
          seen: outcome === "quorum" ? "Too few nodes answered (no quorum)." : `The answer was: ${outcome}.`,
        };
      },
      why: "W = 2 needs two nodes to confirm the write, and only a could.",
    }),
    round({
      question: "The network heals, and somebody reads at b. What is found?",
      choices: { before: "old: the write had failed", after: "new", both: "Both" },
      action: "We heal the cut, wait, and read.",
      moves: [
        { do: "heal" },
        pauseAfter(30_000, "a is back, and has passed on what it had. Now b reads."),
        get("b", KEY),
        wait(1_000),
      ],
      observe: byRead(KEY, (found) => (found.length > 1 ? "both" : found[0] === "new" ? "after" : "before")),
      why:
        "“Failed” only means that too few nodes confirmed the write. But a has it on its disk, and passes it on " +
        "later. After a failed write, read the key or write it again.",
    }),
  ],
  discuss: "Your payment timed out. Have you paid?",
  simplified:
    "With more nodes on its side, a would have found stand-ins for the missing owners (a sloppy quorum), and the " +
    "write would have succeeded.",
  section: "4.5 Execution of get and put operations",
  file: "src/core/requests/put-coordinator.ts",
};

const hints: Lesson = {
  id: "hinted-handoff",
  title: "An owner is down",
  idea:
    "An owner is a node that should keep a key. When one is away, a stand-in keeps the write as a hint, and delivers " +
    "it when the owner is back.",
  options: five,
  before: [{ do: "crash", node: "c" }, wait(15_000)],
  key: KEY,
  panel: "hints",
  rounds: [
    round({
      question:
        "The first owner, c, is down. Somebody writes with W = 3, so three nodes must confirm. Does the write succeed?",
      choices: { yes: "Yes", no: "No: an owner is missing" },
      action: "We write at b.",
      moves: [
        put("b", KEY, "two books", "none", { w: 3 }),
        watch(3_000, {
          when: halfway(({ role }) => role === "hint"),
          says: "The triangle is the copy for c. It goes to e instead.",
        }),
      ],
      observe: (world) => {
        const last = answers(world, KEY).at(-1);
        const names = (last?.event.report?.answered ?? []).map(
          (id) => world.nodes.find((each) => each.id === id)?.name,
        );
        return {
          answer: last?.event.outcome === "ok" ? "yes" : "no",
          seen:
            `The answer was ${last?.event.outcome ?? "nothing"}, confirmed by ${names.join(", ")}. ` +
            `${hintsKept(world)} hint is kept.`,
        };
      },
      why:
        "This is a sloppy quorum: the next node along the ring stands in for c. It keeps the write apart from its " +
        "own records, with a note that it is for c.",
    }),
    round({
      question: "c starts again. How many hints are left after half a minute?",
      choices: { none: "None", same: "As many as before" },
      action: "We start c, and wait.",
      moves: [
        { do: "restart", node: "c" },
        watch(30_000, {
          when: halfway(({ role }) => role === "handoff"),
          says: "e hears c again, and sends it the hint.",
        }),
      ],
      observe: (world) => {
        const left = hintsKept(world);
        const has = holdersOf(world, KEY).some(({ name }) => name === "c");
        return {
          answer: left === 0 ? "none" : "same",
          seen: `${left} hints are left; c ${has ? "has" : "does not have"} the key on its disk.`,
        };
      },
      why:
        "The stand-in hears c again and delivers the hint. It deletes the hint only when c has confirmed that the " +
        "write is on its disk, so one of the two always has it.",
    }),
  ],
  discuss: "A neighbour accepts your parcel. What must be written on it? What if the neighbour is away, too?",
  simplified:
    "Here a hint waits for seconds. In practice it may wait for hours, and its keeper may crash meanwhile, so the " +
    "hint is kept on disk.",
  section: "4.6 Handling failures: hinted handoff",
  file: "src/core/handoff/hinted-handoff.ts",
};

const repair: Lesson = {
  id: "read-repair",
  title: "A bit flips",
  idea:
    "Copies can come to differ. A read notices this and repairs them. Copies that nobody reads are compared by " +
    "Merkle trees, which are trees of checksums.",
  options: five,
  before: [
    put("a", KEY, "two books", "none", { w: 3 }),
    wait(1_000),
    { do: "crash", node: "d" },
    wait(1_000),
    { do: "flip-bit", node: "d", key: KEY },
  ],
  key: KEY,
  panel: "key",
  rounds: [
    round({
      question:
        "One bit of d’s copy has flipped while d was off. d starts, and a read waits for three answers " +
        "(R = 3). What does the reader get?",
      choices: { right: "The right value", wrong: "The wrong value", error: "An error" },
      action: "We start d, and read at a.",
      moves: [
        { do: "restart", node: "d" },
        pauseAfter(100, "d runs again, with its damaged copy. Now a reads."),
        { do: "get", node: "a", key: KEY, r: 3 },
        watch(5_000, { when: halfway(({ role }) => role === "repair"), says: "a sends d a sound copy (read repair)." }),
      ],
      observe: (world) => {
        const last = answers(world, KEY).at(-1);
        const found = lastFound(world, KEY);
        const id = node(world, "d").id;
        const { damaged, record } = world.recordsOf(id, KEY as never);
        return {
          answer: last?.event.outcome !== "ok" ? "error" : found[0] === "two books" ? "right" : "wrong",
          seen:
            `The reader got ${found.join(" and ") || "nothing"}. The record of d is ` +
            `${damaged ? "still damaged" : record === undefined ? "missing" : "sound again"}.`,
        };
      },
      why:
        "Each record has a checksum, a number computed from its content. A record that does not match its checksum " +
        "does not count as an answer, but the other copies do. Then d gets the record again.",
    }),
  ],
  discuss: "Who repairs a key that nobody reads?",
  simplified:
    "Here one bit of one record is wrong. After the loss of a whole disk, the repair takes longer: it compares trees " +
    "with each neighbour.",
  section: "4.7 Handling permanent failures: replica synchronization",
  file: "src/core/requests/get-coordinator.ts",
};

function knowsNewcomer({ id }: LabNode, world: LabWorld): boolean {
  const newcomer = nodeIdOf("m");
  return id !== newcomer && world.viewOf(id)?.view?.members.some((member) => member.node === newcomer) === true;
}
const knownTo = (nodes: number) => (world: LabWorld) =>
  world.nodes.filter((each) => knowsNewcomer(each, world)).length >= nodes;

const gossip: Lesson = {
  id: "gossip",
  title: "How news spreads",
  idea:
    "No node is in charge of the list of members. Every second, each node tells another one what it " +
    "knows: this is gossip.",
  options: optionsWith({ nodes: nodesNamed(12), parameters: { partitions: 64 } }),
  before: [],
  key: KEY,
  panel: "beliefs",
  without: "owners",
  note: (each, world) => (each.name === "m" ? "new" : knowsNewcomer(each, world) ? "knows" : undefined),
  rounds: [
    round({
      question: "A thirteenth node joins at a. How long until all thirteen know about it?",
      choices: {
        once: "At once: a tells all of them",
        seconds: "In a second or so: each tells a few others",
        minutes: "Minutes: a dozen rounds, one node each",
      },
      action: "m joins. The dots carry news from node to node.",
      moves: [
        { do: "join", name: "m", capacity: 1, zone: "zm", via: "a", light: false },
        {
          ...watch(
            1_000,
            { when: knownTo(1), says: "The first node has heard of m." },
            { when: knownTo(6), says: "Half of them know, and each passes it on." },
          ),
          hopMs: 450,
        },
        wait(29_000),
      ],
      observe: (world) => {
        const joined = world.trace.find(({ event, label }) => event.what === "world" && label.includes("joins"))!;
        const id = node(world, "m").id;
        const heard = new Map<string, Millis>();
        for (const { node: by, event, at } of world.trace)
          if (by !== undefined && event.what === "received" && event.kind === "gossip-news" && !heard.has(by))
            heard.set(by, at);
        const all = world.nodes.every(
          (each) =>
            each.id === id || world.viewOf(each.id)?.view?.members.some((member) => member.node === id) === true,
        );
        const last = Math.max(...[...heard.values()].map((at) => at - joined.at));
        const answer = !all || last > 30_000 ? "minutes" : last < 300 ? "once" : "seconds";
        const when = `The last node heard the first news ${(last / 1_000).toFixed(1)} s after the join.`;
        return { answer, seen: all ? `All know about it. ${when}` : "Not all know about it yet." };
      },
      why:
        "Every node that has the news passes it on, so the number of informed nodes at least doubles each " +
        "round. Thirteen nodes need about four rounds, a thousand about ten. In the paper a round takes a " +
        "second; here fresh news is passed on sooner.",
    }),
  ],
  discuss: "Act it out: in each round, everyone who knows tells one person at random. How many rounds does this room need?",
  simplified:
    "Here nodes gossip about the whole list. With many thousands of members they would have to send it in pieces.",
  section: "4.8.1 Ring membership",
  file: "src/core/membership/gossip.ts",
};

const gray: Lesson = {
  id: "gray-failure",
  title: "It only looks healthy",
  idea:
    "An overloaded node may still answer pings (“are you there?”) and nothing else. Whoever waits for it " +
    "is as slow as it is.",
  options: five,
  before: [put("a", KEY, "two books", "none", { w: 3 }), wait(1_000), { do: "gray", node: "d", byMs: undefined }],
  key: KEY,
  panel: "request",
  rounds: [
    round({
      question:
        "d still answers pings, but no longer answers requests. A read at a waits for three (R = 3). When " +
        "does the answer come?",
      choices: {
        never: "Never: d does not answer",
        stand: "Soon: another node is asked in d’s place",
        error: "At once, as an error",
      },
      action: "We read at a.",
      moves: [
        { do: "get", node: "a", key: KEY, r: 3 },
        watch(6_000, {
          when: halfway(({ role }) => role === "fallback"),
          says: "a has been waiting for d longer than usual, so it asks the next node.",
        }),
      ],
      observe: (world) => {
        const last = answers(world, KEY).at(-1);
        const asked = world.trace.findLast(({ event }) => event.what === "asked");
        const ms = last !== undefined && asked !== undefined && last.at >= asked.at ? last.at - asked.at : Infinity;
        const answer = last?.event.outcome === "ok" && ms < 6_000 ? "stand" : ms < 6_000 ? "error" : "never";
        if (ms === Infinity) return { answer, seen: "No answer came." };
        return { answer, seen: `The answer (${last?.event.outcome ?? ""}) came after ${Math.round(ms)} ms.` };
      },
      why:
        "A node that answers pings does not count as down. So the coordinator, the node that handles the request, " +
        "does not wait until it does: when a reply takes longer than usual, it asks the next node along the ring.",
    }),
  ],
  discuss: "How long should a coordinator wait before it asks another node? What does asking too early cost?",
  simplified:
    "Here d answers no request at all. In practice such a node answers some of them late, and the same rule helps.",
  section: "4.6; and what the paper leaves out",
  file: "src/core/requests/get-coordinator.ts",
};

const amnesia: Lesson = {
  id: "amnesia",
  title: "A disk that was lost",
  idea: "A node that has lost its disk must not answer “there is nothing”. It returns as a new node.",
  options: five,
  before: [
    put("a", KEY, "two books", "none", { w: 3 }),
    wait(1_000),
    { do: "wipe", node: "c", successor: "x" },
    wait(2_000),
  ],
  key: KEY,
  panel: "key",
  rounds: [
    round({
      question:
        "Somebody clears the browser data of c, the first owner. On that computer a new node, x, starts. Somebody " +
        "reads at x. What is found?",
      choices: { nothing: "Nothing: its disk is empty", value: "The two books" },
      action: "We read at x.",
      moves: [
        get("x", KEY),
        watch(5_000, {
          when: halfway(({ key }) => key === KEY),
          says: "x has no copy, so it asks a node that has one.",
        }),
      ],
      observe: (world) => {
        const found = lastFound(world, KEY);
        const lastAnswer = answers(world, KEY).at(-1);
        const isFound = lastAnswer?.event.outcome === "ok" && lastAnswer.event.values.length > 0;
        if (!isFound) return { answer: "nothing", seen: "The read found nothing." };
        return { answer: "value", seen: `The read found ${found.join(" and ")}.` };
      },
      why:
        "A node’s identity is stored on its disk. With an empty disk it is a new node: it owns nothing yet, and asks " +
        "the nodes that have the key. Under the old identity, its “nothing” would count as an answer, and its " +
        "counters would start again.",
    }),
  ],
  discuss: "What could go wrong if a node were restored from last week’s backup under its old identity?",
  simplified: "The old c is still in the list of members: somebody has to remove it.",
  section: "4.9; and what the paper leaves out",
  file: "src/browser/identity.ts",
};

/** Whether the callers of the last twenty puts noticed the slow disk. */
function lastTwentyPuts(world: LabWorld): Observation<"little" | "much"> {
  const spans = putTimes(world)
    .slice(-20)
    .sort((a, b) => a - b);
  const [median, worst] = [spans[Math.floor(spans.length / 2)] ?? 0, spans.at(-1) ?? 0];
  return {
    answer: median < 200 ? "little" : "much",
    seen: `Half of the callers waited less than ${Math.round(median)} ms, the slowest ${Math.round(worst)} ms.`,
    figure: { of: "waits", ms: putTimes(world) },
  };
}

/** The first write is shown slowly, and the others at full speed. */
function twentyPuts(prefix: string, w: number, everyMs: Millis, says: string): readonly Move[] {
  return Array.from({ length: 20 }, (_, i): Move[] => [
    put("a", KEY, `${prefix}${i}`, "own", { w }),
    ...(i === 0 ? [pauseAfter(200, says), wait(everyMs - 200)] : [{ ...watch(everyMs), hopMs: 0 }]),
  ]).flat();
}

const durability: Lesson = {
  id: "durability",
  title: "One slow disk",
  idea: "A higher W is safer but slower: a write waits for the slowest of the W copies that confirm it.",
  options: strict,
  before: [{ do: "disk-slow", node: "c", factor: 400 }, wait(500)],
  key: KEY,
  panel: "request",
  rounds: [
    round({
      question:
        "Three nodes, and no other to stand in. The disk of c is 400 times slower than usual. How much longer do " +
        "writes take that wait for two copies (W = 2)?",
      choices: { little: "Hardly", much: "They all wait for c" },
      action: "Twenty writes with W = 2.",
      moves: twentyPuts("", 2, 400, "a and b have the first write, while c is still busy. Nineteen more follow."),
      observe: lastTwentyPuts,
      why: "Two of three confirmations are enough, and the two fast nodes answer first.",
    }),
    round({
      question: "And if they wait for all three copies (W = 3)?",
      choices: { little: "Hardly", much: "They all wait for c" },
      action: "Twenty writes with W = 3.",
      moves: twentyPuts("more ", 3, 1_500, "a and b have it, but this time a is waiting for c."),
      observe: lastTwentyPuts,
      why:
        "All three must have it on disk, so each write is as slow as the slowest of them. With more " +
        "nodes, a stand-in " +
        "would soon replace c. Because a few slow requests are easily hidden in an average, Amazon looks at the " +
        "99.9th percentile: the time that all but one of a thousand requests meet.",
    }),
  ],
  discuss: "For which data would you accept slower writes in return for W = 3?",
  simplified: "Twenty writes are too few for a measurement; npm run paper:durability makes thousands.",
  section: "6.1 Balancing performance and durability",
  file: "src/core/requests/put-coordinator.ts",
};

export const lessons = [quorums, hints, repair, gossip, gray, amnesia, durability];
