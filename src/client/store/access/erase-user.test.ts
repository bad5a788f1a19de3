/** What `eraseUser` and `reclaim` delete and keep. `e2e/node/erasure.test.ts` searches the disks of real servers. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../../api.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import { SET_ASIDE_KEYS, SET_ASIDE_VALUES } from "../../../core/extensions/forgetting/set-aside.ts";
import { files } from "../../../files.ts";
import { keysOf } from "../../files/testing/file-world.ts";
import { testCluster } from "../../../testing.ts";
import { denied, guestRoom, notes } from "../buckets/testing/guest-room.ts";
import { newSealKey } from "./secret.ts";

const ROLE = {
  read: ["notes/mails/for/{self}/"],
  write: ["notes/", "notes/{scope}/{self}/", "photos/"],
  documents: { write: ["/", "{self}/"] },
  tables: { write: ["carts/{self}", "books"] },
};

async function world(size = 1) {
  const room = await guestRoom(ROLE, size);
  const open = async (user: string) => room.cluster.add({ grant: await room.issue({ user }) });
  const [ada, bob] = [await open("ada"), await open("bob")];
  const write = async (key: string, ...writers: Store[]): Promise<void> => {
    for (const [i, writer] of writers.entries()) await notes(writer).update(key, () => `${key} ${i}`);
  };
  const left = async () => (await notes(room.member).list()).map(({ key }) => key);
  return { ...room, ada, bob, self: ada.status.person!, write, left };
}

test("an erasure deletes the user's own keys, lists the shared ones, and matches its preview", async () => {
  const { member, ada, bob, self, write, left } = await world();
  await member.addScopes("ada", ["flat"]);
  await write("alone", ada, ada);
  await write("bobs", bob);
  await write("invoice", ada);
  await write("issue", bob, ada);
  await write(`old/${self}/confirmed`, ada, member);
  await write(`old/${self}/letter`, bob);
  await write("order", ada, member);
  expect(await member.reclaim({ user: "ada", dryRun: true })).toMatchObject({ keys: 2, spared: 1, kept: 4 });
  const options = { user: "ada", keep: ["notes/invoice"] };
  const preview = await member.eraseUser({ ...options, dryRun: true });
  expect(preview).toEqual({
    deleted: ["notes/alone", `notes/old/${self}/confirmed`],
    kept: ["notes/invoice", "notes/issue", `notes/old/${self}/letter`, "notes/order"],
    scopes: ["flat"],
    complete: true,
  });
  expect(await member.eraseUser(options)).toEqual(preview);
  const again = await member.eraseUser({ ...options, owns: (_, value) => value === "order 1" });
  expect(again).toMatchObject({ deleted: ["notes/order"], scopes: [], complete: true });
  expect(await left()).toEqual(["bobs", "invoice", "issue", `old/${self}/letter`]);
  expect(member.status.tables).toBeUndefined();
});

test("what the server wrote for the user goes too, and `owns` learns the user's person", async () => {
  const { member, bob, self, write, left } = await world();
  await write(`mails/for/${self}/receipt`, member);
  await write(`mails/for/${self}/letter`, bob);
  await write(`score-${self}`, member);
  await member.eraseUser({ user: "ada", owns: (name, _, person) => name === `notes/score-${person}` });
  expect(await left()).toEqual([`mails/for/${self}/letter`]);
});

test.each([{}, { seal: newSealKey() }])("a file goes or stays with all its parts (%#)", async (options) => {
  const { member, ada, bob } = await world();
  const photos = (store: Store) => files(store, "photos", options);
  await photos(bob).put("logo", new Blob(["first"]));
  for (const name of ["logo", "own"]) await photos(ada).put(name, new Blob([name]));
  const report = await member.eraseUser({ user: "ada" });
  expect(report).toMatchObject({ deleted: ["photos/files/own"], kept: ["photos/files/logo"] });
  expect(await (await photos(member).get("logo"))?.text()).toBe("logo");
  for (const part of ["uploads/own", "$chunks/own"]) expect(await keysOf(member, part)).toEqual([]);
});

test("a document goes only if it is under {self} and no other guest has written a piece", async () => {
  const { member, ada, bob, self } = await world();
  const [diary, joint, team] = [`${self}/diary`, `${self}/joint`, "team"].map((name) => `$yjs/"${name}"/`);
  for (const name of [diary, joint, team]) await ada.put(`${name}a`, Uint8Array.of(0, 0));
  await bob.put(`${joint}b`, Uint8Array.of(0, 0));
  expect(await member.reclaim({ user: "ada", prefix: "$yjs/" })).toMatchObject({ keys: 0, spared: 3 });
  expect(await member.eraseUser({ user: "ada" })).toMatchObject({ deleted: [diary], kept: [joint, team] });
});

test("items and values that were set aside go by their names, and the others are reported", async () => {
  const { cluster, member, ada, bob, self } = await world();
  for (const name of ["accounts", "books"]) await member.setTable(name, { partition: "id" });
  await member.setTable("carts", { partition: "who", sort: "n" });
  for (const guest of [ada, bob]) await guest.table("carts").put({ who: guest.status.person, n: 1 });
  await member.table("accounts").put({ id: "ada" });
  for (const [id, key] of [`notes/a/${self}/b`, "notes/c"].entries())
    for (const prefix of [SET_ASIDE_KEYS, SET_ASIDE_VALUES]) await member.put(prefix + id, utf8Encode(key));
  const operator = await cluster.add({ light: true });
  expect(await operator.eraseUser({ user: "ada", owns: (name) => name === "table:accounts/ada" })).toMatchObject({
    deleted: [`${SET_ASIDE_KEYS}0`, `${SET_ASIDE_VALUES}0`, "table:accounts/ada", `table:carts/${self}/1`],
    kept: [`${SET_ASIDE_VALUES}1`, "table:books"],
  });
  expect((await member.table("carts").scan()).items).toEqual([{ who: bob.status.person, n: 1 }]);
});

test("a device that was offline cannot deliver its writes, and its user gets no grant or scope again", async () => {
  const { member, ada, disconnect, reconnect, issue, left } = await world(3);
  await disconnect();
  await notes(ada).put("late", "x");
  expect(await member.eraseUser({ user: "ada" })).toMatchObject({ complete: true });
  await member.endSessions("ada");
  await reconnect();
  expect([await left(), ada.status.guest?.access]).toEqual([[], "expired"]);
  await expect(issue({ user: "ada" })).rejects.toMatchObject(denied("revoked"));
  await expect(member.addScopes("ada", ["flat"])).rejects.toMatchObject(denied("revoked"));
});

test("an erased user is told that the account is deleted, and not to sign in again", async () => {
  const { cluster, member, ada, bob } = await world();
  await member.eraseUser({ user: "ada" });
  await member.endSessions("bob");
  await cluster.pass(1_000);
  expect(ada.status).toMatchObject({ signedOut: true, reason: "Closed: the account has been deleted." });
  await expect(notes(ada).put("a", "x")).rejects.toMatchObject({ userMessage: "Your account has been deleted." });
  expect(bob.status.reason).toContain("sign in again");
});

test("writes that are in flight during an erasure do not stay", async () => {
  const { cluster, member, ada, left } = await world(3);
  await notes(ada).put("first", "x");
  const keepWriting = async (): Promise<void> => {
    for (let i = 0; i < 100; i++) await notes(ada).put(`k${i}`, "x");
  };
  const writing = keepWriting().catch((error: unknown) => error);
  expect(await member.eraseUser({ user: "ada" })).toMatchObject({ complete: true });
  await cluster.pass(10_000);
  expect(await writing).toMatchObject(denied("expired"));
  expect(await left()).toEqual([]);
});

test("an erasure is not complete while one of three members is away", async () => {
  const { cluster, member } = await world(3);
  cluster.cut([0, 1], [2, 3, 4, 5]);
  await cluster.pass(10_000);
  expect(await member.eraseUser({ user: "ada" })).toMatchObject({ complete: false });
});

test.each([{}, { bucket: "notes", into: "copy" }])(
  "a restore keeps apart own and shared values: %o",
  async (options) => {
    const { member, ada, bob, self, write } = await world();
    await write("issue", bob, ada);
    await write("order", member, ada);
    await write("own", ada);
    await write(`x/${self}/confirmed`, ada, member);
    await write(`x/${self}/joint`, bob, ada);
    await write(`x/${self}/letter`, bob, member);
    const other = await testCluster(1, { w: 1 });
    onTestFinished(() => other.close());
    const [store, bucket] = [other.stores[0]!, options.into ?? "notes"];
    const chunks: Uint8Array<ArrayBuffer>[] = [];
    for await (const chunk of member.export()) chunks.push(chunk.slice());
    await store.restore(new Blob(chunks), options);
    await store.setRole("private", { write: [`${bucket}/x/{self}/`] });
    expect(await store.eraseUser({ user: "ada" })).toMatchObject({
      deleted: ["own", `x/${self}/confirmed`].map((key) => `${bucket}/${key}`),
      kept: ["issue", "order", `x/${self}/joint`, `x/${self}/letter`].map((key) => `${bucket}/${key}`),
    });
  },
);

test("a guest, a missing user, a misspelled option and an asynchronous `owns` delete nothing", async () => {
  const { member, ada, bob, write, left } = await world();
  await write("bobs", bob);
  await expect(ada.eraseUser({ user: "bob" })).rejects.toMatchObject(denied("members-only"));
  for (const given of [{}, { user: "bob", dryrun: true }, { user: "ada", owns: () => Promise.resolve(false) }])
    await expect(member.eraseUser(given as never)).rejects.toMatchObject({ name: "InvalidArgumentError" });
  expect(await left()).toEqual(["bobs"]);
});
