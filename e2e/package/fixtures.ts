/** Fixtures that run the installed programs and open tabs. A test fails if any of its pages has an uncaught error. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { type BrowserContext, expect, type Page, test as base } from "@playwright/test";
import type { Store } from "../../src/api.ts";
import { chromiumLaunch } from "../support/browser.ts";
import { outside, USER_ENV } from "./folders.ts";

declare global {
  interface Window {
    /** Set by the examples once their store is open. */
    store: Store;
  }
}

/** The browser resolves this name to loopback, but unlike localhost it is not a secure context. */
const PLAIN_HOST = "laptop.test";

export interface Program {
  /** The first invite link, or sign-in address, that the program printed. */
  readonly invite: string;
  stop(): Promise<void>;
}

interface Fixtures {
  /** Runs an installed program, or `process.execPath`, until the test ends. */
  npx: (folder: string, ...args: string[]) => Promise<Program>;
  /** Serves a built example with `npx tabring --keep`. All calls within a test share one data folder. */
  serve: (example: string) => Promise<Program>;
  /** Opens a tab and waits for its store. Tabs of one device share storage. The device "phone" uses plain HTTP. */
  open: (link: string, device?: string) => Promise<Page>;
}

const launch = chromiumLaunch();

export const test = base.extend<Fixtures>({
  launchOptions: [
    { ...launch, args: [...launch.args!, "--no-proxy-server", `--host-resolver-rules=MAP ${PLAIN_HOST} 127.0.0.1`] },
    { scope: "worker" },
  ],

  npx: async ({}, use) => {
    const stops: (() => Promise<void>)[] = [];
    await use(async (cwd, ...args) => {
      // npx starts the program through a shell, so the signal must go to the whole process group.
      const [command, ...rest] = args[0] === process.execPath ? args : ["npx", "--no", "--", ...args];
      const child = spawn(command!, rest, { cwd, env: USER_ENV, detached: true });
      let running = true;
      const interrupt = (): void => void (running && process.kill(-child.pid!, "SIGINT"));
      process.once("exit", interrupt);
      const closed = once(child, "close").then(() => {
        running = false;
        process.off("exit", interrupt);
      });
      const stop = (): Promise<void> => (interrupt(), closed);
      stops.push(stop);
      let output = "";
      return new Promise((resolve, reject) => {
        for (const stream of [child.stdout, child.stderr])
          stream.setEncoding("utf8").on("data", (text: string) => {
            const invite = /(http\S+secret=\S+|(?<=Sign in at )\S+)\s/.exec((output += text))?.[1];
            if (invite !== undefined) resolve({ invite, stop });
          });
        closed.then(() => reject(new Error(`npx ${args.join(" ")} exited with this output:\n${output}`)), reject);
      });
    });
    for (const stop of stops) await stop();
  },

  serve: async ({ npx }, use) => {
    const flags = ["--port", "0", "--keep", "--data", mkdtempSync(outside("data-"))];
    await use((example) => npx(outside("tarball"), "tabring", "--static", `site/examples/${example}`, ...flags));
  },

  // Depending on `npx` makes Playwright close the tabs before it stops their server.
  open: async ({ browser, npx: _ }, use) => {
    const devices = new Map<string, BrowserContext>();
    const uncaught: string[] = [];
    await use(async (link, device = "laptop") => {
      const isPhone = device === "phone";
      const context =
        devices.get(device) ?? (await browser.newContext({ viewport: { width: isPhone ? 390 : 640, height: 800 } }));
      devices.set(device, context);
      const page = await context.newPage();
      page.on("pageerror", (error) => uncaught.push(`${device}: ${error.stack ?? error.message}`));
      await page.goto(isPhone ? link.replace(/localhost|127\.0\.0\.1/, PLAIN_HOST) : link);
      await expect.poll(() => page.evaluate(() => "store" in window), { intervals: [50] }).toBe(true);
      expect(await page.evaluate(() => isSecureContext)).toBe(!isPhone);
      return page;
    });
    for (const context of devices.values()) await context.close();
    expect(uncaught).toEqual([]);
  },
});

/** Waits until every tab is online and counts `members` members that keep data. */
export async function expectOnline(tabs: readonly Page[], members: number): Promise<void> {
  for (const tab of tabs)
    await expect
      .poll(() => tab.evaluate(() => window.store.status), { intervals: [100] })
      .toMatchObject({ state: "online", members });
}
