import { expect, onTestFinished, test, vi } from "vitest";
import { lessons } from "../../lab/lessons/index.ts";
import { LESSONS } from "./narration.ts";
import { HOLD_MS, Story } from "./story.svelte.ts";

test("the sentences link to lessons that exist, under their titles", () => {
  expect(Object.fromEntries(lessons.map(({ id, title }) => [id, title]))).toMatchObject(LESSONS);
});

test("each happening is held, except that the visitor's own action comes at once", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const story = new Story();
  for (const node of ["b", "c", "c", "d"]) story.tell({ kind: "joined", node });
  expect(story.current?.happening).toMatchObject({ node: "b" });
  vi.advanceTimersByTime(2 * HOLD_MS);
  expect(story.current?.happening).toMatchObject({ node: "d" });
  story.tell({ kind: "cut", node: "a" });
  expect(story.current?.happening).toMatchObject({ node: "a" });
  story.step(-1);
  vi.advanceTimersByTime(2 * HOLD_MS);
  expect([story.current?.happening, story.isResting]).toMatchObject([{ node: "d" }, false]);
});
