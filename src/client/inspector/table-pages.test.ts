/** Tests how the inspector lists tables and pages their items, with and without a replica. */

import { expect, test } from "vitest";
import type { Store } from "../api.ts";
import { Gateway } from "../dynamodb/gateway.ts";
import { denied, guestRoom } from "../store/buckets/testing/guest-room.ts";
import { type ItemQuery, listTables, readItems } from "./table-pages.ts";

const { signal } = new AbortController();

async function itemsOf(store: Store, query: ItemQuery): Promise<unknown[]> {
  const first = await readItems(store, query, signal);
  const second = await readItems(store, { ...query, after: first.next }, signal);
  expect([first.entries.length, second.next]).toEqual([25, undefined]);
  return [...first.entries, ...second.entries].map(({ text }) => JSON.parse(text) as unknown);
}

test("any member or light client lists and scans all tables, and a guest queries those of its role", async () => {
  const { ada, member, cluster } = await guestRoom({ tables: { read: ["seats/A"] } });
  const light = await cluster.add({ light: true });
  const seats = Array.from({ length: 30 }, (_, seat) => ({ row: "A", seat }));
  await member.setTable("seats", { partition: "row", sort: "seat" });
  await member.transact(seats.map((put) => ({ table: member.table("seats"), put })));
  const typed = seats.map(({ seat }) => ({ row: { N: "1" }, seat: { N: `${seat}` } }));
  const call = (action: string, request: object) =>
    new Gateway(member).answer({
      headers: { "x-amz-target": `DynamoDB_20120810.${action}` },
      body: JSON.stringify({ TableName: "seats", ...request }),
    });
  await call("CreateTable", {
    KeySchema: ["row", "seat"].map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? "HASH" : "RANGE" })),
    AttributeDefinitions: ["row", "seat"].map((AttributeName) => ({ AttributeName, AttributeType: "N" })),
    BillingMode: "PAY_PER_REQUEST",
  });
  for (const Item of typed) await call("PutItem", { Item });
  await cluster.pass(5_000);

  for (const store of [member, light]) {
    expect(await listTables(store, signal)).toMatchObject({ tables: [{ typed: false }, { typed: true }], gaps: [] });
    expect(await itemsOf(store, { table: "seats" })).toEqual(seats);
    for (const partition of [undefined, 1])
      expect(await itemsOf(store, { table: "seats", typed: true, partition })).toEqual(typed);
  }
  expect(await listTables(ada, signal)).toMatchObject({ tables: [{ name: "seats" }], gaps: { length: 2 } });
  for (const store of [light, ada]) expect(await itemsOf(store, { table: "seats", partition: "A" })).toEqual(seats);
  await expect(readItems(ada, { table: "seats", partition: "B" }, signal)).rejects.toMatchObject(denied("rights"));
});

test("looking at the tables of a cluster that has none does not bootstrap their Raft group", async () => {
  const { member, cluster } = await guestRoom();
  for (const store of [member, await cluster.add({ light: true })]) {
    expect(await listTables(store, signal)).toEqual({ tables: [], gaps: [] });
    await expect(readItems(store, { table: "typo" }, signal)).rejects.toMatchObject({ code: "no-table" });
  }
  await cluster.pass(5_000);
  expect(member.status.tables).toBeUndefined();
});
