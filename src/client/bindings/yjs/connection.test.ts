/** The provider's events, and `connect` and `disconnect`. */

import { expect, test, vi } from "vitest";
import * as Y from "yjs";
import { NotReadyError, StorageError } from "../../../base/errors.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { classroom } from "../../store/access/testing/classroom.ts";
import { TabringProvider } from "../../../yjs.ts";
import { captureWarnings, intercept, opened, storedText, textOf, twoMembers, type } from "./testing/editors.ts";

/** Returns a function that gives the events since its last call. */
function record(provider: TabringProvider): () => unknown[] {
  const events: unknown[] = [];
  provider.on("status", ({ status, connected }) => events.push(connected === provider.connected && status));
  provider.on("sync", (isSynced) => events.push(`sync ${isSynced}`));
  provider.on("connection-close", () => events.push("close"));
  provider.on("connection-error", ({ code }) => events.push(`error ${code}`));
  return () => events.splice(0);
}

test.each([1, 2])("events follow the network, in the order of y-websocket (store %i)", async (index) => {
  const { cluster, a } = await twoMembers();
  await cluster.add({ light: true });
  const ada = await opened(a);
  type(ada, "stored");
  await ada.flush();
  const provider = new TabringProvider(cluster.stores[index]!, "notes", new Y.Doc());
  const [events, seen, removed] = [record(provider), vi.fn(), vi.fn()];
  provider.once("synced", (isSynced) => void seen(isSynced, textOf(provider)));
  provider.on("sync", removed);
  provider.off("sync", removed);
  expect(provider).toMatchObject({ status: "connecting", wsconnecting: true, shouldConnect: true, isSynced: false });
  expect(await provider.whenSynced).toBe(provider);
  expect(provider).toMatchObject({ status: "connected", wsconnected: true, isSynced: true });
  expect(events()).toEqual(["connected", "sync true"]);
  cluster.cut([0, 3 - index], [index]);
  await cluster.pass(8_000);
  expect(events()).toEqual(["sync false", "close", "disconnected", "connecting"]);
  cluster.heal();
  await cluster.pass(15_000);
  expect(events()).toEqual(["connected", "sync true"]);
  provider.destroy();
  expect(events()).toEqual(["sync false", "close", "disconnected"]);
  expect([seen.mock.calls, removed.mock.calls]).toEqual([[[true, "stored"]], []]);
});

test("a disconnected provider exchanges neither edits nor awareness, and connect() merges both sides", async () => {
  const { cluster, a, b } = await twoMembers();
  const [ada, bob] = [await opened(a), await opened(b)];
  const names = () =>
    [ada, bob].map(({ awareness }) => [...awareness.getStates().values()].map(({ name }) => String(name)));
  ada.awareness.setLocalState({ name: "Ada" });
  bob.awareness.setLocalState({ name: "Bob" });
  type(ada, "1");
  await cluster.pass(100);
  type(ada, "2");
  ada.disconnect();
  type(ada, "a");
  await cluster.pass(300);
  type(bob, "b");
  await cluster.pass(10_000);
  expect([textOf(ada), textOf(bob), await storedText(a), ada.unspread.current]).toEqual(["12a", "12b", "12b", 1]);
  expect(names()).toEqual([["Ada"], ["Bob"]]);
  await expect(ada.flush()).rejects.toThrow(/disconnected.*connect\(\)/);
  ada.connect();
  await cluster.pass(500);
  expect(textOf(ada)).toMatch(/^12(ab|ba)$/);
  expect(names()).toEqual([
    ["Ada", "Bob"],
    ["Bob", "Ada"],
  ]);
  expect([textOf(bob), await storedText(b), ada.unspread.current]).toEqual([textOf(ada), textOf(ada), 0]);
});

test("with connect: false nothing is loaded or saved, and Lexical's calls in strict mode sync once", async () => {
  const { cluster, a, b } = await twoMembers();
  type(await opened(b), "b");
  const ada = new TabringProvider(a, "notes", new Y.Doc(), { connect: false });
  const events = record(ada);
  for (let i = 0; i < 1_100; i++) type(ada, "a");
  await cluster.pass(5_000);
  expect([events(), textOf(ada).length, await storedText(b), ada.unspread.current]).toEqual([[], 1_100, "b", 1_100]);
  for (const call of [ada.connect, ada.disconnect, ada.disconnect, ada.connect, ada.connect]) call();
  await ada.synced;
  await ada.flush();
  expect(events()).toEqual(["connecting", "disconnected", "connecting", "connected", "sync true"]);
  expect([(await storedText(b)).length, ada.unspread.current]).toEqual([1_101, 0]);
});

test("a listener may disconnect the provider", async () => {
  const { cluster, a } = await twoMembers();
  const ada = new TabringProvider(a, "notes", new Y.Doc());
  ada.once("sync", ada.disconnect);
  const events = record(ada);
  await cluster.pass(1_000);
  expect(events()).toEqual(["connected", "sync true", "sync false", "close", "disconnected"]);
});

test("destroy() saves an edit made before the load, and reports edits that wait for connect()", async () => {
  const warn = captureWarnings();
  const { cluster, a, b } = await twoMembers();
  const early = new TabringProvider(a, "notes", new Y.Doc());
  type(early, "early");
  early.destroy();
  await early.flush();
  const ada = await opened(a);
  ada.disconnect();
  type(ada, " held");
  ada.destroy();
  await cluster.pass(5_000);
  expect([await storedText(b), warn.mock.calls]).toEqual(["early", [[expect.stringContaining("were not saved")]]]);
  expect(ada.connect).toThrow(NotReadyError);
  await (await opened(a, ada.doc)).flush();
  expect(await storedText(b)).toBe("early held");
});

test("a save that keeps failing is reported once, and is retried", async () => {
  const { cluster, a, b } = await twoMembers();
  let isFull = true;
  intercept(a, "put", () => (isFull ? Promise.reject(new StorageError("The disk is full.")) : undefined));
  const ada = await opened(a);
  const events = record(ada);
  type(ada, "x");
  await cluster.pass(2_500);
  isFull = false;
  await ada.flush();
  expect([events(), await storedText(b)]).toEqual([["error storage"], "x"]);
});

test("a guest that loses its right is reported as connecting until the right returns", async () => {
  captureWarnings();
  const { cluster, teacher, issue } = await classroom();
  const allow = (read: string[]) => teacher.setRole("pupil", { documents: { read } }).then(() => cluster.pass(2_000));
  await allow(["notes"]);
  const reader = await opened(await cluster.add({ grant: await issue() }));
  const events = record(reader);
  await allow([]);
  expect(new Set(events())).toEqual(new Set(["error access", "sync false", "close", "disconnected", "connecting"]));
  await allow(["notes"]);
  expect(events()).toEqual(["connected", "sync true"]);
});

test("an unknown event, a missing listener and an invalid `connect` are rejected", async () => {
  const { a } = await twoMembers();
  const ada = await opened(a);
  expect(() => ada.on("snyc" as "sync", vi.fn())).toThrow(/"snyc".*"sync"/);
  expect(() => ada.once("sync", undefined as never)).toThrow(InvalidArgumentError);
  expect(() => new TabringProvider(a, "notes", ada.doc, { connect: "no" as never })).toThrow(InvalidArgumentError);
  ada.on("reload", vi.fn());
});
