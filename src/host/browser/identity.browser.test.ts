/**
 * Identities with the browser's real locks and IndexedDB. Frames of this origin act as other tabs, because they
 * share locks and databases.
 */

import { deleteDB, openDB } from "idb";
import { afterEach, describe, expect, test, vi } from "vitest";
import { toHex } from "../../base/bytes.ts";
import { defaultParameters } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { META_KEY } from "../driver/node-disk.ts";
import { encodeMeta } from "../wire/node-meta.ts";
import { heldHere } from "./held-locks.ts";
import { claimFounding, claimIdentity, discardIdentity, type Identity } from "./identity.ts";
import { IndexedDbStorage, openNodeDatabase } from "./indexeddb-storage.ts";
import { SCHEMA_VERSION } from "./node-database-upgrade.ts";
import { usable } from "./page-checks.ts";
import { pageClock } from "./page-clock.ts";
import { DatedJournal } from "./slot-dates.ts";
import { claimSlot } from "./slot-takeover.ts";
import { deleteSlots, storedClusters, profileZone, slotDatabaseName } from "./slots.ts";

/** A fake sessionStorage for one tab, independent of the tab that runs the tests. */
function tabMemory(copyOf: Record<string, string> = {}) {
  const items = new Map(Object.entries(copyOf));
  return {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: (key: string, value: string) => void items.set(key, value),
    copy: () => tabMemory(Object.fromEntries(items)),
  };
}

const claims: Identity[] = [];
const clusters: string[] = [];
const freshCluster = () => {
  const cluster = `test-${crypto.randomUUID()}`;
  clusters.push(cluster);
  return cluster;
};
async function claim(cluster: string, session = tabMemory(), reloaded = false): Promise<Identity> {
  const identity = await claimIdentity({ cluster, session, reloaded });
  claims.push(identity);
  return identity;
}

afterEach(async () => {
  for (const identity of claims.splice(0)) await identity.release();
  for (const cluster of clusters.splice(0)) expect((await deleteSlots(cluster)).held).toEqual([]);
});

/** The view of a node that has met its cluster. */
const tokens = Array.from({ length: defaultParameters.partitions }, () => ({
  owner: "a".repeat(32) as NodeId,
  version: 1,
}));
const view = { parameters: defaultParameters, members: [], claims: tokens, buckets: [] };

async function remember(identity: Identity, value: Uint8Array): Promise<void> {
  const storage = new IndexedDbStorage(identity);
  await storage.open();
  await storage.commit([{ store: "meta", key: META_KEY, value }], "strict");
  await storage.close();
}

async function idOf({ publicKey }: CryptoKeyPair): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", await crypto.subtle.exportKey("raw", publicKey));
  return toHex(new Uint8Array(hash, 0, 16));
}

describe("claimIdentity", () => {
  test("the first claim needs no Ed25519", async () => {
    const generateKey = crypto.subtle.generateKey.bind(crypto.subtle);
    vi.spyOn(crypto.subtle, "generateKey").mockImplementation((algorithm, ...rest) =>
      JSON.stringify(algorithm).includes("Ed25519")
        ? Promise.reject(new DOMException("Unrecognized name", "NotSupportedError"))
        : generateKey(algorithm, ...rest),
    );
    const identity = await claim(freshCluster());
    expect(identity).toMatchObject({ slot: 0, origin: "new" });
  });

  test("a stored Ed25519 identity keeps its id", async () => {
    const cluster = freshCluster();
    const pair = await crypto.subtle.generateKey({ name: "Ed25519" }, false, ["sign", "verify"]);
    const { database } = await openNodeDatabase(slotDatabaseName(cluster, 0), {});
    await database.put("identity", pair, "node");
    database.close();
    expect(await claim(cluster)).toMatchObject({ slot: 0, origin: "taken-up", node: await idOf(pair) });
  });

  test("claims at the same moment get different slots and ids", async () => {
    const cluster = freshCluster();
    const identities = await Promise.all(Array.from({ length: 4 }, () => claim(cluster)));
    expect(identities.map(({ slot }) => slot).sort()).toEqual([0, 1, 2, 3]);
    expect(new Set(identities.map(({ node }) => node)).size).toBe(4);
  });

  test("a tab that returns resumes its own slot and data, even if a lower slot is free", async () => {
    const cluster = freshCluster();
    const first = await claim(cluster);
    const tab = tabMemory();
    const second = await claim(cluster, tab);
    const storage = new IndexedDbStorage(second);
    await storage.open();
    await storage.commit([{ store: "records", key: "k", value: Uint8Array.of(5) }], "relaxed");
    await storage.close();
    await first.release();
    await second.release();
    const again = await claim(cluster, tab);
    expect(again).toMatchObject({ origin: "resumed", slot: 1, node: second.node, storeId: second.storeId });
    const reopened = new IndexedDbStorage(again);
    await reopened.open();
    expect(await reopened.read([{ store: "records", key: "k" }])).toEqual([Uint8Array.of(5)]);
    await reopened.close();
  });

  test("releasing twice does not affect a later claim of the slot", async () => {
    const [cluster, tab] = [freshCluster(), tabMemory()];
    const first = await claim(cluster, tab);
    await first.release();
    await claim(cluster, tab);
    await first.release();
    const requests = vi.spyOn(navigator.locks, "request");
    await claim(cluster, tab, true);
    // Requesting that lock would make this page wait for itself.
    expect(requests.mock.calls.map(([name]) => name)).not.toContain(first.databaseName);
    requests.mockRestore();
  });

  test("a duplicated tab finds the lock held and becomes another node", async () => {
    const cluster = freshCluster();
    const tab = tabMemory();
    const original = await claim(cluster, tab);
    const copy = await claim(cluster, tab.copy(), true);
    expect(copy).toMatchObject({ origin: "new", slot: 1 });
    expect(copy.node).not.toBe(original.node);
  });

  test("a new tab takes over the lowest slot whose tab is gone", async () => {
    const cluster = freshCluster();
    const all = [await claim(cluster), await claim(cluster), await claim(cluster)];
    await all[2]!.release();
    await all[1]!.release();
    expect(await claim(cluster)).toMatchObject({ origin: "taken-up", slot: 1, node: all[1]!.node });
    expect(await claim(cluster)).toMatchObject({ origin: "taken-up", slot: 2, node: all[2]!.node });
    expect(await claim(cluster)).toMatchObject({ origin: "new", slot: 3 });
  });

  test("a new tab takes the most recently written free slot, but a returning tab resumes its own", async () => {
    const [cluster, tab] = [freshCluster(), tabMemory()];
    const all = [await claim(cluster, tab), await claim(cluster), await claim(cluster)];
    const wall = vi.spyOn(pageClock, "wall");
    for (const [i, identity] of all.entries()) {
      await remember(identity, encodeMeta({ incarnation: 1, view, unopened: [] }));
      wall.mockReturnValue([1_000, 3_000, 2_000][i]!);
      const journal = new DatedJournal(new IndexedDbStorage(identity), pageClock);
      await journal.open();
      await journal.commit([{ store: "records", key: "k", value: Uint8Array.of(5) }], "relaxed");
      await journal.close();
      await identity.release();
    }
    wall.mockRestore();
    expect(await claim(cluster)).toMatchObject({ origin: "taken-up", slot: 1 });
    expect(await claim(cluster, tab)).toMatchObject({ origin: "resumed", slot: 0 });
  });

  test("a tab whose node has left takes over a free node with data rather than creating a new one", async () => {
    const cluster = freshCluster();
    const tab = tabMemory();
    const [left, member] = [await claim(cluster, tab), await claim(cluster)];
    await remember(member, encodeMeta({ incarnation: 1, view, unopened: [] }));
    await discardIdentity(left);
    await left.release();
    await member.release();
    expect(await claim(cluster, tab)).toMatchObject({ origin: "taken-up", slot: 1, node: member.node });
    // All nodes with data are in use now, so the next tab gets a new one.
    expect(await claim(cluster)).toMatchObject({ origin: "new", slot: 0 });
  });

  test("a node that has not met its cluster is resumed only if no node with data is free", async () => {
    const cluster = freshCluster();
    const tab = tabMemory();
    const [waiting, other, member] = [await claim(cluster, tab), await claim(cluster), await claim(cluster)];
    for (const identity of [waiting, other, member]) await identity.release();
    expect(await claim(cluster, tab, true)).toMatchObject({ origin: "resumed", slot: 0 });
    await claims.at(-1)!.release();
    await remember(member, encodeMeta({ incarnation: 1, view, unopened: [] }));
    expect(await claim(cluster, tab, true)).toMatchObject({ origin: "taken-up", slot: 2, node: member.node });
    expect(await claim(cluster)).toMatchObject({ origin: "taken-up", slot: 0, node: waiting.node });
  });

  test("a reload waits until the old page has freed the lock", async () => {
    const cluster = freshCluster();
    const tab = tabMemory();
    const before = await claim(cluster, tab);
    await before.release();
    // Another page holds the lock a little longer, as the old page does in a reload.
    const frame = document.body.appendChild(document.createElement("iframe"));
    const name = slotDatabaseName(cluster, 0);
    let free = (): void => {};
    let held: Promise<unknown> = Promise.resolve();
    await new Promise<void>((taken) => {
      held = frame.contentWindow!.navigator.locks.request(name, () => {
        taken();
        return new Promise<void>((resolve) => (free = resolve));
      });
    });
    const resuming = claim(cluster, tab, true);
    for (let waiting = false; !waiting;)
      waiting = (await navigator.locks.query()).pending?.some((lock) => lock.name === name) ?? false;
    free();
    await held;
    expect(await resuming).toMatchObject({ origin: "resumed", slot: 0, node: before.node });
    frame.remove();
  });

  test("the slot of a tab that was killed is free, with its data", async () => {
    const cluster = freshCluster();
    const before = await claim(cluster);
    await before.release();
    const frame = document.body.appendChild(document.createElement("iframe"));
    const name = slotDatabaseName(cluster, 0);
    await new Promise<void>((held) => {
      void frame
        .contentWindow!.navigator.locks.request(name, () => {
          held();
          return new Promise<void>(() => {});
        })
        .catch(() => {});
    });
    expect((await claim(cluster)).slot).toBe(1);
    frame.remove();
    for (let gone = false; !gone;) gone = !(await navigator.locks.query()).held?.some((lock) => lock.name === name);
    expect(await claim(cluster)).toMatchObject({ slot: 0, origin: "taken-up", node: before.node });
  });

  test("a tab that has lost its slot can write nothing more, and the slot's new holder can", async () => {
    const frozen = await claim(freshCluster());
    const before = new IndexedDbStorage(frozen);
    await before.open();
    const write = (value: number) => [{ store: "records", key: "k", value: Uint8Array.of(value) } as const];
    await before.commit(write(1), "relaxed");
    // The thief is another page.
    heldHere.delete(frozen.databaseName);
    const thief = (await claimSlot(usable({}), frozen.databaseName, "steal"))!;
    await frozen.stolen;
    await expect(before.commit(write(2), "relaxed")).rejects.toThrow("ConstraintError");
    await expect(before.append([], "relaxed", [9, Uint8Array.of(2)])).rejects.toThrow("ConstraintError");
    const after = new IndexedDbStorage({ ...frozen, ...thief });
    await after.open();
    const range = { after: "", before: "z", countMax: 9, bytesMax: 99 };
    expect((await after.scan("records", range)).entries).toEqual([["k", Uint8Array.of(1)]]);
    expect(await after.readRows(2, Infinity)).toEqual([]);
    await after.commit(write(3), "relaxed");
    await Promise.all([before.close(), after.close(), thief.release()]);
  });

  test("if the data is deleted, the identity is gone too", async () => {
    const cluster = freshCluster();
    const tab = tabMemory();
    const before = await claim(cluster, tab);
    await before.release();
    await deleteDB(before.databaseName);
    const after = await claim(cluster, tab);
    expect(after).toMatchObject({ origin: "new", slot: 0 });
    expect(after.node).not.toBe(before.node);
  });

  test("a storage refuses a database that was deleted since its identity was claimed", async () => {
    const identity = await claim(freshCluster());
    await deleteDB(identity.databaseName);
    let wiped = 0;
    const storage = new IndexedDbStorage({ ...identity, onWiped: () => wiped++ });
    await expect(storage.open()).rejects.toThrow(/no longer exists/);
    expect(wiped).toBe(1);
  });

  test("a database of a later release is left alone, and no empty node starts beside it", async () => {
    const cluster = freshCluster();
    const first = await claim(cluster);
    await first.release();
    (await openDB(first.databaseName, SCHEMA_VERSION + 1)).close();
    await expect(claim(cluster)).rejects.toMatchObject({ name: "NewerDatabaseError" });
  });

  test("one corrupt database does not prevent a tab from starting", async () => {
    const cluster = freshCluster();
    (await openDB(slotDatabaseName(cluster, 0), 1)).close();
    expect(await claim(cluster)).toMatchObject({ origin: "new", slot: 1 });
  });

  test("two clusters share neither slots nor databases", async () => {
    const [a, b] = [freshCluster(), freshCluster()];
    const tab = tabMemory();
    const inA = await claim(a, tab);
    const inB = await claim(b, tab);
    expect([inA.slot, inB.slot]).toEqual([0, 0]);
    expect(inA.node).not.toBe(inB.node);
    expect(inA.databaseName).not.toBe(inB.databaseName);
  });
});

describe("claimFounding", () => {
  test("only one of several tabs gets the claim, and another can get it after its release", async () => {
    const cluster = freshCluster();
    const tabs = [await claim(cluster), await claim(cluster), await claim(cluster)];
    const foundings = await Promise.all(tabs.map((tab) => claimFounding(cluster, tab)));
    const granted = foundings.flatMap((release) => release ?? []);
    expect(granted).toHaveLength(1);
    expect(await claimFounding(cluster, tabs[0]!)).toBeUndefined();
    await granted[0]!();
    const next = await claimFounding(cluster, tabs[2]!);
    expect(next).toBeDefined();
    await next!();
  });

  test("no node may bootstrap once another node of this browser has met the cluster", async () => {
    const cluster = freshCluster();
    const [member, other] = [await claim(cluster), await claim(cluster)];
    await remember(member, encodeMeta({ incarnation: 1, view: undefined, unopened: [] }));
    const release = await claimFounding(cluster, other);
    expect(release).toBeDefined();
    await release!();
    await remember(member, encodeMeta({ incarnation: 1, view, unopened: [] }));
    expect(await claimFounding(cluster, other)).toBeUndefined();
    // A node's own membership does not block its claim. Bootstrapping again then has no effect.
    await (await claimFounding(cluster, member))!();
    await remember(member, Uint8Array.of(1, 2, 3));
    expect(await claimFounding(cluster, other)).toBeUndefined();
  });
});

test("storedClusters lists those with a database; deleteSlots keeps slots in use and other clusters", async () => {
  const [kept, forgotten] = [freshCluster(), freshCluster()];
  await (await claim(kept)).release();
  const inUse = await claim(forgotten);
  await (await claim(forgotten)).release();
  expect(await storedClusters()).toEqual(expect.arrayContaining([kept, forgotten]));
  expect(await deleteSlots(forgotten)).toEqual({ deleted: [1], held: [0] });
  await inUse.release();
  expect(await deleteSlots(forgotten)).toEqual({ deleted: [0], held: [] });
  const known = await storedClusters();
  expect(known).toContain(kept);
  expect(known).not.toContain(forgotten);
});

test("tabs that start together get the same zone", async () => {
  const zones = await Promise.all([profileZone(), profileZone(), profileZone()]);
  expect(zones[0]).toMatch(/^[0-9a-f]{32}$/);
  expect(new Set([...zones, await profileZone()]).size).toBe(1);
});
