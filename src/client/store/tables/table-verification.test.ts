/** Tables whose stored rows are wrong although their checksums are valid. */

import { describe, expect, test } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { decodeTableRow, encodeTableRow } from "../../../host/driver/table-row.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { TableCluster, stockOf } from "./testing/table-cluster.ts";

const BOOK = { isbn: "1", title: "Emma" };
const changed = (text: string): string => text.replaceAll("Emma", "Anna");
const emptied = (text: string): string => JSON.stringify({ ...(JSON.parse(text) as object), rows: [] });

/** The first server has the book in its log. The others join later, and so have it in a page too. */
async function servers(count: number, settings = {}) {
  const cluster = await TableCluster.bare(1, (n) => ({ zone: `keeper:${n}`, isServer: true }));
  const warnings = new Set<string>();
  const watch = (n: number) => cluster.at(n).on("warning", ({ kind }) => void warnings.add(`${n} ${kind}`));
  const open = async (n: number) => {
    await cluster.open(n);
    watch(n);
  };
  watch(1);
  await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", ...settings }));
  await cluster.run(stockOf(cluster.at(1)).put(BOOK));
  for (let n = 2; n <= count; n++) await open(n);
  await cluster.clock.pass(5_000);
  const damage = async (n: number, change: (text: string) => string | null) => {
    const disk = cluster.disks.get(n)!;
    const storage = new MemoryStorage({ disk });
    await storage.open();
    const { entries } = await storage.scan("meta", { after: "table/", before: "table0", countMax: 999, bytesMax: 1e9 });
    for (const [key, bytes] of entries.filter((entry) => decodeTableRow(entry[1])!.includes(BOOK.title))) {
      const text = change(decodeTableRow(bytes)!);
      disk.apply([{ store: "meta", key, value: text === null ? null : encodeTableRow(text) }]);
    }
  };
  const close = (n: number) => cluster.run(cluster.at(n).close());
  const restart = async (n: number) => {
    await close(n);
    await open(n);
    await cluster.clock.pass(15_000);
  };
  const titleAt = async (n: number) => {
    const { item, report } = await cluster.run(stockOf(cluster.at(n)).get({ isbn: "1" }, { reads: "eventual" }));
    expect(report.by).toBe(nodeId(n));
    return item?.title;
  };
  return { cluster, warnings, damage, open, close, restart, titleAt };
}

describe.each([
  ["changed rows in the shared group", {}, changed],
  ["missing rows in a partition", { partitions: { max: 2 } }, emptied],
])("%s", (_, settings, how) => {
  test("a follower's wrong rows are reported, and replaced by the majority's", async () => {
    const { cluster, warnings, damage, restart, titleAt } = await servers(3, settings);
    await damage(3, how);
    await restart(3);
    expect([...warnings].join()).toContain("copies-differ");
    expect(await titleAt(3)).toBe("Emma");
    expect(cluster.at(1).status.tables!.reached).toHaveLength(3);
  });

  test("a running server finds what its disk has lost, and rewrites it", async () => {
    const { cluster, warnings, damage, restart, titleAt } = await servers(2, settings);
    await damage(1, () => null);
    await damage(2, how);
    await cluster.clock.pass(310_000);
    for (const n of [1, 2]) await restart(n);
    expect([await titleAt(1), await titleAt(2)]).toEqual(["Emma", "Emma"]);
    expect([...warnings].sort()).toEqual(["1 disk-repaired", "2 disk-repaired"]);
  });
});

test("two copies that differ both stay, until the third returns and outvotes the leader", async () => {
  const { cluster, warnings, damage, open, close, restart, titleAt } = await servers(3);
  await close(3);
  await close(2);
  await damage(1, changed);
  await restart(1);
  await open(2);
  await cluster.clock.pass(15_000);
  expect(cluster.at(1).status.tables!.leader).toBe(nodeId(1));
  expect(warnings).toContain("1 copies-differ");
  expect([await titleAt(1), await titleAt(2)]).toEqual(["Anna", "Emma"]);
  await open(3);
  await cluster.clock.pass(15_000);
  expect([await titleAt(1), await titleAt(2), await titleAt(3)]).toEqual(["Emma", "Emma", "Emma"]);
});

test("the only voter does not outvote a second server", async () => {
  const { warnings, damage, restart, titleAt } = await servers(2);
  await damage(1, changed);
  await restart(1);
  expect(warnings).toContain("2 copies-differ");
  expect([await titleAt(1), await titleAt(2)]).toEqual(["Anna", "Emma"]);
});
