/** Tests the checker of catch-up claims by supplying the steps and disks of two fake nodes. */

import { beforeEach, expect, test } from "vitest";
import { partitionOf, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { type DvvSet, sync } from "../../core/dynamo/replica/dvvset.ts";
import type { CaughtUp, NodeMeta, StoredRecord, Write } from "../../core/dynamo/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId, Partition } from "../../core/dynamo/protocol/identifiers.ts";
import { freshWrite, viewOf } from "../../core/dynamo/testing/stub-environment.ts";
import { CatchUpChecker } from "./catch-up-checker.ts";

const [ADA, BEN] = ["ada", "ben"] as NodeId[] as [NodeId, NodeId];
const LOG = "log of ben";
const view = viewOf({ nodes: 3, n: 3, r: 2, w: 2 });
const KEY = "carts/1" as Key;
const at = (key: Key): string => recordAddress(key, positionOf(key));
const partitionOfKey = (key: Key): Partition => partitionOf(at(key), view.claims.length);
const partition = partitionOfKey(KEY);
/** Keys of two other partitions. */
const [elsewhere, nowhere] = Array.from({ length: 50 }, (_, i) => `carts/${i}` as Key).filter(
  (key, i, all) =>
    partitionOfKey(key) !== partition && all.findIndex((one) => partitionOfKey(one) === partitionOfKey(key)) === i,
) as [Key, Key];

const WAKE: NodeEvent = { kind: "wake", at: 0 };
const recordOf = (set: DvvSet): StoredRecord => ({ set, minted: undefined });
const writeOf = (set: DvvSet, key = KEY): Write => ({ store: "records", address: at(key), record: recordOf(set) });

class TwoNodes {
  readonly #disks = new Map<NodeId, Map<string, StoredRecord>>([
    [ADA, new Map()],
    [BEN, new Map()],
  ]);
  readonly #claims = new CatchUpChecker({
    nameOf: (node) => node,
    diskOf: (node) => ({ get: (_, address) => this.#disks.get(node)!.get(address) }),
  });
  #tickets = 0;

  start(node: NodeId): void {
    this.#claims.onStep(node, { kind: "started", at: 0 }, []);
  }

  /** Changes the disk without notifying the node. */
  apply(node: NodeId, set: DvvSet | null, key = KEY): void {
    const disk = this.#disks.get(node)!;
    const record = set === null ? null : recordOf(set);
    if (record === null) disk.delete(at(key));
    else disk.set(at(key), record);
    this.#claims.onApplied(node, "records", at(key), record);
  }

  /** Simulates a commit of these records that either succeeds or fails. */
  store(node: NodeId, outcome: "stored" | "storage-failed", ...writes: Write[]): void {
    const ticket = ++this.#tickets;
    this.#claims.onStep(node, WAKE, [{ kind: "store", ticket, writes, durability: "strict" }]);
    this.#claims.onStep(node, { kind: outcome, at: 0, ticket, reason: "" }, []);
  }

  keep(node: NodeId, set: DvvSet, key = KEY): void {
    this.apply(node, set, key);
    this.store(node, "stored", writeOf(set, key));
  }

  /** Ben sends the position of his log. */
  sendLogPage(upTo: number, more = false): void {
    const message = { kind: "recent-reply", request: 1, log: LOG, uncovered: [], changes: [], upTo, more } as const;
    this.#claims.onStep(BEN, WAKE, [{ kind: "send", to: ADA, epoch: 1, lane: "background", message }]);
  }

  /** Ada records that she has caught up with Ben's log. */
  claim(position: number, ...claimed: number[]): void {
    const caughtUp: CaughtUp[] = [{ peer: BEN, log: LOG, since: [{ position, partitions: claimed }] }];
    const meta: NodeMeta = { incarnation: 1, view, unopened: [], caughtUp };
    this.store(ADA, "stored", { store: "meta", meta });
  }
}

const WRONG = /catch-up: ada claims to have caught up with the log of ben, but never had that peer's version of carts/;
let two: TwoNodes;
beforeEach(() => {
  two = new TwoNodes();
});

test("a claim is right only if the node has what the peer had stored before it sent its position", () => {
  const milk = freshWrite();
  two.keep(BEN, milk);
  two.sendLogPage(7);
  expect(() => two.claim(7, partition)).toThrow(WRONG);

  two = new TwoNodes();
  two.keep(BEN, milk);
  two.sendLogPage(7);
  two.keep(ADA, milk);
  two.claim(7, partition);
});

test("a claim is wrong if the node has only part of a record", () => {
  const milk = freshWrite();
  const both = sync(milk, freshWrite());
  two.keep(BEN, both);
  two.sendLogPage(7);
  two.keep(ADA, milk);
  expect(() => two.claim(7, partition)).toThrow(WRONG);
});

test("a claim does not cover later records, or other partitions", () => {
  two.sendLogPage(7);
  two.keep(BEN, freshWrite());
  two.claim(7, partition);
  two.keep(BEN, freshWrite(), elsewhere);
  two.sendLogPage(8);
  two.claim(8, partitionOfKey(nowhere));
  expect(() => two.claim(8, partition)).toThrow(WRONG);
});

test("a position that is sent twice counts from the first time", () => {
  two.sendLogPage(8);
  two.keep(BEN, freshWrite());
  two.sendLogPage(8);
  two.claim(8, partition);
});

test("the position of a page that is not the last one does not count", () => {
  two.keep(BEN, freshWrite());
  two.sendLogPage(7, true);
  two.claim(7, partition);
});

test("a claim stays right if either disk loses the record later", () => {
  two.keep(BEN, freshWrite());
  two.sendLogPage(7);
  two.apply(BEN, null);
  two.claim(7, partition);

  two = new TwoNodes();
  const milk = freshWrite();
  two.keep(BEN, milk);
  two.sendLogPage(7);
  two.apply(ADA, milk);
  two.apply(ADA, null);
  two.apply(ADA, freshWrite());
  two.claim(7, partition);
});

test("a record that a power failure destroyed does not count, even if a repair restores it", () => {
  const milk = freshWrite();
  two.keep(BEN, milk);
  two.apply(BEN, null);
  two.start(BEN);
  two.sendLogPage(7);
  two.apply(BEN, milk);
  two.claim(7, partition);
});

test("a record that survives a restart still counts", () => {
  two.keep(BEN, freshWrite());
  two.start(BEN);
  two.sendLogPage(7);
  expect(() => two.claim(7, partition)).toThrow(WRONG);
});

test("a failed commit counts if the record reached the disk anyway", () => {
  const milk = freshWrite();
  two.store(BEN, "storage-failed", writeOf(milk));
  two.sendLogPage(7);
  two.claim(7, partition);
  two.apply(BEN, milk);
  two.store(BEN, "storage-failed", writeOf(milk));
  two.sendLogPage(8);
  expect(() => two.claim(8, partition)).toThrow(WRONG);

  // If the failed write did not reach the disk, the older record is still there.
  two = new TwoNodes();
  two.keep(BEN, milk);
  two.store(BEN, "storage-failed", writeOf(freshWrite(milk)));
  two.sendLogPage(7);
  expect(() => two.claim(7, partition)).toThrow(WRONG);
});
