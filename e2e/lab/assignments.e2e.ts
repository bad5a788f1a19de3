/** Solves assignments on a phone, using only the ring, its menus and the card. */

import { type Page, expect } from "@playwright/test";
import { answerTo } from "../../app/lab/assignments/assignment.ts";
import { assignmentNamed } from "../../app/lab/assignments/index.ts";
import { unitOf } from "../../app/lab/course/units.ts";
import { walkOf } from "../../app/lab/assignments/seeded.ts";
import { type OpenPage, assertAccessible, test } from "../support/lab-page.ts";

const PHONE = { viewport: { width: 390, height: 844 } };

async function open(openPage: OpenPage, id: string) {
  const page = await openPage(`#/lab/assignment/${id}?seed=2`, PHONE);
  const posed = assignmentNamed(id)!.pose(2);
  return { page, posed, state: page.getByTestId("assignment-now"), ...walkOf(posed.options, posed.key) };
}

/** Chooses each action from the node's menu, and skips two seconds after it. */
async function press(page: Page, node: string, ...actions: string[]): Promise<void> {
  for (const name of actions) {
    await page.locator(`[data-node=${node}]`).click();
    await page.getByRole("dialog").getByRole("button", { name }).click();
    await skip(page, 2);
  }
}

async function skip(page: Page, seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) await page.keyboard.press("f");
}

async function check(page: Page, isRight: boolean, words: string): Promise<void> {
  await page.getByTestId("assignment-check").click();
  const outcome = page.getByTestId("assignment-outcome");
  await expect(outcome).toHaveAttribute("data-right", String(isRight));
  await expect(outcome).toContainText(words);
  await expect(outcome).toBeInViewport({ ratio: 0.9 });
}

test("the ring pins the asked key, and numbers its owners only after the right answer", async ({ openPage }) => {
  const { page, posed, fallbacks } = await open(openPage, "owners");
  const badges = page.locator("[data-node] .badge.owner");
  await expect(page.getByTestId("assignment")).toContainText(posed.key);
  await expect(page.getByTestId("lab-ring-key")).toHaveText(posed.key);
  await page.locator(`[data-choice=${fallbacks[0]!}]`).check();
  await check(page, false, "You chose 1 node");
  await expect(badges).toHaveCount(0);
  await page.locator(`[data-choice=${fallbacks[0]!}]`).uncheck();
  for (const name of answerTo(posed)) await page.locator(`[data-choice=${name}]`).check();
  await check(page, true, "Walking clockwise");
  await expect(badges).toHaveCount(3);
  await assertAccessible(page);
  await page.goto(`/#/lab/unit/${unitOf("assignment", "owners")!.id}`);
  await expect(page.locator("a[data-lesson=owners]")).toContainText("Done");
});

test("an owner and a fallback that are cut off together return a stale read", async ({ openPage }) => {
  const { page, state, owners, fallbacks } = await open(openPage, "stale-read");
  await press(page, owners[0]!, "Write here", "Read here");
  await expect(state).toContainText("up to date");
  await check(page, false, "fallback nodes may reply too");
  await press(page, owners[1]!, "Cut off");
  await press(page, fallbacks[0]!, `Move to ${owners[1]!.toUpperCase()}’s side`);
  await press(page, owners[0]!, "Write here");
  await press(page, owners[1]!, "Read here");
  await expect(state).toContainText("had been acknowledged");
  await check(page, true, "sloppy quorum");
});

test("a write is lost with two faults, and starting again resets the count @long", async ({ openPage }) => {
  const { page, posed, state } = await open(openPage, "lose-write");
  const side = posed.before.find((move) => move.do === "cut")!.side;
  await press(page, side[0]!, "Write here", "Crash");
  await expect(state).toContainText("Faults: 1 (the proven minimum is 2)");
  await check(page, false, "too many disks");
  await page.getByTestId("assignment-again").click();
  await expect(state).toContainText("Faults: 0");
  await expect(page.getByTestId("assignment-outcome")).toBeHidden();
  await press(page, side[0]!, "Write here");
  for (const node of side) {
    await press(page, node, "More…");
    await page.locator("[data-act=wipe]").click();
    await page.getByRole("button", { name: "Node", exact: true }).click();
  }
  await expect(state).toContainText("is lost. Faults: 2");
  await check(page, true, "W copies");
  await assertAccessible(page);
});

test("three clients that take turns leave three siblings, and an idle clock stops @long", async ({ openPage }) => {
  const { page, state, owners } = await open(openPage, "three-siblings");
  const [a, b, c] = owners as [string, string, string];
  await press(page, a, "Cut off", "Read here", "Write here");
  await press(page, b, "Cut off", "Read here", "Write here");
  await press(page, c, "Read here", "Write here");
  await expect(state).toContainText("holds 3 versions");
  await press(page, a, "Heal the network");
  await skip(page, 15);
  await expect(page.getByTestId("lab-paused")).toBeVisible();
  await press(page, c, "Read here");
  await expect(page.getByTestId("lab-paused")).toBeHidden();
  await expect(state).toContainText("returned 3 siblings");
  await check(page, true, "concurrent");
});
