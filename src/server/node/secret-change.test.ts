/** Tests `newSecret` on a data folder. `e2e/node/server-access.test.ts` tests it in a running cluster. */

import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type DataFolderOptions, openDataFolder, renewIdentity } from "../storage/data-folder.ts";
import { FileStorage } from "../storage/file-storage.ts";

let dataFolder: string;
beforeEach(() => void (dataFolder = mkdtempSync(join(tmpdir(), "tabring-secret-"))));
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(dataFolder, { recursive: true });
});

async function start(options: Partial<DataFolderOptions> = {}) {
  const { storage, node, cluster, secret } = await openDataFolder({ dataFolder, ...options });
  await storage.close();
  return { node, cluster, secret, seeds: [] };
}
const read = (name: string) => readFileSync(join(dataFolder, name));
const filesWith = (text: string) => readdirSync(dataFolder).filter((name) => read(name).includes(text));

test("a new secret keeps the node and the cluster's id, and leaves the old secret in no file", async () => {
  const before = await start();
  const after = await start({ newSecret: true });
  expect({ ...after, secret: before.secret }).toEqual(before);
  expect([filesWith(before.secret), filesWith(after.secret)]).toEqual([[], ["tabring.db", "tabring.identity"]]);
});

test("the bare option is refused without a cluster and at the second start in a row", async () => {
  await expect(start({ newSecret: true })).rejects.toThrow("found no cluster");
  await start();
  const changed = await start({ newSecret: true });
  await expect(start({ newSecret: true })).rejects.toThrow("already replaced the secret");
  expect(await start()).toEqual(changed);
  expect(await start({ newSecret: true })).not.toEqual(changed);
});

test("each label takes effect once, even after the node was renewed", async () => {
  const secrets: string[] = [];
  for (const newSecret of ["a", "a", "b", false, "b", "a", "c"]) secrets.push((await start({ newSecret })).secret);
  await renewIdentity(dataFolder);
  secrets.push((await start({ newSecret: "c" })).secret);
  expect(secrets.map((secret) => secrets.indexOf(secret))).toEqual([0, 0, 2, 2, 2, 2, 6, 6]);
});

test("an invite's secret is adopted only on request, and a replaced secret never returns", async () => {
  const old = await start();
  const invite = { ...old, secret: "A".repeat(43) };
  await expect(start({ invite })).rejects.toThrow("add --new-secret");
  await expect(start({ invite: old, newSecret: true })).rejects.toThrow("has the current secret");
  await expect(start({ invite: { ...invite, cluster: "other" }, newSecret: true })).rejects.toThrow("another id");
  for (let i = 0; i < 2; i++) expect(await start({ invite, newSecret: true })).toEqual(invite);
  for (const newSecret of [true, false])
    await expect(start({ invite: old, newSecret })).rejects.toThrow("has replaced");
});

test("if the commit fails, the start fails and can be repeated", async () => {
  const before = await start();
  vi.spyOn(FileStorage.prototype, "commit").mockRejectedValueOnce(new Error("the disk is full"));
  await expect(start({ newSecret: true })).rejects.toThrow("the disk is full");
  expect(filesWith(before.secret)).toHaveLength(2);
  expect(await start({ newSecret: true })).not.toEqual(before);
});

test.each([
  ["a crash has left the old identity file", ["tabring.identity"]],
  ["the database is restored from an earlier backup", ["tabring.db", "tabring.db.end"]],
])("the new secret stays if %s", async (_, names) => {
  const before = await start();
  const copies = names.map(read);
  const after = await start({ newSecret: true });
  for (const [i, name] of names.entries()) writeFileSync(join(dataFolder, name), copies[i]!);
  expect(await start()).toEqual(after);
  expect(filesWith(before.secret)).toEqual([]);
});
