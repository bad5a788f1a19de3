/** Which members the partition reader queries, in what order, and how it reports those that do not reply. */

import { expect, test } from "vitest";
import { PartitionReader } from "./partition-reader.ts";
import { type DvvSet, EMPTY, update } from "../../dynamo/replica/dvvset.ts";
import type { Gathered, Gathering } from "./partition-read.ts";
import type { Actor, Key, NodeId, OperationId } from "../../dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { ArchivePage, ArchiveRequest } from "../../dynamo/protocol/message.ts";
import { Ring } from "../../dynamo/ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";

const SHAPE = { nodes: 4, n: 3, r: 2, w: 2, holds: (node: number) => node <= 3 };
const [A, B, C, D] = [1, 2, 3, 4].map(nodeNamed) as [NodeId, NodeId, NodeId, NodeId];
const WANTED: Gathering = {
  partition: 0,
  stores: ["hints", "records"],
  prefix: "",
  moment: 0,
  w: undefined,
  timeoutMs: 10_000,
};
const key = (n: number) => `carts/${n}` as Key;
const record = (n: number): { key: Key; set: DvvSet } => ({
  key: key(n),
  set: update(EMPTY, [], "a".repeat(48) as Actor, {
    operation: n.toString(16).padStart(32, "0") as OperationId,
    at: n,
    value: null,
    checksum: 0,
  }).set,
});

class Fixture {
  readonly env = new StubEnvironment(A, viewOf(SHAPE));
  readonly given: Gathered[] = [];
  /** Outstanding requests. */
  open: { readonly to: NodeId; readonly asked: ArchiveRequest }[] = [];
  readonly #own: ArchiveRequest[] = [];
  readonly gather = new PartitionReader(
    this.env,
    { onRequest: (_, asked) => this.#own.push(asked) },
    { gathered: (_, what) => this.given.push(what) },
  );

  constructor(wanted: Partial<Gathering> = {}, ring = this.env.ring) {
    this.env.ring = ring;
    this.gather.start(7, { ...WANTED, ...wanted });
    this.look();
  }

  /** Collects new requests; `1 hints` stands for the hints of node 1. */
  look(): string[] {
    const sent = this.env.takeSent().map(({ to, message }) => ({ to, asked: message as ArchiveRequest }));
    this.open.push(...this.#own.splice(0).map((asked) => ({ to: A, asked })), ...sent);
    return this.open.map(({ to, asked }) => `${Number.parseInt(to, 16)} ${asked.store}`).sort();
  }

  answer(from: NodeId, page: Partial<ArchivePage> = {}): ArchiveRequest {
    this.look();
    const found = this.open.find(({ to }) => to === from)!;
    this.open = this.open.filter((each) => each !== found);
    const { request, ring } = found.asked;
    this.gather.onPage(from, {
      kind: "archive-page",
      request,
      ring,
      outcome: "page",
      counted: [],
      records: [],
      damaged: 0,
      next: undefined,
      coveredFrom: 0,
      ...page,
    });
    return found.asked;
  }

  pass(ms: number): void {
    for (const _ of this.env.pass(ms)) this.gather.onTimer();
    this.look();
  }
}

test("the reader gets all hints, then one quorum member's records, then the others' differences", () => {
  const f = new Fixture();
  expect(f.look()).toEqual(["1 hints", "2 hints", "3 hints", "4 hints"]);
  for (const node of [A, B, C]) f.answer(node);
  expect(f.look()).toEqual(["4 hints"]);
  f.answer(D, { records: [record(1)] });
  // After delivering a page, the reader sends no requests until the caller asks for more.
  expect(f.given).toEqual([{ outcome: "page", records: [record(1)] }]);
  expect(f.look()).toEqual([]);
  f.gather.more(7);
  expect(f.look()).toEqual(["1 records"]);
  f.answer(A, { records: [record(2), record(3)], next: "00000003carts/3" });
  expect(f.look()).toEqual(["2 records", "3 records"]);
  const { after, through, known } = f.answer(B);
  expect({ after, through, known }).toEqual({
    after: "",
    through: "00000003carts/3",
    known: [record(2), record(3)].map(({ key: name, set }) => ({ key: name, digest: recordDigest(name, set) })),
  });
  f.answer(C, { records: [record(4)] });
  expect(f.given.at(-1)).toEqual({ outcome: "page", records: [record(2), record(3), record(4)] });
  f.gather.more(7);
  expect(f.look()).toEqual(["1 records"]);
  expect(f.answer(A).after).toBe("00000003carts/3");
  f.answer(B);
  f.answer(C);
  expect(f.given.at(-1)).toMatchObject({
    outcome: "done",
    part: { members: [A, B, C, D], unread: [], coversW: 1, attempts: 1 },
  });
  expect(f.gather.size).toBe(0);
});

test("with w or more unreachable members the reader retries, and reports them at the deadline", () => {
  const f = new Fixture();
  f.env.down.add(D);
  f.gather.onPeerDown(D);
  for (const node of [A, B, C]) f.answer(node);
  for (const node of [A, B, C]) f.answer(node);
  expect(f.given.at(-1)).toMatchObject({ outcome: "done", part: { unread: [D], coversW: 2 } });

  const g = new Fixture();
  for (const node of [C, D]) {
    g.env.down.add(node);
    g.gather.onPeerDown(node);
  }
  g.open = g.open.filter(({ to }) => to === A || to === B);
  for (const node of [A, B]) g.answer(node);
  expect(g.look()).toEqual([]);
  g.pass(1_000);
  expect(g.look()).toEqual(["1 hints", "2 hints"]);
  g.pass(12_000);
  for (let i = 0; i < 8; i++) {
    g.pass(500);
    for (const node of [A, B]) if (g.look().some((asked) => asked.startsWith(String(Number(node))))) g.answer(node);
  }
  for (const { what } of [...g.env.notes]) expect(what).toBe("gather-began");
  expect(g.given.at(-1)).toMatchObject({ outcome: "done", part: { unread: [C, D], coversW: 3 } });
});

test("if only one quorum member is read, only writes whose quorum must include it are guaranteed", () => {
  // Only three of the five intended replicas are known. Others may have joined since, and a single reply says nothing
  // about them.
  const old = new Ring(viewOf({ ...SHAPE, nodes: 3, n: 5, r: 3, w: 3 }));
  const f = new Fixture({ timeoutMs: 2_000 }, old);
  for (const node of [B, C]) f.env.down.add(node);
  for (let i = 0; i < 100 && f.given.length === 0; i++) {
    while (f.open.some(({ to }) => to === A)) f.answer(A);
    f.pass(100);
  }
  expect(f.given.at(-1)).toMatchObject({ outcome: "done", part: { unread: [B, C], coversW: 5 } });
});

test("a member that refuses is retried, then replaced as the lead", () => {
  const f = new Fixture();
  for (const node of [A, B, C, D]) f.answer(node);
  for (let i = 0; i < 3; i++) {
    f.answer(A, { outcome: "refused" });
    if (i === 2) break;
    expect(f.look()).toEqual([]);
    f.pass(1_000);
    expect(f.look()).toEqual(["1 records"]);
  }
  expect(f.look()).toEqual(["2 records"]);
  f.answer(B, { records: [record(1)] });
  expect(f.look()).toEqual(["3 records"]);
  f.answer(C);
  f.gather.more(7);
  expect(f.given.at(-1)).toMatchObject({ outcome: "done", part: { unread: [A], coversW: 2 } });
});

test("a member with a corrupt record counts as incompletely read", () => {
  const f = new Fixture({ w: 1, timeoutMs: 0 });
  for (const node of [A, B, C, D]) f.answer(node, node === D ? { damaged: 1 } : {});
  for (const node of [A, B, C]) f.answer(node);
  expect(f.given.at(-1)).toMatchObject({ outcome: "done", part: { unread: [D], coversW: 2 } });
});

test("the reader restarts when its own ring or a reply shows that the quorum members changed", () => {
  const f = new Fixture();
  for (const node of [A, B, C, D]) f.answer(node);
  f.env.ring = new Ring(viewOf({ ...SHAPE, nodes: 5, version: 2 }));
  f.gather.onRing();
  for (const node of [A]) f.answer(node);
  f.pass(1_000);
  expect(f.look()).toEqual(["1 hints", "2 hints", "3 hints", "4 hints", "5 hints"]);

  const g = new Fixture();
  g.answer(B, { counted: [A, B, C, D] });
  for (const node of [A, C, D]) g.answer(node);
  expect(g.look()).toEqual([]);
  g.pass(1_000);
  expect(g.look()).toEqual(["1 hints", "2 hints", "3 hints", "4 hints"]);
});

test("history is read after the records, and members whose history is too short are reported", () => {
  const f = new Fixture({ stores: ["hints", "records", "history"], moment: 500 });
  for (const node of [A, B, C, D]) f.answer(node);
  for (const node of [A, B, C]) f.answer(node);
  expect(f.look()).toEqual(["1 history", "2 history", "3 history", "4 history"]);
  for (const node of [A, B, C, D]) f.answer(node, { coveredFrom: node === A ? 900 : node === B ? 700 : 0 });
  expect(f.given.at(-1)).toMatchObject({ part: { unread: [A, B], coversW: 3, coveredFrom: 700, attempts: 1 } });
});

test("late, duplicate and misdirected replies are ignored, and an idle caller is dropped", () => {
  const f = new Fixture();
  const [first] = f.open;
  f.answer(A);
  f.gather.onPage(B, { ...page(first!.asked.request), records: [record(9)] });
  f.gather.onPage(A, { ...page(first!.asked.request), records: [record(9)] });
  for (const node of [B, C, D]) f.answer(node);
  f.answer(A, { records: [record(1)] });
  for (const node of [B, C]) f.answer(node);
  expect(f.given).toEqual([{ outcome: "page", records: [record(1)] }]);
  f.pass(700_000);
  expect(f.gather.size).toBe(0);
  f.gather.more(7);
  expect(f.given.at(-1)).toEqual({ outcome: "failed", code: "not-ready" });
});

function page(request: number): ArchivePage {
  const rest = { counted: [], records: [], damaged: 0, next: undefined, coveredFrom: 0 };
  return { kind: "archive-page", request, ring: 0, outcome: "page", ...rest };
}

test("a partition counts as being read until the read ends", () => {
  const f = new Fixture();
  expect([f.gather.concerns(0), f.gather.concerns(1)]).toEqual([true, false]);
  f.gather.onAbandoned(7);
  expect(f.gather.concerns(0)).toBe(false);
});
