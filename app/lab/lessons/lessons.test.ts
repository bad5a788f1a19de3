/** Plays each lesson without a page, and checks which choices turn out right. */

import { existsSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { Calls } from "../model/tables/calls.ts";
import { Timeline } from "../model/time/timeline.ts";
import { lessonNamed, lessons } from "./index.ts";
import { type Lesson, type Move, lastFound, setupOf } from "./lesson.ts";

/**
 * The right choice of each round, according to the paper and other sources. If a lesson differs, either the
 * lesson or the node is wrong.
 */
const RIGHT: Readonly<Record<string, readonly string[]>> = {
  partitioning: ["share", "fairer", "three"],
  zones: ["three", "yes"],
  quorums: ["failed", "after", "fresh"],
  "stale-read": ["stale", "error"],
  "vector-clocks": ["both", "one", "both"],
  "last-write-wins": ["stale", "emma"],
  cart: ["both", "ulysses", "yes", "wanted"],
  "hinted-handoff": ["yes", "none"],
  "read-repair": ["right", "after"],
  "merkle-trees": ["one", "dozens"],
  gossip: ["seconds"],
  "last-ticket": ["both", "ada", "taken"],
  "sleeping-leader": ["seconds", "refuses", "old"],
  "gray-failure": ["stand"],
  amnesia: ["value"],
  durability: ["little", "much"],
  leaving: ["three"],
  "hot-partition": ["six", "later", "among", "twenty"],
  "hot-key": ["never", "five", "first"],
};

function play(timeline: Timeline, moves: readonly Move[]): void {
  for (const move of moves) {
    if (move.do === "wait") timeline.playTo(timeline.now + move.forMs);
    else timeline.act(move);
  }
}

function observed(lesson: Lesson) {
  const timeline = new Timeline({ options: lesson.options, acts: [] }, Calls);
  return lesson.rounds.map((round, i) => {
    play(timeline, [...setupOf(lesson, i), ...round.moves]);
    return round.observe(timeline.world);
  });
}

test("there are at least twelve lessons, and each is found by its id", () => {
  expect(lessons.length).toBeGreaterThanOrEqual(12);
  for (const lesson of lessons) expect(lessonNamed(lesson.id)).toBe(lesson);
  expect(Object.keys(RIGHT)).toEqual(lessons.map(({ id }) => id));
});

test.each([
  ["placements", ["one", "two", "three"], "three"],
  ["dots", ["second", "both"], "both"],
])(
  "the folded lesson %s keeps its round, so that the answers of release 0.3.0 are marked as before",
  (id, ids, right) => {
    const lesson = lessonNamed(id)!;
    expect(lesson.id).toBe(id);
    expect(lesson.rounds.map(({ choices }) => Object.keys(choices))).toEqual([ids]);
    expect(observed(lesson).map(({ answer }) => answer)).toEqual([right]);
  },
);

describe.each(lessons)("$id", (lesson) => {
  // These two lessons simulate a heavy load.
  const tag = ["hot-key", "hot-partition"].includes(lesson.id) ? " @long" : "";

  test(`ends as the sources say${tag}`, () => {
    const seen = observed(lesson);
    expect(
      seen.map(({ answer }) => answer),
      JSON.stringify(seen),
    ).toEqual(RIGHT[lesson.id]);
  });

  test("has at least two choices in each round, and names a file that exists", () => {
    for (const { choices } of lesson.rounds) expect(Object.keys(choices).length).toBeGreaterThanOrEqual(2);
    expect(existsSync(new URL(`../../../${lesson.file}`, import.meta.url)), lesson.file).toBe(true);
  });
});

test("a failed read has found nothing, even if an earlier one found a value", () => {
  const timeline = new Timeline({ options: lessons[0]!.options, acts: [] });
  const key = "carts/ada";
  play(timeline, [
    { do: "put", node: "a", key, value: "milk", context: "none" },
    { do: "wait", forMs: 1_000 },
    { do: "get", node: "a", key },
    { do: "wait", forMs: 1_000 },
  ]);
  expect(lastFound(timeline.world, key)).toEqual(["milk"]);
  play(timeline, [
    { do: "cut", side: ["a"], other: ["b", "c", "d", "e"] },
    { do: "get", node: "a", key, r: 3 },
  ]);
  expect(lastFound(timeline.world, key)).toEqual([]);
  timeline.playTo(timeline.now + 20_000);
  expect(lastFound(timeline.world, key)).toEqual([]);
});
