/** The page's side of `server/accounts.ts`: calls to the server, and who is signed in. */

import type { Grant } from "tabring";
import { cookieOf } from "../shared/data.ts";

const TIMEOUT_MS = 10_000;
/** A page that starts waits this long for a grant, and then goes on with the last one. */
const GRANT_TIMEOUT_MS = 4_000;

export interface Account {
  readonly user: string;
  readonly cookie: string;
}

/** Reads the cookie that the server has set, so it works offline. */
export function readAccount(): Account | undefined {
  const cookie = cookieOf(document.cookie, "account") ?? "";
  const [user] = cookie.split(".");
  return user ? { user, cookie } : undefined;
}

/** Rejects with a message for the user. The error's `cause` is the HTTP status, if the server has answered. */
export async function post<Result>(path: string, body: object, timeoutMs = TIMEOUT_MS): Promise<Result> {
  // Safari 15 has no `AbortSignal.timeout`.
  const timeout = new AbortController();
  setTimeout(() => timeout.abort(), timeoutMs);
  const response = await fetch(`/api/${path}`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(body),
    signal: timeout.signal,
  }).catch(() => undefined);
  const result = (await response?.json().catch(() => undefined)) as (Result & { error?: string }) | undefined;
  if (response?.ok && result) return result;
  throw new Error(result?.error ?? "The server did not answer. This needs a connection.", { cause: response?.status });
}

/** Tabring calls this when it needs a grant. Null means signed out, and an error means offline. */
export async function fetchGrant(user: string): Promise<Grant | null> {
  // Another tab may have signed out, or signed in as somebody else.
  if (readAccount()?.user !== user) return null;
  return post<Grant>("grant", {}, GRANT_TIMEOUT_MS).catch((error: Error) => {
    if (error.cause === 401) return null;
    throw error;
  });
}

/** The session is useless without its cookie, so it ends even if the server cannot be told. */
export function endSession(): void {
  const account = readAccount()?.cookie;
  document.cookie = "account=; Path=/; Max-Age=0";
  post("sign-out", { account }).catch(() => undefined);
}
