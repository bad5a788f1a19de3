/** Lessons about where data is kept: partitioning, placements, zones, and nodes that leave. */

import { SimulatedWorld } from "../../../src/lab/worlds/simulated-world.ts";
import type { LabNode, LabWorld } from "../../../src/lab/worlds/world.ts";
import {
  type Lesson,
  holdersOf,
  labelsOf,
  quoted,
  repliersTo,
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
const percent = (share: number): string => `${Math.round(share * 100)}%`;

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

const PARTITIONS = 64;
const fiveOwners = optionsWith({ nodes: nodesNamed(5), parameters: { partitions: PARTITIONS, n: 1, r: 1, w: 1 } });

/** The owner of each partition, in node A's view of the ring. */
function ownersIn(world: LabWorld) {
  return world.listsAt(node(world, "a").id).map(({ owners }) => owners[0]);
}
const partitionsOf = ({ id }: LabNode, world: LabWorld): number => ownersIn(world).filter((each) => each === id).length;

let ownersAtStart: ReturnType<typeof ownersIn> | undefined;

/** For each partition, whether its owner has changed since the lesson began. */
function movedIn(world: LabWorld): readonly boolean[] {
  const before = (ownersAtStart ??= ownersIn(new SimulatedWorld(fiveOwners)));
  return ownersIn(world).map((owner, partition) => owner !== before[partition]);
}

const partitioning: Lesson = {
  id: "partitioning",
  title: "One more node",
  idea:
    "Each key is hashed to a position on a ring. The ring is divided into partitions, and each partition is drawn " +
    "in the colour of the node that owns it.",
  takeaway:
    "With consistent hashing, a new node takes over only its own share of the keys. All other keys stay where they " +
    "are.",
  options: fiveOwners,
  before: [],
  key: KEY,
  panel: "plan",
  without: "owners",
  note: (each, world) => `owns ${partitionsOf(each, world)}`,
  marks: (world) => movedIn(world).flatMap((hasMoved, partition) => (hasMoved ? [partition] : [])),
  rounds: [
    round({
      question:
        "Five nodes own the 64 partitions of this ring. A sixth node joins. How many of the keys move to another " +
        "node?",
      choices: {
        all: "Most of them",
        share: "About one in six",
        none: "None: the new node only gets new keys",
      },
      action: "Node F joins. The labels count the partitions that each node owns.",
      moves: [
        { do: "join", name: "f", capacity: 1, zone: "new", via: "a", light: false },
        pauseAfter(0, "F has arrived, but owns no partition yet."),
        watch(10_000, {
          when: (world) =>
            partitionsOf(node(world, "f"), world) > 0 && halfway(({ kind }) => kind === "transfer-page")(world),
          says: "F has claimed the marked partitions. Their previous owners are sending it the data.",
        }),
      ],
      observe: (world) => {
        const moved = movedIn(world);
        const total = moved.filter(Boolean).length;
        const share = total / PARTITIONS;
        const rows = [
          { label: "Consistent hashing", moved },
          { label: "Modulo 5, then modulo 6", moved: moved.map((_, partition) => partition % 5 !== partition % 6) },
        ];
        return {
          answer: share > 0.5 ? "all" : share < 0.02 ? "none" : "share",
          seen: `The ${total} marked partitions moved, which is ${percent(share)} of the ring.`,
          figure: { of: "moves", rows },
        };
      },
      why:
        "F takes a few partitions from each node, and the others keep their owners. If the owner were the hash " +
        "modulo the number of nodes, going from five to six would move about five keys in six.",
    }),
  ],
  discuss: "The modulo rule needs no ring and no tokens. When would it be good enough?",
  simplified:
    "Each key has only one copy here, so that the colours show all of the data. With three copies, about a sixth of " +
    "the copies move.",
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
  idea: "A node claims its share of the ring with tokens. The Dynamo paper compares three strategies for placing them.",
  takeaway:
    "Random tokens leave some nodes with more than their share. Equal partitions, dealt out evenly, balance the " +
    "ring best.",
  options: sixWith(1),
  before: [],
  key: KEY,
  panel: "world",
  without: "owners",
  rounds: [
    round({
      question:
        "Six nodes share a ring, drawn here with strategy 1. Which strategy gives the busiest node the smallest " +
        "share?",
      choices: {
        one: "Random tokens cut the ring into ranges (1)",
        two: "Random tokens claim equal partitions (2)",
        three: "Equal partitions are dealt out in turn (3)",
      },
      action: "We build the same cluster once with each strategy, and compare the shares.",
      moves: [],
      observe: (world) => {
        const worlds = [world, new SimulatedWorld(sixWith(2)), new SimulatedWorld(sixWith(3))];
        const shares = worlds.map(unevenness);
        const rings = worlds.map((each, i) => ({
          label: `Strategy ${i + 1}: ${percent(shares[i]!)}`,
          ...ringOf(each),
        }));
        const least = shares.indexOf(Math.min(...shares));
        return {
          answer: (["one", "two", "three"] as const)[least]!,
          seen: `With strategy ${least + 1}, the busiest node has ${percent(shares[least]!)} of a fair share.`,
          figure: { of: "rings", rings },
        };
      },
      why:
        "The gaps between random tokens vary, so the shares vary too. Amazon began with strategy 1 and ended with " +
        "strategy 3, which is the most even and needs the least metadata.",
    }),
  ],
  discuss: "Equal shares of the ring do not guarantee equal load. What could still overload one node?",
  simplified:
    "This compares shares of the ring, not requests, for six nodes and one seed. The command npm run paper:balance " +
    "repeats the paper’s figure 8 with many nodes.",
  section: "6.2 Ensuring uniform load distribution",
  file: "src/core/ring/placement.ts",
};

const zones: Lesson = {
  id: "zones",
  title: "A whole zone loses power",
  idea: "A zone is a group of nodes that can fail together, such as the computers in one building.",
  takeaway: "The copies of a key are placed in different zones, so the failure of one zone takes out only one of them.",
  options: optionsWith({ nodes: nodesNamed(6, (place) => `z${(place % 3) + 1}`) }),
  before: [],
  key: KEY,
  panel: "request",
  note: ({ zone }) => `zone ${zone.slice(1)}`,
  rounds: [
    round({
      question:
        "Six nodes are in three zones. A client writes a key, which gets three copies. In how many zones do they " +
        "end up?",
      hidesOwners: true,
      choices: { one: "One", two: "Two", three: "Three" },
      action: "A client writes the key at A.",
      moves: [put("a", KEY, "two books", "none"), wait(500)],
      observe: (world) => {
        const zonesWith = [...new Set(holdersOf(world, KEY).map(({ zone }) => zone))].sort();
        return {
          answer: (["one", "two", "three"] as const)[zonesWith.length - 1] ?? "one",
          seen: `The copies are on ${labelsOf(holdersOf(world, KEY))}.`,
        };
      },
      why: "The walk around the ring that picks a key’s owners prefers nodes in zones that have no copy yet.",
    }),
    round({
      question: "Both nodes in zone 1 lose power. Does a read that waits for two replies (R = 2) still succeed?",
      choices: { yes: "Yes", no: "No" },
      action: "We switch off A and D, and a client reads at B.",
      moves: [
        { do: "crash", node: "a" },
        { do: "crash", node: "d" },
        pauseAfter(500, "Zone 1 is down. Now B asks for the key."),
        get("b", KEY),
        wait(3_000),
      ],
      observe: (world) => {
        const found = lastFound(world, KEY);
        const last = answers(world, KEY).at(-1);
        return {
          answer: last?.event.outcome === "ok" && found.length > 0 ? "yes" : "no",
          seen: `The read returned ${quoted(found)}, with replies from ${labelsOf(repliersTo(last, world))}.`,
        };
      },
      why: "Only one copy was in zone 1. The other two are enough for R = 2.",
    }),
  ],
  discuss: "What else can make several nodes fail at the same time?",
  simplified:
    "A zone is only a label in a node’s settings. Nothing checks that the nodes really are in different places.",
  section: "4.6 Handling failures: hinted handoff, last paragraph",
  file: "src/core/ring/ring.ts",
};

const leaving: Lesson = {
  id: "leaving",
  title: "A node leaves for good",
  idea: "Computers are replaced from time to time. An operator can tell a running node to leave the cluster.",
  takeaway: "Leaving is not crashing: a node hands over its data before it goes, so no key is ever short of a copy.",
  options: optionsWith({ nodes: nodesNamed(5) }),
  before: [put("a", KEY, "two books", "none"), wait(500)],
  key: KEY,
  panel: "plan",
  rounds: [
    round({
      question:
        "C is one of the three owners of this key, and is told to leave. How many copies exist at the moment when C " +
        "has gone?",
      choices: { two: "Two, until a repair makes a third", three: "Three", four: "Four" },
      action: "We tell C to leave, and wait until it has gone.",
      moves: [
        { do: "leave", node: "c" },
        watch(60_000, {
          when: (world) => holdersOf(world, KEY).length > 3,
          says: "B has fetched a copy. C is still here, so for a moment there are four.",
        }),
      ],
      observe: (world) => {
        const holders = holdersOf(world, KEY);
        const hasLeft = node(world, "c").state === "gone";
        return {
          answer: holders.length <= 2 ? "two" : holders.length === 3 ? "three" : "four",
          seen: `C ${hasLeft ? "has gone" : "is still here"}, and the key is on ${labelsOf(holders)}.`,
        };
      },
      why:
        "A leaving node keeps serving its partitions until the new owners confirm that they have copied them. Only " +
        "then does it clear its disk.",
    }),
  ],
  discuss: "Why is removing a crashed node riskier than letting a running node leave?",
  simplified: "The handover takes seconds here. With a lot of data, it takes as long as the copying.",
  section: "4.9 Adding and removing storage nodes",
  file: "src/core/membership/departure.ts",
};

export const lessons = [partitioning, placements, zones, leaving];
