/** A browser with a profile on disk, whose tabs show this folder's page. It keeps the log of each page that ends. */

import type { Logged } from "../../../src/sim/stores/edits/edit-log.ts";
import { type Link, controlLink, setLink } from "../bad-link.ts";
import type { DrivenBrowser } from "../driven-browser.ts";
import type { DrivenPage } from "../driven-page.ts";
import { waitUntil } from "../tabs.ts";

export class EditingBrowser {
  readonly name: string;
  readonly process: DrivenBrowser;
  readonly events: Logged[] = [];
  readonly uncaught: string[] = [];
  /** The pages that have opened their store, and are not about to end. */
  readonly pages = new Set<DrivenPage>();
  readonly #link: URL;
  readonly #tabs: number;
  #loads = 0;

  constructor(name: string, process: DrivenBrowser, link: URL, tabs: number) {
    this.name = name;
    this.process = process;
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

  async reload(page: DrivenPage): Promise<void> {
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

  async #load(page: DrivenPage): Promise<void> {
    const url = new URL(this.#link);
    url.search += `&device=${this.name}&page=${this.name}${++this.#loads}`;
    await openEditsPage(page, url);
    this.pages.add(page);
  }
}

export async function openEditsPage(page: DrivenPage, url: URL): Promise<void> {
  await page.goto(url.href);
  await waitUntil(() => page.evaluate(() => "edits" in window), { what: "the store is open", timeoutMs: 120_000 });
}
