/** Simulated devices (browsers with separate on-disk profiles) whose tabs share one value. */

import { type BrowserContext, type Page, chromium, errors } from "@playwright/test";
import { chromiumLaunch } from "../../e2e/support/browser.ts";

/** A global in the page. Times are milliseconds since the Unix epoch. */
declare const shared: {
  readonly shownAt: Map<string, number>;
  readonly opened: Promise<(text: string) => unknown>;
  now(): number;
};

/** An init script that prevents the page from using STUN or TURN servers. */
export const NO_ICE_SERVERS = `window.RTCPeerConnection = class extends RTCPeerConnection {
  constructor(config) {
    if (config?.iceServers?.length) throw new Error("The comparison uses no STUN or TURN server.");
    super(config);
  }
};`;

export function pageHtml(server: unknown): string {
  return `<!doctype html><script>
    ${NO_ICE_SERVERS}
    const shared = { shownAt: new Map(), now: () => performance.timeOrigin + performance.now() };
    const show = (text) => shared.shownAt.has(text) || shared.shownAt.set(text, shared.now());
    shared.opened = import("./page.js").then(({ share }) => share(${JSON.stringify(server)}, show));
  </script>`;
}

export function openDevice(profile: string, { args = [], ...launch } = chromiumLaunch()): Promise<BrowserContext> {
  return chromium.launchPersistentContext(profile, {
    ...launch,
    // Only local host names resolve, so no library can reach a public server.
    args: [...args, "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"],
    // With this permission, WebRTC uses this computer's IP addresses directly and announces no mDNS names.
    permissions: ["microphone"],
  });
}

export async function openTab(device: BrowserContext, address: string): Promise<Page> {
  const tab = await device.newPage();
  await tab.goto(address);
  return tab;
}

/** Writes the text, and returns the time at which the write began. */
export function write(tab: Page, text: string): Promise<number> {
  return tab.evaluate(async (text) => {
    const set = await shared.opened;
    const at = shared.now();
    await set(text);
    return at;
  }, text);
}

/** Returns the time at which the tab first showed the text, or undefined on timeout. */
export async function shownAt(tab: Page, text: string, timeout: number): Promise<number | undefined> {
  try {
    const at = await tab.waitForFunction((text) => shared.shownAt.get(text), text, { timeout, polling: 50 });
    return await at.jsonValue();
  } catch (error) {
    if (error instanceof errors.TimeoutError) return undefined;
    throw error;
  }
}
