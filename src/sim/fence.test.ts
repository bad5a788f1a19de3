import { describe, expect, test } from "vitest";
import { horizonOf } from "../core/dynamo/horizon/horizon.ts";
import { stampOf } from "../core/extensions/forgetting/stamp.ts";
import type { Actor } from "../core/dynamo/protocol/identifiers.ts";
import { idOf } from "./scenarios/scenario-words.ts";
import { ForgettingCluster } from "./testing/forgetting-cluster.ts";

const [k, k2, a, b] = [idOf("k"), idOf("k2"), idOf("a"), idOf("b")];

/** Tab a has closed with two values, of which the cluster has since deleted and forgotten one. */
function afterAnAbsence(): ForgettingCluster {
  const world = new ForgettingCluster(["k", "a"]);
  world.put("k", "x/gone", "old");
  world.put("a", "x/kept", "live");
  world.close("a");
  world.forget("k", "x/gone");
  return world;
}

describe("a member that returns after the cluster has forgotten", () => {
  test("drops what was deleted, keeps the rest, and sets nothing aside", () => {
    const world = afterAnAbsence();
    expect(world.stored("a", "x/gone")).toEqual(["old"]);
    world.bringBack("a");
    expect([world.count("a", "fenced"), world.phase("a")]).toEqual([1, "member"]);
    expect([world.anywhere("x/gone"), world.setAside("k")]).toEqual([[], []]);
    expect([world.stored("a", "x/kept"), world.read("a", "x/kept")]).toEqual([["live"], ["live"]]);
  });

  test.each([0, 3])("is judged if its disk is from 0.3.0, after %i more horizons", (horizons) => {
    const world = afterAnAbsence();
    for (let i = 0; i < horizons; i++) world.outlast("k");
    // That release stored neither the state of the fence nor when versions arrived.
    const disk = world.simulator.diskOf(a);
    const { meta, shelves, ...rest } = disk.picture();
    const records = shelves.records.map(([address, { set, minted }]) => [address, { set, minted }] as const);
    const { fence: _, ...oldMeta } = meta!;
    disk.goBackTo({ ...rest, meta: oldMeta, shelves: { ...shelves, records } });
    world.bringBack("a");
    expect([world.count("a", "fenced"), world.phase("a")]).toEqual([1, "member"]);
    // Nothing shows that the keeper ever had the value, so it is set aside instead of being dropped.
    expect([world.anywhere("x/gone"), world.setAside("k")]).toEqual([[], ["x/gone=old"]]);
    expect([world.stored("a", "x/kept"), world.read("a", "x/kept")]).toEqual([["live"], ["live"]]);
  });

  test("sets nothing aside if it closed right after a keeper acknowledged its write", () => {
    const world = new ForgettingCluster(["k", "a"]);
    world.put("a", "x/gone", "old");
    world.close("a");
    world.forget("k", "x/gone");
    world.bringBack("a");
    expect([world.anywhere("x/gone"), world.setAside("k")]).toEqual([[], []]);
  });

  test("serves no deleted value while it is fenced, and makes no request fail", () => {
    const world = afterAnAbsence();
    world.simulator.network.drop(k, a, "sync-reply", 3);
    world.simulator.restart(a);
    world.until("a is fenced", () => world.count("a", "fenced") > 0, 1);
    world.wait(500);
    expect([world.phase("a"), world.stored("a", "x/gone")]).toEqual(["joining", ["old"]]);
    expect([world.read("a", "x/gone"), world.read("k", "x/gone")]).toEqual([[], []]);
    world.put("k", "x/new", "meanwhile");
    expect(world.count("a", "unfenced")).toBe(0);
    world.until("a is a member", () => world.phase("a") === "member");
    expect([world.anywhere("x/gone"), world.stored("a", "x/new")]).toEqual([[], ["meanwhile"]]);
  });

  test("is refused by its stamp if it never learns of the floor", () => {
    const world = afterAnAbsence();
    // Only pings reach a, so it sends its record to a cluster that it takes for unchanged.
    for (const kind of ["sync-request", "sync-reply", "gossip-news", "gossip-entry", "tree-reply"] as const)
      world.simulator.network.drop(k, a, kind, 1_000);
    world.simulator.network.drop(a, k, "coordinate-put", 1_000);
    world.simulator.restart(a);
    world.wait(300);
    world.put("a", "x/gone", "new", { w: 1 });
    world.wait(1_000);
    expect(world.stored("k", "x/gone")).not.toContain("old");
  });

  test.each(["a restart", "a partition"])("learns at once that its first put after %s has too old a stamp", (how) => {
    const world = new ForgettingCluster(["k", "a"]);
    const since = horizonOf(world.simulator.viewOf(a))!.generation;
    if (how === "a restart") world.close("a");
    else world.simulator.partition([[k], [a]]);
    world.outlast("k");
    for (const kind of ["sync-request", "sync-reply", "gossip-news", "gossip-entry", "tree-reply"] as const)
      world.simulator.network.drop(k, a, kind, 1_000);
    if (how === "a restart") world.simulator.restart(a);
    else world.simulator.heal();
    world.until("a has a link", () => world.simulator.inspect(a)?.peers.some(({ linked }) => linked) === true, 5);
    world.wait(100);
    // With a generation in the refusal, the store knows that nothing was written, and sends the write again.
    expect(() => world.put("a", "x/new", "unsent", { since, w: 1 })).toThrow(/"too-old","generation":\d+/);
    expect(world.anywhere("x/new")).toEqual([]);
  });

  test("delivers what it wrote without a link, but not the deleted sibling beside it", () => {
    const world = afterAnAbsence();
    world.simulator.partition([[k], [a]]);
    world.bringBack("a");
    world.put("a", "x/new", "offline", { w: 1 });
    world.put("a", "x/gone", "offline", { w: 1 });
    world.close("a");
    world.simulator.heal();
    world.bringBack("a");
    expect([world.stored("k", "x/new"), world.anywhere("x/gone")]).toEqual([["offline"], ["offline"]]);
    expect(world.setAside("k")).toEqual([]);
  });

  test("does not deliver an offline write again that has left it once", () => {
    const world = new ForgettingCluster(["k", "a"]);
    world.simulator.partition([[k], [a]]);
    world.wait(20_000);
    world.put("a", "x/gone", "offline", { w: 1 });
    world.simulator.heal();
    world.until("k has the write", () => world.stored("k", "x/gone").length > 0, 1);
    world.simulator.crash(a);
    world.forget("k", "x/gone");
    world.bringBack("a");
    expect(world.anywhere("x/gone")).toEqual([]);
  });

  test("sets aside an offline write that its caller may have sent elsewhere", () => {
    const world = afterAnAbsence();
    world.simulator.partition([[k], [a]]);
    world.bringBack("a");
    world.put("a", "x/new", "queued", { w: 1, actor: `${a}${"1".repeat(16)}` as Actor });
    world.simulator.heal();
    world.wait(40_000);
    expect([world.anywhere("x/new"), world.setAside("k")]).toEqual([[], ["x/new=queued"]]);
  });

  test("sets aside, once, a write that two tabs acknowledged without the keeper, and delivers an overwrite", () => {
    const world = new ForgettingCluster(["k", "a", "b"]);
    world.put("a", "x/changed", "first");
    const read = world.get("a", "x/changed");
    world.simulator.crash(k);
    world.put("a", "x/new", "tabs");
    world.put("a", "x/changed", "second", { context: read.outcome === "got" ? read.set.clock : [] });
    for (const name of ["a", "b"]) world.close(name);
    world.bringBack("k");
    world.outlast("k");
    world.bringBack("a", "b");
    expect([world.anywhere("x/new"), world.setAside("k")]).toEqual([[], ["x/new=tabs"]]);
    expect(world.anywhere("x/changed")).toEqual(["second"]);
  });

  test("drops a deleted value from its hints too", () => {
    const world = new ForgettingCluster(["k", "a", "b"]);
    world.simulator.crash(b);
    world.put("a", "x/gone", "old");
    world.until("a has a hint", () => world.simulator.diskOf(a).count("hints") > 0);
    world.close("a");
    world.forget("k", "x/gone");
    world.bringBack("a");
    expect([world.anywhere("x/gone"), world.setAside("k")]).toEqual([[], []]);
  });

  test("loses and resurrects nothing, whichever of its stores a crash follows", () => {
    const world = afterAnAbsence();
    world.simulator.partition([[k], [a]]);
    world.bringBack("a");
    world.put("a", "x/new", "offline", { w: 1 });
    world.put("a", "x/doubt", "queued", { w: 1, actor: `${a}${"1".repeat(16)}` as Actor });
    world.close("a");
    world.simulator.heal();
    for (let stores = 1; world.count("a", "unfenced") === 0; stores++) {
      let left = stores;
      world.onStep = (node, effects) =>
        (left -= node === a ? effects.filter(({ kind }) => kind === "store").length : 0);
      world.simulator.restart(a);
      world.until("a has stored", () => left <= 0, 1);
      world.simulator.crash(a);
      expect(world.stored("k", "x/gone")).toEqual([]);
    }
    world.bringBack("a");
    expect(world.count("a", "fenced")).toBeGreaterThan(2);
    expect([world.anywhere("x/gone"), world.stored("k", "x/new")]).toEqual([[], ["offline"]]);
    expect(world.setAside("k")).toEqual(["x/doubt=queued"]);
  });

  test("is judged before it hands over its data, if it was removed", () => {
    const world = afterAnAbsence();
    world.simulator.changeMembership(k, { kind: "remove", node: a, force: true, planned: undefined }, () => undefined);
    world.bringBack("a");
    expect([world.count("a", "unfenced"), world.anywhere("x/gone")]).toEqual([1, []]);
  });

  test("is judged by another tab if no keeper is left", () => {
    const world = afterAnAbsence();
    world.add("b", {}, "k");
    world.wait(10_000);
    world.simulator.crash(k);
    world.simulator.changeMembership(b, { kind: "remove", node: k, force: true, planned: undefined }, () => undefined);
    world.simulator.restart(a);
    world.wait(1_000);
    world.simulator.network.connect(a, b);
    world.wait(30_000);
    expect([world.phase("a"), world.stored("b", "x/gone"), world.stored("a", "x/gone")]).toEqual(["member", [], []]);
  });
});

describe("a restored disk", () => {
  test("of a tab brings nothing back", () => {
    const world = new ForgettingCluster(["k", "a"]);
    world.put("a", "x/gone", "old");
    world.wait(3_000);
    const restore = world.backUp("a");
    world.forget("k", "x/gone");
    restore();
    world.bringBack("a");
    expect([world.anywhere("x/gone"), world.setAside("k")]).toEqual([[], []]);
  });

  test("of a tab does not deliver an offline write that a later run has delivered", () => {
    const world = new ForgettingCluster(["k", "a"]);
    world.simulator.partition([[k], [a]]);
    world.wait(20_000);
    world.put("a", "x/gone", "offline", { w: 1 });
    world.close("a");
    const restore = world.backUp("a");
    world.simulator.heal();
    world.bringBack("a");
    world.close("a");
    world.forget("k", "x/gone");
    restore();
    world.bringBack("a");
    expect(world.anywhere("x/gone")).toEqual([]);
  });

  test("of a second keeper brings nothing back, even if it starts alone", () => {
    const world = new ForgettingCluster(["k", "k2"]);
    world.put("k", "x/gone", "old");
    world.wait(15_000);
    const restore = world.backUp("k2");
    world.forget("k", "x/gone");
    restore();
    world.simulator.partition([[k], [k2]]);
    world.bringBack("k2");
    world.simulator.heal();
    world.wait(40_000);
    expect([world.anywhere("x/gone"), world.setAside("k"), world.phase("k2")]).toEqual([[], [], "member"]);
  });

  test("of the only keeper makes a returning tab set aside what the keeper had confirmed and lost", () => {
    const world = new ForgettingCluster(["k", "a"]);
    const restore = world.backUp("k");
    world.put("a", "x/lost", "confirmed");
    world.close("a");
    restore();
    world.bringBack("k");
    world.outlast("k");
    world.bringBack("a");
    expect([world.count("k", "fenced"), world.setAside("k")]).toEqual([0, ["x/lost=confirmed"]]);
  });

  test("is not suspected after an ordinary restart of the keeper", () => {
    const world = afterAnAbsence();
    world.close("k");
    world.bringBack("k");
    world.bringBack("a");
    expect([world.anywhere("x/gone"), world.setAside("k")]).toEqual([[], []]);
  });

  test("of every keeper does not leave them waiting for each other", () => {
    const world = new ForgettingCluster(["k", "k2", "a"]);
    world.put("k", "x/kept", "live");
    const restores = [world.backUp("k"), world.backUp("k2")];
    world.outlast("k");
    for (const restore of restores) restore();
    for (const keeper of [k, k2]) {
      world.simulator.network.cut(k, k2);
      world.simulator.restart(keeper);
    }
    world.wait(3_000);
    world.simulator.heal();
    world.wait(40_000);
    expect(["k", "k2", "a"].map((name) => world.phase(name))).toEqual(["member", "member", "member"]);
    expect([world.count("k", "fenced"), world.read("a", "x/kept")]).toEqual([1, ["live"]]);
  });
});

describe("other members", () => {
  test("are never fenced while they are present, or when they join", () => {
    const world = new ForgettingCluster(["k", "a"]);
    world.put("a", "x/gone", "old");
    world.put("a", "x/kept", "live");
    world.forget("k", "x/gone");
    world.add("b", {}, "k");
    world.outlast("k");
    expect(world.notes.filter(({ note }) => note.what === "fenced")).toEqual([]);
    expect([world.anywhere("x/gone"), world.stored("b", "x/kept")]).toEqual([[], ["live"]]);
  });

  test("of a separately created cluster keep their data when it merges", () => {
    const world = new ForgettingCluster(["k"]);
    world.outlast("k");
    world.add("a", {}, undefined);
    world.put("a", "x/theirs", "live", { w: 1 });
    world.simulator.network.connect(a, k);
    world.wait(20_000);
    expect([world.stored("k", "x/theirs"), world.setAside("k")]).toEqual([["live"], []]);
  });

  test("pass on a record with the age of the member that it came from", () => {
    const world = new ForgettingCluster(["k", "a", "b", "c"], { n: 2, r: 1 });
    world.simulator.crash(k);
    world.wait(100);
    world.simulator.crash(a);
    world.simulator.restart(k);
    world.wait(4_000);
    const before = world.simulator.diskOf(a).meta!.fence!.synced;
    world.until("b is ahead", () => world.simulator.diskOf(b).meta!.fence!.synced > before);
    world.simulator.crash(k);
    world.simulator.crash(b);
    world.bringBack("a", "b");
    for (let i = 0; i < 8; i++) world.put("a", `x/${i}`, "value", { w: 2 });
    world.wait(1_000);
    expect(world.simulator.diskOf(b).meta!.fence!.synced).toBe(before);
  });
});

describe("the cost", () => {
  const sentIn = (world: ForgettingCluster, run: () => void) => {
    const sent: { kind: string; isStamped: boolean }[] = [];
    world.onStep = (_, effects) => {
      for (const effect of effects)
        if (effect.kind === "send") sent.push({ kind: effect.message.kind, isStamped: !!stampOf(effect.message) });
    };
    run();
    return sent;
  };

  test("is nothing in an idle cluster between two generations", () => {
    const world = new ForgettingCluster(["k", "a", "b"], {}, { forgetAfterMs: 86_400_000 });
    world.put("a", "x/kept", "live");
    world.wait(15_000);
    const [metas, sent] = [world.simulator.diskOf(a).meta?.fence, sentIn(world, () => world.wait(60_000))];
    expect(sent.filter(({ kind }) => kind.startsWith("sync-"))).toEqual([]);
    expect(world.simulator.diskOf(a).meta?.fence).toEqual(metas);
  });

  test("is nothing in a cluster that does not forget", () => {
    const world = new ForgettingCluster(["k", "a"], {}, { forgetAfterMs: Infinity });
    const sent = sentIn(world, () => world.put("a", "x/kept", "live"));
    expect(sent.filter(({ kind, isStamped }) => isStamped || kind.startsWith("sync-"))).toEqual([]);
    expect(world.simulator.diskOf(a).meta?.fence).toBeUndefined();
  });
});
