/** Tests that a device's cache follows the live data, also for keys that the device never reads again. */

import { describe, expect, test } from "vitest";
import { UNLISTED } from "../../host/driver/device-disk.ts";
import { files } from "../../files.ts";
import { blobOf } from "../files/testing/file-world.ts";
import { newSealKey } from "../store/access/secret.ts";
import { INTERNALS } from "../store/internals.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";
import { savedRecords } from "./testing/saved-records.ts";

const notes = ({ store }: Tab) => store.bucket<string>("notes");

async function saved({ store }: Tab, prefix: string) {
  const { device, guest } = store[INTERNALS][0].parts();
  const disk = guest?.ownPart(device!) ?? device!;
  const all = prefix.startsWith(UNLISTED) ? await disk.read(prefix) : [...savedRecords(await disk.read(""))];
  const entries = all.filter(([name]) => name.startsWith(prefix));
  return entries.map(([name, value]) => ({
    name: name.slice(prefix.length).split(/[/\0]/)[0],
    usedAt: (value as { usedAt: number }).usedAt,
  }));
}
const savedNotes = async (tab: Tab) => (await saved(tab, "notes/")).map(({ name }) => name);
const savedFiles = async (tab: Tab) => (await saved(tab, `${UNLISTED}chunk/photos/$chunks/`)).map(({ name }) => name);

async function serverAnd(kind: "light client" | "member") {
  const cluster = await OfflineCluster.withServers(1, kind === "member" ? 1 : 0);
  const server = cluster.tabs[0]!;
  const tab = cluster.tabs[1] ?? (await cluster.light());
  const { during, pass } = cluster;
  const forget = async (...keys: string[]): Promise<void> => {
    for (const key of keys) await during(notes(server).delete(key));
    await during(server.store.purge());
  };
  return { cluster, server, tab, during, pass, forget };
}

test.each(["light client", "member"] as const)("a %s drops forgotten records, and keeps the others", async (kind) => {
  const { cluster, server, tab, during, pass, forget } = await serverAnd(kind);
  for (const key of "abc") await during(notes(tab).put(key, "old"));
  await cluster.setOffline(tab, true);
  const [, b, c] = await saved(tab, "notes/");
  await during(notes(server).update("b", () => "new"));
  await forget("a");
  await pass(5_000);
  expect(await savedNotes(tab)).toEqual(["a", "b", "c"]);
  await cluster.setOffline(tab, false, 60_000);
  expect(await saved(tab, "notes/")).toEqual([b, c]);
  await cluster.setOffline(tab, true);
  await cluster.reload(tab);
  const values = await during(Promise.all([..."abc"].map(async (key) => (await notes(tab).get(key)).value)));
  expect(values).toEqual([undefined, "new", "old"]);
});

test("short visits each continue the review", async () => {
  const { cluster, tab, during, pass, forget } = await serverAnd("light client");
  const keys = Array.from({ length: 40 }, (_, i) => `${10 + i}`);
  for (const key of keys) await during(notes(tab).put(key, "old"));
  await cluster.setOffline(tab, true);
  await forget("49");
  await cluster.setOffline(tab, false, 0);
  let visits = 0;
  for (; visits < 8 && (await savedNotes(tab)).includes("49"); visits++) {
    await cluster.reload(tab);
    await pass(1_000);
  }
  expect(visits).toBeGreaterThan(1);
  expect(await savedNotes(tab)).toEqual(keys.slice(0, -1));
});

test("a guest drops what it may no longer read, and leaves most of its rate to the page", async () => {
  const { cluster, server, during, pass, forget } = await serverAnd("light client");
  const limits = { requestsPerSecond: 5 };
  await during(server.store.setRole("pupil", { read: ["notes/"], limits }));
  const { grant } = await during(server.store.grant({ role: "pupil", expiresMs: 3_600_000 }));
  const guest = { store: await cluster.memory.guest(50, grant) } as Tab;
  for (const key of ["a", "b", "c", "open/d"]) {
    await during(notes(server).put(key, "old"));
    await during(notes(guest).get(key));
  }
  await during(server.store.setRole("pupil", { read: ["notes/open/"], limits }));
  await forget();
  await pass(2_000);
  expect(await savedNotes(guest)).toContain("c");
  await pass(30_000);
  expect(await savedNotes(guest)).toEqual(["open"]);
});

describe.each(["plain", "sealed"])("a cached %s file", (form) => {
  async function photos() {
    const world = await serverAnd("light client");
    const options = { autoCollect: false, ...(form === "sealed" && { seal: newSealKey() }) };
    const [theirs, mine] = [world.server, world.tab].map(({ store }) => files(store, "photos", options));
    for (const name of ["deleted", "kept", "replaced"]) await world.during(mine!.put(name, blobOf(10, 1)));
    await world.pass(1_000);
    await world.during(theirs!.delete("deleted"));
    await world.during(theirs!.put("replaced", blobOf(10, 2)));
    return { ...world, theirs: theirs!, mine: mine! };
  }

  test("is dropped when a list shows that it is gone", async () => {
    const { tab, mine, during, pass } = await photos();
    await during(mine.list());
    await pass(1_000);
    expect(await savedFiles(tab)).toEqual(form === "plain" ? ["kept"] : ["kept", "replaced"]);
    if (form === "plain") expect(await saved(tab, "photos/uploads/")).toEqual([]);
  });

  test("is dropped unread once the cluster has forgotten it", async () => {
    const { cluster, tab, theirs, mine, during, pass, forget } = await photos();
    await during(theirs.collect({ retainMs: 0 }));
    await forget();
    await pass(30_000);
    expect(await savedFiles(tab)).toEqual(["kept"]);
    await cluster.setOffline(tab, true);
    expect((await during(mine.get("kept")))?.size).toBe(10);
  });
});

test("an application's key that looks like an upload's record is cached", async () => {
  const { tab, during, pass } = await serverAnd("light client");
  await during(notes(tab).put(`uploads/ann/${"a".repeat(32)}`, "mine"));
  await pass(1_000);
  expect(await savedNotes(tab)).toEqual(["uploads"]);
});
