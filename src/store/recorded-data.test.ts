/** The current build on data written by the builds of protocol versions 1 to 3 (`tool/record/record-data.mjs`). */

import { readFileSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import type { Store } from "../api.ts";
import { MemoryDisk, MemoryStorage } from "../driver/memory-storage.ts";
import type { StoreName } from "../driver/ports.ts";
import { MemoryCluster } from "../memory-cluster.ts";
import { expectRecordedTables } from "../testing/recorded-contents.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());

function rowsOf(version: number) {
  const text = readFileSync(new URL(`../sim/older-builds/version-${version}.tsv`, import.meta.url), "utf8");
  return text
    .trim()
    .split("\n")
    .map((line) => {
      const [node, store, key = "", bytes = ""] = line.split("\t");
      const value = new Uint8Array(Buffer.from(bytes, "base64"));
      return { node: Number(node), store: store as StoreName, key, value };
    });
}

const NOTES = [
  { key: "both", value: "coffee", conflict: true },
  { key: "cafe\u0301", value: "open", conflict: false },
  { key: "hinted/1", value: "late", conflict: false },
  { key: "hinted/2", value: "late", conflict: false },
];
const notesAt = (store: Store) => cluster.clock.during(store.bucket("notes").list());

async function diskOf(version: number, n: number): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const storage = new MemoryStorage({ disk });
  const rows = rowsOf(version).filter(({ node }) => node === n);
  await storage.open();
  await storage.commit(rows, "strict");
  await storage.close();
  return disk;
}

test.each([1, 2, 3])(
  "the disks of version %i open with their members, settings, records and hints",
  async (version) => {
    cluster = new MemoryCluster("recorded");
    const notes = new Set<string>();
    for (const n of [1, 2, 3, 4]) {
      cluster.disks.set(n, await diskOf(version, n));
      const store = await cluster.open(n);
      expect(store.status.members).toBe(4);
      store.on("trace", ({ note }) => notes.add(note.what));
    }
    const store = cluster.stores[3]!;
    expect(await notesAt(store)).toMatchObject(NOTES);
    expect((await cluster.clock.during(store.bucket("notes").get("caf\u00e9"))).value).toBe("open");
    expect(store.buckets()).toMatchObject([{ name: "sessions", properties: { policy: "last-write-wins" } }]);
    expect(notes).toContain("hint-delivered");
  },
);

// Node 1 has created the tables and has only a log. The others were sent a snapshot.
test.each([{ nodes: [1, 2] }, { nodes: [2, 3] }, { nodes: [1, 2, 3, 4] }])(
  "the tables of version 3 open intact on the disks of nodes $nodes",
  async ({ nodes }) => {
    cluster = new MemoryCluster("recorded");
    for (const n of nodes) {
      cluster.disks.set(n, await diskOf(3, n));
      await cluster.open(n);
    }
    const cursor = rowsOf(3).find(({ store }) => (store as string) === "cursor")!.key;
    await cluster.clock.during(expectRecordedTables(cluster.stores.at(-1)!, cursor));
  },
);

test.each([2, 3])("an archive of version %i is restored", async (version) => {
  cluster = new MemoryCluster("new");
  const store = await cluster.open(1);
  await cluster.clock.during(store.restore(rowsOf(version).at(-1)!.value));
  expect(await notesAt(store)).toMatchObject(NOTES);
});
