/**
 * A session needs two cookies. Scripts cannot read "session", so they cannot steal it. They can read and delete
 * "account", so a page knows its user, and can sign out, while it is offline.
 */

import { createHash } from "node:crypto";
import type { Request, Response } from "express";
import type { Store } from "tabring";
import { cookieOf, nameOf } from "../shared/data.ts";
import { type Account, readAccount } from "./account-table.ts";
import { ensureDeleted, isFull } from "./full-disk.ts";
import { Refusal } from "./refusal.ts";
import { newToken } from "./token.ts";

const SESSION_MS = 30 * 86_400_000;
const MAJORITY_WAIT_MS = 2_000;

/** The stamps of the sessions that began on a full disk. These end when the process does. */
const unsaved = new Map<string, string>();
const UNSAVED_MAX = 100_000;
const UNSAVED_MS = 86_400_000;

/** Returns the id of the signed-in user. Throws if there is none. */
export async function userOf(store: Store, { headers: { cookie } }: Request): Promise<string> {
  const account = cookieOf(cookie, "account") ?? "";
  const key = sessionKey(cookieOf(cookie, "session"), account);
  const { value: stamp = unsaved.get(key), reached } = await sessionsOf(store).get(key);
  // A server that is cut off from the others may not know the session, which must not sign its user out.
  if (stamp === undefined && !reached) throw new Error("Too few servers are reachable to check a session.");
  const [user = ""] = account.split(".");
  if (stamp !== undefined && (await hasStamp(store, nameOf(user), stamp))) return user;
  // The status 410 tells the page that the password was changed, or the account deleted.
  throw new Refusal(stamp === undefined ? 401 : 410, "Your session has ended. Reload the page and sign in again.");
}

async function hasStamp(store: Store, name: string, stamp: string): Promise<boolean> {
  try {
    return (await readAccount(store, name, { timeoutMs: MAJORITY_WAIT_MS }))?.account.stamp === stamp;
  } catch (error) {
    // Without a majority of the servers, users stay signed in according to this server's copy.
    if ((await readAccount(store, name, { reads: "eventual" }))?.account.stamp === stamp) return true;
    throw error;
  }
}

export async function startSession(store: Store, { user, stamp }: Account, response: Response): Promise<void> {
  const [session, account] = [newToken(), `${user}.${newToken()}`];
  const key = sessionKey(session, account);
  try {
    await sessionsOf(store).put(key, stamp, { expiresMs: SESSION_MS });
  } catch (error) {
    // Other servers could neither check nor end a session in this one's memory.
    if (!isFull(error) || store.status.members > 1 || unsaved.size >= UNSAVED_MAX) throw error;
    unsaved.set(key, stamp);
    setTimeout(() => unsaved.delete(key), UNSAVED_MS).unref();
  }
  // The browser's Origin header shows HTTPS even behind a proxy that PROXIES does not count.
  const secure = response.req.secure || response.req.headers.origin?.startsWith("https:");
  const options = { maxAge: SESSION_MS, sameSite: "lax", secure } as const;
  response.cookie("session", session, { ...options, httpOnly: true });
  response.cookie("account", account, options).json({});
}

/** `account` is the value of the cookie, which the page has deleted already. */
export async function endSession(store: Store, request: Request, account: string): Promise<void> {
  const key = sessionKey(cookieOf(request.headers.cookie, "session"), account);
  unsaved.delete(key);
  await ensureDeleted(sessionsOf(store), key);
}

const sessionsOf = (store: Store) => store.bucket<string>("sessions");

/** The key is a hash, so that the cookies cannot be read from a backup. */
const sessionKey = (session = "", account = "") => createHash("sha256").update(`${session} ${account}`).digest("hex");
