/** Exports of a key whose siblings exceed a message, whose limit is lowered here from 256 MiB to 4 MiB. */

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import type { Store } from "../../src/client/api.ts";
import * as limits from "../../src/base/limits.ts";
import { archiveOf } from "../../src/client/store/backup/testing/archives.ts";
import { testCluster } from "../../src/testing.ts";
import { notes, world } from "../support/server-world.ts";

beforeEach(() => void vi.spyOn(limits, "LARGE_MESSAGE_BYTES_MAX", "get").mockReturnValue(2 ** 22));

async function addSiblings(store: Store, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await store.put("large/key", new Uint8Array(900_000).fill(i));
}

async function emptyStore() {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  return cluster.stores[0]!;
}

test("an export with a part of a key names it, has the other keys, and its restore reports it", async () => {
  const store = await emptyStore();
  await notes(store).put("a", "tea");
  await addSiblings(store, 6);
  const chunks: Uint8Array[] = [];
  const collect = async () => {
    for await (const chunk of store.export()) chunks.push(chunk);
  };
  await expect(collect()).rejects.toMatchObject({
    ...{ code: "incomplete-gathering", partialKeys: ["large/key"] },
    message: expect.stringContaining('"large/key"') as string,
  });
  const target = await emptyStore();
  const unfit = [{ key: "large/key", reason: "too-large" }];
  expect(await target.restore(Buffer.concat(chunks))).toMatchObject({ written: 1, unfit });
  expect((await notes(target).get("a")).value).toBe("tea");

  const onProgress = vi.fn<() => void>();
  const told = await archiveOf(store, { incomplete: "tell", onProgress });
  expect(onProgress).toHaveBeenLastCalledWith(expect.objectContaining({ partialKeys: ["large/key"] }));
  const report = await store.restore(told, { existing: "replace" });
  expect(report).toMatchObject({ unchanged: 1, unfit, archive: { partialKeys: ["large/key"] } });
  expect((await store.get("large/key")).siblings).toHaveLength(6);
});

test("`tabring export` saves such an archive but exits with 7, and so does its restore", async () => {
  const { folder, server } = await world(onTestFinished);
  const { store } = await server("data", { quorum: { partitions: 4 } });
  const file = join(folder, "archive");
  const run = (...args: string[]) => new CommandRun([...args, "--data", join(folder, "data")]).ended;
  const named = expect.stringContaining("large/key") as string;
  await notes(store).put("a", "tea");
  await addSiblings(store, 6);
  expect(await run("export", file, "--quiet")).toMatchObject({ code: 7, errors: named });
  expect(await store.verifyArchive(await readFile(file))).toMatchObject({ partialKeys: ["large/key"] });
  const { output } = await run("export", file, "--json", "--allow-incomplete");
  expect(JSON.parse(output)).toMatchObject({ complete: false, partialKeys: ["large/key"] });
  await notes(store).delete("a");
  expect(await run("restore", file)).toMatchObject({ code: 7, errors: named });
  expect((await notes(store).get("a")).value).toBe("tea");
});
