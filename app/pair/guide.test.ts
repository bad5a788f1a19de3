/** Runs the guide against three real stores on a virtual clock. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../src/base/testing/sample.ts";
import { LeapingClock } from "../../src/host/driver/leaping-clock.ts";
import { BOOKS, booksIn, versionsAt } from "./cluster-state.ts";
import { stepOf } from "./guide.ts";
import { LINKS, NODES, type NodeName, TRAVEL_MS } from "./network.ts";
import { type Action, PageCluster } from "./page-cluster.ts";

async function openCluster() {
  const clock = new LeapingClock();
  const cluster = new PageCluster(clock, () => undefined);
  await clock.during(cluster.open());
  const settle = () => clock.during(cluster.settled());
  const act = (action: Action) => clock.during(cluster.act(action));
  return {
    clock,
    cluster,
    act,
    settle,
    step: () => stepOf(cluster.state),
    held: (node: NodeName) => versionsAt(cluster.state, [node]).map(booksIn),
    async press(): Promise<string> {
      const { label, action } = stepOf(cluster.state).next!;
      await act(action);
      await settle();
      return label;
    },
    [Symbol.asyncDispose]: () => clock.during(cluster.close()),
  };
}

test("five steps bring the removed book back at every node, and the sixth removes it again", async () => {
  await using page = await openCluster();
  const labels = [];
  for (let i = 0; i < 4; i++) labels.push(await page.press());
  expect(labels).toEqual(["Cut C off", "Remove Emma at C", "Add Ulysses at A", "Heal the network"]);
  for (const node of NODES) expect(page.held(node)).toEqual([[], ["emma", "ulysses"]]);
  await page.press();
  expect(page.step().title).toBe("The removed book came back");
  for (const node of NODES) expect(page.held(node)).toEqual([["emma", "ulysses"]]);
  await page.press();
  expect(page.step()).toMatchObject({ title: "Emma stays removed", next: undefined });
  for (const node of NODES) expect(page.held(node)).toEqual([["ulysses"]]);
});

test("a write passes one cut link by way of the third node", async () => {
  await using page = await openCluster();
  await page.act({ kind: "cut", links: ["AC"] });
  await page.act({ kind: "add", node: "A", book: "walden" });
  expect(page.cluster.state.flights).toMatchObject([{ from: "A", to: "B" }]);
  await page.clock.pass(5 * TRAVEL_MS);
  expect(page.held("C")).toEqual([["emma", "walden"]]);
  expect(page.step().title).toBe("One cut is not enough");
});

test("a write in flight is lost with its link, and arrives when a ten-minute partition heals", async () => {
  await using page = await openCluster();
  await page.act({ kind: "add", node: "A", book: "walden" });
  await page.act({ kind: "cut", links: ["AC", "BC"] });
  await page.clock.pass(600_000);
  expect(page.held("C")).toEqual([["emma"]]);
  await page.act({ kind: "heal", links: LINKS });
  await page.clock.pass(5 * TRAVEL_MS);
  expect(page.held("C")).toEqual([["emma", "walden"]]);
});

test("after any actions at any pace, the guide leads to a removed book that is really back", async () => {
  const node = fc.constantFrom(...NODES);
  const action = fc.oneof(
    fc.record({ kind: fc.constantFrom("add", "remove"), node, book: fc.constantFrom(...BOOKS) }),
    fc.record({ kind: fc.constant("merge"), node, rule: fc.constant("union") }),
    fc.record({ kind: fc.constantFrom("cut", "cut", "heal"), links: fc.subarray([...LINKS], { minLength: 1 }) }),
  );
  const actions = fc.array(fc.tuple(action, fc.constantFrom(0, 300, 2_000)), { maxLength: 10, size: "max" });
  const property = fc.property(actions, async (history) => {
    await using page = await openCluster();
    for (const [each, pauseMs] of history) {
      await page.act(each);
      await page.clock.pass(pauseMs);
    }
    await page.settle();
    const labels = [];
    while (page.step().stage !== "came-back" && labels.length < 12) labels.push(await page.press());
    const { stage, text } = page.step();
    expect(stage, labels.join(", ")).toBe("came-back");
    const { node: merger, versions } = page.cluster.state.merge!;
    const named = BOOKS.filter((book) => text.toLowerCase().includes(book));
    expect(named).not.toEqual([]);
    expect(page.held(merger)).toEqual([expect.arrayContaining(named)]);
    for (const book of named) expect(versions.some((cart) => !cart.items.has(book))).toBe(true);
  });
  await fc.assert(property, { numRuns: sample(40) });
});
