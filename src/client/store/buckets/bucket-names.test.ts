/** Tests `listBuckets` on members, light clients and guests, with all nodes present and with some missing. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { ListBucketsOptions, Store } from "../../api.ts";
import { MemoryTransport } from "../../../host/driver/memory-transport.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import { decodeMessage } from "../../../host/wire/codec.ts";
import { denied, guestRoom } from "./testing/guest-room.ts";

const ONE = Uint8Array.of(49);
const namesOf = async (store: Store, options?: ListBucketsOptions) =>
  (await store.listBuckets(options)).map(({ name }) => name);

async function clusterOf(size: number) {
  const cluster = await MemoryCluster.of(size);
  onTestFinished(() => cluster.close());
  const first = cluster.stores[0]!;
  const during = <Result>(result: Promise<Result>) => cluster.clock.during(result);
  const put = (keys: readonly string[], expiresMs?: number) =>
    during(Promise.all(keys.map((key) => first.put(key, ONE, expiresMs === undefined ? {} : { expiresMs }))));
  return { cluster, first, during, put };
}

const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

test("members and light clients list exactly the buckets with a live value, sorted by name", async () => {
  const { cluster, first, during, put } = await clusterOf(5);
  expect(await during(first.listBuckets())).toEqual([]);
  const long = "n".repeat(1_023);
  await put(["a/1", "a/\uffff", "a-b/1", "a0", "a0/1", "deep/er/key", "é/1", `${long}/`, "$yjs/x", "/rootless"]);
  await put([...numbered("loose", 30), ...numbered("gone/", 30), ...numbered("mostly-gone/", 30), "mostly-expired/z"]);
  await put([...numbered("expired/", 30), ...numbered("mostly-expired/", 30)], 1_000);
  for (const key of numbered("", 30)) await during(first.bucket("gone").delete(key));
  for (const key of numbered("", 30)) if (key !== "9") await during(first.bucket("mostly-gone").delete(key));
  await during(first.setBucket("only-settings", { r: 1 }));
  const expected = ["a", "a-b", "a0", "deep", "mostly-expired", "mostly-gone", long, "é"];
  for (const store of [cluster.stores[3]!, await cluster.open(6, true)]) {
    const listing = await during(store.listBuckets());
    expect(listing).toEqual(expected.map((name) => ({ name })));
    expect([listing.complete, listing.unreached]).toEqual([true, []]);
    expect(await during(namesOf(store, { reserved: true }))).toEqual(["$yjs", ...expected]);
  }
});

test("the members send one record per bucket, however many keys the buckets have", async () => {
  const { first, during, put } = await clusterOf(3);
  await put(["a/", "b/", "c/"].flatMap((bucket) => numbered(bucket, 200)));
  let records = 0;
  const { send } = Object.getOwnPropertyDescriptors(MemoryTransport.prototype);
  const spy = vi.spyOn(MemoryTransport.prototype, "send");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: MemoryTransport, to, bytes, lane) {
    const { message } = decodeMessage(bytes.slice());
    if (message.kind === "follow-page") records += message.records.length + (message.same?.length ?? 0);
    send.value!.call(this, to, bytes, lane);
  });
  expect(await during(namesOf(first))).toEqual(["a", "b", "c"]);
  expect(records).toBe(2 * 3);
});

test("with too few members, the call rejects and names them, unless a partial list is accepted", async () => {
  const { cluster, first, during, put } = await clusterOf(3);
  await put(["a/1", "b/1"]);
  const light = await cluster.open(4, true);
  await during(Promise.all(cluster.stores.slice(1, 3).map((store) => store.close())));
  const unreached = [nodeId(2), nodeId(3)];
  for (const store of [first, light]) {
    await expect(during(store.listBuckets())).rejects.toMatchObject({ code: "incomplete-list", unreached });
    const partial = await during(store.listBuckets({ offline: "keep" }));
    expect([partial, partial.complete, partial.unreached]).toEqual([[{ name: "a" }, { name: "b" }], false, unreached]);
  }
  // Without a member or a cache, an empty list would only look like an answer.
  await during(first.close());
  await expect(during(light.listBuckets({ offline: "keep" }))).rejects.toMatchObject({ code: "incomplete-list" });
});

test("bad options, a cancelled call and a closed store are errors", async () => {
  const { first, during } = await clusterOf(2);
  for (const options of [{ reserve: true }, { prefix: "a" }, { offline: true }, "notes"])
    await expect(first.listBuckets(options as never)).rejects.toMatchObject({ name: "InvalidArgumentError" });
  const stop = new AbortController();
  const unobserve = first.inspector.observe({ stepped: () => queueMicrotask(() => stop.abort()), stored: () => {} });
  await expect(during(first.listBuckets({ signal: stop.signal }))).rejects.toMatchObject({ name: "AbortError" });
  unobserve();
  await during(first.close());
  await expect(first.listBuckets()).rejects.toMatchObject({ name: "NotReadyError" });
});

test("the options are read during the call, so the caller may reuse their object", async () => {
  const { first, during, put } = await clusterOf(1);
  await put(["$own/1"]);
  const options = { reserved: true };
  const names = namesOf(first, options);
  options.reserved = false;
  expect(await during(names)).toEqual(["$own"]);
});

test("timeoutMs ends a call that waits for members", async () => {
  const { cluster, first, during } = await clusterOf(3);
  expect(await during(first.listBuckets({ timeoutMs: 5_000 }))).toEqual([]);
  for (const other of [2, 3]) cluster.hub.cut(nodeId(1), nodeId(other));
  await expect(during(first.listBuckets({ timeoutMs: 100 }))).rejects.toMatchObject({ name: "TimedOutError" });
});

describe("a guest", () => {
  test("lists only the buckets in which it may read a value", async () => {
    const { ada, member } = await guestRoom({ read: ["class/", "empty/", "one/key", "answers/{self}/"] });
    for (const key of ["class/1", "one/key", "answers/bob/1", "secret/1"]) await member.put(key, ONE);
    expect(await namesOf(ada, { reserved: true })).toEqual(["class", "one"]);
    await member.put(`answers/${ada.status.person}/1`, ONE);
    expect(await namesOf(ada)).toEqual(["answers", "class", "one"]);
  });

  test("whose role has no wildcard left to resolve gets a complete list, and no warning", async () => {
    const { ada, member, warn } = await guestRoom({ read: ["class/", "answers/{self}", "answers/*/open", "*"] });
    for (const key of ["class/1", `answers/${ada.status.person}`]) await member.put(key, ONE);
    const listing = await ada.listBuckets();
    expect([listing, listing.complete]).toEqual([[{ name: "answers" }, { name: "class" }], true]);
    expect(warn).not.toHaveBeenCalled();
  });

  test("that may read everything finds the buckets without being throttled, and is told of the limit", async () => {
    const { ada, member, cluster, warn } = await guestRoom({ read: ["/"] });
    const found = [" ", "*", "Z", "a", "ab", "~", "édité", "über"];
    for (const name of [...found, "$own", "żaba"]) for (const key of "12") await member.put(`${name}/${key}`, ONE);
    await member.setBucket("édité", { r: 1 });
    await cluster.pass(20_000);
    await ada.bucket("über").get("1");
    const limited: unknown[] = [];
    member.on("trace", ({ note }) => void (note.what === "peer-limited" && limited.push(note)));
    for (let round = 0; round < 3; round++) {
      const listing = await ada.listBuckets({ reserved: true });
      expect([listing.map(({ name }) => name), listing.complete]).toEqual([found, false]);
    }
    expect(limited).toEqual([]);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('has the wildcard pattern "/"')]]);
  });

  test("with other wildcards gets the buckets that it can find, as a partial list", async () => {
    const { ada, member, cluster } = await guestRoom({ read: ["*/open/", "answers/*/{self}", "class/"] });
    for (const key of ["class/1", "configured/open/1", "closed/1", "unknown/open/1"]) await member.put(key, ONE);
    for (const name of ["configured", "closed"]) await member.setBucket(name, { r: 1 });
    await cluster.pass(20_000);
    const listing = await ada.listBuckets();
    expect([listing, listing.complete]).toEqual([[{ name: "class" }, { name: "configured" }], false]);
  });

  test("that is offline gets the buckets of its cache and outbox, and none once it is revoked", async () => {
    const { ada, member, disconnect, reconnect } = await guestRoom({ write: ["cached/", "queued/", "emptied/"] });
    for (const name of ["cached", "emptied"]) await ada.bucket(name).put("a", 1);
    await disconnect();
    await ada.bucket("queued").put("a", 1);
    await ada.bucket("emptied").delete("a");
    await expect(ada.listBuckets()).rejects.toMatchObject({ code: "incomplete-list" });
    expect(await namesOf(ada, { offline: "keep" })).toEqual(["cached", "queued"]);
    await member.revoke({ person: ada.status.person! });
    await reconnect();
    await expect(ada.listBuckets({ offline: "keep" })).rejects.toMatchObject(denied("revoked"));
  });
});
