/** Tests the two pictures that students read: the space-time diagram, and the walk from a key to its owners. */

import { expect } from "@playwright/test";
import { encodeRun } from "../../app/lab/model/time/run-link.ts";
import type { DoneAct } from "../../app/lab/model/time/timeline.ts";
import { defaultLabOptions } from "../../app/lab/model/worlds/options.ts";
import { assertAccessible, pass, test } from "../support/lab-page.ts";

const key = "notes/ben";
const LONG = JSON.stringify({ note: "<b>bold</b>", items: Array<string>(30).fill("Ulysses") });
const acts: DoneAct[] = [
  { at: 0, act: { do: "put", node: "a", key, value: LONG, context: "none" } },
  { at: 500, act: { do: "cut", side: ["c"], other: ["a", "b", "d", "e"] } },
  { at: 5_000, act: { do: "put", node: "b", key, value: "short", context: "none" } },
  { at: 7_000, act: { do: "heal" } },
  { at: 12_000, act: { do: "get", node: "e", key } },
];
const RUN = `#/lab?run=${encodeRun({ run: { options: defaultLabOptions, acts }, position: 11_500 })}`;

test("the diagram shows the key of a link, follows the time, and fits a phone", async ({ openPage }) => {
  const page = await openPage(RUN, { viewport: { width: 1280, height: 600 } });
  await page.locator("#tab-space-time").click();
  const diagram = page.getByRole("group", { name: `Space-time diagram of ${key}` });
  await expect(diagram).toContainText("B writes V2");
  await expect(diagram).not.toContainText("E reads");
  await pass(page, 1);
  await expect(diagram.getByText("E reads V1 and V2")).toBeInViewport();
  await page.getByText("As text").click();
  await expect(page.getByTestId("space-time-text")).toContainText(LONG);

  await page.getByTestId("lab-as-diagram").click();
  await expect(page.locator("#stage").getByText("E reads V1 and V2", { exact: true })).toBeVisible();
  await assertAccessible(page);
  await page.setViewportSize({ width: 390, height: 844 });
  await expect.poll(() => diagram.first().evaluate((each) => each.scrollWidth - each.clientWidth)).toBe(0);
  const notes = await diagram
    .first()
    .locator("[data-tone]:not(path)")
    .evaluateAll((all) => all.map((note) => note.getBoundingClientRect().toJSON() as DOMRect));
  expect(notes).toHaveLength(acts.length);
  for (const [i, next] of notes.slice(1).entries()) expect(next.top).toBeGreaterThanOrEqual(notes[i]!.bottom);
});

test("the names on the ring, read clockwise from the pin, are the owners in the Key panel", async ({ openLab }) => {
  const page = await openLab();
  for (const each of ["carts/ada", "carts/ben", "notes/1", "notes/2"]) {
    await page.getByTestId("lab-key").fill(each);
    await expect(page.getByTestId("lab-ring-key")).toHaveText(each);
    const walk = await page.getByTestId("lab-ring").evaluate((ring) => {
      const centre = (element: Element) => {
        const { x, y, width, height } = element.getBoundingClientRect();
        return { x: x + width / 2, y: y + height / 2 };
      };
      const names = [...ring.querySelectorAll("[data-arc-name]")];
      return [...ring.querySelectorAll("[data-steps]")].map((number) => {
        const away = (name: Element) =>
          Math.hypot(centre(name).x - centre(number).x, centre(name).y - centre(number).y);
        return names
          .sort((a, b) => away(a) - away(b))[0]!
          .textContent.trim()
          .toLowerCase();
      });
    });
    const listed = await page.getByTestId("lab-walk").locator("[data-name]").allInnerTexts();
    expect(walk).toEqual(listed.slice(0, 3).map((name) => name.toLowerCase()));
  }
});

test("at 200% zoom, a task's ring and question are in sight together, and nothing names the owners", async ({
  openPage,
}) => {
  const page = await openPage("#/lab/assignment/owners?seed=1", { viewport: { width: 640, height: 400 } });
  await expect(page.getByTestId("lab-ring")).toBeInViewport({ ratio: 1 });
  await expect(page.locator(".task legend")).toBeInViewport({ ratio: 1 });
  await page.keyboard.press("1");
  await expect(page.getByTestId("lab-owners-hidden")).toBeAttached();
  await expect(page.locator("[data-steps], .badge, [data-node][aria-label*=walk]")).toHaveCount(0);
});
