/** Tests what a page is told when only its user can help: a lost IndexedDB, or a missing permission for its server. */

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { cdp } from "vitest/browser";
import { DeviceDatabase, forgetDevice } from "../../host/browser/device-database.ts";
import { profileZone } from "../../host/browser/slots.ts";
import { files } from "../../files.ts";
import { newCluster } from "../store/access/secret.ts";
import { issueGrant, personOfUser } from "../../host/wire/grant.ts";
import { forgetCluster } from "./forget-cluster.ts";
import { updateKeyring } from "./guest-database.ts";
import { openStore } from "./open-store.ts";

let cluster: string, secret: string, person: ReturnType<typeof personOfUser>;
beforeEach(() => {
  ({ cluster, secret } = newCluster());
  person = personOfUser(cluster, "ada");
});
afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  await forgetDevice(cluster, person);
});

async function open(options: object) {
  const store = await openStore({ cluster, seeds: [], ...options } as never);
  onTestFinished(async () => {
    await store.close();
    if ("grant" in options) await forgetCluster(cluster);
  });
  const seen = { reason: "", warnings: [] as string[] };
  store.on("status", ({ reason }) => (seen.reason = reason));
  store.on("warning", ({ kind }) => seen.warnings.push(kind));
  return { store, seen, notes: store.bucket("notes") };
}

const grant = () =>
  issueGrant({ cluster, secret: new Uint8Array(32) }, { id: "f".repeat(20), role: "a", scopes: [], person });

/** A guest that has met its cluster on an earlier visit, and is offline now. */
async function returningGuest() {
  const terms = { person, role: "a", scopes: [], definition: { write: ["notes/", "photos/"] } };
  const entries = [{ name: JSON.stringify([person, "a", []]), terms }];
  await updateKeyring(cluster, (record) => record, { key: "1".repeat(64), persons: [], entries });
  const disk = new DeviceDatabase(cluster, person);
  await disk.write([["met", []]], false).finally(() => disk.close());
  return open({ grant });
}

const failing = (name: string) => () => {
  throw new DOMException("Connection to Indexed Database server lost.", name);
};
const silentRequest = () =>
  Object.assign(Object.create(IDBOpenDBRequest.prototype) as IDBOpenDBRequest, { addEventListener() {} });
const breakTransactions = (name: string) =>
  vi.spyOn(IDBDatabase.prototype, "transaction").mockImplementation(failing(name));
const LOSSES: Record<string, () => unknown> = {
  "reopening fails": () => {
    breakTransactions("InvalidStateError");
    vi.spyOn(indexedDB, "open").mockImplementation(failing("UnknownError"));
  },
  "every transaction fails": () => breakTransactions("UnknownError"),
};
const useVirtualTime = () =>
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"], shouldAdvanceTime: true });

/** Lets virtual time pass in steps, between which IndexedDB can answer. */
const soon = (read: () => unknown) =>
  expect.poll(() => vi.advanceTimersByTimeAsync(1_000).then(read), { interval: 1, timeout: 30_000 });
function outcomeOf(call: Promise<unknown>) {
  let outcome: string | undefined;
  call.then(
    () => (outcome = "resolved"),
    (error: Error) => (outcome = error.message),
  );
  return soon(() => outcome);
}

test.each(Object.keys(LOSSES))("if %s, a guest is told to reload until the database is back", async (loss) => {
  useVirtualTime();
  const { store, seen, notes } = await returningGuest();
  await outcomeOf(notes.put("before", 1)).toBe("resolved");
  LOSSES[loss]!();
  await outcomeOf(notes.put("lost", 1)).toMatch(/Nothing was written.* Reload the page\.$/);
  await outcomeOf(files(store, "photos").put("a", new Blob(["a"]))).toMatch(/Reload the page\.$/);
  await outcomeOf(store.signOut()).toMatch(/Nothing was changed\. Reload the page\.$/);
  expect(seen.reason).toMatch(/1 change is waiting.*storage has stopped working.*Reload the page\./);
  expect(store.status.diskRefusal).toContain("Reload the page");

  vi.restoreAllMocks();
  await soon(() => seen.reason).toBe("Offline. 1 change is waiting to be sent.");
  await outcomeOf(notes.put("after", 1)).toBe("resolved");
  expect([store.unspread.current, seen.warnings]).toEqual([2, ["storage-lost"]]);
});

test("a store that opens without its database loads the earlier outbox once the database is back", async () => {
  useVirtualTime();
  const first = await returningGuest();
  await outcomeOf(first.notes.put("before", 1)).toBe("resolved");
  await first.store.close();
  // oxlint-disable-next-line typescript/unbound-method -- It is called with its receiver.
  const { transaction } = IDBDatabase.prototype;
  vi.spyOn(IDBDatabase.prototype, "transaction").mockImplementation(function (this: IDBDatabase, ...given) {
    return this.name.includes("/device") ? failing("UnknownError")() : transaction.apply(this, given);
  });
  const { store } = await open({ grant });
  expect([store.unspread.current, store.status.reason]).toEqual([0, expect.stringContaining("Reload the page")]);
  vi.restoreAllMocks();
  await soon(() => store.unspread.current).toBe(1);
});

test("if IndexedDB never answers, a guest opens and signs out, and learns that its data may remain", async () => {
  useVirtualTime();
  vi.spyOn(indexedDB, "open").mockImplementation(silentRequest);
  const opening = open({ grant });
  await outcomeOf(opening).toBe("resolved");
  const { store } = await opening;
  await soon(() => store.status.reason).toContain("Reload the page");
  await outcomeOf(store.signOut()).toMatch(/could not delete its data.*Reload the page/);
  expect(store.status.signedOut).toBe(true);
});

test("if IndexedDB never answers, a member's read of the browser's profile rejects", async () => {
  useVirtualTime();
  vi.spyOn(indexedDB, "open").mockImplementation(silentRequest);
  await outcomeOf(profileZone()).toContain("Reload the page");
});

test("a transaction that never ends is rejected as in doubt, and a full disk is not taken for a lost one", async () => {
  useVirtualTime();
  const [disk, lost] = [new DeviceDatabase(cluster, person), vi.fn()];
  disk.open({ changed() {}, forgotten() {}, lost });
  onTestFinished(() => disk.close());
  for (const name of ["QuotaExceededError", "UnknownError"]) {
    vi.spyOn(IDBObjectStore.prototype, "put").mockImplementation(failing(name));
    await expect(disk.write([["a", 1]], false)).rejects.toMatchObject({ name });
    vi.restoreAllMocks();
  }
  expect(lost).not.toHaveBeenCalled();
  vi.spyOn(IDBTransaction.prototype, "addEventListener").mockImplementation(() => {});
  const writing = disk.write([["a", 1]], false);
  await outcomeOf(writing).toContain("does not respond");
  await expect(writing).rejects.toMatchObject({ mayTakeEffect: true });
  expect(lost.mock.calls).toEqual([[true]]);
});

test.each(["a script", "the user"])(
  "if %s deletes its database, an offline guest is told so, and its writes reject",
  async (who) => {
    useVirtualTime();
    const { store, seen, notes } = await returningGuest();
    await outcomeOf(notes.put("before", 1)).toBe("resolved");
    if (who === "a script") await forgetDevice(cluster, person);
    else await cdp().send("Storage.clearDataForOrigin", { origin: location.origin, storageTypes: "indexeddb" });
    await soon(() => seen.reason).toMatch(/1 change is waiting.*data was deleted.*once all changes have been sent/);
    await outcomeOf(notes.put("lost", 1)).toContain("nothing from this call is waiting to be sent");
    expect([store.unspread.current, seen.warnings]).toEqual([1, ["storage-lost"]]);
  },
);

test.each([
  ["guest", "denied", "has denied permission"],
  ["guest", "prompt", "may be waiting for permission"],
  ["member", "denied", "has denied permission"],
  ["member", "prompt", "may be waiting for permission"],
])("a %s names a permission in the state %s, and dials as soon as it is granted", async (kind, state, advice) => {
  useVirtualTime();
  const permission = { state, onchange() {} };
  vi.spyOn(navigator.permissions, "query").mockResolvedValue(permission as never);
  const sockets: EventTarget[] = [];
  vi.stubGlobal(
    "WebSocket",
    class extends EventTarget {
      constructor() {
        super();
        sockets.push(this);
        if (permission.state === "denied") setTimeout(() => this.dispatchEvent(new Event("close")));
      }
      close() {}
    },
  );
  const seeds = [`ws://localhost:1/${cluster}`];
  const { store, seen } = await open(kind === "guest" ? { seeds, grant } : { seeds, secret, found: false });
  await outcomeOf(store.ready()).toContain(`No server is reachable. The browser ${advice}`);
  expect(seen.reason).toContain(advice);
  const before = sockets.length;
  permission.state = "granted";
  permission.onchange();
  expect(sockets).toHaveLength(before + 1);
  await soon(() => seen.reason).not.toContain("permission");
});
