/** Lessons about where data is kept: partitioning, placements, zones, and nodes that leave. */

import { SimulatedWorld } from "../../../src/lab/worlds/simulated-world.ts";
import type { LabNode, LabWorld } from "../../../src/lab/worlds/world.ts";
import {
  type Lesson,
  holdersOf,
  lastFound,
  answers,
  node,
  nodesNamed,
  optionsWith,
  round,
  wait,
  watch,
  pauseAfter,
  halfway,
  get,
  put,
} from "./lesson.ts";

const KEY = "carts/ada";

/** The first owner of each partition, as a node index, and the node that is first owner most often. */
function ringOf(world: LabWorld): { marks: number[]; busiest: number } {
  const ids = world.nodes.map(({ id }) => id);
  const marks = world.listsAt(ids[0]!).map(({ owners }) => ids.indexOf(owners[0]!));
  const counts = ids.map((_, place) => marks.filter((mark) => mark === place).length);
  return { marks, busiest: counts.indexOf(Math.max(...counts)) };
}

/** The share of the busiest node, relative to an equal share. */
function unevenness(world: LabWorld): number {
  const { marks, busiest } = ringOf(world);
  return (marks.filter((mark) => mark === busiest).length * world.nodes.length) / marks.length;
}

/** The number of partitions that the node replicates, in node a's view of the ring. */
function partsOf({ id }: LabNode, world: LabWorld): number {
  return world.listsAt(node(world, "a").id).filter(({ owners }) => owners.includes(id)).length;
}

const partitioning: Lesson = {
  id: "partitioning",
  title: "One more node",
  idea:
    "The key and the list of nodes decide which nodes keep the key (consistent hashing). A new node takes its " +
    "share from all others.",
  options: optionsWith({ nodes: nodesNamed(5), parameters: { partitions: 64 } }),
  before: [],
  key: KEY,
  panel: "plan",
  without: "owners",
  note: (each, world) => `${partsOf(each, world)} parts`,
  rounds: [
    round({
      question: "Five nodes keep three copies of everything. A sixth joins. How many of all copies have to move?",
      choices: {
        all: "Nearly all: almost every key belongs to another node now",
        share: "About a sixth: the share of the new node",
        none: "None: it begins empty and takes only new keys",
      },
      action: "f joins. The labels count the parts of the ring of which each node keeps a copy.",
      moves: [
        { do: "join", name: "f", capacity: 1, zone: "new", via: "a", light: false },
        pauseAfter(0, "Here is f. It has no part of the ring yet."),
        watch(10_000, {
          when: (world) =>
            partsOf(node(world, "f"), world) > 0 && halfway(({ kind }) => kind === "transfer-page")(world),
          says: "f has claimed its parts, and the others send it copies of them.",
        }),
      ],
      observe: (world) => {
        const first = new SimulatedWorld(partitioning.options);
        const before = first.listsAt(first.idOf("a"));
        const moved = world
          .listsAt(node(world, "a").id)
          .flatMap(({ owners }, i) => owners.filter((owner) => !before[i]?.owners.includes(owner))).length;
        const share = moved / (64 * 3);
        return {
          answer: share > 0.5 ? "all" : share < 0.02 ? "none" : "share",
          seen: `${moved} of ${64 * 3} copies have moved: ${Math.round(share * 100)}%; a sixth is 17%.`,
        };
      },
      why:
        "Think of all keys as spread over a ring, which is cut into equal parts, the partitions. Each partition " +
        "belongs to the node that has its token. A new node takes some tokens from every other node, and the keys of " +
        "all other partitions stay where they are.",
    }),
  ],
  discuss: "The modulo rule needs no ring and no tokens. When would it be good enough?",
  simplified:
    "Here all keys count the same. In a real shop, one popular key may get more requests than a thousand others.",
  section: "4.2 Partitioning algorithm",
  file: "src/core/ring/token-claims.ts",
};

function sixWith(placement: 1 | 2 | 3): Lesson["options"] {
  const tokensPerNode = placement === 3 ? 0 : 10;
  return optionsWith({ nodes: nodesNamed(6), parameters: { partitions: 64, placement, tokensPerNode } });
}

const placements: Lesson = {
  id: "placements",
  title: "Three ways to divide the ring",
  idea:
    "A token gives a node a part of the ring. Random tokens leave some nodes with much more than others; equal " +
    "shares of equal parts do not (figure 8).",
  options: sixWith(1),
  before: [],
  key: KEY,
  panel: "world",
  rounds: [
    round({
      question: "Six nodes share the ring. In which way does the busiest node have the least to do?",
      choices: {
        one: "1: random places (tokens), uneven parts",
        two: "2: random places, equal parts",
        three: "3: the same number of equal parts each",
      },
      action: "We build the same cluster three times, once with each placement, and count.",
      moves: [],
      observe: (world) => {
        const worlds = [world, new SimulatedWorld(sixWith(2)), new SimulatedWorld(sixWith(3))];
        const shares = worlds.map(unevenness);
        const rings = worlds.map((each, i) => ({ label: `${i + 1}: ${shares[i]!.toFixed(2)} times`, ...ringOf(each) }));
        const told = shares.map((share, i) => `${share.toFixed(2)} times its share with placement ${i + 1}`);
        const least = shares.indexOf(Math.min(...shares));
        return {
          answer: (["one", "two", "three"] as const)[least]!,
          seen: `The busiest node has ${told.join(", ")}.`,
          figure: { of: "rings", rings },
        };
      },
      why:
        "Random shares are uneven. Amazon began with random tokens and ended with equal partitions and equal numbers " +
        "of tokens. That is the most even way, and nodes have the least to remember.",
    }),
  ],
  discuss: "Equal shares of the ring do not guarantee equal load. What could still overload one node?",
  simplified:
    "This counts partitions, not requests, with six nodes and one seed. The command npm run paper:balance repeats " +
    "the paper’s figure with many nodes.",
  section: "6.2 Ensuring uniform load distribution",
  file: "src/core/ring/placement.ts",
};

const zones: Lesson = {
  id: "zones",
  title: "A whole zone loses power",
  idea:
    "A zone is a group of nodes that may fail together, such as one building. The copies of a key are kept in " +
    "different zones, so that no single power cut takes all.",
  options: optionsWith({ nodes: nodesNamed(6, (place) => `z${(place % 3) + 1}`) }),
  before: [put("a", KEY, "two books", "none"), wait(500)],
  key: KEY,
  panel: "key",
  note: ({ zone }) => `zone ${zone}`,
  rounds: [
    round({
      question: "Six nodes in three zones, three copies. How many different zones keep this key?",
      choices: { one: "One", two: "Two", three: "Three" },
      action: "We look at the zones.",
      moves: [],
      observe: (world) => {
        const zonesWith = [...new Set(holdersOf(world, KEY).map(({ zone }) => zone))].sort();
        return {
          answer: (["one", "two", "three"] as const)[zonesWith.length - 1] ?? "one",
          seen: `Its copies are at ${holdersOf(world, KEY)
            .map(({ name, zone }) => `${name} in ${zone}`)
            .join(", ")}.`,
        };
      },
      why: "The walk around the ring chooses N nodes for a key. It prefers nodes in zones that it has not met yet.",
    }),
    round({
      question: "Both nodes of zone z1 lose power at once. Does a read that waits for two answers (R = 2) still work?",
      choices: { yes: "Yes", no: "No: too few nodes answer" },
      action: "We switch a and d off, and read at b.",
      moves: [
        { do: "crash", node: "a" },
        { do: "crash", node: "d" },
        pauseAfter(500, "Zone z1 is dark. Now b asks for the key."),
        get("b", KEY),
        wait(3_000),
      ],
      observe: (world) => {
        const found = lastFound(world, KEY);
        const last = answers(world, KEY).at(-1);
        return {
          answer: last?.event.outcome === "ok" && found.length > 0 ? "yes" : "no",
          seen:
            `The read ended with ${last?.event.outcome ?? "no answer"} and found ${found.join(", ") || "nothing"}; ` +
            `${last?.event.report?.answered.length ?? 0} nodes answered.`,
        };
      },
      why: "One copy was in the zone without power. The other two are enough for R = 2.",
    }),
  ],
  discuss: "What else can make several nodes fail at the same time?",
  simplified:
    "Here a zone is only a word in a node’s settings. Nothing checks that the nodes are really in different places.",
  section: "4.6 Handling failures: hinted handoff, last paragraph",
  file: "src/core/ring/ring.ts",
};

const leaving: Lesson = {
  id: "leaving",
  title: "A node leaves for good",
  idea: "Leaving is not crashing: the node first hands its data to others, and only then goes.",
  options: optionsWith({ nodes: nodesNamed(5) }),
  before: [put("a", KEY, "two books", "none"), wait(500)],
  key: KEY,
  panel: "plan",
  rounds: [
    round({
      question:
        "c keeps a copy of the key (it is an owner), and leaves. How many copies of the key are " +
        "there when it has gone?",
      choices: { two: "Two, until somebody repairs it", three: "Three, as before", four: "Four" },
      action: "We tell the first owner to leave, and wait until it has gone.",
      moves: [
        { do: "leave", node: "c" },
        watch(60_000, {
          when: (world) => holdersOf(world, KEY).length > 3,
          says: "Another node has fetched a copy. c is still there, so there are four for a moment.",
        }),
      ],
      observe: (world) => {
        const holders = holdersOf(world, KEY);
        const state = node(world, "c").state;
        return {
          answer: holders.length <= 2 ? "two" : holders.length === 3 ? "three" : "four",
          seen: `c is ${state}; the key is on the disks of ${holders.map(({ name }) => name).join(", ")}.`,
        };
      },
      why:
        "The leaving node still serves its partitions until the new owners have copied them and said so. " +
        "Then it clears its disk.",
    }),
  ],
  discuss: "Why is removing a crashed node riskier than letting a running node leave?",
  simplified: "Here it takes some seconds. With much data it takes as long as the copying.",
  section: "4.9 Adding and removing storage nodes",
  file: "src/core/membership/departure.ts",
};

export const lessons = [partitioning, placements, zones, leaving];
