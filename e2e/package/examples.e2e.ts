/** Runs four of the examples, each on a laptop and on a phone that connects over plain HTTP. */

import { expect, type Page } from "@playwright/test";
import { FULL } from "../support/full.ts";
import { expectOnline, test } from "./fixtures.ts";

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
  await laptop.getByLabel("The drawing").click({ button: "right" });
  await press(phone, "Clear");
  expect([await ink(laptop), await ink(phone)], "after a right click, and a dismissed question").toEqual([
    [250, 750],
    [250, 750],
  ]);
  phone.once("dialog", (dialog) => void dialog.accept());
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
  await expect(laptop.getByRole("listitem")).toHaveText(["<b>Bob</b> is here"]);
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

test("form: typing on erases no colleague's text, and the choice stays until it is made", async ({ tabring, open }) => {
  const device = await open("phone", "form/");
  const [ada, bob] = [(await open("laptop", "form/")).page, device.page];
  await tabring.online();
  await expect(bob.getByLabel("Findings")).toBeEnabled();
  await device.setOffline(true);
  await ada.getByLabel("Findings").fill("The roof leaks.");
  await expect(ada.getByText("Saved.")).toBeVisible();
  await bob.getByLabel("Findings").pressSequentially("The door");
  await device.setOffline(false);
  await bob.getByRole("button", { name: "The roof leaks." }).waitFor();
  await bob.getByLabel("Findings").pressSequentially(" sticks.");
  await expect(ada.getByRole("button", { name: "The door sticks." })).toBeVisible();
  await bob.reload();
  await bob.getByRole("button", { name: "Keep all" }).waitFor();
  for (const [page, width] of FULL
    ? ([
        [ada, 1280],
        [bob, 390],
      ] as const)
    : []) {
    await page.setViewportSize({ width, height: 800 });
    await page.screenshot({ path: `test-results/shop/form-${width}.png` });
  }
  await press(bob, "Keep all");
  for (const page of [ada, bob]) {
    await expect(page.getByLabel("Findings")).toHaveValue(/^(The roof leaks\.\n?|The door sticks\.\n?){2}$/);
    await expect(page.getByRole("button")).toHaveCount(0);
  }
});

test("todo: two devices go on over a direct WebRTC link while the server is stopped", async ({ tabring, open }) => {
  const devices = [await open("laptop", "todo/"), await open("desktop", "todo/")];
  await tabring.online();
  for (const device of devices)
    await expect.poll(() => device.evaluate((store) => store.nodes().map(({ link }) => link))).toContain("webrtc");
  await tabring.server.stop();
  for (const [i, { page }] of devices.entries()) {
    await page.getByLabel("New item").fill(`item ${i}`);
    await press(page, "Add");
    for (const device of devices) await expect(device.page.getByRole("listitem")).toHaveCount(i + 1);
  }
});

test("quiz: each pupil has one vote, also through an outage, and claps add up", async ({ tabring, open }) => {
  const laptop = await open("laptop", "quiz/");
  const teacher = laptop.page;
  await teacher.getByText("I am the teacher").click();
  await expect(teacher.getByText("Next question")).toBeVisible();
  const link = (await teacher.getByText("Open another tab").getAttribute("href"))!;
  const phone = await open("phone", link);
  const [ada, bob] = [phone.page, (await open("tablet", link)).page];
  await Promise.all([press(ada, "Jupiter"), press(bob, "Mars")]);
  await expect(teacher.getByRole("listitem")).toHaveText(["Mars: 1", "Jupiter: 1", "Saturn: 0"]);
  const again = await bob.context().newPage();
  await again.goto(link);
  await press(again, "Jupiter");
  await expect(teacher.getByRole("listitem")).toHaveText(["Mars: 0", "Jupiter: 2", "Saturn: 0"]);

  await Promise.all([ada, bob, teacher].map((page) => page.getByText("Applause").dblclick()));
  for (const page of [ada, bob, teacher]) await expect(page.locator("output")).toHaveText("6");
  await press(teacher, "Next question");
  await ada.getByRole("button", { name: "Three" }).waitFor();
  await tabring.partition([phone]);
  await press(ada, "Three");
  await ada.getByText("Applause").click();
  await expect.poll(() => phone.evaluate((store) => store.unspread.current)).toBe(2);
  await tabring.heal();
  await expect(teacher.getByRole("listitem")).toHaveText(["One: 0", "Two: 0", "Three: 1"]);
  await expect(teacher.locator("output")).toHaveText("7");
  await expect(ada.getByRole("alert")).toBeHidden();
  await expectOnline(laptop, 2);

  await laptop.evaluate(async (store) => {
    store.faults.cutOff();
    const error = await store.put("a", new Uint8Array(1), { w: 2, timeoutMs: 500 }).catch((it: unknown) => it);
    dispatchEvent(new ErrorEvent("error", { error }));
  });
  await expect(teacher.getByRole("alert"), "a missed quorum, in a pupil's words").toContainText("The connection broke");
});
