/** The tabs of one system in the part `everyday`: one origin, in one browser or in one browser for each tab. */

import type { Page } from "@playwright/test";
import { startLibraryServer } from "../compare/start-server.ts";
import type { Joiner } from "../join/pages.ts";
import type { Layout } from "../plan.ts";
import type { Scope } from "../scope.ts";
import { serve } from "../site.ts";
import { TABS, startSeed } from "../systems.ts";
import { Tabs } from "../tabs.ts";
import type { ListVisit } from "./list-page.ts";

const WAITING = { polling: 100, timeout: 180_000 };

export class Room {
  /** The first tab writes, and the last of the first three reloads. */
  readonly pages: Page[] = [];
  readonly browsers: readonly Tabs[];
  readonly #site: string;
  readonly #visit: ListVisit;

  private constructor(browsers: readonly Tabs[], site: string, visit: ListVisit) {
    this.browsers = browsers;
    this.#site = site;
    this.#visit = visit;
  }

  /** Starts the system's server, which stores no data, and opens three tabs one after another. */
  static async open(scope: Scope, system: Joiner, builtFolder: string, layout: Layout, items: number): Promise<Room> {
    const site = await serve(builtFolder);
    scope.defer(() => site.close());
    const browsers = Array.from({ length: layout === "browser" ? 1 : TABS }, () => new Tabs(scope, builtFolder));
    const room = new Room(browsers, site.address, { server: await startServer(scope, system), items });
    for (let tab = 0; tab < TABS; tab++) {
      await room.visit(await room.addTab(browsers[tab % browsers.length]));
      await room.settle();
    }
    return room;
  }

  /** Opens an empty tab, by default in the browser of the last tab. */
  async addTab(browser = this.browsers.at(-1)!): Promise<Page> {
    this.pages.push(await browser.addAt("about:blank"));
    return this.pages.at(-1)!;
  }

  /** Loads the page, or reloads it if the tab shows it already. */
  async visit(page: Page, limit?: number): Promise<void> {
    const address = this.addressOf("", limit);
    if (!page.url().startsWith(`${this.#site}#`)) return void (await page.goto(address, { waitUntil: "commit" }));
    await page.evaluate((next) => history.replaceState(null, "", next), address);
    await page.reload({ waitUntil: "commit" });
  }

  addressOf(path: string, limit?: number): string {
    return `${this.#site}${path}#${encodeURIComponent(JSON.stringify({ ...this.#visit, limit }))}`;
  }

  /** Milliseconds from the start of the navigation until the tab showed its list. */
  async msUntilShown(page: Page): Promise<number> {
    await page.waitForFunction(() => "listPage" in globalThis, undefined, WAITING);
    return page.evaluate(async () => (await listPage.shownAt) - performance.timeOrigin);
  }

  /** Waits until all tabs are linked and idle. */
  async settle(): Promise<void> {
    for (const page of this.pages) {
      await page.waitForFunction(() => "listPage" in globalThis, undefined, WAITING);
      const library = await page.evaluateHandle(() => listPage.library);
      await page.waitForFunction(
        ([opened, all]) => opened.isSettled(all),
        [library, this.pages.length] as const,
        WAITING,
      );
      await library.dispose();
    }
    await Promise.all(this.browsers.flatMap((browser) => (browser.pages.length > 0 ? browser.quiet() : [])));
  }
}

async function startServer(scope: Scope, system: Joiner): Promise<unknown> {
  if (system === "tabring") return startSeed({ scope });
  const server = startLibraryServer(system, await scope.folder("data"));
  scope.defer(() => server.stop());
  return server.address;
}
