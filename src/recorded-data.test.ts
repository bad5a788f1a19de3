/** Today's stores on the bytes that the builds of protocol versions 1 and 2 wrote (`tool/record-data.mjs`). */

import { readFileSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import type { Store } from "./api.ts";
import { MemoryDisk, MemoryStorage } from "./driver/memory-storage.ts";
import type { StoreName } from "./driver/ports.ts";
import { MemoryCluster } from "./memory-cluster.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());

function rowsOf(version: number) {
  const text = readFileSync(new URL(`sim/older-builds/version-${version}.tsv`, import.meta.url), "utf8");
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

test.each([1, 2])("the disks of version %i open with their members, settings, records and hints", async (version) => {
  cluster = new MemoryCluster("recorded");
  const notes = new Set<string>();
  for (const n of [1, 2, 3, 4]) {
    const disk = new MemoryDisk();
    const storage = new MemoryStorage({ disk });
    const rows = rowsOf(version).filter(({ node }) => node === n);
    await storage.open();
    await storage.commit(rows, "strict");
    await storage.close();
    cluster.disks.set(n, disk);
    const store = await cluster.open(n);
    expect(store.status.members).toBe(4);
    store.on("trace", ({ note }) => notes.add(note.what));
  }
  const store = cluster.stores[3]!;
  expect(await notesAt(store)).toMatchObject(NOTES);
  expect((await cluster.clock.during(store.bucket("notes").get("caf\u00e9"))).value).toBe("open");
  expect(store.buckets()).toMatchObject([{ name: "sessions", properties: { policy: "last-write-wins" } }]);
  expect(notes).toContain("hint-delivered");
});

test("an archive of version 2 is restored", async () => {
  cluster = new MemoryCluster("new");
  const store = await cluster.open(1);
  await cluster.clock.during(store.restore(rowsOf(2).at(-1)!.value));
  expect(await notesAt(store)).toMatchObject(NOTES);
});
