/**
 * Tests the lab's accessibility: in both themes, at phone and desktop widths, by keyboard alone, and without motion.
 */

import { expect } from "@playwright/test";
import { PAUSED_LAB, PLACES, assertNoViolations, assertWidth, look, test } from "../support/lab-page.ts";

for (const [width, tag] of [
  [360, ""],
  [1280, " @long"],
] as const)
  test(`at ${width} px, axe finds nothing, and nothing is wider than the page${tag}`, async ({ openLab }) => {
    const page = await openLab({ viewport: { width, height: 900 }, reducedMotion: "reduce" });
    await page.goto("/#/");
    const check = async (what: string, within?: string) => {
      // Colours do not depend on the width, so the dark theme is checked at one width only.
      await assertNoViolations(page, what, within, width === 360 ? ["light"] : ["dark", "light"]);
      await assertWidth(page, width, what);
    };
    await expect(page.getByTestId("to-lab")).toBeVisible();
    await check("start");
    await page.goto("/#/lab/lessons");
    await expect(page.getByTestId("units")).toBeVisible();
    await check("lessons");
    await page.goto("/#/lab");
    await expect(page.getByTestId("tour")).toBeVisible();
    await check("tour");
    for (const opener of [page.getByText("Legend"), page.locator("[data-node]")]) {
      await opener.click();
      await expect(page.getByRole("dialog")).toBeInViewport({ ratio: 1 });
      await check("popup", "[role=dialog]");
      await page.keyboard.press("Escape");
    }
    await page.goto(`/${PAUSED_LAB}`);
    await expect(page.getByTestId("lab-clock")).toBeVisible();
    if (width === 360) await page.getByTestId("sheet-handle").click();
    await page.getByTestId("lab-put").click();
    await page.getByTestId("lab-step").click();
    await check("lab");
    for (const panel of Object.values(PLACES).flat()) {
      await look(page, panel);
      await check(panel, "#panel");
    }
    if (width === 360) await page.getByTestId("sheet-handle").click();
    await page.getByTestId("lab-as-list").click();
    await check("list", "#stage");
    await page.goto("/#/lab/lesson/cart");
    await page.getByTestId("lab-next").click();
    await check("question", ".task");
    await page.locator("[data-choice=both]").click();
    await page.getByTestId("lab-finish").click();
    await expect(page.getByTestId("lesson-outcome")).toBeVisible();
    await check("lesson");
  });

test("the groups have all panels, and each panel and world says what is simplified in it", async ({ openLab }) => {
  const page = await openLab();
  await page.getByTestId("lab-simplified").locator("summary").click();
  const said = new Map<string, string>();
  for (const [place, panels] of Object.entries(PLACES)) {
    await page.locator(`[data-place=${place}]`).click();
    await expect(page.getByRole("tab")).toHaveText(panels);
    for (const tab of await page.getByRole("tab").all()) {
      await tab.click();
      const text = page.getByTestId("lab-simplified").locator("[data-of=panel]");
      await expect.poll(async () => [...said.values()].includes(await text.innerText())).toBe(false);
      said.set(await tab.innerText(), await text.innerText());
    }
  }
  expect(said.size).toBe(13);
  expect(Math.min(...[...said.values()].map(({ length }) => length))).toBeGreaterThan(100);
  const ofWorld = page.getByTestId("lab-simplified").locator("[data-of=world]");
  await expect(ofWorld).toContainText("simulated in this page");
  await page.goto("/#/lab/seed/9");
  await expect(page.getByTestId("lab-seed-status")).toBeVisible();
  await page.getByTestId("lab-simplified").locator("summary").click();
  await expect(ofWorld).toContainText("npm run sim");
});

test("a whole lesson can be done by keyboard alone", async ({ openLab }) => {
  const page = await openLab({ reducedMotion: "reduce" });
  await page.goto("/#/lab/lesson/hinted-handoff");
  await expect(page.getByTestId("lesson")).toBeVisible();
  /** Presses Tab until this element is focused. */
  const reach = async (selector: string) => {
    const target = page.locator(selector);
    for (let i = 0; i < 60; i++) {
      if (await target.evaluate((element) => element === document.activeElement)) return;
      await page.keyboard.press("Tab");
    }
    throw new Error(`${selector} cannot be reached by Tab`);
  };
  const enter = async (step: string) => {
    await page.keyboard.press("Enter");
    await expect(page.getByTestId("lesson")).toHaveAttribute("data-step", step);
  };
  await reach("[data-testid=lab-next]");
  await enter("predict");
  await reach("[data-testid=lab-back]");
  await enter("intro");
  await reach("[data-testid=lab-next]");
  await enter("predict");
  for (const then of ["predict", "over"]) {
    await reach("[data-choice] >> nth=0");
    // The focus moves to the Next button and stays there, so Enter alone advances through the steps.
    for (const step of ["do", "compare", then]) await enter(step);
  }
  // At the end of the lesson, the focus moves to the heading of the new text.
  await expect(page.locator("#lesson-title")).toBeFocused();

  // Keyboard shortcuts: skip a second, switch panels, show the list of shortcuts, and move between nodes with arrows.
  await page.keyboard.press("e");
  const clock = () => page.getByTestId("lab-clock").innerText();
  const before = await clock();
  await page.keyboard.press("f");
  expect(await clock()).not.toBe(before);
  await page.keyboard.press("7");
  await expect(page.getByTestId("lab-beliefs")).toBeVisible();
  await page.keyboard.press("ArrowRight");
  await expect(page.getByTestId("lab-preview")).toBeVisible();
  await page.keyboard.press("?");
  await expect(page.getByTestId("lab-keys")).toBeVisible();
  await page.locator("#ring-node-a").focus();
  await page.keyboard.press("ArrowRight");
  await expect(page.locator("#ring-node-b")).toBeFocused();
  await expect(page.locator("#ring-node-b")).toHaveAttribute("aria-pressed", "true");
});
