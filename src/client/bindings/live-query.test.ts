/** Live table queries on real in-memory nodes. */

import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import type { Store } from "../api.ts";
import { AccessError, ChangesGoneError, NoTableError } from "../../base/errors.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { testCluster } from "../../testing.ts";
import { type LiveQuery, liveQuery } from "./live-query.ts";

type Seat = { show: string; seat: number; by?: string };

async function open() {
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close());
  const store = cluster.stores[0]!;
  await store.setTable("seats", { partition: "show", sort: "seat" });
  await cluster.pass(5_000);
  const sell = (seat: number, show = "hamlet", at = store) => at.table<Seat>("seats").put({ show, seat });
  return { cluster, store, sell };
}

function follow(live: LiveQuery<Seat>) {
  onTestFinished(live.subscribe(() => undefined));
  return () => [live.state, ...live.current.map(({ seat }) => seat)].join(" ");
}
const hamlet = (store: Store, options = {}) => liveQuery<Seat>(store, "seats", "hamlet", options);

test("a limited query follows writes, refills after a delete, and keeps its items when the limit grows", async () => {
  const { cluster, store, sell } = await open();
  const live = hamlet(cluster.stores[1]!, { reverse: true, limit: 2 });
  const shown = follow(live);
  expect(shown()).toBe("loading");
  for (const seat of [1, 2, 3]) await sell(seat);
  await sell(9, "lear");
  await cluster.pass(500);
  expect([shown(), live.hasMore]).toEqual(["live 3 2", true]);
  expect(follow(hamlet(cluster.stores[1]!, { reverse: true, limit: 5 }))()).toBe("loading 3 2");
  expect(hamlet(cluster.stores[1]!, { reverse: true, limit: 5 }).hasMore).toBe(true);
  const [, second] = live.current;
  await store.table("seats").delete({ show: "hamlet", seat: 3 });
  await cluster.pass(500);
  expect([shown(), live.hasMore]).toEqual(["live 2 1", false]);
  expect(live.current[0]).toBe(second);
  expect(hamlet(cluster.stores[1]!, { limit: 2, reverse: true })).toBe(live);
});

test("an item that does not match the schema is reported, and does not count toward the limit", async () => {
  const { cluster, store, sell } = await open();
  const schema = z.object({ show: z.string(), seat: z.number().positive() });
  const live = liveQuery(store, store.table("seats", { schema }), "hamlet", { limit: 1 });
  const shown = follow(live);
  for (const seat of [1, -1]) await sell(seat);
  await cluster.pass(500);
  expect([shown(), live.unreadable.map(({ value }) => value)]).toEqual(["live 1", [{ show: "hamlet", seat: -1 }]]);
});

test("invalid items do not cost a request each", async () => {
  const { cluster, store } = await open();
  const table = store.table("seats", { schema: z.object({ show: z.string(), seat: z.number().min(29) }) });
  await store.transact(
    Array.from({ length: 32 }, (_, seat) => ({ table: store.table("seats"), put: { show: "hamlet", seat } })),
  );
  const query = vi.spyOn(table, "query");
  const live = liveQuery(store, table, "hamlet", { limit: 1 });
  const shown = follow(live);
  await cluster.pass(25_000);
  expect([shown(), live.hasMore, live.unreadable.length]).toEqual(["live 29", true, 29]);
  expect(query.mock.calls.length).toBeLessThan(15);
});

test("a query without a limit reads every page", async () => {
  const { cluster, store } = await open();
  const table = store.table<Seat>("seats");
  for (let seat = 0; seat < 7; seat++) await table.put({ show: "hamlet", seat, by: "x".repeat(200_000) });
  expect((await table.query("hamlet")).next).toBeDefined();
  const shown = follow(hamlet(store));
  await cluster.pass(500);
  expect(shown()).toBe("live 0 1 2 3 4 5 6");
});

test("a query is offline while its node is cut off, and catches up afterwards, whichever node leads", async () => {
  const { cluster, sell } = await open();
  await cluster.add({ light: true });
  const shown = cluster.stores.map((store) => follow(hamlet(store)));
  let sold = "";
  for (const index of [0, 1, 2, 3]) {
    await cluster.pass(1_000);
    cluster.cut([index]);
    await cluster.pass(20_000);
    await sell(index, "hamlet", cluster.stores[(index + 1) % 3]);
    await cluster.pass(12_000);
    expect(shown.map((each) => each())).toEqual(
      shown.map((_, i) => (i === index ? `offline${sold}` : `live${sold} ${index}`)),
    );
    sold += ` ${index}`;
    cluster.heal();
    await cluster.pass(20_000);
    expect(shown[index]!()).toBe(`live${sold}`);
  }
});

test("a query that starts offline shows the node's copy, and ends when the store closes", async () => {
  const { cluster, store, sell } = await open();
  await sell(1);
  cluster.cut([0]);
  await cluster.pass(20_000);
  const shown = follow(hamlet(store));
  await cluster.pass(10_000);
  expect(shown()).toBe("offline 1");
  const loop = (async () => {
    for await (const items of hamlet(store)) expect(items).toHaveLength(1);
  })();
  await store.close();
  await loop;
  const late = follow(hamlet(store, { limit: 1 }));
  await cluster.pass(1_000);
  expect(late()).toMatch(/^offline/);
});

test("a query reads again after the log has lost its cursor, and makes no requests without listeners", async () => {
  const { cluster, store, sell } = await open();
  const real = store.table<Seat>("seats");
  const table = { name: "seats", query: vi.fn(real.query.bind(real)), changes: vi.fn(real.changes.bind(real)) };
  table.changes.mockImplementationOnce(async function* () {
    await sell(1);
    yield await Promise.reject(new ChangesGoneError("gone"));
  });
  const live = liveQuery<Seat>(store, table, "hamlet");
  const states = new Set<string>();
  const stop = live.subscribe(() => states.add(live.state));
  await cluster.pass(2_000);
  expect([live.current.length, ...states]).toEqual([1, "loading", "live"]);
  stop();
  table.query.mockClear();
  await sell(2);
  await cluster.pass(30_000);
  expect(table.query).not.toHaveBeenCalled();
});

test("a missing table is an error until it is created, and invalid arguments throw", async () => {
  vi.spyOn(console, "warn").mockReturnValue();
  const { cluster, store } = await open();
  const live = liveQuery<Seat>(store, "later", "hamlet");
  const shown = follow(live);
  await cluster.pass(1_000);
  expect([shown(), live.error]).toEqual(["offline", expect.any(NoTableError)]);
  await store.setTable("later", { partition: "show" });
  await cluster.pass(5_000);
  expect([shown(), live.error]).toEqual(["live", undefined]);
  for (const options of [{ limit: 0 }, { after: "s1" }, { revers: true }])
    expect(() => hamlet(store, options)).toThrow(InvalidArgumentError);
  expect(() => liveQuery(store, "seats", undefined as never)).toThrow(InvalidArgumentError);
});

test("a guest that may read one partition key follows it, and loses the items with the right", async () => {
  vi.spyOn(console, "warn").mockReturnValue();
  const { cluster, store, sell } = await open();
  await store.setRole("usher", { tables: { read: ["seats/hamlet"] } });
  const live = hamlet(await cluster.add({ grant: await store.grant({ role: "usher", expiresMs: 86_400_000 }) }));
  const shown = () => [live.state, ...live.current.map(({ seat }) => seat)].join(" ");
  const stop = live.subscribe(() => undefined);
  await cluster.pass(3_000);
  await sell(1);
  await cluster.pass(3_000);
  expect(shown()).toBe("live 1");
  await store.setRole("usher", {});
  await cluster.pass(10_000);
  expect([shown(), live.error]).toEqual(["offline", expect.any(AccessError)]);
  stop();
  await store.setRole("usher", { tables: { read: ["seats/hamlet"] } });
  await cluster.pass(10_000);
  const loop = live[Symbol.asyncIterator]();
  const [first] = await Promise.all([loop.next(), cluster.pass(1_000)]);
  expect(first.value).toHaveLength(1);
  await loop.return?.();
});

test("a query of an index follows items that enter, move and leave, and is emptied by a drop", async () => {
  vi.spyOn(console, "warn").mockReturnValue();
  const { cluster, store } = await open();
  const indexes = { buyer: { partition: "by", sort: "seat" } };
  await store.setTable("seats", { partition: "show", sort: "seat", indexes });
  const live = liveQuery<Seat>(cluster.stores[1]!, "seats", "ada", { index: "buyer" });
  expect(liveQuery(cluster.stores[1]!, "seats", "ada")).not.toBe(live);
  const shown = follow(live);
  const after = async (call: Promise<unknown>) => (await call, await cluster.pass(1_000), shown());
  const sell = (show: string, seat: number, by: string) => after(store.table("seats").put({ show, seat, by }));
  expect(await sell("hamlet", 2, "ada")).toBe("live 2");
  expect(await sell("lear", 1, "ada")).toBe("live 1 2");
  expect(await sell("hamlet", 2, "bob")).toBe("live 1");
  expect([await after(store.dropTable("seats")), live.error]).toEqual(["offline", expect.any(NoTableError)]);
});

test("an item or a result that the page has mutated is rendered anew when the change is saved", async () => {
  const { cluster, store, sell } = await open();
  await sell(1);
  const live = hamlet(store);
  follow(live);
  await cluster.pass(500);
  const [seat] = live.current as [Seat];
  seat.by = "Ada";
  await store.table<Seat>("seats").put(seat);
  await cluster.pass(500);
  const items = live.current as Seat[];
  expect([items, items[0] === seat]).toEqual([[seat], false]);
  items.push({ show: "hamlet", seat: 2 });
  await sell(2);
  await cluster.pass(500);
  expect([live.current, live.current === items]).toEqual([items, false]);
});

test("a change among 100 items keeps the others without hashing them", async () => {
  const { cluster, store, sell } = await open();
  const seats = Array.from({ length: 100 }, (_, i) => ({ show: "hamlet", seat: 2 * i }));
  await store.batch(seats.map((put) => ({ table: store.table("seats"), put })));
  const live = hamlet(store);
  follow(live);
  await cluster.pass(500);
  const before = live.current;
  const stringify = vi.spyOn(JSON, "stringify");
  onTestFinished(() => stringify.mockRestore());
  await sell(101);
  await cluster.pass(500);
  const hashed = stringify.mock.calls.filter(([field]) => Array.isArray(field) && field[0] === "seat");
  expect(hashed.length).toBeLessThan(5);
  expect(live.current.filter((item) => !before.includes(item))).toEqual([{ show: "hamlet", seat: 101 }]);
  expect(live.current).toHaveLength(101);
});
