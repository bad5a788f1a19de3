/** A browser with a profile on disk, whose tabs show this folder's page. It keeps the log of each page that ends. */

import type { Page } from "@playwright/test";
import type { Logged } from "../../../src/testing/edits/edit-log.ts";
import { BrowserProcess } from "../../chaos/browser-process.ts";
import { type Link, controlLink, setLink } from "../bad-link.ts";

export class EditingBrowser {
  readonly name: string;
  readonly process: BrowserProcess;
  readonly events: Logged[] = [];
  readonly uncaught: string[] = [];
  /** The pages that have opened their store, and are not about to end. */
  readonly pages = new Set<Page>();
  readonly #link: URL;
  readonly #tabs: number;
  #loads = 0;

  constructor(name: string, profile: string, link: URL, tabs: number) {
    this.name = name;
    this.process = new BrowserProcess(profile);
    this.#link = link;
    this.#tabs = tabs;
  }

  async start(): Promise<void> {
    await this.process.start();
    for (let left = this.#tabs; left > 0; left--) {
      const { page } = await this.process.newTab();
      page.on("pageerror", (error) => this.uncaught.push(error.stack ?? String(error)));
      await controlLink(page);
      await this.#load(page);
    }
  }

  /** Applies to every socket and data channel that leaves the browser. Its own tabs stay linked. */
  async setLink(link: Link): Promise<void> {
    await Promise.all([...this.pages].map((page) => setLink(page, { ...link, sparesOwnTabs: true })));
  }

  async reload(page: Page): Promise<void> {
    await this.leave([page]);
    await this.#load(page);
  }

  async kill(): Promise<void> {
    await this.leave();
    await this.process.kill();
  }

  async leave(pages = [...this.pages]): Promise<void> {
    for (const page of pages) this.pages.delete(page);
    const logs = await Promise.all(pages.map((page) => page.evaluate(() => window.edits.leave())));
    for (const log of logs) for (const event of JSON.parse(log) as Logged[]) this.events.push(event);
  }

  async #load(page: Page): Promise<void> {
    const url = new URL(this.#link);
    url.search = `hasty&device=${this.name}&page=${this.name}${++this.#loads}`;
    await page.goto(url.href);
    await page.waitForFunction(() => "edits" in window, undefined, { polling: 50, timeout: 120_000 });
    this.pages.add(page);
  }
}
