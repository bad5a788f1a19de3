/**
 * The routes of the login. Another login has to provide the route /grant, `userOf` for `groups.ts`, and the user's id
 * for `src/session.ts`, also offline. It should call `erase` of `user-data.ts` when it deletes an account.
 */

import { type Request, Router } from "express";
import { ipKeyGenerator, type Options, rateLimit } from "express-rate-limit";
import type { Store } from "tabring";
import { z } from "zod";
import { nameOf } from "../shared/data.ts";
import { logChange } from "./access-log.ts";
import { type Account, accountsOf, readAccount } from "./account-table.ts";
import { startDeletions } from "./deletions.ts";
import { hashPassword, isPassword } from "./passwords.ts";
import { Refusal } from "./refusal.ts";
import { endSession, startSession, userOf } from "./sessions.ts";
import { newToken } from "./token.ts";
import type { UserData } from "./user-data.ts";

const GRANT_MS = 15 * 60_000;
const CHANGED = "The account has changed. Reload the page.";

// Few characters are allowed, so that nobody can take a name that looks like another.
const Name = z
  .string()
  .trim()
  .toLowerCase()
  .regex(/^[a-z0-9_-]{2,30}$/, "A name has 2 to 30 letters from a to z, digits, - or _.");
const Password = z.string().regex(/^.{8,200}$/s, "A password has 8 to 200 characters.");
const Credentials = z.object({ name: Name, password: Password });

/** Each server counts separately, and by IP address unless there is a `keyGenerator`. */
const limited = (options: Partial<Options>) =>
  rateLimit({ windowMs: 600_000, message: { error: "Too many attempts. Try again in ten minutes." }, ...options });
const WRONG_PASSWORDS: Partial<Options> = {
  skipSuccessfulRequests: true,
  requestWasSuccessful: (_, response) => response.statusCode !== 401,
};

export function accountRoutes(store: Store, data: UserData): Router {
  const routes = Router();
  const finishDeletion = startDeletions(store, data);
  // A whole school can share one address, so its first limit only bounds the work of hashing.
  const byAddress = [limited({ limit: 600 }), limited({ ...WRONG_PASSWORDS, limit: 100 })];
  // A count for the name alone would let anybody lock its user out.
  const byNameAndAddress = limited({
    ...WRONG_PASSWORDS,
    limit: 20,
    keyGenerator: ({ body, ip = "" }) => `${Credentials.parse(body).name} ${ipKeyGenerator(ip)}`,
  });
  // This count is separate, so that a stranger's guesses do not keep a user from changing the password.
  const byUser = limited({ limit: 20, keyGenerator: (request) => userOf(store, request) });

  routes.post("/sign-up", ...byAddress, async (request, response) => {
    const { name, password } = Credentials.parse(request.body);
    const account = { name, user: `${name}~${newToken()}`, stamp: newToken(), ...(await hashPassword(password)) };
    const { written } = await (await accountsOf(store)).put(account, { if: "absent" });
    if (!written) throw new Refusal(409, "That name is taken.");
    await startSession(store, account, response);
  });

  routes.post("/sign-in", ...byAddress, byNameAndAddress, async (request, response) => {
    const { name, password } = Credentials.parse(request.body);
    await accountsOf(store);
    const { account } = (await readAccount(store, name)) ?? {};
    if (!account || account.isDeleting || !(await isPassword(password, account)))
      throw new Refusal(401, "Wrong name or password.");
    await startSession(store, account, response);
  });

  routes.post("/sign-out", async (request, response) => {
    await endSession(store, request, z.object({ account: z.string() }).parse(request.body).account);
    response.json({});
  });

  // A grant lets the page open the store as this user. The page never gets the cluster's secret.
  routes.post("/grant", async (request, response) => {
    const user = await userOf(store, request);
    response.json(await store.grant({ role: "user", user, expiresMs: GRANT_MS }));
  });

  /** Reads the account with this name, if the request has its id and password. */
  async function confirmed(request: Request, name: string) {
    // The page names its user, because another tab may have signed in as somebody else.
    const { user, password } = z.object({ user: z.string(), password: z.string() }).parse(request.body);
    const read = await readAccount(store, name);
    if (read?.account.user !== user || read.account.isDeleting) throw new Refusal(409, CHANGED);
    if (!(await isPassword(password, read.account))) throw new Refusal(401, "Wrong password.");
    return read;
  }

  /** Changes the account and ends its sessions in one write. */
  async function change(request: Request, name: string, changes: Partial<Account>): Promise<Account> {
    const { account, version } = await confirmed(request, name);
    const changed = { ...account, ...changes, stamp: newToken() };
    const { written } = await (await accountsOf(store)).put(changed, { version });
    if (!written) throw new Refusal(409, CHANGED);
    return changed;
  }

  routes.post("/account/password", ...byAddress, byUser, async (request, response) => {
    const { newPassword } = z.object({ newPassword: Password }).parse(request.body);
    const { user } = await change(request, nameOf(await userOf(store, request)), await hashPassword(newPassword));
    logChange({ kind: "password", user });
    // Open pages would otherwise keep their access until their grants expire.
    await store.endSessions(user);
    response.json({});
  });

  routes.post("/account/preview", ...byAddress, byUser, async (request, response) => {
    const { account } = await confirmed(request, nameOf(await userOf(store, request)));
    response.json(await data.preview(account.user));
  });

  // The page has signed out by now, so this route checks only the password, within the limits of a sign-in.
  routes.post("/account/delete", ...byAddress, byNameAndAddress, async (request, response) => {
    const account = await change(request, Credentials.parse(request.body).name, { isDeleting: true });
    logChange({ kind: "deletion", user: account.user });
    response.json({ isDone: await finishDeletion(account) });
  });

  return routes;
}
