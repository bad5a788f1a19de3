/** Quotas as guests and operators see them. The scenarios `quota-*.txt` cover faults and several holders. */

import { expect, test } from "vitest";
import type { Store } from "../../api.ts";
import { add, counter, excluding, including, record, setOf } from "../../../crdt.ts";
import { keysOf } from "../../files/testing/file-world.ts";
import { files } from "../../../files.ts";
import { newSealKey } from "./secret.ts";
import { denied, guestRoom, notes, subscribed } from "../buckets/testing/guest-room.ts";

const limited = (storedBytes: number) => ({
  write: ["notes/", "photos/"],
  limits: { storedBytes, bytesPerSecond: 2 ** 24 },
});
const text = (length: number) => "x".repeat(length);
const blob = (size: number) => new Blob([new Uint8Array(size)]);
const usedBy = async (member: Store, guest: Store) => (await member.usage({ person: guest.status.person! })).bytes;

test("a guest sees its usage, is refused at the limit, and can write again at once after a delete", async () => {
  const { cluster, member, ada } = await guestRoom(limited(5_000));
  await notes(ada).put("a", text(4_000));
  await expect(notes(ada).put("b", text(4_000))).rejects.toMatchObject(denied("quota", { target: "notes/b" }));
  await cluster.pass(1_000);
  expect(ada.status.guest!.storage).toEqual({ usedBytes: await usedBy(member, ada), limitBytes: 5_000 });
  await notes(ada).delete("a");
  await notes(ada).put("b", text(4_000));
  await expect(ada.usage()).rejects.toMatchObject(denied("members-only"));
});

test("a role cannot have both a quota and the right to write to tables", async () => {
  const { member } = await guestRoom();
  await expect(member.setRole("both", { ...limited(1), tables: { write: ["orders"] } })).rejects.toThrow(/storedBytes/);
});

test("an offline write that does not fit stays in refusedWrites, and can be retried", async () => {
  const { cluster, member, ada, disconnect, reconnect, setRole } = await guestRoom(limited(1_000));
  const refused = subscribed(ada.refusedWrites);
  await disconnect();
  await notes(ada).put("a", text(2_000));
  await reconnect();
  expect(refused.current).toMatchObject([{ key: "notes/a", error: denied("quota") }]);
  await setRole(limited(5_000));
  await refused.current[0]!.retry();
  await cluster.pass(3_000);
  expect((await notes(member).get("a")).value).toBe(text(2_000));
});

test("a file that cannot fit stores nothing, and one that fits can be deleted beyond the limit", async () => {
  const { cluster, member, ada, setRole } = await guestRoom(limited(300_000));
  const photos = files(ada, "photos");
  await expect(photos.put("big", blob(400_000))).rejects.toMatchObject(denied("quota"));
  await cluster.pass(3_000);
  expect(await usedBy(member, ada)).toBe(0);
  await photos.put("small", blob(200_000));
  await setRole(limited(1));
  await photos.delete("small");
  expect(await photos.collect({ retainMs: 0 })).toMatchObject({ bytes: 200_000 });
  expect(await usedBy(member, ada)).toBeLessThan(5_000);
});

test.each(["online", "offline"])("a sealed file that is refused halfway leaves no chunks: %s", async (when) => {
  const { cluster, member, ada, disconnect, reconnect, setRole } = await guestRoom(limited(300_000));
  const seal = newSealKey();
  const [photos, refused] = [files(ada, "photos", { seal }), subscribed(ada.refusedWrites)];
  const chunks = async () => (await member.reclaim({ person: ada.status.person!, dryRun: true })).keys;
  if (when === "offline") await disconnect();
  const putting = photos.put("big", blob(400_000));
  await (when === "offline" ? putting : expect(putting).rejects.toMatchObject(denied("quota")));
  await reconnect();
  expect([await chunks(), refused.current.length]).toEqual([0, Number(when === "offline")]);
  if (when === "online") return;
  await setRole(limited(500_000));
  await refused.current[0]!.retry();
  await cluster.pass(10_000);
  expect((await files(member, "photos", { seal }).get("big"))?.size).toBe(400_000);
});

test("a light client lists the largest persons, and reclaims only one person's versions below a prefix", async () => {
  const { cluster, member, ada, issue } = await guestRoom(limited(1e6), 2);
  const bob = await cluster.add({ grant: await issue({ user: "bob" }) });
  const operator = await cluster.add({ light: true });
  await Promise.all([ada, bob].map((guest, i) => guest.put("notes/shared", Uint8Array.of(i))));
  for (const name of ["old/a", "new/a"]) await files(bob, "photos").put(name, blob(100_000));
  expect(await operator.usage()).toMatchObject({
    complete: true,
    persons: [
      { person: bob.status.person, buckets: [{ name: "photos" }, { name: "notes" }] },
      { person: ada.status.person },
    ],
  });
  const old = { user: "bob", prefix: "photos/files/old/" };
  const planned = await operator.reclaim({ ...old, dryRun: true });
  expect(planned.bytes).toBeGreaterThan(100_000);
  expect(await operator.reclaim(old)).toEqual(planned);
  for (const part of ["files/", "uploads/", "$chunks/"])
    expect(new Set((await keysOf(member, part)).map((key) => key.split("/")[1]))).toEqual(new Set(["new"]));
  await operator.reclaim({ user: "bob" });
  expect((await member.get("notes/shared")).values).toEqual([Uint8Array.of(0)]);
  expect((await member.usage({ user: "bob" })).bytes).toBeLessThan(5_000);
  await expect(operator.reclaim({ user: "bob", prefix: undefined as never })).rejects.toThrow(/prefix/);
});

test("reclaim spares every kind of value that holds the changes of others, by default", async () => {
  const { member, ada } = await guestRoom(limited(1e6));
  const sealed = { ...counter(), seal: newSealKey() };
  const change = async (store: Store, key: string) => {
    await store.bucket("notes", counter()).update(`${key}/likes`, add(1));
    await store.bucket("notes", setOf<number>()).update(`${key}/tags`, including(1));
    await store.bucket("notes", record<{ n: number }>()).update(`${key}/card`, (card) => ({ n: (card?.n ?? 0) + 1 }));
    await notes(store).update(`${key}/plain`, () => "text");
  };
  await change(member, "shared");
  for (const key of ["shared", "own"]) await change(ada, key);
  // A store writes no plaintext to a bucket once it has sealed it.
  await member.bucket("notes", sealed).update("shared/sealed", add(1));
  for (const key of ["shared", "own"]) await ada.bucket("notes", sealed).update(`${key}/sealed`, add(1));
  const person = ada.status.person!;
  expect(await member.reclaim({ person })).toMatchObject({ keys: 5, spared: 5, kept: 5 });
  expect((await member.bucket("notes", counter()).get("shared/likes")).value?.total).toBe(2);
  expect(await member.reclaim({ person, shared: true })).toMatchObject({ keys: 5, spared: 0, kept: 0 });
});

test("reclaim finds an ordinary key below its prefix that is named like the record of an upload", async () => {
  const { member, ada } = await guestRoom(limited(1e6));
  await notes(ada).put(`uploads/ada/${"0".repeat(32)}`, "text");
  expect(await member.reclaim({ person: ada.status.person!, prefix: "notes/uploads/" })).toMatchObject({ keys: 1 });
});

test("at the limit, a guest can shrink a set that another wrote last, until it stores twice the limit", async () => {
  const { member, ada } = await guestRoom(limited(5_000));
  const sets = (store: Store) => store.bucket("notes", setOf<string>());
  for (const key of ["a", "b", "c"]) await sets(member).update(key, including("tea", text(3_000)));
  await notes(ada).put("own", text(4_700));
  await expect(sets(ada).update("a", including("jam"))).rejects.toMatchObject(denied("quota"));
  for (const key of ["a", "b"]) await sets(ada).update(key, excluding("tea"));
  await expect(sets(ada).update("c", excluding("tea"))).rejects.toMatchObject(denied("quota"));
});
