/** Tests what the idle checker accepts and rejects by supplying the steps of fake nodes. */

import { beforeEach, expect, test } from "vitest";
import type { Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { viewOf } from "../../core/dynamo/testing/stub-environment.ts";
import type { LoggedChange } from "../../core/dynamo/repair/write-log.ts";
import { MESSAGES_PER_NODE_SECOND, IdleChecker, STEPS_PER_NODE_SECOND } from "./idle-checker.ts";

const [ADA, BEN] = ["ada", "ben"] as NodeId[] as [NodeId, NodeId];
const SCRUB_MS = 10_000;
const SECONDS = 20;
const WAKE: NodeEvent = { kind: "wake", at: 0 };
const question: Effect = {
  kind: "send",
  to: BEN,
  epoch: 1,
  lane: "foreground",
  message: { kind: "statistics-request", request: 1 },
};
const meta: Write = {
  store: "meta",
  meta: { incarnation: 1, view: viewOf({ nodes: 2, n: 2, r: 1, w: 1 }), unopened: [] },
};
const record: Write = { store: "records", address: "0", record: null };
const past: Write = { store: "history", address: "0", record: null };
const store = (...writes: Write[]): Effect => ({ kind: "store", ticket: 1, writes, durability: "strict" });
const load: Effect = { kind: "load", ticket: 1, reads: [] };
const scan = (of: "records" | "history"): Effect => ({
  kind: "scan",
  ticket: 1,
  store: of,
  after: "",
  before: "g",
  countMax: 1,
  bytesMax: 1,
});

let idleChecker: IdleChecker;
beforeEach(() => {
  idleChecker = new IdleChecker();
  idleChecker.start(0);
});

const step = (...effects: Effect[]): void => idleChecker.onStep(ADA, WAKE, effects);
const often = (count: number, ...effects: Effect[]): void => {
  for (let i = 0; i < count; i++) step(...effects);
};
/** Ends the interval for two nodes after SECONDS seconds. */
const excess = (): string | undefined => idleChecker.excess(SECONDS * 1_000, 2, SCRUB_MS);
const told = (changes: number, upTo: number): NodeEvent => ({
  kind: "message-received",
  at: 0,
  from: BEN,
  epoch: 1,
  message: {
    kind: "recent-reply",
    request: 1,
    log: "log",
    uncovered: [],
    changes: new Array<LoggedChange>(changes).fill({ key: "carts/1" as Key, digest: 1 }),
    upTo,
    more: false,
  },
});

test("a cluster within its limits is quiet", () => {
  expect(excess()).toBeUndefined();
  idleChecker.start(0);
  often(2 * SECONDS * STEPS_PER_NODE_SECOND);
  expect(excess()).toBeUndefined();
  idleChecker.start(0);
  step(...new Array<Effect>(2 * SECONDS * MESSAGES_PER_NODE_SECOND).fill(question));
  expect(excess()).toBeUndefined();
});

test("a cluster with too many steps or messages is not quiet", () => {
  often(2 * SECONDS * STEPS_PER_NODE_SECOND + 1);
  expect(excess()).toMatch(/an idle cluster of 2 nodes took 1601 steps/);
  idleChecker.start(0);
  step(...new Array<Effect>(2 * SECONDS * MESSAGES_PER_NODE_SECOND + 1).fill(question));
  expect(excess()).toMatch(/sent 961 messages/);
});

test("a cluster that reads or writes records is not quiet, but history may be written", () => {
  step(store(past));
  expect(excess()).toBeUndefined();
  for (const effect of [store(record), store(past, record), load]) {
    idleChecker.start(0);
    step(effect);
    expect(excess()).toMatch(/used its disks 1 times/);
  }
});

test("each node may write its metadata once for each peer", () => {
  often(2, store(meta));
  expect(excess()).toBeUndefined();
  idleChecker.start(0);
  often(3, store(meta));
  expect(excess()).toMatch(/saved metadata 3 times/);
});

test("each node may read one scrub page per interval, and any history", () => {
  const pages = 2 * (1 + (SECONDS * 1_000) / SCRUB_MS);
  often(pages, scan("records"));
  often(10, scan("history"));
  expect(excess()).toBeUndefined();
  idleChecker.start(0);
  often(pages + 1, scan("records"));
  expect(excess()).toMatch(/read 7 pages/);
});

test("a node may look up each key once when a peer's log lists it", () => {
  idleChecker.onStep(ADA, told(2, 7), [load, load]);
  idleChecker.onStep(ADA, told(1, 8), [load]);
  idleChecker.onStep(BEN, told(2, 7), [load, load]);
  expect(excess()).toBeUndefined();
  idleChecker.start(0);
  idleChecker.onStep(ADA, told(1, 7), [load, load]);
  expect(excess()).toMatch(/used its disks 1 times/);
  idleChecker.start(0);
  idleChecker.onStep(ADA, told(1, 7), [load]);
  idleChecker.onStep(ADA, told(1, 7), [load]);
  expect(excess()).toMatch(/used its disks 1 times/);
});

test("the checker counts only the steps between `start` and `excess`", () => {
  step(load);
  expect(excess()).toBeDefined();
  step(load);
  expect(excess()).toBeUndefined();
  idleChecker.start(0);
  expect(excess()).toBeUndefined();
});
