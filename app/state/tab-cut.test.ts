/** The tabs of one browser, with Web Storage and the device's disk in memory, and without Web Locks. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { Cut } from "../../src/host/driver/cut-keeper.ts";
import { type DeviceEntry, MemoryDevice } from "../../src/host/driver/device-disk.ts";
import { TabCut } from "./tab-cut.ts";

const [A, B, C, D] = ["a", "b", "c", "d"].map((digit) => digit.repeat(32)) as [NodeId, NodeId, NodeId, NodeId];

function storageOf(items: Record<string, string>): unknown {
  return Object.setPrototypeOf(items, {
    getItem: (name: string) => items[name] ?? null,
    setItem: (name: string, text: string) => (items[name] = text),
    removeItem: (name: string) => delete items[name],
  });
}

let device: MemoryDevice;
beforeEach(() => {
  device = new MemoryDevice();
  vi.useFakeTimers();
  vi.stubGlobal("navigator", {});
  vi.stubGlobal("performance", { getEntriesByType: () => [] });
  vi.stubGlobal("localStorage", storageOf({}));
});
afterEach(() => vi.unstubAllGlobals().useRealTimers());

/** Only the tab that was opened last has its own sessionStorage. */
async function openTab(node: NodeId, session: Record<string, string> = {}) {
  const page = new EventTarget();
  vi.stubGlobal("addEventListener", page.addEventListener.bind(page));
  vi.stubGlobal("sessionStorage", storageOf(session));
  const keeper = new TabCut("shop");
  await keeper.checked;
  const disk = keeper.wrap(device.disk());
  const [cuts, heard]: [Cut[], DeviceEntry[]] = [[], []];
  keeper.attach({ node, isSpare: false, setCut: (cut) => cuts.push(cut) });
  disk.open({ changed: (entries) => heard.push(...entries), forgotten: () => undefined });
  const read = async () => Object.fromEntries(await disk.read(""));
  await read();
  async function write(values: object): Promise<void> {
    await disk.write(Object.entries(values), false);
    disk.announce(Object.entries(values));
  }
  function leave(): Record<string, string> {
    page.dispatchEvent(new Event("pagehide"));
    disk.close();
    vi.clearAllTimers();
    return session;
  }
  return { keeper, session, cuts, heard, read, write, leave };
}

test("a cut-off tab reloads with its cut and its own entries, and shares them only when it heals", async () => {
  const [ada, before] = [await openTab(A), await openTab(B)];
  await ada.write({ shelf: 1, cart: "old" });
  before.keeper.onCut("all");
  await Promise.all([before.write({ cart: "bela" }), ada.write({ late: 1 })]);
  const bela = await openTab(B, before.leave());
  await ada.write({ later: 1 });
  expect([bela.cuts, ada.heard, bela.heard]).toEqual([["all"], [], []]);
  expect(await bela.read()).toEqual({ shelf: 1, cart: "bela" });
  expect(await ada.read()).toMatchObject({ cart: "old" });
  bela.keeper.onCut("none");
  await bela.read();
  expect(Object.fromEntries(device.values)).toEqual({ shelf: 1, cart: "bela", late: 1, later: 1 });
  expect(ada.heard).toContainEqual(["cart", "bela"]);
});

test("a duplicated tab gets neither the cut nor the node of its original", async () => {
  const bela = await openTab(B);
  bela.keeper.set("all");
  const copy = await openTab(C, { ...bela.session });
  expect(copy.cuts).toEqual(["none"]);
  expect([A, B].map((node) => copy.keeper.mayClaim(node, false))).toEqual([true, false]);
  expect([A, B].map((node) => bela.keeper.mayClaim(node, false))).toEqual([false, true]);
  expect(copy.keeper.mayClaim(A, true)).toBe(false);
});

test("a new tab joins the group of its node, or else the larger group", async () => {
  const [ada, bela] = [await openTab(A), await openTab(B)];
  ada.keeper.set([B, C]);
  bela.keeper.set([A]);
  expect([(await openTab(D)).cuts, (await openTab(A)).cuts]).toEqual([[[A]], [[B, C]]]);
});

test("the next day's visitor is not cut, and gets the writes of a tab that was never healed", async () => {
  const bela = await openTab(B);
  bela.keeper.set("all");
  await bela.write({ unsent: "book" });
  bela.leave();
  vi.advanceTimersByTime(86_400_000);
  const visitor = await openTab(B);
  expect([visitor.cuts, await visitor.read()]).toEqual([["none"], { unsent: "book" }]);
});

test("a tab that is healed while it reloads comes back connected, with its writes", async () => {
  const [ada, before] = [await openTab(A), await openTab(B)];
  before.keeper.set("all");
  await before.write({ unsent: "book" });
  const session = before.leave();
  ada.keeper.healAll();
  const bela = await openTab(B, session);
  expect([bela.cuts, await bela.read()]).toEqual([["none"], { unsent: "book" }]);
});

test("a tab can be cut while localStorage is blocked", async () => {
  vi.stubGlobal("localStorage", undefined);
  const bela = await openTab(B);
  bela.keeper.set("all");
  expect(bela.cuts).toEqual(["none", "all"]);
});
