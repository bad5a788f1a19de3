import { expect, test } from "tabring/playwright";
import type { Group } from "../shared/data.ts";
import { add, createGroup, expectSaved, items, join, press, save, signedIn, status, toggle } from "./steps.ts";

test("a group shares expenses and receipts, until a member is removed", async ({ tabring }) => {
  const [ada, bob] = [await signedIn(tabring, "ada"), await signedIn(tabring, "bob")];
  const invitation = await createGroup(ada, "Trip");
  const photo = await ada.page.screenshot({ clip: { x: 0, y: 0, width: 40, height: 30 } });
  await add(ada, "<b>Tent</b>", "120", photo);

  await test.step("a new member sees the list, its total and the receipt", async () => {
    await join(bob, invitation);
    await add(bob, "Bread", "4.10");
    await expect(items(ada, "Expenses")).toHaveText(["Bread bob €4.10", "<b>Tent</b> ada, with receipt €120.00"]);
    await expect(bob.page.getByTestId("total")).toHaveText("Total €124.10");
    await bob.page.getByLabel("Paid by").selectOption("ada");
    await expect(bob.page.getByTestId("total")).toHaveText("Total €120.00");
    await toggle(bob, "Tent");
    await expect(bob.page.getByAltText("The receipt")).toHaveJSProperty("naturalWidth", 40);
  });

  await test.step("the server refuses what an altered page sends", async () => {
    const group = new URL(bob.page.url()).hash.slice(1);
    const [adaId, bobId] = (await tabring.server.store.bucket<Group>("groups").get(group)).value!.members;
    const id = `${group}/${await bob.evaluate((store) => store.status.person)}/1`;
    const put = (changes: object) =>
      bob.evaluate((store, value) => store.bucket("expenses").put(value.id, value), {
        ...{ id, title: "Cake", cents: 100, payer: bobId, at: 0 },
        ...changes,
      });
    await expect(put({ payer: adaId })).rejects.toThrow("only your own expenses");
    await expect(put({ cents: -100 })).rejects.toThrow("cents");
    await expect(bob.evaluate((store) => store.bucket("sessions").list())).rejects.toThrow("may not");
    const removal = await bob.page.request.post("/api/groups/remove", {
      data: { id: group, member: adaId },
    });
    expect(removal.status()).toBe(403);
  });

  await test.step("a removed member loses the group, and gets an unsent expense back", async () => {
    await bob.setOffline(true);
    await add(bob, "Cheese", "7");
    await expect(status(bob)).toHaveText("Offline. 1 change is waiting to be sent.");
    await bob.page.reload();
    await press(ada, "Remove");
    await expect(items(ada, "Members")).toHaveCount(1);
    await bob.setOffline(false);
    await expect(bob.page.getByText("You are no longer a member of Trip.")).toBeVisible();
    await expect(bob.page.getByText("Cheese (€7.00) was not saved.")).toBeVisible();
    // The card has the only copy of the expense, so it outlasts a reload and a slip of the finger.
    const asked = await bob.page.evaluate(() => {
      const questions: unknown[] = [];
      window.confirm = (question) => questions.push(question) < 0;
      document.querySelector<HTMLElement>("[aria-label='Refused change'] button:last-child")!.click();
      return questions;
    });
    expect(asked).toEqual(["Discard Cheese (€7.00)? This device has the only copy."]);
    await bob.page.reload();
    await expect(bob.page.getByText("Cheese (€7.00) was not saved.")).toBeVisible();
    await join(bob, invitation);
    await expect(bob.page.getByRole("alert")).toContainText("This invitation has ended");

    await bob.page.goto(await ada.page.getByLabel("Invitation link").inputValue());
    await expect(bob.page.getByRole("alert")).toBeHidden();
    await press(bob, "Join");
    await expect(items(bob, "Members")).toHaveCount(2);
    await press(bob, "Try again");
    await expect(ada.page.getByTestId("total")).toHaveText("Total €131.10");
  });

  await test.step("the last member to leave deletes the group", async () => {
    for (const device of [ada, bob]) {
      await expect(items(device, "Members")).toHaveCount(device === ada ? 2 : 1);
      await press(device, "Leave");
      await expect(device.page.getByText("Create a group, or open an invitation.")).toBeVisible();
    }
    await expect.poll(() => tabring.server.store.bucket("expenses").list()).toHaveLength(0);
  });
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});

test("offline edits survive a reload, merge by field, and show their conflicts", async ({ tabring }) => {
  const laptop = await signedIn(tabring, "ada");
  await createGroup(laptop, "Trip");
  await add(laptop, "Tent", "100");
  await add(laptop, "Map", "10");
  const phone = await signedIn(tabring, "phone", "ada");
  await phone.page.getByRole("link", { name: "Trip" }).click();
  await expect(items(phone, "Expenses")).toHaveCount(2);

  await phone.setOffline(true);
  await toggle(phone, "Tent");
  await save(phone, "What for", "Big tent");
  await toggle(phone, "Map");
  await save(phone, "Amount", "11");
  await expect(status(phone)).toHaveText("Offline. 2 changes are waiting to be sent.");
  await phone.page.reload();
  await expect(items(phone, "Expenses")).toHaveText(["Map ada €11.00", "Big tent ada €100.00"]);

  await toggle(laptop, "Tent");
  await save(laptop, "Amount", "150");
  await toggle(laptop, "Map");
  await save(laptop, "Amount", "12");
  await expectSaved(laptop);
  await phone.setOffline(false);
  for (const { page } of [laptop, phone])
    await expect(page.getByRole("group", { name: "two devices" }).getByRole("button")).toHaveText(["€12.00", "€11.00"]);
  await expect(phone.page.getByRole("alert")).toContainText("Another device has also changed Map.");
  await press(laptop, "€11.00");
  await expect(phone.page.getByRole("alert")).toBeHidden();
  await expect(items(phone, "Expenses")).toHaveText(["Map ada €11.00", "Big tent ada €150.00"]);

  // Saving a form does not undo what another device did while it was open.
  await toggle(phone, "Map");
  await toggle(laptop, "Map");
  await save(laptop, "Amount", "13");
  await expect(phone.page.getByTestId("total")).toHaveText("Total €163.00");
  await save(phone, "What for", "Atlas");
  await toggle(phone, "Big tent");
  await press(phone, "Delete");
  await expect(items(laptop, "Expenses")).toHaveText(["Atlas ada €13.00"]);
  expect([...laptop.errors, ...phone.errors]).toEqual([]);
});
