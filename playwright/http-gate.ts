/**
 * Fails the HTTP requests that a device could not make. It uses a route, because Playwright's `setOffline` cannot cut
 * only the server, as a partition does.
 *
 * Limits: a response that has begun, such as an event stream, continues.
 */

import type { BrowserContext, Route } from "@playwright/test";
import { isLoopback } from "../src/wire/signaling-news.ts";
import type { Reach } from "./page-gate.ts";

const fail = (route: Route): Promise<void> => route.abort("internetdisconnected");

export class HttpGate {
  readonly #context: BrowserContext;
  readonly #serverPort: string;
  #isOffline = false;
  /** The route exists only during a fault, because any route slows requests down and disables the HTTP cache. */
  #isRouted = false;
  #changed: Promise<unknown> = Promise.resolve();

  constructor(context: BrowserContext, serverPort: string) {
    this.#context = context;
    this.#serverPort = serverPort;
  }

  async update({ isOffline, server }: Reach): Promise<void> {
    this.#isOffline = isOffline;
    if (this.#isRouted === server) {
      this.#isRouted = !server;
      const change = server ? this.#context.unroute(this.#isCut, fail) : this.#context.route(this.#isCut, fail);
      // The call fails only if the test has closed the context.
      this.#changed = change.catch(() => undefined);
    }
    await this.#changed;
  }

  readonly #isCut = (url: URL): boolean => this.#isOffline || (url.port === this.#serverPort && isLoopback(url.href));
}
