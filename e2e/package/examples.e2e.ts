/** Runs five of the examples, each on a laptop and on a phone that connects over plain HTTP. */

import { cpSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { expect, type Page } from "@playwright/test";
import type { Device } from "../../playwright/index.ts";
import { overPlainHttp } from "../support/plain-http.ts";
import { expectOnline, test } from "./fixtures.ts";
import { outside } from "./folders.ts";

const press = (page: Page, name: string) => page.getByRole("button", { name }).click();

test("whiteboard: a stroke appears at the same place on a screen of another size", async ({ open }) => {
  const [laptop, phone] = [(await open("laptop", "whiteboard/")).page, (await open("phone", "whiteboard/")).page];
  const drawAt = async (page: Page, share: number) => {
    const { x, y, width, height } = (await page.getByLabel("The drawing").boundingBox())!;
    await page.mouse.move(x + width / 4, y + height * share);
    await page.mouse.down();
    await page.mouse.move(x + width * 0.75, y + height * share);
    await page.mouse.up();
  };
  const ink = (page: Page) =>
    page.evaluate(() => {
      const pen = document.querySelector("canvas")!.getContext("2d")!;
      return [250, 500, 750].filter((y) => pen.getImageData(500, y, 1, 1).data[3]! > 0);
    });
  await Promise.all([drawAt(laptop, 0.25), drawAt(phone, 0.75)]);
  for (const page of [laptop, phone]) await expect.poll(() => ink(page)).toEqual([250, 750]);
  await press(phone, "Clear");
  await expect.poll(() => ink(laptop)).toEqual([]);
});

test("presence: a visitor appears, types, and is gone when the page is closed", async ({ open }) => {
  const { page: laptop } = await open("laptop", "presence/");
  await laptop.getByLabel("Your name").fill("Ada");
  await laptop.getByLabel("Your name").blur();
  const { page: phone } = await open("phone", "presence/");
  await expect(phone.getByRole("listitem")).toHaveText(["Ada is here"]);
  await phone.getByLabel("Your name").fill("<b>Bob</b>");
  await expect(laptop.getByRole("listitem")).toHaveText(["<b>Bob</b> is typing …"]);
  await phone.close();
  await expect(laptop.getByRole("listitem")).toHaveText(["Nobody else is here."]);
});

test("form: what is typed without a network survives a reload and reaches the phone", async ({ tabring, open }) => {
  const device = await open("laptop", "form/");
  const [laptop, phone] = [device.page, (await open("phone", "form/")).page];
  await tabring.online();
  // The field ignores keystrokes while it is loading, and `pressSequentially` does not wait until it is enabled.
  await expect(phone.getByLabel("Address")).toBeEnabled();
  await phone.getByLabel("Address").pressSequentially("7 Elm Street");
  await expect(laptop.getByLabel("Address")).toHaveValue("7 Elm Street");

  await device.setOffline(true);
  await laptop.getByLabel("Findings").fill("The roof leaks.");
  await expect(laptop.getByText("Saved.")).toBeVisible();
  await expect(laptop.getByRole("status")).toContainText("when they can be reached");
  await laptop.reload();
  await expect(laptop.getByLabel("Findings")).toHaveValue("The roof leaks.");
  await expect(phone.getByLabel("Findings")).toHaveValue("");
  await device.setOffline(false);
  await expect(phone.getByLabel("Findings")).toHaveValue("The roof leaks.");
});

test("quiz: each pupil has one vote, and simultaneous claps add up", async ({ open }) => {
  const laptop = await open("laptop", "quiz/");
  const teacher = laptop.page;
  await teacher.getByText("I am the teacher").click();
  await expect(teacher.getByText("Next question")).toBeVisible();
  const link = (await teacher.getByText("Open another tab").getAttribute("href"))!;
  const [ada, bob] = [(await open("phone", link)).page, (await open("tablet", link)).page];
  await Promise.all([press(ada, "Jupiter"), press(bob, "Mars")]);
  await expect(teacher.getByRole("listitem")).toHaveText(["Mars: 1", "Jupiter: 1", "Saturn: 0"]);
  await press(bob, "Jupiter");
  await expect(teacher.getByRole("listitem")).toHaveText(["Mars: 0", "Jupiter: 2", "Saturn: 0"]);

  await Promise.all([ada, bob, teacher].map((page) => page.getByText("Applause").dblclick()));
  for (const page of [ada, bob, teacher]) await expect(page.locator("output")).toHaveText("6");
  await press(teacher, "Next question");
  await press(ada, "Three");
  await expect(teacher.getByRole("listitem")).toHaveText(["One: 0", "Two: 0", "Three: 1"]);
  await expectOnline(laptop, 2);
});

/** Runs the login example's own server, and returns its address. */
async function loginServer(npx: (folder: string, ...args: string[]) => Promise<{ invite: string }>): Promise<string> {
  const folder = mkdtempSync(outside("tarball", "login-"));
  cpSync(outside("tarball", "site/examples/login"), join(folder, "dist"), { recursive: true });
  return (await npx(folder, process.execPath, outside("tarball", "login-server.js"), "--port", "0")).invite;
}

async function signIn({ page }: Device, name: string, password: string): Promise<Page> {
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Password").fill(password);
  await press(page, "Sign in");
  return page;
}

async function save(page: Page, plan: string): Promise<void> {
  await page.getByLabel("Your plan").fill(plan);
  await press(page, "Save");
}

const expectUnspread = (device: Device, writes: number) =>
  expect.poll(() => device.evaluate(({ unspread }) => unspread.current)).toBe(writes);

test("login: a user is one person on two devices, and writes only their own plan", async ({ npx, tabring }) => {
  const address = await loginServer(npx);
  const laptop = await tabring.device("laptop", { link: address });
  const tablet = await tabring.device("tablet", { link: address });
  await expect((await signIn(tablet, "Ada", "bridge")).getByText("Wrong name or password")).toBeVisible();
  await tablet.reopen();
  const [ada, bob] = [await signIn(laptop, "Ada", "engine"), await signIn(tablet, "Bob", "bridge")];
  await save(ada, "Write");
  await expect(bob.getByRole("listitem")).toHaveText(["Ada: Write"]);
  const phone = await signIn(await tabring.device("phone", { link: overPlainHttp(address) }), "Ada", "engine");
  await expect(phone.getByRole("listitem")).toHaveText(["Ada: Write"]);
  await save(phone, "Test");
  await expect(bob.getByRole("listitem")).toHaveText(["Ada: Test"]);
  for (const device of [laptop, tabring.devices.at(-1)!]) await expectUnspread(device, 0);

  const key = `red/${await laptop.evaluate(({ status }) => status.person)}`;
  await expect(tablet.evaluate((store, at) => store.bucket("plans").put(at, "Nap"), key)).rejects.toThrow(
    "may not write",
  );
  await press(bob, "Sign out");
  await expect(bob.getByLabel("Password")).toBeVisible();
  const cyd = await signIn(tablet, "Cyd", "circus");
  await save(cyd, "Juggle");
  await expect(cyd.getByRole("listitem")).toHaveText(["Cyd: Juggle"]);
  await expectOnline(tablet, 1);
  await expect(tablet.evaluate((store, at) => store.bucket("plans").get(at), key)).rejects.toThrow("may not read");
});

test("login: the page starts offline, keeps an unsent plan, and signs out in all tabs", async ({ npx, tabring }) => {
  const phone = await tabring.device("phone", { link: await loginServer(npx), context: { serviceWorkers: "allow" } });
  const { page, context } = phone;
  // The fixture cuts the store's links. The context also cuts the page's own requests.
  const setOffline = (offline: boolean) => Promise.all([phone.setOffline(offline), context.setOffline(offline)]);
  await save(await signIn(phone, "Ada", "engine"), "Write");
  await expect(page.getByRole("listitem")).toHaveText(["Ada: Write"]);
  await expectUnspread(phone, 0);
  await expect(page.getByRole("status")).toHaveText("Online.");
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));

  await setOffline(true);
  await page.reload();
  await expect(page.getByRole("listitem")).toHaveText(["Ada: Write"]);
  await save(page, "Hike");
  await expectUnspread(phone, 1);
  await expect(page.getByRole("status")).toHaveText("Offline. 1 change is waiting to be sent.");
  const asked = page.waitForEvent("dialog").then((dialog) => dialog.dismiss());
  await Promise.all([press(page, "Sign out"), asked]);
  await page.reload();
  await expect(page.getByRole("listitem")).toHaveText(["Ada: Hike"]);
  await setOffline(false);
  await expectUnspread(phone, 0);

  const second = await phone.newTab();
  await expect(second.getByRole("listitem")).toHaveText(["Ada: Hike"]);
  await setOffline(true);
  await press(page, "Sign out");
  for (const tab of [page, second]) {
    await expect(tab.getByLabel("Password")).toBeVisible();
    await expect(tab.locator("li")).toHaveCount(0);
  }
  await page.reload();
  await expect(page.getByRole("alert")).toContainText("You can sign in when");
  await setOffline(false);
  await page.reload();
  await signIn(phone, "Bob", "bridge");
  await expect(page.getByRole("listitem")).toHaveText(["Ada: Hike"]);
});
