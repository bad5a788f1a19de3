/** `deleteDocument`, with providers that are open, disconnected, offline or guests. */

import { expect, test, vi } from "vitest";
import * as Y from "yjs";
import type { Store } from "../../api.ts";
import { toBase64 } from "../../../base/base64.ts";
import { IncompleteListError } from "../../../base/errors.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { classroom, refusedAs } from "../../store/access/testing/classroom.ts";
import { DocumentDeletedError, type OrphanedUpdates, type TabringProvider, deleteDocument } from "../../../yjs.ts";
import { PIECES } from "./pieces.ts";
import {
  captureWarnings,
  intercept,
  opened,
  storedKeys,
  storedText,
  textOf,
  twoMembers,
  type,
} from "./testing/editors.ts";

const markers = (generation: number) => [`"notes"/deleted@${generation}`, `"notes"/deleting@${generation}`];

/** Stores each text as a piece of its own. */
async function write(store: Store, ...texts: string[]): Promise<void> {
  for (const text of texts) {
    const provider = await opened(store);
    type(provider, text);
    provider.destroy();
    await provider.flush();
  }
}

function orphansOf(provider: TabringProvider): OrphanedUpdates[] {
  const reports: OrphanedUpdates[] = [];
  provider.on("orphaned", (orphans) => reports.push(orphans));
  return reports;
}

test("a deletion removes all pieces of that document only, and its name can be used again", async () => {
  const { cluster, a, b } = await twoMembers();
  await write(a, "one", "x".repeat(300_000));
  await a.bucket("$yjs", PIECES).put('"notes"/abandoned/0/2', Uint8Array.of(1));
  const other = await opened(a, new Y.Doc(), "notes 2");
  type(other, "kept");
  await other.flush();
  for (const generation of [1, 2]) {
    await deleteDocument(b, "notes");
    expect((await storedKeys(a)).filter((key) => key.startsWith('"notes"'))).toEqual(markers(generation));
    const [ada, bob] = [await opened(a), await opened(b)];
    for (const letter of "ab") {
      type(ada, letter);
      await cluster.pass(30);
    }
    expect(textOf(bob)).toBe("ab");
    for (const provider of [ada, bob]) provider.destroy();
    await ada.flush();
    expect([await storedText(b), await storedText(b, "notes 2")]).toEqual(["ab", "kept"]);
    // This pattern matches the keys of the first generation.
    expect((await storedKeys(a)).filter((key) => /^"notes".*\/0\/\d{1,4}$/.test(key))).toEqual([]);
  }
});

test("an open provider stops and keeps its Y.Doc, from which a new provider restores everything", async () => {
  const warn = captureWarnings();
  const { cluster, a, b } = await twoMembers();
  await write(a, "text");
  const [ada, bob, onDeleted] = [await opened(a), await opened(b), vi.fn()];
  ada.on("deleted", onDeleted);
  await deleteDocument(b, "notes");
  type(ada, " later");
  await cluster.pass(5_000);
  expect(onDeleted.mock.calls).toMatchObject([[{ name: "DocumentDeletedError", document: "notes" }]]);
  expect([bob.status, warn.mock.calls]).toEqual(["disconnected", [[expect.stringContaining("was deleted")]]]);
  expect([ada.status, ada.unspread.current, await storedKeys(a)]).toEqual(["disconnected", 1, markers(1)]);
  await expect(ada.flush()).rejects.toThrow(DocumentDeletedError);
  expect(ada.connect).toThrow(DocumentDeletedError);
  ada.destroy();
  await (await opened(a, ada.doc)).flush();
  expect(await storedText(b)).toBe("text later");
});

test.each(["disconnected", "offline", "offline without a cache"])(
  "a provider that edits while %s is told later, and leaves nothing in the store",
  async (how) => {
    const { cluster, a } = await twoMembers();
    await write(a, "old");
    const late = await opened(await cluster.add({ light: true, cache: how === "offline" }));
    const onDeleted = vi.fn();
    late.on("deleted", onDeleted);
    if (how === "disconnected") late.disconnect();
    else cluster.cut([0, 1], [2]);
    type(late, " edit");
    await deleteDocument(a, "notes");
    await write(a, "new");
    await cluster.pass(8_000);
    const keys = await storedKeys(a);
    cluster.heal();
    late.connect();
    await cluster.pass(30_000);
    expect([onDeleted.mock.calls.length, textOf(late), await storedText(a)]).toEqual([1, "old edit", "new"]);
    expect([late.unspread.current, await storedKeys(a)]).toEqual([1, keys]);
  },
);

test("offline edits of a page that was closed are reported as orphans, and kept until they are discarded", async () => {
  const { cluster, a } = await twoMembers();
  await write(a, "old");
  const late = await opened(await cluster.add({ light: true, cache: true }));
  const backup = new Y.Doc();
  Y.applyUpdate(backup, Y.encodeStateAsUpdate(late.doc));
  cluster.cut([0, 1], [2]);
  type(late, " edit");
  await late.flush();
  late.destroy();
  await deleteDocument(a, "notes");
  await cluster.restart(2);
  const ada = await opened(a);
  const reports = orphansOf(ada);
  cluster.heal();
  await cluster.pass(30_000);
  type(ada, "new");
  await cluster.pass(6_000);
  expect([reports.length, textOf(ada)]).toEqual([1, "new"]);
  for (const update of reports[0]!.updates) Y.applyUpdate(backup, update);
  expect(textOf({ doc: backup })).toBe("old edit");
  const warn = captureWarnings();
  await opened(a);
  await cluster.pass(6_000);
  expect(warn.mock.calls).toEqual([[expect.stringContaining("orphaned")]]);
  await reports[0]!.discard();
  expect((await storedKeys(a)).filter((key) => !key.endsWith("@1"))).toEqual([]);
});

test("a device whose cache has the deleted document is told once, and then loads the new one", async () => {
  captureWarnings();
  const { cluster, a } = await twoMembers();
  await write(await cluster.add({ light: true, cache: true }), "old");
  await cluster.restart(2);
  await deleteDocument(a, "notes");
  await write(a, "new");
  const phone = await cluster.restart(2);
  await expect(opened(phone)).rejects.toThrow(DocumentDeletedError);
  expect(await storedText(phone)).toBe("new");
});

test("an interrupted deletion shows no part of the document, and the next provider finishes it", async () => {
  const { cluster, a, b } = await twoMembers();
  await write(a, "one", "two", "three");
  let deletes = 0;
  intercept(b, "delete", () => (++deletes > 1 ? Promise.reject(new Error("The page was closed.")) : undefined));
  await expect(deleteDocument(b, "notes")).rejects.toThrow("closed");
  const ada = await opened(a);
  const reports = orphansOf(ada);
  expect([textOf(ada), (await storedKeys(a)).length]).toEqual(["", 3]);
  await cluster.pass(12_000);
  expect([await storedKeys(a), reports]).toEqual([markers(1), []]);
});

test("a message of the deleted document does not enter the new one", async () => {
  const { cluster, a, b } = await twoMembers();
  await Promise.all([deleteDocument(a, "notes"), deleteDocument(b, "notes")]);
  const [ada, doc] = [await opened(a), new Y.Doc()];
  type({ doc }, "stale");
  b.channel("$yjs/notes").send(toBase64(Y.encodeStateAsUpdate(doc)));
  await cluster.pass(100);
  expect(textOf(ada)).toBe("");
});

test("an offline device and invalid arguments delete nothing", async () => {
  const { cluster, a } = await twoMembers();
  const phone = await cluster.add({ light: true, cache: true });
  await write(phone, "safe");
  await expect(deleteDocument(a, "")).rejects.toThrow(InvalidArgumentError);
  await expect(deleteDocument("notes" as never, "notes")).rejects.toThrow(InvalidArgumentError);
  cluster.cut([0, 1], [2]);
  await cluster.pass(8_000);
  const error: unknown = await deleteDocument(phone, "notes").catch((error: unknown) => error);
  expect([error instanceof IncompleteListError, String(error)]).toEqual([true, expect.stringMatching("Nothing was")]);
  cluster.heal();
  await cluster.pass(15_000);
  expect(await storedText(a)).toBe("safe");
});

test("a guest needs the right to write, deletes within its rate limit, and a reader is told", async () => {
  const { cluster, teacher, issue } = await classroom();
  await teacher.setRole("pupil", { documents: { read: ["notes"] } });
  await teacher.setRole("editor", { documents: { write: ["notes"] }, limits: { requestsPerSecond: 5 } });
  await write(teacher, ..."x".repeat(20).split(""));
  const pupil = await cluster.add({ grant: await issue() });
  const [reader, onDeleted] = [await opened(pupil), vi.fn()];
  reader.on("deleted", onDeleted);
  await expect(deleteDocument(pupil, "notes")).rejects.toMatchObject(refusedAs("rights"));
  await deleteDocument(await cluster.add({ grant: await issue({ role: "editor" }) }), "notes");
  expect([await storedKeys(teacher), onDeleted.mock.calls.length]).toEqual([markers(1), 1]);
});

test("a deletion that is not awaited spares what is typed into a later provider", async () => {
  const { a, b } = await twoMembers();
  await write(a, "old");
  const doc = new Y.Doc();
  const [deleting, opening] = [deleteDocument(a, "notes"), opened(a, doc)];
  type({ doc }, "new");
  await Promise.all([deleting, (await opening).flush()]);
  expect([textOf({ doc }), await storedText(b)]).toEqual(["new", "new"]);
});
