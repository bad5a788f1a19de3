/** How many requests and notifications a large `putMany` causes. These tests count, in virtual time. */

import { afterEach, expect, test, vi } from "vitest";
import { GuestRates } from "../../../core/extensions/access/guest-rates.ts";
import { Driver } from "../../../host/driver/driver.ts";
import { OfflineCluster } from "../../offline/testing/offline-cluster.ts";
import { guestRoom, notes, subscribed } from "./testing/guest-room.ts";

afterEach(() => void vi.restoreAllMocks());

const entries = (count: number, value = "new") => Array.from({ length: count }, (_, i) => [`${i}`, value] as const);

test.for([1, 0])("with %i servers, an import reads no new keys, and still replaces existing ones", async (servers) => {
  const cluster = await (servers === 0 ? OfflineCluster.of(1) : OfflineCluster.withServers(servers));
  const other = notes(cluster.tabs[0]!.store);
  await cluster.during(other.put("199", "old"));
  const tab = await cluster.light();
  const gets = vi.spyOn(Driver.prototype, "get");
  await cluster.during(notes(tab.store).putMany(entries(200)));
  expect(gets.mock.calls.length).toBeLessThanOrEqual(2);
  expect((await cluster.during(other.get("199"))).values).toEqual(["new"]);
});

test("an import reads its keys where a coordinator may lack an acknowledged write", async () => {
  const cluster = await OfflineCluster.of(3);
  const gets = vi.spyOn(Driver.prototype, "get");
  await cluster.during(notes(cluster.tabs[0]!.store).putMany(entries(10)));
  expect(gets).toHaveBeenCalledTimes(10);
});

/** A guest behind this line, and the times that its calls take. */
async function importer(line: { latencyMs?: number; kbps?: number }, limits = {}, members = 1) {
  const room = await guestRoom({ write: ["notes/"], limits }, members);
  const { cluster, member } = room;
  cluster.throttle(members, line);
  await cluster.pass(2_000);
  const refusals = vi.fn();
  member.on("trace", ({ note }) => void (note.what === "peer-limited" && refusals()));
  let now = 0;
  /** Passes time until `call` has resolved, and starts `edit` twice a second meanwhile. */
  const timed = async (call: Promise<unknown>, edit?: (key: string) => Promise<unknown>) => {
    const [began, editsMs] = [now, [] as number[]];
    let [ms, editing] = [Infinity, 0];
    void call.finally(() => (ms = now - began));
    while (ms === Infinity || editing > editsMs.length) {
      const at = now;
      if (edit !== undefined && ms === Infinity && at % 500 === 0) {
        editing++;
        void edit(`edit-${at}`).then(() => editsMs.push(now - at));
      }
      now += 50;
      await cluster.pass(50);
    }
    return { ms, editMs: Math.max(...editsMs) };
  };
  return { ...room, refusals, timed };
}

test.for([
  { members: 1, count: 1_000, withinMs: 3_000 },
  { members: 3, count: 500, withinMs: 3_500 },
])("a guest 300 ms from $members members imports hundreds of records a second, and edits meanwhile", async (of) => {
  const { ada, member, refusals, timed } = await importer({ latencyMs: 300 }, {}, of.members);
  const { ms, editMs } = await timed(notes(ada).putMany(entries(of.count)), (key) => notes(ada).put(key, "edit"));
  expect(ms).toBeLessThan(of.withinMs);
  // An edit reads its key first, so it takes two round trips.
  expect(editMs).toBeLessThan(1_000);
  expect(refusals).not.toHaveBeenCalled();
  expect((await notes(member).get(`${of.count - 1}`)).values).toEqual(["new"]);
});

test("an import keeps to a rate that the role states, and leaves room for other calls", async () => {
  const { ada, refusals, timed } = await importer({}, { requestsPerSecond: 50 });
  const { ms, editMs } = await timed(notes(ada).putMany(entries(400)), (key) => notes(ada).putMany([[key, "edit"]]));
  expect(ms).toBeGreaterThan(4_000);
  expect(ms).toBeLessThan(7_000);
  expect(editMs).toBeLessThanOrEqual(100);
  expect(refusals).not.toHaveBeenCalled();
});

test("an import of larger values leaves bytes for an edit", async () => {
  const { ada, timed } = await importer({}, { bytesPerSecond: 20_000 });
  const importing = notes(ada).putMany(entries(50, "x".repeat(4_000)));
  expect((await timed(importing, (key) => notes(ada).put(key, "edit"))).editMs).toBeLessThanOrEqual(50);
});

test("a long read does not wait for the bytes that writes have used up", async () => {
  const { ada, timed } = await importer({}, { bytesPerSecond: 1_000 });
  await notes(ada).put("large", "x".repeat(60_000));
  expect((await timed(notes(ada).getMany(entries(40).map(([key]) => key)))).ms).toBeLessThanOrEqual(50);
});

test("an import does not fill the queue of a slow line", async () => {
  const { ada, timed } = await importer({ kbps: 100, latencyMs: 100 });
  const { editMs } = await timed(notes(ada).putMany(entries(500)), (key) => notes(ada).put(key, "edit"));
  expect(editMs).toBeLessThan(1_500);
});

test("an import slows down for a member that counts each record in full", async () => {
  const admits = Reflect.get(GuestRates.prototype, "admits");
  vi.spyOn(GuestRates.prototype, "admits").mockImplementation(function (this: GuestRates, pass, limits, price, now) {
    return admits.call(this, pass, limits, [price[0], 1, price[2]], now);
  });
  const { ada, refusals, timed } = await importer({ latencyMs: 300 });
  const { ms, editMs } = await timed(notes(ada).putMany(entries(600)), (key) => notes(ada).put(key, "edit"));
  expect(ms).toBeLessThan(14_000);
  expect(editMs).toBeLessThan(1_500);
  expect(refusals.mock.calls.length).toBeLessThan(600);
});

test("an import that waits for its rate ends at its timeout, and names the unwritten keys", async () => {
  const { ada, timed } = await importer({}, { requestsPerSecond: 1 });
  const failing = notes(ada)
    .putMany(entries(50), { timeoutMs: 500 })
    .catch((error: unknown) => error);
  expect((await timed(failing)).ms).toBeLessThanOrEqual(800);
  expect(await failing).toMatchObject({ code: "bulk-write", unwritten: expect.arrayContaining(["49"]) as unknown });
});

test("after a reload in mid-import, the rest arrives as quickly, and each record once", async () => {
  const { ada, member, cluster } = await importer({ latencyMs: 300 });
  const stopped = notes(ada)
    .putMany(entries(700))
    .catch(() => undefined);
  await cluster.pass(800);
  const again = await cluster.restart(1);
  await stopped;
  expect(again.unspread.current).toBeGreaterThan(500);
  await cluster.pass(4_500);
  expect(again.unspread.current).toBe(0);
  const stored = await notes(member).getMany(entries(700).map(([key]) => key));
  expect(new Set(stored.map(({ values, clock }) => `${values.join()} ${clock.length}`))).toEqual(new Set(["new 1"]));
});

test("a live list announces a burst at most 30 times a second, but its own page's edit at once", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const tab = await cluster.light();
  const live = subscribed(notes(tab.store).live());
  await cluster.pass(1_000);
  const lengths: number[] = [];
  live.subscribe(({ length }) => void lengths.push(length));
  const all = entries(600);
  const burst = async (): Promise<void> => {
    void notes(cluster.tabs[0]!.store).putMany(all.splice(0, 10));
    await cluster.pass(10);
  };
  while (all.length > 250) await burst();
  lengths.length = 0;
  while (all.length > 50) await burst();
  expect(lengths.length).toBeLessThanOrEqual(6);
  void notes(tab.store).put("own", "edit");
  await Promise.resolve();
  expect(lengths.at(-1)).toBe(551);
  await burst();
  await cluster.pass(250);
  expect(lengths.at(-1)).toBe(561);
});
