/** Awareness with hidden tabs, clocks that jump, and providers that replace each other. */

import { expect, onTestFinished, test, vi } from "vitest";
import { Awareness, removeAwarenessStates } from "y-protocols/awareness";
import * as Y from "yjs";
import type { Store } from "../../api.ts";
import { classroom } from "../../store/access/testing/classroom.ts";
import { TabringProvider } from "../../../yjs.ts";
import { throttleTimers } from "../testing/hidden-tabs.ts";

async function twoPages(role: "member" | "guest") {
  const { cluster, teacher, issue } = await classroom(role === "member" ? 2 : 1);
  await teacher.setRole("pupil", { documents: { write: ["notes"] } });
  const store = role === "member" ? cluster.stores[1]! : await cluster.add({ grant: await issue() });
  return { cluster, store, teacher };
}

/** Opens a provider, and records each list of the other clients' cursors. */
function observer(store: Store, doc = new Y.Doc(), awareness = new Awareness(doc)) {
  onTestFinished(() => awareness.destroy());
  const provider = new TabringProvider(store, "notes", doc, { awareness });
  const cursors = () =>
    [...awareness.getStates()].flatMap(([id, { at }]) => (id === doc.clientID ? [] : [at as unknown]));
  const changes: unknown[] = [];
  awareness.on("change", () => changes.push(cursors()));
  return { provider, awareness, cursors, changes };
}

test.each(["member", "guest"] as const)("a silent %s stays, however much time Date.now reports", async (role) => {
  const { cluster, store, teacher } = await twoPages(role);
  const intervals = vi.spyOn(globalThis, "setInterval");
  const ada = observer(teacher);
  const dropOutdated = intervals.mock.lastCall![0];
  intervals.mockRestore();
  throttleTimers(store);
  const { awareness } = observer(store);
  awareness.setLocalState({ at: 1 });
  await cluster.pass(5_000);
  const { clock } = ada.awareness.meta.get(awareness.clientID)!;
  for (let seconds = 0; seconds < 100; seconds += 20) {
    // y-protocols has its own reference to `Date.now`, so the entry is made to look old instead.
    Reflect.set(ada.awareness.meta.get(awareness.clientID)!, "lastUpdated", 0);
    dropOutdated();
    await cluster.pass(20_000);
  }
  expect(ada.changes).toEqual([[1]]);
  // Other providers drop a client whose clock stands still for 30 seconds.
  expect(ada.awareness.meta.get(awareness.clientID)!.clock - clock).toBeGreaterThanOrEqual(4);
});

test.each([
  ["member", "overlaps"],
  ["guest", "overlaps"],
  ["member", "has lost its goodbye"],
  ["guest", "has lost its goodbye"],
] as const)("a new provider of a %s shows its own cursor if the old one %s", async (role, how) => {
  const { cluster, store, teacher } = await twoPages(role);
  const ada = observer(teacher);
  const old = new TabringProvider(store, "notes", new Y.Doc());
  for (let at = 1; at <= 200; at++) old.awareness.setLocalState({ at });
  await cluster.pass(1_000);
  if (how !== "overlaps") {
    store.faults.lose(1_000);
    old.destroy();
    await cluster.pass(10);
    store.faults.lose(0);
  }
  const next = new TabringProvider(store, "notes", old.doc);
  next.awareness.setLocalState({ at: "new" });
  await cluster.pass(300);
  old.destroy();
  await cluster.pass(1_000);
  next.awareness.setLocalState({ at: "moved" });
  await cluster.pass(12_000);
  expect(ada.changes).toEqual([[200], ["new"], ["moved"]]);
});

test("a provider that shares its awareness with a replaced one keeps each other cursor once", async () => {
  const { cluster, store, teacher } = await twoPages("guest");
  observer(store).awareness.setLocalState({ at: 1 });
  const ada = observer(teacher);
  await cluster.pass(1_000);
  const next = new TabringProvider(teacher, "notes", ada.provider.doc, { awareness: ada.awareness });
  await cluster.pass(1_000);
  ada.provider.destroy();
  await cluster.pass(1_000);
  expect(ada.changes).toEqual([[1]]);
  next.destroy();
  expect(ada.cursors()).toEqual([]);
});

test("a present client returns at once if another provider removes it", async () => {
  const { cluster, store, teacher } = await twoPages("member");
  const [ada, { awareness }] = [observer(teacher), observer(store)];
  awareness.setLocalState({ at: 1 });
  await cluster.pass(1_000);
  removeAwarenessStates(ada.awareness, [awareness.clientID], "a closed WebSocket");
  await cluster.pass(0);
  expect(ada.cursors()).toEqual([1]);
});
