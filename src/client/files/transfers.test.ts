/** Tests what a caller of `tabring/files` sees: progress, live values, bad arguments, full disks and backups. */

import { afterEach, expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { type FileProgress, files } from "../../files.ts";
import { type TestCluster, testCluster } from "../../testing.ts";
import { CHUNK, blobOf, internalsOf, keysOf, printOf, suspendedAt, withoutRoom } from "./testing/file-world.ts";

let cluster: TestCluster;
afterEach(async () => {
  vi.unstubAllGlobals();
  await cluster.close();
});
const filesOf = (store: Store) => files(store, "photos", { autoCollect: false });
const at = (index: number) => filesOf(cluster.stores[index]!);
const chunkKeys = () => keysOf(cluster.stores[0]!, "$chunks/");
const BLOB = blobOf(2 * CHUNK + 1);
const NOW = { retainMs: 0, abandonedAfterMs: 0 };
const expectFile = async (got: Promise<Blob | undefined>, blob = BLOB) =>
  expect(await printOf(await got)).toBe(await printOf(blob));
/** Waits that are not store calls do not advance the test's clock by themselves. */
const during = async <Result>(call: Promise<Result>): Promise<Result> => {
  let isOver = false;
  void call.catch(() => undefined).then(() => (isOver = true));
  for (let i = 0; i < 1_000; i++) if (!isOver) await cluster.pass(250);
  return call;
};

function progress() {
  const seen: FileProgress[] = [];
  return { seen, loaded: () => seen.map(({ loaded }) => loaded), onProgress: (now: FileProgress) => seen.push(now) };
}

test.each([0, 1, 3 * CHUNK, 3 * CHUNK + 1])("progress rises from 0 to the size of a file of %i bytes", async (size) => {
  cluster = await testCluster(1);
  const [put, get] = [progress(), progress()];
  await at(0).put("x", blobOf(size), { onProgress: put.onProgress });
  await expectFile(at(0).get("x", { onProgress: get.onProgress }), blobOf(size));
  for (const { seen, loaded } of [put, get]) {
    expect(seen).toHaveLength(1 + Math.ceil(size / CHUNK));
    expect([seen[0], seen.at(-1)]).toEqual([0, size].map((bytes) => ({ loaded: bytes, total: size })));
    expect(loaded()).toEqual([...new Set(loaded())].sort((a, b) => a - b));
  }
});

test("progress returns to 0 when an upload has to start over", async () => {
  cluster = await testCluster(1);
  withoutRoom(cluster.stores[0]!);
  const { blob, stopped, resume } = suspendedAt(BLOB, 2 * CHUNK);
  const { loaded, onProgress } = progress();
  const put = at(0).put("x", blob, { onProgress });
  await stopped;
  await at(0).collect(NOW);
  resume();
  await put;
  expect(loaded().filter((bytes) => bytes % BLOB.size === 0)).toEqual([0, BLOB.size, 0, BLOB.size]);
});

test("a cancelled get rejects with the signal's reason, and reports no more progress", async () => {
  cluster = await testCluster(1);
  await at(0).put("x", BLOB);
  const [cancel, reason] = [new AbortController(), new Error("Cancelled")];
  const onProgress = vi.fn(({ loaded }: FileProgress) => loaded > 0 && cancel.abort(reason));
  await expect(at(0).get("x", { signal: cancel.signal, onProgress })).rejects.toBe(reason);
  expect(onProgress).toHaveBeenCalledTimes(2);
});

test("live values show a file only once it is complete, and follow its replacement and deletion", async () => {
  cluster = await testCluster(2);
  const [all, one] = [at(1).live(), at(1).live("x")];
  for (const live of [all, one]) live.subscribe(() => undefined);
  const shown = async () => {
    await cluster.pass(1_000);
    return [all.current.map(({ name }) => name).join(), one.current?.version];
  };
  await at(0).put("xy", blobOf(1));
  withoutRoom(cluster.stores[0]!);
  const { blob, stopped, resume } = suspendedAt(BLOB, CHUNK);
  const put = at(0).put("x", blob);
  await stopped;
  expect(await shown()).toEqual(["xy", undefined]);
  const other = all.current[0];
  resume();
  const { version } = await put;
  expect(await shown()).toEqual(["x,xy", version]);
  expect(one.current).toMatchObject({ name: "x", size: BLOB.size, type: "image/png", conflict: false });
  expect(all.current[1]).toBe(other);
  const next = await at(0).put("x", blobOf(2));
  expect(await shown()).toEqual(["x,xy", next.version]);
  await at(0).delete("x");
  expect(await shown()).toEqual(["xy", undefined]);
  expect([all.state, at(1).live({}) === all]).toEqual(["live", true]);
  await cluster.stores[1]!.close();
  expect([all.state, one.state]).toEqual(["offline", "offline"]);
});

test.each([
  ["kept", "the old file"],
  ["collected", "the new file"],
])("a get whose file is replaced and %s meanwhile returns %s", async (fate) => {
  cluster = await testCluster(2);
  const reader = await cluster.add({ light: true });
  const [old, next] = [blobOf(6 * CHUNK, 2), BLOB];
  await at(0).put("x", old);
  // The reader is held after its first chunks, by making its hashes wait.
  const digest = crypto.subtle.digest.bind(crypto.subtle);
  let held = 0;
  const replaced = (async () => {
    await vi.waitUntil(() => held === 4, { interval: 1, timeout: 10_000 });
    await at(0).put("x", next);
    if (fate === "collected") expect(await at(0).collect(NOW)).toMatchObject({ collected: 1, bytes: old.size });
  })();
  const wait = async (...given: Parameters<typeof digest>) => {
    if (++held <= 4) await replaced;
    return digest(...given);
  };
  vi.stubGlobal("crypto", { subtle: { digest: wait } });
  const got = filesOf(reader).get("x");
  await replaced;
  await expectFile(during(got), fate === "kept" ? old : next);
});

test("a file put without crypto.subtle can be read with it, and the other way round", async () => {
  cluster = await testCluster(1);
  await at(0).put("secure", BLOB);
  vi.stubGlobal("crypto", {});
  await at(0).put("plain", BLOB);
  await expectFile(at(0).get("secure"));
  vi.unstubAllGlobals();
  await expectFile(at(0).get("plain"));
});

test.each([1, 3])("a put that fills all %i disks rejects, keeps the old file and is collected", async (size) => {
  cluster = await testCluster(size);
  const fill = (isFull: boolean) => cluster.stores.forEach(({ faults }) => faults.fillDisk(isFull));
  await at(0).put("x", blobOf(1));
  withoutRoom(cluster.stores[0]!);
  const { blob, stopped, resume } = suspendedAt(BLOB, 2 * CHUNK);
  const put = at(0).put("x", blob);
  await stopped;
  await cluster.pass(1_000);
  fill(true);
  resume();
  await expect(during(put)).rejects.toThrow(/disk/);
  await expect(during(at(0).put("y", BLOB))).rejects.toThrow(/disk/);
  await expectFile(at(0).get("x"), blobOf(1));
  fill(false);
  await cluster.pass(60_000);
  expect(await at(0).collect(NOW)).toMatchObject({ undecided: 0, waiting: 0 });
  expect(await chunkKeys()).toHaveLength(1);
});

test.each([0, 1])("a put succeeds when only the disk of node %i of three is full", async (full) => {
  cluster = await testCluster(3);
  cluster.stores[full]!.faults.fillDisk(true);
  expect(await during(at(0).put("x", BLOB))).toMatchObject({ reached: true });
  await expectFile(at(full).get("x"));
});

test("bad arguments are named errors, and nothing is written", async () => {
  cluster = await testCluster(1);
  const store = cluster.stores[0]!;
  type Unchecked = (...given: unknown[]) => unknown;
  const untyped: unknown = at(0);
  const open = files as Unchecked;
  const photos = untyped as Record<keyof ReturnType<typeof at>, Unchecked>;
  const huge = { size: 100 * 2 ** 20 + 1, type: "", slice: () => BLOB, arrayBuffer: () => BLOB.arrayBuffer() };
  const calls: Record<string, (() => unknown)[]> = {
    "invalid-argument": [
      () => open(Promise.resolve(store), "photos"),
      ...[undefined, "", "a/b", 7].map((name) => () => open(store, name)),
      ...["x", { autoCollect: 1 }, { autocollect: false }].map((options) => () => open(store, "photos", options)),
      ...[undefined, "text", new Uint8Array(1), [BLOB], Promise.resolve(BLOB)].map(
        (blob) => () => photos.put("x", blob),
      ),
      ...[{ onprogress: vi.fn() }, { onProgress: 1 }, { signal: {} }, vi.fn()].map(
        (o) => () => photos.put("x", BLOB, o),
      ),
      () => photos.put(BLOB),
      () => photos.get(1),
      () => photos.get("x", { version: 1 }),
      () => photos.versions("x", { version: "1" }),
      () => photos.delete("x", { version: "1" }),
      ...["x", { prefix: 1 }, { limit: -1 }, { limit: "1" }].map((options) => () => photos.list(options)),
      ...[1, { signal: AbortSignal.abort() }, { limit: 0.5 }].map((options) => () => photos.live(options)),
      () => photos.live("x", { limit: 1 }),
      ...[{ retainMs: -1 }, { retainMs: NaN }, { force: "yes" }, { retain: 0 }].map((o) => () => photos.collect(o)),
    ],
    "invalid-key": ["", "\ud800", "x".repeat(769)].map((name) => () => photos.put(name, BLOB)),
    "file-too-large": [() => photos.put("x", huge)],
  };
  const codeOf = async (call: () => unknown) => (async () => void (await call()))().catch(({ code }) => code as string);
  for (const [code, each] of Object.entries(calls))
    for (const [i, call] of each.entries()) expect.soft(await codeOf(call), `${i}: ${String(call)}`).toBe(code);
  expect(await keysOf(store, "")).toEqual([]);
});

test("the longest name works in the longest bucket, and so do names that look like paths", async () => {
  cluster = await testCluster(1);
  const photos = files(cluster.stores[0]!, "語".repeat(64));
  const names = ["/", "../a", "a/", "a/$chunks/b", "é".repeat(384)];
  for (const name of names) await photos.put(name, new Blob([name]));
  await photos.collect(NOW);
  for (const name of names) expect(await (await photos.get(name.normalize("NFD")))?.text()).toBe(name);
});

test.each([
  ["abandoned", NOW],
  ["cancelled", { retainMs: 0 }],
])("force removes an undecided upload that was %s, and no file", async (how, options) => {
  cluster = await testCluster(3);
  await at(0).put("kept", blobOf(1));
  withoutRoom(cluster.stores[0]!);
  const [{ blob, stopped, resume }, cancel] = [suspendedAt(BLOB, 2 * CHUNK), new AbortController()];
  at(0)
    .put("x", blob, { signal: cancel.signal })
    .catch(() => undefined);
  await stopped;
  await cluster.pass(1_000);
  if (how === "cancelled") {
    cancel.abort();
    resume();
  }
  await cluster.pass(1_000);
  // Two of the three witnesses never return.
  for (const index of [1, 2]) await cluster.stores[index]!.close();
  while (cluster.stores[0]!.status.members > 1) await cluster.pass(600_000);
  expect(await at(0).collect(options)).toMatchObject({ collected: 0, undecided: 1 });
  expect(await at(0).collect({ ...options, force: true })).toMatchObject({ collected: 1, undecided: 0 });
  expect(await chunkKeys()).toHaveLength(1);
  await expectFile(at(0).get("kept"), blobOf(1));
});

test("files restored into a new cluster are intact, survive collection, and are collected once replaced", async () => {
  await using source = await testCluster(2);
  const { version } = await filesOf(source.stores[0]!).put("x", BLOB);
  await Promise.all(source.stores.map((store, i) => filesOf(store).put("both", blobOf(9, i))));
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for await (const part of source.stores[1]!.export()) parts.push(new Uint8Array(part));
  cluster = await testCluster(2);
  // Test clusters draw the same random numbers, so this one would repeat the operation ids of the first.
  internalsOf(cluster.stores[0]!)[0].parts().random(65_536);
  await cluster.stores[0]!.restore(new Blob(parts));
  expect(await at(1).collect({ ...NOW, force: true })).toMatchObject({ collected: 0, undecided: 0 });
  expect(await at(1).list()).toMatchObject([{ name: "both", conflict: true }, { version }]);
  await expectFile(at(1).get("x"));
  for (const name of ["x", "both"]) await at(1).delete(name);
  expect(await at(0).collect(NOW)).toMatchObject({ collected: 3, undecided: 0 });
  expect(await chunkKeys()).toEqual([]);
});
