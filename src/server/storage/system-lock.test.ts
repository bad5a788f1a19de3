import { readFile, writeFile } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { ChildServer } from "../testing/child-server.ts";
import { project } from "../testing/vite-project.ts";

test("a folder is refused while an invisible process uses it, and is free after that one's crash", async () => {
  const { at, start } = await project();
  const child = await ChildServer.launch(["--keep", "--port", "0", "--quorum", "partitions=16", "--data", at("data")]);
  onTestFinished(async () => void (await child.ended("SIGKILL")));
  await child.invite();
  // The servers of two containers usually have the same process id.
  const lock = JSON.parse(await readFile(at("data/tabring.lock"), "utf8")) as object;
  await writeFile(at("data/tabring.lock"), JSON.stringify({ ...lock, pid: process.pid }));
  await expect(start()).rejects.toThrow("is used by another server");
  await child.ended("SIGKILL");
  expect((await start()).health().state).toBe("ok");
});
