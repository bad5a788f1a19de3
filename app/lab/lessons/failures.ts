/** Lessons about failures: hints, repair, gossip, gray failures and lost disks. */

import type { Millis } from "../../../src/core/protocol/identifiers.ts";
import { nodeIdOf } from "../../../src/lab/worlds/simulated-world.ts";
import type { LabNode, LabWorld } from "../../../src/lab/worlds/world.ts";
import {
  type Lesson,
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
  labelsOf,
  quoted,
  repliersTo,
  byRead,
  get,
  put,
} from "./lesson.ts";

/** This key's owners are c, a and d, in that order. */
const KEY = "carts/ada";
const five = optionsWith({ nodes: nodesNamed(5) });

const hints: Lesson = {
  id: "hinted-handoff",
  title: "An owner is down",
  idea:
    "The three nodes that store a key are its owners. Sooner or later, a write arrives while one of them is " +
    "switched off.",
  takeaway:
    "When an owner is down, a stand-in stores the write as a hint, and delivers it when the owner returns. This is " +
    "hinted handoff.",
  options: five,
  before: [{ do: "crash", node: "c" }, wait(15_000)],
  key: KEY,
  panel: "hints",
  rounds: [
    round({
      question:
        "C, one of the key’s three owners, is down. A client writes with W = 3, so three nodes must confirm. Does " +
        "the write succeed?",
      choices: { yes: "Yes", no: "No" },
      action: "A client writes at B.",
      moves: [
        put("b", KEY, "two books", "none", { w: 3 }),
        watch(3_000, {
          when: halfway(({ role }) => role === "hint"),
          says: "The triangle is the copy that was meant for C. It goes to E instead.",
        }),
      ],
      observe: (world) => {
        const last = answers(world, KEY).at(-1);
        return {
          answer: last?.event.outcome === "ok" ? "yes" : "no",
          seen: `${labelsOf(repliersTo(last, world))} confirmed the write.`,
        };
      },
      why:
        "The next node in the key’s preference list stands in for C, which is called a sloppy quorum. It stores the " +
        "write apart from its own data, as a hint addressed to C.",
    }),
    round({
      question: "E holds a hint for C, and C starts again. What does E hold half a minute later?",
      choices: { none: "Nothing for this key", same: "The hint, as a spare copy" },
      action: "We start C, and wait.",
      moves: [
        { do: "restart", node: "c" },
        watch(30_000, {
          when: halfway(({ role }) => role === "handoff"),
          says: "E has heard from C again, and sends it the hint.",
        }),
      ],
      observe: (world) => {
        const left = hintsKept(world);
        const has = holdersOf(world, KEY).some(({ name }) => name === "c");
        return {
          answer: left === 0 ? "none" : "same",
          seen: `C ${has ? "has" : "does not have"} the cart, and the hint is ${left === 0 ? "gone" : "still there"}.`,
        };
      },
      why:
        "E delivers the hint, and deletes it only after C confirms that the write is on its disk. At every moment, " +
        "at least one of them has the write.",
    }),
  ],
  discuss: "A neighbour accepts your parcel. What must be written on it? What if the neighbour is away, too?",
  simplified:
    "The hint waits for seconds here. In practice it may wait for hours and the stand-in may restart, so hints are " +
    "stored on disk.",
  section: "4.6 Handling failures: hinted handoff",
  file: "src/core/handoff/hinted-handoff.ts",
};

const repair: Lesson = {
  id: "read-repair",
  title: "A bit flips",
  idea: "Disks are not perfect. Now and then, a stored value changes although nobody has written it.",
  takeaway:
    "A checksum exposes a corrupt copy, and a read repairs it from the others. Keys that nobody reads are compared " +
    "in the background, using Merkle trees.",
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
        "While D was off, one bit of its copy flipped. D starts, and a client reads with R = 3. What does the " +
        "client get?",
      choices: { right: "The correct value", wrong: "A corrupt value", error: "An error" },
      action: "We start D, and a client reads at A.",
      moves: [
        { do: "restart", node: "d" },
        pauseAfter(100, "D is running again, with its corrupt copy. Now the client reads at A."),
        { do: "get", node: "a", key: KEY, r: 3 },
        watch(5_000, {
          when: halfway(({ role }) => role === "repair"),
          says: "A sends D a good copy. This is read repair.",
        }),
      ],
      observe: (world) => {
        const last = answers(world, KEY).at(-1);
        const found = lastFound(world, KEY);
        const id = node(world, "d").id;
        const { damaged, record } = world.recordsOf(id, KEY as never);
        return {
          answer: last?.event.outcome !== "ok" ? "error" : found[0] === "two books" ? "right" : "wrong",
          seen:
            `The read returned ${quoted(found)}, and D’s copy is ` +
            `${damaged ? "still corrupt" : record === undefined ? "missing" : "repaired"}.`,
        };
      },
      why:
        "Every record is stored with a checksum. D’s record no longer matches its checksum, so the value comes from " +
        "the other copies, and D is sent a good one.",
    }),
  ],
  discuss: "Who repairs a key that nobody reads?",
  simplified:
    "Only one record is corrupt here. After losing many records, a node finds out which ones by comparing Merkle " +
    "trees (trees of hashes) with the other owners.",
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
  idea: "No node is in charge of the list of members, yet every node needs to know when a new one joins.",
  takeaway:
    "Nodes pass news on to a few others, which is called gossip. The number of rounds grows only with the logarithm " +
    "of the cluster’s size.",
  options: optionsWith({ nodes: nodesNamed(12), parameters: { partitions: 64 } }),
  before: [],
  key: KEY,
  panel: "beliefs",
  without: "owners",
  note: (each, world) => (each.name === "m" ? "new" : knowsNewcomer(each, world) ? "knows" : undefined),
  rounds: [
    round({
      question: "A thirteenth node, M, joins by contacting A. How long does it take until every node knows about M?",
      choices: {
        once: "No time: A tells all the others at once",
        seconds: "A few rounds: each node tells some others",
        minutes: "Twelve rounds: it travels around the ring",
      },
      action: "M joins. The moving dots carry the news from node to node.",
      moves: [
        { do: "join", name: "m", capacity: 1, zone: "zm", via: "a", light: false },
        {
          ...watch(
            1_000,
            { when: knownTo(1), says: "A is the first to know about M." },
            { when: knownTo(6), says: "Half of the nodes know, and each of them passes it on." },
          ),
          hopMs: 450,
        },
        wait(29_000),
      ],
      observe: (world) => {
        const joined = world.trace.find(({ event, label }) => event.what === "world" && label.includes("joins"))!;
        const id = node(world, "m").id;
        // The join is the only change of membership, so a node's first new view is the one that contains M.
        const heard = new Map<string, Millis>();
        for (const { node: by, event, at, number } of world.trace) {
          const isNews = number > joined.number && event.what === "note" && event.note === "view";
          if (isNews && by !== undefined && by !== id && !heard.has(by)) heard.set(by, at);
        }
        const all = knownTo(world.nodes.length - 1)(world);
        const last = Math.max(...[...heard.values()].map((at) => at - joined.at));
        const answer = !all || last > 30_000 ? "minutes" : last < 300 ? "once" : "seconds";
        const when = `The last node heard about M after ${(last / 1_000).toFixed(1)} seconds.`;
        return { answer, seen: all ? when : "Some nodes have not heard about M yet." };
      },
      why:
        "At first, the number of nodes that know roughly doubles in each round. Then it slows down, because most " +
        "messages reach nodes that know already, and the last few take longest.",
    }),
  ],
  discuss:
    "Act it out: in each round, everyone who knows tells one person at random. How many rounds does this room need?",
  simplified:
    "In the paper, a node gossips once a second. Tabring passes fresh news on sooner, so it spreads faster here.",
  section: "4.8.1 Ring membership",
  file: "src/core/membership/gossip.ts",
};

const gray: Lesson = {
  id: "gray-failure",
  title: "It only looks healthy",
  idea:
    "An overloaded node may still answer pings (“are you there?”) while it ignores real requests. This is called a " +
    "gray failure.",
  takeaway:
    "A node can look healthy and still be useless. A coordinator therefore asks another node as soon as a reply is " +
    "unusually late.",
  options: five,
  before: [put("a", KEY, "two books", "none", { w: 3 }), wait(1_000), { do: "gray", node: "d", byMs: undefined }],
  key: KEY,
  panel: "request",
  rounds: [
    round({
      question:
        "D answers pings, but not requests. A client reads at A, which waits for three replies (R = 3). What " +
        "happens?",
      choices: {
        never: "The read hangs, waiting for D",
        stand: "The read succeeds after a short delay",
        error: "The read fails with an error",
      },
      action: "A client reads at A.",
      moves: [
        { do: "get", node: "a", key: KEY, r: 3 },
        watch(6_000, {
          when: halfway(({ role }) => role === "fallback"),
          says: "D’s reply is later than usual, so A asks the next node.",
        }),
      ],
      observe: (world) => {
        const last = answers(world, KEY).at(-1);
        const asked = world.trace.findLast(({ event }) => event.what === "asked");
        const ms = last !== undefined && asked !== undefined && last.at >= asked.at ? last.at - asked.at : Infinity;
        const answer = last?.event.outcome === "ok" && ms < 6_000 ? "stand" : ms < 6_000 ? "error" : "never";
        if (ms === Infinity) return { answer, seen: "The read did not finish." };
        return { answer, seen: `The read ${answer === "stand" ? "succeeded" : "failed"} after ${Math.round(ms)} ms.` };
      },
      why:
        "D answers pings, so it is never marked as down. The coordinator, A, does not rely on that: when a reply " +
        "takes longer than usual, it asks the next node in the preference list.",
    }),
  ],
  discuss: "How long should a coordinator wait before it asks another node? What does asking too early cost?",
  simplified:
    "D answers no requests at all here. In practice such a node answers some of them late, and the same rule helps.",
  section: "4.6 Handling failures, which does not cover this case",
  file: "src/core/requests/get-coordinator.ts",
};

const amnesia: Lesson = {
  id: "amnesia",
  title: "A disk that was lost",
  idea:
    "A computer can lose its whole disk and start again. For a node in a browser, clearing the site’s data has the " +
    "same effect.",
  takeaway:
    "A node that has lost its disk returns as a new node, so its empty disk is never mistaken for “this key does " +
    "not exist”.",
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
        "C, an owner of the cart, has lost its disk. The same computer starts again as node X. What does a read at " +
        "X return?",
      choices: { nothing: "Nothing", value: "The cart with two books" },
      action: "A client reads at X.",
      moves: [
        get("x", KEY),
        watch(5_000, {
          when: halfway(({ key }) => key === KEY),
          says: "X has no copy, so it forwards the read to an owner.",
        }),
      ],
      observe: byRead(KEY, (found) => (found.length > 0 ? "value" : "nothing")),
      why:
        "A node’s identity is stored on its disk, so X is a new node that has to ask the owners. Under C’s " +
        "identity, its “not found” would count as an owner’s reply, and its write counters would repeat.",
    }),
  ],
  discuss: "What could go wrong if a node were restored from last week’s backup under its old identity?",
  simplified: "C stays in the list of members until an operator removes it.",
  section: "4.9 Adding and removing storage nodes, which does not cover this case",
  file: "src/browser/identity.ts",
};

export const lessons = [hints, repair, gossip, gray, amnesia];
