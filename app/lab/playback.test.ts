/** Plays the lessons and the tour frame by frame, without a page: how long they take, and where they pause. */

import { expect, test } from "vitest";
import { sampleOf } from "../../src/base/testing/sample.ts";
import { Calls } from "./model/tables/calls.ts";
import { Timeline } from "./model/time/timeline.ts";
import { type LabOptions, defaultLabOptions } from "./model/worlds/options.ts";
import { eventWords, latestEvent } from "./bench/narration.ts";
import { tagsOf } from "./bench/node-tags.ts";
import { lessons } from "./lessons/index.ts";
import { type Move, get, put, wait } from "./lessons/lesson.ts";
import { AUTOMATIC, Playback } from "./playback.ts";
import { STEPS, TOUR_KEY as KEY, TOUR_OPTIONS } from "./tour/steps.ts";

const FRAME_MS = 20;

function visit(options: LabOptions, key = KEY) {
  const time = new Timeline({ options, acts: [] }, Calls);
  const playback = new Playback({ time, key, request: undefined }, (act) => time.act(act));
  const perform = (moves: readonly Move[]): void => {
    playback.begin(moves);
    playback.finish();
  };
  const labels = (): string =>
    time.world.nodes
      .flatMap((node) => tagsOf(node, time.world, key, {}).map(({ words }) => `${node.name} ${words}`))
      .join(", ");
  return { time, playback, perform, labels };
}

test.each(sampleOf(lessons))(
  "$id plays in half a minute, pauses at each event, and ends as it does when skipped",
  (lesson) => {
    const [watched, skipped] = [visit(lesson.options, lesson.key), visit(lesson.options, lesson.key)];
    const moves = lesson.rounds.flatMap(({ setup = [], moves }) => [...setup, ...moves]);
    skipped.perform([...lesson.before, ...moves]);
    watched.perform(lesson.before);
    const { playback } = watched;
    const stops: string[] = [];
    let realMs = 0;
    for (playback.begin(moves); playback.performing; realMs += FRAME_MS) {
      playback.pass(FRAME_MS, AUTOMATIC);
      if (playback.stoppedAt !== undefined) stops.push(playback.stoppedAt);
    }
    expect(stops).toEqual(
      moves.flatMap((move) => (move.do === "wait" ? (move.stops ?? []) : [])).map(({ says }) => says),
    );
    expect(realMs).toBeLessThan(30_000);
    expect(watched.time.hash).toBe(skipped.time.hash);
  },
);

test("time is slow only while a message about the chosen key is on its way", () => {
  const { time, playback, perform } = visit(defaultLabOptions);
  const passedIn = (realMs: number): number => {
    const before = time.now;
    playback.pass(realMs, AUTOMATIC);
    return time.now - before;
  };
  perform([put("a", "another key", "x", "none")]);
  expect(passedIn(500)).toBeCloseTo(500);
  perform([put("a", KEY, "x", "none")]);
  expect(passedIn(500)).toBeLessThan(50);
  passedIn(3_000);
  expect(passedIn(500)).toBeCloseTo(500);
});

test.each([0, 777, 12_345])("the tour shows what it says if each step is read for %i ms", (readMs) => {
  const { perform, labels } = visit(TOUR_OPTIONS);
  const shown = STEPS.map(({ moves }) => {
    perform([wait(readMs), ...moves]);
    return labels().replaceAll(/ books?/g, "");
  });
  const spread = "a 3, c 3, d 3";
  expect(shown).toEqual([
    "a 1",
    "a 2",
    "a 2, b 2, c 2",
    "a 3, b 3, c 3",
    spread,
    spread,
    spread,
    "a 4, c 3, d 4, e hint for C",
    "a 4, c 4, d 4",
  ]);
});

test("each action is told in everyday words", () => {
  const { time, perform } = visit(defaultLabOptions);
  const told: readonly (readonly [Move, RegExp])[] = [
    [put("a", KEY, "milk", "none"), /^A writes “milk”, and is waiting/],
    [wait(500), /^The write at A is saved: \w and \w confirmed/],
    [get("b", KEY), /^B reads/],
    [wait(500), /^B has read “milk”/],
    [{ do: "crash", node: "e" }, /^E has crashed/],
    [{ do: "restart", node: "e" }, /^E has restarted/],
    [{ do: "slow", node: "e", factor: 20 }, /20 times as long/],
    [{ do: "gray", node: "e", byMs: undefined }, /^E answers only/],
    [{ do: "cut", side: ["a"], other: ["b", "c", "d", "e"] }, /^The network is cut, separating A from B, C, D and E/],
    [get("a", KEY), /^A reads/],
    [wait(9_000), /too few nodes answered/],
    [{ do: "heal" }, /healed/],
  ];
  for (const [move, words] of told) {
    perform([move]);
    expect(eventWords(time.world, latestEvent(time.world, KEY)!)).toMatch(words);
  }
});
