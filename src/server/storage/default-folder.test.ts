import { execFileSync } from "node:child_process";
import fs, { existsSync, promises } from "node:fs";
import { cp, mkdir, readFile, readdir, rename, rm, symlink, writeFile } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { dirname } from "node:path";
import { createServer } from "vite";
import { expect, onTestFinished, test, vi } from "vitest";
import { CommandRun } from "../../../cli/testing/command-run.ts";
import { startDynamoDbDev } from "../dynamodb/dev-server.ts";
import { type ServerOptions, startServer } from "../store-server.ts";
import { project } from "../testing/vite-project.ts";

const NOTE = "a private note";
const GIT = "git -c user.name=Test -c user.email=test@example.org";

/** A computer with an empty home folder, whose working directory is the project "app". */
async function computer() {
  const made = await project();
  const { at, notices } = made;
  const before = process.cwd();
  onTestFinished(() => (process.chdir(before), void vi.unstubAllEnvs()));
  await Promise.all([mkdir(at("app")), mkdir(at("home"))]);
  for (const name of ["HOME", "USERPROFILE"]) vi.stubEnv(name, at("home"));
  for (const name of ["XDG_DATA_HOME", "LOCALAPPDATA"]) vi.stubEnv(name, undefined);
  const startIn = async (name = "app", options: ServerOptions = {}) => {
    process.chdir(at(name));
    const own = { port: 0, keep: true, quorum: { partitions: 16 }, onNotice: (text: string) => notices.push(text) };
    const server = await startServer({ ...own, ...options });
    onTestFinished(() => server.close());
    await server.store.ready();
    return server;
  };
  /** Runs a server in the project, and resolves with the note that it had. */
  const visit = async (name = "app", options: ServerOptions = {}) => {
    const server = await startIn(name, options);
    const notes = server.store.bucket("notes");
    const { value } = await notes.get("a");
    await notes.put("a", NOTE, { dw: 1 });
    await server.close();
    process.chdir(made.root);
    return value;
  };
  const shell = (script: string) => {
    // A hook that runs the tests sets variables that would lead Git to the hook's own repository.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("GIT_")));
    execFileSync("sh", ["-c", script], { cwd: at("app"), env, stdio: "pipe" });
  };
  return { ...made, startIn, visit, shell };
}

/** Replaces `rename` until the result is called. `vi.mock` would miss the modules that are loaded already. */
function failRenames(codeFor: (from: string, to: string) => string | undefined): () => void {
  const real = promises.rename;
  const use = (replacement: typeof real) => {
    Object.assign(promises, { rename: replacement });
    syncBuiltinESMExports();
  };
  use((from, to) => {
    const code = codeFor(String(from), String(to));
    return code === undefined ? real(from, to) : Promise.reject(Object.assign(new Error(code), { code }));
  });
  onTestFinished(() => use(real));
  return () => use(real);
}

test.each([
  ["a new data folder", false],
  ["an existing .tabring", true],
])("plain Vite serves nothing of %s, because the project has neither the secret nor a value", async (_, exists) => {
  const { at, create, visit, startIn, filesWith } = await computer();
  if (exists) await create("app/.tabring");
  expect(await visit()).toBe(exists ? NOTE : undefined);
  const { invite, store } = await startIn();
  await store.bucket("notes").put("b", NOTE, { dw: 1 });
  expect([await filesWith(invite.secret, "app"), await filesWith(NOTE, "app")]).toEqual([[], []]);
  const server = { host: "127.0.0.1", port: 0, watch: null };
  const vite = await (await createServer({ root: at("app"), configFile: false, logLevel: "silent", server })).listen();
  onTestFinished(() => vite.close());
  for (const name of ["tabring.db", "tabring.db-wal", "tabring.identity"])
    expect((await fetch(`${vite.resolvedUrls!.local[0]}.tabring/${name}`)).status).toBe(404);
});

test("git stash --all and git clean destroy nothing, and Git sees no file", async () => {
  const { visit, shell } = await computer();
  shell(`${GIT} init && ${GIT} commit --allow-empty -m a`);
  await visit();
  shell(`test -z "$(git status --porcelain)" && ${GIT} stash --all`);
  expect(await visit()).toBe(NOTE);
  shell(`${GIT} stash pop && git clean -ffdx`);
  expect(await visit()).toBe(NOTE);
});

test.each([
  ["renamed", "cd .. && mv app moved"],
  ["cleaned and renamed", "rm -r .tabring && cd .. && mv app moved"],
  ["moved to another disk", "cd .. && cp -r app moved && rm -r app"],
])("a project that is %s keeps its data, and a new one in its place has none", async (_, script) => {
  const { at, visit, shell } = await computer();
  await visit();
  shell(script);
  expect(await visit("moved")).toBe(NOTE);
  await mkdir(at("app"));
  expect(await visit()).toBeUndefined();
  expect(await visit("moved")).toBe(NOTE);
});

test("a project that is deployed again at its path keeps its data", async () => {
  const { visit, shell } = await computer();
  await visit();
  shell("cd .. && rm -r app && mkdir app");
  expect(await visit()).toBe(NOTE);
});

test("a project of the same name, and a copy of a project, get their own clusters", async () => {
  const { at, visit, startIn, notices } = await computer();
  await visit();
  await mkdir(at("other/app"), { recursive: true });
  await cp(at("app"), at("copy"), { recursive: true });
  const servers = [await startIn("other/app"), await startIn("copy"), await startIn()];
  expect(new Set(servers.map(({ invite }) => invite.cluster)).size).toBe(3);
  expect((await servers[2]!.store.bucket("notes").get("a")).value).toBe(NOTE);
  expect(notices).toEqual([expect.stringContaining("is a copy of another")]);
});

test("a project whose data is in another home folder is refused, until that folder is copied", async () => {
  const { at, visit, startIn } = await computer();
  await visit();
  const server = await startIn();
  await server.close();
  vi.stubEnv("XDG_DATA_HOME", at("elsewhere"));
  await expect(visit()).rejects.toThrow(/Another account, computer or container has it/);
  await cp(server.dataFolder, server.dataFolder.replace(dirname(server.dataFolder), at("elsewhere/tabring")), {
    recursive: true,
  });
  expect(await visit()).toBe(NOTE);
});

test("deleting the data folder starts a new cluster", async () => {
  const { visit, startIn } = await computer();
  await visit();
  const server = await startIn();
  await server.close();
  await rm(server.dataFolder, { recursive: true });
  expect(await visit()).toBeUndefined();
});

test("paths below .tabring, its absolute path and the commands all follow the folder", async () => {
  const { at, root, create, visit, startIn, expectData } = await computer();
  const { secret } = await create("app/.tabring");
  await create("app/.tabring/shop");
  expect(await visit("app", { dataFolder: ".tabring/shop" })).toBe(NOTE);
  process.chdir(root);
  await expectData("app/.tabring", secret);
  const { dataFolder } = await startIn();
  expect(dataFolder.startsWith(at("home"))).toBe(true);
  expect((await new CommandRun(["folder"]).ended).output).toBe(`${dataFolder}\n`);
  for (const flags of [[], ["--data", ".tabring"]])
    expect((await new CommandRun(["get", "notes/a", "--text", ...flags]).ended).output).toContain(NOTE);
});

test("a .tabring is not moved while a server runs on it, or if the project has data outside too", async () => {
  const { at, start, create, visit } = await computer();
  const running = await start("app/.tabring");
  await expect(visit()).rejects.toThrow("is used by another server");
  await running.close();
  await visit();
  await create("backup");
  await cp(at("backup"), at("app/.tabring"), { recursive: true });
  await expect(visit()).rejects.toThrow("has data both in");
});

test("a move to another disk that stops at any step loses nothing, and the next start finishes it", async () => {
  for (const failing of [/\.json$/, /\.tabring\.moved$/, /app-\w+$/]) {
    const { at, create, visit, filesWith } = await computer();
    await create("app/.tabring");
    const between = (from: string, to: string) =>
      from === at("app/.tabring") && to.includes("home") ? "EXDEV" : undefined;
    const repair = failRenames((from, to) => between(from, to) ?? (failing.test(to) ? "ENOSPC" : undefined));
    expect(await visit().catch(String)).toMatch(/^a private note$|only partly been moved.*the disk is full/);
    repair();
    const end = failRenames(between);
    expect(await visit()).toBe(NOTE);
    end();
    expect(await filesWith(NOTE, "app")).toEqual([]);
  }
});

test("a .tabring that is a symbolic link or a volume stays in use", async () => {
  const { at, visit } = await computer();
  await Promise.all([mkdir(at("disk")), mkdir(at("container/.tabring"), { recursive: true })]);
  await symlink(at("disk"), at("app/.tabring"));
  await visit();
  expect(existsSync(at("disk/tabring.db"))).toBe(true);
  failRenames((from) => (from === at("container/.tabring") ? "EBUSY" : undefined));
  await visit("container");
  expect(existsSync(at("container/.tabring/tabring.db"))).toBe(true);
});

test.each([
  ["is missing", "no-home"],
  ["cannot be written", "a-file"],
])("if the home folder %s, the data stays in the project until there is one", async (_, home) => {
  const { at, visit, notices } = await computer();
  await writeFile(at("a-file"), "");
  vi.stubEnv("HOME", at(home));
  await visit();
  expect(notices).toEqual([expect.stringContaining("inside the project, because")]);
  expect(await readdir(at("app/.tabring"))).toContain("tabring.db");
  vi.stubEnv("HOME", at("home"));
  expect(await visit()).toBe(NOTE);
  expect(await readdir(at("app/.tabring"))).not.toContain("tabring.db");
});

test("a named folder or a snapshot that Vite would serve is refused, unless the project has the plugin", async () => {
  const { at, visit } = await computer();
  // Vitest installs Vite too, in projects that have no page for it to serve.
  await mkdir(at("app/node_modules/vite"), { recursive: true });
  await visit("app", { dataFolder: "data" });
  await rename(at("app/data"), at("app/kept"));
  await writeFile(at("app/index.html"), "");
  await expect(visit("app", { dataFolder: "data" })).rejects.toThrow("Vite's development server would serve");
  expect((await new CommandRun(["snapshot", "data", "--data", "kept"]).ended).errors).toContain("would serve");
  expect(existsSync(at("app/data"))).toBe(false);
  await visit();
  await writeFile(at("app/vite.config.js"), 'import tabring from "tabring/vite";');
  expect(await visit("app", { dataFolder: "kept" })).toBe(NOTE);
  expect(await readFile(at("app/kept/.gitignore"), "utf8")).toContain("tabring.*");
});

test("an archive or a DynamoDB folder that Vite would serve is refused, and one elsewhere is not", async () => {
  const { at, startIn } = await computer();
  await mkdir(at("app/node_modules/vite"), { recursive: true });
  await writeFile(at("app/index.html"), "");
  await symlink(at("app"), at("link"));
  await startIn();
  for (const file of ["all.tabring", "../link/all.tabring"])
    expect((await new CommandRun(["export", file]).ended).errors).toMatch(/would serve.*No archive was saved/);
  await expect(startDynamoDbDev({ port: 0, dataFolder: "tables" })).rejects.toThrow("would serve");
  expect((await readdir(at("app"))).sort()).toEqual([".tabring", "index.html", "node_modules"]);
  await (await startDynamoDbDev({ port: 0, dataFolder: ".tabring/tables" })).close();
  // The plugin protects data folders, but not archives.
  await writeFile(at("app/vite.config.js"), 'import tabring from "tabring/vite";');
  expect((await new CommandRun(["export", "all.tabring"]).ended).errors).toContain("would serve");
  expect((await new CommandRun(["export", "../all.tabring"]).ended).output).toContain("Exported");
});

test("if the home folder is only in memory and the project is not, the data stays in the project", async () => {
  const { at, visit, notices } = await computer();
  const { statSync, statfsSync } = fs;
  const use = (replacements: object) => (Object.assign(fs, replacements), syncBuiltinESMExports());
  const inHome = (path: string, fields: object) => (String(path).startsWith(at("home")) ? fields : {});
  onTestFinished(() => use({ statSync, statfsSync }));
  use({
    statSync: (path: string, options?: fs.StatSyncOptions) => {
      const status = statSync(path, options);
      return status && Object.assign(status, inHome(path, { dev: -1 }));
    },
    statfsSync: (path: string) => Object.assign(statfsSync(path), inHome(path, { type: 0x01021994 })),
  });
  await visit();
  expect(notices).toEqual([expect.stringContaining("because the home folder would not outlast this container")]);
  expect(await readdir(at("home"))).toEqual([]);
  expect(await readdir(at("app/.tabring"))).toContain("tabring.db");
  expect(await visit()).toBe(NOTE);
  await mkdir(at("app/node_modules/vite"), { recursive: true });
  await writeFile(at("app/index.html"), "");
  await expect(visit()).rejects.toThrow("would serve");
});
