/** Writes that return after a restore depend on other writes, on groups and on quotas, which may return later. */

import { expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { GuestRequests } from "../../core/extensions/access/guest-requests.ts";
import { add, counter, including, record, setOf } from "../../crdt.ts";
import type { Clock } from "../../host/driver/ports.ts";
import { files } from "../../files.ts";
import { quietProvider } from "../../sim/stores/application/kinds.ts";
import { LostWrites } from "./lost-writes.ts";
import {
  NOT_OPEN,
  comments,
  issueTracker,
  issues,
  keysIn,
  refusedOf,
  replies,
  revise,
} from "./testing/issue-tracker.ts";
import { ADA, BOB, EVE, serverWithDevices } from "./testing/restored-server.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const TEN = [..."0123456789"];
const SNAPSHOT = { startsFrom: "backup" } as const;
const votes = (store: Store) => store.bucket("votes", counter());
const tags = (store: Store) => store.bucket("tags", setOf<string>());
const cards = (store: Store) => store.bucket("cards", record<Record<string, number>>());
const photos = (store: Store) => files(store, "photos", { autoCollect: false });

type World = Awaited<ReturnType<typeof issueTracker>>;
const disksOf = ({ nodes }: World) => [...new Set(nodes.devices.values())].map(({ values }) => values);
const stepsIn = (world: World) =>
  disksOf(world).flatMap((disk) => [...disk.keys()].filter((name) => name.includes("receipt-step/")));

/** Reloads the page, with a clock that is this far ahead. */
function visitLater({ nodes, reload }: World, index: number, ms: number): Promise<void> {
  const [{ clock }, partsOf] = [nodes, nodes.partsOf];
  const later: Clock = {
    now: () => clock.now(),
    after: (...timer) => clock.after(...timer),
    wall: () => clock.wall() + ms,
  };
  nodes.partsOf = (n) => (n === 0 ? partsOf!(n) : { clock: later });
  return reload(index);
}

/** Returns the keys that the store ever lists as refused. */
function watchRefusals(store: Store): Set<string> {
  const keys = new Set<string>();
  store.refusedWrites.subscribe((writes) => writes.forEach(({ key }) => keys.add(key)));
  return keys;
}

/** Bob has commented on Ada's issue. The server has lost both, and only Bob has returned. */
async function bobReturnsFirst() {
  const world = await issueTracker();
  const { at, backUp, offline, restart, pass } = world;
  const backup = backUp();
  await revise(at(ADA), "a");
  await comments(at(BOB)).put("1", "a");
  await offline(ADA);
  await restart(backup, SNAPSHOT);
  await pass(MINUTE_MS);
  expect(refusedOf(at(BOB))).toEqual([["comments/1", "a", "invalid"]]);
  return { ...world, backup };
}

test.each([
  ["renamed", { title: "Renamed" }],
  ["closed", { isOpen: false }],
])("ten comments return with their issues, which were %s afterwards", async (_, change) => {
  const { at, backUp, restart } = await issueTracker();
  const backup = backUp();
  for (const key of TEN) {
    await revise(at(ADA), key);
    await comments(at(ADA)).put(key, key);
    await revise(at(ADA), key, change);
  }
  const refused = watchRefusals(at(ADA));
  // A second restore finds the steps again.
  for (let round = 0; round < 2; round++) {
    await restart(backup);
    expect(await keysIn(at(0), "comments")).toEqual(TEN);
    for (const key of TEN) expect((await issues(at(0)).get(key)).values).toMatchObject([{ ...change, revision: 2 }]);
  }
  expect([[...refused], at(ADA).unspread.current]).toEqual([[], 0]);
});

test("comments return with their renamed issues from the receipts of 0.5.0", async () => {
  const world = await issueTracker(["comments"]);
  const { at, backUp, restart, reload, pass } = world;
  const backup = backUp();
  for (const key of TEN) {
    await revise(at(ADA), key);
    await comments(at(ADA)).put(key, key);
    await revise(at(ADA), key, { title: "Renamed" });
  }
  await reload(ADA);
  // That release kept no steps, so each issue's only receipt is younger than that of its comment.
  const steps = stepsIn(world);
  expect(steps).not.toEqual([]);
  for (const disk of disksOf(world)) for (const name of steps) disk.delete(name);
  await reload(ADA);
  const refused = watchRefusals(at(ADA));
  await restart(backup);
  await pass(MINUTE_MS);
  expect([await keysIn(at(0), "comments"), [...refused]]).toEqual([TEN, []]);
});

test("a rule about `previous` gets the steps of several visits and devices, whichever returns first", async () => {
  const { at, backUp, restart, offline, reload, pass } = await issueTracker();
  const backup = backUp();
  for (const n of [ADA, ADA, BOB, BOB, ADA, BOB]) {
    await revise(at(n), "a");
    if (n === ADA) await reload(n);
  }
  await offline(ADA);
  await restart(backup);
  await pass(MINUTE_MS);
  expect(refusedOf(at(BOB))).toMatchObject([["issues/a", { revision: 6 }, "invalid"]]);
  await offline();
  await pass(10 * MINUTE_MS);
  expect((await issues(at(0)).get("a")).values).toMatchObject([{ revision: 6 }]);
  expect([refusedOf(at(ADA)), refusedOf(at(BOB))]).toEqual([[], []]);
});

test("devices that return within seconds of each other list no refusal", async () => {
  const { at, backUp, restart, offline, pass } = await issueTracker();
  const backup = backUp();
  await revise(at(ADA), "a");
  await comments(at(BOB)).put("1", "a");
  await replies(at(EVE)).put("2", "1");
  const refused = [BOB, EVE].map((n) => watchRefusals(at(n)));
  await offline(ADA);
  await restart(backup);
  await offline();
  await pass(MINUTE_MS);
  expect([await keysIn(at(0), "replies"), refused.flatMap((keys) => [...keys])]).toEqual([["2"], []]);
});

test("a comment stays listed with its value for days and across a reload, and returns after its issue", async () => {
  const world = await bobReturnsFirst();
  const { at, offline, pass } = world;
  await visitLater(world, BOB, 3 * DAY_MS);
  const counts = new Set<number>();
  at(BOB).refusedWrites.subscribe(({ length }) => counts.add(length));
  await pass(MINUTE_MS);
  expect([[...counts], at(BOB).refusedWrites.current[0]!.error.userMessage]).toEqual([[1], NOT_OPEN]);
  await offline();
  await pass(5 * MINUTE_MS);
  expect([(await comments(at(0)).get("1")).values, refusedOf(at(BOB))]).toEqual([["a"], []]);
});

test("a write whose dependency never returns costs one attempt in five minutes, and none after 30 days", async () => {
  const world = await bobReturnsFirst();
  const { at, pass } = world;
  await pass(10 * MINUTE_MS);
  using requests = vi.spyOn(GuestRequests.prototype, "onRequest");
  await pass(10 * MINUTE_MS);
  expect(requests.mock.calls.filter(([, { kind }]) => kind === "coordinate-put")).toHaveLength(2);
  await visitLater(world, BOB, 30 * DAY_MS);
  requests.mockClear();
  await pass(10 * MINUTE_MS);
  expect([requests.mock.calls, refusedOf(at(BOB))]).toEqual([[], [["comments/1", "a", "invalid"]]]);
});

test("a comment stays listed if another device has closed its issue first, until that is reopened", async () => {
  const { at, backUp, restart, offline, pass } = await issueTracker();
  await revise(at(ADA), "a");
  const backup = backUp();
  await comments(at(BOB)).put("1", "a");
  await revise(at(ADA), "a", { isOpen: false });
  await offline(BOB);
  await restart(backup);
  await offline();
  await pass(MINUTE_MS);
  expect(refusedOf(at(BOB))).toEqual([["comments/1", "a", "invalid"]]);
  await revise(at(ADA), "a", { isOpen: true });
  await pass(MINUTE_MS);
  expect([await keysIn(at(0), "comments"), refusedOf(at(BOB))]).toEqual([["1"], []]);
});

test("new writes do not wait for a search for lost writes that keeps failing", async () => {
  const { at, restart } = await issueTracker();
  using _ = vi.spyOn(LostWrites.prototype, "run").mockRejectedValue(new Error("The outbox is full."));
  await restart(undefined, {}, () => revise(at(ADA), "a"));
  expect(await keysIn(at(0), "issues")).toEqual(["a"]);
});

test("a discarded write stays away, with its steps, also after another restore", async () => {
  const { at, backUp, restart, offline, reload, pass } = await issueTracker();
  const backup = backUp();
  for (const n of [ADA, BOB, BOB]) await revise(at(n), "a");
  await comments(at(BOB)).put("1", "a");
  await offline(ADA);
  await restart(backup);
  await pass(MINUTE_MS);
  expect(at(BOB).refusedWrites.current).toHaveLength(2);
  for (const write of at(BOB).refusedWrites.current) await write.discard();
  await offline();
  await reload(BOB);
  for (const again of [false, true]) {
    if (again) await restart(backup, SNAPSHOT);
    await pass(MINUTE_MS);
    expect((await issues(at(0)).get("a")).values).toMatchObject([{ revision: 1 }]);
    expect([await keysIn(at(0), "comments"), refusedOf(at(BOB))]).toEqual([[], []]);
  }
});

test("`retry` sends a listed write at once, with its steps", async () => {
  const { at, backUp, restart, offline, pass } = await issueTracker();
  const backup = backUp();
  for (const n of [ADA, BOB, BOB]) await revise(at(n), "a");
  await offline(ADA);
  await restart(backup);
  await pass(MINUTE_MS);
  await offline(BOB);
  await at(BOB).refusedWrites.current[0]!.retry();
  expect([refusedOf(at(BOB)), at(BOB).unspread.current]).toEqual([[], 1]);
  await offline();
  expect((await issues(at(0)).get("a")).values).toMatchObject([{ revision: 3 }]);
});

test.each(["removed from the role", "erased", "rolled back"])("a waiting write stays out once %s", async (how) => {
  const { at, offline, restart, pass, backup } = await bobReturnsFirst();
  if (how === "erased") await at(0).eraseUser({ user: "bob" });
  else if (how === "rolled back") await restart(backup, { startsFrom: "rollback" });
  else await at(0).setRole("user", { write: ["issues/"] });
  await revise(at(0), "a");
  await offline();
  await pass(6 * MINUTE_MS);
  // The device of an erased user keeps nothing, not even a refused write.
  const refused = how === "erased" ? [] : [["comments/1", "a", "invalid"]];
  expect([await keysIn(at(0), "comments"), refusedOf(at(BOB))]).toEqual([[], refused]);
});

test("a waiting write that another device's returning delete has replaced does not come back", async () => {
  const { at, backUp, restart, offline, pass } = await issueTracker();
  const backup = backUp();
  await revise(at(ADA), "a");
  await comments(at(BOB)).put("1", "a");
  await comments(at(ADA)).delete("1");
  await offline(ADA);
  await restart(backup);
  await pass(MINUTE_MS);
  await offline();
  await pass(5 * MINUTE_MS);
  expect([await keysIn(at(0), "comments"), refusedOf(at(BOB))]).toEqual([[], []]);
});

test("counters, sets and records that wait in two tabs take effect once", async () => {
  const { at, backUp, restart, offline, pass, nodes } = await issueTracker();
  const backup = backUp();
  const { grant } = await at(0).grant({ role: "user", user: "bob", expiresMs: 86_400_000 });
  const tab = await nodes.open(undefined, { grant, sameBrowserAs: BOB });
  await revise(at(ADA), "a");
  for (const [n, store] of [at(BOB), tab, at(EVE), at(BOB)].entries()) {
    await votes(store).update("a", add(10 ** n));
    await tags(store).update("a", including(`${n}`));
    await cards(store).update("a", (card) => ({ ...card, [n]: n }));
  }
  await offline(ADA);
  await restart(backup);
  await pass(MINUTE_MS);
  expect([at(BOB), tab].map((store) => refusedOf(store).length)).toEqual([3, 3]);
  await offline();
  await pass(5 * MINUTE_MS);
  expect((await votes(at(0)).get("a")).value?.total).toBe(1_111);
  expect([...(await tags(at(0)).get("a")).value!].sort()).toEqual(["0", "1", "2", "3"]);
  expect((await cards(at(0)).get("a")).value).toEqual({ 0: 0, 1: 1, 2: 2, 3: 3 });
  expect([at(BOB), tab, at(EVE)].flatMap(refusedOf)).toEqual([]);
});

test.each([
  ["during the outage", 0],
  ["before they are listed", 1],
  ["while they are listed", 2],
  ["just before their retry", 3],
])("changes of a counter, a set and a record that are made %s add to the returning ones", async (_, moment) => {
  const { at, backUp, restart, offline, pass } = await issueTracker();
  const backup = backUp();
  const change = (n: number) =>
    Promise.all([
      votes(at(BOB)).update("a", add(10 ** n)),
      tags(at(BOB)).update("a", including(`${n}`)),
      cards(at(BOB)).update("a", (card) => ({ ...card, [n]: n })),
    ]);
  await revise(at(ADA), "a");
  for (const n of [0, 1]) await change(n);
  await offline(ADA);
  await restart(backup, SNAPSHOT, async () => moment === 0 && change(2));
  if (moment === 1) await change(2);
  await pass(10 * MINUTE_MS);
  if (moment === 2)
    await offline(ADA, BOB)
      .then(() => change(2))
      .then(() => offline(BOB));
  await offline();
  if (moment === 3) await change(2);
  await pass(6 * MINUTE_MS);
  // A write that was made after the device had met the restored server is not retried by itself.
  for (const write of moment === 1 ? at(BOB).refusedWrites.current : []) await write.retry();
  await pass(MINUTE_MS);
  expect((await votes(at(0)).get("a")).value?.total).toBe(111);
  expect([...(await tags(at(0)).get("a")).value!].sort()).toEqual(["0", "1", "2"]);
  expect([(await cards(at(0)).get("a")).value, refusedOf(at(BOB))]).toEqual([{ 0: 0, 1: 1, 2: 2 }, []]);
});

test.each([
  ["her own", ADA],
  ["another device's", BOB],
])("a comment that Ada writes during the outage waits for %s lost issue", async (_, author) => {
  const { at, backUp, restart, offline, pass } = await issueTracker();
  const backup = backUp();
  for (const key of TEN) await revise(at(author), key);
  await offline(BOB);
  await restart(backup, SNAPSHOT, () => comments(at(ADA)).put("1", "0"));
  await pass(MINUTE_MS);
  expect(refusedOf(at(ADA))).toHaveLength(author === ADA ? 0 : 1);
  await offline();
  await pass(5 * MINUTE_MS);
  expect([await keysIn(at(0), "comments"), refusedOf(at(ADA))]).toEqual([["1"], []]);
});

test("a write that was refused before the restore, or made after it, is not sent again", async () => {
  const { at, backUp, restart, offline, pass } = await issueTracker();
  const backup = backUp();
  const writeOffline = async (key: string) => {
    await offline(BOB);
    await comments(at(BOB)).put(key, "a");
    await offline();
  };
  await writeOffline("before");
  await restart(backup, SNAPSHOT);
  await writeOffline("after");
  await revise(at(ADA), "a");
  await pass(6 * MINUTE_MS);
  expect([await keysIn(at(0), "comments"), refusedOf(at(BOB)).length]).toEqual([[], 2]);
});

test("values, files and documents of a group return when the operator adds the user to it again", async () => {
  const { at, backUp, restart, pass } = await serverWithDevices();
  await at(0).setRole("user", { write: ["notes/{scope}/", "photos/*/{scope}/"], documents: { write: ["{scope}/"] } });
  const backup = backUp();
  for (const user of ["ada", "bob"]) await at(0).addScopes(user, ["trip"]);
  await pass(1_000);
  for (const n of [ADA, BOB]) {
    await at(n).bucket("notes").put(`trip/${n}`, "text");
    await photos(at(n)).put(`trip/${n}`, new Blob(["photo"]));
    const provider = quietProvider(at(n), `trip/${n}`, n);
    await pass(1_000);
    provider.doc.getArray("items").push([n]);
    await pass(1_000);
    provider.destroy();
  }
  await restart(backup, SNAPSHOT);
  await pass(MINUTE_MS);
  await at(0).addScopes("ada", ["trip"]);
  await pass(15_000);
  expect(await keysIn(at(0), "notes")).toEqual(["trip/1"]);
  expect(await (await photos(at(0)).get("trip/1"))?.text()).toBe("photo");
  const provider = quietProvider(at(0), "trip/1", 9);
  await pass(1_000);
  provider.destroy();
  expect(provider.doc.getArray("items").toArray()).toEqual([ADA]);
  expect([refusedOf(at(ADA)).length, refusedOf(at(BOB)).length]).toEqual([0, 3]);
});

test.each(["value", "file"])("a %s that fits the quota only after a lost delete returns after it", async (kind) => {
  const { at, backUp, restart, offline, reload, pass } = await serverWithDevices();
  await at(0).setRole("user", { write: ["/"], limits: { storedBytes: 100_000 } });
  await pass(1_000);
  const text = "x".repeat(60_000);
  await at(ADA).bucket("notes").put("old", text);
  const backup = backUp();
  await at(BOB).bucket("notes").delete("old");
  await pass(MINUTE_MS);
  await (kind === "file" ? photos(at(ADA)).put("new", new Blob([text])) : at(ADA).bucket("notes").put("new", text));
  await offline(BOB);
  await restart(backup, SNAPSHOT);
  await pass(MINUTE_MS);
  expect(at(ADA).refusedWrites.current.map(({ error }) => error.reason)).toEqual(["quota"]);
  await offline();
  if (kind === "file") await reload(ADA);
  await pass(5 * MINUTE_MS);
  const stored =
    kind === "file" ? (await photos(at(0)).get("new"))?.text() : (await at(0).bucket("notes").get("new")).value;
  expect([await stored, refusedOf(at(ADA))]).toEqual([text, []]);
});

test("a device keeps steps only for rules, and drops them with a delete or a purge", async () => {
  const world = await issueTracker();
  const { at, pass } = world;
  for (const text of ["first", "second"]) await at(ADA).bucket("notes").put("a", text);
  for (const key of ["deleted", "deleted", "purged", "purged"]) await revise(at(ADA), key);
  await issues(at(ADA)).delete("deleted");
  await pass(1_000);
  expect(stepsIn(world)).toEqual([expect.stringContaining("purged"), expect.stringContaining("purged")]);
  await issues(at(0)).delete("purged");
  await at(0).purge();
  await pass(15_000);
  expect(stepsIn(world)).toEqual([]);
});
