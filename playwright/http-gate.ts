/**
 * Fails the requests that a device could not make. Playwright's `setOffline` cannot cut only the server, as a partition
 * does. The device's proxy enforces the cut. A route in front of it turns the HTTP cache off, and gives requests the
 * error of a disconnected browser.
 *
 * Limits: without a proxy, the test's own routes come first, and WebSockets and responses that have begun continue.
 */

import type { BrowserContext, Route } from "@playwright/test";
import { isLoopback } from "../src/host/wire/signaling-news.ts";
import type { DeviceProxy } from "./device-proxy.ts";
import type { Reach } from "./page-gate.ts";

const fail = (route: Route): Promise<void> => route.abort("internetdisconnected");

export class HttpGate {
  readonly #context: BrowserContext;
  readonly #serverPort: string;
  readonly #proxy: DeviceProxy | undefined;
  #hasWarned = false;
  #isOffline = false;
  /** The route exists only during a fault, because any route slows requests down and disables the HTTP cache. */
  #isRouted = false;
  #changed: Promise<unknown> = Promise.resolve();

  constructor(context: BrowserContext, serverPort: string, proxy: DeviceProxy | undefined) {
    this.#proxy = proxy;
    this.#context = context;
    this.#serverPort = serverPort;
  }

  async update({ isOffline, server }: Reach): Promise<void> {
    this.#isOffline = isOffline;
    this.#proxy?.cut((destination) => !server && this.#isCut(destination));
    if (!server && (this.#proxy?.mayBeBypassed ?? true) && !this.#hasWarned) {
      this.#hasWarned = true;
      console.warn(
        "tabring/playwright: This browser is remote, has its own proxy or host rules, or is WebKit on macOS 26 " +
          "or later. The cut therefore may not stop the application's WebSockets, `page.request`, or requests that " +
          "the test's routes handle.",
      );
    }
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
