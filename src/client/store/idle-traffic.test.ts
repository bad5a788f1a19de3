/** What an idle store sends and receives, with real links in virtual time. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";

/** IP and TCP, which is also the size of an acknowledgement. */
const PACKET_BYTES = 52;
/** TLS, WebSocket and the relay's envelope. */
const WRAPPING_BYTES = 56;

async function idleCluster(size: number): Promise<{ cluster: MemoryCluster; guest: Store; member: Store }> {
  const cluster = new MemoryCluster("idle");
  onTestFinished(() => cluster.close());
  // Test clusters are never quiet, so restore the default of real stores.
  cluster.partsOf = (n) => ({ quietAfterMs: undefined, ...(n === 1 && { zone: "keeper:server", isServer: true }) });
  for (let n = 1; n <= size; n++) await cluster.open(n);
  const member = cluster.stores.at(-1)!;
  await cluster.clock.during(member.setRole("pupil", { write: ["notes/"], tables: { write: ["seats"] } }));
  await cluster.clock.during(member.bucket<string>("notes").put("first", "hello"));
  const guest = await cluster.guest(
    9,
    await cluster.clock.during(member.grant({ role: "pupil", expiresMs: 3_600_000 })),
  );
  for (const store of [guest, member])
    onTestFinished(
      store
        .bucket("notes")
        .live()
        .subscribe(() => undefined),
    );
  await cluster.clock.pass(60_000);
  return { cluster, guest, member };
}

/** Assumes the worst: each frame is a packet of its own, and is acknowledged by another. */
async function minuteOf(cluster: MemoryCluster, { status: { node } }: Store) {
  const cross = cluster.hub.cross.bind(cluster.hub);
  const minute = { bytes: 0, packets: 0, sleepMs: 0 };
  let lastAt = cluster.clock.now();
  const noteWaking = (): void => {
    if (cluster.clock.now() - lastAt > 10_000) minute.sleepMs += cluster.clock.now() - lastAt;
    lastAt = cluster.clock.now();
  };
  const spy = vi.spyOn(cluster.hub, "cross").mockImplementation((end, bytes) => {
    cross(end, bytes);
    if (end.from !== node && end.to !== node) return;
    minute.bytes += bytes + WRAPPING_BYTES + 2 * PACKET_BYTES;
    minute.packets += 2;
    noteWaking();
  });
  await cluster.clock.pass(60_000);
  spy.mockRestore();
  noteWaking();
  return minute;
}

test.each([1, 3])(
  "an idle guest with a live list and %i members uses under 10 kB a minute, in bursts",
  async (size) => {
    const { cluster, guest } = await idleCluster(size);
    const { bytes, packets, sleepMs } = await minuteOf(cluster, guest);
    expect(bytes).toBeLessThan(10_000);
    expect(packets).toBeLessThan(80);
    expect(sleepMs).toBeGreaterThan(45_000);
  },
);

test("an idle guest exchanges six frames a minute", async () => {
  const { cluster, guest } = await idleCluster(1);
  expect((await minuteOf(cluster, guest)).packets / 2).toBe(6);
});

test("a write in a quiet group of five guests with a quota adds at most seven frames", async () => {
  const { cluster, member } = await idleCluster(1);
  await cluster.clock.during(member.setRole("author", { write: ["group/"], limits: { storedBytes: 1e6 } }));
  const grant = await cluster.clock.during(member.grant({ role: "author", expiresMs: 3_600_000 }));
  const group: Store[] = [];
  for (let n = 10; n < 15; n++) group.push(await cluster.guest(n, grant));
  const lists = group.map((guest) => guest.bucket("group").live());
  for (const list of lists) onTestFinished(list.subscribe(() => undefined));
  await cluster.clock.pass(65_000);
  const frames = vi.spyOn(cluster.hub, "cross");
  await cluster.clock.pass(20_000);
  const idle = frames.mock.calls.length;
  await cluster.clock.during(group[0]!.bucket<string>("group").put("row", "news"));
  await cluster.clock.pass(20_000);
  for (const list of lists) expect(JSON.stringify(list.current)).toContain("news");
  expect(frames.mock.calls.length - 2 * idle).toBeLessThanOrEqual(7);
});

test("no frame follows a guest's join, or its answered write to a table, until the next beat", async () => {
  const { cluster, member } = await idleCluster(1);
  await cluster.clock.during(member.setTable("seats", { partition: "id" }));
  await cluster.clock.pass(20_000);
  const guest = await cluster.guest(10, await cluster.clock.during(member.grant({ role: "pupil", expiresMs: 1e6 })));
  await cluster.clock.during(guest.table("seats").put({ id: "a1" }));
  await cluster.clock.pass(1_000);
  const frames = vi.spyOn(cluster.hub, "cross");
  await cluster.clock.pass(12_000);
  expect(frames.mock.calls.filter(([end]) => end.from === guest.status.node).length).toBe(0);
});

test.each([
  ["a bucket", (guest: Store) => guest.bucket<string>("notes").put("second", "unanswered")],
  ["a table", (guest: Store) => guest.table("seats").put({ id: "a1" })],
])("a guest that writes to %s notices within 3 s that its server is frozen behind a live link", async (_, write) => {
  const { cluster, guest, member } = await idleCluster(1);
  await cluster.clock.during(member.setTable("seats", { partition: "id" }));
  await cluster.clock.during<unknown>(write(guest));
  await cluster.clock.pass(45_000);
  member.faults.freeze();
  const written = Promise.allSettled([write(guest)]);
  await cluster.clock.pass(3_000);
  expect(guest.status.reachable).toBe(0);
  await cluster.clock.during(written);
});

test("an idle member uses under 20 kB a minute, in bursts, also with a table", async () => {
  const { cluster, member } = await idleCluster(3);
  await cluster.clock.during(member.setTable("seats", { partition: "id" }));
  const seats = member.table("seats");
  await cluster.clock.during(seats.put({ id: "a1" }));
  await cluster.clock.pass(60_000);
  const { bytes, sleepMs } = await minuteOf(cluster, member);
  expect(bytes).toBeLessThan(20_000);
  expect(sleepMs).toBeGreaterThan(40_000);
});

test.each([
  ["within 25 s while it only watches", false, 25_000],
  ["within 4 s of a write", true, 4_000],
])("an idle guest notices a dead link %s", async (_, writes, withinMs) => {
  const { cluster, guest, member } = await idleCluster(1);
  cluster.hub.cut(guest.status.node, member.status.node);
  const written = writes ? guest.bucket<string>("notes").put("second", "offline") : undefined;
  await cluster.clock.pass(withinMs);
  expect(guest.status.reachable).toBe(0);
  await cluster.clock.during(Promise.resolve(written));
});

test.for([0, 7_000, 14_000])("an idle guest's status shows an injected cut within 4 s, after %i ms", async (ms) => {
  const { cluster, guest, member } = await idleCluster(1);
  await cluster.clock.pass(ms);
  // This cluster's transport leaves cuts to the hub.
  cluster.hub.cut(guest.status.node, member.status.node);
  guest.faults.cutOff();
  await cluster.clock.pass(4_000);
  expect(guest.status.reachable).toBe(0);
});

test("an idle member with a live list wakes less than once a second, and shows the next change", async () => {
  const cluster = new MemoryCluster("asleep");
  onTestFinished(() => cluster.close());
  cluster.partsOf = () => ({ quietAfterMs: undefined });
  for (let n = 1; n <= 4; n++) await cluster.open(n);
  const [writer, member] = [cluster.stores[0]!, cluster.stores[1]!];
  const notes = member.bucket<string>("notes").live();
  onTestFinished(notes.subscribe(() => undefined));
  await cluster.clock.pass(60_000);

  const steps: string[] = [];
  const stop = member.inspector.observe({
    stepped: (event, effects) =>
      steps.push(event.kind, ...effects.flatMap((it) => (it.kind === "note" ? it.note.what : []))),
    stored: () => undefined,
  });
  await cluster.clock.pass(120_000);
  stop();
  expect(steps.filter((kind) => kind === "wake").length).toBeLessThan(120);
  expect(steps).not.toContain("clock-jump");
  expect(member.inspector.view!.patience).toBe(1);

  await cluster.clock.during(writer.bucket<string>("notes").put("first", "hello"));
  await cluster.clock.pass(100);
  expect(notes.current.map(({ value }) => value)).toEqual(["hello"]);
});
