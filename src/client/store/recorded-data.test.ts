/** The current build on data written by the builds of protocol versions 1 to 6 (`tool/record/record-data.mjs`). */

import { readFileSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import type { Store } from "../api.ts";
import { MemoryDisk, MemoryStorage } from "../../host/driver/memory-storage.ts";
import type { StoreName } from "../../host/driver/ports.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { expectRecordedTableKinds, expectRecordedTables, recordedPartitions } from "../testing/recorded-contents.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());

function rowsOf(version: number) {
  const text = readFileSync(new URL(`../../../e2e/recordings/version-${version}.tsv`, import.meta.url), "utf8");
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

test.each([1, 2, 3, 4, 5, 6, 6.1])(
  "the disks of version %s open with their members, settings, records and hints",
  async (version) => {
    // By default, the first node would go on without the closed ones at once.
    cluster = new MemoryCluster("recorded", {}, { dormantAfterMs: 45_000 });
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
test.each([
  { version: 3, nodes: [1, 2] },
  { version: 3, nodes: [2, 3] },
  { version: 3, nodes: [1, 2, 3, 4] },
  { version: 4, nodes: [1, 2, 3] },
  { version: 4, nodes: [1, 2, 3, 4] },
  { version: 5, nodes: [1, 2, 3] },
  { version: 5, nodes: [1, 2, 3, 4] },
  { version: 6, nodes: [1, 2, 3] },
  { version: 6, nodes: [1, 2, 3, 4] },
  { version: 6.1, nodes: [1, 2, 3, 4] },
])("the tables of version $version open intact on the disks of nodes $nodes", async ({ version, nodes }) => {
  cluster = new MemoryCluster("recorded");
  for (const n of nodes) {
    cluster.disks.set(n, await diskOf(version, n));
    await cluster.open(n);
  }
  const cursor = rowsOf(version).find(({ store }) => (store as string) === "cursor")!.key;
  const store = cluster.stores.at(-1)!;
  await cluster.clock.during(expectRecordedTables(store, cursor));
  if (version < 4) return;
  await cluster.clock.during(expectRecordedTableKinds(store));
  expect(await cluster.clock.during(recordedPartitions(store))).toBe(2);
});

test.each([2, 3, 4, 5, 6, 6.1])("an archive of version %s is restored", async (version) => {
  cluster = new MemoryCluster("new");
  const store = await cluster.open(1);
  await cluster.clock.during(store.restore(rowsOf(version).at(-1)!.value));
  expect(await notesAt(store)).toMatchObject(NOTES);
});

test.each([4, 5, 6, 6.1])("an archive of version %s restores its tables of every kind", async (version) => {
  cluster = new MemoryCluster("new");
  const store = await cluster.open(1);
  const { tables } = await cluster.clock.during(store.restore(rowsOf(version).at(-1)!.value));
  const written = Object.fromEntries(tables.map((table) => [table.name, table.written]));
  expect(written).toEqual({ accounts: 12, books: 3, loans: 1, seats: 3, stock: 3 });
  const { item } = await cluster.clock.during(store.table("stock").get({ isbn: "emma" }));
  expect(item).toEqual({ isbn: "emma", left: 2, size: { pages: 474 } });
  await cluster.clock.during(expectRecordedTableKinds(store));
  // An archive has the table's settings but not its partitions, and the items are now too small for a split.
  expect(await cluster.clock.during(recordedPartitions(store))).toBe(1);
});
