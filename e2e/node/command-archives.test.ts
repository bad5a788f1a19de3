/** `tabring export` and `tabring restore` against real servers, in clusters whose tabs come and go. */

import { once } from "node:events";
import { readFile, readdir, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { type TestContext, describe, test } from "vitest";
import { WebSocket } from "ws";
import { newCertificate } from "../../src/server/http/certificate.ts";
import type { ServerOptions } from "../../src/server/store-server.ts";
import { CommandRun } from "../../cli/testing/command-run.ts";
import type { Store } from "../../src/client/api.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { linked, notes, until, world } from "../support/server-world.ts";

async function cluster({ onTestFinished }: TestContext, options: ServerOptions = {}) {
  const hosts = await world(onTestFinished);
  const server = await hosts.server("data", options);
  const start = (args: readonly string[], input?: Uint8Array) =>
    new CommandRun([...args, "--data", join(hosts.folder, "data")], input && { input });
  /** A member that can vanish as a killed browser does: its socket breaks, and it says no goodbye. */
  const visitor = async () => {
    const sockets: WebSocket[] = [];
    let isGone = false;
    const socket = class extends WebSocket {
      constructor(address: string) {
        if (isGone) throw new Error("the tab is closed");
        super(address);
        sockets.push(this);
      }
    };
    const store = await hosts.tab(server.invite, { socket }, 1);
    await linked(store, server.store);
    await until(() => store.status.state === "online");
    const vanish = (): Promise<void> => {
      isGone = true;
      for (const each of sockets) each.terminate();
      return store.close();
    };
    return { store, vanish };
  };
  const run = (...args: string[]) => start(args).ended;
  return { store: server.store, folder: hosts.folder, file: join(hosts.folder, "backup"), visitor, start, run };
}

test("an export reaches an application's own HTTPS server, whose certificate has another name", async (context) => {
  const { expect, onTestFinished } = context;
  const http = createServer(await newCertificate(["app.example.org"])).listen(0, "127.0.0.1");
  onTestFinished(() => http.close().closeAllConnections());
  await once(http, "listening");
  const { store, file, folder, run } = await cluster(context, { http });
  await notes(store).put("a", "tea");
  expect(await run("export", file)).toMatchObject({ code: 0, output: expect.stringContaining("1 record") as string });
  // A link may lead to any computer, so its certificate is still verified.
  const env = {
    TABRING_LINK: inviteLink(store.invite, store.invite.seeds[0]!.replace(/^ws(.*)signal$/, "http$1")).href,
  };
  expect((await new CommandRun(["export", join(folder, "other")], { env }).ended).errors).toContain("certificate");
  http.setSecureContext({});
  expect((await run("export", join(folder, "other"))).errors).toContain("the option `address`");
});

/** Everything about the keys that a reader can see. */
async function contentsOf(store: Store, keys: readonly string[]): Promise<string[][]> {
  const contents = [];
  for (const key of keys) {
    const { siblings } = await store.get(key);
    const live = siblings.filter(({ value }) => value !== null);
    contents.push(live.map(({ value, at, expiresAt }) => `${key} ${value!.join()} ${at} ${expiresAt}`).sort());
  }
  return contents;
}

describe.concurrent("export and restore", () => {
  test("an export after all tabs have vanished restores into a new cluster with identical data", async (context) => {
    const { expect } = context;
    const [old, fresh] = await Promise.all([cluster(context), cluster(context)]);
    const tabs = await Promise.all([old.visitor(), old.visitor(), old.visitor()]);
    const [ada, bob] = [tabs[0].store, tabs[1].store];
    const many = Array.from({ length: 500 }, (_, n) => `many/${n}`);
    const patient = { w: 3, timeoutMs: 60_000 };
    for (let at = 0; at < many.length; at += 50)
      await Promise.all(many.slice(at, at + 50).map((key) => ada.put(key, Buffer.from(key), patient)));
    await ada.put("odd/siblings", Buffer.from("tea"), patient);
    await bob.put("odd/siblings", Buffer.from("milk"), patient);
    await ada.put(
      "odd/binary",
      new Uint8Array(200_000).map((_, n) => n),
      patient,
    );
    await ada.put("odd/expiring", Buffer.from("1"), { ...patient, expiresMs: 3_600_000 });
    await ada.put("no bucket \u{1f4da}", new Uint8Array(), patient);
    const { context: seen } = await ada.put("odd/deleted", Buffer.from("1"), patient);
    await ada.delete("odd/deleted", { ...patient, context: seen });
    const keys = [...many, "odd/siblings", "odd/binary", "odd/expiring", "no bucket \u{1f4da}", "odd/deleted"];
    const before = await contentsOf(bob, keys);
    expect(before.slice(-5).map(({ length }) => length)).toEqual([2, 1, 1, 1, 0]);

    // The export starts at once, while the server still counts on the tabs.
    await Promise.all(tabs.map(({ vanish }) => vanish()));
    const exported = await old.run("export", old.file);
    expect(exported).toMatchObject({ code: 0, output: expect.stringContaining("Exported 505 records") as string });
    if (process.platform !== "win32") expect((await stat(old.file)).mode & 0o777).toBe(0o600);
    expect(await readdir(old.folder)).toEqual(["backup", "data"]);

    expect(await fresh.run("restore", old.file)).toMatchObject({ code: 0 });
    expect(await contentsOf(fresh.store, keys)).toEqual(before);
    expect(JSON.parse((await fresh.run("restore", old.file, "--json")).output)).toMatchObject({ written: 0, kept: 0 });
  });

  test("data that only tabs hold is exported, and no archive is saved once they are gone", async (context) => {
    const { expect } = context;
    const { store, file, visitor, run } = await cluster(context, { capacity: 0 });
    const tab = await visitor();
    // While the server is still handing its partitions over, an archive may have the key from both nodes.
    await until(() => store.status.partitionsHeld === 0);
    await notes(tab.store).put("today", "tea");
    expect((await run("export", file)).output).toContain("Exported 1 record ");
    const archive = await readFile(file);
    await tab.vanish();
    const commands = [["export", file], ["status"], ["get", "notes/today"], ["list", "notes"], ["restore", file]];
    const results = await Promise.all(commands.map((args) => run(...args, "--timeout", "3s")));
    // Which of the two it is depends on whether the timeout ends the wait for a link, or the read.
    const failed: unknown = expect.toBeOneOf([5, 7]);
    expect(results.map(({ code }) => code)).toEqual([failed, 5, 5, failed, 5]);
    expect(await readFile(file)).toEqual(archive);
  });

  test("with absent members, an export fails, is interrupted or says that it is incomplete", async (context) => {
    const { expect } = context;
    const { store, folder, file, visitor, start, run } = await cluster(context, {
      dormantAfterMs: Infinity,
      quorum: { partitions: 8 },
    });
    const tabs = await Promise.all([visitor(), visitor()]);
    await notes(store).put("today", "tea");
    await Promise.all(tabs.map(({ vanish }) => vanish()));
    const interrupted = start(["export", `${file}-interrupted`]);
    const [failed, lenient, listed] = await Promise.all([
      run("export", `${file}-failed`, "--timeout", "2s"),
      run("export", file, "--allow-incomplete", "--json"),
      run("list", "notes", "--timeout", "5s"),
    ]);
    expect((await readdir(folder)).join()).toMatch(/backup-interrupted\.\w+\.partial/);
    expect((await interrupted.interrupt()).code).toBe(130);
    expect([failed.code, lenient.code, listed.code]).toEqual([7, 7, 7]);
    expect(failed.errors).toContain(tabs[0].store.status.node.slice(0, 6));
    expect(JSON.parse(lenient.output)).toMatchObject({ complete: false, records: 1 });
    expect(listed.output).toBe('notes/today\t"tea"\n');
    expect(await readdir(folder)).toEqual(["backup", "data"]);
    expect((await run("restore", file, "--verify")).errors).toContain("could not read 2 members");
  });

  test("while a closed tab may have more, an export is saved, and reads exit with 7", async (context) => {
    const { expect } = context;
    const options = { capacity: 0, dormantAfterMs: 1_000, quorum: { partitions: 8 } };
    const { store, file, visitor, run } = await cluster(context, options);
    const first = await visitor();
    await notes(first.store).put("late", "tea");
    await first.vanish();
    const second = await visitor();
    await notes(second.store).put("today", "milk");
    const awaited = [first.store.status.node];
    expect([store.status.awaited, second.store.status.awaited]).toEqual([awaited, awaited]);
    const results = await Promise.all([run("export", file), run("list", "notes"), run("get", "notes/none")]);
    const errors = expect.stringContaining(awaited[0]!.slice(0, 6)) as string;
    expect(results).toMatchObject(results.map(() => ({ code: 7, errors })));
    const { output } = await run("restore", file, "--verify", "--json");
    expect(JSON.parse(output)).toMatchObject({ complete: false, unread: awaited });
    await store.goOnWithout(awaited);
    await until(() => second.store.status.awaited === undefined);
    expect((await run("export", file)).code).toBe(0);
  });

  test("archives pass through pipes, and a restore reports what it skips or cannot read", async (context) => {
    const { expect } = context;
    const { store, file, start, run } = await cluster(context);
    for (const key of ["changed", "deleted"]) await notes(store).put(key, "old");
    const { bytes } = await run("export", "-");
    await notes(store).put("changed", "new");
    await notes(store).delete("deleted");
    const restore = (archive: Uint8Array, ...flags: string[]) => start(["restore", "-", ...flags], archive).ended;
    const values = async (bucket: string) => (await store.bucket(bucket).list()).map(({ value }) => value);

    for (const broken of [bytes.subarray(0, -9), Buffer.from("a shopping list, not an archive"), new Uint8Array()])
      expect((await restore(broken)).code).toBe(8);
    expect(await restore(gzipSync(bytes))).toMatchObject({
      code: 8,
      errors: expect.stringContaining("gunzip") as string,
    });
    expect(await values("notes")).toEqual(["new"]);
    expect(await restore(bytes)).toMatchObject({ code: 4, output: expect.stringContaining("notes/changed") as string });
    expect(await values("notes")).toEqual(["new", "old"]);
    expect((await restore(bytes, "--existing", "keep")).code).toBe(0);
    expect((await restore(bytes, "--bucket", "notes", "--into", "monday")).code).toBe(0);
    expect(await values("monday")).toEqual(["old", "old"]);
    expect((await restore(bytes, "--bucket", "ntoes")).code).toBe(3);

    for (const args of [["-"], [file, "--timeout", "5s"]]) expect((await run("snapshot", ...args)).code).toBe(2);
    expect((await run("export", file, "--bucket", "ntoes")).code).toBe(3);
    expect((await run("export", join(file, "in-no-folder"))).code).toBe(1);
    await writeFile(file, "my link", { flag: "wx" });
    expect((await run("export", file)).code).toBe(2);
    expect(await readFile(file, "utf8")).toBe("my link");
  });
});

test("a restore into a cluster with users asks for --persons, and warns even with --quiet", async (context) => {
  const { expect } = context;
  const [lost, next] = [await cluster(context), await cluster(context)];
  await lost.store.addScopes("ada", ["trip"]);
  await next.store.addScopes("bob", ["flat"]);
  await lost.run("export", lost.file);
  const refused = await next.run("restore", lost.file);
  expect(refused.errors).toMatch(/^The archive's users .* Nothing was restored.*--persons.*\n$/);
  expect([refused.code, await next.store.scopes("ada")]).toEqual([2, []]);
  const forced = await next.run("restore", lost.file, "--persons", "archive", "--quiet");
  expect(forced.errors).toMatch(/lose its groups/);
  expect([forced.code, await next.store.scopes("ada")]).toEqual([0, ["trip"]]);
});
