/** The installed starter opens the data of its 0.4.0 version, and finishes a deletion that a crash has interrupted. */

import { createHash, scryptSync } from "node:crypto";
import { pathToFileURL } from "node:url";
import { expect, test } from "@playwright/test";
import type * as Server from "../../src/server/store-server.ts";
import { record } from "../../src/crdt.ts";
import type { Store } from "../../src/client/api.ts";
import { outside } from "./folders.ts";
import { asUser, enter, kill, PASSWORD, post, readGroup, restart, userOf } from "./starter-server.ts";

const [id, invitation] = ["1".repeat(32), "2".repeat(32)];
const installed = (path: string) => pathToFileURL(outside("starter/node_modules/tabring/dist", path)).href;
const expensesOf = (store: Store) => store.bucket("expenses", record<Record<string, string | number>>());

/** Writes Ada's account, session and group in the formats of 0.4.0. Returns her cookies. */
async function writeOlderData(): Promise<string> {
  const { startServer } = (await import(installed("src/server/store-server.js"))) as typeof Server;
  const server = await startServer({ port: 0, dataFolder: test.info().outputPath("data"), keep: true });
  const { store } = server;
  try {
    await store.ready();
    await store.setTable("accounts", { partition: "name", partitionType: "string" });
    const hash = scryptSync(PASSWORD, "salt", 32, { N: 2 ** 14, r: 8, p: 5 }).toString("hex");
    await store.table("accounts").put({ name: "ada", salt: "salt", hash });
    await store.bucket("groups").put(id, { name: "Trip", members: ["ada"], invitation });
    await store.addScopes("ada", [id]);
    const account = `ada.${store.invite.cluster}.token`;
    await store.bucket("sessions").put(createHash("sha256").update(`token ${account}`).digest("hex"), "ada");
    return `session=token; account=${account}`;
  } finally {
    await server.close();
  }
}

/** Kills the server when it has copied an expense, and is about to delete the original. */
const crashCode = () => `
  import { TabringStore } from "${installed("src/client/store/store.js")}";
  const { bucket } = TabringStore.prototype;
  TabringStore.prototype.bucket = function (name, options) {
    const opened = bucket.call(this, name, options);
    if (name === "expenses") opened.delete = () => process.kill(process.pid, "SIGKILL");
    return opened;
  };`;

test.afterEach(kill);

test("an account of 0.4.0 keeps its session and group, and its deletion survives a crash", async () => {
  const ada = await writeOlderData();
  await restart(crashCode());
  expect(userOf(await enter("sign-in", "ada"))).toBe("ada");
  const bob = await enter("sign-up", "bob");
  await post(bob, "groups/join", { id, invitation });
  await asUser(ada, (store) => {
    const key = `${id}/${store.status.person}/1`;
    return expensesOf(store).put(key, { id: key, title: "Tent", cents: 120, payer: "ada", at: 1 }, { w: 1 });
  });

  const credentials = { user: "ada", name: "ada", password: PASSWORD };
  await post(ada, "account/delete", { ...credentials, password: "a wrong password" }, 401);
  await expect(post("", "account/delete", credentials)).rejects.toThrow("fetch failed");
  await restart();
  await post("", "sign-in", credentials, 401);
  // The name is free once the deletion has finished.
  await expect(async () => post(await enter("sign-up", "ada"), "grant", {})).toPass({ timeout: 60_000 });
  await post(ada, "grant", {}, 410);
  await post("", "account/delete", credentials, 409);
  await post(bob, "groups/join", { id, invitation }, 403);
  expect((await readGroup(bob, id)).members).toEqual([userOf(bob)]);
  const left = await asUser(bob, (store) => expensesOf(store).list({ prefix: `${id}/` }));
  expect(left.map(({ value }) => value)).toMatchObject([{ title: "Expense", cents: 120, payer: "a deleted account" }]);
});
