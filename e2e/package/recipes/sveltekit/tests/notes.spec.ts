import { expect, test } from "tabring/playwright";

const executablePath = process.env.CHROMIUM_PATH;
test.use({ launchOptions: executablePath ? { executablePath } : {} });

test("an offline note arrives, and the routes use the server that has restarted", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  const { page } = ada;
  await page.getByLabel("Name").fill("ada");
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("Note").fill("Tea");
  await tabring.converged();
  await tabring.server.stop();
  await page.getByRole("button", { name: "Add" }).click();
  await page.getByText("Tea").waitFor();
  await tabring.server.start();
  await page.reload();
  await tabring.converged();
  expect((await tabring.server.store.bucket("notes").get("Tea")).value).toBe("Tea");
  expect(await (await page.request.post("/grant", { data: {} })).json()).toHaveProperty("grant");
});
