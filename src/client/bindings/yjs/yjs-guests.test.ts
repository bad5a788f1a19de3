/** The Yjs provider with guests that may read or edit a document. */

import { expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import type { Role, Store } from "../../api.ts";
import { toBase64 } from "../../../base/base64.ts";
import { presence } from "../../../presence.ts";
import { classroom, refusedAs } from "../../store/access/testing/classroom.ts";
import { TabringProvider } from "../../../yjs.ts";
import { encodeEntry } from "./awareness-entry.ts";

const READER: Role = { documents: { read: ["notes"] } };
const WRITER: Role = { documents: { write: ["notes"] } };
const STRICT: Role = { ...WRITER, limits: { valueBytes: 1_000, requestsPerSecond: 5, bytesPerSecond: 2_000 } };
const codec = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes };
const textOf = ({ doc }: TabringProvider): string => doc.getText().toJSON();
const type = ({ doc }: TabringProvider, text: string): void => doc.getText().insert(doc.getText().length, text);

function updateWith(text: string): Uint8Array {
  const doc = new Y.Doc();
  doc.getText().insert(0, text);
  return Y.encodeStateAsUpdate(doc);
}

function captureWarnings() {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  return warn;
}

async function editors(role: Role, members = 1, cache = true) {
  const { cluster, teacher, issue } = await classroom(members);
  const setRole = (next: Role) => teacher.setRole("pupil", next).then(() => cluster.pass(2_000));
  await setRole(role);
  const grant = await issue();
  const onError = vi.fn();
  const open = async (store: Store) => {
    const provider = new TabringProvider(store, "notes", new Y.Doc(), { onError });
    await provider.synced;
    return provider;
  };
  const stored = async () => {
    const provider = await open(teacher);
    provider.destroy();
    return textOf(provider);
  };
  const pieces = teacher.bucket("$yjs", { codec, offline: "keep" });
  return {
    cluster,
    teacher,
    setRole,
    grant,
    onError,
    open,
    stored,
    pieces,
    guest: await cluster.add({ grant, cache }),
  };
}

test("a reader sees edits, adopts and compacts nothing, and its own edits are reported and never saved", async () => {
  const { cluster, teacher, guest, open, onError, pieces, stored } = await editors(READER);
  expect(() => new TabringProvider(guest, "diary", new Y.Doc())).toThrow(/may not read the document "diary"/);
  const reader = await open(guest);
  for (let i = 0; i < 40; i++) await pieces.put(`"notes"/${i}/0/1`, updateWith("a"));
  teacher.channel("$yjs/notes").send(toBase64(updateWith("a")));
  await cluster.pass(10_000);
  await reader.flush();
  expect([textOf(reader).length, onError.mock.calls]).toEqual([41, []]);
  const writer = await open(teacher);
  for (const text of ["no", "never"]) {
    type(reader, text);
    await expect(reader.flush()).rejects.toMatchObject({ ...refusedAs("rights"), action: "write-document" });
  }
  presence(guest, { client: 1, update: toBase64(updateWith("hidden")) }, "$yjs/notes");
  await cluster.pass(10_000);
  expect([onError.mock.calls.length, reader.unspread.current, (await pieces.list()).length]).toEqual([1, 2, 40]);
  expect([textOf(writer), await stored()]).toEqual(["a".repeat(40), "a".repeat(40)]);
});

test.each([true, false])("a writer saves far more than its size and rate limits (cache: %s)", async (cache) => {
  const { cluster, guest, open, onError, stored } = await editors(STRICT, 2, cache);
  const writer = await open(guest);
  for (const length of [600, 600, 30_000, 1, 1]) {
    type(writer, "x".repeat(length));
    await writer.flush();
  }
  await cluster.pass(40_000);
  expect([(await stored()).length, writer.unspread.current, onError.mock.calls]).toEqual([31_202, 0, []]);
});

test.each([1, 2])("a writer compacts in spite of its rate limits (members: %i)", async (members) => {
  const { cluster, guest, open, pieces, stored } = await editors(STRICT, members);
  for (let i = 0; i < 33; i++) await pieces.put(`"notes"/${i}/0/1`, updateWith("a".repeat(400)));
  type(await open(guest), "!");
  await cluster.pass(40_000);
  expect(new Set((await pieces.list()).map(({ key }) => key.split("/")[1])).size).toBe(1);
  expect(await stored()).toHaveLength(13_201);
});

test("a writer's offline edits survive a reload and arrive later", async () => {
  const { cluster, guest, open, stored } = await editors(STRICT);
  const before = await open(guest);
  cluster.cut([0], [1]);
  type(before, "x".repeat(2_500));
  await before.flush();
  const after = await open(await cluster.restart(1));
  type(after, "!");
  await after.flush();
  cluster.heal();
  await cluster.pass(40_000);
  expect(await stored()).toBe(`${"x".repeat(2_500)}!`);
});

test.each<[string, Role, number]>([
  ["the right to edit", READER, 1],
  ["a large enough `valueBytes`", STRICT, 0],
])("offline edits that are refused for lack of %s are saved once that is possible", async (_, role, errors) => {
  const { cluster, guest, open, stored, setRole, onError } = await editors(WRITER, 2);
  const writer = await open(guest);
  cluster.cut([0, 1], [2]);
  type(writer, "x".repeat(2_500));
  await writer.flush();
  await setRole(role);
  cluster.heal();
  await cluster.pass(40_000);
  expect([onError.mock.calls.length, writer.unspread.current]).toEqual([errors, errors]);
  await setRole(STRICT);
  expect([(await stored()).length, writer.unspread.current, guest.refusedWrites.current]).toEqual([2_500, 0, []]);
});

test("a reader that loses its right is told, and catches up when the right returns", async () => {
  captureWarnings();
  const { teacher, guest, open, setRole, onError } = await editors(READER);
  const [reader, writer] = [await open(guest), await open(teacher)];
  await setRole({});
  type(writer, "later");
  await writer.flush();
  expect([textOf(reader), onError.mock.calls]).toMatchObject(["", [[{ action: "read-document" }]]]);
  await setRole(READER);
  expect(textOf(reader)).toBe("later");
});

test("a guest that claims another's client id neither replaces nor hides that client's awareness", async () => {
  const { cluster, teacher, guest, grant, open } = await editors(READER);
  const rogue = await cluster.add({ grant });
  const [ours, ada] = [await open(teacher), await open(guest)];
  ours.awareness.setLocalState({ name: "Teacher" });
  ada.awareness.setLocalState({ name: "Ada" });
  await cluster.pass(500);
  const forged = presence(rogue, { client: 0, update: "not base64" }, "$yjs/notes");
  const claim = (client: number, state: unknown) => {
    forged.set({ client, update: toBase64(encodeEntry({ client, clock: 2 ** 40, state })) });
    return cluster.pass(1_000);
  };
  await cluster.pass(500);
  for (const state of [null, "text", { name: "Forged" }])
    for (const { doc } of [ours, ada]) {
      await claim(doc.clientID, state);
      for (const { awareness } of [ours, ada])
        expect([ours, ada].map((each) => awareness.getStates().get(each.doc.clientID))).toEqual([
          { name: "Teacher" },
          { name: "Ada" },
        ]);
    }
  // The rogue now claims each id before its owner arrives.
  const namesAt = (provider: TabringProvider) =>
    new Map([...provider.awareness.getStates()].map(([id, state]) => [provider.authorOf(id), state["name"] as string]));
  ada.destroy();
  await claim(7, {});
  await claim(ada.doc.clientID, { name: "Forged" });
  const again = new TabringProvider(guest, "notes", ada.doc);
  again.awareness.setLocalState({ name: "Ada" });
  await cluster.pass(1_000);
  expect(namesAt(ours)).toEqual(
    new Map([
      [undefined, "Teacher"],
      [rogue.status.person, "Forged"],
      [guest.status.person, "Ada"],
    ]),
  );
  ours.destroy();
  await claim(ours.doc.clientID, { name: "Forged" });
  new TabringProvider(teacher, "notes", ours.doc).awareness.setLocalState({ name: "Teacher" });
  await cluster.pass(1_000);
  expect(again.awareness.getStates().get(ours.doc.clientID)).toEqual({ name: "Teacher" });
});

test("a writer's malformed messages and pieces are logged and skipped", async () => {
  const warn = captureWarnings();
  const { cluster, teacher, guest, open, stored } = await editors(WRITER);
  const ours = await open(teacher);
  // This decodes as one string item of client 7, whose left neighbour is a later item of the same client.
  const cyclic = Uint8Array.of(1, 1, 7, 0, 132, 7, 5, 1, 97, 0);
  expect(Y.decodeUpdate(cyclic).structs).toHaveLength(1);
  for (const message of [{}, "?", "AQ==", toBase64(cyclic)]) guest.channel("$yjs/notes").send(message);
  const pieces = guest.bucket("$yjs", { codec, offline: "keep" });
  for (const [id, bytes] of [
    [1, cyclic],
    [2, Uint8Array.of(9)],
    [2, Uint8Array.of(8)],
  ] as const)
    await pieces.put(`"notes"/${id}/0/1`, bytes);
  type(ours, "intact");
  await cluster.pass(5_000);
  expect(await stored()).toBe("intact");
  expect(warn).toHaveBeenCalled();
});

test("a writer's update that contradicts the document is logged, and stops compaction", async () => {
  const warn = captureWarnings();
  const { cluster, teacher, guest, open, pieces } = await editors(WRITER);
  const ours = await open(teacher);
  // Both describe the start of client 7: first as garbage-collected, and then as part of a longer string.
  const updates = [Uint8Array.of(1, 1, 7, 0, 0, 1, 0), Uint8Array.of(1, 1, 7, 0, 4, 1, 1, 120, 2, 97, 98, 0)];
  for (const [i, update] of updates.entries()) {
    guest.channel("$yjs/notes").send(toBase64(update));
    await guest.bucket("$yjs", { codec, offline: "keep" }).put(`"notes"/bad${i}/0/1`, update);
    await cluster.pass(500);
  }
  for (let i = 0; i < 33; i++) await pieces.put(`"notes"/${i}/0/1`, updateWith("a"));
  type(ours, "!");
  await cluster.pass(6_000);
  expect(warn).toHaveBeenCalled();
  expect([textOf(ours).length, (await pieces.list()).length]).toEqual([34, 36]);
});
