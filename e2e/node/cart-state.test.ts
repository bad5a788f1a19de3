/** The cart as the page uses it, on real nodes in memory, while pages and nodes come and go. */

import * as fake from "fake-indexeddb";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { CartState } from "../../app/state/cart.svelte.ts";
import { DeviceDisk } from "../../app/state/device-disk.ts";
import { type ReleasedChange, releasedChanges } from "../../app/state/released-changes.ts";
import { SalesRecords } from "../../app/state/sales-records.ts";
import type { BucketGetResult } from "../../src/client/api.ts";
import { MemoryDevice } from "../../src/host/driver/device-disk.ts";
import { MemoryCluster } from "../../src/testing/memory-cluster.ts";
import { CartWriter, EMPTY_CART, emptied, encodeCart, setCopies } from "../../src/reconcile/cart.ts";
import type { TabringStore } from "../../src/client/store/store.ts";

let cluster: MemoryCluster;
let first: TabringStore;
let stop: AbortController;
beforeEach(async () => {
  for (const [name, value] of Object.entries(fake)) if (name.startsWith("IDB")) vi.stubGlobal(name, value);
  vi.stubGlobal("indexedDB", new fake.IDBFactory());
  vi.stubGlobal("sessionStorage", undefined);
  vi.stubGlobal("navigator", {});
  vi.stubGlobal("addEventListener", () => undefined);
  stop = new AbortController();
  cluster = await MemoryCluster.of(4);
  first = cluster.stores[0]!;
});
afterEach(async () => {
  stop.abort();
  await cluster.close();
});

/** Replaces the cluster by one whose members keep only their shares, as they do beyond the budget for copies. */
async function withoutCopies(): Promise<void> {
  await cluster.close();
  cluster = await MemoryCluster.of(4, "test", {}, { copyBytesMax: 0 });
  first = cluster.stores[0]!;
}

async function page(device: string, store = first, id = "ours"): Promise<CartState> {
  const cart = new CartState(store, new DeviceDisk(device), () => "Ada L.", stop.signal);
  await cluster.clock.during(cart.open(id));
  return cart;
}

async function exchange(cart: CartState): Promise<void> {
  await cluster.clock.during(cart.exchange());
}

async function add(cart: CartState, book: string): Promise<void> {
  await cluster.clock.during(cart.step(book, 1));
  await exchange(cart);
}

let lights = 10;

/** Opens a light client in the browser with this cache and outbox. */
async function phoneStore(device: MemoryDevice): Promise<TabringStore> {
  cluster.partsOf = () => ({ device: device.disk() });
  const store = await cluster.start(lights++, true);
  cluster.partsOf = undefined;
  await cluster.clock.pass(500);
  return store;
}

/** A page whose reads of carts the test can replace. */
async function pageWithReads() {
  const bucket = vi.spyOn(first, "bucket");
  const cart = await page("laptop");
  const carts = bucket.mock.results[0]!.value as { get(key: string): Promise<BucketGetResult<unknown>> };
  return { cart, read: () => cluster.clock.during(carts.get("ours")), get: vi.spyOn(carts, "get") };
}

/** The versions of the cart that a new device finds. */
async function found(id?: string): Promise<Record<string, number>[]> {
  return (await page(crypto.randomUUID(), first, id)).readable.map(({ items }) => Object.fromEntries(items));
}

/** Finds a cart that the node does or does not own. With three copies on four nodes, one node is not an owner. */
function cartThatIs(owned: boolean, store: TabringStore): string {
  const ids = Array.from({ length: 200 }, (_, i) => `c${i}`);
  return ids.find((id) => {
    const list = store.preferenceList(`carts/${id}`);
    return list.some(({ node, role }) => role === "owner" && node === store.status.node) === owned;
  })!;
}

test("a cart that only closed nodes keep is unread, not empty; books can be added, but not bought", async () => {
  await withoutCopies();
  const [mine, theirs] = [cartThatIs(true, first), cartThatIs(false, first)];
  for (const id of [mine, theirs]) await add(await page("other", cluster.stores[1], id), "emma");
  for (const store of cluster.stores.slice(1)) await store.close();
  await cluster.clock.pass(3_000);

  const cart = await page("laptop", first, theirs);
  expect([cart.known, cart.opened, cart.items.size]).toEqual([false, true, 0]);
  expect(cart.readFault).toMatchObject({ name: "NotReadyError" });
  await add(cart, "walden");
  await cart.checkOut();
  expect([cart.known, [...cart.items.keys()]]).toEqual([false, ["walden"]]);
  await cluster.clock.during(cart.open(mine));
  expect([cart.known, [...cart.items.keys()]]).toEqual([true, ["emma"]]);

  for (const n of [2, 3, 4]) await cluster.open(n);
  await cluster.clock.pass(30_000);
  expect(new Set(await found(theirs))).toEqual(new Set([{ emma: 1 }, { walden: 1 }]));
});

test("each Add counts once, whether its page closes offline, before the response, or after it", async () => {
  const device = new MemoryDevice();
  for (let i = 0; i < 9; i++) {
    const store = await phoneStore(device);
    const cart = await page("phone", store);
    const links = cluster.stores.slice(0, 4).map(({ status }) => status.node);
    if (i % 3 === 0) for (const node of links) cluster.hub.cut(node, store.status.node);
    const adding = cart.step("emma", 1);
    if (i % 3 !== 1) await cluster.clock.during(adding);
    expect([cart.copies, cart.progress?.kept]).toEqual([i + 1, ["device", "saving", "confirmed"][i % 3]]);
    await cluster.clock.during(store.close());
  }
  expect(await found()).toEqual([{ emma: 9 }]);
  expect((await cluster.clock.during(first.get("carts/ours"))).siblings).toHaveLength(1);
});

test("another tab of the browser does not erase a change that only the device has", async () => {
  const [own, other] = [await page("laptop"), await page("laptop", cluster.stores[1])];
  await add(own, "emma");
  for (const { faults } of cluster.stores) faults.fillDisk(true);
  await cluster.clock.during(own.step("emma", 1));
  expect(own.progress?.kept).toBe("device");
  // The other tab only now shows the first change, and remembers it.
  await exchange(other);
  expect(Object.fromEntries(other.items)).toEqual({ emma: 1 });
  for (const { faults } of cluster.stores) faults.fillDisk(false);
  await cluster.clock.pass(3_000);
  const reloaded = await page("laptop");
  await exchange(reloaded);
  await exchange(reloaded);
  expect(await found()).toEqual([{ emma: 2 }]);
  expect(await new DeviceDisk("laptop").readAll("own-change/")).toEqual([]);
});

test("a change that waits in the outbox is confirmed after a reload, also while another cart is open", async () => {
  const [device, laptop] = [new MemoryDevice(), await page("laptop")];
  await add(laptop, "emma");
  const store = await phoneStore(device);
  const phone = await page("phone", store);
  for (const { status } of cluster.stores.slice(0, 4)) cluster.hub.cut(status.node, store.status.node);
  await cluster.clock.during(phone.remove("emma"));
  await cluster.clock.during(store.close());
  await add(laptop, "walden");
  const reloaded = await page("phone", await phoneStore(device), "another");
  expect(new Set(await found())).toEqual(new Set([{}, { emma: 1, walden: 1 }]));
  await cluster.clock.during(reloaded.open("ours"));
  expect(reloaded.progress?.kept).toBe("confirmed");
});

test("a burst of changes leaves one version in the store", async () => {
  const cart = await page("laptop");
  await cluster.clock.during(Promise.all([1, 2, 3, 4].map(() => cart.step("emma", 1))));
  await exchange(cart);
  expect((await cluster.clock.during(first.get("carts/ours"))).siblings).toHaveLength(1);
  expect([await found(), cart.progress?.kept]).toEqual([[{ emma: 4 }], "confirmed"]);
});

test("changes that an earlier release has left are sent, count once, and undo nothing that followed", async () => {
  const [disk, writer] = [new DeviceDisk("phone"), new CartWriter(() => "0123456789abcdef")];
  const filled = setCopies(EMPTY_CART, "emma", 2, writer, "Ada");
  const changeOf = (cartId: string, bytes: Uint8Array, digit: number, bought: ReleasedChange["bought"] = []) => {
    return { operation: `${digit}`.repeat(32), dots: [], atMs: digit, bytes, cartId, discards: [], bought };
  };
  const bought = changeOf("ours", encodeCart(emptied(filled, writer, "Ada")), 1, [["emma", 2]]);
  const inTab = {
    ...changeOf("another", encodeCart(filled), 2),
    bytes: Buffer.from(encodeCart(filled)).toString("hex"),
  };
  const items = new Map([["tabring-changes-phone", JSON.stringify([inTab])]]);
  vi.stubGlobal("sessionStorage", { getItem: items.get.bind(items), removeItem: items.delete.bind(items) });
  for (const walden of [1, 2]) {
    await disk.write({ [`change/${bought.operation}`]: bought });
    const cart = await page("phone");
    await exchange(cart);
    await add(cart, "walden");
    expect([await found(), await releasedChanges(disk)]).toEqual([[{ walden }], []]);
  }
  expect(await found("another")).toEqual([{ emma: 2 }]);
  expect(await cluster.clock.during(new SalesRecords(first, stop.signal).all())).toEqual(new Map([["emma", 2]]));
});

test("a replica that lags does not undo a change, but a delete of the cart does", async () => {
  const { cart, read, get } = await pageWithReads();
  await add(cart, "emma");
  const old = await read();
  await add(cart, "emma");
  for (const lagging of [old, { ...old, siblings: [], values: [], clock: [] }]) {
    get.mockResolvedValueOnce(lagging);
    await exchange(cart);
    expect([cart.copies, cart.conflicted]).toEqual([2, false]);
  }
  await exchange(cart);
  const { context } = await cluster.clock.during(first.get("carts/ours"));
  await cluster.clock.during(first.delete("carts/ours", { context }));
  await exchange(cart);
  expect(cart.copies).toBe(0);
});

test("changes replace each other in the store while reads fail or lag", async () => {
  const { cart, read, get } = await pageWithReads();
  await add(cart, "emma");
  get.mockResolvedValue(await read());
  for (let i = 0; i < 6; i++) {
    if (i === 3) get.mockRejectedValue(new Error("No answer."));
    await add(cart, "emma");
    expect((await cluster.clock.during(first.get("carts/ours"))).siblings).toHaveLength(1);
  }
});

test("a change that all disks refuse is not reported as saved, and is written when there is room", async () => {
  vi.stubGlobal("indexedDB", undefined);
  const cart = await page("laptop");
  for (const { faults } of cluster.stores) faults.fillDisk(true);
  await add(cart, "emma");
  expect(cart.progress).toMatchObject({ kept: "page", error: expect.any(Error) as unknown });
  for (const { faults } of cluster.stores) faults.fillDisk(false);
  await cluster.clock.pass(3_000);
  await exchange(cart);
  expect([await found(), cart.progress?.kept]).toEqual([[{ emma: 1 }], "confirmed"]);
});

test("a device puts its cart back when the cluster has continued without all copies", async () => {
  await withoutCopies();
  const id = cartThatIs(false, first);
  await add(await page("laptop", first, id), "emma");
  const others = cluster.stores.slice(1);
  for (const store of others) await store.close();
  await cluster.clock.pass(30_000);
  await cluster.clock.during(first.goOnWithout(others.map(({ status }) => status.node)));
  await cluster.clock.pass(10_000);
  const stored = async () => (await cluster.clock.during(first.get(`carts/${id}`))).values;
  expect(await stored()).toEqual([]);
  const cart = await page("laptop", first, id);
  await exchange(cart);
  expect([(await stored()).length, await cluster.clock.during(cart.exchange()), cart.copies]).toEqual([1, true, 1]);
});

test("changes that miss the chosen W are withdrawn, and take no saved book with them", async () => {
  const phone = await phoneStore(new MemoryDevice());
  const cart = await page("phone", phone);
  await add(cart, "emma");
  for (const { status } of cluster.stores)
    if (status.role === "member") cluster.hub.cut(status.node, phone.status.node);
  await cluster.clock.pass(20_000);
  cart.setQuorum("w", 2);
  await cluster.clock.during(Promise.all([cart.step("walden", 1), cart.step("dune", 1)]));
  expect([[...cart.items.keys()], cart.progress?.kept]).toEqual([["emma"], "refused"]);
  cluster.hub.heal();
  await cluster.clock.pass(10_000);
  await add(cart, "ulysses");
  expect(await found()).toEqual([{ emma: 1, ulysses: 1 }]);
});

test("a checkout that misses the chosen W counts as a sale if it has emptied the cart anyway", async () => {
  const cart = await page("laptop", first, cartThatIs(true, first));
  await add(cart, "emma");
  for (const store of cluster.stores.slice(1)) await store.close();
  const sell = vi.spyOn(SalesRecords.prototype, "add").mockResolvedValueOnce(undefined);
  cart.setQuorum("w", 3);
  await cluster.clock.during(cart.checkOut());
  await exchange(cart);
  expect([cart.progress?.kept, cart.copies, sell.mock.calls.length]).toEqual(["refused", 0, 1]);
});
