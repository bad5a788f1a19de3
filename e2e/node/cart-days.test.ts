/** Three pages share a cart on real in-memory nodes, under random network partitions, reloads and delayed sends. */

import * as fake from "fake-indexeddb";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { sample } from "../../src/base/testing/sample.ts";
import { CartState } from "../../app/state/cart.svelte.ts";
import { DeviceDisk } from "../../app/state/device-disk.ts";
import { MemoryDevice } from "../../src/host/driver/device-disk.ts";
import { MemoryCluster } from "../../src/testing/memory-cluster.ts";

const DEVICES = ["laptop", "laptop", "phone"];
const ACTS = ["add", "add", "remove", "send", "send", "add while sending", "reload", "cut", "heal"] as const;
type Step = readonly [page: number, act: (typeof ACTS)[number]];

async function play(steps: readonly Step[]): Promise<void> {
  vi.stubGlobal("indexedDB", new fake.IDBFactory());
  const cluster = await MemoryCluster.of(4);
  const { clock } = cluster;
  cluster.partsOf = () => ({ device: new MemoryDevice().disk() });
  const stores = [...cluster.stores.slice(0, 2), await cluster.open(5, true)];
  const open = async (at: number, device = DEVICES[at]!) => {
    const stop = new AbortController();
    const cart = new CartState(stores[at]!, new DeviceDisk(device), () => device, stop.signal);
    await clock.during(cart.open("ours"));
    return { cart, stop };
  };
  const pages = [await open(0), await open(1), await open(2)];
  const wanted = new Map<string, number>();
  const changing: Promise<void>[] = [];
  for (const [i, [at, act]] of steps.entries()) {
    const { cart, stop } = pages[at]!;
    const [shown] = cart.items.keys();
    const sending = act.includes("send") ? clock.during(cart.exchange()) : undefined;
    if (act.startsWith("add")) {
      changing.push(cart.step(`book-${i}`, 1));
      wanted.set(`book-${i}`, 1);
    } else if (act === "remove" && shown !== undefined) {
      changing.push(cart.remove(shown));
      wanted.delete(shown);
    } else if (act === "reload") {
      stop.abort();
      pages[at] = await open(at);
    } else if (act === "cut") stores[at]!.faults.cutOff();
    else if (act === "heal") stores[at]!.faults.heal();
    await sending;
    await clock.pass(700);
  }
  for (const { faults } of stores) faults.heal();
  await clock.during(Promise.all(changing));
  await clock.pass(20_000);
  for (const { cart } of pages) await clock.during(cart.exchange());
  await clock.pass(20_000);
  for (const { cart, stop } of [...pages, await open(0, "new")]) {
    await clock.during(cart.exchange());
    expect(new Map(cart.items)).toEqual(wanted);
    stop.abort();
  }
  await cluster.close();
}

test("in the end every page has each added book once, and no removed one", async () => {
  for (const [name, value] of Object.entries(fake)) if (name.startsWith("IDB")) vi.stubGlobal(name, value);
  vi.stubGlobal("sessionStorage", undefined);
  vi.stubGlobal("navigator", {});
  vi.stubGlobal("addEventListener", () => undefined);
  const step = fc.tuple(fc.nat(DEVICES.length - 1), fc.constantFrom(...ACTS));
  await fc.assert(fc.property(fc.array(step, { maxLength: 50, size: "max" }), play), {
    numRuns: sample(6),
    endOnFailure: true,
  });
});
