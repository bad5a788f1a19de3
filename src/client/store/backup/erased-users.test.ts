/** A restore or a rewind brings back nothing of the users who have been erased since. */

import { randomBytes } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import * as Y from "yjs";
import type { Role, Store } from "../../api.ts";
import { files } from "../../../files.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { TabringProvider } from "../../../yjs.ts";
import { Credentials } from "../access/credentials.ts";
import { Guest } from "../access/guest.ts";
import { MemoryKeyring } from "../access/keyring.ts";
import { archiveOf } from "./testing/archives.ts";

const DAY_MS = 86_400_000;
const USER: Role = {
  write: ["notes/{self}/", "notes/shared/", "photos/*/{self}/"],
  tables: { write: ["orders/{self}"] },
  documents: { write: ["{self}"] },
};

async function emptyCluster(id: string) {
  const cluster = await MemoryCluster.of(1, id, { r: 1, w: 1 }, { history: { notes: { keepMs: DAY_MS } } });
  onTestFinished(() => cluster.close());
  const server: Store = cluster.stores[0]!;
  const run = <Result>(call: Promise<Result>) => cluster.clock.during(call);
  const notes = async (name = "notes") => (await run(server.bucket<string>(name).list())).map(({ value }) => value);
  return { cluster, server, run, notes: async (name?: string) => (await notes(name)).toSorted() };
}

/** Ada has a private note, one from the server, one of her own in a shared place, and one that Bob wrote first. */
async function withUsers() {
  const made = await emptyCluster("test");
  const { cluster, server, run } = made;
  await run(server.setRole("user", USER));
  const signIn = async (user: string): Promise<Store> => {
    const grant = () => server.grant({ role: "user", expiresMs: DAY_MS, user });
    const random = (bytes: number) => new Uint8Array(randomBytes(bytes));
    const credentials = await run(Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random }));
    const page = await cluster.start(cluster.stores.length + 1, true, new Guest(credentials));
    await cluster.clock.pass(5_000);
    return page;
  };
  const [ada, bob] = [await signIn("ada"), await signIn("bob")];
  const person = ada.status.person!;
  await run(ada.bucket("notes").put(`${person}/diary`, "Ada's diary"));
  await run(server.bucket("notes").put(`${person}/welcome`, "for Ada"));
  await run(ada.bucket("notes").put("shared/own", "Ada's post"));
  await run(bob.bucket("notes").put(`${bob.status.person}/diary`, "Bob's diary"));
  await run(bob.bucket<string>("notes").put("shared/both", "by Bob"));
  await run(ada.bucket<string>("notes").update("shared/both", () => "by both"));
  await cluster.clock.pass(1_000);
  const deleteNotes = async () => {
    for (const { key } of await run(server.bucket("notes").list())) await run(server.bucket("notes").delete(key));
  };
  return { ...made, ada, bob, person, deleteNotes };
}

test.each([{}, { existing: "replace" }] as const)(
  "a restore with %o skips and counts what an erasure since the export has deleted",
  async (options) => {
    const { server, run, ada, bob, person, notes, deleteNotes } = await withUsers();
    await run(server.addScopes("ada", ["flat"]));
    await run(server.setTable("orders", { partition: "buyer" }));
    for (const page of [ada, bob]) await run(page.table("orders").put({ buyer: page.status.person! }));
    await run(files(ada, "photos", { autoCollect: false }).put(`${person}/me`, new Blob(["a photo"])));
    const provider = new TabringProvider(ada, person, new Y.Doc());
    await run(provider.whenSynced);
    provider.doc.getText().insert(0, "a draft");
    await run(provider.flush());
    provider.destroy();
    const archive = await run(archiveOf(server));
    await run(server.eraseUser({ user: "ada" }));
    await deleteNotes();
    await run(server.dropTable("orders"));

    const report = await run(server.restore(archive, options));
    expect((await run(server.eraseUser({ user: "ada", dryRun: true }))).deleted).toEqual([]);
    expect(await notes()).toEqual(["Bob's diary", "by both"]);
    expect(await run(server.scopes("ada"))).toEqual([]);
    expect(report).toMatchObject({ written: 2, skipped: [], kept: report.keptBecause.erased });
    expect(report.kept).toBeGreaterThanOrEqual(7);
    expect(report.tables).toMatchObject([{ items: 2, written: 1, kept: 1, keptBecause: { erased: 1 } }]);
  },
);

test("a restore under another name skips an erased user's keys too, unless it is told to restore them", async () => {
  const { server, run, notes } = await withUsers();
  const archive = await run(archiveOf(server, { bucket: "notes" }));
  await run(server.eraseUser({ user: "ada" }));
  const options = { bucket: "notes", into: "copy" };
  expect(await run(server.restore(archive, options))).toMatchObject({ keys: 5, kept: 3, keptBecause: { erased: 3 } });
  expect(await notes("copy")).toEqual(["Bob's diary", "by both"]);
  expect(await run(server.restore(archive, { ...options, erased: "restore" }))).toMatchObject({ written: 3, kept: 0 });
});

test("what an erasure before the export has kept is restored, also by a second run in a new cluster", async () => {
  const [{ server, run }, next] = [await withUsers(), await emptyCluster("next")];
  await run(server.eraseUser({ user: "ada", keep: ["notes/shared/"] }));
  const archive = await run(archiveOf(server));
  await next.run(next.server.restore(archive, { onNotice: () => {} }));
  await next.run(next.server.bucket("notes").delete("shared/own"));
  expect(await next.run(next.server.restore(archive))).toMatchObject({ written: 1, kept: 0 });
});

test("a rewind to before an erasure leaves the user's keys deleted, and counts them", async () => {
  const { cluster, server, run, notes, deleteNotes } = await withUsers();
  const then = cluster.clock.wall();
  await cluster.clock.pass(1_000);
  await run(server.eraseUser({ user: "ada" }));
  await deleteNotes();
  const preview = await run(server.previewRewind("notes", then));
  expect(await run(server.rewind("notes", then))).toEqual({ ...preview, written: 2 });
  expect(preview).toMatchObject({ keys: 5, broughtBack: 2, unchanged: 3, erased: 3 });
  expect(await notes()).toEqual(["Bob's diary", "by both"]);
  expect(await run(server.rewind("notes", then, { erased: "restore" }))).toMatchObject({ written: 3 });
});
