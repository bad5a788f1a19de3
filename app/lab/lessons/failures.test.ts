/** Checks the numbers in the texts about repair against the drawings and the panels, at each stop of the lesson. */

import { expect, test } from "vitest";
import { Timeline } from "../model/time/timeline.ts";
import { newsSpread } from "../model/views/gossip-spread.ts";
import { spanWords } from "../lab-words.ts";
import { Playback } from "../playback.ts";
import type { SpreadSubject } from "../subjects/spread.ts";
import type { Subject } from "../subjects/subject.ts";
import type { TreesSubject } from "../subjects/trees.ts";
import { lessonNamed } from "./index.ts";
import { setupOf, subjectOf } from "./lesson.ts";

/** Returns what the last round draws at each stop and at its end. */
function watched(id: string) {
  const lesson = lessonNamed(id)!;
  const time = new Timeline({ options: lesson.options, acts: [] });
  const playback = new Playback({ time, key: lesson.key, request: undefined }, (act) => time.act(act));
  const drawn = lesson.rounds.map(({ moves }, i) => {
    const subjects: Subject[] = [];
    playback.begin(setupOf(lesson, i));
    playback.finish();
    for (playback.begin(moves); playback.performing;) {
      playback.pass(Infinity, 0);
      subjects.push(subjectOf(lesson, i, time.world, "playing")!);
    }
    return subjects;
  });
  return { drawn: drawn.at(-1)!, world: time.world, seen: lesson.rounds.at(-1)!.observe(time.world).seen };
}

test("a tree comparison descends along one hash in eight, and sends one record each way", () => {
  const { drawn, seen } = watched("merkle-trees");
  const verdicts = (drawn as TreesSubject[]).map(({ levels }) =>
    levels.map((hashes) => hashes.flatMap(({ verdict, isOnPath }) => (verdict ? `${verdict} ${isOnPath}` : [])).sort()),
  );
  const row = ["differs true", ...Array<string>(7).fill("equal false")];
  expect(verdicts[0]).toEqual([["differs true"], row, [], []]);
  expect(verdicts[1]).toEqual([["differs true"], row, row, row]);
  const { records, hashesSent, recordsSent } = drawn.at(-1) as TreesSubject;
  expect(hashesSent).toBe(3 * (1 + 8) + records.length);
  expect(records[0]).toEqual({ key: "carts/7", values: ["2 books", "2 books"] });
  expect(recordsSent).toBe(2);
  expect(seen).toBe(`For 500 keys, A and B sent ${hashesSent} hashes and ${recordsSent} records.`);
});

test("gossip multiplies and then slows down, in as many rounds as the Gossip panel reports", () => {
  const { drawn, world, seen } = watched("gossip");
  const sizes = (drawn as SpreadSubject[]).map(({ rounds }) => rounds.map(({ length }) => length));
  expect(sizes[0]).toEqual([1, 3]);
  const last = sizes.at(-1)!;
  expect(last[2]).toBeGreaterThan(last[1]!);
  expect(last.at(-1)).toBeLessThan(last[2]!);
  const { heard, rounds, beganAt, endedAt } = newsSpread(world.trace)!;
  expect(last).toHaveLength(rounds + 1);
  expect(seen).toBe(`${heard.length} nodes knew after ${rounds} rounds and ${spanWords(endedAt - beganAt)}.`);
});
