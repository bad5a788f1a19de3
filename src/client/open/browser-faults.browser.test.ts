/** Opens stores in a browser whose IndexedDB, CryptoKeys or WebRTC fail as they do on some phones and Macs. */

import { openDB } from "idb";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { OpenStoreOptions } from "../api.ts";
import { fromHex } from "../../base/bytes.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { issueGrant } from "../../host/wire/grant.ts";
import { newCluster, openStore } from "./open-store.ts";

let invite: OpenStoreOptions;
beforeEach(() => void (invite = { ...newCluster(), seeds: ["same-browser"] }));
afterEach(() => void vi.restoreAllMocks());

async function open(options: object = {}) {
  const store = await openStore({ ...invite, ...options });
  onTestFinished(() => store.close());
  return store;
}

/** Stores a note as the cluster's only member, and returns that node. */
async function firstVisit(options: object = {}) {
  const store = await open({ found: true, cache: false, ...options });
  await store.ready();
  await store.bucket("notes").put("today", "milk");
  await store.close();
  return store.status.node;
}

async function expectNode(node: string): Promise<void> {
  const store = await open({ found: true, cache: false });
  expect(store.status.node).toBe(node);
  await store.ready();
  expect((await store.bucket("notes").get("today")).value).toBe("milk");
  await store.close();
}

const lost = () => new DOMException("Connection to Indexed Database server lost.", "UnknownError");

/** Each makes one kind of call fail `times` times for every database whose name matches. */
const FAULTS: Record<string, (names: RegExp, times: number) => void> = {
  open(names, times) {
    const [real, fails] = [indexedDB.open.bind(indexedDB), counter(names, times)];
    vi.spyOn(indexedDB, "open").mockImplementation((name, version) => fails(name) ?? real(name, version));
  },
  transaction(names, times) {
    // oxlint-disable-next-line typescript/unbound-method -- It is called with its receiver.
    const [real, fails] = [IDBDatabase.prototype.transaction, counter(names, times)];
    vi.spyOn(IDBDatabase.prototype, "transaction").mockImplementation(function (this: IDBDatabase, ...given) {
      return fails(this.name) ?? real.apply(this, given);
    });
  },
  databases(_, times) {
    const [real, fails] = [indexedDB.databases.bind(indexedDB), counter(/^/, times)];
    vi.spyOn(indexedDB, "databases").mockImplementation(async () => fails("") ?? real());
  },
};

function counter(names: RegExp, times: number): (name: string) => undefined {
  const calls = new Map<string, number>();
  return (name) => {
    calls.set(name, (calls.get(name) ?? 0) + 1);
    if (names.test(name) && calls.get(name)! <= times) throw lost();
  };
}

describe.each(["open", "transaction", "databases"])("if IndexedDB's `%s` fails at start-up", (call) => {
  test("twice, a member starts as the same node", async () => {
    const node = await firstVisit();
    FAULTS[call]!(/^/, 2);
    await expectNode(node);
  });

  test("for good, a member's opening rejects, and the next visit has the data", async () => {
    const node = await firstVisit();
    FAULTS[call]!(/\/0$/, Infinity);
    await expect(open({ found: true })).rejects.toMatchObject({ name: "StorageError", message: /reload the page/i });
    vi.restoreAllMocks();
    await expectNode(node);
  });
});

describe.each(["open", "transaction"])("if IndexedDB's `%s` fails twice at start-up", (call) => {
  test("a light client has its cache", async () => {
    const [member, light] = [await open({ found: true, cache: false }), await open({ light: true, cache: true })];
    await light.ready();
    await light.bucket("notes").put("today", "milk");
    for (const store of [light, member]) await store.close();
    FAULTS[call]!(/^/, 2);
    const offline = await open({ light: true, cache: true, seeds: [] });
    expect((await offline.bucket("notes").get("today")).value).toBe("milk");
  });

  test("the guest of a link is the same person", async () => {
    const issuer = { cluster: invite.cluster, secret: new Uint8Array(32) };
    const link = { secret: "", seeds: [], grant: issueGrant(issuer, { id: "f".repeat(20), role: "a", scopes: [] }) };
    const { person } = (await open(link)).status;
    FAULTS[call]!(/^/, 2);
    expect((await open(link)).status).toMatchObject({ person, guest: { remembered: true } });
  });
});

test("a cache that cannot be read counts as lost, even if the database accepts writes", async () => {
  const [disk, isLost] = [new DeviceDatabase(invite.cluster), vi.fn()];
  disk.open({ changed() {}, forgotten() {}, lost: isLost });
  onTestFinished(() => disk.close());
  vi.spyOn(IDBObjectStore.prototype, "getAllKeys").mockThrow(new DOMException("Unreadable.", "NotReadableError"));
  await expect(disk.read("")).rejects.toThrow("Unreadable");
  expect(isLost.mock.calls).toEqual([[true]]);
});

test("a tab starts beside an unreadable database if a running tab has the data", async () => {
  const [first, second] = [await open({ found: true }), await open()];
  await second.ready();
  await first.bucket("notes").put("today", "milk");
  await second.close();
  FAULTS["open"]!(/\/1$/, Infinity);
  const third = await open({ cache: false });
  await third.ready();
  expect((await third.bucket("notes").get("today")).value).toBe("milk");
});

describe("a member keeps its node and its data", () => {
  const hasKey = (value: unknown) => (value as { publicKey?: unknown } | null)?.publicKey instanceof CryptoKey;

  test.each(["refuses to store a CryptoKey", "reads a CryptoKey as null"])("if the browser %s", async (fault) => {
    for (const method of ["add", "put"] as const) {
      const real = IDBObjectStore.prototype[method];
      vi.spyOn(IDBObjectStore.prototype, method).mockImplementation(function (this: IDBObjectStore, value, key) {
        if (hasKey(value) && fault.startsWith("refuses")) throw new DOMException("Not cloned.", "DataCloneError");
        return real.call(this, hasKey(value) ? null : value, key);
      });
    }
    await expectNode(await firstVisit());
  });

  test("if its id was stored only as a CryptoKey, which becomes unreadable later", async () => {
    const node = await firstVisit();
    const database = await openDB(`tabring/${invite.cluster}/0`);
    onTestFinished(() => database.close());
    const key = Uint8Array.from(fromHex((await database.get("identity", "key")) as string)!);
    const publicKey = await crypto.subtle.importKey("raw", key, { name: "HMAC", hash: "SHA-256" }, true, ["verify"]);
    await database.put("identity", { publicKey }, "node");
    await database.delete("identity", "key");
    await expectNode(node);
    await database.put("identity", null, "node");
    await expectNode(node);
  });
});

test.each([
  [
    "no candidate resolves, as where mDNS is blocked",
    // While this file loads, the last test of another file may still have its stub in place.
    () =>
      class extends RTCPeerConnection {
        override addIceCandidate = () => Promise.resolve();
      },
  ],
  ["there is no WebRTC", () => undefined],
])("two tabs of one browser link without waiting for any timeout if %s", async (_, connection) => {
  vi.stubGlobal("RTCPeerConnection", connection());
  const first = await open({ found: true });
  await first.bucket("notes").put("today", "milk");
  const real = setTimeout;
  vi.stubGlobal("setTimeout", (run: () => void, ms = 0) => (ms < 1_000 ? real(run, ms) : 0));
  const second = await open({ cache: false });
  await expect.poll(() => second.nodes().find(({ self }) => !self)?.link, { timeout: 15_000 }).toBe("relayed");
  expect((await second.bucket("notes").get("today")).value).toBe("milk");
});

test("a light client whose owner cannot be read works online, stores nothing, and asks for a reload", async () => {
  await (await open({ found: true, cache: false })).bucket("notes").put("today", "milk");
  FAULTS["open"]!(/owners$/, Infinity);
  const light = await open({ light: true, cache: true });
  await light.ready();
  expect((await light.bucket("notes").get("today")).value).toBe("milk");
  expect(light.status.diskRefusal).toContain("Reload the page");
  expect(await indexedDB.databases()).not.toContainEqual({ name: `tabring/${invite.cluster}/device`, version: 1 });
});
