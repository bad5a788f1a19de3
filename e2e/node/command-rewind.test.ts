/** `tabring rewind` against a real server. */

import { join } from "node:path";
import { test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { notes, until, world } from "../support/server-world.ts";

test("a preview changes nothing, a rewind resets the bucket, and an unclear moment is refused", async (context) => {
  const { expect, onTestFinished } = context;
  const { folder, server } = await world(onTestFinished);
  const { store } = await server("data", { history: { notes: { keepMs: 7_200_000 } }, quorum: { partitions: 4 } });
  const run = (...args: string[]) => new CommandRun(["rewind", ...args, "--data", join(folder, "data")]).ended;
  const values = () => Promise.all(["a", "b"].map(async (key) => (await notes(store).get(key)).value));
  await notes(store).put("a", "before");
  const at = Date.now() + 1;
  await until(() => Date.now() > at);
  for (const key of ["a", "b"]) await notes(store).put(key, "after");
  const to = new Date(at).toISOString();

  for (const args of [["notes"], ["notes/a", "--to", to], ["notes", "--to", to, "--ago", "1s"]])
    expect((await run(...args)).code).toBe(2);
  for (const time of ["2021-03-01T14:30", "2021-02-30T14:30Z", "2021-13-01T14:30Z"])
    expect((await run("notes", "--to", time)).code).toBe(2);
  expect(await run("other", "--ago", "1ms")).toMatchObject({
    code: 1,
    errors: expect.stringContaining("history") as string,
  });
  expect((await run("notes", "--to", to, "--preview")).output).toContain("1 changed, 1 deleted and 0 brought back");
  // An hour ago, the bucket had no keys.
  expect((await run("notes", "--ago", "1h", "--preview")).output).toContain("0 changed, 2 deleted");
  expect(await values()).toEqual(["after", "after"]);
  expect(JSON.parse((await run("notes", "--to", to, "--json")).output)).toMatchObject({ at, written: 2 });
  expect(await values()).toEqual(["before", undefined]);
});
