/** What the manual promises of a server. Each test runs against real servers and against those of `testCluster`. */

import { describe, expect, test } from "vitest";
import { z } from "zod";
import { connectionLimits } from "../../src/server/connection-limits.ts";
import { SERVER_OPTIONS } from "../../src/server/server-options.ts";
import { check } from "../../src/server/store-server.ts";
import type { Role, Store } from "../../src/client/api.ts";
import { files } from "../../src/files.ts";
import { INTERNALS, type StoreInternals } from "../../src/client/store/internals.ts";
import { configOf } from "../../src/client/store/parts.ts";
import { testCluster } from "../../src/testing.ts";
import { type Site, realSite, testSite } from "../support/server-sites.ts";
import { notes } from "../support/server-world.ts";

const KEYS = ["notes/", "photos/", "groups/{scope}/"];
const QUOTA = { limits: { storedBytes: 100_000 } };
const LARGE = "x".repeat(60_000);
const FULL = { code: "access", reason: "quota" };

async function signIn(site: Site, user: string, role: Role = {}): Promise<Store> {
  await site.server().setRole("user", { read: KEYS, write: KEYS, ...role });
  return site.guest(await site.server().grant({ role: "user", user, expiresMs: 3_600_000 }));
}

describe.each([
  ["a real server", realSite],
  ["a test cluster's server", testSite],
])("%s", (_, open) => {
  test("frees a deleted file before it refuses a write for its quota", async () => {
    const ada = await signIn(await open(1), "ada", QUOTA);
    await files(ada, "photos").put("a", new Blob([LARGE]));
    await files(ada, "photos").delete("a");
    expect(await notes(ada).put("a", LARGE)).toMatchObject({ reached: true });
    await expect(notes(ada).put("b", LARGE)).rejects.toMatchObject(FULL);
  });

  test("frees an expired value that nobody has read before it refuses a write for its quota", async () => {
    const site = await open(1);
    const ada = await signIn(site, "ada", QUOTA);
    await notes(ada).put("a", LARGE, { expiresMs: 200 });
    // A read would delete the large value, so another one tells the time.
    await notes(site.server()).put("timer", "", { expiresMs: 200 });
    await site.eventually(async () => expect((await notes(site.server()).get("timer")).value).toBeUndefined());
    expect(await notes(ada).put("b", LARGE)).toMatchObject({ reached: true });
  });

  test("stops counting what a person has stored in a group that the person has left", async () => {
    const site = await open(1);
    await site.server().addScopes("ada", ["flat"]);
    const ada = await signIn(site, "ada", QUOTA);
    await ada.bucket("groups").put("flat/a", LARGE);
    await site.server().removeScopes("ada", ["flat"]);
    await site.eventually(() => expect(ada.status.guest?.scopes).toEqual([]));
    expect(await notes(ada).put("a", LARGE)).toMatchObject({ reached: true });
  });

  test("applies its checks to guests only, also after a restart", async () => {
    const site = await open(1, { checks: { notes: check({ schema: z.string().max(3) }) } });
    const ada = await signIn(site, "ada");
    await expect(notes(ada).put("a", "coffee")).rejects.toMatchObject({ reason: "invalid" });
    await notes(site.server()).put("b", "coffee");
    await site.stop(0);
    await site.start(0);
    const bob = await signIn(site, "bob");
    await expect(notes(bob).put("a", "coffee")).rejects.toMatchObject({ reason: "invalid" });
    expect(await notes(bob).put("a", "tea")).toMatchObject({ reached: true });
  });

  test("keeps its buckets and tables across a restart, and then gets what a guest wrote meanwhile", async () => {
    const site = await open(1);
    const ada = await signIn(site, "ada");
    await site.server().setTable("seats", { partition: "seat" });
    await site.server().table("seats").put({ seat: "1a" });
    await notes(ada).put("before", "tea");
    await site.stop(0);
    await site.eventually(() => expect(ada.status.otherDevices).toBe("unreachable"));
    expect(await notes(ada).put("during", "jam")).toMatchObject({ local: true });
    await site.start(0);
    await site.eventually(() => expect(ada.unspread.current).toBe(0));
    expect(await notes(site.server()).list()).toMatchObject([{ value: "tea" }, { value: "jam" }]);
    expect((await site.server().table("seats").scan()).items).toEqual([{ seat: "1a" }]);
  });

  test("erases a user, forgets the deleted keys at a purge, and does not admit the user again", async () => {
    const site = await open(1);
    const [ada, server] = [await signIn(site, "ada"), site.server()];
    await notes(ada).put("a", "tea");
    expect(server.status.forgetting.afterMs).toBe(30 * 86_400_000);
    expect(await server.eraseUser({ user: "ada" })).toMatchObject({ deleted: ["notes/a"], complete: true });
    await server.purge();
    expect((await server.get("notes/a")).siblings).toEqual([]);
    await expect(signIn(site, "ada")).rejects.toThrow("has been erased");
  });

  test("takes `forgetAfterMs`, and refuses less than 30 seconds", async () => {
    expect((await open(1, { forgetAfterMs: 60_000 })).server().status.forgetting.afterMs).toBe(60_000);
    await expect(open(1, { forgetAfterMs: 29_000 })).rejects.toMatchObject({ name: "InvalidArgumentError" });
  });

  test("rewinds a bucket that has a `history`", async () => {
    const site = await open(1, { history: { notes: { keepMs: 3_600_000 } } });
    const server = site.server();
    await notes(server).put("a", "tea");
    const at = hostOf(server).wall() + 5;
    await site.eventually(() => expect(hostOf(server).wall()).toBeGreaterThan(at + 5));
    await notes(server).put("a", "jam");
    await server.rewind("notes", at);
    expect((await notes(server).get("a")).value).toBe("tea");
  });

  test("serves more guests at once than a tab does", async () => {
    const site = await open(1);
    await site.server().setRole("user", { write: KEYS });
    for (let i = 0; i < 50; i++) {
      const guest = await site.guest(await site.server().grant({ role: "user", user: `${i}`, expiresMs: 3_600_000 }));
      expect(await notes(guest).put(`${i}`, "here")).toMatchObject({ reached: true });
    }
    expect(site.server().guests()).toHaveLength(50);
  });

  test("hands its vote for the tables to the other server when it stops", async () => {
    const site = await open(2);
    await site.server().setTable("seats", { partition: "seat" });
    await site.server().table("seats").put({ seat: "1a" });
    const voter = Number(site.server().status.tables!.reached[0]!.node !== site.server().status.node);
    await site.stop(voter);
    const seats = site.server(1 - voter).table("seats");
    await seats.put({ seat: "1b" });
    expect((await seats.scan()).items).toHaveLength(2);
  });
});

const hostOf = (store: Store) => (store as unknown as Record<typeof INTERNALS, StoreInternals>)[INTERNALS][0];

test("both kinds of server give their stores the same parts and settings, apart from the listed ones", async () => {
  const [real, modelled] = [await realSite(1), await testSite(1)].map((site) => hostOf(site.server()).parts());
  const namesIn = (parts: object) => Object.entries(parts).flatMap(([name, part]) => (part === undefined ? [] : name));
  const onlyIn = (one: object, other: object) => namesIn(one).filter((name) => !namesIn(other).includes(name));
  const onlyReal = ["awaitReactions", "history", "holdGuests", "invite", "keepsSince", "onClosed"];
  expect(onlyIn(real!, modelled!).sort()).toEqual(onlyReal);
  const onlyModelled = ["closedTabs", "light", "quietAfterMs", "secretBytes", "unusedDevice"];
  expect(onlyIn(modelled!, real!).sort()).toEqual(onlyModelled);
  const ofMachine = { zone: "", listBytesMax: 0, quietAfterMs: 0, keepsSince: 0 };
  const crowd = connectionLimits(undefined, { filesMax: 1_048_576, memoryBytes: 2 ** 34 }).node;
  expect({ ...configOf(modelled!), ...ofMachine }).toEqual({ ...configOf(real!), ...crowd, ...ofMachine });
});

test("testCluster either takes an option of startServer, or says that it lacks it", async () => {
  const taken = ["checks", "forgetAfterMs", "history", "mailbox", "tableBytesMax"];
  for (const name of Object.keys(SERVER_OPTIONS).filter((each) => !taken.includes(each)))
    await expect(testCluster(1, { servers: 1, [name]: {} })).rejects.toMatchObject({
      name: "InvalidArgumentError",
      message: expect.stringContaining(`The test cluster lacks the option \`${name}\` of startServer`) as unknown,
    });
});
