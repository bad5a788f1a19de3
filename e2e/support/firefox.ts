/** Drives an installed Firefox through WebDriver BiDi. Playwright would need its own patched build of Firefox. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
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

/** The browser's only tab. */
export interface FirefoxTab {
  readonly version: string;
  goto(url: string): Promise<void>;
  /** Runs `work` in the page. It cannot use the test's variables, and its result is serialized as JSON. */
  evaluate<Result>(work: () => Result | Promise<Result>): Promise<Result>;
}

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
  const { context } = await call<{ context: string }>("browsingContext.create", { type: "tab" });
  return {
    version: session.capabilities.browserVersion,
    goto: (url) => call("browsingContext.navigate", { context, url, wait: "complete" }),
    evaluate: async <Result>(work: () => Result | Promise<Result>) => {
      const expression = `Promise.resolve((${String(work)})()).then((value) => JSON.stringify({ value }))`;
      const params = { expression, target: { context }, awaitPromise: true };
      const { result } = await call<{ result: { value: string } }>("script.evaluate", params);
      return (JSON.parse(result.value) as { value: Result }).value;
    },
  };
}
