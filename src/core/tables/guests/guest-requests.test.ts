/** Tests whole members against table messages that are built directly, so that no check of a guest's store applies. */

import { expect, test } from "vitest";
import { guestId, operationPrefix } from "../../dynamo/protocol/person.ts";
import type { Role } from "../../extensions/access/role.ts";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { Message } from "../../dynamo/protocol/message.ts";
import { type Bench, cluster } from "../../testing/node-bench.ts";
import { eraAfter } from "../raft/era.ts";
import { type MessageOf, parseMessage } from "../group-message.ts";
import type { Item, ItemWrite, TableRequest, TableResult } from "../table-request.ts";

const ADA = "a".repeat(20);
const ROLE: Role = { tables: { read: ["books"], write: ["orders/{self}"] } };
let serial = 0;
const operationOf = (prefix: string) => prefix + String(++serial).padStart(32 - prefix.length, "0");
const put = (item: Item, table = "orders"): ItemWrite => ({ table, kind: "put", item });
const write = (...writes: ItemWrite[]) =>
  ({ kind: "write", writes, operation: operationOf(operationPrefix(ADA)) }) as const;
const get = (...keys: Item[]) =>
  ({ kind: "get", keys: keys.map((key) => ({ table: "orders", key })), isEventual: false }) as const;
const query = (partition: string, table = "orders") =>
  ({ kind: "query", table, partition, isReverse: false, limit: 9, isEventual: false }) as const;
const [MINE, BOBS] = [
  { buyer: ADA, n: 1 },
  { buyer: "bob", n: 1 },
];

function brief(result: TableResult | undefined) {
  if (result?.outcome !== "failed") return result?.outcome;
  return result.failure.code === "denied" ? result.failure.denial.why : result.failure.code;
}

function guestAt(bench: Bench, member: NodeId) {
  const node = guestId(ADA, String(++serial).padStart(4, "0"));
  bench.inboxes.set(node, []);
  const received = () =>
    bench.inboxes.get(node)!.flatMap((event) => (event.kind === "message-received" ? [event.message] : []));
  const deliver = (message: Message) => {
    const epoch = received().findLast((each) => each.kind === "ping")?.epoch ?? 0;
    bench.deliver(member, { kind: "message-received", from: node, epoch, message });
  };
  const guest = { person: ADA, role: "buyer", scopes: [], grant: "f".repeat(20), personalGrant: undefined };
  bench.deliver(member, { kind: "peer-connected", peer: node, guest });
  deliver({ kind: "ping", sequence: 1, epoch: 1 });
  const send = (body: object) => {
    const text = JSON.stringify({ group: 0, era: "", term: 0, incarnation: 0, ...body });
    expect(parseMessage(text)).toBeDefined();
    deliver({ kind: "table-message", topic: "request", text });
  };
  const replies = () =>
    received().flatMap((each) => (each.kind === "table-message" ? [JSON.parse(each.text) as MessageOf<"reply">] : []));
  const ask = (asked: TableRequest, request = ++serial) => {
    send({ type: "request", request, ask: asked, ttlMs: 5_000, hops: 1 });
    return replies().findLast((reply) => reply.request === request)?.result;
  };
  return { send, ask, replies };
}

function shop(size = 1, role = ROLE) {
  const { bench, ids } = cluster(size);
  const asMember = (request: TableRequest) =>
    bench.deliver(ids[0]!, { kind: "client-table", request: 1e6 + ++serial, ask: request, timeoutMs: 9_000 });
  bench.changeAccess(ids[0]!, { kind: "set-role", name: "buyer", role });
  const settings = { partition: "buyer", sort: "n", indexes: { seller: { partition: "seller" } } };
  for (const table of ["orders", "books", "wages"])
    asMember({ kind: "define", table, settings, operation: operationOf("") });
  bench.run(10_000);
  const bobs = { ...write(put({ ...BOBS, seller: ADA, card: "private" })), operation: operationOf("") };
  asMember(bobs);
  bench.run(100);
  const viewOf = (node = ids[0]!) => bench.nodes.get(node)!.tables!.group!.view!;
  const withRole = (name: string) => ids.find((node) => viewOf(node).role === name)!;
  return { bench, ids, asMember, bobs, viewOf, withRole, guest: guestAt(bench, ids[0]!) };
}

test("each item's real partition key is checked at a leader, a follower and a member without a replica", () => {
  const { bench, withRole, viewOf } = shop(6);
  const decoy = { ...BOBS, seller: ADA };
  for (const role of ["leading", "following", "away"]) {
    const guest = guestAt(bench, withRole(role));
    const check = { ...put(BOBS, "books"), kind: "check" } as const;
    const allowed = [write(put(MINE), check), get(MINE), query(ADA), query("bob", "books")];
    expect(allowed.map((request) => brief(guest.ask(request)))).toEqual(["written", "read", "read", "read"]);
    const { lastIndex } = viewOf(withRole("leading"));
    const refused: TableRequest[] = [
      write(put(decoy)),
      write(put(MINE), put(decoy)),
      write(put(MINE), put(MINE, "books")),
      write(put(MINE), { ...put(BOBS), kind: "check", condition: "absent" }),
      write(check),
      write(put({ buyer: `${ADA}/x`, n: 1 })),
      { ...write(put(BOBS)), guards: [null] },
      get(MINE, decoy),
      { ...get(decoy), isEventual: true, guards: [["buyer"]] },
      query("bob"),
      { ...write(put(MINE), put(decoy)), kind: "batch", guards: [null, null] },
      { ...query(ADA), index: "seller", isConfined: false },
      { ...query(ADA), index: "seller", isEventual: true },
      { kind: "scan", table: "orders", limit: 9, isEventual: false },
      { kind: "changes", table: "orders" },
      write(put(MINE, "wages")),
      write(put(MINE, "missing")),
    ];
    expect(refused.map((request) => brief(guest.ask(request)))).toEqual(refused.map(() => "rights"));
    expect(viewOf(withRole("leading")).lastIndex).toBe(lastIndex);
    expect(JSON.stringify(guest.replies())).not.toContain("private");
  }
});

test("neither a cursor, a malformed key nor an update leads out of the partition", () => {
  const { guest } = shop();
  for (const isReverse of [false, true])
    for (const after of ["n", "s\uffff", "s\0"])
      expect(guest.ask({ ...query(ADA), after, isReverse })).toMatchObject({ items: [] });
  const move = { ...put(MINE), kind: "update", change: { set: { buyer: "bob" } } } as const;
  for (const request of [write(move), write(put({ buyer: [ADA], n: 1 })), get({ n: 1 })])
    expect(brief(guest.ask(request))).toBe("invalid");
});

test("another caller's operation id is refused in the same way whether or not it has been used", () => {
  const { guest, bobs } = shop();
  for (const operation of [bobs.operation, operationOf("b")])
    for (const kind of ["write", "batch"] as const)
      expect(brief(guest.ask({ ...write(put(MINE)), kind, operation }))).toBe("claim");
});

test("even with every table, a guest's administrative requests and Raft messages change nothing", () => {
  const { guest, ids, viewOf } = shop(1, { tables: { write: ["/"] } });
  const before = viewOf();
  const plan = { ...before, isNeeded: true, source: ids[0]!, lastWallMs: 0, isLastLeader: true };
  const asks: TableRequest[] = [
    { kind: "define", table: "mine", settings: { partition: "id" }, operation: write().operation },
    { kind: "drop", table: "orders", operation: write().operation },
    { kind: "tables", isEventual: false },
    { kind: "left-behind" },
    { kind: "hand-in", items: [] },
    { kind: "set-votes", rule: "servers" },
    { kind: "resign" },
    { kind: "plan-recovery" },
    { kind: "recover", plan },
    write(),
  ];
  expect(asks.map((request) => brief(guest.ask(request)))).toEqual(asks.map(() => "members-only"));
  for (const era of [before.era, eraAfter(before.era, 0, ids[0]!, 0)])
    for (const body of [
      { type: "vote", last: { index: 99, term: 99 }, isTrial: false, insists: true },
      { type: "news", leads: true, isHolding: true, seats: { now: [], index: 99 } },
      { type: "stand" },
      { type: "survey", request: 1 },
      { type: "request", request: ++serial, ask: get(MINE), ttlMs: 1e300, hops: 0 },
    ])
      guest.send({ ...body, era, term: 99, incarnation: 99, isSuspended: true });
  expect(viewOf()).toEqual(before);
  expect(guest.replies()).toHaveLength(asks.length + 2);
});

test("a guest's request does not bootstrap the group", () => {
  const { bench, ids } = cluster(2);
  bench.changeAccess(ids[0]!, { kind: "set-role", name: "buyer", role: ROLE });
  expect(guestAt(bench, ids[0]!).ask(get(MINE))).toMatchObject({ failure: { code: "no-majority", hasTables: false } });
  bench.run(5_000);
  expect(ids.map((node) => bench.nodes.get(node)!.tables!.group)).toEqual([undefined, undefined]);
});

test.each<[string, Role, number]>([
  ["withheld if its partition key is no longer allowed", { tables: { write: ["orders/bob"] } }, 0],
  ["sent if the new role still allows it", { tables: { write: ["orders"] } }, 1],
])("a reply that is pending when the role changes is %s", (_, role, count) => {
  const { bench, ids, withRole, viewOf } = shop(3);
  const leader = withRole("leading");
  const guest = guestAt(bench, leader);
  const { committed } = viewOf(leader);
  for (const node of ids) bench.cut.add(`${leader} ${node}`);
  expect(guest.ask(write(put(MINE)))).toBeUndefined();
  bench.deliver(leader, { kind: "change-access", request: 2e6, change: { kind: "set-role", name: "buyer", role } });
  bench.cut.clear();
  bench.run(500);
  expect([viewOf(leader).committed, guest.replies().length]).toEqual([committed + 1, count]);
});

test("size and rate limits are answered, and a duplicate of a refused write is not applied later", () => {
  const { bench, guest, viewOf } = shop(1, { ...ROLE, limits: { valueBytes: 500, requestsPerSecond: 1 } });
  const asks = [500, 5_000, 1, 1, 1].map((length) => write(put({ ...MINE, note: "x".repeat(length) })));
  expect(asks.map((request) => brief(guest.ask(request)))).toEqual([
    "value-bytes",
    "value-bytes",
    "written",
    "written",
    "overloaded",
  ]);
  const { lastIndex } = viewOf();
  bench.run(1_100);
  guest.ask(asks[4]!, serial);
  expect(viewOf().lastIndex).toBe(lastIndex);
});

test("a person's long polls are limited, do not block its writes, and free their places when they end", () => {
  const { guest, asMember } = shop(1, { ...ROLE, limits: { requestsPerSecond: 1_000 } });
  const { cursor: since } = guest.ask({ kind: "changes", table: "books" }) as { cursor: string };
  const poll = () => brief(guest.ask({ kind: "changes", table: "books", since }));
  expect(Array.from({ length: 257 }, poll).indexOf("overloaded")).toBe(256);
  expect(brief(guest.ask(write(put(MINE))))).toBe("written");
  asMember(write(put(BOBS, "books")));
  expect(poll()).toBe("changes");
});
