/** Tests how the inspector finds tables and pages their items, with and without a replica. */

import { expect, test } from "vitest";
import { z } from "zod";
import type { Store } from "../api.ts";
import { denied, guestRoom } from "../store/buckets/testing/guest-room.ts";
import { knownTables, readItems } from "./table-pages.ts";

const { signal } = new AbortController();

async function seatsOf(store: Store, partition?: string): Promise<unknown[]> {
  const first = await readItems(store, { table: "seats", partition }, signal);
  const second = await readItems(store, { table: "seats", partition, after: first.next }, signal);
  expect([first.entries.length, second.next]).toEqual([25, undefined]);
  return [...first.entries, ...second.entries].map(({ text }) => JSON.parse(text) as unknown);
}

test("a replica has all tables and items, and other nodes query the tables that they know by name", async () => {
  const { ada, member, cluster } = await guestRoom({ tables: { read: ["seats/A"] } });
  const light = await cluster.add({ light: true });
  const seats = Array.from({ length: 30 }, (_, seat) => ({ row: "A", seat }));
  await light.setTable("seats", { partition: "row", sort: "seat" });
  await light.setTable("seats-old", { partition: "row" });
  await light.transact(seats.map((put) => ({ table: light.table("seats"), put })));
  await light.table("seats-old").put({ row: "Z" });
  light.table("checked", { schema: z.object({ id: z.string() }) });
  // Members announce their tables in the next round of gossip.
  await cluster.pass(5_000);

  expect([...knownTables(member).keys()]).toEqual(["seats", "seats-old"]);
  expect([...knownTables(light).keys()]).toEqual(["checked", "seats", "seats-old"]);
  expect([...knownTables(ada).keys()]).toEqual(["seats"]);
  expect(await seatsOf(member)).toEqual(seats);
  for (const store of [light, ada, await cluster.add({ light: true })])
    expect(await seatsOf(store, "A")).toEqual(seats);
  expect((await readItems(light, { table: "seats" }, signal)).gaps).toEqual([expect.stringContaining("no replica")]);
  await expect(readItems(ada, { table: "seats", partition: "B" }, signal)).rejects.toMatchObject(denied("rights"));
});

test("asking for a table in a cluster without tables does not bootstrap their Raft group", async () => {
  const { member, cluster } = await guestRoom();
  for (const store of [member, await cluster.add({ light: true })])
    expect((await readItems(store, { table: "typo", partition: 1 }, signal)).gaps).toHaveLength(1);
  await cluster.pass(5_000);
  expect(member.status.tables).toBeUndefined();
});
