import { type Device, expect, test } from "tabring/playwright";

async function add({ page }: Device, book: string) {
  await page.getByLabel("Book").fill(book);
  await page.getByRole("button", { name: "Add" }).click();
}

test("both devices see a conflict in the cart, and one of them merges it", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  const bob = await tabring.device("bob");
  await tabring.online();

  await ada.setOffline(true);
  await add(ada, "Walden");
  await add(bob, "Ulysses");
  await ada.setOffline(false);
  await tabring.converged();
  for (const { page } of [ada, bob]) await expect(page.getByText("Conflict:")).toBeVisible();

  await bob.page.getByRole("button", { name: "Keep every book" }).click();
  await expect(ada.page.getByRole("listitem")).toContainText(["Ulysses", "Walden"]);
  await expect(ada.page.getByText("Conflict:")).toBeHidden();
});
