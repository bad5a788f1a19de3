/**
 * One Chromium process of a chaos run, with an on-disk profile and several tabs. The browser can be killed, suspended,
 * and restarted with the same profile.
 */

import { type BrowserContext, chromium } from "@playwright/test";
import { chromiumLaunch } from "../support/browser.ts";
import { type Tab, Tabs } from "../support/tabs.ts";

export class BrowserProcess {
  readonly profile: string;
  #tabs: Tabs | undefined;
  #pid = 0;
  #sleeps = false;

  constructor(profile: string) {
    this.profile = profile;
  }

  /** The open tabs, without the page that the browser started with. */
  get tabs(): readonly Tab[] {
    return this.#tabs?.tabs ?? [];
  }

  async start(): Promise<void> {
    const context = await chromium.launchPersistentContext(this.profile, {
      ...chromiumLaunch("whole"),
      handleSIGINT: false,
      handleSIGTERM: false,
    });
    this.#tabs = new Tabs(context);
    this.#pid = await processOf(context);
  }

  get runs(): boolean {
    return this.#tabs !== undefined;
  }

  /** Opens an empty tab. */
  async newTab(): Promise<Tab> {
    const tabs = this.#running;
    return tabs.adopt(await tabs.context.newPage());
  }

  closeTab(tab: Tab): Promise<void> {
    return this.#running.closeTab(tab);
  }

  crashTab(tab: Tab): Promise<void> {
    return this.#running.killTab(tab);
  }

  /** Kills the browser with SIGKILL, so that it can neither finish its writes nor notify its peers. */
  async kill(): Promise<void> {
    const { context } = this.#running;
    const closed = context.waitForEvent("close");
    process.kill(this.#pid, "SIGKILL");
    await closed;
    this.#tabs = undefined;
  }

  /** Suspends all processes of the browser until `wake`, as when a laptop's lid is closed. */
  sleep(): void {
    process.kill(-this.#pid, "SIGSTOP");
    this.#sleeps = true;
  }

  wake(): void {
    if (this.#sleeps) process.kill(-this.#pid, "SIGCONT");
    this.#sleeps = false;
  }

  async close(): Promise<void> {
    this.wake();
    await this.#tabs?.context.close();
    this.#tabs = undefined;
  }

  get #running(): Tabs {
    if (this.#tabs === undefined) throw new Error("The browser is not running.");
    return this.#tabs;
  }
}

/** Returns the id of the browser's main process, which is the leader of its process group. */
async function processOf(context: BrowserContext): Promise<number> {
  const inspector = await context.browser()!.newBrowserCDPSession();
  const { processInfo } = await inspector.send("SystemInfo.getProcessInfo");
  await inspector.detach();
  return processInfo.find(({ type }) => type === "browser")!.id;
}
