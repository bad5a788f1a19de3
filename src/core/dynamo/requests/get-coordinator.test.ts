/** Tests which replies complete a get while quorum members change, refuse or are slow. Node 1 coordinates. */

import { describe, expect, test } from "vitest";
import { recordDigest } from "../repair/merkle-forest.ts";
import {
  CoordinatorFixture,
  KEY,
  getReply,
  heldBy,
  keyIn,
  nodesNamed,
  recordOf,
} from "../testing/coordinator-fixture.ts";
import { sync } from "../replica/dvvset.ts";
import { type ViewOptions, nodeNamed } from "../testing/stub-environment.ts";

const [one, two] = [recordOf(1), recordOf(2)];
const both = sync(one, two);
const members = (...nodes: number[]) => nodes.map((node) => ({ node, counts: true }));
const fallback = (node: number) => ({ node, counts: false });
const failed = { outcome: "failed", failure: { code: "quorum" } };

describe("a get with N quorum members", () => {
  // Paper: D17, D18, D19.
  test("is answered by R of them, merges their records and repairs the replicas that are behind", () => {
    const fixture = new CoordinatorFixture().get();
    expect(fixture.reads).toEqual(members(1, 2, 3));
    fixture.ownRead(one);
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(3, { set: two });
    expect(fixture.result).toMatchObject({ outcome: "got", set: both, first: nodeNamed(1) });
    expect(fixture.report).toMatchObject({
      needed: 2,
      counted: 3,
      answered: nodesNamed(1, 3),
      silent: nodesNamed(2),
    });
    // The coordinator waits for the third answer before it repairs.
    expect([fixture.merged, fixture.repaired]).toEqual([[], []]);
    fixture.replyGet(2);
    expect(fixture.merged).toEqual([both]);
    expect(fixture.repaired).toEqual([
      { node: 3, set: both },
      { node: 2, set: both },
    ]);
    expect(fixture.gets.size).toBe(0);
  });

  // Paper: D17.
  test("does not count a replica whose disk failed", () => {
    const fixture = new CoordinatorFixture({ ...heldBy(1, 2, 3), nodes: 3 }).get().ownRead();
    fixture.replyGet(2, { outcome: "failed" });
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(3, { set: one });
    expect(fixture.report).toMatchObject({ needed: 2, answered: nodesNamed(1, 3) });
  });

  // Paper: D17.
  test("asks a fallback instead of a member that is down, and does not repair the fallback", () => {
    const fixture = new CoordinatorFixture().down(2).get();
    expect(fixture.reads).toEqual([...members(1), fallback(4), ...members(3)]);
    fixture.ownRead(one).replyGet(4, { set: two });
    expect(fixture.result).toMatchObject({ outcome: "got", set: both });
    fixture.replyGet(3, { set: one });
    expect([fixture.merged, fixture.repaired.map(({ node }) => node)]).toEqual([[both], [3]]);
  });

  test("fails if only fallbacks reply and none has a record, because they cannot know that the key is missing", () => {
    const fixture = new CoordinatorFixture(heldBy(2, 3)).down(2, 3).get();
    expect(fixture.reads.filter(({ counts }) => counts).map(({ node }) => node)).not.toContain(2);
    for (const { node } of fixture.reads) if (node !== 1) fixture.replyGet(node);
    if (fixture.reads.some(({ node }) => node === 1)) fixture.ownRead();
    expect(fixture.answers).toMatchObject([failed]);
  });
});

describe("a get with more than N quorum members", () => {
  test("needs one more reply for each extra member", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3, 4)).get();
    expect(fixture.reads).toEqual(members(1, 2, 3, 4));
    fixture.ownRead(one).replyGet(4, { set: one });
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(2, { set: two });
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4 });
    expect(new CoordinatorFixture(heldBy(1, 2, 3, 4)).get({ replicas: 1 }).ownRead(one).answers).toEqual([]);
  });

  test("succeeds with R replies if no more nodes are reachable", () => {
    const fixture = new CoordinatorFixture({ ...heldBy(1, 2, 3, 4), nodes: 4 }).down(3, 4).get().ownRead(one);
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(2, { set: two });
    expect(fixture.report).toMatchObject({ needed: 2, counted: 4 });
  });
});

describe("a reply that lists additional quorum members", () => {
  test("makes the coordinator ask them and raise the quorum before the reply counts", () => {
    const fixture = new CoordinatorFixture().get().ownRead(one);
    fixture.replyGet(2, { set: one, counted: nodesNamed(1, 2, 3, 4) });
    expect(fixture.answers).toEqual([]);
    expect(fixture.reads).toEqual(members(1, 2, 3, 4));
    fixture.replyGet(4, { set: two });
    expect(fixture.result).toMatchObject({ outcome: "got", set: both, report: { needed: 3, counted: 4 } });
  });

  test("adds to the known members, whatever its outcome", () => {
    for (const outcome of ["missing", "failed", "moved"] as const) {
      const fixture = new CoordinatorFixture().get().ownRead(one);
      fixture.replyGet(2, { outcome, counted: nodesNamed(4) });
      fixture.replyGet(3, { set: one, counted: nodesNamed(5) });
      // If node 5 was asked earlier as a fallback for node 2, it is asked again as a quorum member.
      expect(new Set(fixture.reads.map(({ node }) => node))).toEqual(new Set([1, 2, 3, 4, 5]));
      expect(fixture.reads.at(-1)).toEqual({ node: 5, counts: true });
      fixture.replyGet(4, { set: two });
      // All answers together name five quorum members, so four must answer.
      expect(fixture.answers).toHaveLength(outcome === "missing" ? 1 : 0);
      fixture.replyGet(5, { set: one });
      expect(fixture.result).toMatchObject({ outcome: "got", set: both, report: { needed: 4, counted: 5 } });
    }
  });

  test("may name the coordinator, which still does not count as an owner", () => {
    // The nodes 2, 3 and 4 own the keys of partition 1.
    const fixture = new CoordinatorFixture(heldBy(2, 3, 4)).get({ replicas: 1, owners: 2 }, keyIn(1));
    fixture.replyGet(2, { set: one, counted: nodesNamed(1, 2, 3, 4) }).ownRead(one);
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(3, { set: two });
    expect(fixture.report).toMatchObject({ ownersNeeded: 2, ownersAnswered: 2 });
  });

  test("makes the coordinator ask a fallback for a listed member that is down", () => {
    const fixture = new CoordinatorFixture().down(4).get().ownRead(one);
    fixture.replyGet(2, { set: one, counted: nodesNamed(1, 2, 3, 4) });
    expect(fixture.reads.slice(3)).toEqual([fallback(5)]);
    fixture.replyGet(5, { set: two });
    expect(fixture.report).toMatchObject({ needed: 3, counted: 4 });
  });

  // Paper: D18.
  test("causes no further requests once the client has its answer", () => {
    const fixture = new CoordinatorFixture().get().ownRead(one).replyGet(2, { set: one });
    expect(fixture.answers).toHaveLength(1);
    fixture.replyGet(3, { set: one, counted: nodesNamed(4, 5) });
    expect(fixture.reads).toEqual(members(1, 2, 3));
    expect(fixture.gets.size).toBe(0);
  });
});

test("a ring change during a get makes the coordinator ask the new quorum members", () => {
  const fixture = new CoordinatorFixture()
    .get()
    .ownRead(one)
    .see(heldBy(1, 2, 3, 4));
  expect(fixture.reads).toEqual(members(1, 2, 3, 4));
  fixture.replyGet(2, { set: one });
  expect(fixture.answers).toEqual([]);
  fixture.replyGet(4, { set: two });
  expect(fixture.report).toMatchObject({ needed: 3, counted: 4 });
});

describe('when a replica replies "moved"', () => {
  /** All nodes are quorum members, so there are no fallbacks. */
  const three: ViewOptions = { ...heldBy(1, 2, 3), nodes: 3 };
  const moved = { outcome: "moved" } as const;

  test("a fallback is asked only if no other quorum member becomes known within slowReplyMs", () => {
    const fixture = new CoordinatorFixture().get().ownRead(one).replyGet(2, moved).pass(399);
    expect([fixture.answers, fixture.reads.slice(3)]).toEqual([[], []]);
    fixture.pass(1);
    expect([fixture.answers, fixture.reads.slice(3)]).toEqual([[], [fallback(4)]]);
    fixture.replyGet(3, { set: two });
    expect(fixture.result).toMatchObject({ set: both, report: { answered: nodesNamed(1, 3) } });
  });

  test("a reply that arrives after slowReplyMs does not leave the get waiting for its deadline", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3, 4, 5)).get().ownRead(one).replyGet(2, { set: two });
    fixture.pass(1_000).replyGet(3, moved).replyGet(4, moved).replyGet(5, moved);
    expect(fixture.answers).toEqual([]);
    fixture.pass(400);
    expect(fixture.result).toMatchObject({ outcome: "got", set: both, report: { answered: nodesNamed(1, 2) } });
  });

  test("the coordinator's own replica is treated like any other", () => {
    const fixture = new CoordinatorFixture(three).get().ownRead("moved").replyGet(2, { set: one });
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(3, { set: two });
    expect(fixture.result).toMatchObject({ first: nodeNamed(2), report: { answered: nodesNamed(2, 3) } });
    // Its own record is unknown, so it is not repaired.
    expect([fixture.merged, fixture.repaired.map(({ node }) => node)]).toEqual([[], [2, 3]]);
  });

  test("if too few are left, the get waits for the new ring and asks the quorum members that it names", () => {
    const fixture = new CoordinatorFixture().down(4, 5).get().ownRead(one).replyGet(2, moved).replyGet(3, moved);
    expect(fixture.answers).toEqual([]);
    fixture.env.down.clear();
    fixture.see(heldBy(1, 4, 5));
    expect(fixture.reads.slice(3)).toEqual(members(4, 5));
    fixture.replyGet(4, { set: two }).replyGet(5, { set: two });
    // The members of both rings count: four of five are needed, and two of the five have moved.
    expect(fixture.answers).toEqual([]);
    fixture.pass(400);
    expect(fixture.result).toMatchObject({ set: both, report: { answered: nodesNamed(1, 4, 5) } });
  });

  // Paper: D18.
  test("if too few are left and no new ring comes, the get asks them again and fails when they keep refusing", () => {
    const fixture = new CoordinatorFixture(three).get().ownRead(one).replyGet(2, moved).replyGet(3, moved).pass(499);
    expect([fixture.answers, fixture.reads]).toEqual([[], members(1, 2, 3)]);
    fixture.pass(1);
    expect(fixture.reads.slice(3)).toEqual(members(2, 3));
    for (let again = 0; again < 5; again++) {
      expect(fixture.answers).toEqual([]);
      fixture.replyGet(2, moved).replyGet(3, moved).pass(200);
    }
    expect(fixture.answers).toMatchObject([{ ...failed, report: { elapsedMs: 1_400 } }]);
    expect(fixture.gets.size).toBe(0);
  });

  test("a holder that did not serve reads yet is asked again and answers", () => {
    const fixture = new CoordinatorFixture({ ...heldBy(1, 2), nodes: 2 }).get().ownRead(one).replyGet(2, moved);
    fixture.pass(500);
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(2, { set: one });
    expect(fixture.report).toMatchObject({ needed: 2, answered: nodesNamed(1, 2) });
  });

  test("a get waits for a new holder while their link has a backlog, and fails after the timeout's silence", () => {
    const fixture = new CoordinatorFixture({ ...heldBy(1, 2), nodes: 2 }).get().ownRead(one);
    const { env } = fixture;
    fixture.renewedUntil = () => env.now + 3_000;
    const refuse = (times: number, isMoving: boolean) => {
      for (let i = 0; i < times; i++) {
        if (isMoving) env.progress.set(nodeNamed(2), env.now);
        fixture.replyGet(2, moved).pass(500);
      }
    };
    refuse(60, true);
    refuse(6, false);
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(2, moved).pass(3_000);
    expect(fixture.answers).toMatchObject([failed]);
  });

  test("a get does not wait when enough others answer", () => {
    const fixture = new CoordinatorFixture(three).get().replyGet(2, moved).ownRead(one);
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(3, { set: one });
    expect(fixture.report).toMatchObject({ needed: 2, answered: nodesNamed(1, 3) });
  });

  test("a larger quorum shrinks to R only after it has waited for a new ring", () => {
    const fixture = new CoordinatorFixture({ ...heldBy(1, 2, 3, 4), nodes: 4 }).get().ownRead(one);
    fixture.replyGet(2, { set: one }).replyGet(3, moved).replyGet(4, moved);
    expect(fixture.answers).toEqual([]);
    fixture.pass(400);
    expect(fixture.report).toMatchObject({ needed: 2, counted: 4 });
  });
});

describe("a get with PR", () => {
  test("waits for PR owners, regardless of replies from fallbacks", () => {
    const fixture = new CoordinatorFixture().down(3).get({ owners: 2 }).ownRead(one).replyGet(4);
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(2);
    expect(fixture.report).toMatchObject({ needed: 2, ownersNeeded: 2, ownersAnswered: 2 });
  });

  test("fails immediately if too few owners are reachable, and asks no further fallbacks", () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3), { self: 4 }).down(1, 2).get({ replicas: 1, owners: 2 });
    expect(fixture.answers).toMatchObject([failed]);
    expect(fixture.report).toMatchObject({ needed: 2, ownersNeeded: 2, ownersAnswered: 0 });
    const later = new CoordinatorFixture().get({ owners: 3 }).ownRead(one).replyGet(2).lose(3);
    expect(later.answers).toMatchObject([failed]);
    expect(later.report).toMatchObject({ needed: 3, ownersNeeded: 3, ownersAnswered: 2 });
    expect(later.asked(5)).toBeUndefined();
  });

  test("needs PR replies if PR is greater than R", () => {
    const fixture = new CoordinatorFixture().get({ replicas: 1, owners: 2 }).ownRead();
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(2);
    expect(fixture.report).toMatchObject({ needed: 2, ownersNeeded: 2, answered: nodesNamed(1, 2) });
  });

  test("does not count an owner whose disk failed, or that does not see itself as an owner", () => {
    const broken = new CoordinatorFixture().get({ replicas: 1, owners: 3 }).ownRead("failed");
    expect(broken.answers).toMatchObject([failed]);
    const stale = new CoordinatorFixture().get({ owners: 3 }).ownRead().replyGet(2, { owner: false });
    expect(stale.answers).toMatchObject([failed]);
  });

  test('waits after "moved" until it learns of the new owner, at most slowReplyMs', () => {
    const fixture = new CoordinatorFixture().get({ replicas: 1, owners: 3 }).ownRead(one).replyGet(2);
    fixture.replyGet(3, { outcome: "moved", owner: false, counted: nodesNamed(1, 2, 4) });
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(4, { set: two, owner: true });
    expect(fixture.report).toMatchObject({ ownersAnswered: 3 });
    const alone = new CoordinatorFixture().get({ replicas: 1, owners: 3 });
    alone.replyGet(3, { outcome: "moved", owner: false }).pass(399);
    expect(alone.answers).toEqual([]);
    alone.pass(1);
    expect(alone.answers).toMatchObject([failed]);
  });
});

describe("a hedged get", () => {
  /** Replies usually take 40 ms. The coordinator has read its own record, and the nodes 2 and 3 are silent. */
  const slow = () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3), { hedges: true }).usedTo(40);
    return fixture.get().ownRead(one);
  };

  test("asks a fallback after the 99th percentile of recent reply times, not before", () => {
    const fixture = slow().pass(39);
    expect(fixture.hedged).toEqual([]);
    fixture.pass(10);
    expect(fixture.hedged).toEqual([4]);
  });

  test("counts the fallback only once a quorum member has disconnected or been silent for slowReplyMs", () => {
    const fixture = slow().pass(50).replyGet(4, { set: two });
    expect(fixture.answers).toEqual([]);
    fixture.lose(2);
    expect(fixture.report).toMatchObject({ answered: nodesNamed(1, 4), elapsedMs: 50 });
    const patient = slow().pass(50).replyGet(4).pass(349);
    expect(patient.answers).toEqual([]);
    patient.pass(1);
    expect(patient.report).toMatchObject({ answered: nodesNamed(1, 4), elapsedMs: 400 });
    expect(patient.asked(5)).toBeUndefined();
  });

  test("merges the fallback's record even if its reply does not count", () => {
    const fixture = slow().pass(50).replyGet(4, { set: two }).replyGet(3);
    expect(fixture.result).toMatchObject({ set: both, report: { answered: nodesNamed(1, 3) } });
  });

  test("is sent only if there are enough samples, budget is left and a reply is missing", () => {
    const fresh = new CoordinatorFixture(heldBy(1, 2, 3), { hedges: true }).get().pass(399);
    expect(fresh.sent).toHaveLength(2);
    const poor = new CoordinatorFixture(heldBy(1, 2, 3), { hedges: true }).usedTo(40, 0).get().pass(399);
    expect([poor.hedged, poor.sent.length]).toEqual([[], 2]);
    poor.pass(1);
    expect(poor.asked(4)).toBeDefined();
    expect(slow().replyGet(2).pass(399).hedged).toEqual([]);
  });

  test("asks the next fallback after slowReplyMs if the first one failed or disconnected", () => {
    const unread = slow().pass(50).replyGet(4, { outcome: "failed" }).pass(350).replyGet(5, { set: two });
    expect(unread.report).toMatchObject({ answered: nodesNamed(1, 5) });
    const lost = slow().pass(50).lose(4).pass(350).replyGet(5);
    expect(lost.report).toMatchObject({ answered: nodesNamed(1, 5) });
  });
});

describe("a hedged get whose quorum members change", () => {
  const waitsForThree = () => {
    const fixture = new CoordinatorFixture(heldBy(1, 2, 3), { hedges: true }).usedTo(40);
    return fixture.get({ replicas: 3 }).ownRead(one).replyGet(2, { set: one });
  };

  test('does not count a hedged reply in place of a "moved" member before slowReplyMs', () => {
    const fixture = waitsForThree().pass(50).replyGet(4, { set: two }).replyGet(3, { outcome: "moved" }).pass(349);
    expect(fixture.answers).toEqual([]);
    fixture.pass(1);
    expect(fixture.report).toMatchObject({ answered: nodesNamed(1, 2, 4), elapsedMs: 400 });
  });

  test("asks a hedged node again if it turns out to be a quorum member, and ignores its first reply", () => {
    const fixture = waitsForThree().pass(50);
    const hedge = fixture.asked(4)!;
    expect(hedge.message).toMatchObject({ counts: false });
    fixture.replyGet(3, { counted: nodesNamed(1, 2, 3, 4) });
    expect(fixture.asked(4)?.message).toMatchObject({ counts: true });
    fixture.gets.onReply(nodeNamed(4), getReply({ request: hedge.request, owner: false }));
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(4, { set: two, owner: true });
    expect(fixture.report).toMatchObject({ needed: 4, counted: 4 });
  });

  test("asks a fallback that has already replied again if it turns out to be a quorum member", () => {
    const fixture = new CoordinatorFixture().down(3).get({ replicas: 3 }).ownRead(one).replyGet(4, { set: two });
    expect(fixture.answers).toEqual([]);
    fixture.replyGet(2, { counted: nodesNamed(1, 2, 4) });
    expect([fixture.answers, fixture.asked(4)?.message]).toMatchObject([[], { counts: true }]);
    fixture.replyGet(4, { outcome: "moved" });
    expect(fixture.answers).toEqual([]);
  });
});

describe('the reply "same"', () => {
  test("refers to the version whose digest was sent, even if the coordinator's record has changed since", () => {
    const fixture = new CoordinatorFixture();
    fixture.inMemory = { set: one, digest: 7 };
    expect(fixture.get().asked(2)?.message).toMatchObject({ has: 7 });
    fixture.inMemory = { set: both, digest: 8 };
    fixture.replyGet(2, { outcome: "same" }).replyGet(3, { set: two }).ownRead(both);
    expect(fixture.result).toMatchObject({ outcome: "got", set: both });
    expect(fixture.repaired.map(({ node }) => node)).toEqual([2, 3]);
  });

  function beforeOwnRead(): CoordinatorFixture {
    const fixture = new CoordinatorFixture();
    fixture.inMemory = { set: undefined, digest: recordDigest(KEY, one) };
    fixture.get().replyGet(2, { outcome: "same" }).replyGet(3, { outcome: "same" });
    expect(fixture.answers).toEqual([]);
    return fixture;
  }

  test("waits for the coordinator's disk if only the digest was in memory", () => {
    const fixture = beforeOwnRead().ownRead(one);
    expect(fixture.result).toMatchObject({ outcome: "got", set: one });
    expect(fixture.repaired).toEqual([]);
  });

  test.each([
    ["has lost the record", (fixture: CoordinatorFixture) => fixture.ownRead()],
    ["is slow", (fixture: CoordinatorFixture) => fixture.pass(400)],
  ])("is asked again for the value if the coordinator's disk %s", (_, fault) => {
    const fixture = fault(beforeOwnRead());
    expect(fixture.answers).toEqual([]);
    expect(fixture.asked(2)?.message).toMatchObject({ has: undefined });
    fixture.replyGet(2, { set: one }).replyGet(3, { set: one });
    expect(fixture.result).toMatchObject({ outcome: "got", set: one });
  });

  test("does not count if no digest was sent", () => {
    expect(new CoordinatorFixture().get().ownRead().replyGet(2, { outcome: "same" }).answers).toEqual([]);
  });
});

test("a get with pr=3 succeeds when the link to an owner closes but a route remains", () => {
  const fixture = new CoordinatorFixture().get({ replicas: 3, owners: 3 }).ownRead(one).replyGet(2, { set: one });
  fixture.gets.onPeerDown(nodeNamed(3));
  expect([fixture.answers, fixture.reads]).toEqual([[], members(1, 2, 3, 3)]);
  fixture.replyGet(3, { set: two });
  expect(fixture.result).toMatchObject({ outcome: "got", set: both });
});
