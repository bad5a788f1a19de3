/** The rare book as the page uses it, on real in-memory nodes, while responses are lost and pages reload. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Copy, RareBookState } from "../../app/state/rare-book.svelte.ts";
import type { Store } from "../../src/client/api.ts";
import { type TestCluster, testCluster } from "../../src/testing.ts";

const PATIENT = { timeout: 60_000, interval: 10 };

let cluster: TestCluster;
const pages = new Map<string, AbortController>();
beforeEach(async () => {
  const facts = new Map<string, string>();
  vi.stubGlobal("sessionStorage", { getItem: facts.get.bind(facts), setItem: facts.set.bind(facts) });
  cluster = await testCluster(3);
});
afterEach(async () => {
  vi.useRealTimers();
  for (const stop of pages.values()) stop.abort();
  await cluster.close();
});

/** A second call with the same name is a reload. */
function page(name: string, store: Store): RareBookState {
  pages.get(name)?.abort();
  pages.set(name, new AbortController());
  const rare = new RareBookState(store, name, pages.get(name)!.signal);
  void rare.follow();
  return rare;
}

async function until(check: () => void): Promise<void> {
  await vi.waitFor(async () => {
    await cluster.pass(100);
    check();
  }, PATIENT);
}

async function opened(...all: RareBookState[]): Promise<void> {
  all[0]!.open();
  await until(() => expect(all.map(({ canBuy }) => canBuy)).not.toContain(false));
}

/** Wraps a store so that its writes are applied or dropped, but never get a response. */
function unanswered(store: Store, fate: "written" | "dropped"): Store {
  const table = store.table<Copy>("rare-books");
  const put: typeof table.put = async (...given) => {
    if (fate === "written") await table.put(...given);
    return new Promise(() => undefined);
  };
  vi.spyOn(store, "table").mockReturnValueOnce({ get: table.get.bind(table), put } as never);
  return store;
}

test("no table exists until the case is opened; then it is open in all tabs, also in later ones", async () => {
  const [ada, bela] = [page("ada", cluster.stores[0]!), page("bela", cluster.stores[1]!)];
  await cluster.pass(60_000);
  expect(cluster.stores.map(({ status }) => status.tables)).toEqual([undefined, undefined, undefined]);
  await opened(ada, bela);
  await bela.buy("bela");
  const phone = page("phone", await cluster.add({ light: true }));
  await until(() => expect([ada, bela, phone].map(({ copy }) => copy?.buyer)).toEqual(["bela", "bela", "bela"]));
});

test("a second click, before or right after the answer, changes nothing", async () => {
  const ada = page("ada", cluster.stores[0]!);
  await opened(ada);
  await Promise.all([ada.buy("ada"), ada.buy("ada")]);
  await ada.buy("ada");
  await until(() => expect(ada.copy?.sale).toBe(ada.purchase!.operation));
  expect(ada.purchase?.outcome).toBe("won");
});

test.each([
  ["written", "won"],
  ["dropped", "lost"],
] as const)("a purchase that was %s before a reload is %s after it, and buys no later copy", async (fate, outcome) => {
  const bela = page("bela", cluster.stores[1]!);
  const before = page("ada", unanswered(cluster.stores[0]!, fate));
  await opened(bela, before);
  void before.buy("ada");
  await cluster.pass(1_000);
  await bela.buy("bela");
  await until(() => expect(bela.copy?.buyer).toBe(fate === "written" ? "ada" : "bela"));
  await bela.restock();

  const after = page("ada", cluster.stores[0]!);
  await until(() => expect(after.copy).toBeDefined());
  expect(after.purchase).toMatchObject({ operation: before.purchase!.operation, number: 1, outcome });
  expect([after.copy?.number, after.copy?.buyer]).toEqual([2, undefined]);
});

/** The pages' timers run only when the test advances them. The nodes use the cluster's clock. */
const holdPageTimers = (): unknown => vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });

/** A light client buys, and its page closes before announcing the sale. Members do not notice it join or leave. */
async function buyInSilence(ada: RareBookState): Promise<Store> {
  const store = await cluster.add({ light: true });
  const channel = store.channel("rare-books");
  vi.spyOn(store, "channel").mockReturnValueOnce({ ...channel, send: () => undefined });
  const phone = page("phone", store);
  await opened(ada, phone);
  await cluster.pass(5_000);
  await phone.buy("phone");
  pages.get("phone")!.abort();
  expect([phone.purchase?.outcome, ada.copy?.buyer]).toEqual(["won", undefined]);
  return store;
}

test("a page that reloads repeats the announcement that it may not have sent", async () => {
  holdPageTimers();
  const ada = page("ada", cluster.stores[0]!);
  page("phone", await buyInSilence(ada));
  await cluster.pass(5_000);
  expect(ada.copy?.buyer).toBe("phone");
});

test("a tab sees a sale within half a minute even without an announcement", async () => {
  holdPageTimers();
  const ada = page("ada", cluster.stores[0]!);
  await buyInSilence(ada);
  await vi.advanceTimersByTimeAsync(30_000);
  await cluster.pass(5_000);
  expect(ada.copy?.buyer).toBe("phone");
});

test("a buyer is notified when a recovery across a network partition has undone the sale", async () => {
  const [ada, bela] = [page("ada", cluster.stores[0]!), page("bela", cluster.stores[1]!)];
  await opened(ada, bela);
  await cluster.pass(30_000);
  cluster.cut([0]);
  await cluster.pass(30_000);
  await bela.buy("bela");
  await ada.buy("ada");
  expect([ada.purchase?.outcome, bela.purchase?.outcome]).toEqual(["refused", "won"]);

  await ada.recover(await ada.planRecovery());
  cluster.heal();
  await until(() => expect(bela.purchase?.outcome).toBe("undone"));
  expect([bela.canBuy, bela.copy?.number]).toEqual([true, 1]);
});
