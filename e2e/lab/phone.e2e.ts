/**
 * Tests the lab by touch on a 360 by 740 px phone: the ring is at the top, everything else is in a bottom sheet, and
 * every control is large enough to tap.
 */

import { expect, type Page } from "@playwright/test";
import { PLACES, assertNoViolations, assertWidth, look, test } from "../support/lab-page.ts";

const TARGET_PX = 44;
const PHONE = {
  viewport: { width: 360, height: 740 },
  hasTouch: true,
  isMobile: true,
  reducedMotion: "reduce",
} as const;

/**
 * Returns the controls that are too small to tap. Links within a sentence are exempt, because the line height limits
 * them. A checkbox or radio button is measured by its label.
 */
async function smallTargets(page: Page): Promise<string[]> {
  return page.evaluate((least) => {
    const pressed = "button, a[href], input, select, textarea, summary, [role=button], [role=tab]";
    return [...document.querySelectorAll(pressed)].flatMap((element) => {
      if (!element.checkVisibility()) return [];
      const inSentence =
        element.tagName === "A" &&
        getComputedStyle(element).display === "inline" &&
        element.parentElement?.textContent.trim() !== element.textContent.trim();
      // A node's target is larger than its box. A separate test checks it by tapping near its edges.
      if (inSentence || element.matches("[data-node]")) return [];
      const isBox = element instanceof HTMLInputElement && ["checkbox", "radio"].includes(element.type);
      const { width, height } = ((isBox ? element.closest("label") : null) ?? element).getBoundingClientRect();
      if (Math.min(width, height) >= least - 0.5) return [];
      return [`${element.outerHTML.slice(0, 120)}: ${width.toFixed(0)} x ${height.toFixed(0)}`];
    });
  }, TARGET_PX);
}

/**
 * Checks that nothing is wider than the page, every control is large enough to tap, and the whole ring is above the
 * sheet.
 */
async function assertPhone(page: Page, what: string): Promise<void> {
  expect(await smallTargets(page), what).toEqual([]);
  await assertWidth(page, 360, what);
  await assertRing(page, what);
}

async function assertRing(page: Page, what: string): Promise<void> {
  const hidden = () =>
    page.evaluate(() =>
      [...document.querySelectorAll("[data-testid=lab-ring] [data-node]")].flatMap((node) => {
        const { left, top, width, height } = node.getBoundingClientRect();
        const seen = document.elementFromPoint(left + width / 2, top + height / 2);
        return seen !== null && node.contains(seen) ? [] : [node.getAttribute("data-node")];
      }),
    );
  // Poll, because the ring resizes and scrolls into view only after the sheet has reached its height.
  await expect.poll(hidden, { message: `${what}: nodes of the ring that are covered` }).toEqual([]);
}

const height = (page: Page) => page.getByTestId("sheet").getAttribute("data-height");
const top = async (page: Page) => (await page.getByTestId("sheet").boundingBox())!.y;

test("every panel fits into the sheet, with the ring above it", async ({ openLab }) => {
  const page = await openLab(PHONE);
  await assertPhone(page, "at first");
  await page.getByTestId("sheet-handle").tap();
  await page.getByTestId("lab-put").tap();
  await page.getByTestId("lab-skip").tap();
  for (const panel of Object.values(PLACES).flat()) {
    await look(page, panel);
    await assertPhone(page, panel);
  }
  await assertNoViolations(page, "half");
  await page.getByTestId("sheet-full").tap();
  await assertPhone(page, "full height");
  await assertNoViolations(page, "full", "html", ["light"]);
  await page.getByTestId("sheet-handle").tap();
  await assertNoViolations(page, "low", "html", ["light"]);
  await page.getByTestId("lab-as-list").tap();
  expect(await smallTargets(page)).toEqual([]);
});

test("the sheet opens by a press or a drag, and the page can scroll out from under it", async ({ openLab }) => {
  const page = await openLab(PHONE);
  const handle = page.getByTestId("sheet-handle");
  expect(await height(page)).toBe("low");
  await expect(handle).toHaveAttribute("aria-expanded", "false");
  // The time controls are always visible.
  await page.getByTestId("lab-step").tap();
  await expect(page.getByRole("tablist")).toBeHidden();

  await handle.tap();
  expect(await height(page)).toBe("half");
  await expect(handle).toHaveAttribute("aria-expanded", "true");
  await expect(page.getByRole("tablist")).toBeVisible();
  await handle.tap();
  expect(await height(page)).toBe("low");
  await page.getByTestId("lab-as-list").scrollIntoViewIfNeeded();
  await page.getByTestId("lab-as-list").tap();
  await expect(page.getByTestId("lab-list")).toBeVisible();
  await page.getByTestId("lab-as-list").tap();

  // Drags come last, because for a few milliseconds after a drag the browser treats a tap as the end of that drag.
  const session = await page.context().newCDPSession(page);
  /** Drags the handle to the given y coordinate in the window. */
  const drag = async (to: number) => {
    const box = (await handle.boundingBox())!;
    const at = (y: number) => ({ touchPoints: [{ x: box.x + 40, y }] });
    const from = box.y + box.height / 2;
    await session.send("Input.dispatchTouchEvent", { type: "touchStart", ...at(from) });
    for (let i = 1; i <= 5; i++)
      await session.send("Input.dispatchTouchEvent", { type: "touchMove", ...at(from + ((to - from) * i) / 5) });
    await session.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
  };
  await drag(380);
  await expect(page.getByTestId("sheet")).toHaveAttribute("data-height", "half");
  await drag(100);
  await expect(page.getByTestId("sheet")).toHaveAttribute("data-height", "full");
  expect(await top(page)).toBeLessThan(200);
  await assertRing(page, "full");
  await drag(420);
  await expect(page.getByTestId("sheet")).toHaveAttribute("data-height", "half");
  await drag(720);
  await expect(page.getByTestId("sheet")).toHaveAttribute("data-height", "low");
});

test("arrows, digits and Escape move the sheet, and the focus is never lost", async ({ openLab }) => {
  const page = await openLab(PHONE);
  const handle = page.getByTestId("sheet-handle");
  await handle.focus();
  for (const [key, then] of [
    ["ArrowUp", "half"],
    ["ArrowUp", "full"],
    ["ArrowUp", "full"],
    ["ArrowDown", "half"],
    ["Enter", "low"],
    ["Enter", "half"],
  ] as const) {
    await page.keyboard.press(key);
    expect(await height(page)).toBe(then);
    await expect(handle).toBeFocused();
  }
  await page.getByTestId("lab-key").focus();
  await page.keyboard.press("Escape");
  expect(await height(page)).toBe("low");
  await expect(handle).toBeFocused();
  // A digit key selects a panel and opens the sheet to show it.
  await page.keyboard.press("9");
  expect(await height(page)).toBe("half");
  await expect(page.locator("#tab-trace")).toBeFocused();
  await expect(page.getByTestId("lab-trace")).toBeVisible();
  await page.keyboard.press("Tab");
  await page.keyboard.press("Escape");
  await expect(handle).toBeFocused();
});

test("a node of the ring has room for a finger", async ({ openLab }) => {
  const page = await openLab(PHONE);
  await page.getByTestId("sheet-handle").tap();
  // The ring resizes only after the sheet has reached its height, and a node that still moves cannot be measured.
  await assertRing(page, "above the opened sheet");
  for (const node of ["a", "b", "c", "d", "e"]) {
    const body = page.locator(`#ring-node-${node} .body`);
    // A trial waits until the node stands still.
    await page.locator(`#ring-node-${node}`).tap({ trial: true });
    const { x, y, hits } = await body.evaluate((element) => {
      const { left, top: above, width, height: tall } = element.getBoundingClientRect();
      const centre = { x: left + width / 2, y: above + tall / 2 };
      const nodeAt = (dx: number, dy: number) =>
        document
          .elementFromPoint(centre.x + dx, centre.y + dy)
          ?.closest("[data-node]")
          ?.getAttribute("data-node");
      return { ...centre, hits: [nodeAt(-21, 0), nodeAt(21, 0), nodeAt(0, -21), nodeAt(0, 21)] };
    });
    expect(hits, `beside ${node}`).toEqual([node, node, node, node]);
    const size = await page.locator(`#ring-node-${node} .badge`).evaluate((badge) => getComputedStyle(badge).fontSize);
    expect(Number.parseFloat(size), `the number of ${node}`).toBeGreaterThanOrEqual(11);
    await page.touchscreen.tap(x, y + 20);
    await expect(page.locator(`#ring-node-${node}`)).toHaveAttribute("aria-pressed", "true");
    await page.getByRole("dialog").getByText("Close").tap();
  }
});

test("a lesson is below its subject, goes back by touch, and has the panels in a sheet", async ({ openLab }) => {
  const page = await openLab(PHONE);
  await page.goto("/#/lab/lesson/hinted-handoff");
  await page.getByTestId("lab-next").tap();
  await assertPhone(page, "question");
  await page.locator("[data-choice=yes]").tap();
  await page.getByTestId("lab-finish").tap();
  await assertPhone(page, "outcome");
  await page.getByTestId("lab-explore").tap();
  await expect(page.locator("[data-tags=e]")).toHaveText("hint for C");
  await expect(page.getByTestId("lab-hints")).toHaveAttribute("data-count", "1");
  await assertPhone(page, "panels");
  await page.getByText("Back to the lesson").tap();
  await page.getByTestId("lab-back").tap();
  await expect(page.locator("[data-choice=yes]")).toBeInViewport();
  await expect(page.getByTestId("subject")).toBeInViewport();
});

test("the start page and the other pages of the lab have room for a finger at every control", async ({ openLab }) => {
  const page = await openLab(PHONE);
  for (const [place, seen] of [
    ["#/", "to-lab"],
    ["#/lab", "tour"],
    ["#/lab/lessons", "units"],
    ["#/lab/unit/quorums", "unit"],
    ["#/lab/tabs", "lab-tabs-chooser"],
    ["#/lab/tabs/nobody", "lab-tabs-status"],
  ] as const) {
    await page.goto(`/${place}`);
    await expect(page.getByTestId(seen)).toBeVisible();
    expect(await smallTargets(page), place).toEqual([]);
    await assertWidth(page, 360, place);
  }
});

test("a window too low for a sheet has none, and scrolls as a whole", async ({ openLab }) => {
  const page = await openLab({ ...PHONE, viewport: { width: 320, height: 256 } });
  await expect(page.getByTestId("sheet-handle")).toBeHidden();
  await page.getByTestId("lab-put").tap();
  await expect(page.getByTestId("lab-key")).toBeVisible();
  await assertWidth(page, 320);
});
