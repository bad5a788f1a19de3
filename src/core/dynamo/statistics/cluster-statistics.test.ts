/** A node collects statistics from all others and reports to its caller exactly once, whatever the others do. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../../base/testing/sample.ts";
import type { NodeId, RequestId } from "../protocol/identifiers.ts";
import type { View } from "../membership/membership.ts";
import { NO_STATISTICS, type StatisticsSnapshot } from "./statistics.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import { StatisticsCollector } from "./cluster-statistics.ts";

const SELF = nodeNamed(1);
const OTHERS = [2, 3, 4].map(nodeNamed) as [NodeId, NodeId, NodeId];
const TIMEOUT_MS = 1_000;
const SURVEYS_MAX = 8;
const view = viewOf({ nodes: 4, n: 3, r: 2, w: 2 });
/** Node 4 has left permanently. */
const oneGone: View = {
  ...view,
  members: view.members.map((member) =>
    member.node === OTHERS[2] ? { ...member, departure: { standing: "left", by: OTHERS[2], at: 0 } } : member,
  ),
};
/** A node's statistics, recognizable by their uptime. */
const counted = (node: NodeId): StatisticsSnapshot => ({ ...NO_STATISTICS, upMs: Number.parseInt(node, 16) });

class Asker {
  readonly env: StubEnvironment;
  readonly survey: StatisticsCollector;

  constructor(of: View | undefined = view) {
    this.env = new StubEnvironment(SELF, of);
    this.survey = new StatisticsCollector(this.env, { snapshot: () => counted(SELF) });
  }

  /** The members that were asked, with the request ids. */
  asked(): { readonly to: NodeId; readonly request: RequestId }[] {
    return this.env
      .takeSent()
      .flatMap(({ to, message }) => (message.kind === "statistics-request" ? [{ to, request: message.request }] : []));
  }

  answer({ to, request }: { readonly to: NodeId; readonly request: RequestId }, from = to): void {
    this.survey.onReply(from, { kind: "statistics-reply", request, statistics: counted(from) });
  }

  goDown(node: NodeId): void {
    this.env.down.add(node);
    this.survey.onPeerDown(node);
  }

  pass(spanMs: number): void {
    for (const name of this.env.pass(spanMs)) this.survey.onTimeout(Number(name.split(":")[1]));
  }

  /** The reports delivered to callers since the last call. */
  told(): { readonly request: RequestId; readonly members: readonly NodeId[]; readonly silent: readonly NodeId[] }[] {
    return this.env.effects.splice(0).flatMap((effect) => {
      if (effect.kind !== "answer" || effect.what.kind !== "report-statistics") return [];
      const { members, silent } = effect.what;
      for (const { node, statistics } of members) expect(statistics).toEqual(counted(node));
      return [{ request: effect.request, members: members.map(({ node }) => node), silent }];
    });
  }
}

test("the caller gets the statistics of all members, sorted, once all have answered", () => {
  const asker = new Asker();
  asker.survey.start(70, TIMEOUT_MS);
  const asked = asker.asked();
  expect(asked.map(({ to }) => to)).toEqual(OTHERS);
  for (const each of [...asked].reverse()) {
    expect(asker.told()).toEqual([]);
    asker.answer(each);
  }
  expect(asker.told()).toEqual([{ request: 70, members: [SELF, ...OTHERS], silent: [] }]);
  expect(asker.survey.size).toBe(0);
  expect(asker.env.timers.earliest()).toBeUndefined();
});

test("a member that is unreachable, disconnects or does not answer in time counts as silent", () => {
  const asker = new Asker();
  asker.goDown(OTHERS[0]);
  asker.survey.start(70, TIMEOUT_MS);
  asker.goDown(OTHERS[1]);
  asker.pass(TIMEOUT_MS - 1);
  expect(asker.told()).toEqual([]);
  asker.pass(1);
  expect(asker.told()).toEqual([{ request: 70, members: [SELF], silent: OTHERS }]);

  // Once the last of them is gone, there is nothing to wait for.
  asker.survey.start(71, TIMEOUT_MS);
  expect(asker.told()).toEqual([]);
  asker.goDown(OTHERS[2]);
  expect(asker.told()).toEqual([{ request: 71, members: [SELF], silent: OTHERS }]);
});

test("a member whose link closes is asked again if it still has a route", () => {
  const asker = new Asker();
  asker.survey.start(70, TIMEOUT_MS);
  const asked = asker.asked();
  asker.survey.onPeerDown(OTHERS[0]);
  expect(asker.asked()).toEqual([asked[0]]);
  for (const each of asked) asker.answer(each);
  expect(asker.told()).toEqual([{ request: 70, members: [SELF, ...OTHERS], silent: [] }]);
});

test("a departed member is neither asked nor silent, and a node without a cluster reports only itself", () => {
  const asker = new Asker(oneGone);
  asker.survey.start(70, TIMEOUT_MS);
  for (const each of asker.asked()) asker.answer(each);
  expect(asker.told()).toEqual([{ request: 70, members: [SELF, OTHERS[0], OTHERS[1]], silent: [] }]);

  const alone = new Asker();
  alone.env.ring = undefined;
  alone.survey.start(71, TIMEOUT_MS);
  expect(alone.told()).toEqual([{ request: 71, members: [SELF], silent: [] }]);
});

test("a reply counts once, for its own survey, and only from a member that was asked", () => {
  const asker = new Asker();
  asker.survey.start(70, TIMEOUT_MS);
  asker.survey.start(71, TIMEOUT_MS);
  const asked = asker.asked();
  expect(new Set(asked.map(({ request }) => request)).size).toBe(2);
  asker.answer(asked[0]!);
  asker.answer(asked[0]!);
  asker.answer(asked[0]!, nodeNamed(9));
  asker.answer({ to: OTHERS[1], request: 999 });
  expect(asker.told()).toEqual([]);
  for (const each of asked.slice(3)) asker.answer(each);
  expect(asker.told()).toEqual([{ request: 71, members: [SELF, ...OTHERS], silent: [] }]);
  for (const each of asked.slice(1, 3)) asker.answer(each);
  expect(asker.told()).toEqual([{ request: 70, members: [SELF, ...OTHERS], silent: [] }]);
});

test("beyond the survey limit, the caller gets an immediate report and no member is queried", () => {
  const asker = new Asker();
  for (let i = 0; i < SURVEYS_MAX; i++) asker.survey.start(i, TIMEOUT_MS);
  expect(asker.asked()).toHaveLength(SURVEYS_MAX * OTHERS.length);
  asker.survey.start(70, TIMEOUT_MS);
  expect(asker.asked()).toEqual([]);
  expect(asker.told()).toEqual([{ request: 70, members: [SELF], silent: OTHERS }]);
  expect(asker.survey.size).toBe(SURVEYS_MAX);
});

test("a caller that has abandoned its survey gets no report", () => {
  const asker = new Asker();
  asker.survey.start(70, TIMEOUT_MS);
  asker.survey.start(71, TIMEOUT_MS);
  asker.survey.onAbandoned(70);
  expect(asker.survey.size).toBe(1);
  asker.pass(TIMEOUT_MS);
  expect(asker.told().map(({ request }) => request)).toEqual([71]);
});

test("whatever the others do, each caller gets one report in time, with every member answered or silent", async () => {
  const act = fc.oneof(
    fc.record({ do: fc.constantFrom("answer", "down", "up"), which: fc.nat(30) }),
    fc.record({ do: fc.constantFrom("start", "abandon"), which: fc.nat(3) }),
    fc.record({ do: fc.constant("pass"), which: fc.constantFrom(1, 300, 700) }),
  );
  await fc.assert(
    fc.property(fc.array(act, { maxLength: 120, size: "max" }), (acts) => {
      const asker = new Asker();
      let asked: ReturnType<Asker["asked"]> = [];
      let requests = 0;
      /** Keyed by the caller's request id: its deadline, and the members that have replied. */
      const open = new Map<RequestId, { readonly until: number; readonly answered: Set<NodeId> }>();
      const callers = new Map<RequestId, RequestId>();
      const look = (): void => {
        for (const { request, members, silent } of asker.told()) {
          const { answered } = open.get(request)!;
          expect(new Set(members)).toEqual(new Set([SELF, ...answered]));
          expect([...members, ...silent].sort()).toEqual([SELF, ...OTHERS]);
          open.delete(request);
        }
        for (const { until } of open.values()) expect(until).toBeGreaterThan(asker.env.now);
        expect(asker.survey.size).toBe(open.size);
      };
      for (const { do: what, which } of acts) {
        if (what === "start") {
          const request = 100 + ++requests;
          open.set(request, { until: asker.env.now + TIMEOUT_MS, answered: new Set() });
          asker.survey.start(request, TIMEOUT_MS);
          const now = asker.asked();
          for (const each of now) callers.set(each.request, request);
          asked.push(...now);
        } else if (what === "abandon") {
          const request = [...open.keys()][which];
          if (request === undefined) continue;
          asker.survey.onAbandoned(request);
          open.delete(request);
        } else if (what === "answer" && asked.length > 0) {
          const each = asked[which % asked.length]!;
          open.get(callers.get(each.request)!)?.answered.add(each.to);
          asker.answer(each);
        } else if (what === "down") {
          const node = OTHERS[which % OTHERS.length]!;
          asker.goDown(node);
          asked = asked.filter(({ to }) => to !== node);
        } else if (what === "up") asker.env.down.delete(OTHERS[which % OTHERS.length]!);
        else if (what === "pass") asker.pass(which);
        look();
      }
      asker.pass(TIMEOUT_MS);
      look();
      expect(open.size).toBe(0);
    }),
    { numRuns: sample(500) },
  );
});
