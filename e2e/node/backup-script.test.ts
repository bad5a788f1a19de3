/** Runs deploy/backup.sh beside the real command, and then the restores of docs/backups.md. */

import { execFile } from "node:child_process";
import { mkdir, readdir, rm, stat, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { test } from "vitest";
import { inviteOf } from "../../cli/link-source.ts";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { notes, world } from "../support/server-world.ts";

const SCRIPT = fileURLToPath(new URL("../../deploy/backup.sh", import.meta.url));
const PATIENT = { timeoutMs: 60_000 };
const OLD = ["2001-01-01T030000Z", "2001-01-02T030000Z"];

/** A folder of these backups, and the script with a `tabring` that only creates its output. */
async function withBackups(folder: string, names: readonly string[]) {
  const backups = join(folder, "backups");
  for (const name of names) await mkdir(join(backups, name), { recursive: true });
  const program = '#!/bin/sh\n[ "$1" != "$FAILING" ] && mkdir -p "$2" && [ "$1 partly" != "$FAILING" ]\n';
  await writeFile(join(folder, "tabring"), program, { mode: 0o700 });
  const PATH = `${folder}${delimiter}${process.env["PATH"]}`;
  return {
    run: (FAILING = "") => promisify(execFile)("sh", [SCRIPT, "data", backups, "2"], { env: { PATH, FAILING } }),
    names: async () => (await readdir(backups)).sort(),
  };
}

test("backups with later dates replace neither the new one nor a recent one, and fail the run", async (context) => {
  const { expect, onTestFinished } = context;
  const later = ["2991-01-01T030000Z", "2991-01-02T030000Z"];
  const { run, names } = await withBackups((await world(onTestFinished)).folder, [...OLD, ...later]);
  await expect(run()).rejects.toThrow(/2991-01-02T030000Z has a later date.*clock/s);
  expect(await names()).toEqual([OLD[1], expect.stringMatching(/^2[01].*Z$/), ...later]);
});

test("the last archive is kept while exports fail", async ({ expect, onTestFinished }) => {
  const archives = ["2000-01-01T030000Z/archive.tabring", `${OLD[0]}/archive.tabring`];
  const { run, names } = await withBackups((await world(onTestFinished)).folder, [...archives, ...OLD]);
  await expect(run("export")).rejects.toThrow("has the snapshot, but no archive");
  expect(await names()).toEqual([...OLD, expect.stringMatching(/^2[01].*Z$/)]);
});

test("an incomplete archive is kept under another name, and does not displace the last whole one", async (context) => {
  const { expect, onTestFinished } = context;
  const { folder } = await world(onTestFinished);
  const { run, names } = await withBackups(folder, [`${OLD[0]}/archive.tabring`, ...OLD]);
  await expect(run("export partly")).rejects.toThrow("only an incomplete archive");
  const kept = await names();
  expect(kept).toEqual([...OLD, expect.stringMatching(/^2[01].*Z$/)]);
  expect((await readdir(join(folder, "backups", kept[2]!))).sort()).toEqual(["data", "incomplete.tabring"]);
});

test("a nightly backup rotates, fails visibly, and restores a deleted key and a lost folder", async (context) => {
  const { expect, onTestFinished } = context;
  const { folder, server, tab } = await world(onTestFinished);
  const [data, backups] = [join(folder, "data"), join(folder, "backups")];
  // A server of the demo has a second link, for teachers.
  const pages = join(folder, "pages");
  await mkdir(pages);
  await writeFile(join(pages, "index.html"), '<meta name="application-name" content="Tabring demo">');
  const running = await ChildServer.launch(["--port=0", "--keep", "--data", data, "--static", pages, "--hide-secret"]);
  onTestFinished(async () => void (await running.ended("SIGKILL")));
  await running.printed(/(Ctrl-C)/);
  const linkFile = await running.printed(/The invite links are in (.+)\n/);
  const invite = await inviteOf({ "link-file": linkFile }, {});
  expect(running.output).not.toContain(invite.secret);
  expect((await stat(linkFile)).mode & 0o077).toBe(0);
  const phone = await tab(invite, {}, "light");
  await phone.ready();
  await notes(phone).put("a", "kept");
  await phone.setTable("seats", { partition: "seat" }, PATIENT);
  await phone.table("seats").put({ seat: "A1" }, PATIENT);

  const [node, bundle] = running.process.spawnargs;
  await writeFile(join(folder, "tabring"), `#!/bin/sh\nexec "${node}" "${bundle}" "$@"\n`, { mode: 0o700 });
  const env = { PATH: `${folder}${delimiter}${process.env["PATH"]}` };
  const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { env });
  for (const name of [...OLD, "unrelated"]) await mkdir(join(backups, name), { recursive: true });
  await expect(run("sh", SCRIPT, data, backups, "0")).rejects.toThrow("Usage");
  expect(await run("sh", SCRIPT, data, backups, "2")).toEqual({ stdout: "", stderr: "" });
  const names = (await readdir(backups)).sort();
  expect(names).toEqual([OLD[1], expect.stringMatching(/^2.*Z$/), "backup.prom", "unrelated"]);
  const backup = join(backups, names[1]!);

  await notes(phone).delete("a");
  await run("tabring", "restore", join(backup, "archive.tabring"), "--data", data);
  expect((await notes(phone).get("a")).value).toBe("kept");

  await running.ended("SIGKILL");
  const others = join(folder, "others");
  await expect(run("sh", SCRIPT, data, others)).rejects.toThrow("has the snapshot, but no archive");
  const [only, ...rest] = await readdir(others);
  expect([await readdir(join(others, only!)), rest]).toEqual([["data"], []]);
  await rm(data, { recursive: true });
  await expect(run("sh", SCRIPT, data, backups, "1")).rejects.toThrow("No snapshot was saved");
  expect((await readdir(backups)).sort()).toEqual(names);
  await run("tabring", "snapshot", data, "--data", join(backup, "data"));
  const restored = await server("data");
  expect(restored.invite.secret).toBe(invite.secret);
  expect((await notes(restored.store).get("a")).value).toBe("kept");
  expect((await restored.store.table("seats").get({ seat: "A1" }, PATIENT)).item).toEqual({ seat: "A1" });
});
