/**
 * Checks that what a student sees with each question agrees with the question and its answer, and that neither the
 * picture nor the introduction reveals the answer. The pictures are read with the functions that the page draws with.
 */

import { describe, expect, test } from "vitest";
import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { Calls } from "../model/tables/calls.ts";
import { Timeline } from "../model/time/timeline.ts";
import { groupsOf } from "../bench/node-groups.ts";
import { tagsOf } from "../bench/node-tags.ts";
import { nodeLabel } from "../node-label.ts";
import { Playback } from "../playback.ts";
import type { HeatSubject } from "../subjects/heat.ts";
import type { Subject } from "../subjects/subject.ts";
import { STEPS } from "../tour/steps.ts";
import { lessons } from "./index.ts";
import { type Lesson, type Move, pictureOf, setupOf, subjectOf } from "./lesson.ts";

function heatFacts(subject: Subject | undefined): string[] {
  if (subject?.of !== "Heat") return [];
  const { partitions, leaders, keys, recent, seconds } = subject as HeatSubject;
  const busy = partitions.filter(({ sent }) => sent > 0);
  const rush = seconds.slice(seconds.findLastIndex(({ sent }) => sent === 0) + 1);
  const burst = rush.findIndex(({ throttled }) => throttled > 0);
  const limited = seconds.filter(({ throttled }) => throttled > 0).map(({ admitted }) => admitted);
  const limit = limited.sort((a, b) => a - b)[limited.length >> 1] ?? Infinity;
  /** Tokens arrive in batches, so a measurement also stands for the whole numbers next to it. */
  const about = (value: number) => [-1, 0, 1].map((by) => Math.round(value) + by);
  return [
    `${busy.length} of ${partitions.length} busy`,
    `${new Set(leaders.filter((label) => label !== "?")).size} leaders`,
    `${keys.length} keys`,
    recent.admitted === recent.sent ? `all ${recent.sent} admitted` : "throttling",
    ...about(recent.admitted).map((rate) => `about ${rate} admitted`),
    ...about(limit).map((rate) => `was limited to ${rate}`),
    ...(seconds.at(-rush.length - 8)?.sent ? about(burst) : []).map((span) => `bursts ${span} s after a pause`),
  ];
}

/** Plays a lesson, and describes each round's picture before the prediction and with the outcome. */
function picturesOf(lesson: Lesson) {
  const time = new Timeline({ options: lesson.options, acts: [] }, Calls);
  const playback = new Playback({ time, key: lesson.key, request: undefined }, (act) => time.act(act));
  const perform = (moves: readonly Move[]): void => {
    playback.begin(moves);
    playback.finish();
  };
  const facts = (index: number, isAsking: boolean): string[] => {
    const { world } = time;
    const subject = subjectOf(lesson, index, world, isAsking ? "asking" : "answered");
    const { key, drawing } = pictureOf(lesson, index, isAsking);
    const nodes = world.nodes.filter(({ state }) => state !== "gone" && state !== "wiped");
    const named = (ids: readonly string[]) =>
      ids.map((id) => nodeLabel(world.nodes.find((node) => node.id === id)!.name)).join(" ");
    const { owners } = world.preferenceListAt(nodes.find(({ state }) => state === "running")!.id, key as Key)!;
    return [
      `nodes ${named(nodes.map(({ id }) => id))}`,
      ...(drawing.without === undefined ? [`owners ${named(owners)}`] : []),
      ...(drawing.marks === undefined ? [] : [`${drawing.marks(world).length} marked`]),
      ...groupsOf(nodes, world.cuts)
        .slice(1)
        .map((group) => `cut off ${named(group.map(({ id }) => id))}`),
      ...nodes.flatMap((node) => {
        // The wording of these labels belongs to the ring, so only their kind is checked here.
        const tags = tagsOf(node, world, key, drawing).map(({ kind, words }) =>
          kind === "hint" || kind === "fault"
            ? kind
            : kind === "seat"
              ? /lost|former/.test(words)
                ? "ex-voter"
                : "voter"
              : words,
        );
        return [node.state, ...tags].map((words) => `${nodeLabel(node.name)}: ${words}`);
      }),
      ...heatFacts(subject),
      ...(subject?.says.split(/\. |\.$/) ?? []),
    ];
  };
  return lesson.rounds.map((round, i) => {
    perform(setupOf(lesson, i));
    const asked = facts(i, true);
    perform(round.moves);
    return { asked, answered: facts(i, false) };
  });
}

interface Expected {
  /** What the question says, which the picture must show. */
  readonly given: readonly string[];
  /** What the outcome says. The picture must show it afterwards, and must not show it with the question. */
  readonly reveals: readonly string[];
  /** What the picture shows with the question and no longer with the outcome. */
  readonly ends?: readonly string[];
}

const CARTS = [
  "Laptop: Dune in cart, Emma in cart, Ulysses added",
  "Phone: Dune in cart, Emma removed, Ulysses never seen",
];
const PARTITIONED = "The network is partitioned";

/** A round whose outcome is only a reply to a client reveals nothing in the picture. */
const EXPECTED: Readonly<Record<string, readonly Expected[]>> = {
  partitioning: [
    {
      given: ["nodes A B C D E", "Consistent hashing: 120 keys, one dot each"],
      reveals: ["Consistent hashing: 16 of 120 keys move", "Hash modulo nodes: 96 of 120 keys move"],
    },
    {
      given: ["One token each: The busiest node has 171% of a fair share"],
      reveals: ["20 virtual nodes each: busiest: 113%"],
    },
    { given: ["Strategy 1: busiest: 113%"], reveals: ["Strategy 2: busiest: 122%", "Strategy 3: busiest: 103%"] },
  ],
  zones: [
    {
      given: ["Zone 1: A has no copy, D has no copy"],
      reveals: ["Zone 1: A has “two books”, D has no copy", "Zone 2: B has no copy, E has “two books”"],
    },
    { given: ["Zone 1: A has “two books”, D has no copy"], reveals: ["Zone 1: A has crashed, D has crashed"] },
  ],
  quorums: [
    {
      given: ["Cut off: A", "A has “old”, B has “old”, C has “old”"],
      reveals: ["Write of “new” failed with 1 of 2: A"],
    },
    {
      given: ["A has “new”, B has “old”, C has “old”"],
      reveals: ["Read returned “new”: A and B"],
      ends: ["Cut off: A"],
    },
    {
      given: ["A has crashed, B has “newest”, C has “new”", "Write of “newest” confirmed: A and B"],
      reveals: ["Read returned “newest”: B and C", "B is in both"],
    },
  ],
  "stale-read": [
    {
      given: ["owners C A D", "Cut off: B and C", "Write of “new” confirmed: A and D", "C: old"],
      reveals: ["Read returned “old”: B and C", "No node is in both quorums"],
    },
    { given: ["Cut off: B and C", "B: running", "C: old"], reveals: ["B: down", "Read failed with 1 of 2: C"] },
  ],
  "vector-clocks": [
    { given: ["V2 has [A:2]", "V3 will be written at C"], reveals: ["V3 has [A:2, C:1]", "V4 has [A:2, D:1]"] },
    {
      given: ["V3 has [A:2, C:1]", "V4 has [A:2, D:1]"],
      reveals: ["V5 has [A:3, C:1, D:1]", "V3 has [A:2, C:1], and is replaced"],
    },
    { given: [], reveals: ["Dune has dot C:1, had seen nothing", "Emma has dot C:2, had seen nothing"] },
  ],
  "last-write-wins": [
    {
      given: ["B’s clock is 5 s fast"],
      reveals: [
        "“old” has the timestamp 12:00:05: confirmed and kept",
        "“new” has the timestamp 12:00:02: confirmed, but dropped",
      ],
    },
    {
      given: ["B’s clock is correct", "C’s clock is correct"],
      reveals: [
        "“Dune” has the timestamp 12:00:00: confirmed, but dropped",
        "“Emma” has the timestamp 12:00:02: confirmed and kept",
      ],
    },
  ],
  cart: [
    { given: ["cut off B C", "Phone: Dune in cart, Emma in cart, Ulysses never seen"], reveals: CARTS },
    { given: CARTS, reveals: ["Last write wins: Dune in cart, Emma removed, Ulysses lost"] },
    { given: CARTS, reveals: ["Union: Dune in cart, Emma came back, Ulysses in cart"] },
    { given: CARTS, reveals: ["Merged by tags: Dune in cart, Emma removed, Ulysses in cart"] },
  ],
  "hinted-handoff": [
    {
      given: ["C: owner, crashed, no copy", "E: no copy"],
      reveals: ["A: owner, “two books”", "E: fallback, no copy, hint for C", "Write “two books”: confirmed"],
    },
    { given: [], reveals: ["C: owner, “two books”", "E: no copy"], ends: ["E: fallback, no copy, hint for C"] },
  ],
  "read-repair": [
    { given: ["D: owner, crashed, corrupt"], reveals: ["D: owner, “two books”, repaired", "Read: “two books”"] },
    {
      given: ["D: owner, crashed, “two books”, stale", "E: fallback, crashed, no copy, hint for D"],
      reveals: ["D: owner, “three books”, repaired", "Read: “three books”"],
    },
  ],
  "merkle-trees": [
    { given: ["Their roots are equal"], reveals: ["So far they have sent 1 hash and 0 records"] },
    {
      given: ["So far they have sent 0 hashes and 0 records"],
      reveals: ["Their roots are equal", "So far they have sent 29 hashes and 2 records"],
      ends: ["Their roots are different"],
    },
  ],
  gossip: [{ given: ["0 of 12 nodes know the news"], reveals: ["12 of 12 nodes know the news", "Round 0: A"] }],
  "gray-failure": [{ given: ["Before the fault: a read at A", "D: running"], reveals: ["D has not replied"] }],
  amnesia: [
    { given: ["C: disk lost, no copy", "X: no copy", "A: owner, “two books”"], reveals: ["Read: “two books”"] },
  ],
  durability: [
    { given: ["Before the fault: a write at A", "C: fault"], reveals: ["C has not replied"] },
    { given: ["C: fault"], reveals: [], ends: ["C has not replied"] },
  ],
  leaving: [{ given: ["C: owner, “two books”"], reveals: ["C: has left, no copy", "B: owner, “two books”"] }],
  "last-ticket": [
    {
      given: [PARTITIONED],
      reveals: [
        "At A, B and D: Ada bought it, the bucket’s ticket is sold to Ada",
        "At C and E: Bob bought it, the bucket’s ticket is sold to Bob",
      ],
    },
    {
      given: [PARTITIONED, "At C and E: Bob wants the ticket"],
      reveals: [
        "At A, B and D: Ada bought it, the table’s ticket is sold to Ada",
        "At C and E: Bob refused, no majority",
      ],
    },
    { given: [], reveals: ["At C and E: Bob too late, the table’s ticket is sold to Ada"], ends: [PARTITIONED] },
  ],
  "sleeping-leader": [
    {
      given: ["A: leader in term 1, lease 1.5 s, log €10 1 1"],
      reveals: ["A: leader in term 1, cut off, no lease, log €10 1 1", "C: follower in term 2, log €10 1 1 2 €20 2 2"],
    },
    {
      given: ["A: leader in term 1, cut off, no lease, log €10 1 1"],
      reveals: ["A: follower in term 1, cut off, log €10 1 1 1"],
    },
    { given: ["A: follower in term 1, cut off, log €10 1 1 1"], reveals: [] },
  ],
  "hot-partition": [
    { given: ["1 of 2 busy", "10 keys", "all 10 admitted"], reveals: ["1 of 4 busy", "about 6 admitted"] },
    { given: ["1 of 4 busy", "throttling"], reveals: ["bursts 7 s after a pause"] },
    { given: ["1 of 4 busy", "about 6 admitted"], reveals: ["2 of 5 busy", "about 9 admitted"] },
    { given: ["2 of 5 busy"], reveals: ["all 20 admitted"] },
  ],
  "hot-key": [
    { given: ["1 of 1 busy", "1 keys", "all 10 admitted"], reveals: [] },
    { given: ["1 of 1 busy"], reveals: ["10 keys", "2 of 2 busy", "2 leaders"] },
    { given: ["all 10 admitted"], reveals: ["was limited to 20", "all 30 admitted"] },
  ],
};

/** Words that state a lesson's outcome. They belong in its takeaway, and nowhere before its questions. */
const SPOILERS: Readonly<Record<string, RegExp>> = {
  partitioning: /its (own )?share/,
  zones: /different zones/,
  quorums: /failed|undone/,
  "stale-read": /stale/,
  "vector-clocks": /replaces|siblings/,
  cart: /loses|back/,
  "last-write-wins": /highest timestamp|wrong clock/,
  "hinted-handoff": /fallback|delivers/,
  "read-repair": /repairs|checksum/,
  "merkle-trees": /descends|logarithm/,
  gossip: /a few others|rounds/,
  "gray-failure": /another node/,
  amnesia: /new node/,
  durability: /slowest/,
  leaving: /hands/,
  "last-ticket": /twice|refuses/,
  "sleeping-leader": /refused|stale/,
  "hot-partition": /dilutes|global/,
  "hot-key": /spread|No split/,
};

/** Matches a node's name in lowercase. The node "a" is recognised by the word or punctuation that follows it. */
const LOWERCASE_NODE = /(?<![\w’.“])(?:[b-fmx]|a(?=[.,]| (?:is|has|and)\b))(?![\w”])/;

const PICTURES = new Map(lessons.map((lesson) => [lesson.id, picturesOf(lesson)]));

// Paper: E7.
test("a busy partition splits among its hot keys, but not while it has only one", () => {
  const [one, ten] = PICTURES.get("hot-key")!;
  expect(one!.answered).toContain("1 of 1 busy");
  expect(ten!.answered).toContain("2 of 2 busy");
});

describe.each(lessons)("$id", (lesson) => {
  const pictures = PICTURES.get(lesson.id)!;

  test("each picture shows what its question says, and the outcome only afterwards", () => {
    expect(EXPECTED[lesson.id]).toHaveLength(pictures.length);
    for (const [i, { asked, answered }] of pictures.entries()) {
      const { given, reveals, ends = [] } = EXPECTED[lesson.id]![i]!;
      expect(asked).toEqual(expect.arrayContaining([...given, ...ends]));
      expect(answered).toEqual(expect.arrayContaining([...reveals]));
      expect(asked.filter((fact) => reveals.includes(fact))).toEqual([]);
      expect(answered.filter((fact) => ends.includes(fact))).toEqual([]);
    }
  });

  test("the pinned key is the key that each round reads and writes", () => {
    const others = lesson.rounds.flatMap(({ moves }, i) =>
      moves.filter((move) => "key" in move && move.key !== pictureOf(lesson, i, true).key),
    );
    expect(others).toEqual([]);
  });

  test("the takeaway states the outcome, and the title and the introduction do not", () => {
    expect(lesson.takeaway).toMatch(SPOILERS[lesson.id]!);
    expect(`${lesson.title} ${lesson.idea}`).not.toMatch(SPOILERS[lesson.id]!);
  });

  test("nodes are named with capitals", () => {
    const texts = lesson.rounds.flatMap(({ question, choices, action, why, moves }) => [
      question,
      action,
      why,
      ...Object.values(choices),
      ...moves.flatMap((move) => (move.do === "wait" ? (move.stops ?? []) : [])).map(({ says }) => says),
    ]);
    for (const text of [lesson.idea, lesson.takeaway, lesson.simplified, ...texts])
      expect(text).not.toMatch(LOWERCASE_NODE);
  });
});

test("the tour names nodes with capitals", () => {
  for (const { button, title, says, pointer } of STEPS)
    expect(`${button} ${title} ${says} ${pointer?.words}`).not.toMatch(LOWERCASE_NODE);
});
