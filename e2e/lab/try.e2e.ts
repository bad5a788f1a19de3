/** The start page and the page `#/try`, served as static files. */

import { type Locator, type Page, expect } from "@playwright/test";
import { assertAccessible, assertNoViolations, assertWidth, test } from "../support/lab-page.ts";

const PRESSES_MAX = 6;
const CAME_BACK = "The removed book came back";

const button = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });
const heading = (page: Page): Locator => page.getByTestId("try-guide").getByRole("heading");

/** Expects nodes A, B and C to show these books in their carts. */
async function expectCarts(page: Page, ...carts: string[]): Promise<void> {
  const shown = () =>
    page
      .locator("[data-node]")
      .evaluateAll((nodes) =>
        nodes.map((node) =>
          [...node.querySelectorAll<HTMLElement>("[data-held]")].map((b) => b.dataset["held"]).join(" "),
        ),
      );
  await expect.poll(shown).toEqual(carts);
}

/**
 * Ranks the controls that are wholly in the window by their area times the difference in brightness between their fill
 * and the page. Returns the label and the centre of the first, and the scores of the first two.
 */
function mostProminent(page: Page) {
  return page.evaluate(() => {
    const fillOf = (element: Element) => {
      const [red, green, blue, alpha = 1] = getComputedStyle(element)
        .backgroundColor.match(/[\d.]+/g)!
        .map(Number);
      return { brightness: (0.3 * red! + 0.59 * green! + 0.11 * blue!) / 255, alpha };
    };
    const [first, second] = [...document.querySelectorAll<HTMLElement>("button, a[href], summary, [role=button]")]
      .map((control) => ({ control, box: control.getBoundingClientRect(), fill: fillOf(control) }))
      .filter(({ box }) => box.top >= 0 && box.left >= 0 && box.bottom <= innerHeight && box.right <= innerWidth)
      .map(({ control, box, fill }) => ({
        label: control.innerText,
        x: box.x + box.width / 2,
        y: box.y + box.height / 2,
        score: box.width * box.height * fill.alpha * Math.abs(fill.brightness - fillOf(document.body).brightness),
      }))
      .sort((a, b) => b.score - a.score);
    return { label: "", x: 0, y: 0, score: 0, ...first, runnerUp: second?.score ?? 0 };
  });
}

async function expectAllInSight(page: Page): Promise<void> {
  const outside = await page.locator("[data-testid=try-ring], [data-node], button, nav a").evaluateAll((all) =>
    all.flatMap((element) => {
      const { top, bottom, left, right } = element.getBoundingClientRect();
      return top >= 0 && left >= 0 && bottom <= innerHeight && right <= innerWidth ? [] : [element.textContent];
    }),
  );
  expect(outside).toEqual([]);
  expect(await page.evaluate(() => scrollY)).toBe(0);
}

for (const [viewport, colorScheme] of [
  [{ width: 1280, height: 800 }, "light"],
  [{ width: 390, height: 844 }, "dark"],
] as const)
  test(`at ${viewport.width} px, six presses of the most prominent button bring the removed book back`, async ({
    openPage,
  }) => {
    const page = await openPage("", { viewport, colorScheme });
    await expect(page.getByRole("heading", { level: 1 })).toContainText("Dynamo");
    const pressed: string[] = [];
    while (!(await page.getByText(CAME_BACK).isVisible())) {
      expect(pressed.length, pressed.join(", ")).toBeLessThan(PRESSES_MAX);
      const { label, x, y, score, runnerUp } = await mostProminent(page);
      expect(score, `${label} stands out`).toBeGreaterThan(4 * runnerUp);
      await page.mouse.click(x, y);
      pressed.push(label);
      await expect(page.getByTestId("try-ring")).toBeVisible();
      await expect.poll(async () => (await mostProminent(page)).label).not.toBe(label);
      await expectAllInSight(page);
    }
    expect(pressed).toContain("Remove Emma at C");
    await expectCarts(page, "emma ulysses", "emma ulysses", "emma ulysses");
    await expect(button(page, "Add Walden at A")).toBeInViewport({ ratio: 1 });
    await assertWidth(page, viewport.width);
  });

test("a visitor who ignores the guide is followed by it, and axe finds nothing @long", async ({ openPage }) => {
  const page = await openPage("#/try");
  await expectCarts(page, "emma", "emma", "emma");
  await button(page, "Cut link between A and B").click();
  await expect(heading(page)).toHaveText("One cut is not enough");
  const flight = page.waitForFunction(() => document.querySelector("[data-flight=AC]") !== null);
  await button(page, "Add Walden at A").click();
  await flight;
  await expectCarts(page, "emma walden", "emma walden", "emma walden");

  await button(page, "Cut link between A and C").click();
  await expect(page.getByRole("region", { name: "Node A" })).toContainText("Cut off");
  await button(page, "Remove Walden at B").click();
  await expect(heading(page)).toHaveText("A still has Walden");
  await page.getByLabel("Add Ulysses at A").click();
  await expectCarts(page, "emma ulysses walden", "emma", "emma");
  await expect(page.getByRole("region", { name: "Node A" })).toContainText("Hints for B, C");
  await assertAccessible(page);

  await button(page, "Heal link between A and B").click();
  await expect(page.locator("[data-version]")).toHaveCount(6);
  await expect(page.locator("[data-node=A] [data-version] code")).toHaveText([/B:1/, /^\[A:\d\]$/]);
  await assertNoViolations(page, "conflict");
  await button(page, "Merge, respecting removals").click();
  await expect(heading(page)).toHaveText("Walden stays removed");
  await expectCarts(page, "emma ulysses", "emma ulysses", "emma ulysses");

  await button(page, "Start over").click();
  await expectCarts(page, "emma", "emma", "emma");
  await expect(button(page, "Cut link between A and C")).toBeVisible();
});

test("the second merge passes the keyboard focus on", async ({ openPage }) => {
  const page = await openPage("#/try");
  const next = page.getByTestId("try-guide").getByRole("button").first();
  for (const label of ["Cut C", "Remove Emma", "Add Ulysses", "Heal"]) await next.filter({ hasText: label }).click();
  await button(page, "Merge, respecting removals").press("Enter");
  await expect(button(page, "Merge, respecting removals")).toBeHidden();
  await expect(next).toBeFocused();
});

test("the Enter key alone follows the guide to its end, which opens the shop in a real tab", async ({ openPage }) => {
  const page = await openPage("#/try");
  const next = page.getByTestId("try-guide").getByRole("button").first();
  await next.waitFor();
  for (let i = 0; i < 5; i++) await page.keyboard.press("Tab");
  for (const label of ["Cut C", "Remove Emma", "Add Ulysses", "Heal", "as the paper does", "Redo", "real tabs"]) {
    await expect(next).toContainText(label);
    await expect(next).toBeFocused();
    if (label === "Redo") await assertNoViolations(page, "the book is back");
    if (label === "real tabs") await expectCarts(page, "ulysses", "ulysses", "ulysses");
    await page.keyboard.press("Enter");
  }
  await expect(page).toHaveURL(/#\/shop\?.*same-browser/);
  await expect(page.getByText("Open a new tab").first()).toBeVisible();

  // A visitor who comes from a shop returns to the same cluster.
  const shop = page.url();
  await page.waitForFunction(() => window.tabring?.store.status.members === 1);
  await page.getByTestId("home").click();
  await expect(page.getByTestId("known-clusters").getByRole("button", { name: "Open" })).toBeVisible();
  await page.getByTestId("to-try").click();
  await button(page, "Real tabs").click();
  await expect(page).toHaveURL(shop);
});

test("over plain HTTP the nodes run, and the page says why real tabs need an invite", async ({ borrow, files }) => {
  const page = await (await borrow()).newPage();
  // A name other than localhost is not a secure context. The test answers its requests from the local files.
  await page.route("http://demo.test/**", async (route) => {
    const url = route.request().url().replace("http://demo.test/folder/", files.address);
    await route.fulfill({ response: await route.fetch({ url }) });
  });
  await page.goto("http://demo.test/folder/#/try");
  expect(await page.evaluate(() => isSecureContext)).toBe(false);
  await button(page, "Add Walden at B").click();
  await expectCarts(page, "emma walden", "emma walden", "emma walden");
  await button(page, "Real tabs").click();
  await expect(page.getByRole("alert")).toContainText("plain HTTP");
});
