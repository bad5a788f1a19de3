/** What guests leave in archives: authors, roles, undecodable values and long keys. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../../api.ts";
import { counter } from "../../../crdt.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { testCluster } from "../../../testing.ts";
import { PUPIL, classroom, refusedAs } from "../access/testing/classroom.ts";
import { archiveOf } from "./testing/archives.ts";

const NOT_JSON = Uint8Array.of(123);
const keysOf = (count: number) => Array.from({ length: count }, (_, i) => [`k${i}`, i] as const);

async function emptyCluster(size = 1) {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  return { cluster, store: cluster.stores[0]! };
}

test("restored values keep their authors, so a guest's undecodable value still does not fail a list", async () => {
  const { cluster, teacher, issue } = await classroom(2);
  const ada = await cluster.add({ grant: await issue({ scope: ["red"] }) });
  await ada.put("teams/red/bad", NOT_JSON);
  await ada.bucket("teams").put("red/good", "tea");
  await ada.bucket("teams").create("red/initial", "first");
  const archive = await archiveOf(teacher);
  const expectAuthors = async (store: Store, bucket: string) => {
    const listing = await store.bucket(bucket).list();
    expect(listing.map(({ author }) => author)).toEqual([ada.status.person, ada.status.person]);
    expect(listing.unreadable).toMatchObject([{ key: "red/bad" }]);
  };
  await teacher.bucket("teams").delete("red/bad");
  await teacher.bucket("teams").put("red/good", "coffee");
  await teacher.restore(archive, { existing: "replace" });
  await expectAuthors(teacher, "teams");
  await (await cluster.add({ light: true })).restore(archive, { bucket: "teams", into: "copy" });
  await expectAuthors(teacher, "copy");
  const { store } = await emptyCluster();
  await store.restore(archive);
  await expectAuthors(store, "teams");
  await store.put("teams/red/initial", NOT_JSON);
  expect(await store.restore(archive, { existing: "beside" })).toMatchObject({ written: 0 });
});

test("a rewind keeps authors", async () => {
  const cluster = await MemoryCluster.of(1, "test", {}, { history: { teams: { keepMs: 60_000 } } });
  onTestFinished(() => cluster.close());
  const [store, { clock }] = [cluster.stores[0]!, cluster];
  const guests = await classroom();
  const ada = await guests.cluster.add({ grant: await guests.issue({ scope: ["red"] }) });
  await ada.bucket("teams").put("red/a", "tea");
  await clock.during(store.restore(await archiveOf(guests.teacher), { bucket: "teams" }));
  await clock.pass(Math.max(0, (await guests.teacher.bucket("teams").list())[0]!.at - clock.wall()) + 1_000);
  const then = clock.wall();
  await clock.pass(1_000);
  await clock.during(store.bucket("teams").delete("red/a"));
  await clock.during(store.rewind("teams", then));
  expect(await clock.during(store.bucket("teams").list())).toMatchObject([{ author: ada.status.person }]);
});

test.each(["member", "light client"])("a %s exports and restores roles and revocations", async (kind) => {
  const { cluster, teacher } = await classroom(2);
  await teacher.revoke({ user: "mallory" });
  await teacher.setRole("reader", { read: ["class/"] });
  const archive = await archiveOf(kind === "member" ? cluster.stores[1]! : await cluster.add({ light: true }));
  expect(await teacher.verifyArchive(archive)).toMatchObject({ format: 1, records: 0, roles: ["pupil", "reader"] });

  const fresh = await emptyCluster(2);
  const restorer = kind === "member" ? fresh.store : await fresh.cluster.add({ light: true });
  await restorer.restore(archive, { roles: false });
  await restorer.restore(archive, { bucket: "class" });
  expect(await restorer.verifyArchive(await archiveOf(restorer))).toMatchObject({ roles: [], lacksRoles: false });
  await fresh.store.setRole("reader", { read: [] });
  const outcomes = (pupil: string, reader: string) => [
    { name: "pupil", outcome: pupil },
    { name: "reader", outcome: reader },
  ];
  expect(await restorer.restore(archive)).toMatchObject({ keys: 0, roles: outcomes("written", "kept") });
  expect(await fresh.store.roles()).toMatchObject([{ role: PUPIL }, { role: { read: [] } }]);
  const revoked = fresh.store.grant({ role: "pupil", user: "mallory", expiresMs: 60_000 });
  await expect(revoked).rejects.toMatchObject(refusedAs("revoked"));
  expect((await restorer.restore(archive, { existing: "replace" })).roles).toEqual(outcomes("unchanged", "written"));
  expect(await fresh.cluster.stores[1]!.roles()).toEqual(await teacher.roles());
});

test("an export whose roles cannot be read records that @long", async () => {
  const { cluster, teacher } = await classroom();
  const light = await cluster.add({ light: true });
  cluster.cut([0], [1]);
  const archive = await archiveOf(light, { tables: false, incomplete: "tell", partTimeoutMs: 100 });
  expect(await teacher.verifyArchive(archive)).toMatchObject({ roles: [], lacksRoles: true });
  expect(await teacher.restore(archive)).toMatchObject({ roles: [] });
});

test("an undecodable value's error names its key", async () => {
  const { store } = await emptyCluster();
  await store.put("notes/bad", NOT_JSON);
  const named = { key: "notes/bad", message: expect.stringContaining('"notes/bad"') as unknown };
  const notes = store.bucket("notes");
  for (const call of [() => notes.get("bad"), () => notes.list(), () => notes.update("bad", () => 1)]) {
    await expect(call()).rejects.toThrow(SyntaxError);
    await expect(call()).rejects.toMatchObject({ ...named, code: "undecodable" });
  }
  await expect(store.bucket("notes", counter()).list()).rejects.toMatchObject({ ...named, code: "wrong-kind" });
});

test("a key that is too long for `into` is skipped and reported", async () => {
  const { store } = await emptyCluster();
  const long = "x".repeat(1_018);
  await store.bucket("notes").putMany([...keysOf(20), [long, 0]]);
  const archive = await archiveOf(store);
  expect(await store.restore(archive, { bucket: "notes", into: "notes-of-monday" })).toMatchObject({
    ...{ keys: 21, written: 20, kept: 1, keptBecause: { "too-long": 1 } },
    unfit: [{ key: `notes-of-monday/${long}`, reason: "too-long" }],
  });
  for (const into of ["$canary", "x".repeat(1_024), "\ud800"])
    await expect(store.restore(archive, { bucket: "notes", into })).rejects.toThrow(/`into`.*Nothing was restored/);
});

test("a key that cannot take another sibling does not stop the restore", async () => {
  const { store } = await emptyCluster();
  await store.bucket("notes").putMany(keysOf(20));
  const fill = async () => {
    for (let i = 0; ; i++) await store.put("copy/k1", Uint8Array.of(i));
  };
  await expect(fill()).rejects.toMatchObject({ code: "too-many-siblings" });
  const options = { bucket: "notes", into: "copy", existing: "beside" } as const;
  expect(await store.restore(await archiveOf(store), options)).toMatchObject({
    written: 19,
    unfit: [{ key: "copy/k1", reason: "too-large" }],
  });
});

test("an error in the middle of a restore says how far it got", async () => {
  const [{ store }, { store: target }] = [await emptyCluster(), await emptyCluster()];
  await store.bucket("notes").putMany(keysOf(100));
  const onProgress = ({ keys }: { keys: number }) => void (keys === 50 && target.close());
  const error = await target.restore(await archiveOf(store), { onProgress }).catch((error: unknown) => error);
  expect(error).toMatchObject({ name: "NotReadyError" });
  expect(String(error)).toMatch(/The restore is incomplete: at least [56]\d keys/);
  expect(String(error)).not.toContain("Nothing was");
});
