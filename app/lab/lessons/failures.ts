/** Lessons about failure and repair: hinted handoff, read repair, anti-entropy with Merkle trees, and gossip. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { newsSpread } from "../model/views/gossip-spread.ts";
import { treeDescent } from "../model/views/tree-descent.ts";
import type { Flight, LabWorld } from "../model/worlds/world.ts";
import { count } from "../../shared/words.ts";
import { spanWords } from "../lab-words.ts";
import { disksOf } from "../subjects/disks.ts";
import { latestRequest } from "../subjects/latest-request.ts";
import { spread } from "../subjects/spread.ts";
import { treesOf } from "../subjects/trees.ts";
import {
  type Lesson,
  type Move,
  type Stop,
  answers,
  halfway,
  hintsKept,
  holdersOf,
  labelsOf,
  lastFound,
  node,
  nodesNamed,
  optionsWith,
  pauseAfter,
  put,
  quoted,
  repliersTo,
  round,
  wait,
  watch,
} from "./lesson.ts";

/** This key's owners are c, a and d, in that order. */
const KEY = "carts/ada";
const five = optionsWith({ nodes: nodesNamed(5) });

const hints: Lesson = {
  id: "hinted-handoff",
  title: "Hinted handoff",
  idea:
    "The three nodes that store a key are its owners. Sooner or later, a write arrives while one of them has " +
    "crashed.",
  takeaway:
    "When an owner is down, a fallback stores the write as a hint, and delivers it when the owner restarts. This is " +
    "hinted handoff.",
  options: five,
  before: [{ do: "crash", node: "c" }, wait(15_000)],
  key: KEY,
  subject: disksOf("c", "a", "d", "e", "b"),
  panel: "hints",
  rounds: [
    round({
      question:
        "C, one of the key’s three owners, has crashed. A client writes with W = 3, so three nodes must confirm. " +
        "Does the write succeed?",
      choices: { yes: "Yes", no: "No" },
      action: "A client writes at A.",
      moves: [
        put("a", KEY, "two books", "none", { w: 3 }),
        watch(3_000, {
          when: halfway(({ role }) => role === "hint"),
          says: "The copy that was meant for C goes to E instead.",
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
        "The next node in the key’s preference list acts as a fallback for C, which makes this a sloppy quorum. It " +
        "stores the write apart from its own data, as a hint addressed to C.",
    }),
    round({
      question: "E holds a hint for C, and C restarts. What does E hold half a minute later?",
      choices: { none: "Nothing for this key", same: "The hint, as a spare copy" },
      action: "We restart C, and wait.",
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
    "The hint waits for seconds here. In practice it may wait for hours and the fallback may restart, so hints are " +
    "stored on disk.",
  section: "4.6 Handling failures: hinted handoff",
  file: "src/core/dynamo/handoff/hinted-handoff.ts",
};

const repair: Lesson = {
  id: "read-repair",
  title: "Read repair",
  idea: "A copy can go wrong in two ways: a disk corrupts it, or it misses a write. A read sees several copies.",
  takeaway:
    "A checksum exposes a corrupt copy, and vector clocks expose a stale one. The read’s coordinator repairs both " +
    "from the other copies. Keys that nobody reads are left to anti-entropy.",
  options: five,
  before: [
    put("a", KEY, "two books", "none", { w: 3 }),
    wait(1_000),
    { do: "crash", node: "d" },
    wait(1_000),
    { do: "flip-bit", node: "d", key: KEY },
  ],
  key: KEY,
  subject: disksOf("c", "a", "d", "e"),
  panel: "key",
  rounds: [
    round({
      question:
        "While D was down, one bit of its copy flipped. D restarts, and a client reads with R = 3. What does the " +
        "client get?",
      choices: { right: "The correct value", wrong: "A corrupt value", error: "An error" },
      action: "We restart D, and a client reads at A.",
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
        const { damaged, record } = world.recordsOf(id, KEY as Key);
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
    round({
      setup: [
        { do: "crash", node: "d" },
        wait(15_000),
        put("a", KEY, "three books", "seen", { w: 3 }),
        wait(1_000),
        { do: "crash", node: "e" },
        wait(15_000),
      ],
      question:
        "D missed a write, and the fallback with its hint has crashed. D restarts, and a client reads with R = 3. " +
        "When is D’s stale copy replaced?",
      choices: {
        before: "Before the client gets its answer",
        after: "Just after the client gets its answer",
        later: "When E restarts",
      },
      action: "We restart D, and a client reads at A.",
      moves: [
        { do: "restart", node: "d" },
        wait(100),
        { do: "get", node: "a", key: KEY, r: 3 },
        watch(
          1_000,
          {
            when: (world) => halfway(({ role, from }) => role === "reply" && from === node(world, "d").id)(world),
            says: "D replies with its stale version, and C with the same one as A.",
          },
          { when: halfway(({ role }) => role === "repair"), says: "The client has its answer. A now repairs D." },
        ),
      ],
      observe: (world) => {
        const answeredAt = answers(world, KEY).at(-1)!.at;
        const { id } = node(world, "d");
        const stored = world.trace.findLast((record) => record.node === id && record.event.what === "stored")!;
        const returned = `The read returned ${quoted(lastFound(world, KEY))}`;
        if (stored.at < latestRequest(world)!.at)
          return { answer: "later", seen: `${returned}, and D is still stale.` };
        const ms = stored.at - answeredAt;
        const when = `${spanWords(Math.abs(ms))} ${ms > 0 ? "later" : "earlier"}`;
        return { answer: ms > 0 ? "after" : "before", seen: `${returned}, and D stored that ${when}.` };
      },
      why:
        "The vector clocks show that D’s version is an ancestor of the others. A answers with the newest version " +
        "first, so read repair adds nothing to the client’s wait.",
    }),
  ],
  discuss: "Who repairs a key that nobody reads?",
  simplified:
    "The paper’s read repair is for stale copies only. The client reads right after D restarts, because D would " +
    "otherwise catch up by itself within seconds.",
  section: "5 Implementation",
  file: "src/core/dynamo/requests/get-coordinator.ts",
};

const KEYS = 500;
const CHANGED = "carts/7" as Key;
const descentIn = (world: LabWorld) =>
  treeDescent(world, node(world, "a").id, node(world, "b").id, CHANGED, latestRequest(world)!.at);

/** Waits, with the messages of A's comparison in slow motion. */
const watchTrees = (forMs: number, ...stops: Stop[]): Move => ({
  ...watch(forMs, ...stops),
  follows: ({ kind }) => /^(tree|leaf|fetch)-|^replica-put$/.test(kind),
});
const hasReached = (level: number) => (world: LabWorld) =>
  world.flightsUnderWay.some(isOfTrees) && descentIn(world).levels[level]![0]!.verdict !== undefined;
const isOfTrees = ({ kind }: Flight): boolean => /^(tree|leaf)-/.test(kind);

function hashesSent(world: LabWorld) {
  const { hashesSent: hashes, recordsSent, keys } = descentIn(world);
  const sent = `${count(hashes, "hash", "hashes")} and ${count(recordsSent, "record")}`;
  const answer = hashes === 1 ? "one" : hashes < 100 ? "dozens" : hashes < 400 ? "half" : "all";
  return { answer, seen: `For ${keys} keys, A and B sent ${sent}.` } as const;
}
const HASHES = { one: "One", dozens: "About 30", half: `About ${KEYS / 2}`, all: `About ${KEYS}` };

const merkleTrees: Lesson = {
  id: "merkle-trees",
  title: "Anti-entropy with Merkle trees",
  idea:
    "Owners also compare their copies in the background, which is called anti-entropy. Each keeps a Merkle tree: a " +
    "leaf is the hash of a few keys and their versions, and every other hash covers its eight children.",
  takeaway:
    "A comparison descends only where hashes differ, so its cost grows with the differences and only with the " +
    "logarithm of the keys. Anti-entropy repairs keys that nobody reads, which makes the copies eventually consistent.",
  // With one partition, each node has one tree. Placement 3 would give that partition only one owner.
  options: optionsWith({
    nodes: nodesNamed(2),
    parameters: { n: 2, r: 1, partitions: 1, placement: 2, tokensPerNode: 1 },
  }),
  before: [
    ...Array.from({ length: KEYS }, (_, i) => [
      put("a", `carts/${i + 1}`, "1 book", "none"),
      ...(i % 50 === 49 ? [wait(200)] : []),
    ]).flat(),
    wait(5_000),
  ],
  key: CHANGED,
  subject: treesOf("a", "b"),
  panel: "messages",
  rounds: [
    round({
      question:
        `A and B have the same ${KEYS} keys, but cannot know that. Each colour is a hash of everything below it. How ` +
        "many hashes must they send to be sure?",
      choices: HASHES,
      action: "We wait until A begins its next comparison with B.",
      moves: [
        watchTrees(3_000, {
          when: (world) => halfway(({ kind, from }) => kind === "tree-request" && from === node(world, "a").id)(world),
          says: "A sends the hash at the root of its tree.",
        }),
      ],
      observe: hashesSent,
      why: "The root covers every key, so equal roots mean equal copies of any size, unless hashes collide.",
    }),
    round({
      // A crashes before it stores a hint, and loses its log of recent writes, so only the trees can find this write.
      setup: [
        { do: "cut", side: ["a"], other: ["b"] },
        put("a", CHANGED, "2 books", "own", { w: 1 }),
        wait(50),
        { do: "crash", node: "a" },
        wait(50),
        { do: "restart", node: "a" },
        wait(500),
      ],
      question:
        `In a network partition, one write reached only A, and left no hint. After healing, how many hashes must A ` +
        `and B send to find that key among ${KEYS}?`,
      choices: HASHES,
      action: "We heal the network, and wait for A’s next comparison.",
      moves: [
        { do: "heal" },
        watchTrees(
          7_000,
          {
            when: hasReached(1),
            says: "The roots differ, so B has sent its 8 children. The 7 equal ones are skipped.",
          },
          { when: hasReached(3), says: "Two levels down, one leaf differs. B lists the hashes of its keys." },
          {
            when: halfway(({ kind }) => kind === "replica-put"),
            says: "A has fetched B’s record and found it stale, so it sends its own.",
          },
        ),
      ],
      observe: hashesSent,
      why:
        "A write changes only the hashes on the path from its leaf to the root. Each of the three levels costs one " +
        "hash from A and eight from B, and the leaf one for each of its keys.",
    }),
  ],
  discuss: "How many levels does a tree over a billion keys need? What if every key differs?",
  simplified:
    "The ring has one partition here; nodes keep a tree for each. Tabring’s trees always have 512 leaves, and a " +
    "parent is the sum of its children. Usually, a hint or a log of recent writes repairs a copy first.",
  section: "4.7 Handling permanent failures: replica synchronization",
  file: "src/core/dynamo/repair/tree-exchange.ts",
};

const knownTo = (nodes: number) => (world: LabWorld) => (newsSpread(world.trace)?.heard.length ?? 0) >= nodes;

const gossip: Lesson = {
  id: "gossip",
  title: "Gossip",
  idea: "No node is in charge of the cluster’s members and settings, yet every node needs to know when they change.",
  takeaway:
    "Nodes pass news on to a few others, which is called gossip. The number of rounds grows only with the logarithm " +
    "of the cluster’s size.",
  options: optionsWith({ nodes: nodesNamed(12), parameters: { partitions: 64 } }),
  before: [],
  key: KEY,
  subject: spread,
  panel: "beliefs",
  without: "owners",
  rounds: [
    round({
      question: "An operator changes a setting at A. How does the news reach the other eleven nodes?",
      choices: {
        once: "In one round: A tells them all",
        seconds: "In a few rounds: each tells some others",
        minutes: "In eleven rounds: one after another",
      },
      action: "The operator changes the setting. Each dot carries the news to another node.",
      // A join would be a poor example, because the newcomer connects to every node and so tells many of them itself.
      moves: [
        { do: "bucket", node: "a", bucket: "carts", policy: "last-write-wins" },
        {
          ...watch(
            3_000,
            {
              when: knownTo(4),
              says: "The first three nodes have heard it from A. Each of them now calls three others at random.",
            },
            {
              when: knownTo(9),
              says: "Most nodes know, so a random choice now often falls on one that knows already.",
            },
          ),
          follows: ({ kind }) => kind === "gossip-news",
        },
      ],
      observe: (world) => {
        const { heard, rounds, beganAt, endedAt } = newsSpread(world.trace)!;
        const answer = heard.length < world.nodes.length || rounds > 6 ? "minutes" : rounds === 1 ? "once" : "seconds";
        const took = `${count(rounds, "round")} and ${spanWords(endedAt - beganAt)}`;
        return { answer, seen: `${count(heard.length, "node")} knew after ${took}.` };
      },
      why:
        "Every node that hears passes the news on, so at first the number that know multiplies with each round. " +
        "Then it slows down, because most nodes that are called know already.",
    }),
  ],
  discuss:
    "Act it out: in each round, everyone who knows tells one person at random. How many rounds does this room need?",
  simplified:
    "In the paper, a node gossips with one other node each second. Tabring does that too, but it also passes fresh " +
    "news on to three nodes at once. A round here is one step from node to node.",
  section: "4.8.1 Ring membership",
  file: "src/core/dynamo/membership/gossip.ts",
};

export const lessons = [hints, repair, merkleTrees, gossip];
