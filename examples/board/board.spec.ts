/**
 * Tests the board through its page. Each test has its own server, and each device its own disk.
 *
 * Run them with `npx playwright test -c examples/board`. They build the page first.
 */

import { execFile } from "node:child_process";
import { truncate, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { type Device, expect, type Tabring, test } from "tabring/playwright";

const region = ({ page }: Device, name: string) => page.getByRole("region", { name });
const button = ({ page }: Device, name: string) => page.getByRole("button", { name, exact: true });
const status = ({ page }: Device) => page.getByRole("status");

async function member(tabring: Tabring, name: string): Promise<Device> {
  const device = await tabring.device(name);
  await device.page.getByLabel("Your name").fill(name);
  await tabring.online();
  return device;
}

async function add(device: Device, title: string): Promise<void> {
  await device.page.getByLabel("New card").fill(title);
  await button(device, "Add").click();
  await expect(region(device, "To do")).toContainText(title);
}

async function edit(device: Device, card: string, { title, column }: { title?: string; column?: string }) {
  await button(device, `Edit ${card}`).click();
  if (title) await device.page.getByLabel("Title").fill(title);
  if (column) await device.page.getByLabel("Column").selectOption(column);
  await button(device, "Save").click();
  await expect(device.page.getByRole("dialog")).toBeHidden();
}

function report(link: string) {
  const options = { cwd: new URL(".", import.meta.url), env: { ...process.env, TABRING_LINK: link } };
  return promisify(execFile)(process.execPath, ["--import", "tsx", "report.ts"], options);
}

test("an offline rename and a move both survive, and two renames are shown as a conflict", async ({ tabring }) => {
  const [ada, bob] = [await member(tabring, "Ada"), await member(tabring, "Bob")];
  await expect(ada.page.getByText("Also here: Bob")).toBeVisible();
  for (const title of ["Tent", "Map"]) await add(ada, title);
  await tabring.converged();

  await ada.setOffline(true);
  await expect(status(ada)).toContainText("Offline");
  await edit(ada, "Tent", { title: "Buy a tent" });
  await edit(ada, "Map", { title: "Print a map" });
  await edit(bob, "Tent", { column: "Done" });
  await expect(button(bob, "Edit Tent")).toBeFocused();
  await edit(bob, "Map", { title: "Borrow a map" });
  await ada.page.reload();
  await expect(region(ada, "To do")).toContainText("Buy a tent");
  await expect(status(ada)).toContainText("wait to be sent");
  await expect(region(ada, "Sign-up sheet")).toContainText("Signing up needs a connection");
  await expect(button(ada, "Take place 1")).toBeDisabled();

  await tabring.heal();
  for (const device of [ada, bob]) {
    await expect(region(device, "Done").getByRole("listitem")).toHaveText(["Buy a tent Edit"]);
    const choices = device.page.getByRole("group", { name: "which title" }).getByRole("button");
    await expect(choices).toHaveText(["Borrow a map", "Print a map"]);
  }
  await expect(status(ada)).toHaveText("Connected.");
  await button(bob, "Print a map").click();
  await expect(region(ada, "To do").getByRole("listitem")).toHaveText(["Print a map Edit"]);

  // Saving a form does not undo what somebody else did while it was open.
  await button(ada, "Edit Print a map").click();
  await edit(bob, "Print a map", { column: "Doing" });
  await expect(region(ada, "Doing")).toContainText("Print a map");
  await ada.page.getByLabel("Title").fill("Draw a map");
  await button(ada, "Save").click();
  await expect(region(bob, "Doing").getByRole("listitem")).toHaveText(["Draw a map Edit"]);

  await button(ada, "Edit Draw a map").click();
  await button(ada, "Delete").click();
  await expect(region(bob, "Doing").getByRole("listitem")).toHaveCount(0);
  await bob.close();
  await expect(ada.page.getByText("You see nobody else here.")).toBeVisible();
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});

test("members share photos and places, which a guest and the report can only read", async ({ tabring }, testInfo) => {
  const [ada, bob] = [await member(tabring, "Ada"), await member(tabring, "Bob")];
  const upload = ada.page.getByLabel("Add a photo");
  const expectPhoto = async ({ page }: Device) =>
    expect(page.getByRole("img", { name: "lake.png" })).toHaveJSProperty("naturalWidth", 40);

  await test.step("a cancelled upload leaves nothing, and a finished one reaches the others", async () => {
    const huge = testInfo.outputPath("huge.png");
    await writeFile(huge, "");
    await truncate(huge, 30_000_000); // Large enough to be cancelled long before it is stored.
    await upload.setInputFiles(huge);
    await expect(ada.page.getByRole("progressbar", { name: "Upload" })).not.toHaveJSProperty("value", 0);
    await button(ada, "Cancel").click();
    const buffer = await bob.page.screenshot({ clip: { x: 0, y: 0, width: 40, height: 30 } });
    await upload.setInputFiles({ name: "lake.png", mimeType: "image/png", buffer });
    await expectPhoto(bob);
    await upload.setInputFiles({ name: "notes.png", mimeType: "image/png", buffer: Buffer.from("not a picture") });
    await expect(bob.page.getByRole("figure")).toHaveText([/lake/, /cannot show this file/]);
    await button(bob, "Remove notes.png").click();
    await expect(ada.page.getByRole("figure")).toHaveCount(1);
    expect(ada.errors).toEqual([]);
  });

  await test.step("of two people who want one place, the second is told who has it", async () => {
    await expect(button(bob, "Take place 1")).toBeEnabled();
    // Both happen in one task, so the page cannot learn of the first write before the click.
    await bob.evaluate(async (store) => {
      const first = store.table("places").put({ trip: "Saturday's trip", place: 1, name: "Cyd" });
      document.querySelector<HTMLElement>("[aria-label='Take place 1']")!.click();
      await first;
    });
    await expect(bob.page.getByRole("alert")).toHaveText("Cyd took place 1 first.");
    await button(ada, "Take place 3").click();
    await expect(region(bob, "Sign-up sheet").getByRole("listitem")).toHaveText([/Cyd/, /Free/, /Ada/, /Free/]);
    await button(bob, "Take place 2").click();
    await button(bob, "Give up place 2").click();
    await expect(button(bob, "Take place 2")).toBeEnabled();
  });

  await add(ada, "Tent");
  await tabring.server.store.bucket("cards").put("odd", { title: 7 });
  await expect(ada.page.getByText("Cards that this version cannot read: 1")).toBeVisible();
  await button(ada, "Create a read-only link").click();
  const link = await ada.page.getByLabel("Guest link").inputValue();

  await test.step("a guest sees everything, and its writes are refused", async () => {
    const guest = await tabring.device("guest", { link });
    await expect(region(guest, "To do")).toContainText("Tent");
    await expect(region(guest, "Sign-up sheet")).toContainText("3. Ada");
    await expectPhoto(guest);
    await expect(ada.page.getByText(/Also here:.*a guest/)).toBeVisible();
    await expect(guest.page.getByRole("main").locator("button, input")).toHaveCount(0);
    await expect(guest.evaluate((store) => store.bucket("cards").put("mine", {}))).rejects.toThrow("may not write");
    const signUp = guest.evaluate((store) => store.table("places").put({ trip: "Saturday's trip", place: 4 }));
    await expect(signUp).rejects.toThrow("may not write");
  });

  await test.step("the report works with all tabs closed, and fails without the server", async () => {
    await tabring.converged();
    for (const device of tabring.devices) await device.close();
    expect((await report(link)).stdout.trimEnd().split("\n")).toEqual([
      ...["To do:", "- Tent", "Doing:", "Done:", "Photos: 1"],
      ...["Saturday's trip: 2 of 4 places taken", "- Cyd", "- Ada", "Unreadable entries: 1"],
    ]);
    await tabring.server.stop();
    await expect(report(link)).rejects.toMatchObject({ code: 1, stdout: "" });
  });
});
