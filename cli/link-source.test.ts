import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { IDENTITY_FILE } from "../src/server/storage/private-files.ts";
import { CommandRun } from "./testing/command-run.ts";

test("a data folder that is unreadable despite its permissions is a usage error that names the cause", async () => {
  const folder = await mkdtemp(join(tmpdir(), "tabring-link-source-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await mkdir(join(folder, IDENTITY_FILE));
  const { code, errors } = await new CommandRun(["status", "--data", folder]).ended;
  expect(errors).toContain(`The data folder ${folder} cannot be read (EISDIR`);
  expect(code).toBe(2);
});
