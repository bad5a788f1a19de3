/** Drives an installed Firefox through WebDriver BiDi. Playwright would need its own patched build of Firefox. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { WebSocket } from "ws";
import { findFirefox } from "./browser.ts";
import { waitUntil } from "./tabs.ts";

/** The path of the executable, or undefined if Firefox is not installed. */
export const FIREFOX = findFirefox();

/** DNS is disabled so that Firefox contacts no other host. WebRTC then needs IP addresses instead of mDNS names. */
const PREFERENCES = {
  "network.dns.disabled": true,
  "network.proxy.type": 0,
  "media.peerconnection.ice.obfuscate_host_addresses": false,
};

/** A tab. Calls must not overlap, even on different tabs. */
export interface FirefoxTab {
  readonly version: string;
  goto(url: string): Promise<void>;
  /** Runs `work` in the page. It cannot use the test's variables, and its result is serialized as JSON. */
  evaluate<Result>(work: () => Result | Promise<Result>): Promise<Result>;
  /** Opens another tab of the same browser. */
  openTab(): Promise<FirefoxTab>;
  /** The number of elements that match a CSS selector. */
  count(selector: string): Promise<number>;
  /** Activates the tab, waits until the first match is enabled and uncovered, and clicks it with the mouse. */
  click(selector: string): Promise<void>;
  /** Saves the viewport as a PNG file. */
  screenshot(path: string): Promise<void>;
}

type Call = <Result>(method: string, params: object) => Promise<Result>;

export async function withFirefox(path: string, use: (tab: FirefoxTab) => Promise<void>): Promise<void> {
  const profile = await mkdtemp(join(tmpdir(), "tabring-firefox-"));
  const lines = Object.entries(PREFERENCES).map(([name, value]) => `user_pref("${name}", ${value});\n`);
  await writeFile(join(profile, "user.js"), lines.join(""));
  const flags = ["--headless", "--no-remote", "--profile", profile, "--remote-debugging-port", "0"];
  const firefox = spawn(path, flags, { stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(firefox, "exit");
  let output = "";
  firefox.stderr.on("data", (text: Buffer) => (output += text.toString()));
  try {
    const address = (): string | undefined => /listening on (ws:\S+)\s/.exec(output)?.[1];
    await waitUntil(() => address() !== undefined, { what: "Firefox listens", timeoutMs: 90_000 });
    await use(await tabAt(`${address()}/session`));
  } finally {
    firefox.kill();
    await ended;
    await rm(profile, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function tabAt(address: string): Promise<FirefoxTab> {
  const socket = new WebSocket(address).on("error", () => {});
  await once(socket, "open");
  /** Sends one command and waits for its reply. Calls must not overlap. */
  const call = async <Result>(method: string, params: object): Promise<Result> => {
    socket.send(JSON.stringify({ id: 1, method, params }));
    const text = String((await once(socket, "message"))[0]);
    const { result } = JSON.parse(text) as { result?: Result & { type?: string } };
    if (result === undefined || result.type === "exception") throw new Error(`${method} failed in Firefox: ${text}`);
    return result;
  };
  const session = await call<{ capabilities: { browserVersion: string } }>("session.new", { capabilities: {} });
  return openTab(call, session.capabilities.browserVersion);
}

async function openTab(call: Call, version: string): Promise<FirefoxTab> {
  const { context } = await call<{ context: string }>("browsingContext.create", { type: "tab" });
  const evaluate = async <Result>(work: (text: string) => Result | Promise<Result>, text = ""): Promise<Result> => {
    const invocation = `(${String(work)})(${JSON.stringify(text)})`;
    const expression = `Promise.resolve(${invocation}).then((value) => JSON.stringify({ value }))`;
    const params = { expression, target: { context }, awaitPromise: true };
    const { result } = await call<{ result: { value: string } }>("script.evaluate", params);
    return (JSON.parse(result.value) as { value: Result }).value;
  };
  return {
    version,
    goto: (url) => call("browsingContext.navigate", { context, url, wait: "complete" }),
    evaluate,
    openTab: () => openTab(call, version),
    count: (selector) => evaluate((all) => document.querySelectorAll(all).length, selector),
    click: async (selector) => {
      await call("browsingContext.activate", { context });
      let point: Point | undefined;
      const isClickable = async () => (point = await evaluate(clickablePoint, selector)) !== undefined;
      await waitUntil(isClickable, { what: `${selector} can be clicked`, timeoutMs: 60_000 });
      const actions = [
        { type: "pointerMove", ...point },
        { type: "pointerDown", button: 0 },
        { type: "pointerUp", button: 0 },
      ];
      await call("input.performActions", { context, actions: [{ type: "pointer", id: "mouse", actions }] });
    },
    screenshot: async (path) => {
      await call("browsingContext.activate", { context });
      const { data } = await call<{ data: string }>("browsingContext.captureScreenshot", { context });
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, data, "base64");
    },
  };
}

type Point = { readonly x: number; readonly y: number };

/** Runs in the page. Returns the element's centre if the element is still there two frames later. */
async function clickablePoint(selector: string): Promise<Point | undefined> {
  const element = document.querySelector(selector);
  if (element === null || element.matches(":disabled, [aria-disabled=true]")) return undefined;
  element.scrollIntoView({ block: "center", inline: "center", behavior: "instant" });
  const { left, top, width, height } = element.getBoundingClientRect();
  const [x, y] = [Math.round(left + width / 2), Math.round(top + height / 2)];
  for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
  return element.contains(document.elementFromPoint(x, y)) ? { x, y } : undefined;
}
