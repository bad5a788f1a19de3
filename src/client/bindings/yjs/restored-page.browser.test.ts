/** A page that edits a Yjs document, is left, and returns from the back/forward cache. */

import { expect, onTestFinished, test } from "vitest";
import { Doc } from "yjs";
import { pageClock } from "../../../host/browser/page-clock.ts";
import { TabringProvider } from "../../../yjs.ts";
import { openStore } from "../../open/open-store.ts";
import { newCluster } from "../../store/access/secret.ts";
import { throttleTimers } from "../testing/hidden-tabs.ts";

const transition = (type: string) => window.dispatchEvent(new PageTransitionEvent(type, { persisted: true }));

test("edits that were unsaved when the page was left are sent after each return", async () => {
  const store = await openStore({ cluster: newCluster().cluster, quorum: { n: 1, r: 1, w: 1 } });
  onTestFinished(() => store.close());
  async function edited() {
    const doc = new Doc();
    const provider = new TabringProvider(store, "letter", doc);
    onTestFinished(() => provider.destroy());
    await provider.synced;
    return doc.getText();
  }
  const errors: unknown[] = [];
  const listening = new AbortController();
  onTestFinished(() => listening.abort());
  addEventListener("error", ({ error }) => errors.push(error), listening);
  addEventListener("unhandledrejection", ({ reason }) => errors.push(reason), listening);
  // With punctual timers, the provider's next save may withdraw the draft before the store has reopened.
  throttleTimers(store, 3_600_000);
  const text = await edited();
  for (const word of ["one ", "two "]) {
    // Each keystroke has its own task, so the last ones wait as a draft for the next save.
    for (const letter of word) await pageClock.nextTask!().then(() => text.insert(text.length, letter));
    expect(store.unspread.current).toBeGreaterThan(0);
    transition("pagehide");
    transition("pageshow");
    await store.ready();
    await expect.poll(() => [store.unspread.current, errors], { timeout: 20_000 }).toEqual([0, []]);
  }
  expect([(await edited()).toJSON(), errors]).toEqual(["one two ", []]);
});
