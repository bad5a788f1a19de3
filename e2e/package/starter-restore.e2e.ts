/** Follows docs/restoring.md and the starter's README: the installed starter restores an archive on a new server. */

import { execFile } from "node:child_process";
import { readFile, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "@playwright/test";
import type { Store } from "../../src/client/api.ts";
import { record } from "../../src/crdt.ts";
import { files } from "../../src/files.ts";
import { outside } from "./folders.ts";
import { asUser, enter, kill, output, PASSWORD, post, readGroup, restart, userOf } from "./starter-server.ts";

const expensesOf = (store: Store) => store.bucket("expenses", record<Record<string, string | number>>());

function tabring(...args: string[]) {
  const command = [outside("starter/node_modules/.bin/tabring"), ...args, "--data", test.info().outputPath("data")];
  return promisify(execFile)(process.execPath, command);
}

async function filesWith(text: string): Promise<string[]> {
  const entries = await readdir(test.info().outputPath("data"), { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  const contents = await Promise.all(paths.map((path) => readFile(path)));
  return paths.filter((_, i) => contents[i]!.includes(text));
}

test.afterEach(kill);

test("in a new cluster, users find their data, removals are repeated, and a deletion leaves no byte", async () => {
  await restart();
  const [ada, bob, eve] = [await enter("sign-up", "ada"), await enter("sign-up", "bob"), await enter("sign-up", "eve")];
  const { id } = await post(ada, "groups/create", { name: "Trip" });
  const { invitation } = await readGroup(ada, id);
  for (const cookie of [bob, eve]) await post(cookie, "groups/join", { id, invitation });
  const keyOf = ({ status }: Store) => `${id}/${status.person}/1`;
  for (const cookie of [ada, eve])
    await asUser(cookie, async (store) => {
      const [key, payer] = [keyOf(store), userOf(cookie)];
      await files(store, "receipts").put(key, new Blob([`receipt of ${payer}`]));
      await expensesOf(store).put(key, { id: key, title: `title of ${payer}`, cents: 100, payer, at: 1 });
    });
  const [archive, log] = [test.info().outputPath("archive.tabring"), test.info().outputPath("server.log")];
  const since = new Date().toISOString();
  await tabring("export", archive);
  await post(ada, "groups/remove", { id, member: userOf(bob) });
  await post("", "account/delete", { name: "eve", user: userOf(eve), password: PASSWORD });
  await post(ada, "account/password", { user: userOf(ada), password: PASSWORD, newPassword: "another password" });
  await kill();
  await writeFile(log, output());
  await rm(test.info().outputPath("data"), { recursive: true });

  await restart();
  expect((await tabring("restore", archive)).stdout).toContain("Users have the persons of the cluster");
  await restart("", { REPEAT: log, SINCE: since });
  await restart();
  await post("", "sign-in", { name: "eve", password: PASSWORD }, 401);
  await post(bob, "groups/join", { id, invitation }, 403);
  await post(ada, "grant", {}, 410);
  const again = await enter("sign-in", "ada");
  expect((await readGroup(again, id)).members).toEqual([userOf(ada)]);
  await asUser(again, async (store) => {
    expect(await (await files(store, "receipts").get(keyOf(store)))?.text()).toBe(`receipt of ${userOf(ada)}`);
    await expensesOf(store).update(keyOf(store), (expense) => ({ ...expense!, cents: 200 }));
  });
  expect(await filesWith(userOf(ada))).not.toEqual([]);
  await post("", "account/delete", { name: "ada", user: userOf(ada), password: PASSWORD });
  await tabring("purge");
  expect([...(await filesWith(userOf(ada))), ...(await filesWith(userOf(eve)))]).toEqual([]);
});
