/**
 * Drives an installed WebKitGTK on a virtual display through classic WebDriver. Playwright would need its own patched
 * build of WebKit. The Debian packages are `webkit2gtk-driver` and `xvfb`.
 */

import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { findWebKit } from "./browser.ts";
import type { DrivenBrowser } from "./driven-browser.ts";
import type { DrivenPage } from "./driven-page.ts";
import { webDriverInput } from "./webdriver-input.ts";
import { Program } from "./program.ts";
import { Tab, waitUntil } from "./tabs.ts";

const CALL_MS = 60_000;

/** Undefined if WebKit or Xvfb is not installed. */
export const WEBKIT = findWebKit();

/**
 * Classic WebDriver has no events. Each script therefore returns the page's uncaught errors, from the first script in
 * that document onwards.
 */
const scriptOf = (work: unknown): string => `const [argument, done] = arguments;
  if (window.uncaughtErrors === undefined) {
    window.uncaughtErrors = [];
    addEventListener("error", ({ message }) => uncaughtErrors.push(message));
    addEventListener("unhandledrejection", ({ reason }) => uncaughtErrors.push(String(reason)));
  }
  Promise.resolve(argument).then(${String(work)})
    .then((value) => ({ value }), (error) => ({ error: String(error) }))
    .then((outcome) => done(JSON.stringify({ ...outcome, uncaught: uncaughtErrors.splice(0) })));`;

/** Its storage is in memory, so a second `start` begins with none. */
export class WebKit implements DrivenBrowser<DrivenPage> {
  version = "";
  readonly #home: string;
  #display: Program | undefined;
  #driver: Program | undefined;
  #address = "";
  /** A command goes to the session's current tab, so commands wait for each other here. */
  #queue: Promise<unknown> = Promise.resolve();
  #currentTab = "";

  constructor(home: string) {
    this.#home = home;
  }

  async start(): Promise<void> {
    const [{ display, driver, browser }, home] = [WEBKIT!, this.#home];
    // -fbdir exposes the screen as the XWD image `Xvfb_screen0`, because the driver's screenshot command hangs.
    const screen = ["-displayfd", "1", "-screen", "0", "1400x1100x24", "-nolisten", "tcp", "-fbdir", home];
    this.#display = new Program(display, screen);
    // All windows are painted in software, so pages are asked to reduce their motion.
    const settings = join(home, ".config", "gtk-3.0");
    await mkdir(settings, { recursive: true });
    await writeFile(join(settings, "settings.ini"), "[Settings]\ngtk-enable-animations=false\n");
    const env = {
      PATH: process.env["PATH"],
      DISPLAY: `:${await this.#display.printed(/^(\d+)\n/m)}`,
      HOME: home,
      XDG_RUNTIME_DIR: home,
      LANG: "C.UTF-8",
      // There is no desktop session and no graphics card.
      NO_AT_BRIDGE: "1",
      GSETTINGS_BACKEND: "memory",
      WEBKIT_DISABLE_COMPOSITING_MODE: "1",
    };
    const port = await freePort();
    this.#driver = new Program(driver, [`--port=${port}`, "--host=127.0.0.1"], env);
    this.#address = `http://127.0.0.1:${port}`;
    const listens = (): Promise<boolean> => fetch(`${this.#address}/status`).then(Boolean, () => false);
    await waitUntil(listens, { what: "WebKitWebDriver listens" });
    const options = { binary: browser, args: ["--automation"] };
    const session = await this.#call<{ sessionId: string; capabilities: { browserVersion: string } }>("/session", {
      capabilities: { alwaysMatch: { timeouts: { script: CALL_MS }, "webkitgtk:browserOptions": options } },
    });
    this.version = session.capabilities.browserVersion;
    this.#address += `/session/${session.sessionId}`;
  }

  async newTab(): Promise<Tab<DrivenPage>> {
    // Each tab gets a window of its own, because the driver cannot show a tab that has opened in the background.
    const { handle } = await this.#call<{ handle: string }>("/window/new", { type: "window" });
    const call = <Result>(path: string, body = {}) => this.#inTab(handle, () => this.#call<Result>(path, body));
    await call("/window/rect", { x: 0, y: 0, width: 1_200, height: 800 });
    const listeners: ((error: Error) => void)[] = [];
    const evaluate = async <Result>(work: (argument: never) => Result, argument?: unknown) => {
      const text = await call<string>("/execute/async", { script: scriptOf(work), args: [argument ?? null] });
      const outcome = JSON.parse(text) as { value: Awaited<Result>; error?: string; uncaught: string[] };
      for (const message of outcome.uncaught) for (const listener of listeners) listener(new Error(message));
      if (outcome.error !== undefined) throw new Error(`A script failed in WebKit: ${outcome.error}`);
      return outcome.value;
    };
    return new Tab<DrivenPage>({
      goto: (url) => call("/url", { url }),
      reload: () => call("/refresh"),
      evaluate,
      on: (_event, listener) => listeners.push(listener),
      bringToFront: () => this.#inTab(handle, async () => {}),
      ...webDriverInput(evaluate, (source) => call("/actions", { actions: [source] })),
    });
  }

  async kill(): Promise<void> {
    await this.#driver?.kill();
    // Xvfb removes its lock file and socket if it may end by itself.
    await this.#display?.stop();
    this.#driver = this.#display = undefined;
  }

  close(): Promise<void> {
    return this.kill();
  }

  #inTab<Result>(handle: string, command: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(async () => {
      if (this.#currentTab !== handle) await this.#call("/window", { handle });
      this.#currentTab = handle;
      return command();
    });
    this.#queue = result.catch(() => undefined);
    return result;
  }

  async #call<Result>(path: string, body: object): Promise<Result> {
    const request = { method: "POST", body: JSON.stringify(body), signal: AbortSignal.timeout(CALL_MS) };
    const response = await fetch(this.#address + path, request);
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} failed in WebKit: ${text}`);
    return (JSON.parse(text) as { value: Result }).value;
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
