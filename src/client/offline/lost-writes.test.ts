/** After a server is restored from a backup, devices bring back their later writes. */

import { describe, expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { check } from "../bindings/checks/check.ts";
import { nodeChecks } from "../bindings/checks/node-checks.ts";
import { GuestRequests } from "../../core/extensions/access/guest-requests.ts";
import type { Actor, Key } from "../../core/dynamo/protocol/identifiers.ts";
import { add, counter, excluding, including, record, setOf } from "../../crdt.ts";
import { files } from "../../files.ts";
import { FileTooLargeError } from "../files/file-errors.ts";
import { LocalChunks } from "../files/local-chunks.ts";
import { quietProvider } from "../../sim/stores/application/kinds.ts";
import { encodeContext } from "../../host/wire/context.ts";
import { deleteDocument } from "../../yjs.ts";
import { RECEIPTS_BYTES_MAX } from "./receipt-trimming.ts";
import { RECEIPT } from "./receipts.ts";
import { ADA, BOB, EVE, serverWithDevices } from "./testing/restored-server.ts";
import { append, lists } from "./testing/shared-list.ts";

const notes = (store: Store) => store.bucket<string>("notes");
const sealed = (store: Store) => store.bucket<string>("sealed", { seal: "A".repeat(43) });
const votes = (store: Store) => store.bucket("votes", counter());
const tags = (store: Store) => store.bucket("tags", setOf<string>());
const cards = (store: Store) => store.bucket("cards", record<Record<string, number>>());
const photos = (store: Store) => files(store, "photos", { autoCollect: false });
const valuesOf = async (store: Store, key: string) => (await notes(store).get(key)).values;
const keysOf = async (store: Store) => (await notes(store).list()).map(({ key }) => key);
const refusedOf = (store: Store) =>
  store.refusedWrites.current.map(({ key, value, error }) => [key, value, error.reason]);

type World = Awaited<ReturnType<typeof serverWithDevices>>;
const receiptsIn = ({ nodes }: World) =>
  [...new Set(nodes.devices.values())].flatMap(({ values }) =>
    [...values].flatMap(([name, saved]) => (name.includes(RECEIPT) ? (saved as { value: Uint8Array | null }) : [])),
  );
const receiptTexts = (world: World) =>
  receiptsIn(world).flatMap(({ value }) => (value ? new TextDecoder().decode(value) : []));

let clients = 0;
async function editDocument({ at, pass }: World, index: number, name: string, ...items: number[]) {
  const provider = quietProvider(at(index), name, ++clients);
  await pass(1_000);
  if (items.length > 0) provider.doc.getArray("items").push(items);
  await pass(1_000);
  provider.destroy();
  return provider.doc.getArray("items").toArray();
}

describe.each(["guest", "light client"] as const)("three devices, each a %s,", (role) => {
  test.each([[[]], [[ADA]], [[EVE]]])("bring back every kind of write once, with %j away until later", async (away) => {
    const world = await serverWithDevices(role);
    const { at, backUp, offline, restart, reload } = world;
    await notes(at(0)).put("old", "from the backup");
    await photos(at(0)).put("old", new Blob(["old"]));
    await tags(at(0)).update("a", including("old"));
    await editDocument(world, 0, "old", 0);
    const backup = backUp();
    for (const n of [ADA, BOB, EVE]) {
      const store = at(n);
      await notes(store).put(`by ${n}`, "first");
      await notes(store).put(`by ${n}`, "second", { w: 1 });
      await store.put(`notes/raw ${n}`, new TextEncoder().encode('"raw"'));
      await sealed(store).put(`${n}`, "secret");
      await append(store, `${n}`);
      await votes(store).update("a", add(n));
      await tags(store).update("a", including(`${n}`));
      await cards(store).update("a", (card) => ({ ...card, [n]: n }));
      await photos(store).put(`${n}`, new Blob([`photo ${n}`]));
      await editDocument(world, n, "minutes", n);
    }
    await notes(at(ADA)).put("brief", "written and deleted since the backup");
    await votes(at(ADA)).update("brief", add(1));
    await photos(at(ADA)).put("brief", new Blob(["brief"]));
    for (const key of ["old", "brief"]) for (const of of [notes, votes, photos]) await of(at(EVE)).delete(key);
    await tags(at(EVE)).update("a", excluding("old", "1"));
    await deleteDocument(at(EVE), "old");

    await offline(...away);
    await restart(backup, {}, () => reload(BOB));
    for (const n of away) await reload(n);
    await offline();
    // A second restore finds the receipts again.
    for (const again of [false, true]) {
      if (again) await restart(backup);
      const server = at(0);
      expect(await keysOf(server)).toEqual(["by 1", "by 2", "by 3", "raw 1", "raw 2", "raw 3"]);
      for (const key of ["old", "brief"]) expect(await valuesOf(server, key)).toEqual([]);
      expect((await lists(server).get("a")).values).toEqual([["1", "2", "3"]]);
      expect((await votes(server).list()).map(({ key, value }) => [key, value.total])).toEqual([["a", 6]]);
      expect([...(await tags(server).get("a")).value!].sort()).toEqual(["2", "3"]);
      expect((await cards(server).get("a")).value).toEqual({ 1: 1, 2: 2, 3: 3 });
      expect((await photos(server).list()).map(({ name }) => name)).toEqual(["1", "2", "3"]);
      expect(await editDocument(world, 0, "minutes")).toEqual([1, 2, 3]);
      expect(await editDocument(world, 0, "old")).toEqual([]);
      for (const n of [ADA, BOB, EVE]) {
        expect(await valuesOf(server, `by ${n}`)).toEqual(["second"]);
        expect((await sealed(server).get(`${n}`)).values).toEqual(["secret"]);
        expect(await (await photos(server).get(`${n}`))!.text()).toBe(`photo ${n}`);
        expect([at(n).unspread.current, refusedOf(at(n))]).toEqual([0, []]);
      }
    }
  });
});

test("an open page shows its writes throughout, and its edit during the outage builds on them", async () => {
  const { at, backUp, restart, pass } = await serverWithDevices();
  await append(at(ADA), "bread");
  const backup = backUp();
  await append(at(ADA), "eggs");
  await lists(at(ADA)).put("b", ["tea"]);
  const [live, shown] = [lists(at(ADA)).live(), new Set<string>()];
  live.subscribe(() => undefined);
  await pass(1_000);
  live.subscribe((entries) => shown.add(entries.map(({ value }) => value).join()));
  await restart(backup, {}, () => append(at(ADA), "jam"));
  expect([...shown]).toEqual(["bread,eggs,tea", "bread,eggs,jam,tea"]);
  expect((await lists(at(0)).get("a")).values).toEqual([["bread", "eggs", "jam"]]);
});

test("a late write is a conflict beside what was written after the restore", async () => {
  const { at, backUp, restart, offline } = await serverWithDevices();
  const backup = backUp();
  await notes(at(ADA)).put("a", "before");
  await offline(ADA);
  await restart(backup);
  await notes(at(BOB)).put("a", "after");
  await offline();
  const { value, values } = await notes(at(0)).get("a");
  expect([value, [...values].sort()]).toEqual(["after", ["after", "before"]]);
});

test("a delete during the outage holds against a write that returns later", async () => {
  const { at, backUp, restart, offline } = await serverWithDevices();
  const backup = backUp();
  await votes(at(ADA)).update("a", add(1));
  await votes(at(BOB)).get("a");
  await offline(ADA);
  await restart(backup, {}, () => votes(at(BOB)).delete("a"));
  await offline();
  expect((await votes(at(0)).get("a")).values).toEqual([]);
});

test("writes that today's role or check refuses are listed, and return once the role allows them", async () => {
  const { at, backUp, restart, offline, pass } = await serverWithDevices();
  // The device cannot read this key afterwards, but its next write shows that the backup has it.
  await lists(at(ADA)).put("earlier", ["bread"]);
  await notes(at(ADA)).put("earlier", "text");
  const backup = backUp();
  await notes(at(ADA)).put("fine", "fine");
  await notes(at(ADA)).put("rude", "rude");
  await lists(at(ADA)).put("a", ["tea"]);
  await offline(ADA);
  const polite = check<string>({ allow: ({ value }) => value !== "rude" });
  await restart(backup, { checks: nodeChecks({ notes: polite }, "test", () => undefined) });
  await at(0).setRole("user", { write: ["notes/"], checked: ["notes"] });
  await offline();
  await pass(30_000);
  expect(await keysOf(at(0))).toEqual(["earlier", "fine"]);
  expect(refusedOf(at(ADA))).toEqual([
    ["notes/rude", "rude", "invalid"],
    ["lists/a", ["tea"], "rights"],
  ]);
  await at(0).setRole("user", { write: ["lists/"] });
  await pass(5_000);
  expect((await lists(at(0)).get("a")).values).toEqual([["tea"]]);
});

test("a file whose chunks the device has evicted is listed as refused, and not published", async () => {
  const { at, backUp, restart, nodes } = await serverWithDevices();
  const backup = backUp();
  await photos(at(ADA)).put("a", new Blob(["photo"]));
  for (const { values } of nodes.devices.values())
    for (const name of values.keys()) if (name.includes("\uffffchunk/")) values.delete(name);
  await restart(backup);
  expect([...(await photos(at(0)).list())]).toEqual([]);
  expect(at(ADA).refusedWrites.current.map(({ error }) => error.message)).toEqual([
    expect.stringContaining("lost the file"),
  ]);
});

test("a sealed file that bypassed the outbox is listed, but a sealed value under `files/` returns", async () => {
  const { at, backUp, restart, reload } = await serverWithDevices();
  const backup = backUp();
  const videos = (store: Store) => files(store, "videos", { autoCollect: false, seal: "A".repeat(43) });
  vi.spyOn(LocalChunks.prototype, "admit").mockRejectedValueOnce(new FileTooLargeError("a", 1, 0, ""));
  await videos(at(ADA)).put("a", new Blob([new Uint8Array(2 ** 20 + 1)]));
  await sealed(at(ADA)).put("files/a", "secret");
  await reload(ADA);
  await restart(backup);
  expect((await sealed(at(0)).get("files/a")).values).toEqual(["secret"]);
  expect([...(await videos(at(0)).list())]).toEqual([]);
  expect(at(ADA).refusedWrites.current.map(({ error }) => error.message)).toEqual([
    expect.stringContaining('lost the file "videos/files/a"'),
  ]);
});

test.each(["a purge", "reaping", "a rewind"])("a restart after %s brings nothing back", async (how) => {
  const parts = {
    reaping: { reapAfterMs: 60_000, forgetAfterMs: Infinity },
    "a rewind": { history: { notes: { keepMs: 3_600_000 } } },
  }[how];
  const { at, restart, reload, pass, nodes } = await serverWithDevices("guest", parts);
  const before = nodes.clock.wall();
  await pass(1_000);
  await notes(at(ADA)).put("a", "gone");
  for (const n of [ADA, BOB, EVE]) await at(n).close();
  await (how === "a rewind" ? at(0).rewind("notes", before) : notes(at(0)).delete("a"));
  if (how === "a purge") await at(0).purge();
  if (how === "reaping") await pass(300_000);
  expect((await at(0).get("notes/a")).siblings).toHaveLength(how === "a purge" ? 0 : 1);
  await restart();
  await reload(ADA);
  expect([await valuesOf(at(0), "a"), await valuesOf(at(ADA), "a"), refusedOf(at(ADA))]).toEqual([[], [], []]);
});

test("a purge before the loss drops the receipts of deleted values, and keeps the others", async () => {
  const world = await serverWithDevices();
  const { at, backUp, restart, pass } = world;
  await notes(at(0)).put("old", "old");
  const backup = backUp();
  for (const key of ["kept", "purged"]) await notes(at(ADA)).put(key, key);
  await notes(at(ADA)).delete("old");
  await notes(at(0)).delete("purged");
  await at(0).purge();
  await pass(15_000);
  expect(receiptTexts(world)).toEqual(['"kept"']);
  await restart(backup);
  expect(await keysOf(at(0))).toEqual(["kept"]);
});

test("a write that may have been deleted and forgotten since the restore is listed", async () => {
  const { at, backUp, restart, offline } = await serverWithDevices();
  const backup = backUp();
  await notes(at(ADA)).put("a", "text");
  await offline(ADA);
  await restart(backup, { startsFrom: "backup" });
  await at(0).purge();
  await restart();
  await offline();
  expect([await keysOf(at(0)), refusedOf(at(ADA))]).toEqual([[], [["notes/a", "text", "too-old"]]]);
});

test("a rollback holds for devices that return after further restarts, but not for the next restore", async () => {
  const { at, backUp, restart, offline } = await serverWithDevices();
  const backup = backUp();
  const live = notes(at(BOB)).live();
  live.subscribe(() => undefined);
  for (const n of [ADA, BOB]) await notes(at(n)).put(`by ${n}`, "a mistake");
  await offline(ADA);
  await restart(backup, { startsFrom: "rollback" });
  expect(live.current).toEqual([]);
  const next = backUp();
  await notes(at(BOB)).put("later", "wanted");
  await restart(next);
  await offline();
  expect([await keysOf(at(0)), await keysOf(at(ADA)), refusedOf(at(ADA))]).toEqual([["later"], ["later"], []]);
});

test("an ordinary restart costs a device one read, however much it has written", async () => {
  const { at, restart, reload } = await serverWithDevices();
  for (let n = 0; n < 30; n++) await notes(at(ADA)).put(`${n}`, "text");
  using requests = vi.spyOn(GuestRequests.prototype, "onRequest");
  await restart();
  await reload(ADA);
  expect(requests.mock.calls.map(([, { kind }]) => kind)).toEqual(["coordinate-get"]);
});

test("receipts go with an overwrite in a later visit, and at sign-out", async () => {
  const world = await serverWithDevices();
  const { at, reload, pass } = world;
  await notes(at(ADA)).put("a", "first");
  await reload(ADA);
  await notes(at(ADA)).put("a", "second");
  await pass(1_000);
  expect(receiptTexts(world)).toEqual(['"second"']);
  await at(ADA).signOut();
  expect(receiptTexts(world)).toEqual([]);
});

test("receipts stay within their budget, and the newest remain", async () => {
  const world = await serverWithDevices("light client");
  for (let n = 0; n < 20; n++) await world.at(ADA).put(`big/${n}`, new Uint8Array(1e6).fill(n));
  await world.pass(1_000);
  const kept = receiptsIn(world).map(({ value }) => value![0]);
  expect([kept.length, kept.at(-1)]).toEqual([Math.floor(RECEIPTS_BYTES_MAX / 1e6), 19]);
});

test("a write from the first moment of a first visit returns", async () => {
  const { at, backUp, restart, nodes } = await serverWithDevices();
  const backup = backUp();
  const { grant } = await at(0).grant({ role: "user", expiresMs: 86_400_000 });
  await notes(await nodes.open(undefined, { grant })).put("a", "text");
  await restart(backup);
  expect(await keysOf(at(0))).toEqual(["a"]);
});

test.each([60, 90, 110])(
  "a delete that returns at %i ms of latency holds against its write at 100",
  async (latencyMs) => {
    const { at, backUp, restart, nodes } = await serverWithDevices();
    const backup = backUp();
    await votes(at(ADA)).update("a", add(1));
    await photos(at(ADA)).put("a", new Blob(["photo"]));
    for (const of of [votes, photos]) await of(at(BOB)).delete("a");
    nodes.throttle(ADA, { latencyMs: 100 });
    nodes.throttle(BOB, { latencyMs });
    await restart(backup);
    expect([...(await votes(at(0)).list()), ...(await photos(at(0)).list())]).toEqual([]);
    expect(at(ADA).unspread.current).toBe(0);
  },
);

test("witnesses count toward the quota, and a delete passes without those that do not fit", async () => {
  const { at, pass } = await serverWithDevices();
  await at(0).setRole("user", { write: ["notes/"], limits: { storedBytes: 4_000 } });
  await pass(1_000);
  const lost = Array.from({ length: 100 }, (_, n) => ({ actor: `${n}`.padStart(48, "0") as Actor, counter: 1 }));
  const lengths = [];
  for (const key of ["notes/a", "notes/b"] as Key[]) {
    await at(ADA).put(key, Uint8Array.of(1));
    const clock = [...lost, ...(await at(ADA).get(key)).clock];
    await at(ADA).delete(key, { context: encodeContext({ key, clock, first: at(0).status.node }) });
    lengths.push((await at(0).get(key)).clock.length);
  }
  expect(lengths).toEqual([101, 1]);
});
