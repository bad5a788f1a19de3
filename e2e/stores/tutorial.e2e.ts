/** Builds the tutorial's application from the repository's sources, and follows the steps that end the tutorial. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { type Page, expect, test } from "@playwright/test";
import { build } from "vite";
import { CSS_TARGET } from "../../tool/browsers/minimum-versions.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const FOLDER = "e2e/support/tutorial";

let server: ChildProcess | undefined;

async function buildPage(): Promise<void> {
  await build({
    root: join(ROOT, FOLDER),
    configFile: false,
    logLevel: "error",
    resolve: { alias: { tabring: join(ROOT, "src/index.ts") } },
    build: { outDir: test.info().outputPath("dist"), target: CSS_TARGET },
  });
}

/** Resolves with the address that the server prints. */
async function startServer(port: string): Promise<URL> {
  const child = spawn(process.execPath, ["--import", "tsx", join(ROOT, FOLDER, "server.ts")], {
    cwd: test.info().outputPath(),
    env: {
      ...process.env,
      PORT: port,
      HOST: "127.0.0.1",
      DATA_FOLDER: "",
      TSX_TSCONFIG_PATH: join(ROOT, "tsconfig.json"),
    },
    stdio: ["ignore", "pipe", "inherit"],
  });
  server = child;
  for await (const line of createInterface(child.stdout)) if (line.startsWith("Open ")) return new URL(line.slice(5));
  throw new Error("The tutorial's server exited without printing its address.");
}

async function stopServer(): Promise<void> {
  if (server?.kill("SIGINT")) await once(server, "exit");
}
test.afterEach(stopServer);

const press = (page: Page, name: string) => page.getByRole("button", { name }).first().click();
const expectNotes = (page: Page, ...notes: string[]) =>
  expect(page.locator("li")).toHaveText(notes.map((note) => `${note} Edit Delete`));

async function signIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel("Name").fill(user);
  await page.getByLabel("Password").fill(password);
  await press(page, "Sign in");
}

async function add(page: Page, text: string): Promise<void> {
  await page.getByLabel("Note").fill(text);
  await press(page, "Add");
}

/** Runs in the page, and counts the entries of its outbox whose calls have resolved. */
async function resolvedWrites(): Promise<number> {
  const result = <Result>(request: IDBRequest<Result>) =>
    new Promise<Result>((resolve) => (request.onsuccess = () => resolve(request.result)));
  const { name } = (await indexedDB.databases()).find((each) => each.name!.includes("/device/"))!;
  const database = await result(indexedDB.open(name!));
  const values = (await result(database.transaction("values").objectStore("values").getAll())) as object[];
  database.close();
  return values.filter((value) => Object.hasOwn(value, "isStored") && !Object.hasOwn(value, "heldUntil")).length;
}

test("the tutorial shows every file of its application in full", () => {
  const page = readFileSync(join(ROOT, "docs/tutorial.md"), "utf8");
  for (const name of readdirSync(join(ROOT, FOLDER)))
    expect(page).toContain(`file=${FOLDER}/${name}\n${readFileSync(join(ROOT, FOLDER, name), "utf8")}\`\`\``);
});

test("two users of the tutorial's application share a group, within its role and its check", async ({ browser }) => {
  await buildPage();
  const { href, port } = await startServer("0");
  await using ada = await browser.newPage();
  await using bob = await browser.newPage();
  for (const page of [ada, bob]) await page.goto(href);
  await signIn(bob, "bob", "engine");
  await expect(bob.getByText("Wrong name or password.")).toBeVisible();
  await bob.goto(href);
  expect(await (await bob.request.post(`${href}grant`)).json()).toBeNull();
  expect((await bob.request.post(`${href}join/lobby`)).status()).toBe(403);
  expect((await bob.request.get(`${href}.tabring/tabring.identity`)).status()).toBe(404);
  await signIn(ada, "ada", "engine");
  await signIn(bob, "bob", "bridge");

  await press(ada, "Join lobby");
  await add(ada, "Tea");
  await expectNotes(ada, "ada: Tea");
  await expect(ada.locator("#saved")).toHaveText("Saved.");
  await expect(bob.locator("#status")).toHaveText("Online.");
  await expectNotes(bob);
  await press(bob, "Join lobby");
  await add(bob, "Jam");
  for (const page of [ada, bob]) await expectNotes(page, "ada: Tea", "bob: Jam");

  await press(bob, "Delete");
  await expect(bob.getByRole("alert")).toHaveText("This is not your note.");
  await expectNotes(bob, "ada: Tea", "bob: Jam");
  await press(ada, "Delete");
  await expectNotes(bob, "bob: Jam");
  await press(bob, "Leave lobby");
  await expectNotes(bob);

  await stopServer();
  await expect(ada.locator("#status")).toContainText("Offline");
  await add(ada, "Milk");
  await expect(ada.locator("#saved")).toHaveText("Saved on this device only.");
  await Promise.all([ada.waitForEvent("dialog").then((dialog) => dialog.dismiss()), press(ada, "Sign out")]);
  await expectNotes(ada, "bob: Jam", "ada: Milk");
  await press(ada, "Delete");
  await expectNotes(ada, "ada: Milk");
  // A call that still waits when the server returns rejects by itself, and leaves no refused write.
  await expect.poll(() => ada.evaluate(resolvedWrites)).toBe(2);
  await startServer(port);
  await expect(ada.locator("#saved")).toHaveText("Saved.");
  await expect(ada.locator("#refused")).toContainText("A deletion was not saved. This is not your note.");
  await expectNotes(ada, "bob: Jam", "ada: Milk");
  await Promise.all([ada.waitForEvent("dialog").then((dialog) => dialog.accept()), press(ada, "Discard")]);
  await expect(ada.locator("#refused")).toBeEmpty();

  await ada.reload();
  await expectNotes(ada, "bob: Jam", "ada: Milk");
  await Promise.all([ada.waitForResponse("**/sign-out"), press(ada, "Sign out")]);
  await expectNotes(ada);
  await expect(ada.getByLabel("Password")).toBeVisible();
  expect(await (await ada.request.post(`${href}grant`)).json()).toBeNull();
});

test("the tutorial's application keeps a refused note until its user retries or discards it", async ({ browser }) => {
  await buildPage();
  const { href } = await startServer("0");
  await using phone = await browser.newPage();
  await phone.goto(href);
  await signIn(phone, "ada", "engine");
  await press(phone, "Join lobby");

  for (const text of ["", "x".repeat(201)]) {
    await add(phone, text);
    await expect(phone.getByRole("alert")).toHaveText("text: Enter 1 to 200 characters.");
    await expect(phone.getByLabel("Note")).toHaveValue(text);
  }

  // The page cannot reach a server on another port, so its notes wait while Ada leaves the group.
  await stopServer();
  await expect(phone.locator("#status")).toContainText("Offline");
  for (const text of ["Tea", "Jam"]) await add(phone, text);
  await expect(phone.locator("#status")).toContainText("2 changes are waiting");
  await expect(await phone.request.post(`${(await startServer("0")).href}leave/lobby`)).toBeOK();
  await stopServer();
  await startServer(new URL(href).port);
  const refused = phone.locator("#refused p");
  await expect(refused).toHaveCount(2);
  await phone.reload();
  await expect(refused).toHaveText([/^"Tea" was not saved\. You are not allowed/, /^"Jam" was not saved/]);

  await Promise.all([phone.waitForEvent("dialog").then((dialog) => dialog.dismiss()), press(phone, "Discard")]);
  await press(phone, "Join lobby");
  await expect(phone.getByLabel("Note")).toBeVisible();
  await press(phone, "Retry");
  await expectNotes(phone, "ada: Tea");
  await Promise.all([phone.waitForEvent("dialog").then((dialog) => dialog.accept()), press(phone, "Discard")]);
  await expect(refused).toHaveCount(0);
});

test("the tutorial's server answers /health with its state, and not with the page", async ({ request }) => {
  await buildPage();
  const { href } = await startServer("0");
  expect(await (await request.get(`${href}health`)).text()).toMatch(/^ok\b/);
});

test("the tutorial's application tells a user that another device has hidden her edit", async ({ browser }) => {
  await buildPage();
  const { href, port } = await startServer("0");
  await using laptop = await browser.newPage();
  await using phone = await browser.newPage();
  for (const page of [laptop, phone]) {
    await page.goto(href);
    await signIn(page, "ada", "engine");
    await expect(page.locator("#status")).toHaveText("Online.");
  }
  await press(laptop, "Join lobby");
  await add(laptop, "Tea");
  await expectNotes(phone, "ada: Tea");

  await stopServer();
  for (const [text, page] of Object.entries({ "Green tea": laptop, "Mint tea": phone })) {
    await Promise.all([page.waitForEvent("dialog").then((dialog) => dialog.accept(text)), press(page, "Edit")]);
    await expectNotes(page, `ada: ${text}`);
  }
  await startServer(port);
  await expect(laptop.getByRole("alert")).toHaveText("A change on another device has hidden your edit: Green tea");
  for (const page of [laptop, phone]) await expectNotes(page, "ada: Mint tea");
});
