/** Fails on purpose, so that `trace-viewer.e2e.ts` gets the trace of an application with guests. */

import { expect, test } from "../../../playwright/index.ts";
import { briefLaunch } from "../browser.ts";
import { addNote, expectNotes } from "../notes.ts";

test.use({ launchOptions: briefLaunch(), serviceWorkers: "block" });

test("every note reaches Bob", async ({ tabring }) => {
  const [ada, bob] = [await tabring.device("ada"), await tabring.device("bob")];
  await addNote(ada.page, "early");
  await expectNotes([bob.page], ["early"]);
  await ada.setOffline(true);
  await addNote(ada.page, "late");
  await expectNotes([ada.page], ["early", "late"]);
  expect(await bob.page.getByRole("listitem").allTextContents()).toContain("late");
});
