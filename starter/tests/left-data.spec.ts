import { type Device, expect, type Tabring, test } from "tabring/playwright";
import { add, createGroup, expectSaved, items, PASSWORD, press, save, sendCredentials } from "./steps.ts";
import { signedIn, status, toggle, type } from "./steps.ts";
import { storedOf } from "./storage.ts";

const TEXTS = ["Honeymoon", "Kayak", "Paddles", "my receipt", "adelheid"];
const expectNothingLeft = (device: Device) => expect.poll(() => storedOf(device, TEXTS)).toEqual([]);

/** The user has written on the first device, and read on the others. */
async function devicesWithData(tabring: Tabring, ...others: string[]) {
  const first = await signedIn(tabring, "adelheid");
  await createGroup(first, "Honeymoon");
  const photo = await first.page.screenshot({ clip: { x: 0, y: 0, width: 40, height: 30 } });
  // Decoders ignore what follows an image.
  await add(first, "Kayak", "100", Buffer.concat([photo, Buffer.from("my receipt")]));
  await toggle(first, "Kayak");
  await save(first, "What for", "Paddles");
  await expectSaved(first);
  await expect.poll(() => storedOf(first, TEXTS)).toEqual(expect.arrayContaining(TEXTS.slice(0, 4)));
  await first.page.getByRole("link", { name: "Your groups" }).click();
  const devices = [first];
  for (const name of others) {
    const device = await signedIn(tabring, name, "adelheid");
    await device.page.getByRole("link", { name: "Honeymoon" }).click();
    await expect.poll(() => storedOf(device, TEXTS)).toContain("Paddles");
    devices.push(device);
  }
  return devices as [Device, Device, Device];
}

test("after a sign-out, the browser has none of the user's text", async ({ tabring }) => {
  const [phone] = await devicesWithData(tabring);
  await press(phone, "Sign out");
  await expect(phone.page.getByLabel("Name")).toBeVisible();
  await expectNothingLeft(phone);
  await expect(phone.page.getByRole("button", { name: "Remove the data" })).toBeHidden();
});

test("deleting the account leaves no text on this device, an open one, or one that returns", async ({ tabring }) => {
  const [laptop, phone, tablet] = await devicesWithData(tabring, "phone", "tablet");
  const address = tablet.page.url();
  await tablet.page.goto("about:blank");
  await laptop.page.getByText("Your account", { exact: true }).click();
  await type(laptop.page, "Your password", PASSWORD);
  await press(laptop, "Delete account …");
  await press(laptop, "Delete my account");
  await expect(status(laptop)).toHaveText("Your account has been deleted.");
  await tablet.page.goto(address);
  for (const device of [laptop, phone, tablet]) await expectNothingLeft(device);
});

test("a new password erases each device, and one with an unsent change asks first", async ({ tabring }) => {
  const [laptop, phone] = await devicesWithData(tabring, "phone");
  await phone.setOffline(true);
  await add(phone, "Tent", "10");
  await expect(items(phone, "Expenses")).toHaveCount(2);
  await laptop.page.getByText("Your account", { exact: true }).click();
  await type(laptop.page, "Current password", PASSWORD);
  for (const label of ["New password", "New password again"]) await type(laptop.page, label, "a new one");
  await press(laptop, "Change password");
  await expectNothingLeft(laptop);

  await phone.setOffline(false);
  await expect(phone.page.getByText("This browser still has the data of adelheid.")).toBeVisible();
  expect(await storedOf(phone, ["Tent"])).toEqual(["Tent"]);
  await press(phone, "Remove the data");
  await expectNothingLeft(phone);
  await sendCredentials(phone, "Sign in", "adelheid", "a new one");
  await expect(items(phone, "Expenses")).toHaveCount(1);
});
