/** No call ignores an option silently. It is rejected where a wrong result would be costly, or else logs a warning. */

import * as Y from "yjs";
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { counter, setOf } from "../../crdt.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { json } from "./json.ts";
import { openOptions } from "./open-options.ts";
import { presence } from "../../presence.ts";
import { type TestCluster, testCluster } from "../../testing.ts";
import { TabringProvider } from "../../yjs.ts";

/** Calls a method without type checks, as plain JavaScript does. */
const call = async (target: object, method: string, ...given: unknown[]): Promise<unknown> =>
  (target as Record<string, (...given: unknown[]) => unknown>)[method]!(...given);

let cluster: TestCluster;
let store: Store;
beforeAll(async () => void ([store] = (cluster = await testCluster(1)).stores as [Store]), 120_000);
afterAll(() => cluster.close());
const warnings: unknown[] = [];
beforeEach(() => {
  warnings.length = 0;
  vi.spyOn(console, "warn").mockImplementation((text: unknown) => void warnings.push(text));
});

const notes = () => store.bucket<number>("notes");
const bytes = new Uint8Array(1);
const one = () => 1;
const odd = { flavour: "mint" };

test.each<[string, () => Promise<unknown>]>([
  ["order", () => call(notes(), "list", { order: "desc" })],
  ["where", () => call(notes(), "live", { where: one })],
  ["password", () => call(store, "export", { password: "secret" })],
  ["dryRun", () => call(store, "restore", bytes, { dryRun: true })],
  ["dryRun", () => call(store, "rewind", "notes", 0, { dryRun: true })],
  ["keys", () => call(store, "previewRewind", "notes", 0, { keys: ["a"] })],
  ["dryRun", () => call(store, "leave", { dryRun: true })],
  ["dryRun", () => call(store, "remove", "a".repeat(32), { dryRun: true })],
  ["dryRun", () => call(store, "commit", { change: { kind: "leave" } }, { dryRun: true })],
  ["if", () => call(notes(), "put", "refused", 1, { if: "absent" })],
  ["ifVersion", () => call(notes(), "delete", "refused", { ifVersion: 1 })],
  ["ttl", () => call(notes(), "create", "refused", 1, { ttl: 60 })],
  ["expiresAt", () => call(notes(), "update", "refused", one, { expiresAt: 1 })],
  ["expirationTtl", () => call(store, "put", "notes/refused", bytes, { expirationTtl: 60 })],
  ["expiresMs", () => call(store, "bucket", "notes", { expiresMs: 60 })],
])("`%s` is rejected where ignoring it would give a wrong result (%#)", async (name, act) => {
  const error = await act().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(InvalidArgumentError);
  expect(String(error)).toContain(`has no option \`${name}\``);
  expect((await notes().get("refused")).siblings).toEqual([]);
});

test.each<[string, string, () => Promise<unknown>]>([
  ["get", "flavour", () => call(store, "get", "a", odd)],
  ["put", "flavour", () => call(notes(), "put", "a", 1, odd)],
  ["delete", "flavour", () => call(notes(), "delete", "a", odd)],
  ["create", "flavour", () => call(notes(), "create", "b", 1, odd)],
  ["update", "flavour", () => call(notes(), "update", "a", one, odd)],
  ["watch", "flavour", () => call(notes().watch("a", odd as object), "next")],
  ["bucket", "flavour", () => call(store, "bucket", "notes", odd)],
  ["ready", "flavour", () => call(store, "ready", odd)],
  ["on", "once", () => call(store, "on", "status", one, { once: true })],
  ["plan", "flavour", () => call(store, "plan", { kind: "join" }, odd)],
  ["clusterStatistics", "flavour", () => call(store, "clusterStatistics", odd)],
  ["the history of a", "flavour", () => call({ openOptions }, "openOptions", withHistory)],
  ["TabringProvider", "flavour", async () => new TabringProvider(store, "doc", new Y.Doc(), odd as object).destroy()],
  [
    "catchNext",
    "flavour",
    () => call(store.faults, "catchNext", { to: "a", kind: "ping", how: "drop", byMs: 0, ...odd }),
  ],
  // Calls that have no options.
  ["channel", "flavour", () => call(store, "channel", "chat", odd)],
  ["the `on` of a channel", "flavour", () => call(store.channel("chat"), "on", one, odd)],
  ["subscribe", "flavour", () => call(store.unspread, "subscribe", one, odd)],
  ["presence", "flavour", () => call({ presence }, "presence", store, {}, "", odd)],
  ["counter", "min", () => call({ counter }, "counter", { min: 0 })],
  ["setOf", "flavour", () => call({ setOf }, "setOf", odd)],
  ["json", "reviver", () => call({ json }, "json", { reviver: one })],
  ["live", "flavour", () => call(notes(), "live", "a", odd)],
  // Options of other calls that have no effect in this one.
  ["list", "timeoutMs", () => call(notes(), "list", { timeoutMs: 1_000 })],
  ["live", "signal", () => call(notes(), "live", { signal: new AbortController().signal })],
  ["get", "expiresMs", () => call(notes(), "get", "a", { expiresMs: 1 })],
  ["delete", "expiresMs", () => call(notes(), "delete", "a", { expiresMs: 1 })],
  ["create", "context", async () => notes().create("a", 1, { context: (await notes().get("a")).context })],
])("%s works as before with `%s`, and warns once", async (name, option, act) => {
  await act();
  await act();
  expect(warnings).toEqual([expect.stringContaining(`${name} ignores the option \`${option}\``)]);
});
const withHistory = { cluster: "a", history: { a: { keepMs: 1, ...odd } } };

test("a result that is passed on as options, and quorums that calls share, cause no warning", async () => {
  const shared = { r: 1, w: 1, timeoutMs: 1_000 };
  await notes().update("c", one, { ...shared, expiresMs: 60_000 });
  const written = await notes().put("c", 2, await notes().get("c", shared));
  await notes().delete("c", { ...written, ...shared });
  await store.put("raw", bytes, await store.get("raw"));
  expect(warnings).toEqual([]);
});
