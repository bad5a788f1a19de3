/** The only server is restored from a backup while a page sleeps, and other writes follow. */

import { expect, onTestFinished, test } from "vitest";
import * as Y from "yjs";
import type { Store, TableSettings } from "../api.ts";
import { ChangesGoneError } from "../../base/errors.ts";
import { liveQuery } from "../bindings/live-query.ts";
import { PIECES } from "../bindings/yjs/pieces.ts";
import { storedText, type } from "../bindings/yjs/testing/editors.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { backupOf } from "../testing/disk-backup.ts";
import { TabringProvider } from "../../yjs.ts";
import { TableCluster } from "./tables/testing/table-cluster.ts";

interface Seat {
  readonly show: string;
  readonly seat: number;
  readonly owner: string;
}

const seatsOf = (store: Store) => store.table<Seat>("seats");
const sell = (store: Store, seat: number, owner: string) => seatsOf(store).put({ show: "a", seat, owner });
const notesOf = (store: Store) => store.bucket<string>("notes");
const TABLES: [string, Partial<TableSettings>][] = [
  ["an ordinary table", {}],
  ["a partitioned table", { partitions: "auto" }],
];

/** Node 1 is the server. The page is a guest, or a light client without a cache. */
async function theatre(isGuest: boolean, settings: Partial<TableSettings> = {}) {
  const cluster = await TableCluster.bare(1, (n) => (n === 1 ? { zone: "keeper:1", isServer: true } : {}));
  const server = () => cluster.at(1);
  await cluster.run(server().setTable("seats", { partition: "show", sort: "seat", ...settings }));
  const all = ["notes/"];
  const role = { read: all, write: all, documents: { write: ["/"] }, tables: { read: ["seats"] } };
  await cluster.run(server().setRole("visitor", role));
  const grant = await cluster.run(server().grant({ role: "visitor", expiresMs: 86_400_000 }));
  const page = isGuest ? await cluster.guest(2, grant) : await cluster.open(2, true);
  let backup = backupOf(cluster.disks.get(1)!);
  const backUp = async () => {
    await cluster.clock.pass(1_000);
    backup = backupOf(cluster.disks.get(1)!);
  };
  /** The page wakes up when `meanwhile` has ended. */
  const restart = async (disk: "restored" | "kept", meanwhile: () => Promise<unknown>) => {
    await cluster.clock.pass(1_000);
    cluster.hub.cut(nodeId(1), page.status.node);
    await server().close();
    if (disk === "restored") cluster.disks.set(1, backup);
    await cluster.start(1);
    await cluster.run(meanwhile());
    cluster.hub.heal();
    await cluster.clock.pass(40_000);
  };
  return { cluster, server, page, grant, backUp, restart };
}

async function sellMany(store: Store): Promise<void> {
  for (let seat = 0; seat < 8; seat++) await seatsOf(store).put({ show: "b", seat, owner: "cy" });
}

test.each(TABLES)("a live query of %s shows who has the seat now", async (_, settings) => {
  const { cluster, server, page, backUp, restart } = await theatre(true, settings);
  await backUp();
  const live = liveQuery<Seat>(page, "seats", "a");
  onTestFinished(live.subscribe(() => undefined));
  await cluster.run(sellMany(server()).then(() => sell(server(), 1, "ada")));
  await restart("restored", () => sell(server(), 1, "bob").then(() => sellMany(server())));
  expect([live.state, live.current.map(({ owner }) => owner)]).toEqual(["live", ["bob"]]);
});

test.each(TABLES)("the cursors of %s are refused only if their history is lost", async (_, settings) => {
  const { cluster, server, page, backUp, restart } = await theatre(false, settings);
  const seats = seatsOf(page);
  const next = async (since: string) => {
    for await (const change of seats.changes({ since })) return change;
    throw new Error("The feed has ended.");
  };
  const early = (await cluster.run(seats.scan())).cursor;
  await backUp();
  await cluster.run(sell(server(), 1, "ada"));
  const late = await cluster.run(Promise.all([seats.scan(), seats.query("a"), next(early)]));
  await restart("kept", () => sell(server(), 2, "ada"));
  for (const { cursor } of late) expect((await cluster.run(next(cursor))).key).toEqual({ show: "a", seat: 2 });
  await restart("restored", () => sell(server(), 1, "bob").then(() => sellMany(server())));
  for (const { cursor } of late) expect(await cluster.failure(next(cursor))).toBeInstanceOf(ChangesGoneError);
  expect((await cluster.run(next(early))).item?.owner).toBe("bob");
});

const STARTS = TABLES.flatMap(([name, settings]) => [0, 1].map((starts) => [name, starts, settings] as const));

test.each(STARTS)("no store can use a lost version of %s (%i starts since the backup)", async (_, starts, settings) => {
  const { cluster, server, page, backUp, restart } = await theatre(false, settings);
  const keys = [1, 2, 3].map((seat) => ({ show: "a", seat }));
  const sellAll = async (owner: string) =>
    (await server().batch(keys.map((key) => ({ table: seatsOf(server()), put: { ...key, owner } }))))[0]!;
  await cluster.run(sell(server(), 9, "dan"));
  const kept = await cluster.run(seatsOf(page).get({ show: "a", seat: 9 }));
  await backUp();
  // The other writes take as many entries as a start, so that both histories sell the seats at the same index.
  if (starts > 0) await restart("kept", () => seatsOf(server()).scan());
  else for (const seat of settings.partitions ? [7, 8] : [8]) await cluster.run(sell(server(), seat, "dan"));
  const { version, report } = await cluster.run(sellAll("ada"));
  await restart("restored", async () => {
    const again = await sellAll("bob");
    expect(again.report.index).toBe(report.index);
  });
  const seats = seatsOf(page);
  const results = await cluster.run(
    Promise.all([
      seats.delete(keys[0]!, { version }),
      page.transact([{ table: seats, update: keys[1]!, change: { set: { owner: "cy" } }, version }]),
      page.batch([{ table: seats, put: { ...keys[2]!, owner: "cy" }, version }]),
    ]),
  );
  expect(results.flat()).toMatchObject(keys.map(() => ({ written: false, item: { owner: "bob" } })));
  expect(results[0].version).toBeGreaterThan(version);
  expect((await cluster.run(seats.delete(keys[0]!, { version: results[0].version }))).written).toBe(true);
  expect((await cluster.run(seats.delete({ show: "a", seat: 9 }, { version: kept.version }))).written).toBe(true);
});

test.each(TABLES)("after restarts, every call reports one version for an item of %s", async (_, settings) => {
  const { cluster, server, page, restart } = await theatre(false, settings);
  const [seats, key] = [seatsOf(page), { show: "a", seat: 1 }];
  await restart("kept", () => Promise.resolve());
  const { cursor } = await cluster.run(seats.scan());
  const { version } = await cluster.run(sell(server(), 1, "ada"));
  await restart("kept", () => Promise.resolve());
  const change = await cluster.run(seats.changes({ since: cursor })[Symbol.asyncIterator]().next());
  const reads = [seats.get(key), seats.get(key, { reads: "eventual" }), seats.delete(key, { if: "absent" })];
  const results = [change.value as { version: number }, ...(await cluster.run(Promise.all(reads)))];
  expect(results.map((result) => result.version)).toEqual(results.map(() => version));
  await cluster.run(server().dropTable("seats"));
  await cluster.run(server().setTable("seats", { partition: "show", sort: "seat", partitions: "auto" }));
  expect((await cluster.run(sell(server(), 1, "bob"))).version).toBeGreaterThan(version);
});

test("an update under a schema is evaluated again if the item that it has read is lost", async () => {
  const { cluster, server, page, backUp, restart } = await theatre(false);
  let onRead = (): void => undefined;
  const validate = (value: unknown) => (onRead(), { value: { paid: 1, ...(value as Seat) } });
  const seats = page.table("seats", { schema: { "~standard": { version: 1, validate } } });
  await backUp();
  await restart("kept", () => sell(server(), 1, "ada"));
  const restored = new Promise<void>((resolve) => {
    onRead = () => {
      onRead = () => undefined;
      cluster.hub.cut(nodeId(1), page.status.node);
      resolve();
    };
  });
  const update = seats.update({ show: "a", seat: 1 }, { add: { paid: 5 } }, { timeoutMs: 120_000 });
  await cluster.run(restored);
  await restart("restored", () => seatsOf(server()).put({ show: "a", seat: 1, owner: "bob", paid: 10 } as Seat));
  expect((await cluster.run(update)).item).toMatchObject({ owner: "bob", paid: 15 });
});

test.each([true, false])("live lists and values drop the lost writes (guest: %s)", async (isGuest) => {
  const { cluster, server, page, backUp, restart } = await theatre(isGuest);
  const write = (value: string, ...keys: string[]) => Promise.all(keys.map((key) => notesOf(server()).put(key, value)));
  await cluster.run(write("old", "changed", "deleted", "rewritten"));
  await backUp();
  const [list, one] = [notesOf(page).live({ limit: 10 }), notesOf(page).live("changed")];
  for (const live of [list, one]) onTestFinished(live.subscribe(() => undefined));
  await cluster.run(write("lost", "added", "changed", "rewritten"));
  await cluster.run(notesOf(server()).delete("deleted"));
  await restart("restored", () => write("new", "rewritten"));
  const shown = () => Object.fromEntries(list.current.map(({ key, value }) => [key, value]));
  expect([list.state, shown()]).toEqual(["live", { changed: "old", deleted: "old", rewritten: "new" }]);
  expect([one.state, one.current]).toEqual(["live", "old"]);
  if (!isGuest) return;
  cluster.hub.cut(nodeId(1), page.status.node);
  await cluster.clock.pass(20_000);
  const cached = await cluster.run(Promise.all(["added", "changed"].map((key) => notesOf(page).get(key))));
  expect(cached.map(({ value }) => value)).toEqual([undefined, "old"]);
});

test.each([true, false])("a Yjs provider saves again what the server has lost (guest: %s)", async (isGuest) => {
  const { cluster, server, page, backUp, restart } = await theatre(isGuest);
  const provider = await cluster.run(new TabringProvider(page, "notes", new Y.Doc()).whenSynced);
  const append = (text: string) => (type(provider, text), cluster.run(provider.flush()));
  await append("kept ");
  await backUp();
  await append("lost ");
  await restart("restored", () => Promise.resolve());
  expect(await cluster.run(storedText(server()))).toBe("kept lost ");
  await append("later");
  expect(await cluster.run(storedText(server()))).toBe("kept lost later");
  // Pieces that somebody has deleted are not lost.
  await cluster.run(server().bucket("$yjs", PIECES).clear());
  await cluster.clock.pass(10_000);
  expect(await cluster.run(storedText(server()))).toBe("");
});
