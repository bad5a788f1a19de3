/**
 * Repeatedly freezes a coordinator, so that the store retries with another node in the middle of a put. If a caller
 * wrote a key twice, or wrote and then deleted it, only the second operation may be visible afterwards.
 */

import { expect, test } from "@playwright/test";
import { OUTCOMES } from "../../src/core/dynamo/load/slow-peers.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { Stage } from "../chaos/stage.ts";
import { type Tab, waitUntil } from "../support/tabs.ts";

const KEYS = 100;
const KEYS_A_FREEZE = 10;
/** Longer than a store waits for a coordinator before it tries another node. */
const FREEZE_MS = 1_500;

let stage: Stage;
test.beforeEach(() => {
  stage = new Stage({ browsers: 1, tabsEach: 6 });
});
test.afterEach(() => stage.close());

/**
 * Puts each key, then uses the context of that put to overwrite the key (even indexes) or delete it (odd indexes).
 * Resolves when all writes are acknowledged.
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
 * Picks a coordinator, a caller, and keys that the caller does not own and therefore forwards to that coordinator.
 * `shared` is a key that both nodes own, if the ring has such a key.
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

test("a version that was replaced or deleted while the coordinator was frozen does not return @long", async () => {
  test.setTimeout(600_000);
  await stage.open();
  const { coordinator, caller, keys, shared } = await coordinatorAndCaller();
  expect(keys).toHaveLength(KEYS);
  const node = await coordinator.node();
  for (let first = 0; first < KEYS; first += KEYS_A_FREEZE) {
    await coordinator.page.evaluate((forMs) => window.tabring!.store.faults.freeze(forMs), FREEZE_MS);
    await writeTwice(caller, keys.slice(first, first + KEYS_A_FREEZE));
    // The caller now considers the coordinator slow, and prefers it again only after some timely replies.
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
