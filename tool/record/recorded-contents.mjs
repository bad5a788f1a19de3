/**
 * The data that the recording tools write through an older build's public API.
 * `src/client/testing/recorded-contents.ts` verifies it.
 */

import { setTimeout as pause } from "node:timers/promises";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBStreams } from "@aws-sdk/client-dynamodb-streams";

/** Writes siblings, a tombstone, a key that is not Unicode-normalized, and a bucket with settings. */
export async function writeBuckets(store) {
  const notes = store.bucket("notes");
  const put = (key, text) => store.put(`notes/${key}`, new TextEncoder().encode(JSON.stringify(text)));
  await store.setBucket("sessions", { policy: "last-write-wins" });
  await put("cafe\u0301", "open");
  await put("both", "tea");
  await put("both", "coffee");
  await notes.put("gone", "soon");
  await notes.delete("gone");
}

/**
 * Writes ordinary items, and items that a later build may refuse to write but must still read. Returns a cursor from
 * before the last transaction.
 */
export async function writeTables(store) {
  await store.setTable("stock", { partition: "isbn" });
  await store.setTable("seats", { partition: "show", sort: "seat", sortType: "mixed", expires: "until" });
  const [stock, seats] = [store.table("stock"), store.table("seats")];
  await stock.put({ isbn: "emma", left: 3, size: { pages: 474 } });
  await stock.put({ isbn: "deleted" });
  await stock.put({ isbn: "dotted", "hold.by": "literal", hold: { by: "nested" } });
  await stock.put({ isbn: "inexact", left: 100 - 88.3 });
  await stock.update({ isbn: "emma" }, { add: { left: -1 } }, { operation: "1".repeat(32) });
  await stock.put({ isbn: "emma" }, { if: "absent", operation: "2".repeat(32) });
  await seats.put({ show: "mixed", seat: 12, by: "number" });
  await seats.put({ show: "mixed", seat: "12", by: "text" });
  const { cursor } = await stock.query("emma");
  await store.transact([
    { table: stock, delete: { isbn: "deleted" } },
    { table: seats, put: { show: "hamlet", seat: "A1", by: "ada", until: Date.UTC(2200, 0) } },
  ]);
  return cursor;
}

/**
 * Writes a table with an index, a table of the DynamoDB API, and a partitioned table that splits and then takes a
 * transaction across its partitions. `dynamodbConfig` is that of the older build.
 */
export async function writeTableKinds(store, dynamodbConfig) {
  const indexes = { byAuthor: { partition: "author", sort: "year" } };
  await store.setTable("books", { partition: "title", partitionType: "string", indexes });
  await store.table("books").put({ title: "Persuasion", author: "Austen", year: 1817 });
  await store.table("books").put({ title: "Emma", author: "Austen", year: 1815 });
  await store.table("books").put({ title: "Beowulf" });

  const db = new DynamoDB(dynamodbConfig(store));
  const keyOf = (AttributeName) => [{ AttributeName, KeyType: "HASH" }];
  await db.createTable({
    TableName: "loans",
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [
      { AttributeName: "id", AttributeType: "N" },
      { AttributeName: "reader", AttributeType: "S" },
    ],
    KeySchema: keyOf("id"),
    GlobalSecondaryIndexes: [
      { IndexName: "byReader", KeySchema: keyOf("reader"), Projection: { ProjectionType: "ALL" } },
    ],
  });
  const Item = {
    id: { N: "12345678901234567890123456789012345678" },
    reader: { S: "ada" },
    fee: { N: "0.1" },
    stamp: { B: Uint8Array.of(0, 255) },
    tags: { SS: ["rare"] },
    notes: { L: [{ NULL: true }, { M: { late: { BOOL: false } } }] },
  };
  await db.putItem({ TableName: "loans", Item });

  const partitions = { splitAtBytes: 4_096, max: 2 };
  await store.setTable("accounts", { partition: "id", partitionType: "number", partitions });
  const table = store.table("accounts");
  const ids = Array.from({ length: 12 }, (_, id) => id);
  await store.batch(ids.map((id) => ({ table, put: { id, cents: 99, note: "x".repeat(300) } })));
  await until(() => store.status.tables.partitions.length >= 2);
  const credits = ids.map((id) => ({ table, update: { id }, change: { add: { cents: 1 }, remove: ["note"] } }));
  await store.transact(credits);
}

/** Defines a role and returns four of its grants: a valid one, and one for each kind of revocation. */
export async function writeAccess(store) {
  await store.setRole("reader", { read: ["notes/"], write: ["answers/{self}"], tables: { read: ["books"] } });
  const issue = (more) => store.grant({ role: "reader", expiresMs: 86_400_000, ...more });
  const [valid, link, user, closed] = [
    await issue({ user: "ada" }),
    await issue(),
    await issue({ user: "eve" }),
    await issue(),
  ];
  await store.revoke({ grant: link.id });
  await store.revoke({ user: "eve" });
  await store.revoke({ grant: closed.id, keepGuests: true });
  return { valid: valid.grant, revokedLink: link.grant, revokedUser: user.grant, closedLink: closed.grant };
}

/** Writes three states of a table with history, and drops it. Returns a moment in each state. Needs a server. */
export async function writeHistory(store) {
  await store.setTable("grades", { partition: "pupil", history: { keepMs: 7 * 86_400_000 } });
  const grades = store.table("grades");
  const moments = [];
  for (const write of [
    () => grades.put({ pupil: "ada", grade: 2 }),
    () => store.batch(["ada", "bob"].map((pupil) => ({ table: grades, put: { pupil, grade: 1 } }))),
    () => grades.delete({ pupil: "ada" }),
  ]) {
    await write();
    // The server appends to the history once a second.
    await pause(1_500);
    moments.push(Date.now() - 500);
  }
  await store.dropTable("grades");
  return moments;
}

/** Deletes a key and makes the cluster forget it. Needs a server, and drops all other tombstones too. */
export async function writeForgotten(store) {
  await store.bucket("purged").put("kept", "from before the purge");
  await store.bucket("purged").put("forgotten", "soon");
  await store.bucket("purged").delete("forgotten");
  await store.purge();
}

/** Writes three records to a stream. Returns the position of a consumer that has read the first one. */
export async function writeStream(store, dynamodbConfig) {
  const [db, streams] = [new DynamoDB(dynamodbConfig(store)), new DynamoDBStreams(dynamodbConfig(store))];
  const [TableName, Key] = ["orders", { id: { S: "first" } }];
  const { TableDescription } = await db.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" },
  });
  for (const S of ["open", "paid"]) await db.putItem({ TableName, Item: { ...Key, state: { S } } });
  await db.deleteItem({ TableName, Key });
  const StreamArn = TableDescription.LatestStreamArn;
  const [{ ShardId }] = (await streams.describeStream({ StreamArn })).StreamDescription.Shards;
  const { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" });
  const { Records, NextShardIterator } = await streams.getRecords({ ShardIterator, Limit: 1 });
  return { StreamArn, ShardId, SequenceNumber: Records[0].dynamodb.SequenceNumber, NextShardIterator };
}

/**
 * Gives a user one scope, removes another, ends the user's first session, and fills over half of the user's quota.
 * `openStore` is the older build's for Node. Returns the grants of both sessions, and the stored bytes.
 */
export async function writeUser({ store, invite: { cluster, seeds } }, openStore) {
  await store.setRole("tenant", { write: ["expenses/{scope}/"], limits: { storedBytes: 10_000 } });
  const issue = async () => (await store.grant({ role: "tenant", user: "bob", expiresMs: 86_400_000 })).grant;
  await store.addScopes("bob", ["flat", "trip"]);
  await store.removeScopes("bob", ["trip"]);
  const endedGrant = await issue();
  await store.endSessions("bob");
  const grant = await issue();
  const guest = await openStore({ cluster, seeds, grant });
  await guest.bucket("expenses").put("flat/rent", "x".repeat(6_000));
  await guest.close();
  return { grant, endedGrant, storedBytes: (await store.usage({ user: "bob" })).bytes };
}

/** Erases a user who had a scope, a private key and a part in a shared key. Returns the user's grant. */
export async function writeErasedUser({ store, invite: { cluster, seeds } }, openStore) {
  await store.setRole("author", { write: ["drafts/{self}", "drafts/shared"] });
  await store.addScopes("dan", ["flat"]);
  const { grant } = await store.grant({ role: "author", user: "dan", expiresMs: 86_400_000 });
  await store.bucket("drafts").put("shared", "begun");
  const guest = await openStore({ cluster, seeds, grant });
  await guest.ready();
  await guest.bucket("drafts").put(guest.status.person, "private");
  await guest.bucket("drafts").update("shared", (text) => `${text} and continued`);
  await guest.close();
  const { complete, deleted } = await store.eraseUser({ user: "dan" });
  if (!complete || deleted.length !== 1) throw new Error(`The erasure has deleted ${JSON.stringify(deleted)}.`);
  return grant;
}

/**
 * Returns a server's `reactions`, and a function that leaves them with a handled key, and with a pending put, edit and
 * delete. That function returns the ids of the pending changes. `reaction` is that of the older build.
 */
export function recordedReactions(reaction) {
  const ids = {};
  let handled = 0;
  const run = ({ key, value, id }) => {
    if (value === "packed") return handled++;
    ids[key] = id;
    throw new Error("This failure is intended, and keeps the change pending.");
  };
  async function writeChanges(store) {
    const parcels = store.bucket("parcels");
    for (const key of ["handled", "edited", "deleted"]) await parcels.put(key, "packed");
    await until(() => handled === 3);
    for (const key of ["added", "edited"]) await parcels.put(key, "sent");
    await parcels.delete("deleted");
    await until(() => Object.keys(ids).length === 3);
    return ids;
  }
  return { reactions: { mail: reaction({ bucket: "parcels", run }) }, writeChanges };
}

async function until(holds) {
  while (!holds()) await pause(100);
}
