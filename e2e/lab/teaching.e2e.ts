/** Tests the features for teachers: large text, the keys of a presentation remote, and the table of answers. */

import { type Page, expect } from "@playwright/test";
import { answerTo } from "../../app/lab/assignments/assignment.ts";
import { assignmentNamed } from "../../app/lab/assignments/index.ts";
import { lessonNamed } from "../../app/lab/lessons/index.ts";
import { nodeLabel } from "../../app/lab/node-label.ts";
import { chooseNode, assertAccessible, pass, test } from "../support/lab-page.ts";

/** Stores a class as the teacher's page does (`app/class/taught.ts`), which would need a server. */
function rememberClass(page: Page): Promise<unknown> {
  return page.evaluate(
    () =>
      new Promise((resolve) => {
        const opening = indexedDB.open("tabring-teacher");
        opening.onsuccess = () => {
          const transaction = opening.result.transaction("classes", "readwrite");
          const invite = { cluster: "class", secret: "secret" };
          transaction.objectStore("classes").put({ invite, atMs: 1, minutes: 45, had: [], unlisted: [] }, "class");
          transaction.oncomplete = () => resolve(opening.result.close());
        };
      }),
  );
}

test.describe("in the lab, without a server", () => {
  test("a key and the address switch to big type, in which Page Down and Page Up move through a lesson", async ({
    openPage,
  }) => {
    const page = await openPage("#/lab/lesson/hinted-handoff", {
      reducedMotion: "reduce",
      viewport: { width: 1280, height: 900 },
    });
    await expect(page.getByTestId("lesson")).toBeVisible();
    const sizeOf = () =>
      page.locator("#lesson-title + p").evaluate((part) => parseFloat(getComputedStyle(part).fontSize));
    const small = await sizeOf();
    await page.keyboard.press("b");
    await expect(page.getByTestId("lab-page")).toHaveAttribute("data-big", "true");
    expect(await sizeOf()).toBeGreaterThan(small * 1.3);
    expect(new URL(page.url()).hash).toContain("big");
    await page.reload();
    await expect(page.getByTestId("lab-page")).toHaveAttribute("data-big", "true");
    await assertAccessible(page);

    const lesson = lessonNamed("hinted-handoff")!;
    const step = (name: string) => expect(page.getByTestId("lesson")).toHaveAttribute("data-step", name);
    await step("intro");
    await page.keyboard.press("PageDown");
    await step("predict");
    const begun = await page.evaluate(() => window.tabringLab!.hash);
    await page.keyboard.press("PageDown");
    await step("do");
    await page.keyboard.press("PageDown");
    await step("compare");
    await page.keyboard.press("PageDown");
    await expect(page.getByText(lesson.rounds[1]!.question)).toBeVisible();
    await page.keyboard.press("PageUp");
    await expect(page.getByText(lesson.rounds[0]!.question)).toBeVisible();
    // Going back one step restores exactly the same world.
    expect(await page.evaluate(() => window.tabringLab!.hash)).toBe(begun);
    for (const round of lesson.rounds) {
      await expect(page.getByText(round.question)).toBeVisible();
      await page.keyboard.press("PageDown");
      await step("do");
      await page.keyboard.press("PageDown");
      await step("compare");
      await page.keyboard.press("PageDown");
    }
    await step("over");
    await page.keyboard.press("b");
    await expect(page.getByTestId("lab-page")).toHaveAttribute("data-big", "false");
  });

  test("an assignment is right once its task is done, and only a teacher sees the table of answers", async ({
    openPage,
  }) => {
    const page = await openPage("#/lab/assignment/make-versions?seed=2");
    await page.getByTestId("lab-explore").click();
    await page.getByTestId("assignment-check").click();
    await expect(page.getByTestId("assignment-outcome")).toHaveAttribute("data-right", "false");
    const posed = assignmentNamed("make-versions")!.pose(2);
    for (const move of posed.task.moves) {
      if (move.do === "wait") {
        await pass(page, move.forMs / 1_000);
        continue;
      }
      if (move.do !== "put") throw new Error(move.do);
      await chooseNode(page, move.node);
      await page.getByTestId("lab-context").selectOption("none");
      await page.getByTestId("lab-value").fill(move.value);
      await page.getByTestId("lab-put").click();
    }
    await page.getByTestId("assignment-check").click();
    await expect(page.getByTestId("assignment-outcome")).toHaveAttribute("data-right", "true");

    await page.goto("/#/lab/assignment/owners?seed=1&answers");
    await expect(page.getByTestId("answers-withheld")).toContainText("If you are the teacher");
    await expect(page.getByTestId("answers")).toHaveCount(0);
    await assertAccessible(page);
    await rememberClass(page);
    await page.reload();
    await expect(page.getByTestId("answers")).toHaveAttribute("data-rows", "30");
    for (const seed of [1, 17, 30])
      await expect(page.locator(`[data-seed="${seed}"] strong`)).toHaveText(
        answerTo(assignmentNamed("owners")!.pose(seed)).map(nodeLabel).join(", "),
      );
    await assertAccessible(page);
  });
});
