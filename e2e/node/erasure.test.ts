/** `tabring erase-user` and `purge` on a real server's files, and how the commands show tables and records. */

import { mkdtemp, readFile, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openStore } from "tabring";
import { expect, onTestFinished, test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { startServer } from "../../src/server/store-server.ts";
import { record } from "../../src/crdt.ts";
import { files } from "../../src/files.ts";

async function world() {
  const root = await mkdtemp(join(tmpdir(), "tabring-erasure-"));
  onTestFinished(() => rm(root, { recursive: true }));
  const dataFolder = join(root, "data");
  const start = async () => {
    const server = await startServer({ port: 0, dataFolder, capacity: 1, onNotice: () => undefined });
    onTestFinished(() => server.close());
    await server.store.ready();
    return server;
  };
  const run = (...args: string[]) => new CommandRun([...args, "--data", dataFolder]).ended;
  return { root, dataFolder, start, run };
}

/** The words in the folder's files that begin with the user's name. */
async function wordsOf(user: string, folder: string): Promise<string[]> {
  const entries = (await readdir(folder, { recursive: true, withFileTypes: true })).filter((each) => each.isFile());
  const texts = await Promise.all(entries.map(({ parentPath, name }) => readFile(join(parentPath, name), "latin1")));
  return [...new Set(texts.join().match(new RegExp(`(?<=${user}-)[a-z]+(?=!)`, "g")))].sort();
}

test("after an erasure and a purge, no file has the user's bytes, and the other user's data is whole", async () => {
  const { root, dataFolder, start, run } = await world();
  const server = await start();
  const { store, invite } = server;
  await store.setRole("user", { write: ["orders/{self}/", "photos/*/{self}/"], tables: { write: ["carts/{self}"] } });
  await store.setTable("carts", { partition: "who", sort: "id", indexes: { byText: { partition: "text" } } });
  let self = "";
  for (const name of ["lovelace", "babbage"]) {
    const user = `${name}-id!`;
    await store.addScopes(user, [`${name}-scope!`]);
    const { grant } = await store.grant({ role: "user", user, expiresMs: 3_600_000 });
    const guest = await openStore({ cluster: invite.cluster, seeds: invite.seeds, grant });
    await guest.ready();
    self = guest.status.person!;
    await guest.bucket("orders").put(`${self}/${name}-key!`, `${name}-order!`);
    await store.bucket<string>("orders").update(`${self}/${name}-key!`, (order) => `${order} confirmed`);
    await files(guest, "photos").put(`${self}/me`, new Blob([`${name}-file!`.repeat(2_000)]));
    await guest.table("carts").put({ who: self, id: `${name}-sort!`, text: `${name}-item!` });
    await guest.close();
  }
  const all = ["file", "id", "item", "key", "order", "scope", "sort"];
  expect((await run("erase-user", "lovelace-id!", "--preview")).output).toContain("Would delete 3 keys and 1 scope");
  expect(await wordsOf("lovelace", dataFolder)).toEqual(all);
  expect(await run("erase-user", "lovelace-id!")).toMatchObject({ code: 0 });
  await store.purge();
  expect(await wordsOf("lovelace", dataFolder)).toEqual([]);
  const snapshot = join(root, "snapshot");
  expect(await run("snapshot", snapshot)).toMatchObject({ code: 0 });
  expect([await wordsOf("lovelace", snapshot), await wordsOf("babbage", snapshot)]).toEqual([[], all]);

  await server.close();
  const { store: again } = await start();
  expect((await again.bucket("orders").list()).map(({ value }) => value)).toEqual(["babbage-order! confirmed"]);
  expect((await files(again, "photos").get(`${self}/me`))?.size).toBe(26_000);
  expect((await again.table("carts").scan()).items).toMatchObject([{ text: "babbage-item!" }]);
});

test("the commands read tables, and show a record's history only to programs", async () => {
  const { dataFolder, start, run } = await world();
  const { store } = await start();
  await store.setTable("seats", { partition: "row", sort: "name" });
  await store.table("seats").put({ row: 7, name: "a/b" });
  const item = '{"row":7,"name":"a/b"}\n';
  expect((await run("list")).errors).toContain("Tables: seats");
  expect((await run("list", "seats")).output).toBe(`seats/7/a/b\t${item}`);
  expect((await run("get", "seats/7/a/b")).output).toBe(item);
  expect((await run("get", "seats/x")).code).toBe(3);
  expect((await run("put", "seats/x", "1")).errors).toContain("not the table");
  expect((await run("list", "seats", "--table", "--keys")).output).toBe("seats/7/a/b\n");

  await store.bucket("cards", record<{ n: number }>()).update("a", () => ({ n: 1 }));
  expect((await run("list", "cards")).output).toBe('cards/a\t{"n":1}\n');
  const shown = await new CommandRun(["get", "cards/a", "--data", dataFolder], { isTTY: true }).ended;
  expect(shown.output).toBe('{"n":1}\n');
  expect((await run("get", "cards/a")).output).toContain("$tabring");
});
