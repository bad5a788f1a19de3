/**
 * Accounts and sessions, which no role lets a page read. To use another login, replace this file: the rest of the
 * server needs only `userOf` and the route /grant.
 *
 * A session needs two cookies. Scripts cannot read "session", so they cannot steal it. They can read and delete
 * "account", so a page knows its user, and can sign out, while it is offline.
 */

import { createHash, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { type Request, type Response, Router } from "express";
import { rateLimit } from "express-rate-limit";
import type { Store } from "tabring";
import { z } from "zod";
import { cookieOf } from "../shared/data.ts";
import { ensureDeleted, isFull } from "./full-disk.ts";
import { Refusal } from "./refusal.ts";

const SESSION_MS = 90 * 86_400_000;
const GRANT_MS = 15 * 60_000;
/** One of the settings that OWASP recommends for passwords. */
const SCRYPT = { N: 2 ** 14, r: 8, p: 5 };

/** The users of the sessions that began on a full disk. These end when the process does. */
const unsaved = new Map<string, string>();
const UNSAVED_MAX = 100_000;
const UNSAVED_MS = 86_400_000;

const Credentials = z.object({
  // Few characters are allowed, so that nobody can take a name that looks like another.
  name: z
    .string()
    .trim()
    .toLowerCase()
    .regex(/^[a-z0-9_-]{2,30}$/, "A name has 2 to 30 letters from a to z, digits, - or _."),
  password: z.string().min(8, "A password has at least 8 characters.").max(200),
});

export const newToken = (): string => randomBytes(16).toString("hex");

/** Returns the name of the signed-in user. Throws if there is none. */
export async function userOf(store: Store, { headers: { cookie } }: Request): Promise<string> {
  const key = sessionKey(cookieOf(cookie, "session"), cookieOf(cookie, "account"));
  const { value = unsaved.get(key), reached } = await sessionsOf(store).get(key);
  // A server that is cut off from the others may not know the session, which must not sign its user out.
  if (value === undefined && !reached) throw new Error("Too few servers are reachable to check a session.");
  if (value === undefined) throw new Refusal(401, "Your session has ended. Reload the page and sign in again.");
  return value;
}

export function accountRoutes(store: Store): Router {
  // A table orders its writes, so two people cannot both get one name. It needs a majority of the servers, so the start
  // does not wait for it, and a request tries again.
  let hasTable = false;
  async function createTable(): Promise<void> {
    if (!hasTable) await store.setTable("accounts", { partition: "name", partitionType: "string" });
    hasTable = true;
  }
  createTable().catch(() => undefined);
  const accounts = store.table<{ name: string; salt: string; hash: string }>("accounts");
  const attempts = rateLimit({ windowMs: 600_000, limit: 30, message: { error: "Too many attempts. Try later." } });
  const routes = Router();

  routes.post("/sign-up", attempts, async (request, response) => {
    const { name, password } = Credentials.parse(request.body);
    const salt = newToken();
    const hash = (await hashOf(password, salt)).toString("hex");
    await createTable();
    const { written } = await accounts.put({ name, salt, hash }, { if: "absent" });
    if (!written) throw new Refusal(409, "That name is taken.");
    await startSession(store, name, response);
  });

  routes.post("/sign-in", attempts, async (request, response) => {
    const { name, password } = Credentials.parse(request.body);
    await createTable();
    const { item } = await accounts.get({ name });
    if (item === undefined || !timingSafeEqual(await hashOf(password, item.salt), Buffer.from(item.hash, "hex")))
      throw new Refusal(401, "Wrong name or password.");
    await startSession(store, name, response);
  });

  routes.post("/sign-out", async (request, response) => {
    // The page has deleted that cookie already, so it sends the value.
    const { account } = z.object({ account: z.string() }).parse(request.body);
    const key = sessionKey(cookieOf(request.headers.cookie, "session"), account);
    unsaved.delete(key);
    await ensureDeleted(sessionsOf(store), key);
    response.json({});
  });

  // A grant lets the page open the store as this user. The page never gets the cluster's secret.
  routes.post("/grant", async (request, response) => {
    const user = await userOf(store, request);
    response.json(await store.grant({ role: "user", user, expiresMs: GRANT_MS }));
  });
  return routes;
}

async function startSession(store: Store, user: string, response: Response): Promise<void> {
  const [session, account] = [newToken(), `${user}.${store.invite.cluster}.${newToken()}`];
  const key = sessionKey(session, account);
  try {
    await sessionsOf(store).put(key, user, { expiresMs: SESSION_MS });
  } catch (error) {
    // Other servers could neither check nor end a session in this one's memory.
    if (!isFull(error) || store.status.members > 1 || unsaved.size >= UNSAVED_MAX) throw error;
    unsaved.set(key, user);
    setTimeout(() => unsaved.delete(key), UNSAVED_MS).unref();
  }
  const options = { maxAge: SESSION_MS, sameSite: "lax", secure: response.req.secure } as const;
  response.cookie("session", session, { ...options, httpOnly: true });
  response.cookie("account", account, options).json({});
}

const sessionsOf = (store: Store) => store.bucket<string>("sessions");

/** The key is a hash, so that the cookies cannot be read from a backup. */
const sessionKey = (session = "", account = "") => createHash("sha256").update(`${session} ${account}`).digest("hex");

function hashOf(password: string, salt: string): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    scrypt(password.normalize(), salt, 32, SCRYPT, (error, hash) => (error ? reject(error) : resolve(hash))),
  );
}
