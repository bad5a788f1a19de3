/** Checks that each question of each lesson is calm, accessible and fully in sight. CI runs a sample of the lessons. */

import { type Page, expect } from "@playwright/test";
import { lessons } from "../../app/lab/lessons/index.ts";
import { assertNoViolations, test } from "../support/lab-page.ts";

const [WORDS_MAX, CONTROLS_MAX] = [120, 12];
const LAPTOP = { width: 1280, height: 800 };
/** A phone without its browser's toolbars, and a laptop's window at 200% zoom. */
const SMALL = [
  { width: 390, height: 664 },
  { width: 640, height: 400 },
];
const SAMPLE = ["vector-clocks", "sleeping-leader"];

/** Counts what is in the window. Every label of the drawing is a word, even a single letter or number. */
function countInSight(page: Page): Promise<{ words: number; controls: number }> {
  return page.evaluate(() => {
    const isSeen = ({ width, height, top, bottom }: DOMRect, element: Element): boolean =>
      Math.min(width, height, element.getBoundingClientRect().width) > 1 &&
      top < innerHeight &&
      bottom > 0 &&
      element.checkVisibility({ visibilityProperty: true });
    let words = 0;
    const [texts, range] = [document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), document.createRange()];
    for (let text = texts.nextNode(); text !== null; text = texts.nextNode()) {
      range.selectNodeContents(text);
      if (isSeen(range.getBoundingClientRect(), text.parentElement!))
        words += text.textContent!.match(/\S*[\p{L}\p{N}]\S*/gu)?.length ?? 0;
    }
    const controls = document.querySelectorAll("a[href], button, input, select, summary, [role=button], [role=tab]");
    return { words, controls: [...controls].filter((each) => isSeen(each.getBoundingClientRect(), each)).length };
  });
}

/** The texts of those among the subject, the question and its choices that are covered or leave the window. */
function outOfSight(page: Page): Promise<(string | null)[]> {
  return page.evaluate(() =>
    [...document.querySelectorAll("[data-testid=subject], .task legend, [data-choice]")].flatMap((part) => {
      const { left, top, bottom, width, height } = part.getBoundingClientRect();
      const isOnTop = part.contains(document.elementFromPoint(left + width / 2, top + height / 2));
      return isOnTop && top >= 0 && bottom <= innerHeight ? [] : [part.textContent];
    }),
  );
}

for (const { id, rounds } of lessons) {
  const tag = SAMPLE.includes(id) ? "" : " @long";
  test(`each question of ${id} shows its subject, few words and few controls${tag}`, async ({ openLab }) => {
    const page = await openLab({ viewport: LAPTOP, reducedMotion: "reduce" });
    await page.goto(`/#/lab/lesson/${id}`);
    const next = page.locator(`[data-lesson=${id}]`).getByTestId("lab-next");
    await next.click();
    for (const { question, moves } of rounds) {
      await expect(page.getByText(question)).toBeVisible();
      const { words, controls } = await countInSight(page);
      expect.soft(words, `words at: ${question}`).toBeLessThanOrEqual(WORDS_MAX);
      expect.soft(controls, `controls at: ${question}`).toBeLessThanOrEqual(CONTROLS_MAX);
      await expect(page.getByTestId("subject").locator("> * > *").first()).toBeVisible();
      await assertNoViolations(page, question);
      for (const viewport of [...SMALL, LAPTOP]) {
        await page.setViewportSize(viewport);
        await expect.poll(() => outOfSight(page), { message: `at ${viewport.width} px: ${question}` }).toEqual([]);
      }
      await next.click();
      if (moves.some((move) => move.do === "wait" && move.stops?.length)) await page.getByTestId("lab-finish").click();
      await expect(page.getByTestId("lesson-outcome")).toBeVisible();
      await next.click();
    }
    await expect(page.getByTestId("lesson-takeaway")).toBeVisible();
  });
}
