/** Guests, revocation, new secrets and sealed buckets, with real servers and their data folders. */

import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { openDataFolder } from "../../src/server/storage/data-folder.ts";
import type { TabringServer } from "../../src/server/store-server.ts";
import { Client } from "../../signaling/testing/room-client.ts";
import type { Store } from "../../src/client/api.ts";
import { newSealKey } from "../../src/index.ts";
import { MemoryKeyring } from "../../src/client/store/access/keyring.ts";
import { idleSockets } from "../support/idle-sockets.ts";
import { holdsAll, linked, notes, until, world } from "../support/server-world.ts";

const PATIENT = { timeoutMs: 60_000 };
const POLL = { timeout: 60_000, interval: 10 };
const WRITER = { role: "writer", expiresMs: 3_600_000 };
const accessOf = (guest: Store) => guest.status.guest?.access;

async function invite({ store }: TabringServer) {
  await store.setRole("writer", { write: ["notes/"] });
  return store.grant(WRITER);
}

test.concurrent.for([1, 0])(
  "a guest that a server with capacity %i revokes receives nothing more, also after a restart",
  async (capacity, { expect, onTestFinished }) => {
    const { server, tab, guest } = await world(onTestFinished);
    const first = await server("first", { capacity });
    const member = await tab(first.invite, {}, 1);
    await linked(first.store, member);
    const grant = await invite(first);
    const keyring = new MemoryKeyring();
    const [eve, bob] = [await guest(grant, keyring), await guest(grant)];
    const [atEve, atBob] = [notes(eve).live("a"), notes(bob).live("a")];
    for (const live of [atEve, atBob]) live.subscribe(() => {});
    const publish = async (text: string) => {
      await notes(member).update("a", () => text, PATIENT);
      await until(() => atBob.current === text);
    };
    await publish("before");
    await until(() => atEve.current === "before");
    const seen: unknown[] = [];
    atEve.subscribe(() => seen.push(atEve.current));

    const startedAt = performance.now();
    await first.store.revoke({ person: eve.status.person! });
    await expect.poll(() => accessOf(eve), POLL).toBe("revoked");
    console.log(
      `With capacity ${capacity}, the guest was cut off after ${Math.round(performance.now() - startedAt)} ms.`,
    );
    await publish("after");
    expect(seen).not.toContain("after");

    // With the member gone, the restarted server can know of the revocation only from its own disk.
    await Promise.all([member.close(), eve.close(), bob.close()]);
    await first.close();
    const again = await server("first", { capacity });
    const moved = { ...grant, seeds: again.invite.seeds };
    const verdicts: string[] = [];
    again.store.on("trace", ({ note }) => note.what === "guest" && verdicts.push(note.verdict));
    const returning = await guest(moved, keyring);
    await expect.poll(() => verdicts[0], POLL).toBe("revoked");
    await expect(notes(returning).get("a")).rejects.toMatchObject({ code: "access", reason: "revoked" });
    const newcomer = await guest(moved);
    await expect.poll(() => accessOf(newcomer), POLL).toBe("admitted");
  },
);

test.concurrent("a revocation on a full server survives a compaction and a salvage", async ({
  expect,
  onTestFinished,
}) => {
  const { folder, server, guest } = await world(onTestFinished);
  const first = await server("first", { dataBytesMax: 1 });
  await expect(notes(first.store).put("a", "too much")).rejects.toThrow();
  const grant = await invite(first);
  await first.store.revoke({ grant: grant.id });
  await first.close();
  const { storage } = await openDataFolder({ dataFolder: join(folder, "first") });
  await storage.compact();
  await storage.close();
  // Corrupt another row in the page that holds the access list.
  const path = join(folder, "first", "tabring.db");
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(0, bytes.indexOf("privateKey"), bytes.indexOf("publicKey")));
  const notices: string[] = [];
  const again = await server("first", { dataBytesMax: 1, salvage: true, onNotice: (text) => notices.push(text) });
  expect(notices).toContainEqual(expect.stringContaining("may lack later revocations"));
  await again.admitGuests();
  const eve = await guest({ ...grant, seeds: again.invite.seeds });
  await expect.poll(() => accessOf(eve), POLL).toBe("revoked");
});

test.concurrent("two servers keep keys, tables and roles under a new secret, and refuse the old links", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab, guest } = await world(onTestFinished);
  const first = await server("first");
  const keys = Array.from({ length: 100 }, (_, i) => `${100 + i}`);
  await Promise.all(keys.map((key) => notes(first.store).put(key, key, PATIENT)));
  await first.store.setTable("seats", { partition: "seat" }, PATIENT);
  await first.store.table("seats").put({ seat: "A1" }, PATIENT);
  const oldGrant = await invite(first);
  const second = await server("second", { invite: first.invite });
  await holdsAll(second.store);
  await first.close();

  const renewed = await server("first", { newSecret: true });
  const { seeds } = renewed.invite;
  expect(seeds).toHaveLength(1);
  const [excluded, oldGuest] = [await tab({ ...first.invite, seeds }), await guest({ ...oldGrant, seeds })];
  await expect(excluded.ready()).rejects.toMatchObject({ code: "wrong-secret" });
  await expect.poll(() => accessOf(oldGuest), POLL).toBe("invalid-grant");
  await Promise.all([excluded.close(), oldGuest.close(), second.close()]);

  const follower = await server("second", { newSecret: true, invite: renewed.invite });
  await linked(renewed.store, follower.store);
  expect(follower.store.status.node).toBe(second.store.status.node);
  for (const { store } of [renewed, follower])
    expect((await store.table("seats").get({ seat: "A1" }, PATIENT)).item).toEqual({ seat: "A1" });
  const newGuest = await guest(await follower.store.grant(WRITER));
  await newGuest.ready();
  expect((await notes(newGuest).list()).map(({ value }) => value)).toEqual(keys);
});

test.concurrent("the server's folder has no plaintext of a sealed bucket", async ({ expect, onTestFinished }) => {
  const { folder, server, tab } = await world(onTestFinished);
  const options = { history: { diary: { keepMs: 3_600_000 } } };
  const first = await server("first", options);
  const seal = newSealKey();
  const ada = await tab(first.invite, {}, "light");
  await ada.ready();
  await notes(ada).put("a", "public words");
  for (const text of ["private words", "more private words"])
    await ada.bucket("diary", { seal }).update("a", () => text);
  await first.close();
  const again = await server("first", { ...options, newSecret: true });
  expect((await again.store.bucket("diary", { seal }).get("a")).value).toBe("more private words");
  await again.close();
  const files = Buffer.concat(
    readdirSync(join(folder, "first")).map((name) => readFileSync(join(folder, "first", name))),
  );
  expect(files.includes("public words")).toBe(true);
  for (const hidden of ["private words", Buffer.from("private words", "utf16le"), seal, Buffer.from(seal, "base64url")])
    expect(files.includes(hidden)).toBe(false);
});

test.concurrent("joins with the ids of a member, a light client, a guest and a server displace nobody", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab, guest } = await world(onTestFinished);
  const first = await server("first");
  const nodes: Store[] = [
    await guest(await invite(first)),
    await tab(first.invite),
    await tab(first.invite, {}, "light"),
  ];
  nodes.push((await server("second", { invite: first.invite, capacity: 0 })).store);
  await Promise.all(nodes.map((node) => linked(node, first.store)));
  const { cluster, seeds } = first.invite;
  const joins = nodes.map(({ status }) => Client.joining({ signalAddress: seeds[0]! }, status.node, cluster));
  for (const client of await Promise.all(joins)) expect(await client.next()).toMatchObject({ code: "id-in-use" });
  expect(nodes.map(({ status }) => status.seed)).toEqual(Array(4).fill("connected"));
});

test.concurrent("a guest that joins among strangers is introduced to a tab after its admission", async ({
  onTestFinished,
}) => {
  const { server, tab, guest } = await world(onTestFinished);
  const first = await server("first", { capacity: 0 });
  await idleSockets(first.invite.seeds[0]!, 40, () => first.invite.cluster);
  const member = await tab(first.invite, {}, 1);
  await linked(first.store, member);
  await linked(await guest(await invite(first)), member);
});

test.concurrent("a page that the server refuses gets the error and the reason", async ({ expect, onTestFinished }) => {
  const { server, tab } = await world(onTestFinished);
  const first = await server("first", { ownClusterOnly: true });
  const other = await tab({ ...first.invite, cluster: "other" });
  const error = await new Promise((resolve) => other.on("refused", (event) => resolve(event.error)));
  expect(error).toMatchObject({ name: "SignalingError", code: "other-cluster" });
  expect(other.status.reason).toContain("serves only its own cluster");
  await (await tab(first.invite)).ready();
});
