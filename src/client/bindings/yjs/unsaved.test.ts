/** A provider never calls an edit saved that no store has, and saves a refused edit once it can. */

import { expect, test, vi } from "vitest";
import * as Y from "yjs";
import type { Role } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { classroom, refusedAs } from "../../store/access/testing/classroom.ts";
import { TabringProvider } from "../../../yjs.ts";
import { captureWarnings, opened, storedKeys, storedText, twoMembers, type } from "./testing/editors.ts";

function errorsOf(provider: TabringProvider): Error[] {
  const errors: Error[] = [];
  provider.on("connection-error", (error) => errors.push(error));
  return errors;
}

async function writer(limits: Role["limits"] = {}) {
  const { cluster, teacher, issue } = await classroom();
  await teacher.setRole("pupil", { documents: { write: ["/"] }, write: ["things/"], limits });
  const grant = await issue({ user: "ada" });
  return { cluster, teacher, grant, guest: await cluster.add({ grant }) };
}

test.each(["signs out in another tab", "is removed", "is closed by the page"])(
  "edits after the store's user %s are counted and reported, and flush() rejects",
  async (how) => {
    const { cluster, teacher, grant, guest } = await writer();
    const store = how === "is removed" ? await cluster.add() : guest;
    const provider = await opened(store);
    const errors = errorsOf(provider);
    type(provider, "saved");
    await provider.flush();
    if (how === "is removed")
      await teacher.commit(await teacher.plan({ kind: "remove", node: store.status.node }), { force: true });
    else if (how === "is closed by the page") await store.close();
    else await (await cluster.add({ grant, sameBrowserAs: 1 })).signOut();
    await cluster.pass(5_000);
    expect([store.status.state, provider.unspread.current, errors]).toEqual(["closed", 0, []]);
    await provider.flush();
    for (const text of [" and", " not"]) type(provider, text);
    await expect(provider.flush()).rejects.toThrow(/store is closed.*still in the Y.Doc/);
    expect([provider.unspread.current, errors]).toEqual([2, [expect.any(NotReadyError)]]);
    await (await opened(teacher, provider.doc)).flush();
    expect(await storedText(teacher)).toBe("saved and not");
  },
);

test("offline edits that a sign-out discards stay counted, and are reported", async () => {
  const { cluster, guest } = await writer();
  const provider = await opened(guest);
  const errors = errorsOf(provider);
  cluster.cut([1]);
  type(provider, "offline");
  await provider.flush();
  await guest.signOut({ discardUnsent: true });
  await expect(provider.flush()).rejects.toThrow(NotReadyError);
  expect([provider.unspread.current, errors]).toEqual([1, [expect.any(NotReadyError)]]);
});

test("offline edits stay counted after a reload, until a node has them", async () => {
  const { cluster, guest } = await writer();
  const before = await opened(guest);
  cluster.cut([1]);
  type(before, "offline");
  await before.flush();
  const after = await opened(await cluster.restart(1));
  expect(after.unspread.current).toBe(1);
  cluster.heal();
  await cluster.pass(20_000);
  expect(after.unspread.current).toBe(0);
});

test("a provider whose store has closed reports nothing once another has taken over its document", async () => {
  const { cluster, a } = await twoMembers();
  const old = await opened(a);
  const errors = errorsOf(old);
  type(await opened(await cluster.restart(0), old.doc), "text");
  expect([errors, old.unspread.current]).toEqual([[], 0]);
});

test("flush() rejects for an edit that was made after destroy()", async () => {
  const provider = await opened((await twoMembers()).a);
  provider.destroy();
  await provider.flush();
  type(provider, "late");
  await expect(provider.flush()).rejects.toThrow(/destroyed.*not saved/);
});

test.each([false, true])("a document beyond `follows` is saved once there is room (destroyed: %s)", async (ends) => {
  captureWarnings();
  const { cluster, teacher, guest } = await writer({ follows: 1 });
  const first = await opened(guest, new Y.Doc(), "first");
  const onError = vi.fn();
  const provider = new TabringProvider(guest, "notes", new Y.Doc(), { onError });
  await expect(provider.synced).rejects.toMatchObject(refusedAs("limit"));
  await cluster.pass(1_000);
  expect([provider.status, onError.mock.calls]).toMatchObject(["connecting", [[refusedAs("limit")]]]);
  type(provider, "late");
  await cluster.pass(5_000);
  if (ends) provider.destroy();
  first.destroy();
  await cluster.pass(ends ? 20_000 : 1_000);
  expect([await storedText(teacher), provider.unspread.current, provider.isSynced]).toEqual(["late", 0, !ends]);
});

test("an edit beyond the quota leaves no parts behind, and is saved once there is room", async () => {
  const { cluster, teacher, guest } = await writer({ valueBytes: 4_000, storedBytes: 20_000 });
  const things = guest.bucket<string>("things");
  for (const key of "abcd") await things.put(key, "x".repeat(3_000));
  const provider = await opened(guest);
  const errors = errorsOf(provider);
  await cluster.pass(5_000);
  type(provider, "y".repeat(12_000));
  await cluster.pass(10_000);
  expect([errors, provider.unspread.current, await storedKeys(teacher)]).toMatchObject([[refusedAs("quota")], 1, []]);
  await teacher.bucket("things").clear();
  await cluster.pass(60_000);
  expect([(await storedText(teacher)).length, provider.unspread.current, errors.length]).toEqual([12_000, 0, 1]);
});
