import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../store-server.ts";

test.each([
  [4, [expect.stringContaining("--writes-protocol is below 5")]],
  [5, []],
])("a server that restarts with protocol %i warns if devices cannot learn of it", async (writesProtocol, warnings) => {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-restored-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
  const notices: string[] = [];
  const options = { port: 0, dataFolder, capacity: 1, writesProtocol, onNotice: (text: string) => notices.push(text) };
  for (const key of ["before", "after"]) {
    const server = await startServer(options);
    await server.store.bucket("notes").put(key, "text");
    await server.close();
  }
  expect(notices.filter((text) => text.includes("bring back"))).toEqual(warnings);
});
