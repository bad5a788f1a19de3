/** The refusals of `tabring create`. `e2e/package/run.ts` creates an application with the installed command. */

import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CommandRun } from "./testing/command-run.ts";

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-create-test-"));
  await writeFile(join(folder, ".notes"), "mine");
});
afterEach(() => rm(folder, { recursive: true }));

test.each([
  ["a folder with a hidden file", () => [folder], "is not empty"],
  ["a file", () => [join(folder, ".notes")], "cannot be used (ENOTDIR)"],
  ["an empty name", () => [""], "name is empty"],
  ["no name", () => [], "FOLDER is missing"],
  ["a flag of the clients", () => [join(folder, "new"), "--data", folder], "Unknown flag --data"],
])("create refuses %s, and changes nothing", async (_, args, text) => {
  const { code, output, errors } = await new CommandRun(["create", ...args()]).ended;
  expect({ code, output, errors }).toEqual({ code: 2, output: "", errors: expect.stringContaining(text) as string });
  expect(await readdir(folder)).toEqual([".notes"]);
});

test("the help of create shows how to run it from a tarball", async () => {
  const { output } = await new CommandRun(["create", "--help"]).ended;
  expect(output).toMatch(/^Usage: tabring create FOLDER.*npx --package/s);
});
