/**
 * Fixtures for tests that use one page of the lab at a time. `test` extends Playwright's fixtures with a static file
 * server for the built pages (one per worker process), pages in separate browser contexts, and the lab on such a page.
 *
 * After each test, its pages are closed and their data is deleted. The test fails if a page has thrown an exception or
 * logged an error or a warning.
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
import { encodeRun } from "../../app/lab/model/time/run-link.ts";
import { defaultLabOptions } from "../../app/lab/model/worlds/options.ts";
import { type StaticFiles, serveStaticFiles } from "./static-files.ts";

/**
 * The start page requests this path to find out whether there is a server. A static file server returns 404, which the
 * browser logs as an error.
 */
const HEALTH_PATH = "/health";

/** The free lab with its five nodes, paused at the start, so that time passes only when the test advances it. */
export const PAUSED_LAB = `#/lab?run=${encodeRun({ run: { options: defaultLabOptions, acts: [] }, position: 0 })}`;
const DESK = { width: 1280, height: 720 };

/** `place` is the part of the URL after the origin, such as "#/lab", or an empty string. */
export type OpenPage = (place: string, options?: BrowserContextOptions) => Promise<Page>;

interface Fixtures {
  readonly openPage: OpenPage;
  /** Lends a browser context to the test, and records the errors of its pages. */
  readonly borrow: (options?: BrowserContextOptions) => Promise<BrowserContext>;
  /** Shows a new PAUSED_LAB in a page reused from earlier tests, because loading takes longer than most tests. */
  readonly openLab: (options?: BrowserContextOptions) => Promise<Page>;
}

interface WorkerFixtures {
  readonly files: StaticFiles;
  /** Idle contexts, keyed by their options. They are reused because creating one takes as long as opening a page. */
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

/** The context's first page stays open, to keep the renderer process and its compiled scripts alive. */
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
    // Navigate to a route on which no simulation runs.
    await first!.goto("/#/lab/tabs");
    await first!.getByText("How to start one").waitFor();
  }
  const session = await context.newCDPSession(first!);
  await session.send("Storage.clearDataForOrigin", { origin: new URL(address).origin, storageTypes: "all" });
  await session.detach();
}

/** The labels of the panels in each group. */
export const PLACES = {
  Data: ["Key", "Request", "Versions", "Space-time", "Carts", "Side by side"],
  Faults: ["Node", "World", "Messages", "Trace"],
  Repair: ["Hints", "Gossip", "Plan"],
};

/** Opens a panel by script, because a real click waits for several frames. Only `access.e2e.ts` uses the mouse. */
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

/** Selects a node on the ring, and closes its menu. */
export async function chooseNode(page: Page, name: string): Promise<void> {
  await page.locator(`[data-node="${name}"]`).click();
  await page.locator("[role=dialog]").press("Escape");
}

/** Advances the simulation by `seconds`. */
export async function pass(page: Page, seconds: number): Promise<void> {
  await page.getByTestId("lab-skip").evaluate(async (button: HTMLElement, clicks) => {
    for (let i = 0; i < clicks; i++) {
      button.click();
      await Promise.resolve();
    }
  }, seconds);
}

/** The only axe rules that depend on the theme. The other rules check the structure of the page. */
const RULES_OF_COLOUR = ["color-contrast", "link-in-text-block"];

/** The only axe rule that depends on the width within a panel, whose elements and colours never change with it. */
const RULES_OF_WIDTH = ["scrollable-region-focusable"];

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

type Theme = "dark" | "light";

/**
 * Asserts that axe finds no violations in the page, or in the part `within`, in each of the themes. Leaves the page in
 * the last theme, with reduced motion.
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
    // Return only the violations, because copying the whole report out of the page is slow.
    const violations = await page.evaluate(
      async ({ within, rules }) => {
        const { axe } = window as unknown as { axe: typeof axeCore };
        const { violations } = await axe.run(within, {
          ...rules,
          resultTypes: ["violations"],
          selectors: false,
          preload: false,
        });
        return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
      },
      { within, rules },
    );
    expect(violations, `${what}, ${colorScheme}`).toEqual([]);
  }
}

/**
 * Checks that the page is not wider than the window, and names the elements that stick out. Parts of the lab lay
 * themselves out from measured sizes, which follow a resize by some frames, so this waits for the layout to settle.
 */
export async function assertWidth(page: Page, width: number, what?: string): Promise<void> {
  const overflow = (width: number): string[] => {
    const { scrollWidth } = document.documentElement;
    if (scrollWidth <= width) return [];
    const outside = [...document.querySelectorAll("body *")].filter(
      (element) => element.getBoundingClientRect().right > width + 1,
    );
    return [`${scrollWidth} px wide`, ...outside.slice(0, 5).map(({ outerHTML }) => outerHTML.slice(0, 200))];
  };
  await expect.poll(() => page.evaluate(overflow, width), what).toEqual([]);
}

/**
 * Asserts that axe finds no violations and that nothing overflows the window, at phone and desktop widths. Colours do
 * not depend on the width, so the dark theme is checked only once.
 */
export async function assertAccessible(page: Page, within?: string): Promise<void> {
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    // Wait a frame for the page to handle the new size. On a phone, the panels are in a sheet that may be closed.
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
