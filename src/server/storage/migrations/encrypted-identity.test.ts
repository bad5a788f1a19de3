import { createCipheriv, randomBytes } from "node:crypto";
import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { project } from "../../testing/vite-project.ts";
import { openDataFolder } from "../data-folder.ts";
import { saveSnapshot } from "../snapshot.ts";

/** A stopped server's folder, with these copies of its identity encrypted as release 0.6.0 did. */
async function encryptedProject(copies: readonly string[] = ["database", "file"]) {
  const made = await project();
  const { cluster, secret } = await made.create();
  const key = randomBytes(32);
  const encrypted = (bytes: Uint8Array) => {
    const iv = randomBytes(12);
    const cipher = createCipheriv("aes-256-gcm", key, iv);
    const sealed = Buffer.concat([iv, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
    return Buffer.from(`Encrypted with tabring.key.pem: ${sealed.toString("base64")}\n`);
  };
  const { storage } = await openDataFolder({ dataFolder: made.at("data") });
  const [row] = await storage.read([{ store: "meta", key: "seed" }]);
  if (copies.includes("database"))
    await storage.commit([{ store: "meta", key: "seed", value: encrypted(row!) }], "strict");
  await storage.close();
  if (copies.includes("file"))
    await writeFile(made.at("data/tabring.identity"), encrypted(await readFile(made.at("data/tabring.identity"))));
  const pem = `-----BEGIN TABRING IDENTITY KEY-----\n${key.toString("base64")}\n-----END TABRING IDENTITY KEY-----\n`;
  await writeFile(made.at("data/tabring.key.pem"), pem);
  return { ...made, cluster, secret };
}

test("a folder with an encrypted secret opens, and needs its key no longer afterwards", async () => {
  const { at, expectData, filesWith, secret } = await encryptedProject();
  await expectData("data", secret);
  await rm(at("data/tabring.key.pem"));
  await expectData("data", secret);
  expect(await filesWith(secret)).toEqual(["tabring.db", "tabring.identity"]);
});

test.each(["database", "file"])("a conversion that has stopped before the %s is finished", async (left) => {
  const { at, expectData, filesWith, notices, secret } = await encryptedProject([left]);
  await expectData("data", secret);
  await rm(at("data/tabring.key.pem"));
  await expectData("data", secret);
  expect(await filesWith(secret)).toEqual(["tabring.db", "tabring.identity"]);
  expect(notices.filter((text) => text.includes("corrupt"))).toEqual([]);
});

test("a snapshot of a folder with an encrypted secret needs no key", async () => {
  const { at, expectData, secret } = await encryptedProject();
  await saveSnapshot(at("data"), at("backup"));
  await expectData("backup", secret);
});

test.each([
  ["missing", (path: string) => rm(path)],
  ["corrupt", (path: string) => writeFile(path, "x")],
])(
  "a folder whose key is %s is refused by that file's name, and a salvage with a link has the data",
  async (_, lose) => {
    const { at, start, expectData, cluster, secret } = await encryptedProject();
    await cp(at("data/tabring.key.pem"), at("key"));
    await lose(at("data/tabring.key.pem"));
    await expect(start()).rejects.toThrow(/tabring\.key\.pem is missing, corrupt or from another folder/);
    await expect(start("data", { salvage: true })).rejects.toThrow(/tabring\.key\.pem is missing/);
    await cp(at("data"), at("repaired"), { recursive: true });
    await cp(at("key"), at("repaired/tabring.key.pem"));
    await expectData("repaired", secret);
    await (await start("data", { salvage: true, invite: { cluster, secret, seeds: [], found: true } })).close();
    await expectData("data", secret);
  },
);
