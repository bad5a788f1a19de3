import { existsSync, promises } from "node:fs";
import { cp, mkdir, readdir, rename, rm } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { expect, onTestFinished, test } from "vitest";
import { project } from "../../testing/vite-project.ts";
import { lockFolder } from "../folder-lock.ts";
import { writeMarker } from "./released-log/marker.ts";

/** Lets `count` renames succeed. The folder then stays as a crash at that moment would leave it. */
function failRenamesAfter(count: number): () => void {
  const real = promises.rename;
  const failure = Object.assign(new Error("injected"), { code: "ENOSPC" });
  // Test files share their modules, so `vi.mock` would miss those that are loaded already.
  const use = (replacement: typeof real) => {
    Object.assign(promises, { rename: replacement });
    syncBuiltinESMExports();
  };
  use((from, to) => (count-- > 0 ? real(from, to) : Promise.reject(failure)));
  onTestFinished(() => use(real));
  return () => use(real);
}

/** The layout of 0.5.0. `e2e/node/recorded-folder.test.ts` opens a folder that this release has written. */
async function releasedProject() {
  const made = await project();
  const { secret } = await made.create("plain");
  await mkdir(made.at("plain/tabring.history"));
  await mkdir(made.at(".tabring"));
  await rename(made.at("plain"), made.at(".tabring/.git"));
  await writeMarker(made.at(".tabring"));
  return { ...made, start: () => made.start(".tabring"), secret };
}

test("a move out of .git that stops at any step loses nothing, and the next start finishes it", async () => {
  const { at, start, expectData, secret } = await releasedProject();
  await rename(at(".tabring"), at("released"));
  let steps = 0;
  for (let isMoved = false; !isMoved; steps++) {
    await rm(at(".tabring"), { recursive: true, force: true });
    await cp(at("released"), at(".tabring"), { recursive: true });
    const repair = failRenamesAfter(steps);
    await start().then(
      (server) => server.close(),
      (error: Error) => expect(error.message).toMatch(/only partly been moved.*the disk is full/),
    );
    repair();
    isMoved = !existsSync(at(".tabring/.git"));
    await expectData(".tabring", secret);
    expect(await readdir(at(".tabring"))).toEqual(expect.arrayContaining([".gitignore", "tabring.history"]));
    expect(existsSync(at(".tabring/.git"))).toBe(false);
  }
  expect(steps).toBeGreaterThan(8);
});

test("a server that cannot begin the move serves from .git, and says so", async () => {
  const { at, expectData, notices, secret } = await releasedProject();
  const repair = failRenamesAfter(0);
  await expectData(".tabring", secret);
  expect(notices[0]).toMatch(/files stay in .*\.git.*the disk is full/);
  repair();
  await expectData(".tabring", secret);
  expect(existsSync(at(".tabring/.git"))).toBe(false);
});

test("nothing is moved while another server holds .git, or if the outer folder has a database too", async () => {
  const { at, start, create } = await releasedProject();
  const unlock = await lockFolder(at(".tabring/.git"));
  await expect(start()).rejects.toThrow("is used by another server");
  await unlock();
  expect((await readdir(at(".tabring"))).sort()).toEqual([".git", "tabring.log"]);
  await create("other");
  await cp(at("other/tabring.db"), at(".tabring/tabring.db"));
  await expect(start()).rejects.toThrow("There is data both in");
});

test("a copy that has skipped .git is refused with the subfolder's name", async () => {
  const { at, start } = await releasedProject();
  await rm(at(".tabring/.git"), { recursive: true });
  await expect(start()).rejects.toThrow(/tabring\.db is missing.*in its subfolder \.git/);
});
