/** Fails on purpose, so that `test-trace.e2e.ts` gets a real attachment. */

import { expect, test } from "../../../playwright/index.ts";
import { addNote } from "../notes.ts";

test("an offline device sees <b>every</b> note", async ({ tabring }) => {
  const [ada, bob] = [await tabring.device("ada"), await tabring.device("bob")];
  const cy = await tabring.device("cy", { light: true });
  await tabring.online();
  await cy.crash();
  await bob.setOffline(true);
  await addNote(ada.page, "late");
  await tabring.converged([ada, tabring.server]);
  await ada.freeze();
  expect(await bob.page.getByRole("listitem").allTextContents()).toContain("late");
});
