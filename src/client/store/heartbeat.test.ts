/** The heartbeat shared by nodes and links: its cost in an idle ring, and how quickly it detects a dead tab. */

import { expect, test } from "vitest";
import { ModelledTabs } from "../testing/modelled-tabs.ts";

const IDLE_S = 20;

test.each([
  { size: 3, noticedMs: 4_500, parts: { quietAfterMs: Infinity } },
  { size: 12, noticedMs: 8_500, parts: { quietAfterMs: Infinity } },
  { size: 3, noticedMs: 25_000, parts: {} },
  { size: 12, noticedMs: 33_000, parts: {} },
])("$size idle tabs send few frames, and all notice within $noticedMs ms that one has vanished", async (ring) => {
  const tabs = new ModelledTabs(ring.size, { partitions: 16 }, ring.parts);
  const stores = await Promise.all(Array.from({ length: ring.size }, (_, n) => tabs.open(n)));
  await tabs.pass(15_000);
  tabs.rtc.frames = 0;
  await tabs.pass(IDLE_S * 1_000);
  expect(tabs.rtc.frames / ring.size / IDLE_S).toBeLessThan(6);
  const reachable = () => new Set(stores.slice(1).map(({ status }) => status.reachable));
  expect(reachable()).toEqual(new Set([ring.size]));

  // The node's channels drop all frames but stay open.
  stores[0]!.faults.cutOff();
  await tabs.pass(ring.noticedMs);
  expect(reachable()).toEqual(new Set([ring.size - 1]));
  await tabs.close();
});
