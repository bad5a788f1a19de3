/** Opens guests on the browser's own IndexedDB and channels. No member is online. */

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { GuestStoreOptions } from "../api.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { BLOB, UNLISTED } from "../../host/driver/device-disk.ts";
import { linkDisk } from "../offline/link-disk.ts";
import { issueGrant, personOfUser } from "../../host/wire/grant.ts";
import { couriers } from "./couriers.ts";
import { forgetCluster } from "./forget-cluster.ts";
import { updateKeyring } from "./guest-database.ts";
import { openStore } from "./open-store.ts";
import { newCluster, newSealKey } from "../store/access/secret.ts";

let cluster: string;
beforeEach(() => void ({ cluster } = newCluster()));
afterEach(async () => {
  vi.restoreAllMocks();
  couriers.delete(cluster);
  await forgetCluster(cluster, { discardUnsent: true });
});

const secret = new Uint8Array(32);
const grantOf = (role: string, user?: string) =>
  issueGrant(
    { cluster, secret },
    { id: "f".repeat(20), role, scopes: [], person: user && personOfUser(cluster, user) },
  );
const databases = async () => (await indexedDB.databases()).filter(({ name }) => name?.includes(cluster));
const offline = () => Promise.reject(new Error("offline"));
const transition = (type: string) => window.dispatchEvent(new PageTransitionEvent(type, { persisted: true }));

async function open(grant: GuestStoreOptions["grant"], options: Partial<GuestStoreOptions> = {}) {
  const store = await openStore({ cluster, seeds: [], grant, shared: true, ...options });
  onTestFinished(() => store.close());
  return store;
}

test("links that open at once are one person, and share a store only if their grants are equal", async () => {
  const stores = await Promise.all(["a", "a", "b", "b"].map((role) => open(grantOf(role))));
  expect(new Set(stores.map(({ status }) => status.person)).size).toBe(1);
  expect(new Set(stores.map(({ inspector }) => inspector)).size).toBe(2);
  expect(stores.map(({ status }) => status.guest?.role)).toEqual(["a", "a", "b", "b"]);
});

test("one login function shares a store only while it returns the same user", async () => {
  const users = ["ada", "ada", "bob"];
  const login = () => grantOf("a", users.shift());
  const [first, second, third] = [await open(login), await open(login), await open(login)];
  expect(second.status.node).toBe(first.status.node);
  expect(third.status.person).toBe(personOfUser(cluster, "bob"));
});

test("a guest's invite passes on a shared link and its sealing key, but no personal grant", async () => {
  const [bare, grant, seal] = [{ cluster, secret: "", seeds: [] }, grantOf("a"), newSealKey()];
  expect((await open(grant, { seal })).invite).toEqual({ ...bare, grant, seal });
  expect((await open(grantOf("a", "ada"))).invite).toEqual(bare);
  expect((await open(() => grant)).invite).toEqual(bare);
});

test("forgetCluster closes the guests, and leaves no database, person or login", async () => {
  const stores = [await open(grantOf("a")), await open(() => grantOf("a", "ada"))];
  // A link that no member has admitted has no cache yet.
  expect(await databases()).toHaveLength(3);
  expect(await forgetCluster(cluster)).toMatchObject({ handedOver: true });
  await expect.poll(() => stores.map(({ status }) => status.state)).toEqual(["closed", "closed"]);
  await expect(open(offline)).rejects.toThrow("offline");
  expect(await databases()).toEqual([]);
  expect((await open(grantOf("a"))).status.person).not.toBe(stores[0]!.status.person);
});

test("a restored page asks its login again, and stays closed if it was forgotten while it was away", async () => {
  const login = vi.fn<() => string>(() => grantOf("a", "ada"));
  const store = await open(login);
  transition("pagehide");
  transition("pageshow");
  await expect.poll(() => [login.mock.calls.length, store.status.state]).toEqual([2, "waiting"]);
  transition("pagehide");
  await forgetCluster(cluster);
  transition("pageshow");
  await expect(store.ready()).rejects.toThrow("is closed");
  expect(await databases()).toEqual([]);
});

test.each(["answers", "fails"])(
  "opening as another user stops the earlier store's writes, if its login %s",
  async (how) => {
    const disk = new DeviceDatabase(cluster, personOfUser(cluster, "ada"));
    await disk.write([["met", []]], false).finally(() => disk.close());
    const login = vi.fn<() => Promise<string>>(() => Promise.resolve(grantOf("a", "ada")));
    const ada = await open(login);
    login.mockImplementation(how === "fails" ? offline : () => Promise.resolve(grantOf("a", "bob")));
    const opening = open(() => grantOf("a", "bob"));
    await expect(ada.bucket("diary").put("today", "Bob's text")).rejects.toThrow("another user has signed in");
    await opening;
    expect((await open(() => grantOf("a", "ada"))).unspread.current).toBe(0);
  },
);

test("a login that never returns can be aborted, and does not block the next store", async () => {
  const controller = new AbortController();
  const login = () => new Promise<never>(() => controller.abort(new Error("gave up")));
  await expect(open(login, { signal: controller.signal })).rejects.toThrow("gave up");
  expect((await open(() => grantOf("a", "ada"))).status.state).toBe("waiting");
});

test("without IndexedDB a guest opens, and reports that it is not remembered", async () => {
  vi.spyOn(indexedDB, "open").mockImplementation(() => {
    throw new DOMException("Denied.", "SecurityError");
  });
  const { status } = await open(grantOf("a"));
  expect(status.guest?.remembered).toBe(false);
  expect(status.reason).toContain("could not store");
});

test("a guest asks for persistent storage unless it is told not to", async () => {
  const persist = vi.spyOn(navigator.storage, "persist").mockResolvedValue(true);
  await open(grantOf("a"), { persist: false });
  expect(persist).not.toHaveBeenCalled();
  await open(grantOf("b"));
  expect(persist).toHaveBeenCalledOnce();
});

test("signOut closes the user's other stores, with or without a cache, and ends offline starts", async () => {
  const login = () => grantOf("a", "ada");
  const link = await open(grantOf("a"));
  const stores = [await open(login, { shared: false }), await open(login, { shared: false, cache: false })];
  await (await open(login)).signOut();
  await expect.poll(() => stores.map(({ status }) => status.signedOut)).toEqual([true, true]);
  await expect(open(offline)).rejects.toThrow("offline");
  expect(link.status.state).toBe("waiting");
});

test("signOut deletes the Blob of a file that a crashed page had not yet recorded", async () => {
  const disk = new DeviceDatabase(cluster, personOfUser(cluster, "ada"));
  const name = `${UNLISTED}chunk/photos/cat${BLOB}`;
  await disk.write([[name, new Blob(["cat"])]], false).finally(() => disk.close());
  expect(await disk.read(name)).toHaveLength(1);
  await (await open(() => grantOf("a", "ada"))).signOut();
  expect(await disk.read(name)).toEqual([]);
});

test("a page whose user signs out while it is away is signed out when it is restored", async () => {
  const grant = grantOf("a", "ada");
  const person = personOfUser(cluster, "ada");
  const entry = { name: JSON.stringify([person, "a", []]), terms: { person, role: "a", scopes: [], definition: {} } };
  await updateKeyring(cluster, (record) => record, { key: "1".repeat(64), persons: [], entries: [entry] });
  const away = await open(grant, { shared: false });
  transition("pagehide");
  await (await open(grant, { shared: false })).signOut();
  transition("pageshow");
  await expect.poll(() => away.status).toMatchObject({ state: "closed", signedOut: true });
});

test("forgetCluster keeps a link's unsent write and its open store, unless the user confirms", async () => {
  const grant = grantOf("a");
  const store = await open(grant);
  const person = store.status.person!;
  const disk = linkDisk(new DeviceDatabase(cluster, person), "terms", () => false);
  await disk.write([["outbox/notes/a", { write: {}, isStored: false }]], false).finally(() => disk.close());
  couriers.delete(cluster);
  await expect(forgetCluster(cluster)).rejects.toMatchObject({ name: "UnsentWritesError", unsent: 1, replicas: 0 });
  expect(await forgetCluster(cluster, { confirm: () => false })).toMatchObject({ declined: true });
  expect(store.status.signedOut).toBeUndefined();
  expect(await forgetCluster(cluster, { confirm: ({ unsent }) => unsent === 1 })).toMatchObject({ handedOver: false });
  expect(await databases()).toEqual([]);
});

/** An application whose session is in a cookie that only its server can end. */
function application() {
  const session = { user: "ada" as string | null, isOnline: true, ends: 0 };
  const grant = () => (session.isOnline ? session.user && { cluster, grant: grantOf("a", session.user) } : offline());
  const endSession = () => {
    session.ends++;
    if (session.isOnline) session.user = null;
    return new Response(null, { status: session.isOnline ? 200 : 502 });
  };
  const visit = async () => {
    const store = await openStore({ grant, endSession, seeds: [] });
    onTestFinished(() => store.close());
    return store;
  };
  return { session, visit };
}

test("a login names the cluster, which then opens offline until nobody is signed in", async () => {
  const { session, visit } = application();
  session.user = null;
  await expect(visit()).rejects.toMatchObject({ name: "AccessError" });
  session.user = "ada";
  await (await visit()).close();
  session.isOnline = false;
  const store = await visit();
  expect(store.status).toMatchObject({ cluster, person: personOfUser(cluster, "ada") });
  await store.close();
  Object.assign(session, { isOnline: true, user: null });
  await expect(visit()).rejects.toThrow("nobody is signed in");
  session.isOnline = false;
  await expect(visit()).rejects.toThrow("offline");
  await expect(openStore({ seeds: [], grant: () => grantOf("a") })).rejects.toThrow("has no `cluster`");
});

test("signOut also deletes the person's cache of a former cluster, and its unsent writes only if told to", async () => {
  const [former, next] = [cluster, newCluster().cluster];
  onTestFinished(async () => void (await forgetCluster(next)));
  const grant = grantOf("a", "ada");
  const visit = (named: string) => openStore({ grant: () => ({ cluster: named, grant }), seeds: [] });
  const hasCache = async () => (await databases()).some(({ name }) => name!.includes("/device/"));
  await (await visit(former)).close();
  await expect.poll(hasCache).toBe(true);
  await (await visit(next)).signOut();
  expect(await hasCache()).toBe(false);

  await (await visit(former)).close();
  const disk = new DeviceDatabase(former, personOfUser(former, "ada"));
  await disk.write([["outbox/notes/a", { write: {}, isStored: false }]], false).finally(() => disk.close());
  await (await visit(next)).signOut();
  expect(await hasCache()).toBe(true);
  await (await visit(next)).signOut({ discardUnsent: true });
  expect(await hasCache()).toBe(false);
});

test("signOut asks about unsent writes, and ends the session once for all tabs only if the user agrees", async () => {
  const disk = new DeviceDatabase(cluster, personOfUser(cluster, "ada"));
  const { session, visit } = application();
  await disk.write([["met", []]], false).finally(() => disk.close());
  const [store, other] = [await visit(), await visit()];
  store
    .bucket("notes")
    .put("a", "tea")
    .catch(() => undefined);
  await expect.poll(() => store.unspread.current).toBe(1);
  await store.signOut({ timeoutMs: 1, confirm: () => false });
  expect([store.status.signedOut, session.ends]).toEqual([undefined, 0]);
  await store.signOut({ timeoutMs: 1, confirm: ({ unsent }) => Promise.resolve(unsent === 1) });
  await expect.poll(() => other.status.signedOut).toBe(true);
  await Promise.all([store.signOut(), other.signOut()]);
  expect(session).toMatchObject({ user: null, ends: 1 });
});

test.each(["ada", "bob"])("after Ada's offline sign-out, a visit as %s ends only her session", async (user) => {
  const { session, visit } = application();
  const store = await visit();
  session.isOnline = false;
  await expect(store.signOut()).rejects.toThrow("the session has not ended");
  await expect(visit()).rejects.toThrow("offline");
  Object.assign(session, { isOnline: true, user });
  const outcome = await visit().then(({ status }) => status.person, String);
  expect(outcome).toContain(user === "ada" ? "nobody is signed in" : personOfUser(cluster, "bob"));
  session.user = "ada";
  expect((await visit()).status.person).toBe(personOfUser(cluster, "ada"));
});
