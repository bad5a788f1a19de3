/**
 * Drives an installed WebKitGTK on a virtual display through classic WebDriver. Playwright would need its own patched
 * build of WebKit. The Debian packages are `webkit2gtk-driver` and `xvfb`.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findWebKit } from "./browser.ts";
import { waitUntil } from "./tabs.ts";

const CALL_MS = 60_000;

/** Undefined if WebKit or Xvfb is not installed. */
export const WEBKIT = findWebKit();

/** The browser's only tab. */
export interface WebKitTab {
  readonly version: string;
  goto(url: string): Promise<void>;
  reload(): Promise<void>;
  /** Runs `work` in the page. It cannot use the test's variables; its argument and result are serialized as JSON. */
  evaluate<Result, Argument = undefined>(
    work: (argument: Argument) => Result | Promise<Result>,
    argument?: Argument,
  ): Promise<Result>;
}

export async function withWebKit(
  programs: NonNullable<typeof WEBKIT>,
  use: (tab: WebKitTab) => Promise<void>,
): Promise<void> {
  const home = await mkdtemp(join(tmpdir(), "tabring-webkit-"));
  const started: ChildProcess[] = [];
  // Each program leads a process group, so that one signal also ends the browser and its helper processes.
  const kill = (): void => {
    for (const { pid } of started)
      try {
        if (pid !== undefined) process.kill(-pid, "SIGTERM");
      } catch {
        // The group has ended already.
      }
  };
  process.once("exit", kill);
  try {
    // -fbdir exposes the screen as the XWD image `Xvfb_screen0`, because the driver's screenshot command hangs.
    const screen = ["-displayfd", "1", "-screen", "0", "1400x1100x24", "-nolisten", "tcp", "-fbdir", home];
    const display = spawn(programs.display, screen, { detached: true, stdio: ["ignore", "pipe", "ignore"] });
    started.push(display);
    const [number] = (await once(display.stdout, "data", { signal: AbortSignal.timeout(CALL_MS) })) as [Buffer];
    const env = {
      PATH: process.env["PATH"],
      DISPLAY: `:${number.toString().trim()}`,
      HOME: home,
      XDG_RUNTIME_DIR: home,
      LANG: "C.UTF-8",
      // There is no desktop session and no graphics card.
      NO_AT_BRIDGE: "1",
      GSETTINGS_BACKEND: "memory",
      WEBKIT_DISABLE_COMPOSITING_MODE: "1",
    };
    const port = await freePort();
    started.push(
      spawn(programs.driver, [`--port=${port}`, "--host=127.0.0.1"], { env, detached: true, stdio: "ignore" }),
    );
    await use(await tabAt(`http://127.0.0.1:${port}`, programs.browser));
  } finally {
    const running = started.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    kill();
    process.off("exit", kill);
    await Promise.all(running.map((each) => once(each, "exit")));
    await rm(home, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

async function tabAt(driver: string, binary: string): Promise<WebKitTab> {
  const call = async <Result>(path: string, body: object): Promise<Result> => {
    const request = { method: "POST", body: JSON.stringify(body), signal: AbortSignal.timeout(CALL_MS) };
    const response = await fetch(driver + path, request);
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} failed in WebKit: ${text}`);
    return (JSON.parse(text) as { value: Result }).value;
  };
  const listens = (): Promise<boolean> => fetch(`${driver}/status`).then(Boolean, () => false);
  await waitUntil(listens, { what: "WebKitWebDriver listens" });
  const alwaysMatch = { timeouts: { script: CALL_MS }, "webkitgtk:browserOptions": { binary, args: ["--automation"] } };
  const { sessionId, capabilities } = await call<{ sessionId: string; capabilities: { browserVersion: string } }>(
    "/session",
    { capabilities: { alwaysMatch } },
  );
  const session = `/session/${sessionId}`;
  await call(`${session}/window/rect`, { x: 0, y: 0, width: 1_400, height: 1_100 });
  return {
    version: capabilities.browserVersion,
    goto: (url) => call(`${session}/url`, { url }),
    reload: () => call(`${session}/refresh`, {}),
    evaluate: async <Result, Argument>(work: (argument: Argument) => Result | Promise<Result>, argument?: Argument) => {
      const script = `const [argument, done] = arguments;
        Promise.resolve(argument).then(${String(work)})
          .then((value) => ({ value }), (error) => ({ error: String(error) }))
          .then((outcome) => done(JSON.stringify(outcome)));`;
      const text = await call<string>(`${session}/execute/async`, { script, args: [argument ?? null] });
      const { value, error } = JSON.parse(text) as { value: Result; error?: string };
      if (error !== undefined) throw new Error(`A script failed in WebKit: ${error}`);
      return value;
    },
  };
}
