import { files } from "tabring/files";
import { expect, test } from "tabring/playwright";
import { add, createGroup, expectSaved, items, join, PASSWORD, press, sendCredentials } from "./steps.ts";
import { signedIn, status, toggle, type } from "./steps.ts";

test("a deleted account leaves only its amounts, and its name goes to a new person", async ({ tabring }) => {
  const [ada, bob] = [await signedIn(tabring, "ada"), await signedIn(tabring, "bob")];
  const invitation = await createGroup(ada, "Trip");
  await add(ada, "Tent", "120", await ada.page.screenshot({ clip: { x: 0, y: 0, width: 40, height: 30 } }));
  await join(bob, invitation);
  await add(bob, "Bread", "4");
  await expect(items(bob, "Expenses")).toHaveText(["Bread bob €4.00", "Tent ada, with receipt €120.00"]);
  await ada.page.getByRole("link", { name: "Your groups" }).click();
  await createGroup(ada, "Diary");
  await add(ada, "Pen", "2");
  const { store } = tabring.server;
  await expect.poll(() => store.bucket("expenses").list()).toHaveLength(3);

  await ada.page.getByRole("link", { name: "Your groups" }).click();
  await ada.page.getByText("Your account", { exact: true }).click();
  await type(ada.page, "Your password", "a guess");
  await press(ada, "Delete account …");
  await expect(ada.page.getByRole("alert")).toHaveText("Wrong password.");
  await type(ada.page, "Your password", PASSWORD);
  await press(ada, "Delete account …");
  for (const text of ["expenses (2) and receipts (1)", "You leave Trip.", "Diary is deleted"])
    await expect(items(ada, "Consequences").filter({ hasText: text })).toBeVisible();
  await press(ada, "Delete my account");
  await expect(status(ada)).toHaveText("Your account has been deleted.");

  await expect(items(bob, "Expenses")).toHaveText(["Bread bob €4.00", "Expense a deleted account €120.00"]);
  await expect(items(bob, "Members")).toHaveCount(1);
  expect(await store.bucket("expenses").list()).toHaveLength(2);
  expect(await files(store, "receipts").list()).toHaveLength(0);

  await sendCredentials(ada, "Create account", "ada");
  await expectSaved(ada);
  await join(ada, await bob.page.getByLabel("Invitation link").inputValue());
  await toggle(ada, "a deleted account");
  await expect(items(ada, "Expenses").getByRole("button")).toHaveCount(2);
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});
