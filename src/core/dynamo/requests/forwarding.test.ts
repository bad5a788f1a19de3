/** Tests which node a request is forwarded to first, which is tried next, and what happens when none is left. */

import { describe, expect, test } from "vitest";
import * as fc from "fast-check";
import { CoordinatorFixture, type FixtureOptions, KEY, WRITE, heldBy } from "../testing/coordinator-fixture.ts";
import { EMPTY } from "../replica/dvvset.ts";
import { type ForwardedRequest, HOPS_MAX } from "./forwarded-request.ts";
import { HEDGED_ONE_IN } from "./hedging.ts";
import type { Key } from "../protocol/identifiers.ts";
import type { ClientResult, RequestReport } from "../protocol/message.ts";
import { nodeNamed } from "../testing/stub-environment.ts";

const put: ForwardedRequest = { kind: "put", key: KEY, write: WRITE };
const get: ForwardedRequest = { kind: "get", key: KEY, r: 2, pr: 1 };
const failed = (code: "quorum" | "not-ready" | "overloaded"): ClientResult => ({
  outcome: "failed",
  failure: { code },
  report: undefined,
});
const stored: ClientResult = { outcome: "put", clock: [], siblings: 1, report: {} as RequestReport };

/** Node 4 receives a request for a key that nodes 1, 2 and 3 own. Nodes 5 and 6 are also members. */
const member = (options: FixtureOptions = {}) =>
  new CoordinatorFixture({ ...heldBy(1, 2, 3), nodes: 6 }, { self: 4, hedges: true, ...options });
/** The same cluster, as seen by a light client. */
const lightClient = () => member({ self: 99, light: true });

const receivers = ({ sent }: CoordinatorFixture) => sent.map(({ to }) => to);

describe("the write coordinator that the context names", () => {
  // Paper: D15.
  test("is asked first, whatever the order of the preference list", () => {
    const fixture = member().forward(put, { prefer: nodeNamed(3) });
    expect(receivers(fixture)).toEqual([3]);
    expect(fixture.env.notes).toContainEqual({ what: "coordinator-preferred", key: KEY, node: nodeNamed(3) });
  });

  // Paper: D15.
  test("is skipped if it is not a quorum member or is unreachable", () => {
    expect(receivers(member().forward(put, { prefer: nodeNamed(5) }))).toEqual([1]);
    const fixture = member()
      .down(3)
      .forward(put, { prefer: nodeNamed(3) });
    expect(receivers(fixture)).toEqual([1]);
    expect(fixture.env.notes.map(({ what }) => what)).not.toContain("coordinator-preferred");
  });

  // Paper: D14.
  test("is replaced by this node, if this node is a quorum member, when it disconnects, is slow or refuses", () => {
    for (const fails of ["lost", "slow", "refuses"] as const) {
      const fixture = member().forward(put, { prefer: nodeNamed(2), countsHere: true });
      const { request } = fixture.asked(2)!;
      if (fails === "lost") fixture.lose(2);
      else if (fails === "slow") fixture.pass(1_200);
      else fixture.replyForwarded(2, failed("not-ready"));
      expect([fixture.exhausted.length, receivers(fixture), fixture.forwarding.size]).toEqual([1, [2], 0]);
      // Its late answer is ignored.
      fixture.forwarding.onReply(nodeNamed(2), request, stored);
      expect(fixture.answers).toEqual([]);
    }
  });
});

// Paper: D14, D46.
test("a put has the same operation id at every node that is asked, and the number of hops so far", () => {
  const fixture = member().forward(put, { hops: 2 });
  for (const node of [1, 2, 3]) {
    expect(fixture.exhausted).toEqual([]);
    expect(fixture.asked(node)?.message).toMatchObject({ hops: 2, write: { operation: WRITE.operation } });
    fixture.replyForwarded(node, failed("overloaded"));
  }
  expect(receivers(fixture)).toEqual([1, 2, 3]);
  expect(fixture.exhausted).toHaveLength(1);
});

test("a forwarded put keeps its key busy until it ends, because it may be sent again; a get does not", () => {
  const { forwarding } = member();
  forwarding.start(1, get, { hops: 1 }, 5_000);
  expect(forwarding.concerns(KEY)).toBe(false);
  forwarding.start(2, put, { hops: 1 }, 5_000);
  expect([forwarding.concerns(KEY), forwarding.concerns("carts/bob" as Key)]).toEqual([true, false]);
  forwarding.onTimeout(2);
  expect(forwarding.concerns(KEY)).toBe(false);
});

describe("a forwarded get", () => {
  const start = (gets = 200) => member().usedTo(40, gets).forward(get);
  const got = (node: number): ClientResult => ({
    outcome: "got",
    set: EMPTY,
    first: nodeNamed(node),
    report: {} as RequestReport,
  });

  test("keeps its R and PR", () => {
    expect(start().asked(1)?.message).toMatchObject({ kind: "coordinate-get", r: 2, pr: 1 });
  });

  test("is also sent to the next coordinator after the 99th percentile; the first answer ends it", () => {
    const fixture = start().pass(39);
    expect(receivers(fixture)).toEqual([1]);
    fixture.pass(10);
    expect([fixture.hedged, receivers(fixture)]).toEqual([[2], [1, 2]]);
    fixture.replyForwarded(2, got(2)).replyForwarded(1, got(1));
    expect([fixture.answers, fixture.forwarding.size]).toEqual([[got(2)], 0]);
  });

  test("is hedged once; a third coordinator is asked after 3 x slowReplyMs", () => {
    const fixture = start().pass(1_240);
    expect(receivers(fixture)).toEqual([1, 2]);
    fixture.pass(20);
    expect([fixture.hedged, receivers(fixture)]).toEqual([[2], [1, 2, 3]]);
  });

  test("waits for 3 x slowReplyMs when it has no budget for a hedge, and so does every put", () => {
    const poor = start(HEDGED_ONE_IN - 2).pass(1_199);
    expect(receivers(poor)).toEqual([1]);
    expect(receivers(poor.pass(1))).toEqual([1, 2]);
    expect(receivers(member().usedTo(40).forward(put).pass(1_199))).toEqual([1]);
  });
});

describe("a light client", () => {
  test("asks other members when it reaches no quorum member, for gets and puts, and never coordinates", () => {
    for (const what of [get, put]) {
      const fixture = lightClient().down(1, 2, 3).forward(what, { hops: 0 });
      expect(fixture.sent).toMatchObject([{ to: 4, message: { hops: 0 } }]);
      expect(receivers(fixture.lose(4))).toEqual([4, 5]);
      fixture.replyForwarded(5, stored);
      expect([fixture.answers, fixture.exhausted]).toEqual([[stored], []]);
    }
  });

  test("waits while no member is reachable, tries a member that comes up, and fails at its timeout", () => {
    const fixture = lightClient().down(1, 2, 3, 4, 5, 6).forward(put, { hops: 0 }).pass(2_000);
    expect(fixture.sent).toEqual([]);
    fixture.env.down.delete(nodeNamed(2));
    fixture.forwarding.onPeerUp(nodeNamed(2));
    expect(receivers(fixture)).toEqual([2]);
    fixture.lose(2).pass(4_000);
    // No coordinator has replied, so the number of quorum members is unknown. The cluster's default W is reported.
    const report = { needed: 2, counted: 0, answered: [], silent: [] };
    expect(fixture.answers).toMatchObject([{ outcome: "failed", failure: { code: "quorum" }, report }]);
    expect(fixture.forwarding.size).toBe(0);
  });

  test("retries after 250 ms if no member was ready, and fails immediately if all are overloaded", () => {
    const refusedByAll = (code: "not-ready" | "overloaded") => {
      const fixture = lightClient().forward(put, { hops: 0 });
      for (const node of [1, 2, 3, 4, 5, 6]) fixture.replyForwarded(node, failed(code));
      return fixture;
    };
    const unready = refusedByAll("not-ready");
    expect([unready.answers, unready.sent.length, unready.pass(250).sent.length]).toEqual([[], 6, 7]);
    expect(refusedByAll("overloaded").answers).toEqual([failed("overloaded")]);
  });
});

/** Also checks that no member is asked twice over one link, and that quorum members are asked before others. */
test("under random disconnections, delays and refusals, a light client answers exactly once and in time", async () => {
  const step = fc.record({
    do: fc.constantFrom("down", "up", "answer", "refuse", "pass"),
    node: fc.integer({ min: 1, max: 6 }),
    ms: fc.nat(1_500),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const fixture = lightClient();
      const { down } = fixture.env;
      const open = new Set<number>();
      const asked = new Set<number>();
      let seen = 0;
      const look = (): void => {
        for (const { to } of fixture.sent.slice(seen)) {
          expect(down.has(nodeNamed(to))).toBe(false);
          const unasked = [1, 2, 3].filter((node) => !down.has(nodeNamed(node)) && !asked.has(node));
          if (to > 3) expect(unasked).toEqual([]);
          asked.add(to);
          open.add(to);
        }
        seen = fixture.sent.length;
      };
      fixture.forward(put, { hops: 0 });
      look();
      for (const { do: what, node, ms } of steps) {
        if (what === "down") {
          open.delete(node);
          fixture.lose(node);
        } else if (what === "up" && down.delete(nodeNamed(node))) {
          asked.delete(node);
          fixture.forwarding.onPeerUp(nodeNamed(node));
        } else if (what === "answer" && open.delete(node)) fixture.replyForwarded(node, stored);
        else if (what === "refuse" && open.delete(node)) fixture.replyForwarded(node, failed("not-ready"));
        else if (what === "pass") {
          fixture.pass(ms);
          // If all members have refused, all are asked again.
          if (open.size === 0) asked.clear();
        }
        if (fixture.answers.length === 0) look();
      }
      fixture.pass(5_000);
      expect(fixture.answers).toHaveLength(1);
      expect(fixture.exhausted).toEqual([]);
      expect(fixture.forwarding.size).toBe(0);
    }),
  );
});

test("a put that is too old may be stamped again only if no other coordinator may have stored it", () => {
  const tooOld = (generation: number | undefined): ClientResult => ({
    outcome: "failed",
    failure: { code: "too-old", generation },
    report: undefined,
  });
  for (const isLost of [false, true]) {
    const fixture = member().forward(put);
    if (isLost) fixture.lose(1);
    else fixture.replyForwarded(1, failed("not-ready"));
    fixture.replyForwarded(2, tooOld(7));
    expect(fixture.answers).toEqual([tooOld(isLost ? undefined : 7)]);
  }
});

describe.each([
  ["a member", member],
  ["a light client", lightClient],
])("a pinned put at %s", (_, create) => {
  const pinned = () => create().forward(put, { pinnedTo: nodeNamed(5) });

  test("goes to its node even if that is no quorum member, which must not hand it on", () => {
    expect(pinned().asked(5)?.message).toMatchObject({ hops: HOPS_MAX });
  });

  test.each(["not-ready", "overloaded", "quorum"] as const)("fails with %s without asking another node", (code) => {
    const fixture = pinned();
    if (code === "quorum") fixture.lose(5);
    else fixture.replyForwarded(5, failed(code));
    expect(fixture.answers).toMatchObject([{ failure: { code } }]);
    expect([fixture.exhausted, receivers(fixture), fixture.forwarding.size]).toEqual([[], [5], 0]);
  });
});
