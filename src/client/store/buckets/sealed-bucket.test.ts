/** Tests sealed buckets: every call works, and neither nodes nor devices can read or undetectably change a value. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../../api.ts";
import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { including, setOf } from "../../../crdt.ts";
import { InvalidArgumentError, SealError, json, newSealKey } from "../../../index.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { READER, guestRoom, notes, subscribed } from "./testing/guest-room.ts";
import { ValueCipher } from "./value-cipher.ts";

const [seal, otherSeal] = ["a".repeat(43), newSealKey()];
const sealed = (store: Store, key = seal) => store.bucket<string>("notes", { seal: key });

async function lone(name: string) {
  const cluster = await MemoryCluster.of(1, name);
  onTestFinished(() => cluster.close());
  return { cluster, store: cluster.stores[0]!, during: cluster.clock.during.bind(cluster.clock) };
}

test("calls keep their order while the cipher loads, and lists, live values and expiry work", async () => {
  const { ada, member, cluster } = await guestRoom();
  const [bucket, list, value] = [sealed(ada), subscribed(sealed(member).live()), subscribed(sealed(member).live("é"))];
  const results = await Promise.all([
    bucket.create("é", "initial"),
    bucket.put("é", "tea", { expiresMs: 5_000 }),
    bucket.update("é", (old) => `${old}!`),
    bucket.get("é"),
  ]);
  expect(results[3]).toMatchObject({ values: ["tea!"], author: ada.status.person });
  await bucket.put("b", "gone");
  await bucket.delete("b");
  await cluster.pass(500);
  expect([await bucket.list(), list.current, value.current]).toMatchObject([
    [{ value: "tea!" }],
    [{ value: "tea!" }],
    "tea!",
  ]);
  await cluster.pass(6_000);
  expect([list.current, (await bucket.get("é")).value]).toEqual([[], undefined]);
});

test("offline writes survive a reload, equal creates count once, and a refused write can be decoded", async () => {
  const { ada, member, cluster, setRole, disconnect, reconnect } = await guestRoom();
  await disconnect();
  for (const store of [member, ada]) await sealed(store).create("a", "initial");
  await sealed(ada).put("b", "mine");
  const again = await cluster.restart(1);
  expect(await sealed(again).get("b")).toMatchObject({ value: "mine", local: true });
  await setRole({ ...READER, write: ["notes/a"] });
  await reconnect();
  expect(await sealed(member).get("a")).toMatchObject({ values: ["initial"], siblings: [{}, {}] });
  const refused = again.refusedWrites.current[0]!;
  expect([refused.value, await refused.decode({ seal })]).toEqual([undefined, "mine"]);
});

test("a foreign, moved or unsealed value fails every call by name, and stays unchanged", async () => {
  const { member } = await guestRoom();
  await sealed(member).put("source", "tea");
  await member.put("notes/altered", (await member.get("notes/source")).values[0]!);
  await sealed(member, otherSeal).put("wrong-key", "tea");
  await member.put("notes/unsealed", utf8Encode('"tea"'));
  for (const key of ["wrong-key", "altered", "unsealed"]) {
    const error = { name: "SealError", reason: key, key: `notes/${key}` };
    const { siblings } = await member.get(error.key);
    for (const options of [
      {},
      { codec: json<string>() },
      { codec: json<string>(), policy: "last-write-wins" } as const,
    ]) {
      const bucket = member.bucket<string>("notes", { ...options, seal });
      const calls = [
        () => bucket.get(key),
        () => bucket.put(key, "new"),
        () => bucket.delete(key),
        () => bucket.create(key, "new"),
        () => bucket.update(key, () => "new"),
        () => bucket.list({ prefix: key }),
        () => bucket.watch(key)[Symbol.asyncIterator]().next(),
      ];
      for (const call of calls) await expect(call()).rejects.toMatchObject(error);
      expect(subscribed(bucket.live(key)).error).toMatchObject(error);
    }
    expect((await member.get(error.key)).siblings).toEqual(siblings);
    await notes(member).delete(key);
    await sealed(member).put(key, "new");
  }
});

test("under last-write-wins, a write replaces what it can unseal, but not a concurrent foreign one", async () => {
  const { member, ada } = await guestRoom();
  const open = (store: Store, key: string) => store.bucket<string>("notes", { seal: key, policy: "last-write-wins" });
  for (const store of [member, ada, member]) await open(store, seal).put("a", "tea");
  expect((await member.get("notes/a")).values).toHaveLength(1);
  // The change sees this value only after its read, so the foreign value arrives between the read and the write.
  await open(member, seal).put("b", "tea");
  await open(ada, seal).update("b", (old) => (old && void member.put("notes/b", utf8Encode("unsealed")), "mine"));
  expect((await member.get("notes/b")).values).toHaveLength(2);
});

test("with the wrong key, a list of guests' values is an error rather than empty", async () => {
  const { ada, member } = await guestRoom();
  await sealed(ada, otherSeal).put("a", "tea");
  const live = subscribed(sealed(member).live());
  await expect(sealed(member).list()).rejects.toThrow(SealError);
  expect(live.error).toBeInstanceOf(SealError);
  await sealed(member).put("b", "milk");
  expect([live.error, live.unreadable?.length, (await sealed(member).list()).length]).toEqual([undefined, 1, 1]);
});

test("the plaintext reaches neither the node nor the device", async () => {
  const { cluster, store, during } = await lone("test");
  const steps: unknown[] = [];
  store.inspector.observe({ stepped: (...step) => void steps.push(step), stored: (...step) => void steps.push(step) });
  await during(sealed(store).put("a", "confidential"));
  await during(store.bucket("open").put("b", "public"));
  await cluster.clock.pass(1_000);
  for (const data of [steps, [...cluster.devices.get(1)!.values]]) {
    const text = JSON.stringify(data, (_, part: unknown) =>
      part instanceof Uint8Array ? new TextDecoder().decode(part) : part,
    );
    expect([text.includes("public"), text.includes("confidential")]).toEqual([true, false]);
  }
});

test("every part of an operation id that depends on the plaintext also depends on the key", async () => {
  const partsUnder = async (key: string) => {
    const { store, during } = await lone("test");
    const tags = store.bucket("notes", { ...setOf<string>(), seal: key });
    await during(sealed(store, key).create("a", "tea"));
    await during(tags.update("b", including("tea"), { operation: "ab".repeat(16) }));
    const idOf = async (name: string) => (await during(store.get(name))).siblings[0]!.operation;
    return [await idOf("notes/a"), (await idOf("notes/b")).slice(20, 26)];
  };
  const parts = await partsUnder(seal);
  expect(await partsUnder(seal)).toEqual(parts);
  expect((await partsUnder("b".repeat(43))).filter((part) => parts.includes(part))).toEqual([]);
});

test("an archive restores without the key, and opens under other names with sealedAs", async () => {
  const { store, during } = await lone("old");
  await during(sealed(store).put("a", "tea"));
  const chunks: Uint8Array[] = [];
  const collect = async () => {
    for await (const chunk of store.export()) chunks.push(chunk);
  };
  await during(collect());
  const archive = async function* () {
    yield* chunks;
  };
  await during(sealed(store).delete("a"));
  await during(store.restore(archive));
  expect((await during(sealed(store).get("a"))).value).toBe("tea");

  const next = await lone("new");
  await next.during(next.store.restore(archive, { bucket: "notes", into: "copy" }));
  const read = (sealedAs: object) => next.during(next.store.bucket("copy", { seal, sealedAs }).get("a"));
  for (const names of [{ cluster: "old" }, { bucket: "notes" }]) await expect(read(names)).rejects.toThrow(SealError);
  expect((await read({ cluster: "old", bucket: "notes" })).value).toBe("tea");
});

test("a missing, malformed or misnamed key is rejected without being quoted", async () => {
  const { store } = await lone("test");
  for (const options of [
    { seal: undefined },
    { seal: null },
    { seal: "hunter2" },
    { sealKey: seal },
    { encrypt: seal },
    { sealedAs: {} },
  ])
    expect(() => store.bucket("notes", options as object)).toThrow(InvalidArgumentError);
  expect(() => sealed(store, "hunter2")).not.toThrow("hunter2");
});

test("the stored format is stable, and every changed byte or truncation is detected", () => {
  const cipher = new ValueCipher(seal, "test");
  const bytes = cipher.seal("notes/a", utf8Encode("tea"));
  // Computed independently, with Python's hmac module and libsodium.
  expect(toHex(bytes)).toBe(
    "ff54530140f5d02dfc3168c615bb461be943c3ecd18e54e0735c771b43ab2ad1776267c1db443e1ed5038f708e6645c8bded5f",
  );
  for (const at of bytes.keys()) {
    expect(() =>
      cipher.open(
        "notes/a",
        bytes.map((byte, i) => (i === at ? byte ^ 1 : byte)),
      ),
    ).toThrow(SealError);
    expect(() => cipher.open("notes/a", bytes.subarray(0, at))).toThrow(SealError);
  }
  expect(cipher.open("notes/a", cipher.seal("notes/a", new Uint8Array()))).toHaveLength(0);
});

test("a store that has sealed a bucket refuses to write plaintext into it, but still deletes", async () => {
  const { member } = await guestRoom();
  await sealed(member).put("a", "secret");
  const refused = { name: "SealError", reason: "unsealed" };
  await expect(notes(member).put("b", "secret")).rejects.toMatchObject(refused);
  await expect(notes(member).update("b", () => "secret")).rejects.toMatchObject(refused);
  await expect(notes(member).create("b", "secret")).rejects.toMatchObject(refused);
  await expect(notes(member).putMany([["b", "secret"]])).rejects.toMatchObject(refused);
  await notes(member).delete("a");
  expect(await sealed(member).list()).toEqual([]);
});
