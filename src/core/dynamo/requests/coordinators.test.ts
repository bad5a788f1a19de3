/** Compares the coordinators with a simple model, under random replies, refusals and lost links in any order. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { sample } from "../../../base/testing/sample.ts";
import {
  CoordinatorFixture,
  REQUEST,
  type Sent,
  getReply,
  heldBy,
  numberOf,
  putReply,
  recordOf,
} from "../testing/coordinator-fixture.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import { nodeNamed } from "../testing/stub-environment.ts";

/** The node that a copy counts for: the target of a hint, or else the receiver. */
const targetOf = (hintFor: NodeId | undefined, to: number): number => (hintFor === undefined ? to : numberOf(hintFor));

describe("whatever the peers answer, in any order", () => {
  /** Three owners; two owners, a new one that joins and a former one; two owners of N = 2. */
  const views = fc.constantFrom(heldBy(1, 2, 3), heldBy(1, 2, 4), { ...heldBy(1, 2), nodes: 4, n: 2 });
  const nodes = fc.integer({ min: 1, max: 5 });
  const worlds = fc.record({
    view: views,
    self: nodes,
    quorum: fc.record({ n: fc.constant(3), replicas: fc.integer({ min: 1, max: 3 }), owners: fc.nat(3) }),
    down: fc.array(nodes, { maxLength: 3 }),
    events: fc.array(
      fc.oneof(
        fc.record({ kind: fc.constantFrom("reply", "no-owner", "refuse", "lost"), node: nodes }),
        fc.record({ kind: fc.constantFrom("own", "slow"), node: fc.constant(1) }),
      ),
      { maxLength: 16 },
    ),
  });

  // Paper: D16.
  test("a put is answered when W replicas and PW owners have it, and fails when too few are left", async () => {
    await fc.assert(
      fc.property(worlds, ({ view, self, quorum, down, events }) => {
        const fixture = new CoordinatorFixture(view, { self });
        const { list } = fixture;
        fixture.down(...down.filter((node) => node !== self));
        fixture.put(quorum);
        const owners = list.owners.filter((node) => list.counted.includes(node));
        const pw = Math.min(quorum.owners, list.owners.length);
        const w = Math.min(quorum.replicas, list.counted.length);
        // The model: which nodes have a durable copy and for which member, and which requests are in flight.
        const said: { node: number; for: number; owner: boolean }[] = [];
        const mayStill = () => fixture.sent.filter((one) => !settled.has(one));
        const settled = new Set<Sent>();
        const isFallback = !list.counted.includes(self) && !list.owners.includes(self);
        const firstDown = list.counted.find((node) => fixture.env.down.has(nodeNamed(node)));
        let ownFor = list.counted.includes(self) ? self : isFallback ? firstDown : undefined;
        // The reachable member for which the coordinator's hint will count if that member does not reply.
        let spareFor = isFallback && firstDown === undefined ? list.counted[0] : undefined;
        let ownStored = false;
        const fallBackFor = (node: number) => {
          if (node !== spareFor) return;
          ownFor = spareFor;
          spareFor = undefined;
          if (ownStored) said.push({ node: self, for: node, owner: true });
        };
        const ownersOf = () =>
          new Set(
            said
              .filter(({ node, for: whose, owner }) => node === whose && owner && owners.includes(node))
              .map(({ node }) => node),
          );
        const check = () => {
          // A node counts as one copy, even if it is the fallback for several members.
          const counting = said.filter((one) => list.counted.includes(one.for));
          const firsts = counting.filter((one, i) => counting.findIndex(({ node }) => node === one.node) === i);
          const replicas = new Set(firsts.map((one) => one.for));
          const met = replicas.size >= w && ownersOf().size >= pw;
          if (fixture.result?.outcome === "put") {
            expect(met).toBe(true);
            return;
          }
          expect(met).toBe(false);
          if (fixture.result !== undefined) {
            // It fails as soon as too few can still answer, and not before.
            const pending = mayStill().flatMap(({ to, message }) => {
              const target = message.kind === "replica-put" ? targetOf(message.hintFor, to) : to;
              return list.counted.includes(target) ? [{ to, target }] : [];
            });
            const own = !ownStored && ownFor !== undefined ? [{ to: self, target: ownFor }] : [];
            const all = [...pending, ...own];
            const possible = new Set([...replicas, ...all.map(({ target }) => target)]).size;
            const possibleOwners = new Set([
              ...ownersOf(),
              ...all.flatMap(({ to, target }) => (to === target && owners.includes(to) ? [to] : [])),
            ]).size;
            if (fixture.sent.length > 0) expect(possible < w || possibleOwners < pw).toBe(true);
            else
              expect(owners.filter((node) => !fixture.env.down.has(nodeNamed(node))).length < pw || possible < w).toBe(
                true,
              );
          }
        };
        check();
        for (const { kind, node } of events) {
          if (fixture.result !== undefined) break;
          const open = mayStill().find(({ to }) => to === node);
          if (kind === "slow") {
            for (const { to } of mayStill()) fallBackFor(to);
            fixture.env.now = fixture.env.config.slowReplyMs;
            fixture.puts.onSlow(REQUEST);
          } else if (kind === "own" && !ownStored) {
            ownStored = true;
            if (ownFor !== undefined) said.push({ node: self, for: ownFor, owner: true });
            fixture.ownStored();
          } else if (kind === "lost") {
            if (node === self) continue;
            fixture.down(node);
            for (const one of mayStill()) {
              if (one.to !== node) continue;
              settled.add(one);
              fallBackFor(node);
            }
            fixture.puts.onPeerDown(nodeNamed(node));
          } else if (open !== undefined && open.message.kind === "replica-put") {
            settled.add(open);
            const owner = kind === "reply";
            if (kind !== "refuse") said.push({ node, for: targetOf(open.message.hintFor, node), owner });
            else if (open.message.hintFor === undefined) fallBackFor(node);
            const outcome = kind === "refuse" ? "refused" : "stored";
            fixture.puts.onReply(nodeNamed(node), putReply({ request: open.request, outcome, owner }));
          }
          check();
        }
      }),
      { numRuns: sample(2_000) },
    );
  });

  // Paper: D17.
  test("a get is answered when R have answered and PR of them are owners, and never by hedges alone", async () => {
    await fc.assert(
      fc.property(worlds, ({ view, self, quorum, down, events }) => {
        const fixture = new CoordinatorFixture(view, { self, hedges: true }).usedTo(40);
        const { list } = fixture;
        fixture.down(...down.filter((node) => node !== self));
        fixture.get(quorum);
        const pr = Math.min(quorum.owners, list.owners.length);
        const r = Math.min(quorum.replicas, list.counted.length);
        const replied = new Set<Sent>();
        const byOwners = new Set<number>();
        const answers = new Set<number>();
        let lost = 0;
        let ownRead = false;
        for (const { kind, node } of events) {
          if (fixture.result !== undefined) break;
          const open = fixture.sent.find((one) => one.to === node && !replied.has(one));
          if (kind === "slow") fixture.pass(45);
          else if (kind === "own") {
            // The coordinator reads its own replica only as a quorum member or a fallback. Other completions change
            // nothing.
            if (ownRead || !list.counted.includes(self)) continue;
            ownRead = true;
            answers.add(self);
            if (list.owners.includes(self)) byOwners.add(self);
            fixture.ownRead(recordOf(1));
          } else if (kind === "lost") {
            if (node === self) continue;
            lost++;
            fixture.down(node);
            for (const one of fixture.sent) if (one.to === node) replied.add(one);
            fixture.gets.onPeerDown(nodeNamed(node));
          } else if (open?.message.kind === "replica-get") {
            replied.add(open);
            const { request } = open;
            if (kind === "refuse") {
              lost++;
              fixture.gets.onReply(nodeNamed(node), getReply({ request, outcome: "failed", owner: false }));
            } else {
              answers.add(node);
              if (kind === "reply" && list.owners.includes(node) && list.counted.includes(node)) byOwners.add(node);
              fixture.gets.onReply(nodeNamed(node), getReply({ request, owner: kind === "reply", set: recordOf(2) }));
            }
          }
        }
        const result = fixture.result;
        if (result?.outcome !== "got") {
          const counted = [...answers].filter((node) => list.counted.includes(node));
          if (result === undefined && fixture.env.now < 400)
            expect(counted.length >= r && byOwners.size >= pr).toBe(false);
          return;
        }
        expect(result.report.answered.length).toBeGreaterThanOrEqual(r);
        expect(byOwners.size).toBeGreaterThanOrEqual(pr);
        expect(result.report.ownersAnswered).toBe(byOwners.size);
        const answered = result.report.answered.map(numberOf);
        for (const node of answered) expect(answers.has(node)).toBe(true);
        const fallbacks = answered.filter((node) => !list.counted.includes(node));
        // At most one fallback counts for each member that was lost.
        if (fixture.env.now < 400) expect(fallbacks.length).toBeLessThanOrEqual(lost + down.length);
      }),
      { numRuns: sample(2_000) },
    );
  });
});
