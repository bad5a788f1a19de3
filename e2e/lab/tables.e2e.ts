/** Tests the panel that compares a bucket with a table, and the lessons about tables, against what the nodes did. */

import { type Page, expect } from "@playwright/test";
import { PAUSED_LAB, assertAccessible, look, pass, test } from "../support/lab-page.ts";

/** The verdicts in one half of the panel, in order: bucket read, table read, bucket write, table write. */
const verdicts = (page: Page, half: number) =>
  page
    .locator(`[data-half="${half}"] [data-cell]`)
    .evaluateAll((cells) => cells.map((cell) => cell.getAttribute("data-verdict")));

async function press(page: Page, half: number, button: string, seconds: number): Promise<void> {
  await page.locator(`[data-half="${half}"]`).getByText(button, { exact: true }).click();
  await pass(page, seconds);
}

test("the panel shows what each store gives up, also in its link and not before it happened", async ({ openLab }) => {
  const page = await openLab();
  await look(page, "Side by side");
  await expect(page.getByTestId("lab-seats")).toContainText("There is no table yet");
  await press(page, 0, "Write", 10);
  await page.getByTestId("lab-sides-cut").click();
  await pass(page, 6);
  await press(page, 0, "Write", 2);
  await press(page, 0, "Read", 1);
  await press(page, 1, "Read", 9);
  await press(page, 1, "Write", 9);
  const assertOutcome = async (): Promise<void> => {
    await expect.poll(() => verdicts(page, 0)).toEqual(["answers", "answers", "answers", "answers"]);
    expect(await verdicts(page, 1)).toEqual(["old", "refuses", "answers", "refuses"]);
    await expect(page.locator("[data-price=bucket]")).toContainText(/1 answer was old.*2 versions/s);
    await expect(page.locator("[data-price=table] li")).toHaveText("being available: it refused 2 of 5 requests");
  };
  await assertOutcome();
  await expect(page.locator("[data-seat][data-role=leading]")).toHaveCount(1);
  await expect(page.locator("[data-tag=seat]").getByText("leader")).toHaveCount(1);
  await assertAccessible(page, "#panel");

  await look(page, "World");
  await page.getByTestId("lab-share").click();
  await expect.poll(() => page.url()).not.toContain(PAUSED_LAB);
  const link = page.url();
  await page.goto("/empty.html");
  await page.goto(link);
  await look(page, "Side by side");
  await assertOutcome();
  await page.getByRole("slider").press("Home");
  await expect(page.locator("[data-half]")).toHaveCount(1);
  await expect(page.locator("[data-price] li")).toHaveText(["nothing so far", "nothing so far"]);
});

test("by hand: the leader has a lease after a write, and a cut-off copy answers an eventual read", async ({
  openLab,
}) => {
  const page = await openLab();
  await look(page, "Side by side");
  await press(page, 0, "Write", 8);
  await page.getByTestId("lab-sides-cut").click();
  await press(page, 0, "Write", 1);
  const leader = page.locator("[data-seat][data-role=leading]");
  await expect(leader).toHaveAttribute("data-lease", "true");
  const entries = await page
    .locator("[data-seat]")
    .evaluateAll((seats) => seats.map((seat) => seat.querySelectorAll("[data-term]").length));
  expect(Math.min(...entries)).toBeLessThan(await leader.locator("[data-term]").count());
  await page.getByLabel("Read any copy").check();
  await press(page, 1, "Read", 9);
  expect(await verdicts(page, 1)).toEqual(["old", "old", null, null]);
  await expect(leader).toHaveAttribute("data-lease", "false");
});

test("in the lesson about the sleeping leader, two nodes believe that they lead", async ({ openLab }) => {
  const page = await openLab({ reducedMotion: "reduce" });
  await page.goto("/#/lab/lesson/sleeping-leader");
  await page.getByTestId("lab-next").click();
  await page.locator("[data-choice=seconds]").click();
  await expect(page.getByTestId("lesson-stop")).toContainText("asks for votes");
  await page.getByTestId("lab-finish").click();
  await expect(page.getByTestId("lesson-outcome")).toHaveAttribute("data-right", "true");
  await page.getByTestId("lab-explore").click();
  await expect(page.locator("[data-seat][data-role=leading]")).toHaveCount(2);
  await expect(page.getByTestId("lab-seats")).toContainText("is frozen, and believes that it leads");
  await assertAccessible(page);
});
