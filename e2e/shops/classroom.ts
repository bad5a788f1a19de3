/**
 * Test fixtures for a class: the devices, and a server that phones reach over plain HTTP or HTTPS, under a different
 * host name and a path prefix.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { type Browser, type Page, type WebSocketRoute, chromium, expect as plainExpect, test } from "@playwright/test";
import { generate } from "lean-qr";
import { type TabringServer, startServer } from "../../src/server/store-server.ts";
import { serveAccessCalls } from "../../src/client/bindings/access-relay.ts";
import { briefLaunch } from "../support/browser.ts";
import { FULL } from "../support/full.ts";
import { assertNoViolations, assertWidth } from "../support/lab-page.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

const expect = plainExpect.configure({ timeout: 60_000 });
const HOST = "laptop.test";
export const PHONE = { width: 390, height: 844 };
export const WALL = { width: 1280, height: 720 };

export class Classroom {
  readonly #browser: Browser;
  readonly #folder: string;
  readonly #port: number;
  readonly #uncaught: string[] = [];
  server: TabringServer;

  private constructor(browser: Browser, folder: string, server: TabringServer) {
    this.#browser = browser;
    this.#folder = folder;
    this.#port = Number(server.address.port);
    this.server = server;
  }

  static async open(): Promise<Classroom> {
    const folder = await mkdtemp(resolve(tmpdir(), "tabring-class-"));
    const browser = await chromium.launch(briefLaunch(`--host-resolver-rules=MAP ${HOST} 127.0.0.1`));
    const room = new Classroom(browser, folder, await startServer({ port: 0, capacity: 1, dataFolder: folder }));
    // The address for phones includes the port, which is known only after the first start, so restart with that
    // address.
    await room.restartServer();
    return room;
  }

  get here(): string {
    return `http://localhost:${this.#port}/school/`;
  }

  get forPhones(): string {
    return this.here.replace("localhost", HOST);
  }

  async restartServer(options: { readonly newSecret?: true } = {}): Promise<void> {
    await this.server.close();
    const folders = { dataFolder: this.#folder, staticFolder: TEST_PAGES };
    this.server = await startServer({
      port: this.#port,
      address: this.forPhones,
      capacity: 1,
      https: true,
      ...folders,
      ...options,
    });
    // The `tabring` command does the same when it serves the demo.
    serveAccessCalls(this.server.store);
  }

  async device(viewport: typeof PHONE): Promise<Page> {
    const context = await this.#browser.newContext({
      viewport,
      reducedMotion: "reduce",
      serviceWorkers: "block",
      ignoreHTTPSErrors: true,
    });
    context.on("weberror", (error) => this.#uncaught.push(error.error().stack ?? String(error.error())));
    return context.newPage();
  }

  async dismiss(): Promise<void> {
    for (const context of this.#browser.contexts()) await context.close();
    expect(this.#uncaught.splice(0)).toEqual([]);
  }

  async close(): Promise<void> {
    await this.#browser.close();
    await this.server.close();
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

export async function join(page: Page, link: string, name: string, number?: string): Promise<void> {
  await page.goto(link);
  if (number !== undefined) await page.getByTestId("pupil-number").fill(number);
  await page.getByTestId("pupil-name").fill(name);
  await page.keyboard.press("Enter");
  await expect(page.getByTestId("pupil")).toContainText("You are in the class");
}

export async function give(teacher: Page, task: string, seed?: number): Promise<void> {
  await teacher.getByTestId("teach-what").selectOption(task);
  if (seed !== undefined) await teacher.getByTestId("teach-seed").fill(`${seed}`);
  await teacher.getByTestId("teach-put-on").click();
}

export const hasArrived = (page: Page) => expect(page.getByTestId("pupil")).toHaveAttribute("data-delivery", "arrived");

/**
 * Removes WebRTC from a device, so that it can only communicate through the server. Returns a function that switches
 * the server connection on or off.
 */
export async function weakWifi(page: Page): Promise<(isOn: boolean) => Promise<void>> {
  const sockets: WebSocketRoute[] = [];
  let works = true;
  await page.context().addInitScript("delete window.RTCPeerConnection; delete window.webkitRTCPeerConnection");
  await page.context().routeWebSocket(/signal$/, (socket) => {
    if (works) sockets.push(socket, socket.connectToServer());
    else void socket.close();
  });
  return async (isOn) => {
    works = isOn;
    for (const socket of sockets.splice(0)) await socket.close();
  };
}

/** Checks the page with axe. A full run checks both widths, and saves screenshots in both themes, showing `part`. */
export async function inspect(page: Page, name: string, part?: string): Promise<void> {
  const own = page.viewportSize()!;
  for (const size of FULL ? [PHONE, WALL] : [own]) {
    await page.setViewportSize(size);
    if (part !== undefined) await page.getByTestId(part).scrollIntoViewIfNeeded();
    await assertNoViolations(page, name);
    await assertWidth(page, size.width, name);
    for (const colorScheme of FULL ? (["dark", "light"] as const) : []) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: test.info().outputPath(`${name}-${size.width}-${colorScheme}.png`) });
    }
  }
  await page.setViewportSize(own);
}

/** Which squares of the drawn QR code are dark. */
async function drawnCode(page: Page): Promise<{ readonly size: number; readonly dark: ReadonlySet<string> }> {
  const qr = page.getByTestId("qr");
  const size = Number(await qr.getAttribute("data-size"));
  const path = (await qr.locator("path").getAttribute("d"))!;
  const dark = new Set<string>();
  for (const [, x, y, width] of path.matchAll(/M(\d+) (\d+)h(\d+)v1h-\d+z/g))
    for (let i = 0; i < Number(width); i++) dark.add(`${Number(x) - 4 + i} ${Number(y) - 4}`);
  return { size, dark };
}

/** Checks that the QR code shows the link beside it, and returns the link. */
export async function linkOfCode(page: Page): Promise<string> {
  const link = (await page.getByTestId("qr-link").getAttribute("href"))!;
  const code = generate(link);
  const { size, dark } = await drawnCode(page);
  expect(size).toBe(code.size);
  const wrong: string[] = [];
  for (let y = 0; y < size; y++)
    for (let x = 0; x < size; x++) if (dark.has(`${x} ${y}`) !== code.get(x, y)) wrong.push(`${x} ${y}`);
  expect(wrong).toEqual([]);
  return link;
}
