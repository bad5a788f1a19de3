import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../../src/client/api.ts";
import { followKey, serveKeyReports } from "../../../src/client/bindings/key-reports.ts";
import type { Actor } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { testCluster } from "../../../src/testing.ts";
import { CartReports } from "./cart-reports.svelte.ts";
import { clockWords } from "./version-clock.ts";

const KEY = "carts/ada";

test("an owner learns the clock of a sibling that a cut-off fallback wrote, also after the handoff", async () => {
  // Reports are gathered with the page's timers, not with the cluster's clock.
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const cluster = await testCluster(4);
  onTestFinished(() => cluster.close());
  const { stores } = cluster;
  const pass = async (ms: number): Promise<void> => {
    await cluster.pass(ms);
    await vi.advanceTimersByTimeAsync(ms);
    await cluster.pass(1_000);
  };
  const list = stores[0]!.preferenceList(KEY).map(({ node }) => stores.find(({ status }) => status.node === node)!);
  const [owner, , , fallback] = list as [Store, Store, Store, Store];
  const reportsOf = (store: Store): CartReports => {
    const reports = new CartReports(store.status.node, () => undefined);
    followKey(store, KEY, (node, report) => reports.onReport(node, report));
    return reports;
  };
  for (const store of stores) serveKeyReports(store, "carts/");
  const atFallback = reportsOf(fallback);
  const { context } = await owner.put(KEY, Uint8Array.of(0));

  cluster.cut([stores.indexOf(fallback)]);
  await pass(10_000);
  await fallback.put(KEY, Uint8Array.of(1), { context, w: 1 });
  await owner.put(KEY, Uint8Array.of(2), { context });
  await pass(1_000);
  cluster.heal();
  await pass(30_000);
  expect(fallback.status.hintsOwed).toBe(0);

  const atOwner = reportsOf(owner);
  await pass(1_000);
  const { siblings } = await owner.get(KEY);
  const labelOf = (actor: string): string => (actor.startsWith(owner.status.node) ? "A" : "D");
  for (const reports of [atOwner, atFallback]) {
    const texts = siblings.map(({ operation, dots }) => clockWords(reports.clockOf(operation), dots, labelOf).text);
    expect(texts.sort()).toEqual(["[A:1 D:1]", "[A:2]"]);
  }
});

test("a clock that came in a hint is still known after its node's next report", () => {
  const reports = new CartReports("a", () => undefined);
  const clock = [{ actor: "d" as Actor, counter: 1 }];
  const hint = { clock, versions: [{ operation: "one", dots: clock, at: 0, clock }] };
  reports.onReport("d", { key: KEY, targets: ["a"], hints: [hint] });
  reports.onReport("d", { key: KEY, targets: [], hints: [] });
  expect(reports.clockOf("one")).toEqual(clock);
});

test("a version whose clock no node remembers shows its own entry, and says that the rest is missing", () => {
  expect(clockWords(undefined, [{ actor: "B" as Actor, counter: 3 }], String)).toEqual({
    text: "[B:3 …]",
    note: "No tab that answers remembers the rest of its clock.",
  });
  expect(clockWords(undefined, [], String)).toEqual({ text: "[…]", note: "No node has confirmed its clock yet." });
});
