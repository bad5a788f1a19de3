/**
 * Tests two outages. First a tab that owns a cart crashes; the others continue to write, store hints, and deliver them
 * when the tab returns (paper, section 4.6). Then the server crashes, and the running cluster continues without it.
 */

import { expect, test } from "@playwright/test";
import { type DiskCluster, openDiskCluster } from "../support/disk-cluster.ts";
import { type Tab, keysOwnedBy, waitUntil } from "../support/tabs.ts";

const KEYS = 12;

let cluster: DiskCluster;
test.beforeAll(async () => {
  cluster = await openDiskCluster(5);
});
test.afterAll(() => cluster.close());

/**
 * Reads the keys from the tab's own replica. The tab is cut off from all others during the reads, so that no other
 * replica can reply.
 */
async function ownReplica(tab: Tab, keys: readonly string[]): Promise<Map<string, readonly string[]>> {
  await tab.cutOff();
  const held = new Map<string, readonly string[]>();
  for (const key of keys) held.set(key, (await tab.get(key, { r: 1 })).values);
  await tab.heal();
  return held;
}

// Paper: D22.
test("an owner that was killed has every newer write after its return, and no hint is left", async () => {
  const [victim, ...others] = cluster.tabs as [Tab, ...Tab[]];
  const writer = others[0]!;
  const dead = await victim.node();
  const keys = await keysOwnedBy(writer, dead, KEYS, "carts/handoff-");

  const contexts = new Map<string, readonly number[]>();
  for (const key of keys) contexts.set(key, (await writer.put(key, "first")).context);

  await cluster.killTab(victim);

  const acknowledged: string[] = [];
  for (const [at, key] of keys.entries()) {
    const tab = others[at % others.length]!;
    await tab.put(key, "newest", { context: contexts.get(key)! });
    acknowledged.push(key);
  }
  // Also write a new key, which the crashed owner has never seen.
  const [fresh] = await keysOwnedBy(writer, dead, 1, "carts/while-away-");
  await writer.put(fresh!, "newest");
  acknowledged.push(fresh!);
  await waitUntil(async () => (await cluster.hints()) > 0, { what: "somebody keeps hints for the dead owner" });
  // The dead owner is unreachable, but still a member: a failure alone moves no data (paper, section 4.8.1).
  await waitUntil(async () => (await writer.nodes()).find((info) => info.node === dead)?.reachability === "down", {
    what: "the others take it for down",
  });
  expect((await writer.status())?.members).toBe(5);

  const back = await cluster.openTab();
  await cluster.settled();
  expect(await back.node(), "the new tab takes up the identity whose tab is gone").toBe(dead);

  await waitUntil(async () => (await cluster.hints()) === 0, { what: "all hints are handed over" });
  const held = await ownReplica(back, acknowledged);
  for (const key of acknowledged) expect(held.get(key), key).toEqual(["newest"]);
  await cluster.settled();
  for (const tab of cluster.tabs)
    for (const key of acknowledged) expect((await tab.get(key)).values, key).toEqual(["newest"]);
});

// Paper: D35, E19.
test("without the server, requests succeed and lost links return, and a sixth tab joins when it is back", async () => {
  const [first, second] = [cluster.tabs[0]!, cluster.tabs[1]!];
  await first.put("carts/seed-loss", "before");
  await cluster.server.kill();
  await waitUntil(async () => (await first.status())?.seed !== "connected", { what: "the tabs miss the server" });

  for (const [at, tab] of cluster.tabs.entries()) await tab.put(`carts/without-seed-${at}`, `by tab ${at}`);
  for (const tab of cluster.tabs) {
    for (const at of cluster.tabs.keys())
      expect((await tab.get(`carts/without-seed-${at}`)).values).toEqual([`by tab ${at}`]);
    expect((await tab.get("carts/seed-loss")).values).toEqual(["before"]);
  }

  // Break a link while the server is down, so that the new link must be negotiated through other members.
  const [here, there] = [await first.node(), await second.node()];
  await first.cut([there]);
  await second.cut([here]);
  await waitUntil(async () => (await first.linkTo(there)) === undefined && (await second.linkTo(here)) === undefined, {
    what: "the two lost their link",
  });
  await first.heal();
  await second.heal();
  await waitUntil(async () => (await first.linkTo(there)) === "webrtc" && (await second.linkTo(here)) === "webrtc", {
    what: "the two have a new link",
    timeoutMs: 60_000,
  });

  cluster.server = await cluster.server.restart();
  await waitUntil(
    async () =>
      (await Promise.all(cluster.tabs.map((tab) => tab.status()))).every((status) => status?.seed === "connected"),
    { what: "the tabs find the restarted server", timeoutMs: 60_000 },
  );
  const sixth = await cluster.openTab();
  await cluster.settled({ members: 6 });
  expect((await sixth.get("carts/seed-loss")).values).toEqual(["before"]);
  for (const at of [0, 1, 2, 3, 4])
    expect((await sixth.get(`carts/without-seed-${at}`)).values).toEqual([`by tab ${at}`]);
});
