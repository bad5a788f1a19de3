/**
 * Runs the tour and all lessons the way a beginner would. `npm run test:rest` uses a phone viewport with reduced
 * motion, in which lessons jump from event to event. The full run plays them at normal speed, at both widths, and
 * prints the durations.
 */

import { type Page, expect } from "@playwright/test";
import { assignments } from "../../app/lab/assignments/index.ts";
import { EXERCISE_TITLES } from "../../app/lab/exercises/titles.ts";
import { lessonNamed, lessons } from "../../app/lab/lessons/index.ts";
import { unbroken } from "../../app/lab/lessons/lesson.ts";
import { STEPS } from "../../app/lab/tour/steps.ts";
import { type Sight, nextSight } from "./beginner.ts";
import { FULL } from "../support/full.ts";
import { assertAccessible, test } from "../support/lab-page.ts";

/** The viewports of a phone and a laptop, excluding the browser's own toolbars. */
const [PHONE, DESK] = [
  { width: 390, height: 664 },
  { width: 1280, height: 720 },
];
/** A laptop's window at 200% zoom. */
const ZOOMED = { width: 640, height: 400 };
const PRESSES_MAX = 200;

/** Asserts that the ring's nodes, the figure, the question and its choices are all in the window and not covered. */
async function assertInSight(page: Page, what: string): Promise<void> {
  const hidden = () =>
    page.evaluate(() =>
      [...document.querySelectorAll("[data-node], .task figure, .task legend, [data-choice]")].flatMap((part) => {
        const { left, top, bottom, width, height } = part.getBoundingClientRect();
        const isOnTop = part.contains(document.elementFromPoint(left + width / 2, top + height / 2));
        const fits = top >= 0 && bottom <= innerHeight && (part instanceof SVGElement || part.scrollWidth <= width + 1);
        return isOnTop && fits ? [] : [part.textContent];
      }),
    );
  await expect.poll(hidden, { message: `out of sight at ${page.viewportSize()!.width} px: ${what}` }).toEqual([]);
}

for (const viewport of FULL ? [PHONE, DESK] : [PHONE])
  test(`at ${viewport.width} px, the most prominent button leads through all lessons @full`, async ({ openLab }) => {
    test.slow(FULL);
    const page = await openLab({ viewport, reducedMotion: FULL ? "no-preference" : "reduce" });
    await page.goto("/#/lab");
    const sights: Sight[] = [];
    const seconds = new Map<string, number>();
    let sight = await nextSight(page, undefined);
    await expect(page.locator("[data-node]")).toHaveCount(1);
    await expect(page.getByTestId("lab-paused")).toHaveCount(0);
    while (sight.place !== "lessons") {
      const [before, pressedAt] = [sight, performance.now()];
      expect(sights.push(before)).toBeLessThan(PRESSES_MAX);
      if (before.step === "predict") await assertInSight(page, before.text);
      await page.mouse.click(before.x, before.y);
      sight = await nextSight(page, before);
      seconds.set(before.place, (seconds.get(before.place) ?? 0) + (performance.now() - pressedAt) / 1_000);
      // `nextSight` has already seen the text change. A press that advances the simulation must change the picture too.
      if (before.place === "tour" || ["predict", "do"].includes(before.step))
        expect(sight.picture !== before.picture, `the picture changes after: ${before.text}`).toBe(true);
    }

    expect(sights.filter(({ place }) => place === "tour")).toHaveLength(STEPS.length);
    for (const { id, rounds } of lessons) {
      const at = (wanted: string) => sights.filter(({ place, step }) => place === id && step === wanted);
      for (const [i, { question, choices }] of rounds.entries()) {
        const [asked, { outcome }] = [at("predict")[i]!, at("compare")[i]!];
        expect(asked.text).toContain(unbroken(question));
        expect(asked.hiddenPx, question).toBe(0);
        expect(Object.values(choices)).toContain(asked.words);
        expect(Object.keys(choices)).toContain(outcome.answer);
        expect(outcome.right).toBe(String(choices[outcome.answer!] === asked.words));
      }
    }
    await expect(page.locator("[data-state=done]")).toHaveCount(lessons.length);
    await page.goto(`/#/lab/lesson/${lessons[0]!.id}`);
    await page.reload();
    await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", "over");
    if (!FULL) return;
    const total = [...seconds.values()].reduce((sum, each) => sum + each);
    const each = [...seconds].map(([place, spent]) => `${place} ${spent.toFixed(0)}`).join(", ");
    console.log(`${viewport.width} px: ${sights.length} presses in ${total.toFixed(0)} s (${each})`);
  });

test("questions stay in sight with their ring and figure, on a laptop and at 200% zoom @full", async ({ openLab }) => {
  test.slow(FULL);
  const page = await openLab({ viewport: ZOOMED, reducedMotion: "reduce" });
  for (const { id, rounds } of lessons.filter((lesson) => FULL || lesson.rounds.some(({ figure }) => figure))) {
    await page.goto(`/#/lab/lesson/${id}`);
    await page.locator(`[data-lesson=${id}]`).getByTestId("lab-next").click();
    for (const { question, moves } of rounds) {
      await expect(page.getByText(question)).toBeVisible();
      for (const viewport of [ZOOMED, DESK]) {
        await page.setViewportSize(viewport);
        await assertInSight(page, question);
      }
      await page.setViewportSize(ZOOMED);
      await page.getByTestId("lab-next").click();
      if (moves.some((move) => move.do === "wait" && move.stops?.length)) await page.getByTestId("lab-finish").click();
      await expect(page.getByTestId("lesson-outcome")).toBeVisible();
      await page.getByTestId("lab-next").click();
    }
    await expect(page.getByTestId("lesson-takeaway")).toBeVisible();
  }
});

test("the first prediction counts after going back, after a reload and when a lesson is repeated", async ({
  openLab,
}) => {
  const page = await openLab({ reducedMotion: "reduce" });
  const { choices } = lessonNamed("partitioning")!.rounds[0]!;
  const predict = async (choice: string): Promise<void> => {
    await page.locator(`[data-choice=${choice}]`).click();
    await page.getByTestId("lab-finish").click();
    await expect(page.getByTestId("lesson-outcome")).toHaveAttribute("data-right", "false");
    await expect(page.getByTestId("lesson-first")).toContainText(choices["all"]!);
    if (choice !== "all") await expect(page.getByTestId("lesson-last")).toContainText(choices[choice]!);
  };
  await page.goto("/#/lab/lesson/partitioning");
  await page.getByTestId("lab-next").click();
  await predict("all");
  await page.getByTestId("lab-back").click();
  await predict("share");
  await page.reload();
  await page.getByTestId("lab-next").click();
  await predict("none");
  await assertAccessible(page, ".task");
  await expect(page.getByTestId("lesson-takeaway")).toHaveCount(0);
  await page.getByTestId("lab-next").click();
  await expect(page.getByTestId("lesson-takeaway")).toBeVisible();
  await assertAccessible(page, ".task");
  await page.getByText("Repeat this lesson").click();
  await predict("share");
});

test("the list links to every lesson, assignment and exercise, and to the homework", async ({ openLab }) => {
  const page = await openLab();
  await page.goto("/#/lab/lessons");
  await expect(page.getByTestId("lessons").getByRole("link")).toHaveCount(lessons.length);
  const links = [
    ...assignments.map(({ id }) => `#/lab/assignment/${id}?seed=1`),
    ...Object.keys(EXERCISE_TITLES).map((id) => `#/lab/exercise/${id}?seed=1`),
    "#/lab/homework",
  ];
  for (const href of links) await expect(page.locator(`a[href="${href}"]`)).toHaveCount(1);
  await page.getByRole("button", { name: "Code exercises" }).press("Enter");
  await expect(page.getByTestId("exercises")).toBeInViewport();
  await assertAccessible(page);
});

test("a lesson with motion pauses at its event, and Back returns to the same world", async ({ openLab }) => {
  const page = await openLab();
  await page.goto("/#/lab/lesson/amnesia");
  const hash = () => page.evaluate(() => window.tabringLab!.hash);
  await page.getByTestId("lab-next").click();
  const begun = await hash();
  await page.locator("[data-choice=value]").click();
  await expect(page.getByTestId("lesson-stop")).toContainText("X has no copy");
  await expect(page.getByTestId("lab-paused")).toBeVisible();
  await expect(page.locator("[data-family=request]")).toBeVisible();
  await page.getByTestId("lab-back").click();
  await expect(page.getByText(lessonNamed("amnesia")!.rounds[0]!.question)).toBeVisible();
  expect(await hash()).toBe(begun);
});

test("the tour goes back, and goes on after the visitor has crashed its only node", async ({ openLab }) => {
  const page = await openLab({ reducedMotion: "reduce" });
  await page.goto("/#/lab");
  await expect(page.getByTestId("tour")).toBeVisible();
  await page.locator("[data-node=a]").click();
  await page.getByRole("button", { name: "Crash", exact: true }).click();
  await expect(page.getByTestId("lab-narration")).toContainText("A has crashed");
  await page.getByTestId("lab-next").click();
  await expect(page.locator("[data-tags=a]")).toHaveText("2 books");
  await page.getByTestId("lab-back").click();
  await expect(page.locator("[data-tags=a]")).toHaveText("1 book");
});
