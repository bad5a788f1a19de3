/** Tests that files are on the device first: silent links, reloads, `unspread`, refusals and the cache. */

import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { UNLISTED } from "../../host/driver/device-disk.ts";
import { sampleOf } from "../../base/testing/sample.ts";
import type { Store } from "../api.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { type FileProgress, type FilesOptions, files } from "../../files.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { newSealKey } from "../store/access/secret.ts";
import { type TestCluster, testCluster } from "../../testing.ts";
import { CHUNK, blobOf, internalsOf, keysOf, printOf, withoutRoom } from "./testing/file-world.ts";

type Kind = "guest" | "light client" | "member";
const KINDS: Kind[] = ["guest", "light client", "member"];
const WRITER = 2;
const [OLD, NEW, LONG] = [blobOf(CHUNK + 1, 1), blobOf(2 * CHUNK + 1, 2), blobOf(12 * CHUNK, 3)];
const NOW = { retainMs: 0, abandonedAfterMs: 0 };
const ROLE = { read: ["photos/"], write: ["photos/"], limits: { bytesPerSecond: 2 ** 26, valueBytes: 2 * CHUNK } };
/** After this long in a tunnel, a member has continued without the others. */
const DORMANT_MS = 60_000;
const ignore = (): undefined => undefined;

let cluster: TestCluster;
let sealing: FilesOptions;
afterEach(() => cluster.close());
const at = (index: number) => files(cluster.stores[index]!, "photos", { autoCollect: false, ...sealing });
const unspread = () => cluster.stores[WRITER]!.unspread.current;
const chunkKeys = () => keysOf(cluster.stores[0]!, "$chunks/");
const diskOf = (store: Store) => internalsOf(store)[0].parts().device!;
const savedChunks = async () =>
  (await diskOf(cluster.stores[WRITER]!).read(UNLISTED)).filter(([, value]) => value instanceof Uint8Array);
const expectFile = async (got: Promise<Blob | undefined>, blob: Blob | undefined) =>
  expect(await printOf(await got)).toBe(await printOf(blob));
/** Blobs are read and hashed in real time, which the cluster's clock does not wait for. */
const until = (isDone: () => boolean) => vi.waitUntil(isDone, { interval: 1, timeout: 20_000 });

/** Two members, and a writer of the given kind. */
async function open(kind: Kind, options: FilesOptions = {}, role: object = ROLE): Promise<void> {
  [cluster, sealing] = [await testCluster(2), options];
  const store = cluster.stores[0]!;
  if (kind !== "guest") return void (await cluster.add({ light: kind !== "member", cache: true }));
  await store.setRole("writer", role);
  await cluster.add({ grant: await store.grant({ role: "writer", expiresMs: 30 * 86_400_000 }) });
}

/** Stops the clock, so that no wait for the network can end. */
function freeze() {
  const { clock } = internalsOf(cluster.stores[WRITER]!)[0].parts();
  return vi.spyOn(clock as unknown as { leap(): boolean }, "leap").mockReturnValue(true);
}

async function goOffline(): Promise<void> {
  cluster.cut([WRITER]);
  await cluster.pass(20_000);
}

async function goOnline(): Promise<void> {
  cluster.heal();
  await cluster.pass(30_000);
}

/** Starts to put LONG, and cuts the link after a part of it. */
async function interrupt(): Promise<void> {
  const onProgress = ({ loaded }: { loaded: number }) => loaded === 2 * CHUNK && cluster.cut([WRITER]);
  expect(await at(WRITER).put("x", LONG, { onProgress })).toMatchObject({ local: true, reached: false });
  expect((await chunkKeys()).length).toBeGreaterThan(2);
}

describe.each(sampleOf(KINDS))("a %s", (kind) => {
  test("shows, counts and saves a put, a replacement and deletes on a silent link, and they arrive once", async () => {
    await open(kind, { seal: newSealKey() });
    for (const name of ["deleted", "replaced"]) await at(WRITER).put(name, OLD);
    await at(0).put("unseen", OLD);
    await cluster.pass(10);
    const all = at(WRITER).live({ prefix: "" });
    cluster.cut([WRITER]);
    all.subscribe(ignore);
    const frozen = freeze();
    const photos = at(WRITER);
    const calls = [
      photos.put("new", NEW),
      photos.put("replaced", NEW),
      photos.delete("deleted"),
      photos.delete("unseen"),
    ];
    for (const call of calls) call.catch(ignore);
    expect(unspread()).toBe(4);
    await until(() => all.current.map(({ name, local }) => name + local).join() === "newtrue,replacedtrue");
    await until(() => all.current.every(({ size }) => size === NEW.size));
    // A sealed file is saved only once its Blob has been read.
    const { outbox } = internalsOf(cluster.stores[WRITER]!)[1];
    await until(() => ["new", "replaced"].every((name) => outbox.rowsOf(`photos/files/${name}` as Key).length > 0));
    frozen.mockRestore();
    await cluster.restart(WRITER);
    await cluster.pass(DORMANT_MS);
    expect(unspread()).toBeGreaterThanOrEqual(4);
    const reported: string[] = [];
    cluster.stores[WRITER]!.on("undeliverable", ({ key, error }) => reported.push(`${key} ${error.name}`));
    await goOnline();
    expect(unspread()).toBe(0);
    // Only a member has seen the last file, in its replica. On other devices its delete comes too late to be finished.
    expect(reported).toEqual(kind === "member" ? [] : ["photos/files/unseen UnseenValueError"]);
    await at(WRITER).delete("unseen");
    expect(await at(0).list()).toMatchObject(["new", "replaced"].map((name) => ({ name, conflict: false })));
    for (const name of ["new", "replaced"]) await expectFile(at(1).get(name), NEW);
    expect(await at(0).collect(NOW)).toMatchObject({ collected: 3, undecided: 0 });
    expect(await chunkKeys()).toHaveLength(6);
  });

  test("keeps the earlier content readable until the last chunk of its replacement has arrived", async () => {
    await open(kind);
    await at(0).put("x", OLD);
    await interrupt();
    await cluster.restart(WRITER);
    await cluster.pass(DORMANT_MS);
    expect(unspread()).toBeGreaterThan(0);
    expect(await at(0).collect(NOW)).toMatchObject({ collected: 0, undecided: 1 });
    await expectFile(at(0).get("x"), OLD);
    await expectFile(at(WRITER).get("x"), LONG);

    const missing: number[] = [];
    const count = () => void chunkKeys().then(({ length }) => missing.push(14 - length));
    const stops = [
      at(0)
        .live("x")
        .subscribe((file) => file?.size === LONG.size && count()),
      cluster.stores[WRITER]!.unspread.subscribe((writes) => writes === 0 && count()),
    ];
    await goOnline();
    for (const stop of stops) stop();
    expect(new Set(missing)).toEqual(new Set([0]));
    expect(await at(0).versions("x")).toHaveLength(1);
    await expectFile(at(1).get("x"), LONG);
  });

  test("reads the files that it has put or read after an offline reload", async () => {
    await open(kind);
    await at(WRITER).put("own", NEW);
    await at(0).put("read", OLD);
    await at(WRITER).get("read");
    await goOffline();
    await cluster.restart(WRITER);
    await expectFile(at(WRITER).get("own"), NEW);
    await expectFile(at(WRITER).get("read"), OLD);
  });
});

test("a small file is listed at once, and survives a reload as soon as its Blob has been read", async () => {
  await open("guest");
  await goOffline();
  const shown = at(WRITER).live("x");
  shown.subscribe(ignore);
  const disk = diskOf(cluster.stores[WRITER]!);
  const write = disk.write.bind(disk);
  // The page closes before the disk has answered anything.
  const never = () => new Promise<never>(ignore);
  vi.spyOn(disk, "read").mockImplementation(never);
  const writes = vi.spyOn(disk, "write").mockImplementation((...given) => write(...given).then(never));
  const [blob, sizes] = [NEW.slice(), new Set<unknown>()];
  vi.spyOn(blob, "slice").mockImplementation((...range) => (sizes.add(shown.current?.size), NEW.slice(...range)));
  at(WRITER).put("x", blob).catch(ignore);
  await until(() => writes.mock.calls.some(([entries]) => entries.some(([name]) => name.includes("outbox-file/"))));
  expect([...sizes]).toEqual([NEW.size]);
  await cluster.restart(WRITER);
  await goOnline();
  await expectFile(at(0).get("x"), NEW);
});

describe("a put whose page closes while it reads the Blob", () => {
  const unreadable = (source: Blob) => {
    const blob = source.slice();
    vi.spyOn(blob, "slice").mockReturnValue({ arrayBuffer: () => new Promise(ignore) } as Blob);
    return blob;
  };
  const savedBlobs = async () =>
    (await diskOf(cluster.stores[WRITER]!).read(UNLISTED)).filter(([, value]) => value instanceof Blob);

  test.each(KINDS)("is shown, counted once and sent by the next visit of a %s", async (kind) => {
    await open(kind);
    await at(WRITER).put("x", OLD);
    await goOffline();
    const shown = at(WRITER).live("x");
    shown.subscribe(ignore);
    const before = unspread();
    at(WRITER).put("x", unreadable(LONG)).catch(ignore);
    await cluster.pass(200);
    expect([shown.current, unspread() - before]).toMatchObject([{ size: LONG.size, conflict: false, local: true }, 1]);
    await cluster.restart(WRITER);
    if (kind === "guest") await expectFile(at(WRITER).get("x"), LONG);
    await goOnline();
    expect(unspread()).toBe(0);
    expect(await at(0).versions("x")).toHaveLength(1);
    await expectFile(at(0).get("x"), LONG);
    expect(await savedBlobs()).toEqual([]);
    await at(0).delete("x");
    expect(await at(0).collect(NOW)).toMatchObject({ collected: 2, undecided: 0 });
  });

  test("is reported if the Blob has not reached the disk, and keeps the unsent file before it", async () => {
    await open("light client");
    await goOffline();
    await at(WRITER).put("x", OLD);
    at(WRITER).put("x", unreadable(LONG)).catch(ignore);
    await cluster.pass(200);
    await diskOf(cluster.stores[WRITER]!).write([[(await savedBlobs())[0]![0], undefined]], false);
    const reported: unknown[] = [];
    const again = await cluster.restart(WRITER);
    again.on("undeliverable", ({ key }) => reported.push(key));
    await goOnline();
    expect([reported, unspread()]).toEqual([["photos/files/x"], 0]);
    await expectFile(at(0).get("x"), OLD);
  });

  test("is not sent if it was cancelled", async () => {
    await open("light client");
    const cancel = new AbortController();
    at(WRITER).put("x", unreadable(LONG), { signal: cancel.signal }).catch(ignore);
    await cluster.pass(200);
    cancel.abort();
    await cluster.restart(WRITER);
    await cluster.pass(10_000);
    expect([await at(0).list(), unspread()]).toEqual([[], 0]);
  });

  test("leaves no plaintext of a sealed file, and has not listed it", async () => {
    await open("light client", { seal: newSealKey() });
    const shown = at(WRITER).live("x");
    shown.subscribe(ignore);
    at(WRITER).put("x", unreadable(LONG)).catch(ignore);
    await cluster.pass(200);
    expect([await savedBlobs(), shown.current, unspread()]).toEqual([[], undefined, 1]);
  });
});

test("a put is saved at once after the delete of a name that the device has never seen", async () => {
  await open("light client");
  await at(0).put("x", OLD);
  await cluster.pass(10);
  cluster.cut([WRITER]);
  let hasDeleted = false;
  at(WRITER)
    .delete("x")
    .then(() => (hasDeleted = true), ignore);
  const frozen = freeze();
  at(WRITER).put("x", NEW).catch(ignore);
  await new Promise((resolve) =>
    at(WRITER)
      .live("x")
      .subscribe((file) => file?.local && resolve(file)),
  );
  expect(hasDeleted).toBe(false);
  frozen.mockRestore();
  await cluster.restart(WRITER);
  await goOnline();
  expect(await at(0).versions("x")).toMatchObject([{ size: NEW.size }]);
});

test("a file that is deleted just before it is published stays deleted", async () => {
  await open("light client");
  const calls: Promise<unknown>[] = [];
  const onProgress = ({ loaded, total }: FileProgress) => loaded === total && calls.push(at(WRITER).delete("x"));
  await at(WRITER).put("x", NEW, { onProgress });
  await Promise.all(calls);
  await cluster.pass(5_000);
  expect([calls.length, await at(0).list(), unspread()]).toEqual([1, [], 0]);
});

test("an online put or delete replaces versions that the device has never seen", async () => {
  await open("light client");
  for (const name of ["x", "y"]) await at(WRITER).put(name, OLD);
  for (const name of ["x", "y", "z"]) await at(0).put(name, OLD);
  for (const name of ["x", "z"])
    expect(await at(WRITER).put(name, NEW)).toMatchObject({ conflict: false, reached: true });
  expect(await at(WRITER).delete("y")).toEqual({ reached: true });
  expect(await at(0).list()).toMatchObject(["x", "z"].map((name) => ({ name, size: NEW.size, conflict: false })));
  expect(unspread()).toBe(0);
});

test.each([false, true])(
  "calls on one name that are not awaited take effect in order (offline: %s)",
  async (isOffline) => {
    await open("guest");
    await at(WRITER).put("x", OLD);
    if (isOffline) await goOffline();
    const photos = at(WRITER);
    await Promise.all([photos.put("x", LONG), photos.delete("x"), photos.put("x", OLD), photos.put("x", NEW)]);
    await Promise.all([photos.put("y", OLD), photos.delete("y")]);
    await goOnline();
    expect(await at(0).list()).toMatchObject([{ name: "x", size: NEW.size, conflict: false }]);
    expect(await at(0).collect(NOW)).toMatchObject({ undecided: 0 });
    expect([(await chunkKeys()).length, (await savedChunks()).length, unspread()]).toEqual([3, 3, 0]);
  },
);

test("putting the same content after a reload resumes the unsent file", async () => {
  await open("guest");
  await interrupt();
  await cluster.restart(WRITER);
  expect((await at(WRITER).put("x", LONG)).resumedBytes).toBeGreaterThanOrEqual(2 * CHUNK);
  await goOnline();
  await expectFile(at(0).get("x"), LONG);
  expect(await chunkKeys()).toHaveLength(12);
});

test("a delete that a reload has interrupted spares the next put, even if the guest's clock is ahead", async () => {
  await open("guest");
  await at(0).put("x", OLD);
  cluster.stores[WRITER]!.faults.skewClock(3_600_000);
  cluster.cut([WRITER]);
  const frozen = freeze();
  at(WRITER).delete("x").catch(ignore);
  await until(() => internalsOf(cluster.stores[WRITER]!)[1].outbox.rowsOf("photos/files/x" as Key).length > 0);
  frozen.mockRestore();
  await cluster.restart(WRITER);
  cluster.stores[WRITER]!.faults.skewClock(3_600_000);
  await cluster.pass(10_000);
  cluster.heal();
  await at(WRITER).put("x", NEW);
  await cluster.pass(30_000);
  await expectFile(at(0).get("x"), NEW);
});

test("a device whose chunks were collected by force sends them again", async () => {
  await open("guest");
  await interrupt();
  expect(await at(0).collect({ ...NOW, force: true })).toMatchObject({ collected: 1 });
  await goOnline();
  await expectFile(at(0).get("x"), LONG);
});

test("another tab shows an unsent file, and sends it when the writer has closed", async () => {
  await open("light client");
  await cluster.add({ light: true, cache: true, sameBrowserAs: WRITER });
  cluster.cut([WRITER, 3]);
  await at(WRITER).put("x", NEW);
  await cluster.stores[WRITER]!.close();
  await expectFile(at(3).get("x"), NEW);
  // A manifest is stored under a prefix of its own.
  expect(await diskOf(cluster.stores[3]!).read("outbox/")).toEqual([]);
  await goOnline();
  await expectFile(at(0).get("x"), NEW);
});

test("a cancelled put leaves the outbox, is collected, and brings back the unsent file before it", async () => {
  await open("guest");
  const cancelAt = async (name: string, bytes: number) => {
    const cancel = new AbortController();
    const onProgress = ({ loaded }: { loaded: number }) => loaded === bytes && cancel.abort();
    const put = at(WRITER).put(name, LONG, { signal: cancel.signal, onProgress });
    const list = at(WRITER).live(name);
    const stop = list.subscribe((file) => bytes < 0 && file?.size === LONG.size && cancel.abort());
    await expect(put).rejects.toMatchObject({ name: "AbortError" });
    stop();
  };
  await cancelAt("online", 2 * CHUNK);
  await goOffline();
  await at(WRITER).put("x", NEW);
  await cancelAt("x", -1);
  await goOnline();
  expect(await at(0).list()).toMatchObject([{ name: "x", size: NEW.size }]);
  expect(await at(0).collect(NOW)).toMatchObject({ collected: 1, undecided: 0 });
  expect([(await chunkKeys()).length, (await savedChunks()).length, unspread()]).toEqual([3, 3, 0]);
});

test("a file with refused chunks is one refused write, keeps the earlier content, and can be retried", async () => {
  await open("guest");
  const writer = cluster.stores[WRITER]!;
  await at(WRITER).put("x", OLD);
  await goOffline();
  await at(WRITER).put("x", NEW);
  await cluster.stores[0]!.setRole("writer", { ...ROLE, limits: { valueBytes: 4_096 } });
  await goOnline();
  expect([writer.refusedWrites.current.map(({ key }) => key), unspread()]).toEqual([["photos/files/x"], 0]);
  await at(0).collect(NOW);
  await expectFile(at(WRITER).get("x"), OLD);
  await expectFile(at(0).get("x"), OLD);
  await cluster.stores[0]!.setRole("writer", ROLE);
  await cluster.pass(5_000);
  await writer.refusedWrites.current[0]!.retry();
  await cluster.pass(60_000);
  await at(0).collect(NOW);
  expect(await at(0).versions("x")).toHaveLength(1);
  await expectFile(at(0).get("x"), NEW);
});

test("a put whose chunks the members' disks reject leaves nothing in the outbox", async () => {
  await open("light client");
  await at(0).put("x", OLD);
  const fill = (isFull: boolean) => cluster.stores.slice(0, 2).forEach(({ faults }) => faults.fillDisk(isFull));
  const onProgress = ({ loaded }: { loaded: number }) => loaded === CHUNK && fill(true);
  await expect(at(WRITER).put("x", LONG, { onProgress })).rejects.toThrow(/disk/);
  fill(false);
  await cluster.pass(60_000);
  await expectFile(at(WRITER).get("x"), OLD);
  expect(unspread()).toBe(0);
});

test("an unsent file arrives within a guest's rate, and does not hold up its other writes", async () => {
  await open(
    "guest",
    {},
    { read: ["photos/", "notes/"], write: ["photos/", "notes/"], limits: { bytesPerSecond: CHUNK / 8 } },
  );
  await goOffline();
  await at(WRITER).put("x", LONG);
  await cluster.stores[WRITER]!.bucket("notes").put("a", 1);
  cluster.heal();
  await cluster.pass(10_000);
  expect([(await cluster.stores[0]!.bucket("notes").get("a")).value, unspread()]).toEqual([1, 1]);
  await cluster.pass(120_000);
  await expectFile(at(0).get("x"), LONG);
});

test("a file for which the device has no room is counted while it uploads, and rejected offline", async () => {
  await open("guest");
  withoutRoom(cluster.stores[WRITER]!);
  const counts = new Set<boolean>();
  const put = at(WRITER).put("x", NEW, { onProgress: () => counts.add(unspread() > 0) });
  expect([await put, counts, unspread()]).toMatchObject([{ reached: true }, new Set([true]), 0]);
  await goOffline();
  await expect(at(WRITER).put("y", NEW)).rejects.toMatchObject({ code: "file-too-large" });
  expect(unspread()).toBe(0);
});

test.each([true, false])(
  "a member that has stored a file on its own node alone counts it (cache: %s)",
  async (cache) => {
    [cluster, sealing] = [await testCluster(2), {}];
    const writer = await cluster.add({ cache });
    withoutRoom(writer);
    await goOffline();
    await cluster.pass(DORMANT_MS);
    expect(writer.status.members).toBe(1);
    expect(await at(WRITER).put("x", LONG)).toMatchObject({ reached: false });
    cluster.heal();
    while (unspread() > 0) await cluster.pass(10);
    await writer.close();
    await expectFile(at(0).get("x"), LONG);
  },
);

test("a member without a cache leaves the earlier content readable until its replacement has arrived", async () => {
  [cluster, sealing] = [await testCluster(2), {}];
  const writer = await cluster.add({ cache: false });
  await at(0).put("x", OLD);
  await cluster.pass(1_000);
  await goOffline();
  await cluster.pass(DORMANT_MS);
  for (const blob of [LONG, NEW]) await at(WRITER).put("x", blob);
  await expectFile(at(WRITER).get("x"), NEW);
  // Its own node has all chunks, which proves nothing.
  expect(await at(WRITER).collect(NOW)).toMatchObject({ collected: 0 });

  // Only the metadata leaves before the page closes.
  const [manifest] = (await writer.get("photos/files/x", { r: 1 })).values;
  await writer.close();
  cluster.heal();
  const store = cluster.stores[0]!;
  await store.put("photos/files/x", manifest!, { context: (await store.get("photos/files/x")).context });
  const getting = expectFile(at(1).get("x"), OLD);
  await Promise.all([getting, cluster.pass(10_000)]);
  await cluster.restart(WRITER);
  await cluster.pass(DORMANT_MS);
  expect(await at(0).collect(NOW)).toMatchObject({ collected: 2 });
  await cluster.stores[WRITER]!.close();
  await expectFile(at(1).get("x"), NEW);
});

test("the last member publishes its files if it reaches its server, and so is not in a tunnel", async () => {
  await open("light client");
  Object.assign(internalsOf(cluster.stores[0]!)[0].parts().transport, { seedState: "connected" });
  await cluster.stores[1]!.close();
  expect(await at(0).put("x", NEW)).toMatchObject({ local: true });
  await cluster.pass(2 * DORMANT_MS);
  await expectFile(at(WRITER).get("x"), NEW);
});

describe("the cache", () => {
  test("keeps sealed files sealed, gives a guest only what its role allows, and goes with signOut", async () => {
    await open("guest", { seal: newSealKey() });
    await at(WRITER).put("x", new Blob(["a secret"]));
    const texts = (await savedChunks()).map(([, value]) => new TextDecoder().decode(value as Uint8Array));
    expect(texts.map((text) => text.includes("secret"))).toEqual([false]);
    await cluster.stores[0]!.setRole("writer", { read: ["photos/files/"] });
    await cluster.pass(5_000);
    await goOffline();
    await expect(at(WRITER).get("x")).rejects.toMatchObject({ code: "access" });
    await cluster.stores[WRITER]!.signOut();
    expect(await diskOf(cluster.stores[WRITER]!).read(UNLISTED)).toEqual([]);
  });

  test("is not loaded when a store opens, and drops a file that others have deleted", async () => {
    await open("guest");
    await at(WRITER).put("x", NEW);
    expect((await diskOf(cluster.stores[WRITER]!).read("")).filter(([name]) => name.includes("$chunks"))).toEqual([]);
    await at(0).delete("x");
    await at(WRITER).get("x");
    await cluster.pass(1);
    expect(await savedChunks()).toEqual([]);
  });

  test("goes when its member leaves", async () => {
    await open("member");
    await at(WRITER).put("x", NEW);
    await cluster.stores[WRITER]!.leave();
    await cluster.stores[WRITER]!.close();
    expect(await savedChunks()).toEqual([]);
  });

  test("is dropped when the disk is full, before a write fails, and unsent files stay", async () => {
    await open("light client");
    await at(WRITER).put("cached", OLD);
    await goOffline();
    await at(WRITER).put("unsent", NEW);
    const disk = diskOf(cluster.stores[WRITER]!);
    const write = disk.write.bind(disk);
    vi.spyOn(disk, "write").mockImplementation(async (entries, isStrict) => {
      if (entries.some(([, value]) => value) && (await savedChunks()).length > 3) throw new Error("full");
      return write(entries, isStrict);
    });
    expect(await cluster.stores[WRITER]!.bucket("notes").put("a", 1)).toMatchObject({ local: true });
    await expect(at(WRITER).put("large", LONG)).rejects.toMatchObject({ code: "storage" });
    expect(await savedChunks()).toHaveLength(3);
    expect(await at(WRITER).list()).toMatchObject([{ name: "cached" }, { name: "unsent" }]);
    await goOnline();
    expect(await at(WRITER).put("large", LONG)).toMatchObject({ reached: true });
    await expectFile(at(0).get("unsent"), NEW);
  });
});

test("with one keeping server, a file that the server has is reached", async () => {
  const memory = new MemoryCluster("test");
  onTestFinished(() => memory.close());
  memory.partsOf = (n) => (n === 1 ? { zone: "keeper:1", isServer: true } : {});
  const server = await memory.open(1);
  await memory.clock.during(server.setRole("writer", ROLE));
  const grant = await memory.clock.during(server.grant({ role: "writer", expiresMs: 3_600_000 }));
  for (const store of [await memory.guest(2, grant), await memory.open(3, true)]) {
    expect(await files(store, "photos").put("x", NEW)).toMatchObject({ reached: true });
    expect(store.unspread.current).toBe(0);
  }
});

test.each([
  ["while its Blob is read", -1],
  ["halfway", 2 * CHUNK],
])("a put that is cancelled %s rejects only once a reload would not send it", async (_, bytes) => {
  await open("light client");
  const disk = diskOf(cluster.stores[WRITER]!);
  const write = disk.write.bind(disk);
  const cancel = new AbortController();
  vi.spyOn(disk, "write").mockImplementation(async (entries, isStrict) => {
    const isWithdrawal = entries.some(([name, value]) => name.startsWith("outbox-file/") && value === undefined);
    if (isWithdrawal) await cluster.pass(1_000);
    return write(entries, isStrict);
  });
  const blob = LONG.slice();
  if (bytes < 0) vi.spyOn(blob, "slice").mockReturnValue({ arrayBuffer: () => new Promise(ignore) } as Blob);
  const onProgress = ({ loaded }: FileProgress) => loaded === bytes && cancel.abort();
  const put = at(WRITER).put("x", blob, { signal: cancel.signal, onProgress });
  const outcome = put.catch(async ({ name }: Error) => [name, await disk.read("outbox-file/")]);
  if (bytes < 0) {
    await vi.waitUntil(async () => (await disk.read("outbox-file/")).length > 0);
    cancel.abort();
  }
  expect(await outcome).toEqual(["AbortError", []]);
});

test.each([
  ["a put", () => at(WRITER).put("x", NEW)],
  ["a delete", () => at(WRITER).delete("x")],
])("an unsent file that %s replaces loses its chunks only after its outbox entry", async (_, replace) => {
  await open("light client");
  await goOffline();
  await at(WRITER).put("x", OLD);
  const disk = diskOf(cluster.stores[WRITER]!);
  const prefixes = async () =>
    (await disk.read("outbox-file/")).map(([, row]) => (row as { file: { prefix: string } }).file.prefix);
  const [replaced] = await prefixes();
  const write = disk.write.bind(disk);
  const leftByCrash: string[][] = [];
  vi.spyOn(disk, "write").mockImplementation(async (entries, isStrict) => {
    await write(entries, isStrict);
    if (entries.some(([name, value]) => name.includes(`${replaced}0`) && value === undefined))
      leftByCrash.push(await prefixes());
  });
  await replace();
  await until(() => leftByCrash.length > 0);
  expect(leftByCrash[0]).not.toContain(replaced);
});
