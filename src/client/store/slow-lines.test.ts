/** Gets, puts, the outbox and files on a slow line, in virtual time. */

import { createHash } from "node:crypto";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Prng } from "../../base/prng.ts";
import * as Y from "yjs";
import { files } from "../../files.ts";
import { blobOf, printOf } from "../files/testing/file-world.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { TabringProvider } from "../../yjs.ts";

const KINDS = ["light client", "guest", "member"] as const;
const MB = 1_000_000;
const ROLE = { read: ["/"], write: ["/"], limits: { bytesPerSecond: 2 ** 26, valueBytes: 2 ** 20 } };
const prng = Prng.fromNumber(1);
/** Each text is new, because a link sends a value that resembles an earlier one as a short patch. */
const textOf = (bytes: number) => prng.hex(bytes / 2);

// WebCrypto hashes on another thread, and virtual time would run on meanwhile.
beforeEach(() => {
  vi.spyOn(crypto.subtle, "digest").mockImplementation((_, bytes) => {
    const view = ArrayBuffer.isView(bytes) ? (bytes as Uint8Array) : new Uint8Array(bytes);
    return Promise.resolve(Uint8Array.from(createHash("sha256").update(view).digest()).buffer);
  });
});

/** Three nodes hold every key. The phone is one of them, or their client. */
async function world(kind: (typeof KINDS)[number], kbps: number, latencyMs = 100) {
  const cluster = await MemoryCluster.of(kind === "member" ? 2 : 3);
  onTestFinished(async () => void (await cluster.clock.during(Promise.all(cluster.stores.map((one) => one.close())))));
  const { clock } = cluster;
  const home = cluster.stores[0]!;
  const grant = async () => {
    await home.setRole("user", ROLE);
    return home.grant({ role: "user", expiresMs: 3_600_000 });
  };
  const phone = await (kind === "guest"
    ? cluster.guest(4, await clock.during(grant()))
    : cluster.open(4, kind !== "member"));
  await clock.pass(10_000);
  const line = cluster.hub.throttle(phone.status.node, { kbps, latencyMs }, clock);
  const states = new Set<string>();
  phone.on("status", ({ state }) => states.add(state));
  const timed = async <Result>(call: Promise<Result>) => {
    const startedAt = clock.time;
    return [await clock.during(call), clock.time - startedAt] as const;
  };
  /** The line's time for these bytes. A member sends a copy to each other replica. */
  const lineMs = (bytes: number) => (bytes * 8) / kbps;
  return { cluster, clock, home, phone, line, states, timed, lineMs, copies: kind === "member" ? 2 : 1 };
}

describe.each(KINDS)("a %s", (kind) => {
  test.each([
    [MB, 1_000],
    [MB / 4, 100],
  ])("sends a put of %i bytes at %i kbit once, and stays online", async (bytes, kbps) => {
    const { clock, home, phone, line, states, timed, lineMs, copies } = await world(kind, kbps);
    const [result, tookMs] = await timed(phone.bucket<string>("notes").put("big", textOf(bytes)));
    await clock.pass(lineMs(bytes) + 5_000);
    expect(result.reached).toBe(true);
    expect(tookMs).toBeLessThan(1.3 * lineMs(copies * bytes));
    expect(line.up.bytes / (copies * bytes)).toBeLessThan(1.25);
    expect(phone.unspread.current).toBe(0);
    expect([...states].filter((state) => state !== "online")).toEqual([]);
    expect((await clock.during(home.bucket<string>("notes").get("big"))).value).toHaveLength(bytes);
  });

  test("gets a value that takes longer than the default timeout", async () => {
    const { clock, home, phone, line, timed, copies } = await world(kind, 1_000);
    await clock.during(home.put("notes/big", new Uint8Array(MB)));
    const [got] = await timed(phone.get("notes/big", { r: 3 }));
    await clock.pass(10_000);
    expect(got.values[0]).toHaveLength(MB);
    // A member is still receiving its own copy, and one other replica replies with the value too.
    expect(line.down.bytes / MB).toBeLessThan(copies === 1 ? 1.2 : 2.3);
  });

  test("uploads a file in the line's time, while a small write is seen elsewhere within 2 s", async () => {
    const { clock, home, phone, line, states, timed, lineMs, copies } = await world(kind, 1_000);
    const blob = blobOf(2 * MB, 1);
    const uploading = timed(files(phone, "photos").put("big", blob));
    const seen = new Promise((resolve) =>
      clock.after(6_000, () => {
        void phone.bucket<string>("notes").put("small", "hello");
        clock.after(2_000, () => resolve(home.bucket<string>("notes").get("small")));
      }),
    );
    const [result, tookMs] = await uploading;
    expect(await seen).toMatchObject({ value: "hello" });
    expect(result.reached).toBe(true);
    expect(tookMs).toBeLessThan(1.3 * lineMs(copies * blob.size));
    expect(line.up.bytes / (copies * blob.size)).toBeLessThan(1.15);
    expect([...states].filter((state) => state !== "online")).toEqual([]);
  });

  test("writes 20 kB beside an upload of 5 MB, which is seen elsewhere within 2 s", async () => {
    const { clock, home, phone } = await world(kind, 1_000);
    const stop = new AbortController();
    const uploading = files(phone, "photos").put("big", blobOf(5 * MB, 1), { signal: stop.signal });
    await clock.pass(6_000);
    const writing = phone.bucket<string>("notes").put("medium", textOf(20_000));
    await clock.pass(2_000);
    const seen = await clock.during(home.bucket<string>("notes").get("medium"));
    stop.abort();
    await clock.during(Promise.allSettled([uploading, writing]));
    expect(seen.value?.length).toBe(20_000);
  });
});

test.each(["light client", "guest"] as const)("a %s downloads a file in the line's time and bytes", async (kind) => {
  const { clock, home, phone, line, timed, lineMs } = await world(kind, 1_000);
  const blob = blobOf(2 * MB, 1);
  await clock.during(files(home, "photos").put("big", blob));
  const [got, tookMs] = await timed(files(phone, "photos").get("big"));
  expect(await printOf(got)).toEqual(await printOf(blob));
  expect(tookMs).toBeLessThan(1.3 * lineMs(blob.size));
  expect(line.down.bytes / blob.size).toBeLessThan(1.15);
});

describe.each(["light client", "guest"] as const)("a %s", (kind) => {
  test("does not download the large value that it writes to a live list", async () => {
    const { clock, phone, line } = await world(kind, 1_000);
    const notes = phone.bucket<string>("notes");
    const list = notes.live();
    onTestFinished(list.subscribe(() => undefined));
    await clock.pass(3_000);
    await clock.during(notes.put("big", textOf(MB / 2)));
    await clock.pass(30_000);
    expect(list.current.map(({ value }) => value.length)).toEqual([MB / 2]);
    expect(line.down.bytes / (MB / 2)).toBeLessThan(0.2);
  });

  test("sends a large put once if it misses its quorum", async () => {
    const { cluster, clock, phone, line } = await world(kind, 1_000);
    for (const node of [phone.status.node, nodeId(1)]) for (const n of [2, 3]) cluster.hub.cut(node, nodeId(n));
    await clock.pass(8_000);
    const result = await clock.during(phone.bucket<string>("notes").put("big", textOf(MB / 2)));
    expect(result).toMatchObject({ reached: false });
    await clock.pass(5_000);
    cluster.hub.heal();
    await clock.pass(40_000);
    expect(phone.unspread.current).toBe(0);
    expect(line.up.bytes / (MB / 2)).toBeLessThan(1.2);
    // This light client has no cache, so it reads the key to confirm its write.
    expect(line.down.bytes / (MB / 2)).toBeLessThan(kind === "guest" ? 0.2 : 1.2);
  });
});

test("a caller's timeoutMs ends a put that is making progress", async () => {
  const { phone, timed } = await world("light client", 1_000);
  const [error, tookMs] = await timed(
    phone.put("notes/big", new Uint8Array(MB), { timeoutMs: 3_000 }).catch((thrown: unknown) => thrown),
  );
  expect(error).toMatchObject({ code: "quorum" });
  expect(tookMs).toBeLessThanOrEqual(3_100);
});

test("the outbox does not resend a write whose call has ended while it is still on its way", async () => {
  const { clock, phone, line } = await world("guest", 1_000);
  const result = await clock.during(phone.bucket<string>("notes").put("big", textOf(MB), { timeoutMs: 3_000 }));
  expect(result.local).toBe(true);
  await clock.pass(20_000);
  expect(phone.unspread.current).toBe(0);
  expect(line.up.bytes / MB).toBeLessThan(1.2);
});

test("the outbox sends large offline writes once each", async () => {
  const { cluster, clock, phone, line } = await world("guest", 1_000);
  for (const n of [1, 2, 3]) cluster.hub.cut(phone.status.node, nodeId(n));
  await clock.pass(8_000);
  for (const key of "abcd") await clock.during(phone.bucket<string>("notes").put(key, textOf(MB / 2)));
  const before = line.up.bytes;
  cluster.hub.heal();
  await clock.pass(35_000);
  expect(phone.unspread.current).toBe(0);
  expect((line.up.bytes - before) / (2 * MB)).toBeLessThan(1.15);
});

test("a put fails within the default timeout once its line has died", async () => {
  const { clock, phone, line, timed } = await world("light client", 1_000);
  clock.after(2_000, () => (line.speed = { kbps: 0.001 }));
  const [error, tookMs] = await timed(phone.put("notes/big", new Uint8Array(MB)).catch((thrown: unknown) => thrown));
  expect(error).toMatchObject({ code: "quorum" });
  expect(tookMs).toBeLessThan(2_000 + 5_500);
});

test("a large Yjs update is sent once, and reaches another page", async () => {
  const { clock, home, phone, line } = await world("light client", 1_000);
  const [mine, theirs] = [new Y.Doc(), new Y.Doc()];
  const providers = [new TabringProvider(phone, "essay", mine), new TabringProvider(home, "essay", theirs)];
  await clock.pass(3_000);
  mine.getText().insert(0, textOf(MB));
  await clock.pass(20_000);
  expect(theirs.getText().length).toBe(MB);
  expect(line.up.bytes / MB).toBeLessThan(1.2);
  await clock.during(Promise.all(providers.map(async (provider) => provider.destroy())));
});
