import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, open, readFile, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { FileStorage } from "./file-storage.ts";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tabring-copy-"));
  onTestFinished(() => rm(root, { recursive: true }));
});
afterEach(() => vi.restoreAllMocks());

async function opened(name: string): Promise<FileStorage> {
  const storage = new FileStorage({ folder: join(root, name) });
  onTestFinished(() => storage.close());
  await storage.open();
  return storage;
}
const copy = (flags: string, to: string) => execFileSync("cp", [flags, join(root, "live"), join(root, to)]);
const isMarked = async (name: string) => (await readdir(join(root, name))).includes("tabring.copy");

test("a copy of a folder in use opens and is marked, but links to the same files are refused", async () => {
  const live = await opened("live");
  copy("-a", "copy");
  copy("-a", "late");
  copy("-al", "hard-links");
  await symlink(join(root, "live"), join(root, "symlink"));
  await opened("copy");
  for (const name of ["live", "copy", "symlink", "hard-links"])
    await expect(opened(name)).rejects.toThrow("used by another server");
  await live.close();
  await opened("late");
  expect(await Promise.all(["live", "copy", "late"].map(isMarked))).toEqual([false, true, false]);
});

test.runIf(process.platform === "linux")("a lock of 0.3.0 holds its own folder, but not a copy", async () => {
  await (await opened("live")).close();
  const log = await open(join(root, "live/tabring.db"));
  const child = spawn("cat", { stdio: ["pipe", "ignore", "ignore", log.fd] });
  onTestFinished(() => void child.kill());
  await once(child, "spawn");
  await log.close();
  await writeFile(join(root, "live/tabring.lock"), JSON.stringify({ pid: child.pid, token: "x" }));
  copy("-a", "copy");
  copy("-al", "hard-links");
  for (const name of ["live", "hard-links"]) await expect(opened(name)).rejects.toThrow("used by another server");
  await opened("copy");
  expect(await isMarked("copy")).toBe(true);
});

test("on a full disk, a stale lock is taken over, and the new one holds until it is released", async () => {
  await (await opened("live")).close();
  const lock = join(root, "live/tabring.lock");
  await writeFile(lock, JSON.stringify({ pid: process.pid, token: "an earlier life" }));
  const file = await open(lock);
  const full = Object.assign(new Error("injected"), { code: "ENOSPC" });
  vi.spyOn(Object.getPrototypeOf(file) as typeof file, "writeFile").mockRejectedValue(full);
  await file.close();
  const storage = await opened("live");
  expect(await readFile(lock, "utf8")).toBe("");
  await expect(opened("live")).rejects.toThrow("used by another server");
  await storage.close();
  expect((await readdir(join(root, "live"))).filter((name) => name.includes("lock"))).toEqual([]);
});
