/** Tests acknowledgements, the actor rule and hints, with a disk that is slow, fails and loses writes. */

import { describe, expect, test } from "vitest";
import type { Config } from "../protocol/config.ts";
import { type DvvSet, EMPTY, update } from "./dvvset.ts";
import type { StoredRecord } from "../protocol/effect.ts";
import { HintIndex } from "../handoff/hint-index.ts";
import { MerkleForest, recordDigest } from "../repair/merkle-forest.ts";
import type { Actor, Key, OperationId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";
import { Replica } from "./replica.ts";
import type { Origin } from "../protocol/environment.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";

const self = nodeNamed(1);
const other = nodeNamed(2);
const third = nodeNamed(3);
const key = "carts/ada" as Key;
const origin = (request: number): Origin => ({ kind: "put", request });
const operation = (n: number) => n.toString(16).padStart(32, "0") as OperationId;
const write = (n: number, change: Partial<ClientWrite> = {}): ClientWrite => ({
  value: new Uint8Array([n]),
  context: [],
  operation: operation(n),
  at: n,
  w: undefined,
  policy: "siblings",
  ...change,
});
const foreign = (n: number): DvvSet =>
  update(EMPTY, [], "f".repeat(48) as Actor, {
    operation: operation(n),
    at: n,
    value: new Uint8Array([n]),
    checksum: 0,
  }).set;

/** A replica whose disk is controlled by the test. */
class Fixture extends StubEnvironment {
  readonly index = new HintIndex();
  readonly disk = new Map<string, StoredRecord>();
  replica = this.#make();

  constructor(config: Partial<Config> = {}) {
    super(self, undefined, config);
  }

  #make(): Replica {
    return new Replica(this, this.index, new MerkleForest());
  }

  restart(): void {
    this.effects.length = 0;
    this.completions.length = 0;
    this.replica = this.#make();
  }

  /** Completes the oldest disk operation with the given outcome. */
  answer(how: "well" | "lost" | "failed but written" = "well"): void {
    const effect = this.effects.shift();
    if (effect?.kind === "load") {
      const records = effect.reads.map(({ store, address }) => this.disk.get(`${store} ${address}`));
      this.replica.onLoaded(effect.ticket, how === "well" ? records : records.map(() => "failed"));
    } else if (effect?.kind === "store") {
      if (how !== "lost")
        for (const item of effect.writes) {
          if (!("record" in item)) continue;
          if (item.record === null) this.disk.delete(`${item.store} ${item.address}`);
          else this.disk.set(`${item.store} ${item.address}`, item.record);
        }
      if (how === "well") this.replica.onStored(effect.ticket);
      else this.replica.onFailed(effect.ticket);
    } else throw new Error("nothing to answer");
  }

  settle(): void {
    while (this.effects.length > 0) this.answer();
  }

  take(): string[] {
    return this.completions
      .splice(0)
      .map((c) => `${c.kind}${c.kind === "read" ? `:${c.outcome}` : c.kind === "refused" ? `:${c.refusal}` : ""}`);
  }

  minted(): { actor: Actor; counter: number; fresh: boolean }[] {
    return this.notes.flatMap((note) => (note.what === "minted" ? [note] : []));
  }
}

describe("acknowledgements", () => {
  test("a new write can be read immediately, and is acknowledged when its store is durable", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1), 0, "record", origin(1));
    expect(f.take()).toEqual([]);
    f.answer();
    expect(f.take()).toEqual(["minted"]);
    f.replica.read(key, origin(2));
    expect(f.take()).toEqual(["read:found"]);
    f.answer();
    expect(f.take()).toEqual(["stored"]);
  });

  test("a merge that changes nothing waits until the record is durable", () => {
    const f = new Fixture();
    f.replica.merge(key, foreign(1), "write", origin(1));
    f.answer();
    f.replica.merge(key, foreign(1), "repair", origin(2));
    expect(f.take()).toEqual([]);
    f.answer();
    expect(f.take()).toEqual(["stored", "stored"]);
    f.replica.merge(key, foreign(1), "repair", origin(3));
    expect(f.take()).toEqual(["stored"]);
  });

  test("a failed store refuses everything that relied on it, and the key is read again", () => {
    const f = new Fixture();
    f.replica.merge(key, foreign(1), "write", origin(1));
    f.answer();
    f.replica.merge(key, foreign(1), "repair", origin(2));
    f.answer("lost");
    expect(f.take()).toEqual(["refused:storage", "refused:storage"]);
    f.replica.read(key, origin(3));
    expect(f.effects[0]).toMatchObject({ kind: "load" });
    f.answer();
    expect(f.take()).toEqual(["read:missing"]);
  });

  test("a failed store that a later one replaces refuses only its own write", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1), 0, "record", origin(1));
    f.answer();
    f.replica.mint(key, write(2), 0, "record", origin(2));
    f.take();
    f.answer("lost");
    expect(f.take()).toEqual(["refused:storage"]);
    f.answer();
    expect(f.take()).toEqual(["stored"]);
    expect([...f.disk.values()][0]!.set.siblings).toHaveLength(2);
  });

  test("a later store of a hint does not make up for a failed store of the record", () => {
    const f = new Fixture();
    f.replica.merge(key, foreign(1), "write", origin(1));
    f.answer();
    f.replica.keepHint(key, other, foreign(2), origin(2));
    f.answer("lost");
    f.take();
    f.replica.merge(key, foreign(1), "write", origin(3));
    expect(f.take()).toEqual([]);
    f.settle();
    expect(f.take().sort()).toEqual(["stored", "stored"]);
    expect([...f.disk.keys()].filter((address) => address.startsWith("records"))).toHaveLength(1);
  });

  test("a failed disk read is reported as failed rather than missing, and the next read tries again", () => {
    const f = new Fixture();
    f.replica.read(key, origin(1));
    f.replica.merge(key, foreign(1), "write", origin(2));
    f.answer("lost");
    expect(f.take()).toEqual(["read:failed", "refused:storage"]);
    f.replica.read(key, origin(3));
    f.answer();
    expect(f.take()).toEqual(["read:missing"]);
  });
});

describe("actors", () => {
  test("the same actor is used while the memory of the key is unbroken, whatever other nodes write meanwhile", () => {
    const f = new Fixture();
    for (const n of [1, 2]) f.replica.mint(key, write(n), 0, "record", origin(n));
    f.settle();
    f.replica.merge(key, foreign(9), "write", origin(3));
    f.replica.mint(key, write(4), 0, "record", origin(4));
    f.settle();
    expect(f.minted().map(({ counter, fresh }) => `${counter} ${fresh}`)).toEqual(["1 true", "2 false", "3 false"]);
  });

  test("a restart causes a new actor", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1), 0, "record", origin(1));
    f.settle();
    f.restart();
    f.replica.mint(key, write(2), 0, "record", origin(2));
    f.settle();
    expect(f.minted().map(({ counter, fresh }) => `${counter} ${fresh}`)).toEqual(["1 true", "1 true"]);
  });

  test.each(["lost", "failed but written"] as const)("a failed store (%s) causes a new actor for every key", (how) => {
    const f = new Fixture();
    const second = "carts/bob" as Key;
    for (const k of [key, second]) f.replica.mint(k, write(1), 0, "record", origin(1));
    f.settle();
    f.replica.mint(key, write(2), 0, "record", origin(2));
    f.answer(how);
    f.replica.mint(key, write(3), 0, "record", origin(3));
    f.replica.mint(second, write(3), 0, "record", origin(4));
    f.settle();
    const actors = f.minted();
    expect(actors.map(({ fresh }) => fresh)).toEqual([true, true, false, true, true].slice(0, actors.length));
    expect(new Set(actors.map(({ actor, counter }) => `${actor} ${counter}`)).size).toBe(actors.length);
  });

  test("a new actor is used after a dropped record, after a context with unknown dots, and for each hint", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1), 0, "record", origin(1));
    f.settle();
    const first = f.minted()[0]!;
    f.replica.dropRecord(key, [...f.disk.values()][0]!.set);
    f.settle();
    expect(f.disk.size).toBe(0);
    f.replica.mint(key, write(2), 0, "record", origin(2));
    f.settle();
    const mine = f.minted()[1]!;
    expect(mine.actor).not.toBe(first.actor);
    f.replica.mint(key, write(3, { context: [{ actor: mine.actor, counter: 7 }] }), 0, "record", origin(3));
    f.settle();
    expect(f.minted()[2]!.actor).not.toBe(mine.actor);
    f.replica.mint(key, write(4), 0, other, origin(4));
    f.settle();
    f.replica.mint(key, write(5), 0, third, origin(5));
    f.settle();
    expect(new Set(f.minted().map(({ actor }) => actor)).size).toBe(5);
  });
});

describe("client writes", () => {
  test("a repeated operation mints nothing", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1), 0, "record", origin(1));
    f.replica.mint(key, write(1), 0, "record", origin(2));
    f.settle();
    expect(f.take()).toEqual(["minted", "minted", "stored", "stored"]);
    expect(f.minted()).toHaveLength(1);
  });

  test("the 101st sibling of a client is refused, but that of a repair is not", () => {
    const f = new Fixture();
    for (let n = 1; n <= 101; n++) f.replica.mint(key, write(n), 0, "record", origin(n));
    f.settle();
    expect(f.take().filter((kind) => kind.startsWith("refused"))).toEqual(["refused:too-many-siblings"]);
    f.replica.merge(key, foreign(200), "repair", origin(200));
    f.settle();
    expect([...f.disk.values()][0]!.set.siblings).toHaveLength(101);
  });

  test("trace warnings start at the 25th sibling, and the 100th is still accepted", () => {
    const f = new Fixture();
    const warned = () => f.notes.flatMap((note) => (note.what === "many-siblings" ? [note.siblings] : []));
    for (let n = 1; n <= 24; n++) f.replica.mint(key, write(n), 0, "record", origin(n));
    f.settle();
    expect(warned()).toEqual([]);
    for (let n = 25; n <= 100; n++) f.replica.mint(key, write(n), 0, "record", origin(n));
    f.settle();
    expect(warned()).toEqual(Array.from({ length: 76 }, (_, i) => i + 25));
    expect([...f.disk.values()][0]!.set.siblings).toHaveLength(100);
    expect(f.take().filter((kind) => kind.startsWith("refused"))).toEqual([]);
  });

  // Paper: D25.
  test("a warning is traced at the 64th clock entry and at the 128th, and the clock is never truncated", () => {
    const f = new Fixture();
    const warned = () => f.notes.flatMap((note) => (note.what === "long-clock" ? [note.entries] : []));
    for (let n = 1; n <= 129; n++) {
      const seen = [...f.disk.values()][0]?.set.clock ?? [];
      f.restart();
      f.replica.mint(key, write(n, { context: seen }), 0, "record", origin(n));
      f.settle();
      expect([...f.disk.values()][0]!.set.clock).toHaveLength(n);
      expect(warned()).toEqual([64, 128].filter((entries) => entries <= n));
    }
    expect([...f.disk.values()][0]!.set.siblings).toHaveLength(1);
  });

  // Paper: D27.
  test("last write wins by wall clock, blind writes included", () => {
    const f = new Fixture();
    for (const at of [5, 9, 7]) f.replica.mint(key, write(at, { policy: "last-write-wins" }), 0, "record", origin(at));
    f.settle();
    expect([...f.disk.values()][0]!.set.siblings.map((sibling) => sibling.at)).toEqual([9]);
  });

  test("under last-write-wins, the next write replaces a version that a wrong clock dated an hour ahead", () => {
    const f = new Fixture();
    for (const at of [3_600_005, 7, 8])
      f.replica.mint(key, write(at, { policy: "last-write-wins" }), 0, "record", origin(at));
    f.settle();
    expect([...f.disk.values()][0]!.set.siblings.map((sibling) => sibling.at)).toEqual([8]);
  });
});

describe("a put that names the actor of its dot", () => {
  const actor = "d".repeat(48) as Actor;
  const record = (f: Fixture): DvvSet => [...f.disk.values()][0]!.set;

  test("has the same dot at every coordinator", () => {
    const sets = [new Fixture(), new Fixture()].map((f) => {
      f.replica.mint(key, write(1, { actor }), 0, "record", origin(1));
      f.settle();
      return record(f);
    });
    expect(sets[0]).toEqual(sets[1]);
    expect(sets[0]!.clock).toEqual([{ actor, counter: 1 }]);
  });

  test("changes nothing if it is repeated after its value was replaced", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1, { actor }), 0, "record", origin(1));
    f.replica.mint(key, write(2, { actor, context: [{ actor, counter: 1 }] }), 0, "record", origin(2));
    f.settle();
    const before = record(f);
    f.replica.mint(key, write(1, { actor }), 0, "record", origin(3));
    f.settle();
    expect(record(f)).toEqual(before);
    expect(before.siblings.map((sibling) => sibling.operation)).toEqual([operation(2)]);
    expect(f.completions.filter((done) => done.kind === "stored")).toHaveLength(3);
  });

  test("leaves the replica's own actor in use for later puts", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1), 0, "record", origin(1));
    f.replica.mint(key, write(2, { actor }), 0, "record", origin(2));
    f.replica.mint(key, write(3), 0, "record", origin(3));
    f.settle();
    expect(record(f).siblings).toHaveLength(3);
    expect(record(f).clock).toHaveLength(2);
  });
});

describe("hints", () => {
  test("a node that has left the cluster keeps no hints, because nobody would look for them there", () => {
    const view = viewOf({ nodes: 3, n: 3, r: 2, w: 2 });
    const departed = (standing: "leaving" | "left" | "removed") =>
      new Ring({
        ...view,
        members: view.members.map((member) =>
          member.node === self ? { ...member, departure: { standing, by: other, at: 1 } } : member,
        ),
      });
    for (const standing of ["leaving", "left", "removed"] as const) {
      const f = new Fixture();
      f.replica.keepHint(key, other, foreign(1), origin(1));
      f.settle();
      expect(f.take()).toEqual(["stored"]);
      f.ring = departed(standing);
      const isKept = standing === "leaving";
      f.replica.keepHint(key, third, foreign(2), origin(2));
      f.replica.keepHint(key, other, foreign(2), origin(3));
      f.replica.mint(key, write(4), 0, third, origin(4));
      f.settle();
      expect(f.take().filter((kind) => kind !== "minted")).toEqual(Array(3).fill(isKept ? "stored" : "refused:moved"));
      // The node leaves while the key is being loaded.
      const fresh = new Fixture();
      fresh.replica.keepHint(key, other, foreign(1), origin(1));
      fresh.ring = departed(standing);
      fresh.settle();
      expect(fresh.take()).toEqual([isKept ? "stored" : "refused:moved"]);
    }
  });

  // Paper: D22.
  test("a read joins the record with all hints, also after a restart", () => {
    const f = new Fixture();
    f.replica.keepHint(key, other, foreign(1), origin(1));
    f.replica.mint(key, write(2), 0, "record", origin(2));
    f.settle();
    f.restart();
    f.replica.read(key, origin(3));
    f.settle();
    const read = f.completions.find((completion) => completion.kind === "read");
    expect(read?.kind === "read" ? read.set.siblings.map((sibling) => sibling.at) : []).toEqual([1, 2]);
  });

  test("a hint that has changed since it was sent is kept", () => {
    const f = new Fixture();
    f.replica.keepHint(key, other, foreign(1), origin(1));
    f.replica.mint(key, write(2), 0, other, origin(2));
    f.settle();
    f.replica.dropHint(key, other, foreign(1));
    f.settle();
    expect(f.index.count(other)).toBe(1);
    f.replica.dropHint(key, other, [...f.disk.values()][0]!.set);
    f.settle();
    expect(f.index.size).toBe(0);
    expect(f.disk.size).toBe(0);
  });

  test("a hint is listed until its removal is durable, even if an earlier store of it ends before", () => {
    const f = new Fixture();
    f.replica.keepHint(key, other, foreign(1), origin(1));
    f.answer();
    // The hint is delivered while its store is still in flight.
    f.replica.dropHint(key, other, foreign(1));
    f.answer();
    expect(f.take()).toEqual(["stored"]);
    expect(f.index.has(key, other)).toBe(true);
    f.answer("lost");
    expect(f.index.targets()).toEqual([other]);
    // The hint is still there and will be delivered again; new records are merged with it.
    f.replica.readHint(key, other, origin(2));
    f.settle();
    expect(f.completions).toMatchObject([{ kind: "read", outcome: "found", set: foreign(1) }]);
    expect(f.index.size).toBe(1);
  });

  // Paper: D22.
  test("beyond hintsMax a new hint is refused, but existing ones may grow", () => {
    const f = new Fixture({ hintsMax: 1 });
    f.replica.keepHint(key, other, foreign(1), origin(1));
    f.replica.keepHint(key, third, foreign(1), origin(2));
    f.replica.keepHint(key, other, foreign(2), origin(3));
    f.settle();
    expect(f.take()).toEqual(["refused:hints-full", "stored", "stored"]);
  });
});

test("the cache is bounded, and evicted keys are read from the disk again", () => {
  const f = new Fixture({ cachedRecordsMax: 10 });
  for (let n = 0; n < 100; n++) {
    f.replica.mint(`k${n}` as Key, write(n), 0, "record", origin(n));
    f.settle();
  }
  expect(f.replica.sizes.keys).toBeLessThanOrEqual(10);
  f.take();
  f.replica.read("k3" as Key, origin(1));
  expect(f.effects).toHaveLength(1);
  f.settle();
  expect(f.take()).toEqual(["read:found"]);
});

describe("a clock that is shortened", () => {
  const own = (f: Fixture): DvvSet => f.disk.get([...f.disk.keys()][0]!)!.set;
  const replaced = (before: DvvSet): DvvSet =>
    update(before, before.clock, "e".repeat(48) as Actor, { ...write(9), checksum: 0, value: new Uint8Array([9]) }).set;

  test("keeps the value, and the next put does not reuse the actor whose entry was removed", () => {
    const f = new Fixture();
    f.replica.mint(key, write(1), 0, "record", origin(1));
    f.settle();
    f.replica.merge(key, replaced(own(f)), "write", origin(2));
    f.settle();
    expect(own(f).clock).toHaveLength(2);
    f.replica.reap(key, recordDigest(key, own(f)));
    f.settle();
    expect(own(f).clock).toEqual([{ actor: "e".repeat(48), counter: 1 }]);
    expect(own(f).siblings.map(({ operation: id }) => id)).toEqual([operation(9)]);
    f.replica.mint(key, write(2), 0, "record", origin(3));
    f.settle();
    const [before, after] = f.minted();
    expect(after).toMatchObject({ counter: 1, fresh: true });
    expect(after!.actor).not.toBe(before!.actor);
  });

  test("stays as it is if the record has changed", () => {
    const f = new Fixture();
    f.replica.merge(key, replaced(foreign(1)), "write", origin(1));
    f.settle();
    const long = own(f);
    f.replica.reap(key, recordDigest(key, foreign(1)));
    f.settle();
    expect(own(f)).toBe(long);
  });
});

test('a peer that has the record gets "same", unless a hint adds another version', () => {
  const fixture = new Fixture();
  const { replica } = fixture;
  const has = recordDigest(key, foreign(1));
  const peer: Origin = { kind: "peer", from: other, epoch: 1, request: 1, until: 1, ring: 0, hints: undefined, has };
  replica.merge(key, foreign(1), "write", origin(1));
  expect(replica.peek(key)).toBeUndefined();
  fixture.settle();
  expect(replica.peek(key)?.digest).toBe(has);
  replica.read(key, peer);
  replica.mint(key, write(2), 0, third, origin(2));
  replica.read(key, peer);
  expect(fixture.take()).toEqual(["stored", "read:same", "minted", "read:found"]);
  expect(replica.peek(key)?.digest).not.toBe(has);
});

test.each([
  ["it is written", (replica: Replica) => replica.mint(key, write(2), 0, "record", origin(2))],
  ["the scrub finds corruption", (replica: Replica) => replica.repairCorrupt(key)],
  ["a leaf's sum was wrong", (replica: Replica) => replica.reread(0)],
])('an evicted record is answered with "same" without a disk read until %s', (_, change) => {
  const fixture = new Fixture({ cachedRecordsMax: 1 });
  const has = recordDigest(key, foreign(1));
  const peer: Origin = { kind: "peer", from: other, epoch: 1, request: 1, until: 1, ring: 0, hints: undefined, has };
  for (const each of [key, "next" as Key]) {
    fixture.replica.merge(each, foreign(1), "write", origin(1));
    fixture.settle();
  }
  expect(fixture.replica.peek(key)).toEqual({ set: undefined, digest: has });
  fixture.replica.read(key, peer);
  expect(fixture.take()).toEqual(["stored", "stored", "read:same"]);
  change(fixture.replica);
  fixture.replica.read(key, peer);
  expect(fixture.take()).toEqual([]);
});

test.each([
  ["soon", [{ kind: "store", writes: [], durability: "strict" }]],
  ["strict", []],
] as const)('a write with "soon" and a later one with "%s" cost one flush together', (later, flushes) => {
  const fixture = new Fixture();
  fixture.replica.mint(key, write(1), 0, "record", origin(1), "soon");
  fixture.settle();
  expect(fixture.completions.at(-1)).toMatchObject({ kind: "stored", durability: "relaxed" });
  fixture.replica.mint(key, write(2), 0, "record", origin(2), later);
  fixture.settle();
  expect(fixture.pass(100)).toEqual(["flush"]);
  fixture.replica.sharedFlush.begin();
  expect(fixture.effects).toMatchObject(flushes);
});
