/**
 * One of the owners freezes again and again, so that the store asks another node in the middle of a put. A
 * key that its caller has written twice, or written and deleted, must show only the second write.
 */

import { expect, test } from "@playwright/test";
import { OUTCOMES } from "../../src/core/load/slow-peers.ts";
import type { NodeId } from "../../src/core/protocol/identifiers.ts";
import { Stage } from "../chaos/stage.ts";
import { type Tab, waitUntil } from "../support/cluster.ts";

const KEYS = 100;
const KEYS_A_FREEZE = 10;
/** Longer than a store waits for a coordinator. */
const FREEZE_MS = 1_500;

let stage: Stage;
test.beforeEach(() => {
  stage = new Stage({ browsers: 1, tabsEach: 6 });
});
test.afterEach(() => stage.close());

/**
 * Puts each key, then replaces it with the context of that put, or deletes it if its number is odd. Resolves
 * when everything is acknowledged.
 */
function writeTwice(tab: Tab, keys: readonly string[]): Promise<void> {
  return tab.page.evaluate(async (keys) => {
    const { store } = window.tabring!;
    const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
    const writes = keys.map(async (key, n) => {
      const { context } = await store.put(key, bytes("one"), { timeoutMs: 20_000 });
      const options = { context, timeoutMs: 20_000 };
      await (n % 2 === 0 ? store.put(key, bytes("two"), options) : store.delete(key, options));
    });
    await Promise.all(writes);
  }, keys);
}

/**
 * A coordinator, a caller that owns none of the keys, and keys for which the caller asks the coordinator to write.
 * Both own `shared`, if the ring has such a key.
 */
async function coordinatorAndCaller(): Promise<{ coordinator: Tab; caller: Tab; keys: string[]; shared: string }> {
  const names = Array.from({ length: 50 * KEYS }, (_, n) => `keys/${n}`);
  const owners = await stage.tabs[0]!.page.evaluate((names) => window.chaos.ownersOf(names), names);
  const tabs = new Map(await Promise.all(stage.tabs.map(async (tab) => [await tab.node(), tab] as const)));
  const first = owners[0]![0]!;
  const strangers = [...tabs.keys()].filter((node) => !owners[0]!.includes(node));
  const sharedWith = (node: NodeId): string | undefined =>
    names.find((_, n) => owners[n]!.includes(first) && owners[n]!.includes(node));
  const stranger = strangers.find(sharedWith) ?? strangers[0]!;
  const keys = names.filter((_, n) => owners[n]![0] === first && !owners[n]!.includes(stranger)).slice(0, KEYS);
  return { coordinator: tabs.get(first)!, caller: tabs.get(stranger)!, keys, shared: sharedWith(stranger) ?? keys[0]! };
}

test("a version that was replaced or deleted while the coordinator was frozen does not return", async () => {
  test.setTimeout(600_000);
  await stage.open();
  const { coordinator, caller, keys, shared } = await coordinatorAndCaller();
  expect(keys).toHaveLength(KEYS);
  const node = await coordinator.node();
  for (let first = 0; first < KEYS; first += KEYS_A_FREEZE) {
    await coordinator.page.evaluate((forMs) => window.tabring!.store.faults.freeze(forMs), FREEZE_MS);
    await writeTwice(caller, keys.slice(first, first + KEYS_A_FREEZE));
    // The caller asks the coordinator first again only after it has answered some requests in time.
    const isPrompt = async (): Promise<boolean> => {
      await Promise.all(Array.from({ length: OUTCOMES }, () => caller.get(shared)));
      return (await caller.nodes()).some((info) => info.node === node && !info.slow);
    };
    await waitUntil(isPrompt, { what: "the caller trusts the coordinator again" });
  }
  await stage.rest();

  const wrong = (await stage.read(keys, "one")).flatMap(({ key, siblings }) => {
    const values = siblings.flatMap(({ value }) => value ?? []).join();
    return values === (keys.indexOf(key) % 2 === 0 ? "two" : "") ? [] : [`${key}: ${values}`];
  });
  expect(wrong).toEqual([]);
});
