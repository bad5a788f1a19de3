/**
 * The addresses and health check of the server that serves the page and connects tabs. Its paths are relative to the
 * page, so both work in a subdirectory. The page may also come from a static file server.
 */

import type { Invite } from "./invite.ts";

const ANSWER_MS = 3_000;

export function seedAddress(): string {
  return new URL("signal", location.origin + location.pathname).href.replace(/^http/, "ws");
}

/** The options of `openStore` that say which cluster to open, where, and with which credential. */
export function storeOptionsOf({ cluster, secret, grant, sameBrowser }: Invite) {
  const seeds = [sameBrowser === true ? "same-browser" : seedAddress()];
  // The demo must show a cut at once, also after nobody has touched it for a while.
  return { cluster, secret, seeds, quietAfterMs: Infinity, ...(grant !== undefined && { grant }) };
}

/** The status is 0 if the server does not respond. */
async function request(path: string, init: RequestInit): Promise<{ readonly status: number; readonly text: string }> {
  // Safari before 16 has no `AbortSignal.timeout`.
  const waiting = new AbortController();
  const timer = setTimeout(() => waiting.abort(), ANSWER_MS);
  try {
    const response = await fetch(path, { ...init, cache: "no-store", signal: waiting.signal });
    return { status: response.status, text: (await response.text()).trim() };
  } catch {
    return { status: 0, text: "" };
  } finally {
    clearTimeout(timer);
  }
}

/** Returns an empty string if the server does not respond. A static file server lacks this path or returns a page. */
async function ask(path: string): Promise<string> {
  const { status, text } = await request(path, {});
  return status === 200 || status === 503 ? text : "";
}

export function post(path: string, body: object): ReturnType<typeof request> {
  return request(path, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
}

/** Whether the server responds. It can still connect tabs even if its own node is unhealthy. */
export async function serverAnswers(): Promise<boolean> {
  return /^(ok$|ok but degraded|(starting|waiting|full|failing|closed): the server)/.test(await ask("health"));
}

/**
 * Where other devices can open this page, the likeliest address first, each without query and fragment. Empty if only
 * this computer can, or if the server does not say. Never rejects.
 */
export async function addressesForPhones(): Promise<string[]> {
  if (!isOwnAddress(location.hostname)) return [location.origin + location.pathname];
  const lines = (await ask("addresses")).split("\n");
  return lines.every((line) => /^https?:\/\/[^\s#?]+\/$/.test(line)) ? lines : [];
}

/** Whether this is a loopback name or address, which on any device refers to that device itself. */
export function isOwnAddress(hostname: string): boolean {
  return /^(localhost|.+\.localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])$/.test(hostname);
}
