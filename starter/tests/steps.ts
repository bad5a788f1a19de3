/** What users do on the page. A device is a browser with its own storage and network. */

import { type Device, expect, type Tabring } from "tabring/playwright";

export const press = ({ page }: Device, name: string) => page.getByRole("button", { name, exact: true }).click();
export const items = ({ page }: Device, list: string) => page.getByRole("list", { name: list }).getByRole("listitem");
export const status = ({ page }: Device) => page.getByRole("status");

export async function sendCredentials(device: Device, button: string, user: string, password = "a long password") {
  await device.page.getByLabel("Name").fill(user);
  await device.page.getByLabel("Password").fill(password);
  await press(device, button);
}

/** Opens the page on a new device. Without `user`, it creates an account with the device's name. */
export async function signedIn(tabring: Tabring, name: string, user?: string): Promise<Device> {
  const device = await tabring.device(name);
  device.page.on("dialog", (dialog) => void dialog.accept());
  await sendCredentials(device, user ? "Sign in" : "Create account", user ?? name);
  await expectSaved(device);
  // From now on, the page also loads offline.
  await device.page.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
  return device;
}

export const expectSaved = (device: Device) => expect(status(device)).toHaveText("Online. All changes are saved.");

/** Returns the invitation link. */
export async function createGroup(device: Device, name: string): Promise<string> {
  await device.page.getByLabel("New group").fill(name);
  await press(device, "Create");
  return device.page.getByLabel("Invitation link").inputValue();
}

export async function join(device: Device, invitation: string): Promise<void> {
  await device.page.goto(invitation);
  await press(device, "Join");
}

export async function add({ page }: Device, title: string, amount: string, receipt?: Buffer): Promise<void> {
  const form = page.getByRole("region", { name: "New expense" });
  await form.getByLabel("What for").fill(title);
  await form.getByLabel("Amount").fill(amount);
  if (receipt)
    await form.getByLabel("Receipt").setInputFiles({ name: "a.png", mimeType: "image/png", buffer: receipt });
  await form.getByRole("button", { name: "Add" }).click();
}

/** Opens or closes the row of an expense. */
export const toggle = (device: Device, title: string) =>
  items(device, "Expenses").filter({ hasText: title }).getByRole("button").first().click();

/** Fills in the form of the open row. */
export async function save(device: Device, label: "What for" | "Amount", text: string): Promise<void> {
  await items(device, "Expenses").getByLabel(label).fill(text);
  await press(device, "Save");
}
