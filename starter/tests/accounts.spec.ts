import { expect, test } from "tabring/playwright";
import { add, createGroup, expectSaved, items, press, sendCredentials, signedIn, status } from "./steps.ts";

test("a session survives a restart of the server, and signing out offline ends it in all tabs", async ({ tabring }) => {
  const phone = await signedIn(tabring, "ada");
  const { page } = phone;
  await createGroup(phone, "Trip");
  await tabring.server.stop();
  await add(phone, "Tent", "100");
  await expect(status(phone)).toHaveText("Offline. 1 change is waiting to be sent.");

  page.removeAllListeners("dialog");
  const asked = page.waitForEvent("dialog").then((dialog) => dialog.dismiss());
  await Promise.all([press(phone, "Sign out"), asked]);
  await tabring.server.start();
  await page.reload();
  await expectSaved(phone);

  const second = await phone.newTab();
  await expect(second.getByRole("link", { name: "Trip" })).toBeVisible();
  await phone.setOffline(true);
  await press(phone, "Sign out");
  for (const tab of [page, second]) await expect(tab.getByLabel("Password")).toBeVisible();
  await phone.setOffline(false);
  expect((await page.request.post("/api/grant")).status()).toBe(401);

  await sendCredentials(phone, "Create account", "Ada", "another password");
  await expect(page.getByRole("alert")).toHaveText("That name is taken.");
  await sendCredentials(phone, "Sign in", "ada", "another password");
  await expect(page.getByRole("alert")).toHaveText("Wrong name or password.");

  // The next user of this browser sees nothing of the first.
  await sendCredentials(phone, "Create account", "bob-with-a-very-long-user-name");
  await expectSaved(phone);
  await expect(items(phone, "Groups")).toHaveCount(0);

  // On a phone, the header fits on one line even with that name.
  await page.setViewportSize({ width: 360, height: 640 });
  expect((await page.getByRole("banner").boundingBox())?.height).toBeLessThan(60);
  await press(phone, "Sign out");
  await sendCredentials(phone, "Sign in", "ada");
  await expect(items(phone, "Expenses")).toHaveText(["Tent ada €100.00"]);
  expect(phone.errors).toEqual([]);
});
