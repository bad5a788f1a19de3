/** Runs the current server on a data folder written by protocol version 3 (`tool/record/record-server.mjs`). */

import { cp, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../../signaling/store-server.ts";
import { expectRecordedBuckets, expectRecordedTables } from "../../src/testing/recorded-contents.ts";

const RECORDED = fileURLToPath(new URL("../../src/sim/older-builds/version-3-server", import.meta.url));

test("a server keeps its identity, buckets and tables on a folder of version 3, also after a restart", async () => {
  const facts = await readFile(`${RECORDED}.json`, "utf8");
  const { node, cluster, secret, cursor } = JSON.parse(facts) as Record<
    "node" | "cluster" | "secret" | "cursor",
    string
  >;
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-recorded-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
  await cp(RECORDED, dataFolder, { recursive: true });

  const start = async () => {
    const server = await startServer({ port: 0, host: "127.0.0.1", capacity: 1, dataFolder });
    onTestFinished(() => server.close());
    await server.store.ready();
    expect(server.invite).toMatchObject({ cluster, secret });
    expect(server.store.status).toMatchObject({ node, members: 1 });
    await expectRecordedBuckets(server.store);
    expect(await server.store.bucket("filler").list()).toEqual([]);
    return server;
  };
  const first = await start();
  await expectRecordedTables(first.store, cursor);
  await first.close();
  const { store } = await start();
  expect((await store.table("stock").get({ isbn: "emma" })).item).toMatchObject({ left: 1 });
});
