/** Lessons about where data is kept: partitioning, placements, zones, and nodes that leave. */

import { SimulatedWorld } from "../../../src/lab/worlds/simulated-world.ts";
import type { LabWorld } from "../../../src/lab/worlds/world.ts";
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
  get,
  put,
} from "./lesson.ts";

const KEY = "carts/ada";

/** The largest number of partitions that one node is first owner of, relative to an equal share. */
function unevenness(world: LabWorld): number {
  const [first] = world.nodes;
  const lists = world.listsAt(first!.id);
  const counts = world.nodes.map(({ id }) => lists.filter(({ owners }) => owners[0] === id).length);
  return (Math.max(...counts) * world.nodes.length) / lists.length;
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
  rounds: [
    round({
      question: "Five nodes keep three copies of everything. A sixth joins. How many of all copies have to move?",
      choices: {
        all: "Nearly all: almost every key belongs to another node now",
        share: "About a sixth: the share of the new node",
        none: "None: it begins empty and takes only new keys",
      },
      action: "We look at the plan for the new node, before anything moves.",
      moves: [],
      observe: (world) => {
        const plan = world.planAt(node(world, "a").id, { kind: "join", capacity: 1, zone: "new" })!;
        const share = plan.moves.length / (64 * 3);
        return {
          answer: share > 0.5 ? "all" : share < 0.02 ? "none" : "share",
          seen: `${plan.moves.length} of ${64 * 3} copies would be made: ${Math.round(share * 100)}%; a sixth is 17%.`,
        };
      },
      why:
        "Think of all keys as spread over a ring, which is cut into equal parts, the partitions. Each partition " +
        "belongs to the node that has its token. A new node takes some tokens from every other node, and the keys of " +
        "all other partitions stay where they are.",
    }),
  ],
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
  title: "Three ways to share out the tokens",
  idea:
    "A token gives a node a part of the ring. Random tokens leave some nodes with much more than others; equal " +
    "shares of equal parts do not (figure 8).",
  options: sixWith(1),
  before: [],
  key: KEY,
  panel: "world",
  rounds: [
    round({
      question: "Six nodes, about ten tokens each. With which placement does the busiest node have the least to do?",
      choices: {
        one: "1: random tokens, the ring split at them",
        two: "2: random tokens, equal partitions",
        three: "3: every node the same number of equal partitions",
      },
      action: "We build the same cluster three times, once with each placement, and count.",
      moves: [],
      observe: (world) => {
        const shares = [world, new SimulatedWorld(sixWith(2)), new SimulatedWorld(sixWith(3))].map(unevenness);
        const told = shares.map((share, i) => `${share.toFixed(2)} times its share with placement ${i + 1}`);
        const least = shares.indexOf(Math.min(...shares));
        return { answer: (["one", "two", "three"] as const)[least]!, seen: `The busiest node has ${told.join(", ")}.` };
      },
      why:
        "Random shares are uneven. Amazon began with random tokens and ended with equal partitions and equal numbers " +
        "of tokens. That is the most even way, and nodes have the least to remember.",
    }),
  ],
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
  rounds: [
    round({
      question: "Six nodes in three zones, three copies. How many different zones keep this key?",
      choices: { one: "One", two: "Two", three: "Three" },
      action: "We look at the disks.",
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
      question: "Both nodes of zone z1 lose power at once. Can the key still be read with R = 2?",
      choices: { yes: "Yes", no: "No: too few nodes answer" },
      action: "We crash a and d, and read at b.",
      moves: [{ do: "crash", node: "a" }, { do: "crash", node: "d" }, wait(500), get("b", KEY), wait(3_000)],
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
      question: "An owner of the key leaves. How many copies of the key are there when it has gone?",
      choices: { two: "Two, until somebody repairs it", three: "Three, as before", four: "Four" },
      action: "We tell the first owner to leave, and wait until it has gone.",
      moves: [{ do: "leave", node: "c" }, wait(60_000)],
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
  simplified: "Here it takes some seconds. With much data it takes as long as the copying.",
  section: "4.9 Adding and removing storage nodes",
  file: "src/core/membership/departure.ts",
};

export const lessons = [partitioning, placements, zones, leaving];
