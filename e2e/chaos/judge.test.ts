/**
 * Tests that the checker finds a store's errors: first with in-memory stores whose disks were tampered with, then with
 * hard-coded read results.
 */

import { afterEach, describe, expect, test } from "vitest";
import { STORE_NAMES, MemoryDisk } from "../../src/host/driver/memory-storage.ts";
import { MemoryCluster } from "../../src/testing/memory-cluster.ts";
import type { TabringStore } from "../../src/client/store/store.ts";
import type { Outcome, Write } from "./history.ts";
import { type Read, contradictions, checkReads } from "./judge.ts";

class Notes {
  readonly writes = new Map<string, Write>();
  readonly outcomes = new Map<string, Outcome>();

  add(operation: string, seen: readonly string[] = [], outcome: Outcome = "acknowledged", value: string | null = "") {
    this.writes.set(operation, { operation, key: "key", value, seen });
    this.outcomes.set(operation, outcome);
    return this;
  }
}

describe("on three stores with three copies of each key", () => {
  const NODES = [1, 2, 3];
  const KEYS = ["put once", "replaced", "deleted"];
  let world: MemoryCluster;
  let notes: Notes;
  afterEach(() => world.close());

  const idOf = (text: string): string => Buffer.from(text.padEnd(16)).toString("hex");

  /** With `replaces`, reads the key first and overwrites the versions that it finds. */
  async function write(store: TabringStore, name: string, key: string, value: string | null, replaces = false) {
    const read = replaces ? await world.clock.during(store.get(key)) : undefined;
    const [operation, context] = [idOf(name), read?.context];
    notes.writes.set(operation, { operation, key, value, seen: read?.siblings.map((each) => each.operation) ?? [] });
    const options = { operation, context };
    await world.clock.during(
      value === null ? store.delete(key, options) : store.put(key, new TextEncoder().encode(value), options),
    );
    notes.outcomes.set(operation, "acknowledged");
  }

  async function readAll(store: TabringStore): Promise<Read[]> {
    const reads: Read[] = [];
    for (const key of KEYS) {
      const { siblings } = await world.clock.during(store.get(key, { r: 2, pr: 2 }));
      const shown = siblings.map(({ operation, value }) => ({
        operation: String(operation),
        value: value === null ? null : new TextDecoder().decode(value),
      }));
      reads.push({ key, node: store.status.node, siblings: shown });
    }
    return reads;
  }

  /** Writes the first version of every key, copies the disks, and writes the later versions. */
  async function written(): Promise<ReadonlyMap<number, MemoryDisk>> {
    notes = new Notes();
    world = await MemoryCluster.of(NODES.length);
    const [store] = world.stores as [TabringStore];
    await write(store, "one", "replaced", "one");
    await write(store, "old", "deleted", "old");
    await world.clock.pass(20_000);
    const copies = new Map([...world.disks].map(([n, disk]) => [n, copyOf(disk)]));
    await write(store, "two", "replaced", "two", true);
    await write(store, "gone", "deleted", null, true);
    await write(store, "once", "put once", "once");
    await world.clock.pass(20_000);
    return copies;
  }

  /** Closes every node, swaps its disk, and reopens it. */
  async function reopened(diskOf: (n: number) => MemoryDisk): Promise<TabringStore> {
    await world.close();
    for (const n of NODES) world.disks.set(n, diskOf(n));
    world.stores.length = 0;
    for (const n of NODES) await world.open(n);
    await world.clock.pass(20_000);
    return world.stores[0]!;
  }

  test("unchanged disks have no violation", async () => {
    await written();
    const store = await reopened((n) => world.disks.get(n)!);
    expect(checkReads(notes, await readAll(store))).toEqual([]);
  });

  test("a record that was deleted from the disks is lost", async () => {
    await written();
    const store = await reopened((n) => copyOf(world.disks.get(n)!, (address) => !address.endsWith("put once")));
    expect(checkReads(notes, await readAll(store))).toEqual([
      { kind: "lost", key: "put once", operation: idOf("once"), node: store.status.node },
    ]);
  });

  test("disks reset to earlier copies have lost later writes, and show replaced ones again", async () => {
    const copies = await written();
    const store = await reopened((n) => copies.get(n)!);
    const { node } = store.status;
    expect(checkReads(notes, await readAll(store))).toEqual([
      { kind: "lost", key: "put once", operation: idOf("once"), node },
      { kind: "lost", key: "replaced", operation: idOf("two"), node },
      { kind: "resurrected", key: "replaced", operation: idOf("one"), node, replacedBy: idOf("two") },
      { kind: "lost", key: "deleted", operation: idOf("gone"), node },
      { kind: "resurrected", key: "deleted", operation: idOf("old"), node, replacedBy: idOf("gone") },
    ]);
  });

  test("one reset disk causes no violation, even when its node continues to write", async () => {
    const copies = await written();
    const store = await reopened((n) => (n === 1 ? copies.get(n)! : world.disks.get(n)!));
    await write(store, "beside", "replaced", "beside");
    expect(checkReads(notes, await readAll(store))).toEqual([]);
    await write(store, "three", "replaced", "three", true);
    for (const each of world.stores) expect(checkReads(notes, await readAll(each))).toEqual([]);
  });
});

/** A copy of the disk with the records that `keeps` accepts. */
function copyOf(disk: MemoryDisk, keeps: (address: string) => boolean = () => true): MemoryDisk {
  const copy = new MemoryDisk();
  for (const store of STORE_NAMES)
    for (const key of disk.stores[store].keys())
      if (store !== "records" || keeps(key)) copy.apply([{ store, key, value: disk.stores[store].get(key)! }]);
  return copy;
}

describe("on hard-coded read results", () => {
  const answer = (...operations: string[]): Read => ({
    key: "key",
    node: "node",
    siblings: operations.map((operation) => ({ operation, value: "" })),
  });
  const found = (notes: Notes, ...operations: string[]) =>
    checkReads(notes, [answer(...operations)]).map(({ kind, operation }) => `${kind} ${operation}`);

  test("a write may be absent if a write that had seen it is shown, or was replaced itself", () => {
    const notes = new Notes().add("a").add("b", ["a"]).add("c", ["b"]);
    expect(found(notes, "c")).toEqual([]);
    expect(found(notes, "b")).toEqual(["lost c", "resurrected b"]);
    expect(found(notes)).toEqual(["lost a", "lost b", "lost c"]);
  });

  test("concurrent writes must all be shown", () => {
    const notes = new Notes().add("a").add("b").add("c", ["a"]);
    expect(found(notes, "b", "c")).toEqual([]);
    expect(found(notes, "c")).toEqual(["lost b"]);
  });

  test("a write without an acknowledgement may have taken effect or not", () => {
    const notes = new Notes().add("a").add("b", ["a"], "unknown").add("c", ["a"], "failed");
    expect(found(notes, "a")).toEqual([]);
    expect(found(notes, "b")).toEqual([]);
    expect(found(notes, "b", "c")).toEqual([]);
    expect(found(notes, "a", "b")).toEqual(["resurrected a"]);
  });

  test("a version that nobody wrote, or with another value, is fabricated", () => {
    const notes = new Notes().add("a", [], "acknowledged", "something else");
    expect(found(notes, "a", "b")).toEqual(["fabricated a", "fabricated b"]);
  });

  test("an answer from any quorum may be old, but must not contradict itself", () => {
    const notes = new Notes().add("a").add("b", ["a"]).add("c", ["b"]);
    expect(contradictions(notes, answer("a"))).toEqual([]);
    expect(contradictions(notes, answer("a", "c"))).toMatchObject([
      { kind: "resurrected", operation: "a", replacedBy: "b" },
    ]);
  });
});
