/** Tests that a teacher's link and a pupil's link stay apart in one browser, also with what 0.3.0 stored there. */

import { expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import type { Grant, Store } from "../api.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { RUNS } from "../../host/driver/shared-runs.ts";
import { files } from "../../files.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { Credentials } from "../store/access/credentials.ts";
import { Guest } from "../store/access/guest.ts";
import { MemoryKeyring } from "../store/access/keyring.ts";
import { randomBytes } from "../../testing/memory-nodes.ts";
import { issueGrant } from "../../host/wire/grant.ts";
import { LINK } from "./link-disk.ts";
import { savedRecords } from "./testing/saved-records.ts";
import { TabringProvider } from "../../yjs.ts";

const grades = (store: Store) => store.bucket<string>("grades");

async function school(user?: string) {
  const cluster = await MemoryCluster.of(1, "test", { r: 1, w: 1 });
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  const [server, { clock }] = [cluster.stores[0]!, cluster];
  const run = <Result>(call: Promise<Result>) => clock.during(call);
  const link = (role: string) => run(server.grant({ role, expiresMs: 3_600_000, ...(user && { user }) }));
  await run(server.setRole("teacher", { write: ["grades/", "class/"] }));
  await run(server.setRole("pupil", { write: ["class/"] }));
  await run(grades(server).put("ada", "D"));
  const [keyring, device] = [new MemoryKeyring(), new MemoryDevice()];
  let isOnline = true;
  const applyCut = (store: Store) => (isOnline ? undefined : cluster.hub.cut(server.status.node, store.status.node));
  /** Opens a tab of the browser. No time passes. */
  const start = async ({ grant }: Pick<Grant, "grant">) => {
    const n = cluster.stores.length + 1;
    const guest = new Guest(await Credentials.open({ grant, keyring, cache: true, random: randomBytes(n) }));
    cluster.devices.set(n, device);
    const starting = cluster.start(n, true, guest);
    applyCut(cluster.stores.at(-1)!);
    return starting;
  };
  return {
    server,
    device,
    run,
    link,
    start,
    /** Takes the links' prefixes off all names on the disk, which is how 0.3.0 stored them. */
    storeAsOld: (): void => {
      const entries = [...device.values].filter(([name]) => name.startsWith(LINK));
      for (const [name] of entries) device.values.delete(name);
      const old = entries.map(([name, value]) => [name.slice(name.indexOf("\0") + 1), value] as const);
      for (const [name, value] of old) if (!name.startsWith(RUNS)) device.values.set(name, value);
      for (const [key, saved] of savedRecords(old)) device.values.set(`cache/${key}\0`, saved);
    },
    teacher: await link("teacher"),
    pupil: await link("pupil"),
    pass: (ms = 3_000) => clock.pass(ms),
    open: (...given: Parameters<typeof start>) => start(...given).finally(() => clock.pass(3_000)),
    grade: async () => (await run(grades(server).get("ada"))).values,
    setOnline: (online: boolean): void => {
      isOnline = online;
      cluster.hub.heal();
      cluster.stores.slice(1).forEach(applyCut);
    },
  };
}

const CASES = [
  { build: "new", user: undefined },
  { build: "old", user: undefined },
  { build: "new", user: "one" },
] as const;

test.each(CASES)("a first visit neither reads nor changes what another link left (%o)", async ({ build, user }) => {
  const { teacher, pupil, open, start, run, pass, grade, setOnline, storeAsOld } = await school(user);
  const first = await open(teacher);
  await run(grades(first).list());
  await run(first.close());
  if (build === "old") storeAsOld();

  setOnline(false);
  const altered = issueGrant(
    { cluster: "test", secret: new Uint8Array(32).fill(1) },
    { id: teacher.id, role: "teacher", scopes: [] },
  );
  const shown: unknown[] = [];
  for (const link of [pupil, { grant: altered }]) {
    const store = await open(link);
    grades(store)
      .live()
      .subscribe((entries) => shown.push(...entries.map(({ value }) => value)));
    const calls = await run(Promise.allSettled([grades(store).get("ada"), grades(store).put("ada", "A")]));
    expect(calls).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
    await run(store.close());
  }
  setOnline(true);
  grades(await start(pupil))
    .live()
    .subscribe((entries) => shown.push(...entries.map(({ value }) => value)));
  await open(teacher);
  await pass();
  expect(shown).not.toContain("D");
  expect(await grade()).toEqual(["D"]);
});

test("a link whose role has lost a right gets nothing from a link that has it", async () => {
  const { server, teacher, pupil, open, run, pass, grade, setOnline } = await school();
  await run(server.setRole("pupil", { write: ["grades/"] }));
  await run((await open(pupil)).close());
  await run(server.setRole("pupil", {}));
  const other = await open(teacher);
  await run(grades(other).get("ada"));
  await pass();
  setOnline(false);
  const stale = await open(pupil);
  expect((await run(grades(stale).get("ada"))).value).toBeUndefined();
  await run(grades(stale).put("ada", "A"));
  await run(stale.close());
  setOnline(true);
  await open(teacher);
  expect([await grade(), other.unspread.current]).toEqual([["D"], 0]);
  expect((await open(pupil)).refusedWrites.current).toMatchObject([{ value: "A" }]);
});

test("each link opens the cache and sends the writes that it left in 0.3.0", async () => {
  const { server, teacher, pupil, open, run, grade, setOnline, storeAsOld } = await school();
  const tabs = [await open(teacher), await open(pupil)];
  await run(grades(tabs[0]!).get("ada"));
  setOnline(false);
  for (const [i, tab] of tabs.entries()) await run(tab.bucket("class").put(`${i}`, "mine"));
  for (const tab of tabs) await run(tab.close());
  storeAsOld();

  const [first, second] = [await open(teacher), await open(pupil)];
  expect((await run(grades(first).get("ada"))).value).toBe("D");
  expect((await run(second.bucket("class").list())).map(({ key }) => key)).toEqual(["1"]);
  await run(grades(first).put("ada", "B"));
  await run(second.signOut({ discardUnsent: true }));
  expect([first.unspread.current, (await open(teacher)).unspread.current]).toEqual([2, 2]);
  setOnline(true);
  const last = [await open(teacher), await open(pupil)];
  expect(last.map(({ unspread }) => unspread.current)).toEqual([0, 0]);
  expect([await grade(), await run(server.bucket("class").list())]).toMatchObject([["B"], [{ key: "0" }]]);
});

test.each([undefined, "one"])("a write that 0.3.0 took beyond a link's rights is not sent (user %s)", async (user) => {
  const { server, device, teacher, pupil, open, run, pass, grade, setOnline, storeAsOld } = await school(user);
  await run(server.setRole("pupil", { write: ["grades/"] }));
  const tab = await open(pupil);
  setOnline(false);
  await run(grades(tab).put("ada", "A"));
  await run(tab.close());
  await run(server.setRole("pupil", {}));
  setOnline(true);
  // The browser learns of the link's actual rights while the write is out of its sight.
  const stored = [...device.values];
  device.values.clear();
  await run((await open(pupil)).close());
  for (const [name, value] of stored) device.values.set(name, value);
  storeAsOld();
  await open(teacher);
  await pass(40_000);
  expect(await grade()).toEqual(["D"]);
  await open(pupil);
  const { refusedWrites } = await open(pupil);
  expect(refusedWrites.current).toMatchObject([{ value: "A" }]);
});

test("a write of 0.3.0 arrives once, whichever transaction of its delivery is the page's last", async () => {
  for (let allowed = 0, isInterrupted = true; isInterrupted; allowed++) {
    const { teacher, device, open, run, grade, setOnline, storeAsOld } = await school();
    const tab = await open(teacher);
    await run(grades(tab).get("ada"));
    setOnline(false);
    await run(grades(tab).put("ada", "B"));
    await run(tab.close());
    storeAsOld();
    setOnline(true);

    const disk = device.disk();
    let count = 0;
    const write: typeof disk.write = (...given) =>
      count++ < allowed ? disk.write(...given) : Promise.reject(new Error("The page is gone."));
    vi.spyOn(device, "disk").mockReturnValueOnce({ ...disk, write });
    await run((await open(teacher)).close());
    isInterrupted = count > allowed;
    expect(isInterrupted || allowed > 0).toBe(true);

    const { unspread } = await open(teacher);
    const left = [...device.values.keys()].filter((name) => name.includes("outbox"));
    expect([await grade(), unspread.current, left]).toEqual([["B"], 0, []]);
  }
});

test("after signOut, the disk has nothing of the link", async () => {
  const { teacher, device, open, run, pass } = await school();
  const tabs = [await open(teacher), await open(teacher)];
  await run(grades(tabs[0]!).put("bob", "B"));
  await pass();
  await run(grades(tabs[1]!).get("ada"));
  expect(device.values.size).toBeGreaterThan(0);
  await run(tabs[0]!.signOut());
  await pass();
  expect([...device.values.keys()]).toEqual([]);
});

test("a first visit counts every write that it shows, and rejects them without a word about nodes", async () => {
  const { pupil, start, pass, setOnline } = await school();
  setOnline(false);
  const store = await start(pupil);
  const notes = store.bucket<string>("class");
  const live = notes.live();
  live.subscribe(() => undefined);
  const calls = Promise.allSettled([
    notes.put("a", "tea"),
    notes.update("b", () => "milk"),
    notes.putMany([["c", "jam"]]),
    files(store, "class").put("d", new Blob(["eggs"])),
    notes.get("e"),
    store.table("seats").get({ id: 1 }),
    store.ready(),
  ]);
  await pass(200);
  expect(store.unspread.current).toBe(4);
  await pass(60_000);
  const messages = (await calls).map((call) => (call.status === "rejected" ? String(call.reason) : "resolved"));
  expect(messages.filter((text) => !/offline|online|connect/.test(text) || /node|quorum |vote/.test(text))).toEqual([]);
  expect([live.current, store.unspread.current]).toEqual([[], 0]);
});

test("a first visit counts the edits of a Yjs document, and saves them once the guest is admitted", async () => {
  const { server, pupil, start, run, pass, setOnline } = await school();
  await run(server.setRole("pupil", { documents: { write: ["text"] } }));
  setOnline(false);
  const store = await start(pupil);
  const { doc } = new TabringProvider(store, "text", new Y.Doc(), { onError: () => undefined });
  doc.getText().insert(0, "tea");
  const counts = new Set<boolean>();
  for (let step = 0; step < 20; step++) await pass(100).then(() => counts.add(store.unspread.current > 0));
  expect([...counts]).toEqual([true]);
  setOnline(true);
  await pass(60_000);
  const reader = new TabringProvider(server, "text", new Y.Doc());
  await run(reader.synced);
  expect([reader.doc.getText().toJSON(), store.unspread.current]).toEqual(["tea", 0]);
});

test("a write that is called before the first admission is on the device once the guest is admitted", async () => {
  const { server, pupil, start, open, run, pass, setOnline } = await school();
  const store = await start(pupil);
  const writing = store.bucket("class").put("a", "tea");
  writing.catch(() => undefined);
  while (store.status.guest?.access !== "admitted") await pass(1);
  setOnline(false);
  expect(await run(writing)).toHaveProperty("reached");
  await run(store.close());
  setOnline(true);
  await open(pupil);
  expect((await run(server.bucket("class").get("a"))).values).toEqual(["tea"]);
});

test("a guest's errors say that it is offline, and keep their codes", async () => {
  const { pupil, open, run, pass, setOnline } = await school();
  const store = await open(pupil);
  const notes = store.bucket<string>("class", { offline: "fail" });
  setOnline(false);
  for (const waitMs of [0, 30_000]) {
    await pass(waitMs);
    const calls = await run(Promise.allSettled([notes.get("a"), store.put("class/a", Uint8Array.of(1))]));
    const message = expect.stringMatching(/^(?!.*(node|copies|repl)).*(offline|connection)/) as unknown;
    expect(calls).toMatchObject(
      [false, true].map((mayTakeEffect) => ({ reason: { code: "quorum", message, mayTakeEffect } })),
    );
  }
});
