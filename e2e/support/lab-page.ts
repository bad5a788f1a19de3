/**
 * Opens the lab from plain files, for tests of one page at a time. `test` adds these fixtures to Playwright's: a file
 * server with the built pages, shared by all tests of a process; pages, each in its own browser context; and the lab
 * on such a page.
 *
 * After a test its pages are closed and their data is deleted. If one of them has logged an error or a warning, or has
 * thrown, the test fails.
 */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import {
  type Browser,
  type BrowserContext,
  type BrowserContextOptions,
  type ConsoleMessage,
  expect,
  type Page,
  test as plainTest,
  type WebError,
} from "@playwright/test";
import type axeCore from "axe-core";
import { encodeRun } from "../../src/lab/time/run-link.ts";
import { defaultLabOptions } from "../../src/lab/worlds/options.ts";
import { type StaticFiles, serveStaticFiles } from "./static-files.ts";

/**
 * The first page asks here whether there is a server. A file server has no answer, and the browser logs that
 * as an error.
 */
const HEALTH_PATH = "/health";

/** The five nodes of the free lab, paused at their first moment, so that only the test lets time pass. */
export const PAUSED_LAB = `#/lab?run=${encodeRun({ run: { options: defaultLabOptions, acts: [] }, position: 0 })}`;
const DESK = { width: 1280, height: 720 };

/** `place` is the part behind the address, "#/lab" or nothing. */
export type OpenPage = (place: string, options?: BrowserContextOptions) => Promise<Page>;

interface Fixtures {
  readonly openPage: OpenPage;
  /** Lends a context to the test, and watches its pages. */
  readonly borrow: (options?: BrowserContextOptions) => Promise<BrowserContext>;
  /** Shows a new PAUSED_LAB in a page that earlier tests have used, because loading costs more than most tests. */
  readonly openLab: (options?: BrowserContextOptions) => Promise<Page>;
}

interface WorkerFixtures {
  readonly files: StaticFiles;
  /** Contexts that no page uses, by their options. To make one takes as long as to open a page. */
  readonly spare: Map<string, BrowserContext[]>;
}

export const test = plainTest.extend<Fixtures, WorkerFixtures>({
  files: [
    async ({}, use) => {
      const files = await serveStaticFiles();
      await use(files);
      await files.close();
    },
    { scope: "worker" },
  ],
  spare: [
    async ({}, use) => {
      const spare = new Map<string, BrowserContext[]>();
      await use(spare);
      for (const context of [...spare.values()].flat()) await context.close();
    },
    { scope: "worker" },
  ],
  borrow: async ({ browser, files, spare }, use) => {
    const troubles: string[] = [];
    const used: [key: string, context: BrowserContext][] = [];
    const onError = (error: WebError): void => void troubles.push(String(error.error()));
    const onMessage = (message: ConsoleMessage): void => {
      if (message.text() === "Service Worker registration blocked by Playwright") return;
      const isTrouble = message.type() === "error" || message.type() === "warning";
      if (isTrouble && message.location().url !== new URL(HEALTH_PATH, files.address).href)
        troubles.push(message.text());
    };
    await use(async (options) => {
      const key = JSON.stringify(options ?? {});
      const context = spare.get(key)?.pop() ?? (await newContext(browser, { baseURL: files.address, ...options }));
      used.push([key, context]);
      context.on("weberror", onError).on("console", onMessage);
      return context;
    });
    for (const [key, context] of used) {
      context.off("weberror", onError).off("console", onMessage);
      await forget(context, files.address);
      spare.set(key, [...(spare.get(key) ?? []), context]);
    }
    expect(troubles).toEqual([]);
  },
  openPage: async ({ borrow }, use) => {
    await use(async (place, options) => {
      const page = await (await borrow(options)).newPage();
      await page.goto(`/${place}`);
      return page;
    });
  },
  openLab: async ({ borrow }, use) => {
    await use(async ({ viewport, reducedMotion = "no-preference", ...options } = {}) => {
      const page = (await borrow(options)).pages()[0]!;
      await page.setViewportSize(viewport ?? DESK);
      await page.emulateMedia({ colorScheme: "light", reducedMotion });
      await page.goto(`/${PAUSED_LAB}`);
      await expect(page.getByTestId("lab-clock")).toBeVisible();
      return page;
    });
  },
});

/** Its first page stays open. It keeps the site's process alive, with the scripts that it has compiled. */
async function newContext(browser: Browser, options: BrowserContextOptions): Promise<BrowserContext> {
  const context = await browser.newContext(options);
  await (await context.newPage()).goto("/empty.html");
  return context;
}

/** Closes the pages that a test has opened, and deletes what they have stored. */
async function forget(context: BrowserContext, address: string): Promise<void> {
  const [first, ...pages] = context.pages();
  for (const page of pages) await page.close();
  if (first!.url().includes("#")) {
    // A page on which nothing runs.
    await first!.goto("/#/lab/tabs");
    await first!.getByText("How to start one").waitFor();
  }
  const session = await context.newCDPSession(first!);
  await session.send("Storage.clearDataForOrigin", { origin: new URL(address).origin, storageTypes: "all" });
  await session.detach();
}

/** The labels of the panels in each place. */
export const PLACES = {
  Data: ["Key", "Request", "Versions", "Carts", "Side by side"],
  Faults: ["Node", "World", "Messages"],
  Repair: ["Hints", "Trees", "Gossip"],
  Tuning: ["Plan", "Placements", "Quorum"],
  Details: ["Trace", "Bytes", "Figures"],
};

/** Opens a panel. A real click waits for several frames, so only `lab-access` opens each panel by mouse. */
export async function look(page: Page, panel: string): Promise<void> {
  const [place] = Object.entries(PLACES).find(([, panels]) => panels.includes(panel))!;
  await page.locator(`[data-place=${place}]`).evaluate(async (button: HTMLElement, label) => {
    if (button.ariaPressed !== "true") button.click();
    // The page updates in a microtask.
    await Promise.resolve();
    const tab = [...document.querySelectorAll<HTMLElement>("[role=tab]")].find((each) => each.innerText === label)!;
    tab.focus();
    tab.click();
    do await new Promise((resolve) => setTimeout(resolve));
    while (document.getElementById("panel")!.textContent.trim() === "Opening…");
  }, panel);
}

/** Chooses a node on the ring, and closes its menu. */
export async function chooseNode(page: Page, name: string): Promise<void> {
  await page.locator(`[data-node="${name}"]`).click();
  await page.locator("[role=dialog]").press("Escape");
}

/** Lets this many simulated seconds pass. */
export async function pass(page: Page, seconds: number): Promise<void> {
  await page.getByTestId("lab-skip").evaluate(async (button: HTMLElement, clicks) => {
    for (let i = 0; i < clicks; i++) {
      button.click();
      await Promise.resolve();
    }
  }, seconds);
}

/** The only rules that another theme can break. The other rules check the structure of the page. */
const RULES_OF_COLOUR = ["color-contrast", "link-in-text-block"];

/** The only rule that another width can break in a panel, whose elements and colours are the same at every width. */
const RULES_OF_WIDTH = ["scrollable-region-focusable"];

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

type Theme = "dark" | "light";

/**
 * Checks the page, or one part of it, in these themes: axe finds nothing. Afterwards the page is light and has
 * reduced motion.
 */
export async function assertNoViolations(
  page: Page,
  what: string,
  within = "html",
  themes: readonly Theme[] = ["dark", "light"],
): Promise<void> {
  await expect(page.getByText("Opening…"), "panels have loaded").toHaveCount(0);
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(AXE);
  const isNarrowPanel = within === "#panel" && page.viewportSize()!.width < DESK.width;
  for (const colorScheme of themes) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    const rules =
      colorScheme === "dark" ? { runOnly: RULES_OF_COLOUR } : isNarrowPanel ? { runOnly: RULES_OF_WIDTH } : {};
    // Only the violations leave the page: the whole report takes long to copy.
    const violations = await page.evaluate(
      async ({ within, rules }) => {
        const { axe } = window as unknown as { axe: typeof axeCore };
        const { violations } = await axe.run(within, {
          ...rules,
          resultTypes: ["violations"],
          selectors: false,
          preload: false,
        });
        return violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html ?? ""}`);
      },
      { within, rules },
    );
    expect(violations, `${what}, ${colorScheme}`).toEqual([]);
  }
}

/** Checks that the page is not wider than the window. */
export async function assertWidth(page: Page, width: number, what?: string): Promise<void> {
  expect(await page.evaluate(() => document.documentElement.scrollWidth), what).toBeLessThanOrEqual(width);
}

/**
 * Checks the page in both themes and at both widths: axe finds nothing, and nothing is wider than the window. The width
 * changes no colours, so the dark theme is checked at one of them.
 */
export async function assertAccessible(page: Page, within?: string): Promise<void> {
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    // The page has then handled the new size. On a phone, the panels are in a sheet that may be closed.
    await page.evaluate(async () => {
      await new Promise(requestAnimationFrame);
      const handle = document.querySelector<HTMLElement>("[data-testid=sheet-handle][aria-expanded=false]");
      if (handle?.checkVisibility()) handle.click();
    });
    await assertNoViolations(page, `${width} px`, within, width === 360 ? ["light"] : ["dark", "light"]);
    await assertWidth(page, width);
  }
}

export async function numbersOf(page: Page, selector: string, attribute: string): Promise<number[]> {
  return page
    .locator(selector)
    .evaluateAll((all, name) => all.map((each) => Number(each.getAttribute(name))), attribute);
}
