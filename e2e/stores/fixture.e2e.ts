/** Tests `tabring/playwright` on a minified page that does not expose its store. */

import { type Device, expect, test } from "../../signaling/playwright.ts";
import { addNote, expectNotes } from "../support/notes.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

test.use({ tabringOptions: { staticFolder: TEST_PAGES, path: "notes/", capacity: 1, timeoutMs: 60_000 } });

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
  expect(await linksOf(ada)).toEqual(["webrtc", "websocket"]);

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

  await ada.setOffline(true);
  await addNote(ada.page, "crashed");
  await expect.poll(() => isOnDisk(ada, "crashed")).toBe(true);
  await ada.crash();
  await tabring.heal();
  await tabring.server.restart();
  await ada.reopen();
  await tabring.converged();
  await expectNotes([ada.page, phone.page, guest.page], ["crashed", "frozen"]);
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
