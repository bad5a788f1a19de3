/**
 * Runs the tour and the first unit the way a beginner would. `npm run test:rest` uses a phone viewport with reduced
 * motion, in which lessons jump from event to event. The full run plays them at normal speed, at both widths.
 */

import { expect } from "@playwright/test";
import { assignments } from "../../app/lab/assignments/index.ts";
import { UNITS, unitOf } from "../../app/lab/course/units.ts";
import { lessonNamed, lessons } from "../../app/lab/lessons/index.ts";
import { unbroken } from "../../app/lab/lessons/lesson.ts";
import { STEPS } from "../../app/lab/tour/steps.ts";
import { type Sight, nextSight } from "./beginner.ts";
import { FULL } from "../support/full.ts";
import { assertAccessible, pass, test } from "../support/lab-page.ts";

/** The viewports of a phone and a laptop, excluding the browser's own toolbars. */
const [PHONE, DESK] = [
  { width: 390, height: 664 },
  { width: 1280, height: 720 },
];
const PRESSES_MAX = 100;

for (const viewport of FULL ? [PHONE, DESK] : [PHONE])
  test(`at ${viewport.width} px, the most prominent button leads through the first unit @full`, async ({ openLab }) => {
    test.slow(FULL);
    const page = await openLab({ viewport, reducedMotion: FULL ? "no-preference" : "reduce" });
    await page.goto("/#/lab");
    const sights: Sight[] = [];
    let sight = await nextSight(page, undefined);
    await expect(page.locator("[data-node]")).toHaveCount(1);
    await expect(page.getByTestId("lab-paused")).toHaveCount(0);
    while (sight.place !== "unit") {
      const before = sight;
      expect(sights.push(before)).toBeLessThan(PRESSES_MAX);
      await page.mouse.click(before.x, before.y);
      sight = await nextSight(page, before);
      // `nextSight` has already seen the text change. A press that advances the simulation must change the picture too.
      if (before.place === "tour" || ["predict", "do"].includes(before.step))
        expect(sight.picture !== before.picture, `the picture changes after: ${before.text}`).toBe(true);
    }

    expect(sights.filter(({ place }) => place === "tour")).toHaveLength(STEPS.length);
    const taken = UNITS[0]!.lessons.map((id) => lessonNamed(id)!);
    for (const { id, rounds } of taken) {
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
    await expect(page.locator("[data-state=done]")).toHaveCount(taken.length);
    await page.goto(`/#/lab/lesson/${lessons[0]!.id}`);
    await page.reload();
    await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", "over");
  });

test("Explore opens the bench on the same world, and the way back undoes the experiments", async ({ openLab }) => {
  const page = await openLab({ reducedMotion: "reduce" });
  await page.goto("/#/lab/lesson/stale-read");
  const hash = () => page.evaluate(() => window.tabringLab!.hash);
  await page.getByTestId("lab-next").click();
  for (const [step, panel] of [
    ["predict", "Node"],
    ["compare", "Request"],
  ] as const) {
    await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", step);
    const [begun, drawn] = [await hash(), await page.getByTestId("subject").getAttribute("aria-label")];
    await page.getByTestId("lab-explore").click();
    await expect(page.getByRole("tab", { selected: true })).toHaveText(panel);
    expect(await hash()).toBe(begun);
    await page.locator("[data-node=a]").press("x");
    await pass(page, 2);
    expect(await hash()).not.toBe(begun);
    await page.getByTestId("lab-explore").click();
    await expect(page.getByTestId("subject")).toHaveAttribute("aria-label", drawn!);
    await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", step);
    expect(await hash()).toBe(begun);
    if (step === "compare") break;
    await page.locator("[data-choice=stale]").click();
    await page.getByTestId("lab-finish").click();
  }
  await page.getByRole("link", { name: "Quorums" }).click();
  await expect(page).toHaveURL(/unit\/quorums$/);
});

test("a task keeps its card in sight beside its one panel", async ({ openLab }) => {
  const page = await openLab();
  for (const [id, last] of [
    ["returning-book", "lab-carts-found"],
    ["table-offline", "lab-seats"],
  ] as const) {
    await page.goto(`/#/lab/assignment/${id}?seed=1`);
    await page.getByTestId(last).scrollIntoViewIfNeeded();
    await expect(page.locator(`[data-assignment=${id}]`)).toBeInViewport({ ratio: 1 });
    await expect(page.getByRole("tab")).toHaveCount(0);
  }
  await assertAccessible(page);
});

test("the first prediction counts after going back, after a reload and when a lesson is repeated", async ({
  openLab,
}) => {
  const page = await openLab({ reducedMotion: "reduce" });
  const { choices } = lessonNamed("last-write-wins")!.rounds[0]!;
  const predict = async (choice: string): Promise<void> => {
    await page.locator(`[data-choice=${choice}]`).click();
    await page.getByTestId("lab-finish").click();
    await expect(page.getByTestId("lesson-outcome")).toHaveAttribute("data-right", "false");
    await expect(page.getByTestId("lesson-first")).toContainText(choices["fresh"]!);
    if (choice !== "fresh") await expect(page.getByTestId("lesson-last")).toContainText(choices[choice]!);
  };
  await page.goto("/#/lab/lesson/last-write-wins");
  await page.getByTestId("lab-next").click();
  await predict("fresh");
  await page.getByTestId("lab-back").click();
  await predict("stale");
  await page.reload();
  await page.getByTestId("lab-next").click();
  await predict("both");
  await assertAccessible(page, ".task");
  await page.getByTestId("lab-next").click();
  await page.locator("[data-choice=emma]").click();
  await page.getByTestId("lab-finish").click();
  await expect(page.getByTestId("lesson-outcome")).toHaveAttribute("data-right", "true");
  await expect(page.getByTestId("lesson-takeaway")).toHaveCount(0);
  await page.getByTestId("lab-next").click();
  await expect(page.getByTestId("lesson-takeaway")).toBeVisible();
  await assertAccessible(page, ".task");
  await page.getByText("Repeat this lesson").click();
  await predict("stale");
  const id = await page.getByTestId("lesson").getAttribute("data-lesson");
  await page.goto(page.url().replace(/#.*/, `#/lab/unit/${unitOf("lesson", id!)!.id}`));
  await expect(page.locator(`a[data-lesson="${id}"]`)).toContainText("Done");
});

test("the course's pages link to every lesson, assignment and exercise, and to the manual", async ({ openPage }) => {
  const page = await openPage("#/lab/lessons");
  const linked = () => page.locator("main a").evaluateAll((links) => links.map((link) => link.getAttribute("href")));
  await expect(page.getByTestId("units").getByRole("link")).toHaveCount(UNITS.length);
  const found = await linked();
  await page.getByTestId("units").getByRole("link").first().click();
  for (const { title } of UNITS) {
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(title);
    found.push(...(await linked()));
    if (title !== UNITS.at(-1)!.title) await page.getByRole("link", { name: /^Next: / }).click();
  }
  const links = [
    ...lessons.map(({ id }) => `#/lab/lesson/${id}`),
    ...assignments.map(({ id }) => `#/lab/assignment/${id}?seed=1`),
    ...UNITS.flatMap(({ exercises }) => exercises).map((id) => `#/lab/exercise/${id}?seed=1`),
    "#/lab/homework",
  ];
  expect(links.filter((href) => !found.includes(href))).toEqual([]);
  await page.getByRole("link", { name: "Manual" }).click();
  await page.getByRole("link", { name: "vector clocks", exact: true }).click();
  await expect(page.getByTestId("lesson")).toContainText("Vector clocks");
});

test("a lesson with motion pauses at its event, and Back returns to the same world", async ({ openLab }) => {
  const page = await openLab();
  await page.goto("/#/lab/lesson/amnesia");
  const hash = () => page.evaluate(() => window.tabringLab!.hash);
  await page.getByTestId("lab-next").click();
  const begun = await hash();
  await page.locator("[data-choice=value]").click();
  await expect(page.getByTestId("lesson-stop")).toContainText("X has no copy");
  await expect(page.getByTestId("lab-next")).toHaveText("Continue");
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
  await expect(page.locator("[data-tags=a]")).toContainText("2 books");
  await page.getByTestId("lab-back").click();
  await expect(page.locator("[data-tags=a]")).toContainText("1 book");
});

test("the lesson on hints writes at the node from which the copies leave, and counts before Continue", async ({
  openPage,
}) => {
  const page = await openPage("#/lab/lesson/hinted-handoff", { reducedMotion: "reduce" });
  const card = page.getByTestId("lesson");
  await card.getByRole("button", { name: "Start" }).click();
  await card.locator("[data-choice=yes]").click();
  await expect(card).toContainText("A client writes at A.");
  await expect(async () => {
    if ((await card.getAttribute("data-step")) === "do") await card.locator("button.primary").click();
    await expect(card).toHaveAttribute("data-step", "compare", { timeout: 1_000 });
  }).toPass();
  const senders = await page.evaluate(() => {
    const { trace, nodes } = window.tabringLab!.scene.world;
    const copies = trace.filter(({ event }) => event.what === "sent" && event.kind === "replica-put");
    return [...new Set(copies.map(({ node }) => nodes.find(({ id }) => id === node)!.name))];
  });
  expect(senders).toEqual(["a"]);
  await page.goto(`/#/lab/unit/${unitOf("lesson", "hinted-handoff")!.id}`);
  await expect(page.locator("a[data-lesson=hinted-handoff]")).toContainText("Started");
});
