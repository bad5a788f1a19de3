/** A device of a measurement: a Chromium with its own profile, behind its own line. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type BrowserContext, type Page, chromium } from "@playwright/test";
import { chromiumLaunch } from "../../e2e/support/browser.ts";
import type { Line } from "./line.ts";

/** The time limit of a case, from the latest start of a browser. */
export const WAIT_MS_MAX = 150_000;

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

export class Device {
  readonly line: Line;
  readonly #folder: string;
  readonly #trustedKey: string;
  readonly #onLaunch: () => void;
  #context: BrowserContext | undefined;

  /** Chromium accepts certificates with the key whose hash is `trustedKey`. Ignoring errors would disable its cache. */
  constructor(line: Line, folder: string, trustedKey: string, onLaunch: () => void) {
    this.#onLaunch = onLaunch;
    this.line = line;
    this.#folder = folder;
    this.#trustedKey = trustedKey;
  }

  /** Starts the browser anew, so that a second visit finds the disk of the first but none of its connections. */
  async launch(): Promise<Page> {
    await this.close();
    const { executablePath = chromium.executablePath(), args = [] } = chromiumLaunch();
    const script = join(this.#folder, "chromium.sh");
    const command = [...this.line.enter, executablePath].map(quoted).join(" ");
    writeFileSync(script, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o700 });
    this.#context = await chromium.launchPersistentContext(join(this.#folder, "profile"), {
      executablePath: script,
      args: [...args, "--no-proxy-server", `--ignore-certificate-errors-spki-list=${this.#trustedKey}`],
    });
    this.#onLaunch();
    this.#context.setDefaultTimeout(WAIT_MS_MAX);
    this.#context.on("weberror", (event) => console.error(`In a page: ${String(event.error())}`));
    return this.#context.pages()[0]!;
  }

  /** Launches the browser, and resolves when the page has opened its library. */
  async open(link: string): Promise<Page> {
    const page = await this.launch();
    await visit(page, link);
    return page;
  }

  async close(): Promise<void> {
    // Closing the tab first lets it say goodbye, as when a user leaves.
    await this.#context?.pages()[0]?.goto("about:blank");
    await this.#context?.close();
    this.#context = undefined;
  }
}

/** Resolves when the page has opened its library, with the time at which the navigation began. */
export async function visit(page: Page, link: string): Promise<number> {
  await page.goto(link);
  return page.evaluate(() => probe.notes.then(() => performance.timeOrigin));
}

/** Returns the first truthy result of a function that runs in the page. */
export async function until<Result, Argument = undefined>(
  page: Page,
  check: (argument: Argument) => Result,
  argument?: Argument,
): Promise<Exclude<Result, undefined | false>> {
  const result = await page.waitForFunction(check as (argument: unknown) => Result, argument, { polling: 100 });
  return result.jsonValue() as Promise<never>;
}

export const shownAt = (page: Page, key: string): Promise<number> => until(page, (key) => probe.shownAt.get(key), key);

/** Resolves with the time at which the store is online, has its share of the data, and follows its list. */
export function joinedAt(page: Page): Promise<number> {
  return until(page, () => {
    const { state, partitionsJoining } = opened.store.status;
    return state === "online" && partitionsJoining === 0 && opened.list.state === "live" && Date.now();
  });
}
