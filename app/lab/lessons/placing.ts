/** Lessons about where data is kept: consistent hashing, virtual nodes and zones. */

import type { LabWorld } from "../model/worlds/world.ts";
import {
  type HashRing,
  hashRings,
  keysUnder,
  ownersIn,
  ownersWith,
  percent,
  sharesOf,
} from "../subjects/hash-rings.ts";
import { zonesSubject } from "../subjects/zones.ts";
import {
  type Lesson,
  holdersOf,
  labelsOf,
  quoted,
  repliersTo,
  lastFound,
  answers,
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
const PARTITIONS = 64;
const fiveOwners = optionsWith({ nodes: nodesNamed(5), parameters: { partitions: PARTITIONS, n: 1, r: 1, w: 1 } });

function sixWith(placement: 1 | 2 | 3, tokensPerNode: number, partitions = PARTITIONS): Lesson["options"] {
  return optionsWith({ nodes: nodesNamed(6), parameters: { partitions, placement, tokensPerNode } });
}

const busiestWith = (options: Lesson["options"]): number => Math.max(...sharesOf(ownersWith(options), 6));

function ringWith(title: string, options: Lesson["options"]): HashRing {
  const owners = ownersWith(options);
  const result = `busiest: ${percent(busiestWith(options))}`;
  return { title, result, owners, shares: sharesOf(owners, 6), hasTokens: options.parameters.placement === 1 };
}

/** The ring as the sixth node joins it, and the same keys placed by their hash modulo the number of nodes. */
function joinRings(world: LabWorld) {
  const owners = ownersIn(world);
  const byRing = (ring: readonly number[]) => (hash: number) => ring[Math.floor(hash * PARTITIONS)]!;
  const byModulo = (nodes: number) => (hash: number) => (hash * 2 ** 32) % nodes;
  const ringOf = (title: string, owners: readonly number[], keys: ReturnType<typeof keysUnder>) => {
    const moved = keys.filter(({ hasMoved }) => hasMoved).length;
    const result = moved === 0 ? `${keys.length} keys, one dot each` : `${moved} of ${keys.length} keys move`;
    const shares = sharesOf(
      keys.map(({ owner }) => owner),
      world.nodes.length,
    );
    return { title, result, owners, keys, shares, movedShare: moved / keys.length };
  };
  return [
    ringOf("Consistent hashing", owners, keysUnder(byRing(ownersWith(fiveOwners)), byRing(owners))),
    ringOf("Hash modulo nodes", [], keysUnder(byModulo(5), byModulo(6))),
  ] as const;
}

const join = round({
  question: "Five nodes share this ring. A sixth node joins. How many of the keys move to another node?",
  choices: {
    all: "Most of them",
    share: "About one in six",
    none: "None: the new node only gets new keys",
  },
  subject: (world, { phase }) => hashRings(...joinRings(world).slice(0, phase === "answered" ? 2 : 1)),
  action: "Node F joins. Each key that gets a new owner steps out of the ring.",
  moves: [
    { do: "join", name: "f", capacity: 1, zone: "new", via: "a", light: false },
    pauseAfter(0, "F has arrived, but owns no keys yet."),
    watch(10_000, {
      when: (world) => ownersIn(world).includes(5) && halfway(({ kind }) => kind === "transfer-page")(world),
      says: "F has claimed a few ranges. Their previous owners are sending it the keys.",
    }),
  ],
  observe: (world) => {
    const [{ movedShare }] = joinRings(world);
    return {
      answer: movedShare > 0.5 ? "all" : movedShare < 0.02 ? "none" : "share",
      seen: `${percent(movedShare)} of the keys moved, all of them to F.`,
    };
  },
  why:
    "If the owner were the hash modulo the number of nodes, going from five to six would move about five keys in " +
    "six.",
});

const [ONE_TOKEN, MANY_TOKENS] = [sixWith(1, 1, 256), sixWith(1, 20, 256)];

const virtualNodes = round({
  question:
    "Here each node has one random token, and owns the range that ends there. What happens to the busiest node’s " +
    "share if each has 20 tokens (virtual nodes)?",
  choices: { fairer: "It gets closer to a fair share", same: "It stays about the same", worse: "It grows" },
  subject: (_, { phase }) =>
    phase === "answered"
      ? hashRings(ringWith("One token each", ONE_TOKEN), ringWith("20 virtual nodes each", MANY_TOKENS))
      : hashRings({
          ...ringWith("One token each", ONE_TOKEN),
          result: `The busiest node has ${percent(busiestWith(ONE_TOKEN))} of a fair share`,
        }),
  action: "We build the same cluster with 20 tokens for each node.",
  moves: [],
  observe: () => {
    const [one, many] = [busiestWith(ONE_TOKEN), busiestWith(MANY_TOKENS)];
    return {
      answer: many < 0.9 * one ? "fairer" : many > 1.1 * one ? "worse" : "same",
      seen: `It goes from ${percent(one)} of a fair share to ${percent(many)}.`,
    };
  },
  why:
    "One random range can be of any size, but many ranges average out. Virtual nodes also spread the load of a " +
    "crashed node over all the others.",
});

const STRATEGIES = [sixWith(1, 10), sixWith(2, 10), sixWith(3, 0)];

const strategies = round({
  question: "The Dynamo paper compares three strategies. Which gives the busiest node the smallest share?",
  choices: {
    one: "Random tokens cut the ring into ranges (1)",
    two: "Random tokens claim equal partitions (2)",
    three: "Equal partitions are dealt out in turn (3)",
  },
  subject: (_, { phase }) =>
    hashRings(
      ...STRATEGIES.slice(0, phase === "answered" ? 3 : 1).map((options, i) => ringWith(`Strategy ${i + 1}`, options)),
    ),
  action: "We build the same cluster once with each strategy, and compare the shares.",
  moves: [],
  observe: () => {
    const shares = STRATEGIES.map(busiestWith);
    const least = shares.indexOf(Math.min(...shares));
    return {
      answer: (["one", "two", "three"] as const)[least]!,
      seen: `With strategy ${least + 1}, the busiest node has ${percent(shares[least]!)} of a fair share.`,
    };
  },
  why:
    "The gaps between random tokens vary, so the shares vary too. Amazon began with strategy 1 and ended with " +
    "strategy 3, which is the most even and needs the least metadata.",
});

const partitioning: Lesson = {
  id: "partitioning",
  title: "Consistent hashing",
  idea:
    "Each key is hashed to a position on a ring, and belongs to the node that owns that part of the ring. The bars " +
    "show how much each node stores.",
  takeaway:
    "With consistent hashing, a new node takes over only its own share of the keys. Virtual nodes, many small " +
    "ranges for each node, keep the shares even.",
  options: fiveOwners,
  before: [],
  key: KEY,
  panel: "plan",
  without: "owners",
  marks: (world) => ownersIn(world).flatMap((owner, partition) => (owner === 5 ? [partition] : [])),
  rounds: [join, virtualNodes, strategies],
  discuss: "Equal shares of the ring do not guarantee equal load. What could still overload one node?",
  simplified:
    "Each key has only one copy here, so that the colours show all of the data. The shares are those of six nodes " +
    "and one seed. The command npm run paper:balance repeats the paper’s figure 8 with many nodes.",
  section: "4.2 Partitioning algorithm, and 6.2 Ensuring uniform load distribution",
  file: "src/core/dynamo/ring/placement.ts",
};

export const placements: Lesson = {
  ...partitioning,
  id: "placements",
  title: "Three ways to divide the ring",
  idea: "A node claims its share of the ring with tokens, which are also called virtual nodes.",
  takeaway:
    "Random tokens leave some nodes with more than their share. Equal partitions, dealt out evenly, balance the " +
    "ring best.",
  options: STRATEGIES[0]!,
  marks: undefined,
  rounds: [strategies],
};

const zones: Lesson = {
  id: "zones",
  title: "A whole zone loses power",
  idea:
    "Replication keeps N copies of each key, on the first nodes of its preference list. A zone is a group of nodes " +
    "that can fail together, such as the computers in one building.",
  takeaway: "The copies of a key are placed in different zones, so the failure of one zone takes out only one of them.",
  options: optionsWith({ nodes: nodesNamed(6, (place) => `z${(place % 3) + 1}`) }),
  before: [],
  key: KEY,
  subject: zonesSubject,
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
      action: "A and D crash, and a client reads at B.",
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
  file: "src/core/dynamo/ring/ring.ts",
};

export const lessons = [partitioning, zones];
