/** Builds the example `kanban` from the library's source, and operates its page as a user does. */

import { fileURLToPath } from "node:url";
import type { Locator, Page } from "@playwright/test";
import { type Tabring, expect } from "../../playwright/index.ts";
import { ENTRY_POINTS } from "../../tool/package/entry-points.ts";

const inRepository = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** Returns the folder with the static files. */
export async function buildKanban(): Promise<string> {
  const { build } = await import("vite");
  const outDir = inRepository("test-results/pages/kanban");
  const alias = Object.entries(ENTRY_POINTS).map(([name, path]) => ({
    find: new RegExp(`^${name}$`),
    replacement: inRepository(path),
  }));
  await build({
    root: inRepository("examples/kanban"),
    logLevel: "error",
    resolve: { alias },
    // Each test has a server on another port, so `createBoard` names it at run time.
    define: { "import.meta.env.VITE_SEED": "globalThis.kanbanSeed" },
    build: { outDir, emptyOutDir: true },
  });
  return outDir;
}

/** Starts on the list of boards. Returns the link that the board offers for sharing. */
export async function createBoard(page: Page, { server }: Tabring, name: string): Promise<string> {
  await page.evaluate((kanbanSeed) => Object.assign(globalThis, { kanbanSeed }) && 0, server.invite.seeds[0]);
  await page.getByLabel("New board").fill(name);
  await page.getByRole("button", { name: "Create" }).click();
  await page.getByRole("button", { name: "Share" }).click();
  const link = await page.getByLabel("Link", { exact: true }).inputValue();
  await page.keyboard.press("Escape");
  return link;
}

export const columnOf = (page: Page, name: string) => page.getByRole("list", { name, exact: true });
export const cardOf = (page: Page, name: string) => page.getByRole("listitem", { name, exact: true });
export const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

export async function fillIn(page: Page, label: string, text: string): Promise<void> {
  await page.getByLabel(label, { exact: true }).fill(text);
  await page.keyboard.press("Enter");
}

export async function addCards(page: Page, column: string, ...titles: string[]): Promise<void> {
  for (const title of titles) await fillIn(page, `New card in ${column}`, title);
  await expect(cardOf(page, titles.at(-1)!)).toBeVisible();
}

export async function renameCard(page: Page, from: string, to: string): Promise<void> {
  await press(page, `Edit ${from}`);
  await fillIn(page, "Title", to);
  await expect(cardOf(page, to)).toBeVisible();
}

/** The titles of the cards, as in "Tent, Map | | Stove". */
export function boardOf(page: Page): Promise<string> {
  return page.locator("section ul").evaluateAll((columns) => {
    const titles = columns.map(({ children }) => Array.from(children, ({ ariaLabel }) => ariaLabel).join(", "));
    return titles.join(" | ").replaceAll("  ", " ").trim();
  });
}

export const expectBoard = (page: Page, board: string) => expect.poll(() => boardOf(page)).toBe(board);
export const expectSafety = (page: Page, state: string) =>
  expect(page.locator("[data-state]")).toHaveAttribute("data-state", state);

/** Drags a card onto another card, whose place it takes, or onto an empty column. */
export async function drag(page: Page, title: string, onto: Locator, by: "mouse" | "touch" = "mouse"): Promise<void> {
  const centreOf = async (element: Locator) => {
    await element.hover();
    const { x, y, width, height } = (await element.boundingBox())!;
    return { x: x + width / 2, y: y + height / 2 };
  };
  const [to, from] = [await centreOf(onto), await centreOf(cardOf(page, title))];
  const { column, index } = await onto.evaluate((element) => {
    const list = element.closest("ul")!;
    return { column: list.ariaLabel!, index: Math.max(0, [...list.children].indexOf(element)) };
  });
  const session = await page.context().newCDPSession(page);
  const touch = (type: "touchStart" | "touchMove" | "touchEnd", ...touchPoints: (typeof to)[]) =>
    session.send("Input.dispatchTouchEvent", { type, touchPoints });
  const dragged = page.locator("#dnd-action-dragged-el");
  const gap = columnOf(page, column).locator(`> :nth-child(${index + 1})[data-is-dnd-shadow-item-internal]`);

  // A mouse starts a drag by moving, and a finger by resting, so that a swipe still scrolls.
  if (by === "touch") await touch("touchStart", from);
  else await page.mouse.down().then(() => page.mouse.move(from.x + 5, from.y + 5));
  await expect(dragged).toBeVisible();
  await (by === "touch" ? touch("touchMove", to) : page.mouse.move(to.x, to.y, { steps: 5 }));
  await expect(gap).toBeAttached();
  await (by === "touch" ? touch("touchEnd") : page.mouse.up());
  await expect(dragged).toBeHidden();
}
