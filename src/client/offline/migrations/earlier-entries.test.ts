import { expect, onTestFinished, test } from "vitest";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { files } from "../../../files.ts";
import { MemoryDevice, UNLISTED } from "../../../host/driver/device-disk.ts";
import { testCluster } from "../../../testing.ts";
import { CHUNK, blobOf, internalsOf, printOf } from "../../files/testing/file-world.ts";
import { FILE } from "../device-files.ts";
import { nameOf } from "../outbox-row.ts";
import type { SavedRow } from "../saved-row.ts";
import { savedRecords } from "../testing/saved-records.ts";
import { withEarlierEntries } from "./earlier-entries.ts";

test("entries without a generation or an order get them, and nothing is written", async () => {
  const device = new MemoryDevice();
  const record = Uint8Array.of(1);
  const saved = new Map<string, unknown>([
    ["cache/a/1\0", { record, usedAt: 5 }],
    ["cache/a/2\0", { record, usedAt: 5, since: 3 }],
    ["outbox/a/1\0x", { key: "a/1", at: 7, isStored: false }],
    ["outbox/a/2\0x", { key: "a/2", at: 0, guessedAt: 8, order: 9, isStored: false }],
    [`${FILE}a/\0`, { size: 1 }],
  ]);
  await device.disk().write([...saved], true);
  const disk = withEarlierEntries(device.disk());
  const entries = await disk.read("");
  const read = [...savedRecords(entries), ...entries.slice(0, -1), ...(await disk.read(FILE))];
  expect(read.map(([, value]) => value)).toEqual([
    { record, usedAt: 5, since: 0 },
    { record, usedAt: 5, since: 3 },
    { key: "a/1", at: 7, order: 7, isStored: false },
    { key: "a/2", at: 8, order: 9, isStored: false },
    { size: 1, since: 0 },
  ]);
  expect(device.values).toEqual(saved);
});

test("a file whose chunks 0.3.0 has left in the outbox is readable offline, and arrives", async () => {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  const photos = (index: number) => files(cluster.stores[index]!, "photos", { autoCollect: false });
  const writer = await cluster.add({ light: true, cache: true });
  const blob = blobOf(CHUNK + 1);
  cluster.cut([2]);
  await cluster.pass(20_000);
  await photos(2).put("x", blob);
  const disk = internalsOf(writer)[0].parts().device!;
  const unlisted = await disk.read(UNLISTED);
  await writer.close();
  const [[saved, { file: _, ...manifest }]] = (await disk.read("outbox-file/")) as [[string, SavedRow]];
  const chunks = unlisted.flatMap(([name, value]) => {
    const key = name.slice(name.indexOf("photos/"), -1) as Key;
    return value instanceof Uint8Array ? { ...manifest, key, write: { ...manifest.write, value } } : [];
  });
  const removals = [...unlisted.map(([name]) => name), saved].map((name) => [name, undefined] as const);
  await disk.write([...removals, ...[...chunks, manifest].map((row) => [nameOf(row), row] as const)], true);

  await cluster.restart(2);
  expect(await printOf(await photos(2).get("x"))).toBe(await printOf(blob));
  cluster.heal();
  await cluster.pass(30_000);
  expect(await printOf(await photos(0).get("x"))).toBe(await printOf(blob));
});

test("the leases of 0.6.0 are deleted with the next write", async () => {
  const device = new MemoryDevice();
  device.values.set("lease/page", 5_000);
  const disk = withEarlierEntries(device.disk());
  await disk.read("");
  await disk.write([["met", []]], false);
  expect([...device.values.keys()]).toEqual(["met"]);
});
