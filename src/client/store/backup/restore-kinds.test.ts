/** Restores and rewinds of documents, counters, sets, records and files. */

import { expect, onTestFinished, test } from "vitest";
import * as Y from "yjs";
import type { Store } from "../../api.ts";
import { opened, storedKeys, storedText, twoMembers, type } from "../../bindings/yjs/testing/editors.ts";
import { add, counter, excluding, including, record, setOf } from "../../../crdt.ts";
import { files } from "../../../files.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { type TabringProvider, deleteDocument } from "../../../yjs.ts";
import { archiveOf } from "./testing/archives.ts";

const wipe = ({ doc }: TabringProvider) => doc.getText().delete(0, doc.getText().length);

async function edit(store: Store, change: (provider: TabringProvider) => void, name = "notes"): Promise<void> {
  const provider = await opened(store, new Y.Doc(), name);
  change(provider);
  provider.destroy();
  await provider.flush();
}

test('"replace" brings back a wiped text, once, and leaves an unchanged document alone', async () => {
  const { a, b } = await twoMembers();
  await edit(a, (provider) => type(provider, "minutes"));
  await edit(a, (provider) => type(provider, "same"), "other");
  const archive = await archiveOf(a);
  const other = await opened(b, new Y.Doc(), "other");
  for (const round of [1, 2]) {
    await edit(b, wipe);
    expect(await a.restore(archive, { existing: "replace" })).toMatchObject({ keys: 2, written: 1, unchanged: 1 });
    expect(await storedText(b)).toBe("minutes");
    expect(await a.restore(archive, { existing: "replace" })).toMatchObject({ written: 0, unchanged: 2 });
    expect((await storedKeys(a)).filter((key) => key.endsWith(`@${round}`))).toHaveLength(3);
  }
  type(other, "!");
  await other.flush();
  expect([await storedText(a, "other"), (await storedKeys(a)).length]).toEqual(["same!", 5]);
});

test("a provider that wrote the archived text and is still open is stopped, and cannot undo the restore", async () => {
  const { cluster, a, b } = await twoMembers();
  const ada = await opened(b);
  type(ada, "x".repeat(300_000));
  await ada.flush();
  const archive = await archiveOf(a);
  wipe(ada);
  await ada.flush();
  await a.restore(archive, { existing: "replace" });
  await cluster.pass(10_000);
  await expect(ada.flush()).rejects.toMatchObject({ code: "document-deleted" });
  expect(await storedText(a)).toHaveLength(300_000);
});

test('without "replace", a changed document is reported, and a deleted one comes back', async () => {
  const { a } = await twoMembers();
  await edit(a, (provider) => type(provider, "minutes"));
  const archive = await archiveOf(a);
  await edit(a, wipe);
  const skipped = (reason: string) => [{ key: expect.stringContaining('$yjs/"notes"/') as unknown, reason }];
  expect(await a.restore(archive)).toMatchObject({ unchanged: 0, kept: 1, skipped: skipped("changed") });
  await deleteDocument(a, "notes");
  expect(await a.restore(archive, { deleted: "keep" })).toMatchObject({ written: 0, skipped: skipped("deleted") });
  expect(await a.restore(archive)).toMatchObject({ broughtBack: 1 });
  expect(await storedText(a)).toBe("minutes");
  await deleteDocument(a, "notes");
  await edit(a, (provider) => type(provider, "another"));
  expect(await a.restore(archive)).toMatchObject({ written: 0, skipped: skipped("changed") });
  expect(await storedText(a)).toBe("another");
});

test("the archive of a later generation does not hide another cluster's document", async () => {
  const [{ a }, { a: other }] = [await twoMembers(), await twoMembers()];
  await deleteDocument(a, "notes");
  await edit(a, (provider) => type(provider, "archived"));
  await edit(other, (provider) => type(provider, "own"));
  const archive = await archiveOf(a);
  expect(await other.restore(archive)).toMatchObject({ written: 0 });
  expect(await storedText(other)).toBe("own");
  await other.restore(archive, { existing: "replace" });
  expect(await storedText(other)).toBe("archived");
});

test("a rewind of a document stops its open providers, whose edits would depend on what it removed", async () => {
  const cluster = await MemoryCluster.of(2, "test", {}, { history: { $yjs: { keepMs: 3_600_000 } } });
  onTestFinished(() => cluster.close());
  const [store, { clock }] = [cluster.stores[0]!, cluster];
  await clock.during(edit(store, (provider) => type(provider, "minutes")));
  await clock.pass(1_000);
  const then = clock.wall();
  await clock.pass(1_000);
  const ada = await clock.during(opened(store));
  wipe(ada);
  type(ada, "oops");
  await clock.during(ada.flush());
  await clock.during(store.rewind("$yjs", then));
  await clock.pass(1_000);
  await expect(clock.during(ada.flush())).rejects.toMatchObject({ code: "document-deleted" });
  expect(await clock.during(storedText(store))).toBe("minutes");
  expect(await clock.during(store.rewind("$yjs", then))).toMatchObject({ written: 0 });
});

test('"replace" resets counters, sets, records and files, also on a device that has cached them', async () => {
  const { cluster, a } = await twoMembers();
  const phone = await cluster.add({ light: true, cache: true });
  const [votes, tags] = [phone.bucket("votes", counter()), phone.bucket("tags", setOf<string>())];
  const [cards, photos] = [phone.bucket("cards", record<Record<string, string>>()), files(phone, "photos")];
  const shown = async () => [
    (await votes.get("k")).value?.total,
    [...(await tags.get("k")).value!],
    (await cards.get("k")).value,
    await (await photos.get("k"))?.text(),
  ];
  const write = async (word: string) => {
    await votes.update("k", add(1));
    await tags.update("k", excluding("old"));
    await tags.update("k", including(word));
    await cards.put("k", { title: word, [word]: "yes" });
    await photos.put("k", new Blob([word]));
  };
  await write("old");
  const archive = await archiveOf(a);
  await write("new");
  await photos.collect({ retainMs: 0 });
  await a.restore(archive, { existing: "replace" });
  await cluster.pass(1_000);
  await photos.collect({ retainMs: 0 });
  expect(await shown()).toEqual([1, ["old"], { title: "old", old: "yes" }, "old"]);
  await write("new");
  expect(await shown()).toEqual([2, ["new"], { title: "new", new: "yes" }, "new"]);
});
