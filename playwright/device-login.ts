/**
 * Tells a device that is signed out from one whose store is still opening, or has failed to open. None of them has a
 * store, so a device counts as signed out only if there is evidence for it.
 */

import type { BrowserContext, Page, Request } from "@playwright/test";
import type { LoginEvent } from "./page-agent.ts";

/** As for Playwright's "networkidle". A page that has made a request more recently may be signing in. */
const IDLE_MS = 500;
/** A request that takes longer is taken for a long poll. */
const REQUEST_MS_MAX = 5_000;

export class DeviceLogin {
  /** Why the latest `openStore` on this device was rejected. */
  failure: string | undefined;
  readonly #context: BrowserContext;
  #isSignedOut: boolean;
  /** The names of the cookies and `localStorage` items that the device had when its latest store opened. */
  #session: Promise<readonly string[]> = Promise.resolve([]);
  readonly #requests = new Set<Request>();
  #activeAt = 0;

  constructor(context: BrowserContext, isSignedOut: boolean) {
    this.#context = context;
    this.#isSignedOut = isSignedOut;
    const onEnd = (request: Request): void => {
      if (this.#requests.delete(request)) this.#activeAt = performance.now();
    };
    context.on("requestfinished", onEnd).on("requestfailed", onEnd);
    context.on("request", (request) => {
      this.#requests.add(request);
      setTimeout(() => this.#requests.delete(request), REQUEST_MS_MAX).unref();
    });
  }

  onEvent(event: LoginEvent): void {
    this.#isSignedOut = event.type === "signed-out";
    this.failure = event.type === "failed" ? event.error : undefined;
    this.#session = event.type === "opened" ? this.#withCookies(event.items).catch(() => []) : Promise.resolve([]);
  }

  /** `tab` has no store. `since` is when the caller began to wait, which bounds the delay by a page that polls. */
  async isSignedOut(tab: Page, since: number): Promise<boolean> {
    const now = performance.now();
    const isBusy = this.#requests.size > 0 || now < Math.max(since, this.#activeAt) + IDLE_MS;
    if (isBusy && now < since + REQUEST_MS_MAX) return false;
    if (this.#isSignedOut) return true;
    try {
      // oxlint-disable-next-line no-restricted-globals -- Only the names of the application's own items are read.
      const names = await this.#withCookies(await tab.evaluate(() => Object.keys(localStorage)));
      return (await this.#session).some((name) => !names.includes(name));
    } catch {
      // The page is navigating, or has failed to load.
      return false;
    }
  }

  async #withCookies(items: readonly string[]): Promise<string[]> {
    const cookies = (await this.#context.cookies()).filter(({ value }) => value !== "");
    return [...items.filter((name) => !name.startsWith("tabring")), ...cookies.map(({ name }) => `cookie ${name}`)];
  }
}
