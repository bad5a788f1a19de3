/**
 * Lessons about clocks, as data for `clock-comparison.ts`. Each lesson has a schedule and the methods to run it with:
 * first the methods that misbehave on it, then dots. `clock-comparison.test.ts` shows the results.
 */

import { ENTRIES_USUAL } from "./vector-clock.ts";
import type { LessonStep, Method, Schedule } from "./clock-comparison.ts";

export interface ClockLesson extends Schedule {
  /** The lesson's id, in lowercase with hyphens. Links use it, so it must never change. */
  readonly name: string;
  readonly title: string;
  /** The source of the example. */
  readonly source: string;
  /** What the lesson shows, for readers who have not run it. */
  readonly shows: string;
  /** The methods to compare. The last one is the method that real nodes use. */
  readonly methods: readonly Method[];
}

export const dots: Method = { clocks: "dots", actors: "fresh" };
export const dotsUnderAKeptName: Method = { clocks: "dots", actors: "kept" };
const plain = { clocks: "plain", actors: "nodes", entriesMax: undefined } as const;
export const countOnContext: Method = { ...plain, handling: "count-on-context" };
export const countOnNode: Method = { ...plain, handling: "count-on-node" };
export const oneForTheRecord: Method = { ...plain, handling: "one-for-the-record" };
export const clientsCount: Method = { ...plain, handling: "count-on-context", actors: "clients" };

function put(client: string, node: string, write: string, says?: string): LessonStep {
  return { does: "put", client, node, write, says };
}

/** Plain clocks with a maximum number of entries. */
export function truncated(entriesMax: number): Method {
  return { ...plain, handling: "count-on-node", entriesMax };
}

export const figure3: ClockLesson = {
  name: "figure-3",
  title: "How versions branch and merge",
  source: "paper, section 4.4, figure 3",
  shows:
    "Versions D1 to D5 at the replicas Sx, Sy and Sz. No two clients write through one coordinator without seeing " +
    "each other, so plain clocks and dots give the same result.",
  nodes: ["Sx", "Sy", "Sz"],
  steps: [
    put("ada", "Sx", "D1", "A client writes a new object through Sx."),
    { does: "get", client: "ada", node: "Sx" },
    put("ada", "Sx", "D2", "The client updates it through Sx again: D2 replaces D1."),
    { does: "replicate", from: "Sx", to: "Sy" },
    { does: "replicate", from: "Sx", to: "Sz" },
    { does: "get", client: "ada", node: "Sy" },
    { does: "get", client: "bob", node: "Sz" },
    put("ada", "Sy", "D3", "The client updates D2, now through Sy."),
    put("bob", "Sz", "D4", "Another client has also read D2, and writes through Sz."),
    { does: "replicate", from: "Sy", to: "Sx" },
    { does: "replicate", from: "Sz", to: "Sx", says: "Neither D3 nor D4 descends from the other: Sx keeps both." },
    { does: "get", client: "eve", node: "Sx", says: "A read returns both versions, and a context that covers both." },
    put("eve", "Sx", "D5", "The client reconciles them, and Sx coordinates the write."),
    { does: "replicate", from: "Sx", to: "Sy" },
    { does: "replicate", from: "Sx", to: "Sz", says: "D5 descends from all others, so only this version is left." },
  ],
  methods: [countOnContext, countOnNode, oneForTheRecord, dots],
};

export const oneCoordinator: ClockLesson = {
  name: "one-coordinator",
  title: "Two clients, one coordinator",
  source: "Preguiça, Baquero and others 2010; basho/riak_kv pull request 746",
  shows:
    "Ada and Bob both read an empty cart and write through Sx. If Sx counts from what each has read, both writes get " +
    "the clock [Sx:1] and one is taken for the other. If it counts from what it has itself, Bob's write gets [Sx:2], " +
    "as if he had seen Ada's. Either way her write is lost. A dot tells the two writes apart. Clients with counters " +
    "of their own can be told apart too, but then the clock contains every client that ever wrote.",
  nodes: ["Sx", "Sy"],
  steps: [
    { does: "get", client: "ada", node: "Sx" },
    { does: "get", client: "bob", node: "Sx", says: "Both read the cart, which is still empty." },
    put("ada", "Sx", "milk"),
    put("bob", "Sx", "rye", "Bob has not seen the milk."),
    { does: "exchange", between: ["Sx", "Sy"] },
  ],
  methods: [countOnContext, countOnNode, clientsCount, dots],
};

export const oneClockTwoValues: ClockLesson = {
  name: "one-clock-two-values",
  title: "One clock, two values",
  source: "the same, with a replication between the two writes",
  shows:
    "Ada's write reaches Sy before Bob's arrives at Sx. If both have the clock [Sx:1], the replicas compare equal " +
    "clocks and never notice that their values differ. If Bob's has [Sx:2], the exchange spreads the loss to Sy.",
  nodes: ["Sx", "Sy"],
  steps: [
    put("ada", "Sx", "milk"),
    { does: "replicate", from: "Sx", to: "Sy" },
    put("bob", "Sx", "rye", "Bob has not seen the milk."),
    { does: "exchange", between: ["Sx", "Sy"], says: "The replicas compare their clocks." },
    { does: "exchange", between: ["Sx", "Sy"] },
  ],
  methods: [countOnContext, countOnNode, dots],
};

export function explosion(rounds: number): ClockLesson {
  const turn = (client: string, round: number): LessonStep[] => [
    { does: "put", client, node: "Sx", write: `${client}-${String(round).padStart(3, "0")}` },
    { does: "get", client, node: "Sx" },
  ];
  return {
    name: "sibling-explosion",
    title: "Sibling explosion",
    source: "basho/riak_kv pull request 746; riak_cs issue 1006",
    shows:
      "Ada and Bob take turns. Each reads after writing, but the other writes again before the next turn. One clock " +
      "for the whole record cannot say which siblings a client has seen, so none is removed: each write adds one, " +
      "without any failure. With dots there are never more than two.",
    nodes: ["Sx"],
    steps: Array.from({ length: rounds }, (_, round) => [...turn("ada", round + 1), ...turn("bob", round + 1)]).flat(),
    methods: [oneForTheRecord, dots],
  };
}

/**
 * A lesson in which a value is written through `entriesMax + 1` coordinators in turn, while the first coordinator is
 * disconnected and keeps its old version. After it returns, the replicas exchange versions and a client reconciles
 * them, `rounds` times.
 */
export function truncation(entriesMax = ENTRIES_USUAL, rounds = 5): ClockLesson {
  const nodes = Array.from({ length: entriesMax + 1 }, (_, i) => `S${String(i + 1).padStart(2, "0")}`);
  const first = nodes[0]!;
  const last = nodes.at(-1)!;
  const chain = nodes.slice(1).flatMap((node, i): LessonStep[] => [
    { does: "replicate", from: nodes[i]!, to: node },
    { does: "get", client: "ada", node },
    { does: "put", client: "ada", node, write: `D${String(i + 2).padStart(2, "0")}` },
  ]);
  const returned = Array.from({ length: rounds }, (_, i): LessonStep[] => [
    { does: "exchange", between: [first, last] },
    { does: "reconcile", client: "bob", node: last, write: `M${String(i + 1).padStart(2, "0")}` },
  ]).flat();
  return {
    name: "truncation",
    title: "A clock that was cut",
    source: "paper, section 4.4; basho/riak_core issue 613, riak_kv issue 1864",
    shows:
      `A value is written through ${entriesMax + 1} coordinators, one after the other. A clock of at most ` +
      `${entriesMax} entries forgets ${first}, the oldest one. When ${first} returns with D01, the clocks say that ` +
      "D01 and its own descendant are concurrent. A client merges them, the clock gets too long again, the same " +
      "entry is cut, and D01 returns with the next exchange: the repair never ends.",
    nodes,
    steps: [
      put("ada", first, "D01", `${first} coordinates the first write, replicates it, and disconnects.`),
      ...chain,
      ...returned,
      { does: "exchange", between: [first, last] },
    ],
    methods: [truncated(entriesMax), countOnNode, dots],
  };
}

export const lostDisk: ClockLesson = {
  name: "lost-disk",
  title: "A name without its memory",
  source: "basho/riak_kv issue 679",
  shows:
    "Sx has written twice, then loses its disk and counts from 1 again. Its new write is acknowledged, but " +
    "Sy takes it for an old one and drops it. Dots alone do not help: a node that may have lost its memory " +
    "also needs a new name.",
  nodes: ["Sx", "Sy"],
  steps: [
    put("ada", "Sx", "milk"),
    { does: "get", client: "ada", node: "Sx" },
    put("ada", "Sx", "milk, rye"),
    { does: "replicate", from: "Sx", to: "Sy" },
    { does: "lose-disk", node: "Sx" },
    put("bob", "Sx", "tea", "Sx has no data, and counts its next write as its first."),
    { does: "exchange", between: ["Sx", "Sy"] },
  ],
  methods: [countOnNode, dotsUnderAKeptName, dots],
};

export const clockLessons: readonly ClockLesson[] = [
  figure3,
  oneCoordinator,
  oneClockTwoValues,
  explosion(10),
  truncation(),
  lostDisk,
];
