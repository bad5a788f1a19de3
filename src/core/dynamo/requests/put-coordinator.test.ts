/** Tests which acknowledgements complete a put while quorum members change, refuse or are slow. Node 1 coordinates. */

import { describe, expect, test } from "vitest";
import { CoordinatorFixture, KEY, REQUEST, WRITE, heldBy, nodesNamed } from "../testing/coordinator-fixture.ts";
import { type ViewOptions, nodeNamed } from "../testing/stub-environment.ts";

const failed = { outcome: "failed", failure: { code: "quorum" } };
const to = (...nodes: number[]) => nodes.map((node) => ({ to: node, hintFor: undefined }));
const targets = (fixture: CoordinatorFixture) => fixture.hints.map(({ target }) => target);
/** A cluster that consists only of the key's owners. */
const only = (nodes: number): ViewOptions => ({ ...heldBy(1, 2, 3), nodes });

describe("a put with N quorum members", () => {
  // Paper: D16.
  test("is answered when W copies are durable, the coordinator's own among them", () => {
    const fixture = new CoordinatorFixture().put();
    expect([fixture.minted, fixture.writes]).toMatchObject([[{ place: "record" }], to(2, 3)]);
    fixture.ownStored();
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3);
    expect(fixture.result?.outcome).toBe("put");
    expect(fixture.report).toMatchObject({ needed: 2, counted: 3, answered: nodesNamed(1, 3), hintedFor: [] });
    fixture.replyPut(2);
    expect([fixture.answers.length, fixture.puts.size, fixture.hints]).toEqual([1, 0, []]);
  });

  // Paper: D16.
  test("does not count the coordinator's own copy before it is durable", () => {
    const fixture = new CoordinatorFixture().put().replyPut(2);
    expect(fixture.answers).toEqual([]);
    fixture.ownStored();
    expect(fixture.report).toMatchObject({ answered: nodesNamed(2, 1) });
  });

  test("is sent to an owner that does not hold the partition yet, whose copy does not count", () => {
    // Node 3 owns the key and joins; node 4 still holds it.
    const fixture = new CoordinatorFixture(heldBy(1, 2, 4)).put();
    expect(fixture.writes).toEqual(to(2, 4, 3));
    fixture.ownStored().replyPut(3);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(4);
    expect(fixture.report).toMatchObject({ needed: 2, counted: 3 });
  });
});

describe("a put with more than N quorum members", () => {
  test("needs one more copy for each extra member", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3, 4)).put().ownStored().replyPut(4);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2);
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4 });
  });

  // Paper: D21.
  test("succeeds with W copies if no more nodes are reachable, and keeps hints for the others", () => {
    const fixture = new CoordinatorFixture({ ...heldBy(1, 2, 3, 4), nodes: 4 }).down(3, 4).put().ownStored();
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2);
    expect(fixture.report).toMatchObject({ needed: 2, counted: 4, hintedFor: nodesNamed(3, 4) });
    expect(targets(fixture)).toEqual(nodesNamed(3, 4));
  });
});

describe("an acknowledgement that lists additional quorum members", () => {
  test("makes the coordinator send them the write and raise the quorum before the acknowledgement counts", () => {
    const fixture = new CoordinatorFixture().put().ownStored();
    fixture.replyPut(2, { counted: nodesNamed(1, 2, 3, 4) });
    expect([fixture.answers, fixture.writes]).toEqual([[], to(2, 3, 4)]);
    fixture.replyPut(4);
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4 });
    fixture.replyPut(3);
    expect([fixture.puts.size, fixture.hints]).toEqual([0, []]);
  });

  test("adds those members even if it is a refusal, or its sender only keeps a hint", () => {
    for (const outcome of ["refused", "hinted"] as const) {
      const fixture = new CoordinatorFixture().put().ownStored();
      fixture.replyPut(2, { outcome, counted: nodesNamed(1, 3, 4, 5) });
      expect(fixture.writes.filter(({ hintFor }) => hintFor === undefined)).toEqual(to(2, 3, 4, 5));
      fixture.replyPut(3);
      // Both together name five quorum members, so four must answer.
      expect(fixture.answers).toEqual([]);
    }
  });

  test("adds to the members named before and removes none", () => {
    const fixture = new CoordinatorFixture().put().ownStored();
    fixture.replyPut(2, { counted: nodesNamed(1, 2, 4) }).replyPut(3, { counted: nodesNamed(5) });
    expect([fixture.answers, fixture.writes]).toEqual([[], to(2, 3, 4, 5)]);
    fixture.replyPut(4, { counted: nodesNamed(1, 2) });
    expect(fixture.report).toMatchObject({ needed: 4, counted: 5, silent: nodesNamed(5) });
  });

  test("changes nothing if it lists only known members, and never makes the coordinator send to itself", () => {
    const fixture = new CoordinatorFixture(heldBy(2, 3, 4)).put();
    fixture.replyPut(2, { counted: nodesNamed(1, 2, 3, 4) });
    expect(fixture.writes.map((sent) => sent.to)).not.toContain(1);
    const plain = new CoordinatorFixture()
      .put()
      .ownStored()
      .replyPut(2, { counted: nodesNamed(3, 2, 1) });
    expect(plain.report).toMatchObject({ needed: 2, counted: 3 });
  });

  test("causes a hint for a listed member that is down", () => {
    const fixture = new CoordinatorFixture().down(4).put().ownStored();
    fixture.replyPut(2, { counted: nodesNamed(1, 2, 3, 4) });
    expect([fixture.answers, fixture.writes.at(-1)]).toEqual([[], { to: 5, hintFor: 4 }]);
    fixture.replyPut(5);
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4, hintedFor: nodesNamed(4) });
  });

  test("makes a joining owner's existing copy count", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 4)).put().ownStored().replyPut(3);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2, { counted: nodesNamed(1, 2, 3, 4) });
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4, answered: nodesNamed(1, 3, 2) });
    expect(fixture.writes).toEqual(to(2, 4, 3));
  });

  test("causes a write or a hint for them even after the client has its answer", () => {
    const fixture = new CoordinatorFixture().put().ownStored().replyPut(2);
    expect(fixture.answers).toHaveLength(1);
    fixture.replyPut(3, { counted: nodesNamed(1, 2, 3, 4) });
    expect([fixture.writes, fixture.puts.size]).toEqual([to(2, 3, 4), 1]);
    fixture.puts.onTimeout(REQUEST);
    expect([targets(fixture), fixture.answers.length]).toEqual([nodesNamed(4), 1]);
  });
});

test("a ring change during a put sends the write to the new quorum members", () => {
  const fixture = new CoordinatorFixture()
    .put()
    .ownStored()
    .see(heldBy(1, 2, 3, 4));
  expect(fixture.writes).toEqual(to(2, 3, 4));
  fixture.replyPut(2);
  expect(fixture.answers).toEqual([]);
  fixture.replyPut(3);
  expect(fixture.report).toMatchObject({ needed: 3, counted: 4 });
});

test("a ring that changes while the record is loaded raises the quorum too", () => {
  const fixture = new CoordinatorFixture();
  fixture.put({}, () => fixture.see(heldBy(1, 2, 3, 4))).ownStored();
  expect(fixture.replyPut(2).answers).toEqual([]);
  expect(fixture.replyPut(4).report).toMatchObject({ needed: 3, counted: 4 });
});

describe("a copy at a member that is not serving reads yet", () => {
  const early = { outcome: "early" } as const;

  test("does not complete W alone: a quorum of the members that serve reads is needed, too", () => {
    const fixture = new CoordinatorFixture().put().ownStored().replyPut(3, early);
    // Two of three have the write, but only one of the two that serve reads.
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2);
    expect(fixture.report).toMatchObject({ needed: 2, counted: 3 });
  });

  test("counts if the other members also form a quorum", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3, 4)).put().ownStored().replyPut(4, early);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2);
    expect(fixture.report).toMatchObject({ needed: 3, answered: nodesNamed(1, 4, 2) });
  });

  test("may be the coordinator's own", () => {
    const fixture = new CoordinatorFixture();
    fixture.env.mayAnswerAnything = false;
    fixture.put().ownStored().replyPut(2);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3);
    expect(fixture.report).toMatchObject({ needed: 2 });
  });

  test("is enough if no other node can still reply", () => {
    const fixture = new CoordinatorFixture(only(3)).put().ownStored().replyPut(3, early);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2, { outcome: "refused" });
    expect(fixture.report).toMatchObject({ needed: 2, hintedFor: nodesNamed(2) });
    expect(targets(fixture)).toEqual(nodesNamed(2));
  });

  test("is omitted from the report of a put that fails because too few serving members replied", () => {
    const fixture = new CoordinatorFixture().put().ownStored().replyPut(3, early);
    fixture.puts.onTimeout(REQUEST);
    const report = { needed: 2, answered: nodesNamed(1), silent: nodesNamed(2) };
    expect(fixture.answers).toMatchObject([{ ...failed, report }]);
  });

  test("does not satisfy W = 1 while others may answer", () => {
    const fixture = new CoordinatorFixture();
    fixture.env.mayAnswerAnything = false;
    fixture.put({ replicas: 1 }).ownStored();
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2);
    expect(fixture.report).toMatchObject({ needed: 1 });
  });
});

describe("counting copies", () => {
  test("a node counts once, even if it is both a quorum member and a fallback", () => {
    const fixture = new CoordinatorFixture().down(2).put().ownStored();
    expect(fixture.writes).toEqual([{ to: 4, hintFor: 2 }, ...to(3)]);
    // Node 4 turns out to be a quorum member itself.
    fixture.see(heldBy(1, 2, 3, 4));
    expect(fixture.writes).toEqual([{ to: 4, hintFor: 2 }, ...to(3, 4)]);
    fixture.replyPut(4).replyPut(4);
    // Three of four are needed. The coordinator and node 4 are two, though node 4 has answered for two owners.
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3);
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4, answered: nodesNamed(1, 4, 3) });
  });

  // Paper: D21.
  test("an owner and its fallback together count as one copy", () => {
    const fixture = new CoordinatorFixture().put({ replicas: 3 }).ownStored().pass(400);
    expect(fixture.writes.slice(2)).toEqual([
      { to: 4, hintFor: 2 },
      { to: 5, hintFor: 3 },
    ]);
    fixture.replyPut(4).replyPut(2);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(5);
    expect(fixture.report).toMatchObject({ needed: 3 });
  });
});

describe("a quorum member that keeps the write as a hint", () => {
  test("counts towards W and is reported as hinted", () => {
    const fixture = new CoordinatorFixture().put().ownStored().replyPut(2, { outcome: "hinted" });
    expect(fixture.report).toMatchObject({ needed: 2, answered: nodesNamed(1, 2), hintedFor: nodesNamed(2) });
    fixture.puts.onTimeout(REQUEST);
    // Only node 3 was silent.
    expect(targets(fixture)).toEqual(nodesNamed(3));
  });

  test("is sent the write again if it is named as a member only afterwards", () => {
    // In the coordinator's ring, node 3 is a joining owner. In its own ring, it is not an owner.
    const fixture = new CoordinatorFixture(heldBy(1, 2, 4)).put().ownStored().replyPut(3, { outcome: "hinted" });
    fixture.replyPut(2, { counted: nodesNamed(1, 2, 3, 4) });
    expect([fixture.answers, fixture.writes]).toEqual([[], to(2, 4, 3, 3)]);
    fixture.replyPut(4);
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4 });
  });
});

describe("a coordinator that is not a quorum member", () => {
  /** Node 5 coordinates for the nodes 1, 2 and 3. */
  const elsewhere = () => new CoordinatorFixture(heldBy(1, 2, 3), { self: 5 });

  test("keeps its copy as a hint and reports it", () => {
    const fixture = elsewhere().put().ownStored();
    expect(fixture.minted).toMatchObject([{ place: nodeNamed(1) }]);
    fixture.replyPut(2).replyPut(1);
    expect(fixture.report).toMatchObject({ hintedFor: nodesNamed(1), needed: 2 });
  });

  test.each(["refuses", "is silent", "refuses before the hint is durable"])(
    "counts its hint for an owner that can be reached only when that owner %s",
    (how) => {
      const fixture = elsewhere().put();
      if (how !== "refuses before the hint is durable") fixture.ownStored();
      fixture.replyPut(2);
      expect(fixture.answers).toEqual([]);
      if (how === "is silent") fixture.pass(400);
      else fixture.replyPut(1, { outcome: "refused" });
      if (how === "refuses before the hint is durable") fixture.ownStored();
      expect(fixture.report?.hintedFor).toContain(nodeNamed(1));
      expect(fixture.report?.needed).toBe(2);
    },
  );

  test("does not count its own copy while it is handing over the partition", () => {
    const fixture = new CoordinatorFixture();
    fixture.env.mayStoreAnything = false;
    fixture.put().ownStored().replyPut(2);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3);
    expect(fixture.report).toMatchObject({ needed: 2, answered: nodesNamed(2, 3) });
  });

  test("fails with not-ready when its replica has handed over the partition before the dot is minted", () => {
    const fixture = new CoordinatorFixture();
    fixture.env.mayStoreAnything = false;
    const list = fixture.env.listOf(KEY)!;
    fixture.puts.start(REQUEST, KEY, WRITE, list, { n: 3, replicas: 2, owners: 0 }, 5_000);
    fixture.ownRefused("moved");
    expect(fixture.answers).toMatchObject([{ outcome: "failed", failure: { code: "not-ready" } }]);
    expect(fixture.puts.size).toBe(0);
  });
});

describe("a put with PW", () => {
  // Paper: D21.
  test("counts a fallback's hint towards W, but not towards PW", () => {
    const sloppy = new CoordinatorFixture().down(2).put({ replicas: 3, owners: 2 }).ownStored().replyPut(4);
    expect(sloppy.answers).toEqual([]);
    sloppy.replyPut(3);
    expect(sloppy.result).toMatchObject({ outcome: "put", report: { needed: 3, ownersNeeded: 2, ownersAnswered: 2 } });

    const strict = new CoordinatorFixture().put({ owners: 3 }).ownStored().replyPut(2).pass(400).replyPut(4);
    expect(strict.answers).toEqual([]);
    strict.lose(3);
    expect(strict.answers).toMatchObject([failed]);
    expect(strict.report).toMatchObject({ ownersNeeded: 3, ownersAnswered: 2, answered: nodesNamed(1, 2, 4) });
  });

  test("fails before anything is written if fewer than PW owners are reachable", () => {
    const fixture = new CoordinatorFixture().down(2, 3).put({ owners: 2 });
    expect(fixture.answers).toMatchObject([failed]);
    expect(fixture.report).toMatchObject({ needed: 2, ownersNeeded: 2, ownersAnswered: 0, elapsedMs: 0 });
    expect([fixture.minted, fixture.sent, fixture.hints, fixture.puts.size]).toEqual([[], [], [], 0]);
    expect(fixture.env.notes).toContainEqual({ what: "owners-unreachable", key: KEY });
  });

  test("counts the copy of a non-owner coordinator towards W only", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3), { self: 4 }).down(3).put({ owners: 2 });
    fixture.ownStored().replyPut(1);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2);
    expect(fixture.report).toMatchObject({ ownersAnswered: 2 });
  });

  test("counts neither a former owner that still holds the partition nor a new one that does not hold it yet", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 4), { self: 4 }).put({ owners: 2 });
    fixture.ownStored().replyPut(3).replyPut(1);
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(2);
    expect(fixture.report).toMatchObject({ ownersAnswered: 2 });
    // PW = 3 is not lowered to the two owners that hold the partition.
    const three = new CoordinatorFixture(heldBy(1, 2, 4), { self: 4 }).put({ replicas: 1, owners: 3 });
    expect(three.answers).toMatchObject([failed]);
  });

  test("is lowered to the number of owners, as N is", () => {
    const fixture = new CoordinatorFixture(only(2)).put({ replicas: 3, owners: 3 }).ownStored().replyPut(2);
    expect(fixture.result).toMatchObject({ outcome: "put", report: { needed: 2, ownersNeeded: 2 } });
  });

  test("does not count an owner that replies that it is not an owner", () => {
    const fixture = new CoordinatorFixture().put({ owners: 2 }).ownStored().replyPut(2, { owner: false });
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3, { owner: false });
    expect(fixture.answers).toMatchObject([failed]);
    expect(fixture.report).toMatchObject({ answered: nodesNamed(1, 2, 3), ownersAnswered: 1 });
  });

  test("counts an owner that does not serve reads yet, but not one that keeps the write as a hint", () => {
    const fixture = new CoordinatorFixture().put({ replicas: 1, owners: 2 });
    fixture.replyPut(2, { outcome: "hinted" }).ownStored();
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3, { outcome: "early" });
    expect(fixture.report).toMatchObject({ answered: nodesNamed(2, 1, 3), ownersAnswered: 2 });
  });

  test("does not replace W: a quorum of the members that serve reads is still needed", () => {
    const fixture = new CoordinatorFixture().put({ owners: 2 }).replyPut(2, { outcome: "early" }).ownStored();
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3);
    expect(fixture.report).toMatchObject({ ownersAnswered: 3 });
  });

  test("counts an owner that another node has listed, once it replies as an owner", () => {
    const fixture = new CoordinatorFixture().put({ owners: 3 }).ownStored();
    fixture.replyPut(2, { counted: nodesNamed(1, 2, 4) }).replyPut(3, { owner: false });
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(4, { owner: true });
    expect(fixture.report).toMatchObject({ counted: 4, ownersAnswered: 3 });
  });
});

test.each([
  [5, 400],
  [600, 600],
  [4_000, 800],
])("when acknowledgements usually take %i ms, a put asks fallbacks after %i ms", (usualMs, fallbackAtMs) => {
  const fixture = new CoordinatorFixture(heldBy(1, 2, 3), { hedges: true }).usedTo(usualMs).put();
  expect(fixture.pass(fallbackAtMs - 1).asked(4)).toBeUndefined();
  // A percentile is up to a fifth too high.
  expect(fixture.pass(fallbackAtMs * 0.2).asked(4)).toBeDefined();
});

describe("the durability of a put's copies", () => {
  const durabilities = ({ minted, sent }: CoordinatorFixture) => [
    ...minted.map(({ durability }) => durability),
    ...sent.map(({ to: node, message }) => [node, message.kind === "replica-put" ? message.durability : ""]),
  ];

  // Paper: D39.
  test("the last reachable member flushes its copy soon, and the client does not wait for the flush", () => {
    const fixture = new CoordinatorFixture().put();
    expect(durabilities(fixture)).toEqual(["relaxed", [2, "relaxed"], [3, "soon"]]);
    fixture.ownStored().replyPut(2);
    expect(fixture.result).toMatchObject({ outcome: "put", report: { strictNeeded: 0, strictAnswered: 0 } });
    expect(durabilities(new CoordinatorFixture().down(3).put())).toEqual(["relaxed", [2, "soon"], [4, "relaxed"]]);
    expect(durabilities(new CoordinatorFixture(only(1)).put({ replicas: 1 }))).toEqual(["soon"]);
  });

  test("the flushed copy may be a fallback's copy or the coordinator's own hint", () => {
    const fixture = new CoordinatorFixture().put().lose(3);
    expect(durabilities(fixture).at(-1)).toEqual([4, "soon"]);
    fixture.lose(4).lose(5);
    expect(fixture.hints.at(-1)).toMatchObject({ durability: "soon" });
  });

  // Paper: D39.
  test("in a buffered bucket, all other copies are acknowledged from memory, and the report counts them", () => {
    const fixture = new CoordinatorFixture().put({ buffered: true });
    expect(durabilities(fixture)).toEqual(["buffered", [2, "buffered"], [3, "soon"]]);
    fixture.ownStored().replyPut(2, { durability: "buffered" });
    expect(fixture.report).toMatchObject({ answered: nodesNamed(1, 2), inMemory: 1 });
    const strict = new CoordinatorFixture().put({ buffered: true, strict: 1 });
    expect(durabilities(strict)).toEqual(["strict", [2, "strict"], [3, "strict"]]);
  });

  // Paper: D39.
  test("a put with DW waits for DW strict copies, however many others are acknowledged", () => {
    const fixture = new CoordinatorFixture().put({ replicas: 1, strict: 2 }).ownStored();
    fixture.replyPut(2, { durability: "strict" });
    expect(fixture.answers).toEqual([]);
    fixture.replyPut(3, { durability: "strict" });
    expect(fixture.report).toMatchObject({ needed: 2, strictNeeded: 2, strictAnswered: 2 });
  });

  test("a put fails once too few copies can still be strict", () => {
    const three = new CoordinatorFixture().put({ strict: 3 }).ownStored().replyPut(2, { durability: "strict" });
    expect(three.answers).toEqual([]);
    expect(three.replyPut(3, { durability: "strict" }).answers).toMatchObject([failed]);
    const two = new CoordinatorFixture(only(2)).put({ strict: 3 });
    two.ownStored("strict").replyPut(2, { durability: "strict" });
    expect(two.result).toMatchObject({ outcome: "put", report: { strictNeeded: 2 } });
  });
});

describe("an owner that is late", () => {
  /** Nodes 2 and 3 have just taken a second to acknowledge an earlier put. */
  const busy = () => {
    const fixture = new CoordinatorFixture().down(4, 5).put().ownStored().pass(1_000).replyPut(2).replyPut(3);
    fixture.env.down.clear();
    fixture.answers.length = 0;
    return fixture;
  };

  test("gets no fallback while it is busy, but gets one once it has fallen silent", () => {
    const fixture = busy().put().ownStored().replyPut(2);
    expect(fixture.pass(1_200).asked(4)).toBeUndefined();
    expect(fixture.pass(400).writes.at(-1)).toEqual({ to: 4, hintFor: 3 });
  });

  test("gets a fallback if the caller needs its copy and no other node is late, even with many puts in flight", () => {
    const fixture = new CoordinatorFixture().down(4, 5).put().ownStored().replyPut(2).pass(4_900).replyPut(3);
    fixture.env.down.clear();
    fixture.answers.length = 0;
    fixture.waitingPuts(128).put({ replicas: 3 }).ownStored().replyPut(2);
    expect(fixture.pass(2_000).asked(4)).toBeUndefined();
    expect(fixture.pass(500).writes.at(-1)).toEqual({ to: 4, hintFor: 3 });
  });

  test("does not take the only fallback from an owner that is down", () => {
    const fixture = new CoordinatorFixture(only(4)).down(3);
    fixture.env.slowPeers.add(nodeNamed(2));
    fixture.put({ replicas: 3 }).ownStored();
    expect([fixture.answers, fixture.writes]).toEqual([[], [...to(2), { to: 4, hintFor: 3 }]]);
    expect(fixture.replyPut(4).replyPut(2).result?.outcome).toBe("put");
  });

  test("gets a fallback immediately if its link is lost, however busy it was", () => {
    expect(busy().put().lose(3).writes.at(-1)).toEqual({ to: 4, hintFor: 3 });
  });

  test.each([
    { late: 3, byMs: 4_900, others: 0, hints: 1 },
    { late: 3, byMs: 4_900, others: 16, hints: 0 },
    { late: 2, byMs: 4_900, others: 16, hints: 0 },
    { late: 2, byMs: 1, others: 16, hints: 1 },
    { late: 2, byMs: 1, others: 128, hints: 0 },
  ])("gets $hints hints beside $others puts, if node $late took $byMs ms", ({ late, byMs, others, hints }) => {
    const fixture = new CoordinatorFixture(only(3))
      .put()
      .ownStored()
      .replyPut(5 - late)
      .pass(byMs)
      .replyPut(late);
    fixture.answers.length = 0;
    expect(fixture.waitingPuts(others).put().ownStored().replyPut(2).pass(5_000).hints).toHaveLength(hints);
  });

  test("gets a hint at the coordinator only when the put ends, and the failure report lists the hint", () => {
    const fixture = new CoordinatorFixture(only(3)).put().ownStored().pass(4_999);
    expect([fixture.hints, fixture.flushes]).toEqual([[], 1]);
    expect(targets(fixture.pass(1))).toEqual(nodesNamed(2, 3));
    expect(fixture.report?.hintedFor).toEqual(nodesNamed(2, 3));
  });
});

test("a put with pw=3 succeeds when the link to an owner closes but a route remains", () => {
  const fixture = new CoordinatorFixture().put({ replicas: 3, owners: 3 }).ownStored().replyPut(2);
  fixture.puts.onPeerDown(nodeNamed(3));
  expect([fixture.answers, fixture.writes]).toEqual([[], to(2, 3, 3)]);
  fixture.replyPut(3);
  expect([fixture.result?.outcome, fixture.puts.size, fixture.hints]).toEqual(["put", 0, []]);
});
