/** The option `forgetAfterMs` and `tabring purge` on a real server. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { type ServerOptions, startServer } from "../../src/server/store-server.ts";

async function folder() {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-forgetting-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
  const start = async (options: ServerOptions) => {
    const server = await startServer({ port: 0, dataFolder, onNotice: () => undefined, ...options });
    onTestFinished(() => server.close());
    await server.store.ready();
    return server;
  };
  return { start, run: (...args: string[]) => new CommandRun([...args, "--data", dataFolder]).ended };
}

test("the command line shows the setting, and purges only while the cluster forgets", async () => {
  const { start, run } = await folder();
  let server = await start({ capacity: 1 });
  const key = "notes/gone";
  await server.store.bucket("notes").put("gone", 1);
  await server.store.bucket("notes").delete("gone");
  expect((await run("status")).output).toContain("forgotten after 30d");
  expect((await server.store.inspector.recordsOf(key)).record).toBeDefined();
  expect(await run("purge")).toMatchObject({ code: 0, output: expect.stringContaining("Purged.") as unknown });
  await expect
    .poll(async () => (await server.store.inspector.recordsOf(key)).record, { timeout: 20_000 })
    .toBeUndefined();

  await server.close();
  server = await start({ capacity: 1, forgetAfterMs: Infinity });
  expect(JSON.parse((await run("status", "--json")).output)).toMatchObject({ forgetAfterMs: null });
  const refused = await run("purge");
  expect(refused.code).toBe(1);
  expect(refused.errors).toContain("--forget-after");
});

test.each([
  [{ forgetAfterMs: 60_000 }, "needs a server that keeps data"],
  [{ capacity: 1, forgetAfterMs: 30 }, "must be 30 seconds or more"],
])("a server with %j is not started", async (options, fault) => {
  await expect((await folder()).start(options)).rejects.toThrow(fault);
});
