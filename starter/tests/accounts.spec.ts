import { expect, test } from "tabring/playwright";
import {
  add,
  createGroup,
  expectSaved,
  items,
  PASSWORD,
  press,
  sendCredentials,
  signedIn,
  status,
  type,
} from "./steps.ts";

// This lets a test choose its address with X-Forwarded-For.
process.env["PROXIES"] = "1";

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
  for (const tab of [page, second]) await expect(tab.getByLabel("Name")).toBeVisible();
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

test("a new password ends all sessions, and an unsent expense waits for the next sign-in", async ({ tabring }) => {
  const [laptop, phone] = [await signedIn(tabring, "ada"), await signedIn(tabring, "phone", "ada")];
  await createGroup(phone, "Trip");
  await phone.setOffline(true);
  await add(phone, "Tent", "100");

  await laptop.page.getByText("Your account", { exact: true }).click();
  await type(laptop.page, "New password", "a new one");
  async function change(current: string, repeated: string) {
    await type(laptop.page, "Current password", current);
    await type(laptop.page, "New password again", repeated);
    await press(laptop, "Change password");
  }
  await change(PASSWORD, "a typo");
  await expect(laptop.page.getByRole("alert")).toHaveText("The new passwords differ.");
  await change("a guess", "a new one");
  await expect(laptop.page.getByRole("alert")).toHaveText("Wrong password.");
  await change(PASSWORD, "a new one");
  await expect(laptop.page.getByText("Your password has been changed.")).toBeVisible();

  await phone.setOffline(false);
  await expect(phone.page.getByText("The session has ended, and some changes have not been sent.")).toBeVisible();
  await sendCredentials(phone, "Sign in", "ada");
  await expect(phone.page.getByRole("alert")).toHaveText("Wrong name or password.");
  await type(phone.page, "Password", "a new");
  await expect(phone.page.getByRole("alert")).toBeHidden();
  for (const device of [phone, laptop]) await sendCredentials(device, "Sign in", "ada", "a new one");
  await laptop.page.getByRole("link", { name: "Trip" }).click();
  await expect(items(laptop, "Expenses")).toHaveText(["Tent ada €100.00"]);
});

test("wrong passwords block one name at one address, and replies have safe headers", async ({ tabring }) => {
  const { request } = (await tabring.device("office")).page;
  const post = (path: string, name: string, address = "2001:db8:1::1") =>
    request.post(`/api/${path}`, {
      data: { name, password: PASSWORD },
      headers: { Origin: "https://example.org", "X-Forwarded-For": address },
    });
  const statuses: number[] = [];
  while (statuses.length < 31) statuses.push((await post("sign-in", statuses.length % 2 ? "ada" : " ADA")).status());
  expect(statuses).toEqual(statuses.map((_, i) => (i < 20 ? 401 : 429)));
  await post("sign-up", "ada");
  // The addresses of one IPv6 network count as one.
  expect((await post("sign-in", "ada", "2001:db8:1::2")).status()).toBe(429);
  await expect(await post("sign-in", "ada", "2001:db8:2::1")).toBeOK();

  expect((await post("sign-up", "bob")).headers()["set-cookie"]).toContain("HttpOnly; Secure");
  await expect(await post("sign-in", "bob")).toBeOK();
  expect((await request.get("/")).headers()["content-security-policy"]).toContain("frame-ancestors 'none'");
  await expect(await request.get("/health")).toBeOK();
});
