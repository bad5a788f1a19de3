import { cp, mkdir, readFile, readdir, rename, rm, writeFile } from "node:fs/promises";
import { createServer } from "vite";
import { expect, onTestFinished, test } from "vitest";
import { inviteOf } from "../../../cli/link-source.ts";
import { project } from "../testing/vite-project.ts";
import { saveSnapshot } from "./snapshot.ts";

const IN_CLEAR = ["tabring.db", "tabring.identity"];

test("plain Vite serves neither the secret nor its key from a new folder, and commands find the secret", async () => {
  const { root, at, start, filesWith } = await project();
  const { invite } = await start();
  const key = (await readFile(at(".tabring/tabring.key.pem"), "utf8")).split("\n")[1]!;
  await writeFile(at(".tabring/control.txt"), key);
  const server = { host: "127.0.0.1", port: 0, watch: null };
  const vite = await (await createServer({ root, configFile: false, logLevel: "silent", server })).listen();
  onTestFinished(() => vite.close());
  const served = new Set<string>();
  for (const name of await readdir(at(".tabring"), { recursive: true }))
    for (const prefix of ["", `@fs/${root.replace(/^\//, "")}/`])
      for (const query of ["", "?raw", "?import&raw"]) {
        const text = await (await fetch(`${vite.resolvedUrls!.local[0]}${prefix}.tabring/${name}${query}`)).text();
        if (text.includes(key)) served.add(name);
      }
  expect([...served]).toEqual(["control.txt"]);
  expect(await filesWith(invite.secret)).toEqual([]);
  expect((await inviteOf({ data: at(".tabring") }, {})).secret).toBe(invite.secret);
});

test("a folder's secret is encrypted when it enters a project, and decrypted when it leaves", async () => {
  const { at, create, expectData, filesWith, notices } = await project();
  const { secret } = await create("outside");
  expect(await filesWith(secret, "outside")).toEqual(IN_CLEAR);
  await mkdir(at("app"));
  await writeFile(at("app/vite.config.ts"), "");
  await rename(at("outside"), at("app/data"));
  await expectData("app/data", secret);
  expect(await filesWith(secret, "app/data")).toEqual([]);
  await rename(at("app/data"), at("outside"));
  await expectData("outside", secret);
  expect(await filesWith(secret, "outside")).toEqual(IN_CLEAR);
  expect(notices).toEqual([expect.stringContaining("now encrypted"), expect.stringContaining("no longer encrypted")]);
});

test("a snapshot has the secret in clear outside a project, and encrypted inside one", async () => {
  const { at, create, expectData, filesWith } = await project();
  const { secret } = await create();
  await saveSnapshot(at(".tabring"), at("backup"));
  expect(await filesWith(secret, "backup")).toEqual(IN_CLEAR);
  await rm(at(".tabring"), { recursive: true });
  await saveSnapshot(at("backup"), at(".tabring"));
  expect(await filesWith(secret)).toEqual([]);
  await expectData(".tabring", secret);
});

test("a new secret is encrypted too, and a corrupt identity file is restored from the database", async () => {
  const { at, create, start, expectData, filesWith } = await project();
  const before = await create();
  const server = await start(".tabring", { newSecret: true });
  await server.close();
  expect(server.invite.secret).not.toBe(before.secret);
  await writeFile(at(".tabring/tabring.identity"), "x");
  await expectData(".tabring", server.invite.secret);
  expect(await filesWith(server.invite.secret)).toEqual([]);
});

test.each([
  ["missing", (path: string) => rm(path)],
  ["corrupt", (path: string) => writeFile(path, "x")],
])(
  "a folder whose key is %s is refused by that file's name, and a salvage with a link has the data",
  async (_, lose) => {
    const { at, create, start, expectData } = await project();
    const { cluster, secret } = await create();
    await cp(at(".tabring/tabring.key.pem"), at("key"));
    await lose(at(".tabring/tabring.key.pem"));
    await expect(start()).rejects.toThrow(/tabring\.key\.pem is missing, corrupt or from another folder/);
    await expect(start(".tabring", { salvage: true })).rejects.toThrow(/tabring\.key\.pem is missing/);
    await cp(at(".tabring"), at("repaired"), { recursive: true });
    await cp(at("key"), at("repaired/tabring.key.pem"));
    await expectData("repaired", secret);
    await (await start(".tabring", { salvage: true, invite: { cluster, secret, seeds: [], found: true } })).close();
    await expectData(".tabring", secret);
  },
);

test("a server warns that an installed Vite would serve the data, unless the project has the plugin", async () => {
  const { at, create, notices } = await project();
  await create();
  expect(notices).toEqual([]);
  // Vitest installs Vite too, in projects that have no page for it to serve.
  await mkdir(at("node_modules/vite"), { recursive: true });
  await create();
  expect(notices).toEqual([]);
  for (const name of ["index.html", "package.json"]) {
    await writeFile(at(name), '{ "workspaces": ["web"] }');
    await create();
    expect(notices.splice(0)).toEqual([expect.stringMatching(/would serve the data in .*Add the plugin/)]);
    await rm(at(name));
  }
  await writeFile(at("vite.config.js"), 'import tabring from "tabring/vite";');
  await create();
  expect(notices).toEqual([]);
});
