/** Runs the current server on data folders written by protocol versions 3 to 6 (`tool/record/record-server.mjs`). */

import { readdir } from "node:fs/promises";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBStreams } from "@aws-sdk/client-dynamodb-streams";
import { expect, onTestFinished, test } from "vitest";
import { type KeyChange, reaction } from "../../src/server/reactions/reaction.ts";
import { dynamodbConfig } from "../../src/dynamodb.ts";
import { openStore } from "../../src/node.ts";
import {
  expectRecordedBuckets,
  expectRecordedTableKinds,
  expectRecordedTables,
  recordedPartitions,
} from "../../src/client/testing/recorded-contents.ts";
import { recordedFolder } from "../support/recorded-folder.ts";

test.each([3, 4, 5, 6, 6.1])("a folder of version %s keeps its identity and data across a restart", async (version) => {
  const { start, cursor } = await recordedFolder(version);
  const first = await start();
  await expectRecordedBuckets(first.store);
  expect(await first.store.bucket("filler").list()).toEqual([]);
  await expectRecordedTables(first.store, cursor);
  if (version >= 4) await expectRecordedTableKinds(first.store);
  await first.close();
  const { store } = await start();
  await expectRecordedBuckets(store);
  expect(await store.bucket("filler").list()).toEqual([]);
  expect((await store.table("stock").get({ isbn: "emma" })).item).toMatchObject({ left: 1 });
  if (version >= 4) expect(await recordedPartitions(store)).toBe(2);
});

test.each([4, 5, 6, 6.1])(
  "the role and the revocations in a folder of version %s apply to its grants",
  async (version) => {
    const { start, grants } = await recordedFolder(version);
    const { store, invite } = await start();
    const { cluster, seeds } = invite;
    for (const grant of [grants.revokedLink, grants.revokedUser, grants.closedLink])
      await expect(openStore({ cluster, seeds, grant })).rejects.toMatchObject({ code: "access", reason: "revoked" });

    const guest = await openStore({ cluster, seeds, grant: grants.valid });
    onTestFinished(() => guest.close());
    expect((await guest.bucket("notes").get("caf\u00e9")).value).toBe("open");
    expect((await guest.table("books").get({ title: "Emma" })).item).toMatchObject({ year: 1815 });
    const person = guest.status.person!;
    await guest.bucket("answers").put(person, 42);
    expect(await store.bucket("answers").get(person)).toMatchObject({ value: 42, author: person });
    const denied = { code: "access", reason: "rights" };
    await expect(guest.bucket("notes").put("both", "milk")).rejects.toMatchObject(denied);
    await expect(guest.table("stock").get({ isbn: "emma" })).rejects.toMatchObject(denied);
  },
);

test.each([4, 5, 6, 6.1])("the table history in a folder of version %s restores a dropped table", async (version) => {
  const { start, moments } = await recordedFolder(version);
  const { store } = await start();
  const states = [];
  for (const [i, at] of moments.entries()) {
    await store.restoreTable("grades", `grades-${i}`, { at });
    const { items } = await store.table<{ pupil: string; grade: number }>(`grades-${i}`).scan();
    states.push(Object.fromEntries(items.map(({ pupil, grade }) => [pupil, grade])));
  }
  expect(states).toEqual([{ ada: 2 }, { ada: 1, bob: 1 }, { bob: 1 }]);
});

test.each([5, 6, 6.1])(
  "a user keeps its scopes, ended session and quota from a folder of version %s",
  async (version) => {
    const { start, user } = await recordedFolder(version);
    const { store, invite } = await start();
    const { cluster, seeds } = invite;
    await expect(openStore({ cluster, seeds, grant: user.endedGrant })).rejects.toMatchObject({ reason: "expired" });
    expect(await store.scopes("bob")).toEqual(["flat"]);
    await expect
      .poll(() => store.usage({ user: "bob" }), { timeout: 60_000 })
      .toMatchObject({ bytes: user.storedBytes, complete: true });

    const guest = await openStore({ cluster, seeds, grant: user.grant });
    onTestFinished(() => guest.close());
    const [expenses, large] = [guest.bucket("expenses"), "x".repeat(6_000)];
    expect((await expenses.get("flat/rent")).value).toBe(large);
    await expect(expenses.put("trip/hotel", "")).rejects.toMatchObject({ reason: "rights" });
    await expect(expenses.put("flat/power", large)).rejects.toMatchObject({ reason: "quota" });
    await expenses.delete("flat/rent");
    expect(await expenses.put("flat/power", large)).toMatchObject({ reached: true });
  },
);

test.each([5, 6, 6.1])("a folder of version %s still forgets, and a purge drops only tombstones", async (version) => {
  const { store } = await (await recordedFolder(version)).start();
  expect(store.status.forgetting.afterMs).toBe(7 * 86_400_000);
  expect((await store.get("purged/forgotten")).siblings).toEqual([]);
  expect((await store.get("notes/gone")).siblings).toHaveLength(1);
  await store.purge();
  expect((await store.get("notes/gone")).siblings).toEqual([]);
  expect(await store.bucket("purged").list()).toMatchObject([{ key: "kept", value: "from before the purge" }]);
  expect(await store.setAside()).toEqual([]);
});

test.each([5, 6, 6.1])("a stream's consumer continues without a gap in a folder of version %s", async (version) => {
  const { start, stream } = await recordedFolder(version);
  const config = dynamodbConfig((await start()).store);
  const streams = new DynamoDBStreams(config);
  await new DynamoDB(config).putItem({ TableName: "orders", Item: { id: { S: "second" }, state: { S: "new" } } });
  const { NextShardIterator, ...position } = stream;
  const renewed = await streams.getShardIterator({ ...position, ShardIteratorType: "AFTER_SEQUENCE_NUMBER" });
  for (const ShardIterator of [NextShardIterator, renewed.ShardIterator])
    expect((await streams.getRecords({ ShardIterator })).Records).toMatchObject([
      { eventName: "MODIFY", dynamodb: { OldImage: { state: { S: "open" } }, NewImage: { state: { S: "paid" } } } },
      { eventName: "REMOVE", dynamodb: { OldImage: { state: { S: "paid" } } } },
      { eventName: "INSERT", dynamodb: { NewImage: { state: { S: "new" } } } },
    ]);
});

test("a `.tabring` of version 6 moves its database and its secret out of `.git`", async () => {
  const { start, dataFolder } = await recordedFolder(6);
  await expectRecordedBuckets((await start()).store);
  const dataIn = async (folder: string) => (await readdir(folder)).filter((name) => /\.(db|identity)$/.test(name));
  expect((await dataIn(dataFolder)).sort()).toEqual(["tabring.db", "tabring.identity"]);
  expect(await readdir(dataFolder)).not.toContain(".git");
});

test.each([6, 6.1])("the erased user of version %s has no data, and is not admitted after a purge", async (version) => {
  const { start, erasedGrant } = await recordedFolder(version);
  const { store, invite } = await start();
  const { cluster, seeds } = invite;
  expect(await store.bucket("drafts").list()).toMatchObject([{ key: "shared", value: "begun and continued" }]);
  expect(await store.scopes("dan")).toEqual([]);
  await store.purge();
  await expect(openStore({ cluster, seeds, grant: erasedGrant })).rejects.toMatchObject({ reason: "expired" });
  await expect(store.grant({ role: "author", user: "dan", expiresMs: 60_000 })).rejects.toThrow(/has been erased/);
  await expect(store.addScopes("dan", ["flat"])).rejects.toThrow(/has been erased/);
});

test.each([
  ["at the first start", false, 6],
  ["with an encrypted secret", false, 6.1],
  // The server then looks at every key again, and only the receipts tell it what has been handled.
  ["after a start without it", true, 6],
])(
  "a reaction gets just the pending changes of a folder of version 6, with their ids, %s",
  async (_, pauses, version) => {
    const { start, pendingIds } = await recordedFolder(version);
    if (pauses) await (await start()).close();
    const changes: Partial<KeyChange<unknown>>[] = [];
    const mail = reaction({
      bucket: "parcels",
      run: ({ key, value, isFirst, id }) => changes.push({ key, value, isFirst, id }),
    });
    const { store } = await start({ reactions: { mail } });
    await expect.poll(() => changes.length, { timeout: 60_000 }).toBeGreaterThanOrEqual(3);
    await store.bucket("parcels").put("handled", "delivered");
    await expect.poll(() => changes.map(({ value }) => value), { timeout: 60_000 }).toContain("delivered");
    expect(changes.toSorted((a, b) => a.key!.localeCompare(b.key!))).toMatchObject([
      { key: "added", value: "sent", isFirst: true, id: pendingIds.added },
      { key: "deleted", value: undefined, isFirst: false, id: pendingIds.deleted },
      { key: "edited", value: "sent", isFirst: false, id: pendingIds.edited },
      { key: "handled", value: "delivered", isFirst: false },
    ]);
  },
);
