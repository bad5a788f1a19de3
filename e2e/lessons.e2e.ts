/** Takes each lesson as a learner does: nothing happens before a prediction, and the outcome is compared with it. */

import { type BrowserContextOptions, expect, type Page } from "@playwright/test";
import type { Lesson } from "../app/lab/lessons/lesson.ts";
import { lessons } from "../app/lab/lessons/index.ts";
import { type OpenPage, test } from "./lab-page.ts";

/** Opens the lesson and goes through all of its rounds. */
async function finish(lesson: Lesson, openPage: OpenPage, options: BrowserContextOptions): Promise<Page> {
  const page = await openPage(`#/lab/lesson/${lesson.id}`, options);
  for (const round of lesson.rounds) {
    await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", "predict");
    await expect(page.getByText(round.question)).toBeVisible();
    await expect(page.getByTestId("lesson-do")).toBeDisabled();
    const choice = Object.keys(round.choices)[0]!;
    await page.locator(`[data-choice="${choice}"]`).check();
    await page.getByTestId("lesson-do").click();
    const outcome = page.getByTestId("lesson-outcome");
    await outcome.or(page.getByTestId("lesson-finish")).first().waitFor();
    // In one step, because the button goes when the animation ends by itself.
    await page.getByTestId("lesson-finish").evaluateAll((buttons: HTMLElement[]) => buttons[0]?.click());
    const answer = (await outcome.getAttribute("data-answer"))!;
    expect(Object.keys(round.choices)).toContain(answer);
    await expect(outcome).toHaveAttribute("data-right", String(answer === choice));
    await page.getByTestId("lesson-go-on").click();
  }
  await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", "over");
  return page;
}

for (const lesson of lessons)
  test(`the lesson “${lesson.title}” can be finished`, async ({ openPage }) => {
    // The end of each round is shown at once.
    await finish(lesson, openPage, { reducedMotion: "reduce" });
  });

test("a lesson that was finished, with its animations, is still finished after a reload, and in the list", async ({
  openPage,
}) => {
  const lesson = lessons[0]!;
  const page = await finish(lesson, openPage, {});
  await page.reload();
  await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", "over");
  await page.goto("/#/lab/lessons");
  await expect(page.locator(`[data-lesson="${lesson.id}"]`)).toHaveAttribute("data-state", "done");
});
