/** A server that cannot store anything until it is restarted ends its process. */

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { notes, world } from "../support/server-world.ts";

test("the command exits with status 1 when its database is deleted", async () => {
  const { folder } = await world(onTestFinished);
  const server = await ChildServer.launch(["--port", "0", "--keep", "--data", folder]);
  onTestFinished(async () => void (await server.ended("SIGKILL")));
  await server.invite();
  await rm(join(folder, "tabring.db"));
  const put = new CommandRun(["put", "notes/a", "--text", "tea", "--data", folder]);
  expect(await server.ended()).toBe(1);
  expect(server.errors).toMatch(/^\S+tabring.db was deleted, replaced or written by another program/);
  await put.interrupt();
});

test("a server inside an application throws an uncaught exception by default", async () => {
  const { folder, server } = await world(onTestFinished);
  const { store } = await server("data");
  const uncaught = new Promise((resolve) => process.setUncaughtExceptionCaptureCallback(resolve));
  onTestFinished(() => process.setUncaughtExceptionCaptureCallback(null));
  await rm(join(folder, "data/tabring.db"));
  await expect(notes(store).put("a", "tea")).rejects.toThrow();
  expect(await uncaught).toMatchObject({ name: "StorageError" });
});
