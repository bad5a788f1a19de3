/** The page's side of `server/accounts.ts`: calls to the server, and who is signed in. */

import type { Grant } from "tabring";
import { cookieOf } from "../shared/data.ts";
import { noteData, removeData } from "./LeftData.tsx";

const NO_ACCOUNT = "account=; Path=/; Max-Age=0";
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
  const account = readAccount();
  if (account?.user !== user) return null;
  try {
    const grant = await post<Grant>("grant", {}, GRANT_TIMEOUT_MS);
    if (readAccount()?.user === user) noteData(user, grant.cluster);
    return grant;
  } catch (error) {
    const status = (error as Error).cause;
    // The user may have changed the password because this device is lost. Unsent changes make the removal fail, and the
    // sign-in page then offers it. A session that the server merely lacks removes nothing: after a restore, this device
    // may have the only copy of recent changes.
    if (status === 410 && readAccount()?.cookie === account.cookie) {
      document.cookie = NO_ACCOUNT;
      removeData().catch(() => undefined);
    }
    if (status === 401 || status === 410) return null;
    throw error;
  }
}

/** The session is useless without its cookie, so it ends even if the server cannot be told. */
export function endSession(): void {
  const { user, cookie: account } = readAccount() ?? {};
  if (user !== undefined) noteData(user, undefined);
  document.cookie = NO_ACCOUNT;
  post("sign-out", { account }).catch(() => undefined);
}
