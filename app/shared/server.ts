/**
 * The server that serves the page and connects tabs: its addresses, and whether it answers. Its paths lie beside the
 * page, so that both work in a subfolder. The page may also come from a server for plain files.
 */

const ANSWER_MS = 3_000;

export function seedAddress(): string {
  return new URL("signal", location.origin + location.pathname).href.replace(/^http/, "ws");
}

/** Empty if the server does not answer. A server for plain files has no such path, or returns a page there. */
async function ask(path: string): Promise<string> {
  // Safari before 16 has no `AbortSignal.timeout`.
  const waiting = new AbortController();
  const timer = setTimeout(() => waiting.abort(), ANSWER_MS);
  try {
    const response = await fetch(path, { cache: "no-store", signal: waiting.signal });
    return response.ok || response.status === 503 ? (await response.text()).trim() : "";
  } catch {
    return "";
  } finally {
    clearTimeout(timer);
  }
}

/** A server whose own node is in trouble still connects tabs. */
export async function serverAnswers(): Promise<boolean> {
  return /^(ok$|(starting|waiting|full|failing|closed): the server)/.test(await ask("health"));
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

/** Whether this name or address leads every device to itself. */
export function isOwnAddress(hostname: string): boolean {
  return /^(localhost|.+\.localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\])$/.test(hostname);
}
