import { join } from "node:path";
import { test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { holdsAll, notes, until, world } from "../support/server-world.ts";

test("the command line reads and writes while one of two servers is down", async ({ expect, onTestFinished }) => {
  const { folder, server } = await world(onTestFinished);
  const first = await server("first", { quorum: { partitions: 4 } });
  const second = await server("second", { invite: first.invite });
  await holdsAll(second.store);
  await until(() => first.store.nodes().every(({ partitionsHeld }) => partitionsHeld === 4));
  await second.close();
  await until(() => first.store.status.reachable === 1);
  await new CommandRun(["put", "notes/a", '"tea"', "--data", join(folder, "first")]).ended;
  expect((await notes(first.store).get("a")).value).toBe("tea");
});
