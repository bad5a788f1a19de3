/** One read-only link to a table and to files, used by a real tab and by a script in Node. */

import { expect, test } from "../../playwright/index.ts";
import { files } from "../../src/files.ts";
import { openStore, parseInvite } from "../../src/node.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

/** The first call of a store in Node waits while Playwright compiles the code for tables. */
const PATIENT = { timeoutMs: 60_000 };

test.use({ tabringOptions: { staticFolder: TEST_PAGES, path: "notes/", capacity: 1, timeoutMs: 60_000 } });

test("a tab and a script with a read-only link read what a member wrote, and cannot write", async ({ tabring }) => {
  const { store: server } = tabring.server;
  await server.setTable("places", { partition: "trip", sort: "place" }, PATIENT);
  await server.setRole("reader", { read: ["photos/"], tables: { read: ["places"] } });
  await files(server, "photos").put("lake", new Blob(["water"]));
  const link = await tabring.guestLink({ role: "reader" });
  const [ada, guest] = [await tabring.device("ada"), await tabring.device("guest", { link })];
  await tabring.online();

  const taken = { trip: "hike", place: 1, name: "Ada" };
  await ada.evaluate((store, item) => store.table("places").put(item, { if: "absent" }), taken);
  expect(await guest.evaluate(async (store) => (await store.table("places").query("hike")).items)).toEqual([taken]);
  const signUp = guest.evaluate((store) => store.table("places").put({ trip: "hike", place: 2 }));
  await expect(signUp).rejects.toThrow("may not write");

  for (const device of [ada, guest]) await device.close();
  const script = await openStore(parseInvite(link)!);
  try {
    expect((await script.table("places").query("hike", PATIENT)).items).toEqual([taken]);
    const photos = files(script, "photos", { autoCollect: false });
    expect(await (await photos.get("lake"))?.text()).toBe("water");
    await expect(photos.delete("lake")).rejects.toThrow("may not write");
  } finally {
    await script.close();
  }
});
