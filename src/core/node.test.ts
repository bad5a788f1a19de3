/**
 * Tests a few whole nodes with instant, lossless links, to check that the mechanisms are connected. The simulator tests
 * the rest.
 */

import { describe, expect, test } from "vitest";
import { partitionOf, positionOf } from "./dynamo/ring/address.ts";
import { defaultConfig, defaultParameters } from "./dynamo/protocol/config.ts";
import type { Effect } from "./protocol/effect.ts";
import type { Epoch, Key } from "./dynamo/protocol/identifiers.ts";
import type { ClientResult, Message } from "./dynamo/protocol/message.ts";
import { DynamoNode } from "./dynamo-node.ts";
import { Ring } from "./dynamo/ring/ring.ts";
import { Bench, type EventBody, cluster, id, values } from "./testing/node-bench.ts";
import { viewOf } from "./dynamo/testing/stub-environment.ts";

function phases(bench: Bench): string[] {
  return [...bench.nodes.values()].map((node) => node.inspect().phase);
}

test("a node does not finish starting until it has listed the hints on its disk", () => {
  const node = new DynamoNode({ id: id(1), config: defaultConfig, meta: undefined, seed: [1, 2, 3, 4], seeds: [] });
  const delayed: EventBody[] = [];
  const step = (event: EventBody): void => {
    for (const effect of node.step({ ...event, at: 0 }))
      if (effect.kind === "store") step({ kind: "stored", ticket: effect.ticket });
      else if (effect.kind === "load-leaves") step({ kind: "leaves-loaded", ticket: effect.ticket, leaves: [] });
      else if (effect.kind === "scan") {
        const page = { kind: "scanned", ticket: effect.ticket, entries: [], done: true } as const;
        if (effect.store === "hints") delayed.push(page);
        else step(page);
      }
  };
  step({ kind: "started" });
  expect(node.inspect().phase).toBe("starting");
  delayed.forEach(step);
  expect(node.inspect().phase).toBe("waiting");
});

// Paper: D1.
describe("a cluster of one", () => {
  test("a get returns what was put", () => {
    const bench = new Bench();
    bench.start(id(1));
    expect(bench.put(id(1), "a", "1")).toMatchObject({ outcome: "failed", failure: { code: "not-ready" } });
    bench.found(id(1));
    const put = bench.put(id(1), "a", "1");
    expect(put.outcome).toBe("put");
    expect(values(bench.get(id(1), "a"))).toEqual(["1"]);
  });
});

describe("a cluster of five", () => {
  // Paper: D11, D14, D48.
  test("nodes join, agree on the ring, and each of them serves every key", () => {
    const { bench, ids } = cluster(5);
    expect(phases(bench)).toEqual(ids.map(() => "member"));
    expect(new Set([...bench.nodes.values()].map((node) => node.inspect().ringDigest)).size).toBe(1);
    for (let i = 0; i < 20; i++) {
      expect(bench.put(ids[i % 5]!, `k${i}`, `v${i}`).outcome).toBe("put");
      expect(values(bench.get(ids[(i + 2) % 5]!, `k${i}`))).toEqual([`v${i}`]);
    }
  });

  test("with reaping, a node that has not stored a newcomer's entry gives it no records", () => {
    for (const reapAfterMs of [0, Number.POSITIVE_INFINITY]) {
      const bench = new Bench();
      bench.start(id(1), 1, { reapAfterMs });
      bench.found(id(1));
      bench.run(1_000);
      expect(bench.put(id(1), "k", "v").outcome).toBe("put");
      bench.forgetful.add(id(1));
      bench.start(id(2), 1, { reapAfterMs });
      bench.run(20_000);
      bench.put(id(1), "k2", "v");
      const { records, hints } = bench.disks.get(id(2))!;
      expect(records.size + hints.size > 0).toBe(reapAfterMs > 0);
    }
  });

  // Paper: D12.
  test("after joins, the owners have the earlier data, and no other node does", () => {
    const bench = new Bench();
    bench.start(id(1));
    bench.found(id(1));
    for (let i = 0; i < 40; i++) bench.put(id(1), `k${i}`, `v${i}`);
    for (let n = 2; n <= 5; n++) {
      bench.start(id(n));
      bench.run(10_000);
    }
    bench.run(60_000);
    for (let i = 0; i < 40; i++) {
      const holders = [...bench.disks].filter(([, disk]) =>
        [...disk.records.keys()].some((address) => address.slice(8) === `k${i}`),
      );
      expect(holders).toHaveLength(3);
      for (let n = 1; n <= 5; n++) expect(values(bench.get(id(n), `k${i}`))).toEqual([`v${i}`]);
    }
  });

  // Paper: D22.
  test("an owner that returns gets what it missed from hints, and no hint is left", () => {
    const { bench, ids } = cluster(5);
    bench.stop(ids[2]!);
    for (let i = 0; i < 30; i++) expect(bench.put(ids[0]!, `k${i}`, `v${i}`).outcome).toBe("put");
    const owed = () => [...bench.nodes.values()].reduce((sum, node) => sum + node.inspect().hintsOwed, 0);
    expect(owed()).toBeGreaterThan(5);
    bench.start(ids[2]!);
    bench.run(30_000);
    expect(owed()).toBe(0);
    for (let i = 0; i < 30; i++) {
      const holders = [...bench.disks].filter(([, disk]) =>
        [...disk.records.keys()].some((address) => address.slice(8) === `k${i}`),
      );
      expect(holders).toHaveLength(3);
    }
  });

  // Paper: D1.
  test("writes across a network partition become siblings, and a put with their context replaces both", () => {
    const { bench, ids } = cluster(5);
    const before = bench.put(ids[0]!, "cart", "milk");
    bench.run(1_000);
    for (const a of ids.slice(0, 2))
      for (const b of ids.slice(2)) for (const link of [`${a} ${b}`, `${b} ${a}`]) bench.cut.add(link);
    bench.run(10_000);
    expect(bench.put(ids[0]!, "cart", "milk eggs", before).outcome).toBe("put");
    expect(bench.put(ids[4]!, "cart", "milk bread", before).outcome).toBe("put");
    bench.cut.clear();
    bench.run(60_000);
    for (const node of ids) expect(values(bench.get(node, "cart"))).toEqual(["milk bread", "milk eggs"]);
    const both = bench.get(ids[3]!, "cart");
    expect(bench.put(ids[3]!, "cart", "milk eggs bread", both).outcome).toBe("put");
    bench.run(5_000);
    for (const node of ids) expect(values(bench.get(node, "cart"))).toEqual(["milk eggs bread"]);
  });

  // Paper: D1.
  test("the context of a put covers that write, but no sibling that the caller has not read", () => {
    const { bench, ids } = cluster(5);
    bench.put(ids[0]!, "cart", "milk");
    const second = bench.put(ids[1]!, "cart", "eggs");
    expect(second).toMatchObject({ outcome: "put", siblings: 2 });
    bench.put(ids[1]!, "cart", "bread", second);
    expect(values(bench.get(ids[2]!, "cart"))).toEqual(["bread", "milk"]);
  });

  test("a replica does not answer a request that has expired", () => {
    const node = new DynamoNode({ id: id(1), config: defaultConfig, meta: undefined, seed: [1, 2, 3, 4], seeds: [] });
    const started = node.step({ kind: "started", at: 0 });
    for (const effect of started) {
      if (effect.kind === "store") node.step({ kind: "stored", ticket: effect.ticket, at: 0 });
      if (effect.kind === "scan") node.step({ kind: "scanned", ticket: effect.ticket, entries: [], done: true, at: 0 });
      if (effect.kind === "load-leaves") node.step({ kind: "leaves-loaded", ticket: effect.ticket, leaves: [], at: 0 });
    }
    node.step({ kind: "found-cluster", parameters: { ...defaultParameters, partitions: 16 }, at: 0 });
    const greeting = node.step({ kind: "peer-connected", peer: id(2), at: 0 }).find((effect) => effect.kind === "send");
    const epoch = greeting?.kind === "send" && greeting.message.kind === "ping" ? greeting.message.epoch : 0;
    node.step({
      kind: "message-received",
      from: id(2),
      epoch: 0,
      message: { kind: "ping", sequence: 1, epoch: 9 },
      at: 0,
    });
    const answered = (ttlMs: number, delayMs: number, key: string, at: number): boolean => {
      const message = { kind: "replica-get", request: 1, ring: 0, ttlMs, key: key as Key, counts: true } as const;
      const load = node
        .step({ kind: "message-received", from: id(2), epoch, message, at })
        .find((effect) => effect.kind === "load");
      const ticket = load?.kind === "load" ? load.ticket : 0;
      const effects = node.step({ kind: "loaded", ticket, records: [undefined], at: at + delayMs });
      return effects.some((effect) => effect.kind === "send" && effect.message.kind === "replica-get-reply");
    };
    expect(answered(100, 50, "a", 10)).toBe(true);
    expect(answered(100, 150, "b", 100)).toBe(false);
  });

  test("a retry with the same operation id makes no sibling", () => {
    const { bench, ids } = cluster(5);
    expect(bench.put(ids[0]!, "cart", "milk", undefined, 77).outcome).toBe("put");
    expect(bench.put(ids[3]!, "cart", "milk", undefined, 77).outcome).toBe("put");
    bench.run(5_000);
    expect(values(bench.get(ids[1]!, "cart"))).toEqual(["milk"]);
  });

  test("after a restart, a node creates versions under a new actor", () => {
    const { bench, ids } = cluster(1);
    const first = bench.put(ids[0]!, "cart", "milk");
    bench.stop(ids[0]!);
    bench.start(ids[0]!);
    bench.put(ids[0]!, "cart", "eggs", first);
    const minted = bench.notes.flatMap(({ note }) => (note.what === "minted" ? [note] : []));
    expect(minted.map((note) => note.fresh)).toEqual([true, true]);
    expect(minted[0]!.actor).not.toBe(minted[1]!.actor);
  });
});

// Paper: D35.
describe("a node without capacity that creates the cluster", () => {
  test("gives all data to the first node with capacity", () => {
    const bench = new Bench();
    bench.start(id(9), 0);
    bench.found(id(9));
    for (const n of [1, 2, 3, 4]) bench.start(id(n));
    bench.run(60_000);
    expect(bench.put(id(1), "a", "1").outcome).toBe("put");
    bench.run(10_000);
    expect(values(bench.get(id(3), "a"))).toEqual(["1"]);
    expect(bench.disks.get(id(9))!.records.size).toBe(0);
    const view = bench.nodes.get(id(1))!.inspect().view!;
    expect(view.claims.every((claim) => claim.owner !== id(9))).toBe(true);
    const counts = [1, 2, 3, 4].map((n) => view.claims.filter((claim) => claim.owner === id(n)).length);
    expect(counts).toEqual([4, 4, 4, 4]);
  });
});

describe("statistics", () => {
  test("come from all members, and name those that cannot be reached", () => {
    const { bench, ids } = cluster(5);
    for (let i = 0; i < 30; i++) {
      bench.put(ids[i % 5]!, `k${i}`, "1");
      bench.get(ids[(i + 1) % 5]!, `k${i}`);
    }
    const all = bench.surveys.get(bench.survey(ids[0]!))!;
    expect(all.members.map(({ node }) => node)).toEqual(ids);
    expect(all.silent).toEqual([]);
    const sum = (count: (statistics: (typeof all.members)[0]["statistics"]) => number) =>
      all.members.reduce((total, { statistics }) => total + count(statistics), 0);
    expect(sum(({ gets }) => gets.answered)).toBe(30);
    expect(sum(({ puts }) => puts.answered)).toBe(30);
    expect(sum(({ counts }) => counts.coordinated)).toBe(60);
    // Each put and each get is served by the three owners.
    expect(sum(({ counts }) => counts.served)).toBe(180);
    expect(sum(({ counts }) => counts.forwarded)).toBeGreaterThan(0);
    expect(sum(({ counts }) => counts["stood-in"])).toBe(0);
    for (const { statistics } of all.members) expect(statistics.versionsSeen).toEqual([0, 6, 0, 0, 0]);

    bench.stop(ids[4]!);
    const fewer = bench.surveys.get(bench.survey(ids[1]!))!;
    expect(fewer.members.map(({ node }) => node)).toEqual(ids.slice(0, 4));
    expect(fewer.silent).toEqual([ids[4]]);
  });

  test("end after a time limit, do not wait for a member that leaves, and refuse too many callers", () => {
    const { bench, ids } = cluster(3);
    const mute = () => bench.cut.add(`${ids[2]} ${ids[0]}`);
    mute();
    const slow = bench.survey(ids[0]!, 700);
    expect(bench.surveys.has(slow)).toBe(false);
    bench.run(699);
    expect(bench.surveys.has(slow)).toBe(false);
    bench.run(1);
    expect(bench.surveys.get(slow)).toMatchObject({ silent: [ids[2]] });
    const cutShort = bench.survey(ids[0]!, 60_000);
    bench.stop(ids[2]!);
    expect(bench.surveys.get(cutShort)).toMatchObject({ silent: [ids[2]] });
    expect(bench.surveys.get(cutShort)!.members).toHaveLength(2);
    expect(bench.nodes.get(ids[0]!)!.inspect().sizes["surveys"]).toBe(0);

    bench.start(ids[2]!);
    bench.cut.clear();
    bench.run(10_000);
    mute();
    const many = Array.from({ length: 9 }, () => bench.survey(ids[0]!, 2_000));
    expect(many.map((request) => bench.surveys.get(request)?.silent.length)).toEqual([
      ...Array.from({ length: 8 }, () => undefined),
      2,
    ]);
    bench.run(2_000);
    expect(many.every((request) => bench.surveys.has(request))).toBe(true);
  });

  test("of a node without a cluster cover only that node", () => {
    const bench = new Bench();
    bench.start(id(1));
    bench.put(id(1), "a", "1");
    const alone = bench.surveys.get(bench.survey(id(1)))!;
    expect(alone.members).toHaveLength(1);
    expect(alone.members[0]!.statistics.puts).toMatchObject({ answered: 0, failed: { "not-ready": 1 } });
    expect(alone.silent).toEqual([]);
  });

  test("count work as a fallback separately, and do not count an abandoned request as a failure", () => {
    const { bench, ids } = cluster(5);
    const owners = () => {
      const view = bench.nodes.get(ids[0]!)!.inspect().view!;
      return new Ring(view).preferenceList(partitionOf(positionOf("cart" as Key), view.claims.length)).owners;
    };
    const far = ids.find((node) => !owners().includes(node))!;
    for (const owner of owners()) bench.stop(owner);
    bench.run(10_000);
    expect(bench.put(far, "cart", "milk", undefined, 5, 1).outcome).toBe("put");
    expect(bench.nodes.get(far)!.statistics.counts).toMatchObject({ "stood-in": 1, coordinated: 1 });
    const before = bench.nodes.get(far)!.statistics;
    bench.abandoned(far, "cart");
    const { counts, gets } = bench.nodes.get(far)!.statistics;
    expect(counts.abandoned).toBe(before.counts.abandoned + 1);
    expect(gets).toEqual(before.gets);
  });
});

describe("a peer that exceeds its rate limit", () => {
  const limited = (bench: Bench) => bench.notes.flatMap(({ note }) => (note.what === "peer-limited" ? [note] : []));

  // Paper: E4.
  test("is refused immediately, tries the next node, and finally coordinates itself, so that no request fails", () => {
    const { bench, ids } = cluster(5, { peerRequestsPerSecond: 1, peerRequestsBurst: 2 });
    const far = ids.find((node) => {
      const view = bench.nodes.get(node)!.inspect().view!;
      return !new Ring(view).preferenceList(partitionOf(positionOf("cart" as Key), 16)).owners.includes(node);
    })!;
    const before = bench.now;
    let seen: ClientResult | undefined;
    for (let i = 0; i < 12; i++) {
      seen = bench.put(far, "cart", `item ${i}`, seen);
      expect(seen).toMatchObject({ outcome: "put", siblings: 1 });
    }
    expect(bench.now).toBe(before);
    expect(bench.nodes.get(far)!.statistics.puts).toMatchObject({ answered: 12 });
    // Each of the three owners accepted two puts. A refused put went on to the next owner, and the last six to all
    // three.
    expect(limited(bench)).toHaveLength(2 * 1 + 2 * 2 + 6 * 3);
    expect(bench.nodes.get(far)!.statistics.counts["stood-in"]).toBe(6);
    expect(values(bench.get(ids[0]!, "cart"))).toEqual(["item 11"]);
    bench.run(30_000);
    expect(bench.nodes.get(far)!.inspect().hintsOwed).toBe(0);
  });

  // Paper: E6.
  test("delays its background work, and loses none of it", () => {
    const { bench, ids } = cluster(5, { peerBackgroundPerSecond: 4, peerBackgroundBurst: 2 });
    bench.stop(ids[2]!);
    for (let i = 0; i < 60; i++) expect(bench.put(ids[i % 2]!, `k${i}`, `v${i}`).outcome).toBe("put");
    bench.notes.length = 0;
    bench.start(ids[2]!, 1, { peerBackgroundPerSecond: 4, peerBackgroundBurst: 2 });
    bench.run(120_000);
    expect(limited(bench).filter(({ message }) => message === "replica-put").length).toBeGreaterThan(0);
    expect([...bench.nodes.values()].map((node) => node.inspect().hintsOwed)).toEqual([0, 0, 0, 0, 0]);
  });
});

describe("a reply to a peer's request", () => {
  const START = 2 ** 20;
  const key = "cart" as Key;
  const [self, peer] = [id(1), id(2)];
  const questions = [
    { kind: "replica-get", request: 7, ring: 0, ttlMs: 5_000, key, counts: true },
    { kind: "coordinate-get", request: 7, ring: 0, ttlMs: 5_000, key, r: 1, hops: 1 },
  ] as const;

  /** The epochs of the replies from a member whose disk is slow, while the peer changes from `asked` to `then`. */
  const answersTo = (question: (typeof questions)[number], asked: Epoch, then: Epoch): Epoch[] => {
    const meta = { incarnation: 1, view: viewOf({ nodes: 2, n: 2, r: 1, w: 1 }), unopened: [] };
    const node = new DynamoNode({ id: self, config: defaultConfig, meta, seed: [1, 2, 3, 4], seeds: [] });
    const effects: Effect[] = [];
    let now = 0;
    const step = (event: EventBody): void => {
      for (const effect of node.step({ ...event, at: ++now })) {
        effects.push(effect);
        if (effect.kind === "store") step({ kind: "stored", ticket: effect.ticket });
        else if (effect.kind === "scan") step({ kind: "scanned", ticket: effect.ticket, entries: [], done: true });
        else if (effect.kind === "load-leaves") step({ kind: "leaves-loaded", ticket: effect.ticket, leaves: [] });
      }
    };
    const hear = (message: Message): void => {
      const told = effects.flatMap((each) =>
        each.kind === "send" && each.message.kind === "ping" ? [each.message] : [],
      );
      step({ kind: "message-received", from: peer, epoch: told.at(-1)?.epoch ?? 0, message });
    };
    step({ kind: "started" });
    step({ kind: "peer-connected", peer });
    hear({ kind: "ping", sequence: 1, epoch: asked });
    hear(question);
    const load = effects.findLast((effect) => effect.kind === "load")!;
    hear({ kind: "ping", sequence: 2, epoch: then });
    step({ kind: "loaded", ticket: load.ticket, records: load.reads.map(() => undefined) });
    return effects.flatMap((effect) =>
      effect.kind === "send" &&
      "request" in effect.message &&
      effect.message.request === 7 &&
      effect.message.kind.endsWith("-reply")
        ? [effect.epoch]
        : [],
    );
  };

  test.each(questions)(
    "$kind is answered if the peer has renewed its epoch, but not if it has restarted",
    (question) => {
      expect(answersTo(question, 5 * START + 1, 5 * START + 1)).toEqual([5 * START + 1]);
      expect(answersTo(question, 5 * START + 1, 5 * START + 9)).toEqual([5 * START + 9]);
      expect(answersTo(question, 5 * START + 1, 6 * START + 1)).toEqual([]);
    },
  );
});
