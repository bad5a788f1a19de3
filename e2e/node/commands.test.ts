/** The subcommands of `tabring` against real servers. `command-archives.test.ts` has `export` and `restore`. */

import { cp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, describe, test } from "vitest";
import { findCommand } from "../../cli/command-line.ts";
import { recordedAddress } from "../../src/server/storage/address-file.ts";
import type { ServerOptions } from "../../src/server/store-server.ts";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { CommandRun, type RunOptions } from "../../cli/testing/command-run.ts";
import { inviteLink, newCluster, newSealKey } from "../../src/index.ts";
import { notes, until, world } from "../support/server-world.ts";

const BINARY = Uint8Array.of(0, 255, 27, 10);
const json = (value: unknown) => Buffer.from(JSON.stringify(value));
const records = (output: string) => output.match(/.+/g)!.map((line) => JSON.parse(line) as Record<string, unknown>);

async function served({ onTestFinished }: TestContext, options: ServerOptions = {}) {
  const hosts = await world(onTestFinished);
  const server = await hosts.server("data", options);
  const link = inviteLink(server.invite, server.address).href;
  const start = (args: string | readonly string[], more: RunOptions = {}) => {
    const run = new CommandRun(typeof args === "string" ? args.split(" ") : args, {
      env: { TABRING_LINK: link },
      ...more,
    });
    onTestFinished(async () => void (await run.interrupt()));
    return run;
  };
  const run = (...given: Parameters<typeof start>) => start(...given).ended;
  return { hosts, server, store: server.store, link, data: join(hosts.folder, "data"), start, run };
}

describe.concurrent("against a server", () => {
  test("put, get and delete agree with a bucket, for JSON, text and bytes", async (context) => {
    const { expect } = context;
    const { store, run } = await served(context);
    expect(await run(["put", "notes/today", "--text", "buy milk"])).toMatchObject({ code: 0, output: "", errors: "" });
    await run("put notes/today --text", { input: "buy tea\r\n" });
    expect((await notes(store).get("today")).values).toEqual(["buy tea"]);
    expect((await run("get notes/today")).output).toBe('"buy tea"\n');
    expect((await run("get notes/today --text")).output).toBe("buy tea\n");

    await run("put notes/n -5 --expires 1h");
    expect(await notes(store).get("n")).toMatchObject({ value: -5, expiresAt: expect.any(Number) as number });
    await run("put notes/id", { input: Buffer.from('\ufeff{\r\n  "id": 9007199254740993\r\n}\r\n', "utf16le") });
    expect((await run("get notes/id --json")).output).toContain('"value":{"id": 9007199254740993}');

    await run("put files/logo --raw", { input: BINARY });
    expect((await run("get files/logo")).bytes).toEqual(Buffer.from(BINARY));
    expect(records((await run("get files/logo --json")).output)).toMatchObject([{ base64: "AP8bCg==" }]);
    expect(await run("get files/logo", { isTTY: true })).toMatchObject({ code: 2, output: "" });

    await run(["put", "notes/cafe\u0301", "1"]);
    expect((await notes(store).list({ prefix: "caf" })).map(({ key }) => key)).toEqual(["caf\u00e9"]);
    expect((await run(["delete", "notes/cafe\u0301"])).code).toBe(0);
    for (const command of ["get", "delete"]) expect((await run([command, "notes/caf\u00e9"])).code).toBe(3);
    expect(records((await run("get notes/none --json")).errors)).toMatchObject([{ error: "not-found", exitCode: 3 }]);
    expect((await run("put files/big --raw", { input: new Uint8Array(1_048_577) })).code).toBe(2);
  });

  test("siblings are shown, and replaced only on request", async (context) => {
    const { expect } = context;
    const { store, run } = await served(context);
    await store.setBucket("notes", { policy: "merge:union" });
    for (const text of ["tea", "milk"]) await store.put("notes/1", json(text));
    const got = await run("get notes/1");
    expect([got.code, got.output.split("\n").sort()]).toEqual([4, ["", '"milk"', '"tea"']]);
    expect(await run("get notes/1 --raw")).toMatchObject({ code: 4, output: "" });
    expect(await run("get notes/1 --sibling 2")).toMatchObject({ code: 0, output: `${got.output.split("\n")[1]}\n` });
    expect((await run("list notes")).output).toMatch(/^(notes\/1\t"(tea|milk)"\t\(sibling \d of 2\)\n){2}$/);
    for (const change of ["put notes/1 1", "delete notes/1"]) expect((await run(change)).code).toBe(4);
    expect((await store.get("notes/1")).values).toHaveLength(2);

    const seen = records((await run("get notes/1 --json")).output)[0]!["context"] as string;
    await store.put("notes/1", json("gin"));
    expect((await run(["put", "notes/1", "7", `--context=${seen}`])).code).toBe(4);
    expect((await run("get notes/1")).output.split("\n").sort()).toEqual(["", '"gin"', "7"]);
    expect((await run("put notes/1 8 --force")).code).toBe(0);
    expect(await run("get notes/1")).toMatchObject({ code: 0, output: "8\n" });

    // A concurrent, later delete hides the value from applications.
    const now = Date.now();
    await until(() => Date.now() > now);
    await store.delete("notes/1");
    expect(await run("get notes/1")).toMatchObject({ code: 4, output: "(deleted)\n8\n" });
    expect(records((await run("list notes --json")).output)).toMatchObject([
      { key: "notes/1", deleted: true, conflict: true, siblings: [{ deleted: true }, { value: 8 }] },
    ]);
  });

  test("list prints buckets and pages of keys, and no control character reaches a terminal", async (context) => {
    const { expect } = context;
    const { store, run } = await served(context);
    const keys = Array.from({ length: 1_050 }, (_, n) => `many/${String(n).padStart(4, "0")}`);
    for (let at = 0; at < keys.length; at += 150)
      await Promise.all(keys.slice(at, at + 150).map((key) => store.put(key, json(0), { timeoutMs: 60_000 })));
    expect((await run("list many --keys")).output).toBe(`${keys.join("\n")}\n`);
    expect((await run("list many/01 --reverse --after many/0150 --limit 2")).output).toBe(
      "many/0149\t0\nmany/0148\t0\n",
    );

    const evil = "\x1b]0;x\x07\u009b\u202e\r\n";
    await store.put(`${evil}/${evil}`, Buffer.from(evil));
    await store.put(`${evil}/json`, json(evil));
    expect(records((await run("list --json")).output)).toEqual([{ bucket: evil }, { bucket: "many" }]);
    expect(records((await run(["list", evil, "--json"])).output)[1]).toMatchObject({ value: evil });
    for (const args of [
      ["list"],
      ["list", evil],
      ["list", evil, "--json"],
      ["get", `${evil}/${evil}`, "--raw"],
      ["get", `${evil}/json`, "--text"],
      ["get", `${evil}/none`],
    ]) {
      const { output, errors } = await run(args, { isTTY: true });
      expect((output + errors).replace(/[\t\n]/g, "")).toMatch(/^[ -~]*\\u001b[ -~]+$/);
    }
  });

  test("watch prints the values, then changes and deletes, across a restart of the server", async (context) => {
    const { expect } = context;
    const { hosts, server, store, start } = await served(context);
    await notes(store).put("a", "one");
    const runs = [start("watch notes"), start("watch notes/a"), start("watch notes/a --prefix --changes-only --json")];
    const printed = (text: string) => until(() => runs.every((run) => (run.output + run.errors).includes(text)));
    await printed("Watching");
    await notes(store).put("b", "other");
    await notes(store).put("a", "two");
    await printed("two");
    await server.close();
    await printed("unreachable");
    const again = await hosts.server("data", { port: Number(server.address.port) });
    await notes(again.store).delete("a");
    await printed("deleted");
    await printed("reachable again");
    expect(runs[0]!.output).toContain('notes/b\t"other"\n');
    expect(runs[1]!.output).toBe('notes/a\t"one"\nnotes/a\t"two"\nnotes/a\t(deleted)\n');
    expect(records(runs[2]!.output)).toMatchObject([{ value: "two" }, { key: "notes/a", deleted: true }]);
    expect((await runs.pop()!.interrupt()).code).toBe(130);

    await again.close();
    await hosts.server("data", { port: Number(server.address.port), newSecret: true });
    for (const run of runs) expect((await run.ended).code).toBe(6);
  });

  test("the link comes from a flag, else from the environment", async (context) => {
    const { expect } = context;
    const { hosts, server, link, data, run } = await served(context, { https: true, address: "https://shop.invalid/" });
    const port = new URL((await recordedAddress(data))!.address).port;
    const local = link.replace("https://shop.invalid", `http://localhost:${port}`);
    const file = join(hosts.folder, "link.txt");
    const env = { TABRING_LINK: "" };
    for (const bytes of [`\ufeff${local}\r\n`, Buffer.from(`\ufeffInvite: "${local}"\r\n`, "utf16le")]) {
      await writeFile(file, bytes);
      expect((await run(["status", "--link-file", file], { env })).code).toBe(0);
    }
    const status = await run(["--data", data, "--json", "status"], { env });
    expect(records(status.output)).toMatchObject([{ state: "online", reachable: 1, nodes: [{ kind: "server" }] }]);
    expect(records(status.output)).toMatchObject([{ redundancy: { mayFail: 0, buckets: 0, missing: [] } }]);
    expect(status.output).not.toContain(server.invite.secret);

    const failure = async (TABRING_LINK: string) => {
      const { code, errors } = await run("status", { env: { TABRING_LINK } });
      expect(errors).not.toContain(server.invite.secret.slice(0, 20));
      return code;
    };
    const sameBrowser = inviteLink({ ...server.invite, seeds: ["same-browser"] }, local).href;
    const wrongSecret = local.replace(server.invite.secret, newCluster().secret);
    expect(await Promise.all(["", local.slice(0, -5), sameBrowser, wrongSecret].map(failure))).toEqual([2, 2, 2, 6]);

    // A copy of the folder must not lead to the original's server.
    await cp(data, `${data}-copy`, { recursive: true });
    expect((await run(["status", "--data", `${data}-copy`])).code).toBe(5);
    await server.close();
    expect((await run(["status", "--data", data])).errors).toContain("No server is running");
    expect(await failure(local)).toBe(5);
  });

  test("a guest can do what its role allows, and sealed values need their key", async (context) => {
    const { expect } = context;
    const { server, store, run } = await served(context);
    await notes(store).put("today", "tea");
    await store.setRole("reader", { read: ["notes/"], write: ["box/"] });
    const grant = await store.grant({ role: "reader", expiresMs: 3_600_000 });
    const guest = { env: { TABRING_LINK: inviteLink(grant, server.address).href } };
    const codes = ["status", "list notes", "put box/1 1", "put notes/today 1", "list diary", "watch diary", "export -"];
    const results = await Promise.all(codes.map((args) => run(args, guest)));
    expect(results.map(({ code }) => code)).toEqual([0, 0, 0, 6, 6, 6, 6]);
    expect(results[0]!.output).not.toContain("may fail");
    expect((await run("invite https://one.test/", guest)).code).toBe(6);

    const seal = newSealKey();
    const [owner, other] = [seal, newSealKey()].map((seal) => ({
      env: { TABRING_LINK: inviteLink({ ...server.invite, seal }, server.address).href },
    }));
    await run("put diary/1 --text private --sealed", owner);
    expect((await store.bucket("diary", { seal }).get("1")).value).toBe("private");
    expect((await run("list diary", owner)).output).toBe('diary/1\t"private"\n');
    expect((await run("list diary")).output).toContain("(sealed");
    const refusals = [run("get diary/1"), run("put diary/1 1", owner), run("put diary/1 1 --sealed", other)];
    expect((await Promise.all(refusals)).map(({ code }) => code)).toEqual([6, 6, 6]);
    expect((await run("put diary/new --text private", owner)).code).toBe(6);
    expect((await store.get("diary/new")).values).toEqual([]);
    expect((await run("put notes/new --text public", owner)).code).toBe(0);
  });

  test("the process ends by itself, on SIGINT, and when its output is closed", async (context) => {
    const { expect } = context;
    const { store, data } = await served(context);
    await notes(store).put("today", "tea");
    const launch = (...args: string[]) => ChildServer.launch([...args, "--data", data]);
    const [get, misspelt, interrupted, piped] = await Promise.all([
      launch("get", "notes/today"),
      launch("exprot", "backup"),
      launch("watch", "notes"),
      launch("watch", "notes"),
    ]);
    context.onTestFinished(
      async () => void (await Promise.all([interrupted.ended("SIGKILL"), piped.ended("SIGKILL")])),
    );
    expect([await get.ended(), get.output]).toEqual([0, '"tea"\n']);
    expect([await misspelt.ended(), misspelt.errors]).toEqual([2, expect.stringContaining('Unknown command "exprot"')]);
    await Promise.all([interrupted.printed(/(tea)/), piped.printed(/(tea)/)]);
    expect(await interrupted.ended("SIGINT")).toBe(130);
    piped.process.stdout!.destroy();
    await notes(store).put("today", "coffee");
    expect(await piped.ended()).toBe(141);
    expect(piped.errors).not.toContain("EPIPE");
  });
});

test.for([
  ["get", "BUCKET/KEY is missing"],
  ["get a/b c", "too many arguments"],
  ["get a/b --jsno", "Unknown flag --jsno"],
  ["get a/b --link x", "history"],
  ["get a/b --raw --json", "cannot be combined"],
  ["get a/b --timeout soon", "must be a duration"],
  ["get a/b --data", "requires a value"],
  ["get a/b --data x --link-file y", "cannot be combined"],
  ["get a/b --link-file no-such-file", "no such file"],
  ["get a/b --data no-such-folder", "not a server's folder"],
  ["put a/b milk", "not JSON"],
  ["put a/b", "VALUE is missing"],
  ["put a 1", "lacks a bucket"],
  ["list --keys", "applies to the keys"],
  ["list a --limit 0", "1 or more"],
  ["export .", "not a regular file"],
  ["restore no-such-file", "does not exist"],
  ["restore x --into y", "requires --bucket"],
  ["restore x --existing overwrite", "keep|beside|replace"],
  ["dynamodb-dev --port 70000", "up to 65535"],
  ["dynamodb-dev --allow-host db:8000", "without a scheme or port"],
  ["dynamodb-dev --ttl-delay soon", "must be a duration"],
  ["toString", "Unknown command"],
] as const)("tabring %s is a usage error", async ([args, text], { expect }) => {
  const { code, output, errors } = await new CommandRun(args.split(" ")).ended;
  expect({ code, output, errors }).toEqual({ code: 2, output: "", errors: expect.stringContaining(text) as string });
});

test("every command has its own help", async ({ expect }) => {
  for (const name of ["status", "get", "put", "delete", "list", "watch", "export", "restore"])
    for (const args of [
      [name, "--help"],
      ["help", name],
    ])
      expect((await new CommandRun(args).ended).output).toMatch(new RegExp(`^Usage: tabring ${name} .*--json`, "s"));
});

test("the server's flags are not taken for a command", ({ expect }) => {
  for (const args of [[], ["--keep"], ["--data", "list"], ["--static", "export", "--port", "0"], ["9000"], ["--help"]])
    expect(findCommand(args)).toBeUndefined();
});
