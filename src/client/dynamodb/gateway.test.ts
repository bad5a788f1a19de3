/** The gateway on in-memory clusters: retries, elections, partitions, and what its errors promise. */

import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import type { Store } from "../api.ts";
import { TableCluster } from "../store/tables/testing/table-cluster.ts";
import { Gateway } from "./gateway.ts";
import { SeenWrites } from "./seen-writes.ts";
import { COUNTERS, addOne, countedAdd, keyOf } from "./testing/requests.ts";

const attempt = (id: string, number = 1) => ({
  "amz-sdk-invocation-id": id,
  "amz-sdk-request": `attempt=${number}; max=3`,
});

interface Reply {
  readonly __type?: string;
  readonly message?: string;
  readonly Item?: { readonly n: { readonly N: string } };
}

const replyIn = (body: Uint8Array) => JSON.parse(new TextDecoder().decode(body)) as Reply;
const matching = (text: string | RegExp): unknown => expect.stringMatching(text);

function clientOf(cluster: TableCluster, store: Store, seen?: SeenWrites) {
  const gateway = new Gateway(store, seen);
  return async (action: string, input: object, headers = {}) => {
    const request = { headers: { "x-amz-target": `DynamoDB_20120810.${action}`, ...headers } };
    const { statusCode, body } = await cluster.run(gateway.answer({ ...request, body: JSON.stringify(input) }));
    const { __type, ...members } = replyIn(body);
    return { status: statusCode, ...(__type && { type: __type.split("#")[1] }), ...members };
  };
}

async function counters(...given: Parameters<typeof TableCluster.bare>) {
  const cluster = await TableCluster.bare(...given);
  const at = (n: number, seen?: SeenWrites) => clientOf(cluster, cluster.at(n), seen);
  expect(await at(1)("CreateTable", COUNTERS)).toMatchObject({ status: 200 });
  await cluster.clock.pass(5_000);
  const { leader, seats } = cluster.votes(1);
  const count = async (id: string, n = 1) =>
    Number((await at(n)("GetItem", { ...keyOf(id), ConsistentRead: true })).Item?.n.N ?? 0);
  return { cluster, at, count, leader, follower: seats.find((n) => n !== leader)! };
}

test("the attempts of a call apply it once and get the same reply, also through another gateway", async () => {
  const { at, count } = await counters(2);
  const call = at(1);
  const first = await call("UpdateItem", countedAdd("a"), attempt("x"));
  expect(first).toEqual({ status: 200, Attributes: { n: { N: "1" } } });
  await call("UpdateItem", countedAdd("a"), attempt("y"));
  for (const again of [call, at(2)]) expect(await again("UpdateItem", countedAdd("a"), attempt("x", 2))).toEqual(first);
  await call("UpdateItem", countedAdd("b"), attempt("x"));
  for (let i = 0; i < 2; i++) await call("UpdateItem", addOne("c"));
  expect([await count("a"), await count("b"), await count("c")]).toEqual([2, 1, 2]);
});

test("a write waits through an election, and a read until its node is connected again", async () => {
  const { cluster, at, count, leader, follower } = await counters(3);
  cluster.cutOff(leader);
  expect(await at(follower)("UpdateItem", countedAdd("a"))).toEqual({ status: 200, Attributes: { n: { N: "1" } } });
  expect(cluster.votes(follower).leader).not.toBe(leader);
  await cluster.clock.pass(15_000);
  cluster.clock.after(3_000, () => cluster.hub.heal());
  expect(await count("a", leader)).toBe(1);
});

test("without a majority, an error says whether the write may take effect, and invites only safe retries", async () => {
  const { cluster, at, count, leader, follower } = await counters(3);
  const call = at(leader);
  cluster.cutOff(leader);
  const inDoubt = matching("may still take effect");
  const transaction = { TransactItems: [{ Update: addOne("c") }], ClientRequestToken: "token" };
  expect(
    await Promise.all([
      call("UpdateItem", addOne("a"), attempt("x")),
      call("UpdateItem", addOne("b")),
      call("TransactWriteItems", transaction),
    ]),
  ).toEqual([
    { status: 500, type: "InternalServerError", message: inDoubt },
    { status: 400, type: "OutcomeUnknownException", message: inDoubt },
    { status: 500, type: "InternalServerError", message: inDoubt },
  ]);
  await cluster.clock.pass(15_000);
  expect(await call("UpdateItem", addOne("a"), attempt("x", 2))).toMatchObject({ status: 500, message: inDoubt });
  const message = matching(/need 2 of 3 votes.* Nothing was changed/);
  const unavailable = { status: 503, type: "ServiceUnavailable", message };
  for (const number of [1, 2]) expect(await call("UpdateItem", addOne("d"), attempt("y", number))).toEqual(unavailable);
  expect(await call("GetItem", { ...keyOf("a"), ConsistentRead: true })).toEqual(unavailable);
  const batch = { RequestItems: { counters: { Keys: [keyOf("a").Key], ConsistentRead: true } } };
  expect(await call("BatchGetItem", batch)).toEqual(unavailable);
  expect(await call("GetItem", keyOf("a"))).toEqual({ status: 200 });
  expect(await call("ListTables", {})).toEqual({ status: 200, TableNames: ["counters"] });

  cluster.hub.heal();
  await cluster.clock.pass(30_000);
  expect(await call("UpdateItem", addOne("a"), attempt("x", 3))).toEqual({ status: 200 });
  expect([await count("a", follower), await count("d", follower)]).toEqual([1, 0]);
});

test("an eventual read sees the gateway's own write, and a new gateway sees earlier writes", async () => {
  const { cluster, follower } = await counters(3);
  const gateway = new Gateway(cluster.at(follower));
  const send = async (to: Gateway, action: string, input: object) => {
    const headers = { "x-amz-target": `DynamoDB_20120810.${action}` };
    return replyIn((await to.answer({ headers, body: JSON.stringify(input) })).body);
  };
  // No time passes between these calls, so the follower has not yet heard that the write is committed.
  const readAfterWrite = async (reader: Gateway) => {
    await send(gateway, "UpdateItem", addOne("a"));
    return (await send(reader, "GetItem", keyOf("a"))).Item?.n.N;
  };
  expect(await cluster.run(readAfterWrite(gateway))).toBe("1");
  expect(await cluster.run(readAfterWrite(gateway))).toBe("2");
  expect(await cluster.run(readAfterWrite(new Gateway(cluster.at(follower))))).toBe("3");
});

test("a retry whose outcome is forgotten is not applied again, and a new write still is", async () => {
  const { at, count } = await counters(1, () => ({ tableOperationsMax: 4 }));
  const seen = new SeenWrites();
  const call = at(1, seen);
  await call("UpdateItem", addOne("a"), attempt("x"));
  for (let i = 0; i < 8; i++) await call("UpdateItem", addOne("b"));
  expect(await call("UpdateItem", addOne("a"), attempt("x", 2))).toEqual({ status: 200 });
  // This gateway lacks the reply, as after a restart.
  const restarted = at(1, seen);
  const unknown = { status: 400, type: "OutcomeUnknownException" };
  expect(await restarted("UpdateItem", addOne("a"), attempt("x", 2))).toMatchObject(unknown);
  expect(await restarted("UpdateItem", addOne("c"), attempt("never-arrived", 2))).toEqual({ status: 200 });
  const crashed = at(1, Object.defineProperty(new SeenWrites(), "lostSince", { value: 0 }));
  expect(await crashed("UpdateItem", addOne("a"), attempt("x", 3))).toMatchObject(unknown);
  expect(await crashed("UpdateItem", addOne("c"), attempt("new"))).toEqual({ status: 200 });
  expect([await count("a"), await count("c")]).toEqual([1, 2]);
});

test("a reply that has left the log comes from the gateway's memory, and is otherwise not made up", async () => {
  const { at, count } = await counters(1);
  const call = at(1);
  const refused = { ...addOne("a"), ConditionExpression: "attribute_not_exists(id)" };
  const first = await call("UpdateItem", countedAdd("a"), attempt("x"));
  await call("UpdateItem", addOne("a"), attempt("y"));
  await call("UpdateItem", refused, attempt("z"));
  const Item = { id: { S: "large" }, text: { S: "x".repeat(400_000) } };
  for (let i = 0; i < 12; i++) await call("PutItem", { TableName: "counters", Item });
  expect(await call("UpdateItem", countedAdd("a"), attempt("x", 2))).toEqual(first);
  const other = at(1);
  const lost = (text: string) => ({ status: 400, type: "ReplyLostException", message: matching(text) });
  expect(await other("UpdateItem", countedAdd("a"), attempt("x", 2))).toEqual(lost("was applied"));
  expect(await other("UpdateItem", addOne("a"), attempt("y", 2))).toEqual({ status: 200 });
  expect(await other("UpdateItem", refused, attempt("z", 2))).toEqual(lost("was refused"));
  expect(await count("a")).toBe(2);
});

test("guests and closed stores are refused by name", async () => {
  const { cluster, at } = await counters(1);
  const owner = cluster.at(1);
  await cluster.run(owner.setRole("reader", { tables: { read: ["counters"] } }));
  const guest = await cluster.guest(9, await cluster.run(owner.grant({ role: "reader", expiresMs: 60_000 })));
  expect(await clientOf(cluster, guest)("ListTables", {})).toMatchObject({ type: "AccessDeniedException" });
  await cluster.run(owner.close());
  const message = matching(/closed.* Nothing was changed/);
  expect(await at(1)("UpdateItem", addOne("a"))).toEqual({ status: 503, type: "ServiceUnavailable", message });
});

test("every response has a checksum and an id of its own, also for a malformed request", async () => {
  const { cluster } = await counters(1);
  const gateway = new Gateway(cluster.at(1));
  const ids = new Set();
  for (const [target, body, status, text] of [
    ["DynamoDB_20120810.ListTables", "{}", 200, "counters"],
    ["DynamoDB_20120810.DescribeEndpoints", "{}", 200, '"Address":"example.org"'],
    ["DynamoDB_20120810.GetItem", "[", 400, "SerializationException"],
    ["DynamoDB_20120810.PutItem", Uint8Array.of(0xff), 400, "not valid UTF-8"],
    ["DynamoDB_20120810.PutItem", '"'.repeat(8 * 1_048_576), 413, "RequestEntityTooLarge"],
    ["DynamoDB_20120810.Misspelt", "{}", 400, "UnknownOperationException"],
    ["DynamoDBStreams_20120810.ListTables", "{}", 400, "Unknown operation"],
    [undefined, "{}", 400, "X-Amz-Target"],
  ] as const) {
    const headers = { "x-amz-target": target, host: "example.org" };
    const response = await cluster.run(gateway.answer({ headers, body }));
    expect([response.statusCode, new TextDecoder().decode(response.body)]).toEqual([
      status,
      expect.stringContaining(text),
    ]);
    expect(response.headers["x-amz-crc32"]).toBe(String(crc32(response.body)));
    ids.add(response.headers["x-amzn-requestid"]);
  }
  expect(ids.size).toBe(8);
});
