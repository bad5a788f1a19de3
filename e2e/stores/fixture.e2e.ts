/** Tests `tabring/playwright` on a minified page that does not expose its store. */

import { type Device, expect, test } from "../../playwright/index.ts";
import "../support/notes-page/notes.spec.ts";
import { addNote, expectNotes } from "../support/notes.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

// Devices join sooner when there are few partitions to copy.
const OPTIONS = { staticFolder: TEST_PAGES, path: "notes/", quorum: { partitions: 16 }, timeoutMs: 60_000 };
test.use({ tabringOptions: { ...OPTIONS, capacity: 1 } });

const linksOf = (device: Device) =>
  device.evaluate((store) =>
    store
      .nodes()
      .flatMap(({ link }) => link ?? [])
      .sort(),
  );
const isOnDisk = (device: Device, note: string) =>
  device.evaluate(async (store, key) => (await store.inspector.recordsOf(key)).record !== undefined, `notes/${note}`);

test("an offline device exchanges nothing, also after a reload and in a new tab", async ({ tabring }) => {
  const [ada, bob] = [await tabring.device("ada"), await tabring.device("bob")];
  await tabring.online();
  await expect.poll(() => linksOf(ada)).toEqual(["webrtc", "websocket"]);

  await ada.setOffline(true);
  await addNote(ada.page, "inside");
  await addNote(bob.page, "outside");
  await tabring.converged([bob, tabring.server]);
  // The store learns of a closed channel only when the browser has finished closing it.
  await expect.poll(() => linksOf(ada)).toEqual([]);
  expect(await ada.page.evaluate(() => navigator.onLine)).toBe(false);
  await ada.page.reload();
  const second = await ada.newTab();
  await expectNotes([ada.page, second], ["inside"]);
  await second.close();

  const failure = await tabring.converged(undefined, { timeoutMs: 2_000 }).catch(String);
  expect(failure).toContain("ada is offline.");
  expect(failure).toContain("ada has 1 write in its outbox.");
  expect(failure).toContain('ada is behind bob, the server on the key "notes/outside".');
  expect(failure).toContain('bob is behind ada on the key "notes/inside".');

  await ada.setOffline(false);
  await tabring.converged();
  expect([await isOnDisk(ada, "outside"), await isOnDisk(bob, "inside")]).toEqual([true, true]);
  await expectNotes([ada.page, bob.page], ["inside", "outside"]);
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});

test("a frozen, crashed or closed device returns with its disk", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  const phone = await tabring.device("phone", { light: true });
  await tabring.server.store.setRole("reader", { read: ["notes/"] });
  const guest = await tabring.device("guest", { link: await tabring.guestLink({ role: "reader" }) });
  await tabring.converged();
  const node = await ada.evaluate((store) => store.status.node);

  await ada.freeze();
  await addNote(phone.page, "frozen");
  await expect(ada.evaluate(() => 1)).rejects.toThrow("is frozen");
  await expectNotes([guest.page], ["frozen"]);
  await ada.thaw();
  await tabring.converged();

  await ada.freeze();
  await ada.crash();
  await tabring.server.restart();
  await ada.reopen();
  await tabring.converged();
  await expectNotes([ada.page, phone.page, guest.page], ["frozen"]);
  await ada.reopen();
  expect(await ada.evaluate((store) => store.status.node)).toBe(node);
});

test("a partition keeps its sides apart, whichever side has the server", async ({ tabring }) => {
  const [ada, bob] = [await tabring.device("ada"), await tabring.device("bob")];
  await tabring.converged();
  for (const [near, far] of [
    [ada, bob],
    [bob, ada],
  ] as const) {
    await tabring.partition([near, tabring.server], [far]);
    await addNote(near.page, near.name);
    await tabring.converged([near, tabring.server]);
    expect(await isOnDisk(far, near.name)).toBe(false);
  }
  await tabring.heal();
  await tabring.converged();
  await expectNotes([ada.page, bob.page], ["ada", "bob"]);
});

test("a device without WebRTC is cut off although the server relays for it", async ({ tabring }) => {
  const [ada, bob] = [await tabring.device("ada"), await tabring.device("bob")];
  await bob.context.addInitScript("delete window.RTCPeerConnection");
  await bob.reopen();
  await tabring.converged();
  expect(await linksOf(bob)).toEqual(["relayed", "websocket"]);
  for (const [note, cut] of [
    ["offline", () => bob.setOffline(true)],
    ["partition", () => tabring.partition([bob])],
  ] as const) {
    await cut();
    await addNote(ada.page, note);
    await tabring.converged([ada, tabring.server]);
    await expect.poll(() => linksOf(bob)).toEqual([]);
    expect(await isOnDisk(bob, note)).toBe(false);
    await tabring.heal();
    await tabring.converged();
    expect(await isOnDisk(bob, note)).toBe(true);
  }
});

test.describe("with a server that keeps no data", () => {
  test.use({ tabringOptions: OPTIONS });

  test("converged waits for the tables, and says whose copy is behind", async ({ tabring }) => {
    const devices = [await tabring.device("ada"), await tabring.device("bob"), await tabring.device("cy")];
    const logEndOf = (device: Device) => device.evaluate((store) => store.inspector.view?.tables?.lastIndex ?? 0);
    await tabring.online();
    await tabring.server.store.setTable("seats", { partition: "id" }, { timeoutMs: 60_000 });
    await tabring.converged();
    // Only the three voters have a copy of the tables.
    const ends = await Promise.all(devices.map(logEndOf));
    const voter = devices[ends.indexOf(Math.max(...ends))]!;

    await voter.setOffline(true);
    await tabring.server.store.table("seats").put({ id: "1a" }, { timeoutMs: 60_000 });
    await expect(tabring.converged(undefined, { timeoutMs: 2_000 })).rejects.toThrow("The tables differ");
    await tabring.heal();
    await tabring.converged();
    expect(await logEndOf(voter)).toBeGreaterThan(Math.max(...ends));
  });
});

test("a throttle applies to a device's new tab, outlasts a cut, and can be lifted", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  await tabring.online();
  expect(ada.traffic).toEqual({ sent: 0, received: 0 });
  await ada.throttle({ kbps: 10_000, latencyMs: 20 });
  await ada.reopen();
  await ada.setOffline(true);
  await tabring.server.store.bucket("drafts").put("first", "x".repeat(100_000), { w: 1 });
  await tabring.heal();
  await tabring.converged();
  expect(ada.traffic.received).toBeGreaterThan(100_000);

  // This value would need the line for 13 minutes.
  await ada.throttle({ kbps: 1 });
  await tabring.server.store.bucket("drafts").put("second", "y".repeat(100_000), { w: 1, timeoutMs: 20_000 });
  await ada.throttle(null);
  await tabring.converged();
  expect(ada.errors).toEqual([]);
});

test("wrong arguments are rejected by name, and change nothing", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  const wrong: [() => Promise<unknown>, string][] = [
    [() => tabring.device("ada"), "already has a device named ada"],
    [() => tabring.device("server"), "The name of a device"],
    [() => tabring.device("bob", { ligth: true } as never), "ligth"],
    [() => tabring.device("bob", { light: true, link: "other/" }), "Omit `light` or `link`"],
    [() => tabring.device("bob", { user: "bob" }), "Set `tabringOptions.signIn`"],
    [() => tabring.device("bob", { user: 7 as never }), "`user`"],
    [() => tabring.device("bob", { link: "http://" }), "`link`"],
    [() => tabring.device("bob", { context: { viewport: 1 as never } }), "viewport"],
    [() => tabring.partition(ada as never), "A group of partition"],
    [() => tabring.partition([ada], [ada]), "lists ada twice"],
    [() => tabring.partition(), "at least one group"],
    [() => tabring.converged({ timeoutMs: 1 } as never), "The first argument of converged"],
    [() => tabring.converged(undefined, { timeout: 1 } as never), "timeout"],
    [() => tabring.online([ada.page as never]), "The first argument of online"],
    [() => tabring.guestLink("reader" as never), "guestLink"],
    [() => ada.setOffline(undefined as never), "setOffline"],
    [() => ada.throttle(undefined as never), "The speed of throttle"],
    [() => ada.throttle({ kbps: 0 }), "kbps"],
    [() => ada.throttle({ latencyMs: -1 }), "latencyMs"],
    [() => tabring.device("bob", { throttle: { mbps: 1 } as never }), "mbps"],
    [() => ada.evaluate("store.status" as never), "evaluate"],
    [() => ada.reopen(""), "The link"],
  ];
  for (const [call, message] of wrong) {
    const error = await call().then(
      () => undefined,
      (thrown: Error) => thrown,
    );
    expect(error).toMatchObject({ code: "invalid-argument", message: expect.stringContaining(message) });
  }
  await tabring.device("bob");
  expect(tabring.devices.map(({ name, tabs }) => [name, tabs.length])).toEqual([
    ["ada", 1],
    ["bob", 1],
  ]);
});
