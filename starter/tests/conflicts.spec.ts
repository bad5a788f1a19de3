import { files } from "tabring/files";
import { type Device, expect, test } from "tabring/playwright";
import { deleteOldReceipts } from "../server/old-receipts.ts";
import {
  PASSWORD,
  add,
  createGroup,
  expectSaved,
  items,
  join,
  press,
  save,
  signedIn,
  status,
  toggle,
} from "./steps.ts";

/** Receipts are told apart by their width. */
const photo = ({ page }: Device, width: number) => page.screenshot({ clip: { x: 0, y: 0, width, height: 30 } });
const row = (device: Device, title: string) => items(device, "Expenses").filter({ hasText: title });
const widthsIn = (device: Device, title: string) =>
  row(device, title)
    .getByAltText("The receipt")
    .evaluateAll((images) => images.map((image) => (image as HTMLImageElement).naturalWidth).sort((a, b) => a - b));

async function attach(device: Device, title: string, width: number) {
  await toggle(device, title);
  const file = { name: "a.png", mimeType: "image/png", buffer: await photo(device, width) };
  await row(device, title).getByLabel("Receipt").setInputFiles(file);
  await press(device, "Save");
}

test("an expense that outlives its deletion keeps its receipt, and two receipts wait for a choice", async ({
  tabring,
}) => {
  const laptop = await signedIn(tabring, "ada");
  await createGroup(laptop, "Trip");
  await add(laptop, "Tent", "100", await photo(laptop, 40));
  for (const title of ["Map", "Rope"]) await add(laptop, title, "10");
  const phone = await signedIn(tabring, "phone", "ada");
  await phone.page.getByRole("link", { name: "Trip" }).click();
  await expect(row(phone, "Tent")).toContainText("with receipt");
  await expect(items(phone, "Expenses")).toHaveCount(3);

  await phone.setOffline(true);
  await toggle(phone, "Tent");
  await save(phone, "Amount", "120");
  await attach(phone, "Map", 50);
  await attach(phone, "Rope", 60);
  await expect(status(phone)).toContainText("waiting to be sent");
  await attach(laptop, "Rope", 70);
  for (const title of ["Tent", "Map"]) {
    await toggle(laptop, title);
    await press(laptop, "Delete");
    await expect(row(laptop, title)).toBeHidden();
  }
  await expectSaved(laptop);
  await phone.setOffline(false);
  await expectSaved(phone);
  await laptop.page.reload();
  for (const device of [laptop, phone]) {
    for (const title of ["Tent", "Map"]) await expect(row(device, title)).toContainText(/with receipt.*still counts/);
    await expect.poll(() => widthsIn(device, "Rope")).toEqual([60, 70]);
  }

  await row(laptop, "Tent").getByRole("button", { name: "Keep" }).click();
  await row(laptop, "Map").getByRole("button", { name: "Delete again" }).click();
  const older = row(laptop, "Rope").locator("section").last();
  await expect(older.getByAltText("The receipt")).toHaveJSProperty("naturalWidth", 60);
  await older.getByRole("button", { name: "Keep this receipt" }).click();
  await expect(items(phone, "Expenses")).toHaveText([
    "Rope ada, with receipt €10.00",
    "Tent ada, with receipt €120.00",
  ]);
  await toggle(phone, "Rope");
  await expect.poll(() => widthsIn(phone, "Rope")).toEqual([60]);

  const { store } = tabring.server;
  for (const [days, left] of [
    [29, 3],
    [31, 2],
  ] as const) {
    await deleteOldReceipts(store, Date.now() + days * 86_400_000);
    expect(await files(store, "receipts").list()).toHaveLength(left);
  }
  expect([...laptop.errors, ...phone.errors]).toEqual([]);
});

test("a group's first member chooses between the receipts of a former member", async ({ tabring }) => {
  const [ada, bob] = [await signedIn(tabring, "ada"), await signedIn(tabring, "bob")];
  await join(bob, await createGroup(ada, "Trip"));
  await add(bob, "Rope", "10");
  const phone = await signedIn(tabring, "phone", "bob");
  await phone.page.getByRole("link", { name: "Trip" }).click();
  await expect(row(phone, "Rope")).toBeVisible();
  await phone.setOffline(true);
  await attach(phone, "Rope", 60);
  await attach(bob, "Rope", 70);
  await expect(row(ada, "Rope")).toContainText("with receipt");
  await phone.setOffline(false);
  await expect.poll(() => widthsIn(ada, "Rope")).toEqual([60, 70]);
  await expect(ada.page.getByRole("button", { name: "Keep this receipt" })).toHaveCount(0);
  await press(ada, "Remove");
  await expect(items(ada, "Members")).toHaveCount(1);
  const { key: id } = (await tabring.server.store.bucket("expenses").list())[0]!;
  const correct = async (data: object) => (await ada.page.request.post("/api/expenses/correct", { data })).status();
  expect(await correct({ id, receipt: "0".repeat(32) })).toBe(409);
  expect(await correct({ id, receipt: "0".repeat(32), fields: null })).toBe(400);
  await ada.page.getByRole("button", { name: "Keep this receipt" }).last().click();
  await expect(row(ada, "Rope")).not.toContainText("several devices");
  await toggle(ada, "Rope");
  await expect.poll(() => widthsIn(ada, "Rope")).toEqual([60]);

  const user = (await bob.context.cookies()).find(({ name }) => name === "account")!.value.split(".")[0];
  await bob.page.request.post("/api/account/delete", { data: { name: "bob", user, password: PASSWORD } });
  expect(await files(tabring.server.store, "receipts").list()).toHaveLength(0);
});

test("a reload just after adding a large receipt asks first, and keeps the receipt", async ({ tabring }) => {
  const phone = await signedIn(tabring, "ada");
  await createGroup(phone, "Trip");
  await add(phone, "Tent", "100", Buffer.concat([await photo(phone, 40), Buffer.alloc(4_000_000, "receipt")]));
  const [question] = await Promise.all([phone.page.waitForEvent("dialog"), phone.page.reload()]);
  expect(question.type()).toBe("beforeunload");
  // The user has left in spite of the question. If the browser has not finished the write, the expense is named.
  const lost = phone.page.getByText("The receipt of Tent was not saved");
  await expect(lost.or(phone.page.getByText("Online. All changes are saved."))).toBeVisible();
  await expect(lost.or(row(phone, "with receipt"))).toBeVisible();
});
