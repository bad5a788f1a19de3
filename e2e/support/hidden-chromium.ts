/**
 * A Chromium that hides and throttles its tabs, as it does for users. Playwright's own launch prevents both: it turns
 * throttling off with flags, and emulates focus in every page, which a second DevTools session cannot undo. Only the
 * default context of a browser that Playwright connects to with `noDefaults` is spared. The headless shell has no tabs.
 */

import { type Browser, type Page, chromium } from "@playwright/test";
import { chromiumLaunch } from "./browser.ts";
import type { DrivenBrowser } from "./driven-browser.ts";
import type { ScriptedPage } from "./driven-page.ts";
import { Program } from "./program.ts";
import { Tab } from "./tabs.ts";
import { COUNT_TIMERS } from "./throttling.ts";

const FLAGS = [
  "--headless",
  "--no-sandbox",
  "--disable-dev-shm-usage",
  "--password-store=basic",
  "--use-mock-keychain",
  "--window-size=1280,900",
  "--remote-debugging-port=0",
  // Otherwise a tab must be hidden for up to five minutes before its timers fire only once a minute.
  "--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/10",
];

/** Each tab opens in the background, and returns there after every click or key. An empty tab covers them. */
export class HiddenChromium implements DrivenBrowser {
  readonly #profile: string;
  #program: Program | undefined;
  #browser: Browser | undefined;

  constructor(profile: string) {
    this.#profile = profile;
  }

  get cover(): Page {
    return this.#browser!.contexts()[0]!.pages()[0]!;
  }

  async start(): Promise<void> {
    const { executablePath = chromium.executablePath(), args = [] } = chromiumLaunch("whole");
    this.#program = new Program(executablePath, [...args, ...FLAGS, `--user-data-dir=${this.#profile}`, "about:blank"]);
    const address = await this.#program.printed(/listening on (ws:\S+)\s/);
    this.#browser = await chromium.connectOverCDP(address, { noDefaults: true, timeout: 90_000 });
    await this.cover.evaluate(COUNT_TIMERS);
  }

  async newTab(): Promise<Tab<ScriptedPage>> {
    const { cover } = this;
    const page = await cover.context().newPage();
    await page.addInitScript(COUNT_TIMERS);
    await cover.bringToFront();
    const inFront = async (input: () => Promise<void>): Promise<void> => {
      await page.bringToFront();
      await input();
      await cover.bringToFront();
    };
    return new Tab<ScriptedPage>({
      goto: (url) => page.goto(url, { timeout: 120_000 }),
      reload: () => page.reload({ timeout: 120_000 }),
      evaluate: page.evaluate.bind(page),
      addInitScript: (script) => page.addInitScript(script),
      on: (event, listener) => page.on(event, listener),
      bringToFront: () => page.bringToFront(),
      click: (selector) => inFront(() => page.click(selector, { timeout: 60_000 })),
      keyboard: {
        press: (key) => inFront(() => page.keyboard.press(key)),
        type: (text) => inFront(() => page.keyboard.type(text)),
      },
    });
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
    await this.#browser?.close();
    this.#program = this.#browser = undefined;
  }

  close(): Promise<void> {
    return this.kill();
  }
}
