/**
 * Clusters that mix the recorded build of release 0.3.0 with the current build, for what that release added: indexes,
 * DynamoDB tables, partitions and guests. Each build runs its own API, tables, codec and links, so these tests also
 * cover the JSON inside table and access messages.
 */

import { randomBytes } from "node:crypto";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import type { GuestInvite } from "../api.ts";
import { dynamodbConfig } from "../../dynamodb.ts";
import { files } from "../../files.ts";
import { TabringStore } from "./store.ts";
import { testCluster } from "../../testing.ts";
import { version4 } from "../testing/recorded-release.ts";
import { Credentials } from "./access/credentials.ts";
import { Guest } from "./access/guest.ts";
import { MemoryKeyring } from "./access/keyring.ts";
import { archiveOf } from "./backup/testing/archives.ts";
import { TableCluster } from "./tables/testing/table-cluster.ts";

type Build = "old" | "new";
const CODE = { old: version4, new: { Credentials, Guest, dynamodbConfig } };
const IDS = Array.from({ length: 24 }, (_, id) => id);

/** Node 1 creates the tables and leads. `builds` lists the nodes from node 1 on, and follows restarts. */
async function mixedCluster(...builds: Build[]) {
  const cluster = await TableCluster.bare(0);
  const refusals: string[] = [];
  cluster.buildOf = (n) => (builds[n - 1] === "old" ? version4 : undefined);
  const open = async (n: number, build: Build, light = false, guest?: Guest) => {
    builds[n - 1] = build;
    const store = await cluster.start(n, light, undefined, guest);
    expect(store instanceof TabringStore).toBe(build === "new");
    store.on("refused", ({ error }) => refusals.push(`node ${n}: ${error.message}`));
    await cluster.clock.pass(5_000);
    return store;
  };
  const members = builds.map((_, i) => i + 1);
  for (const n of members) await open(n, builds[n - 1]!);
  return {
    cluster,
    members,
    /** Messages or rows that a node could not read. */
    refusals,
    addLight: (build: Build) => open(builds.length + 1, build, true),
    addGuest: async (build: Build, { grant }: GuestInvite) => {
      const random = (bytes: number) => new Uint8Array(randomBytes(bytes));
      const opening = CODE[build].Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random });
      return open(builds.length + 1, build, true, new CODE[build].Guest(await cluster.run(opening)));
    },
    restart: async (n: number, build: Build): Promise<void> => {
      await cluster.run(cluster.at(n).close());
      await open(n, build);
      await cluster.clock.pass(10_000);
    },
    dynamoDb: (n: number) => new DynamoDB(CODE[builds[n - 1]!].dynamodbConfig(cluster.at(n))),
  };
}

describe.each([
  { first: "old", others: "new" },
  { first: "new", others: "old" },
] as const)("with node 1 on the $first build and two members on the $others one", ({ first, others }) => {
  test("all nodes write a DynamoDB table and an indexed table, also after the leader is cut off", async () => {
    const { cluster, dynamoDb, refusals } = await mixedCluster(first, others, others);
    const [TableName, Key] = ["visits", { page: { S: "home" } }];
    await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn", indexes: { left: { partition: "left" } } }));
    await cluster.run(
      dynamoDb(2).createTable({
        TableName,
        AttributeDefinitions: [{ AttributeName: "page", AttributeType: "S" }],
        KeySchema: [{ AttributeName: "page", KeyType: "HASH" }],
        BillingMode: "PAY_PER_REQUEST",
      }),
    );
    let visits = 0;
    const visit = async (n: number): Promise<void> => {
      const add = { UpdateExpression: "ADD seen :one", ExpressionAttributeValues: { ":one": { N: "1" } } };
      const reply = await cluster.run(dynamoDb(n).updateItem({ TableName, Key, ...add, ReturnValues: "ALL_NEW" }));
      expect(reply.Attributes).toEqual({ ...Key, seen: { N: `${++visits}` } });
      await cluster.run(cluster.stock(n).put({ isbn: `book ${visits}`, left: 1 }));
      expect((await cluster.run(cluster.stock(n).query(1, { index: "left" }))).items).toHaveLength(visits);
    };
    for (const n of [1, 2, 3]) await visit(n);
    await cluster.clock.pass(5_000);
    expect(cluster.votes(2).leader).toBe(1);
    cluster.cutOff(1);
    await cluster.clock.pass(15_000);
    await visit(2);
    cluster.hub.heal();
    await cluster.clock.pass(30_000);
    await visit(1);
    expect(refusals).toEqual([]);
  });

  test("a table splits, and takes transactions from all nodes while each member changes its build", async () => {
    const { cluster, members, addLight, restart, refusals } = await mixedCluster(first, others, others);
    await cluster.run(
      cluster.at(1).setTable("accounts", { partition: "id", partitions: { splitAtBytes: 4_096, max: 3 } }),
    );
    const accountsAt = (n: number) => cluster.at(n).table<{ id: number; cents: number; note: string }>("accounts");
    const puts = IDS.map((id) => ({ table: accountsAt(2), put: { id, cents: 0, note: "x".repeat(300) } }));
    await cluster.run(cluster.at(2).batch(puts));
    await cluster.clock.pass(10_000);
    const leaders = cluster.at(1).status.tables!.partitions!.map(({ leader }) => Number.parseInt(leader!, 16));
    expect(leaders.toSorted()).toEqual(members);

    let cents = 0;
    const credit = async (n: number): Promise<void> => {
      const table = accountsAt(n);
      await cluster.run(
        cluster.at(n).transact(IDS.map((id) => ({ table, update: { id }, change: { add: { cents: 1 } } }))),
      );
      cents++;
      expect((await cluster.run(table.scan())).items.map((item) => item.cents)).toEqual(IDS.map(() => cents));
    };
    for (const build of [first, others]) await addLight(build);
    for (const n of [...members, 4, 5]) await credit(n);
    for (const n of members) {
      await restart(n, n === 1 ? others : first);
      for (const caller of members) await credit(caller);
    }
    expect(refusals).toEqual([]);
  });

  test("guests of both builds keep to a role, and to a revocation, that a member of the other build made", async () => {
    const { cluster, addGuest, refusals } = await mixedCluster(first, others, others);
    const admin = cluster.at(2);
    await cluster.run(admin.setTable("stock", { partition: "isbn" }));
    await cluster.run(admin.setRole("pupil", { write: ["answers/{self}"], tables: { write: ["stock/{self}"] } }));
    for (const build of [first, others]) {
      const grant = await cluster.run(admin.grant({ role: "pupil", expiresMs: 3_600_000 }));
      const guest = await addGuest(build, grant);
      const person = guest.status.person!;
      await cluster.run(guest.bucket("answers").put(person, 42));
      await cluster.run(guest.table("stock").put({ isbn: person, left: 1 }));
      for (const n of [1, 2]) {
        expect(await cluster.run(cluster.at(n).bucket("answers").get(person))).toMatchObject({
          value: 42,
          author: person,
        });
        expect((await cluster.run(cluster.stock(n).get({ isbn: person }))).item?.left).toBe(1);
      }
      const denied = { code: "access", reason: "rights" };
      expect(await cluster.failure(guest.bucket("answers").put("other", 0))).toMatchObject(denied);
      expect(await cluster.failure(guest.table("stock").put({ isbn: "other" }))).toMatchObject(denied);

      expect(await cluster.run(admin.revoke({ grant: grant.id }))).toMatchObject({ unconfirmed: [] });
      await cluster.clock.pass(1_000);
      expect(await cluster.failure(guest.bucket("answers").put(person, 0))).toMatchObject({ reason: "revoked" });
    }
    expect(refusals).toEqual([]);
  });

  test("both builds read and update an item that a versioned schema wrote", async () => {
    const { cluster, members, refusals } = await mixedCluster(first, others, others);
    await cluster.run(cluster.at(1).setTable("prices", { partition: "id" }));
    const writer = cluster.at(first === "new" ? 1 : 2).table("prices", {
      schema: z.object({ id: z.string(), version: z.literal(2), price: z.number(), sold: z.number() }),
      upgrade: (old) => ({ ...(old as object), version: 2, price: (old as { price: number }).price * 100 }),
    });
    const item = { id: "tea", version: 2, price: 1_000, sold: 0 } as const;
    await cluster.run(writer.put(item));
    for (const n of members) {
      const updated = await cluster.run(
        cluster
          .at(n)
          .table("prices")
          .update({ id: "tea" }, { add: { sold: 1 } }),
      );
      expect(updated.item).toEqual({ ...item, sold: n });
    }
    expect((await cluster.run(writer.get({ id: "tea" }))).item).toEqual({ ...item, sold: 3 });
    expect(refusals).toEqual([]);
  });

  test("nodes of both builds list again what they have cached, and see every change", async () => {
    const { cluster, addLight, refusals } = await mixedCluster(first, others, others);
    const own = cluster.at(1).bucket<number>("notes");
    const expected = new Map(IDS.map((id) => [`note ${10 + id}`, id]));
    await cluster.run(own.putMany([...expected]));
    const readers = [cluster.at(1), cluster.at(2), await addLight("new"), await addLight("old")];
    for (const visit of [1, 2, 3]) {
      for (const reader of readers) {
        const listed = await cluster.run(reader.bucket<number>("notes").list());
        expect(listed.map(({ key, value }) => [key, value])).toEqual([...expected]);
      }
      await cluster.clock.pass(60_000);
      await cluster.run(Promise.all([own.put(`note ${10 + visit}`, -visit), own.delete(`note ${20 + visit}`)]));
      expected.set(`note ${10 + visit}`, -visit).delete(`note ${20 + visit}`);
    }
    expect(refusals).toEqual([]);
  });
});

test("the release refuses an archive with a table that has had a stream, and restores nothing of it", async () => {
  const here = await mixedCluster("new");
  const create = (TableName: string, more = {}) =>
    here.dynamoDb(1).createTable({
      TableName,
      AttributeDefinitions: [{ AttributeName: "page", AttributeType: "S" }],
      KeySchema: [{ AttributeName: "page", KeyType: "HASH" }],
      BillingMode: "PAY_PER_REQUEST",
      ...more,
    });
  await here.cluster.run(here.cluster.at(1).bucket("notes").put("a", "text"));
  await here.cluster.run(create("plain"));
  await here.cluster.run(
    create("visits", { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } }),
  );
  const archives = [await here.cluster.run(archiveOf(here.cluster.at(1)))];
  const disabling = { TableName: "visits", StreamSpecification: { StreamEnabled: false } };
  await here.cluster.run(here.dynamoDb(1).updateTable(disabling));
  archives.push(await here.cluster.run(archiveOf(here.cluster.at(1))));

  const { cluster, dynamoDb } = await mixedCluster("old");
  for (const archive of archives)
    await expect(cluster.run(cluster.at(1).restore(archive))).rejects.toThrow(
      /table "visits" has invalid settings\. Nothing was restored/,
    );
  expect((await cluster.run(dynamoDb(1).listTables())).TableNames).toEqual([]);
  expect((await cluster.run(cluster.at(1).bucket("notes").get("a"))).value).toBeUndefined();
});

test("names that the release stored in another Unicode spelling stay addressable across an upgrade", async () => {
  const [nfc, nfd] = ["Jos\u00e9", "Jose\u0301"];
  const { cluster, addGuest, restart } = await mixedCluster("old");
  const admin = cluster.at(1);
  await cluster.run(admin.setTable("stock", { partition: "isbn", partitions: "auto" }));
  await cluster.run(cluster.stock(1).put({ isbn: nfd, left: 1 }));
  await cluster.run(admin.setRole("team", { write: ["teams/{scope}/"] }));
  const grant = await cluster.run(admin.grant({ role: "team", scope: [nfd], expiresMs: 3_600_000 }));
  const teams = (await addGuest("new", grant)).bucket("teams");
  await cluster.run(teams.put(`${nfd}/address`, "here"));

  await restart(1, "new");
  await cluster.clock.pass(20_000);
  expect((await cluster.run(teams.get(`${nfc}/address`))).value).toBe("here");
  await cluster.run(cluster.stock(1).update({ isbn: nfc }, { add: { left: 1 } }));
  expect((await cluster.run(cluster.stock(1).scan())).items).toEqual([{ isbn: nfd, left: 2 }]);
});

test("what the release stored under both spellings of a bucket stays readable under each", async () => {
  const spellings = ["Jos\u00e9", "Jose\u0301"];
  const { cluster, restart } = await mixedCluster("old");
  // The recording has no `files`, so the keys of real files are written through its store.
  const source = await testCluster(1);
  onTestFinished(() => source.close());
  for (const [i, name] of spellings.entries()) {
    await files(source.stores[0]!, `files${i}`).put("a", new Blob([String(i)]));
    const codec = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes };
    for (const { key, value } of await source.stores[0]!.bucket(`files${i}`, { codec }).list())
      await cluster.run(cluster.at(1).put(`${name} files/${key}`, value));
    await cluster.run(cluster.at(1).bucket(name).put("a", i));
  }
  await restart(1, "new");
  for (const [i, name] of spellings.entries()) {
    expect((await cluster.run(cluster.at(1).bucket(name).get("a"))).value).toBe(i);
    const own = files(cluster.at(1), `${name} files`, { autoCollect: false });
    expect(await (await cluster.run(own.get("a")))?.text()).toBe(String(i));
    expect(await cluster.run(own.collect({ retainMs: 0, abandonedAfterMs: 0 }))).toMatchObject({ collected: 0 });
    const { version } = await cluster.run(own.put("a", new Blob(["new"])));
    expect(await cluster.run(own.list())).toMatchObject([{ version }]);
    await cluster.run(own.collect({ retainMs: 0 }));
  }
});
