import { expect, test } from "tabring/playwright";
import { add, createGroup, expectSaved, items, join, press, save, signedIn, toggle, type } from "./steps.ts";

test("a group is created once, and its first member settles what a former member has left", async ({ tabring }) => {
  const [ada, bob] = [await signedIn(tabring, "ada"), await signedIn(tabring, "bob")];
  const link = ada.page.getByLabel("Invitation link");

  await test.step("a lost reply does not make a second group", async () => {
    await ada.page.evaluate(() => {
      const fetch = window.fetch.bind(window);
      window.fetch = async (...request) => {
        if (request[0] !== "/api/groups/create") return fetch(...request);
        window.fetch = fetch;
        await fetch(...request);
        throw new TypeError("Failed to fetch");
      };
    });
    await type(ada.page, "New group", "Trip");
    await press(ada, "Create");
    await expect(ada.page.getByRole("alert")).toContainText("did not answer");
    await createGroup(ada, "Trip");
    expect(await tabring.server.store.bucket("groups").list()).toHaveLength(1);
  });

  await test.step("a link ends when a member leaves", async () => {
    const old = await link.inputValue();
    await join(bob, old);
    for (const title of ["Bread", "Jam"]) await add(bob, title, "410");
    await expectSaved(bob);
    const [id] = (await tabring.server.store.bucket("expenses").list()).map(({ key }) => key);
    for (const { page } of [ada, bob])
      expect((await page.request.post("/api/expenses/correct", { data: { id, fields: null } })).status()).toBe(403);
    await press(bob, "Leave");
    await expect(items(ada, "Members")).toHaveCount(1);
    await join(bob, old);
    await expect(bob.page.getByRole("alert")).toContainText("This invitation has ended");
  });

  await test.step("the former member's expenses can be filtered, corrected and deleted", async () => {
    await expect(ada.page.getByLabel("Paid by")).toContainText("bob");
    await ada.page.getByLabel("Paid by").selectOption("bob");
    await toggle(ada, "Bread");
    await save(ada, "Amount", "4.10");
    await toggle(ada, "Jam");
    await press(ada, "Delete");
    await expect(items(ada, "Expenses")).toHaveText(["Bread bob €4.10"]);
  });

  await test.step("a link ends when the first member replaces it", async () => {
    const old = await link.inputValue();
    await press(ada, "Replace the link");
    await expect(link).not.toHaveValue(old);
    await join(bob, old);
    await expect(bob.page.getByRole("alert")).toContainText("This invitation has ended");
  });
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});
