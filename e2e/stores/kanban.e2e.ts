/** The example `kanban` on a static host, with the signaling server on another origin. */

import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { devices } from "@playwright/test";
import { type Tabring, expect, test } from "../../playwright/index.ts";
import {
  addCards,
  boardOf,
  buildKanban,
  cardOf,
  columnOf,
  createBoard,
  drag,
  expectBoard,
  expectSafety,
  fillIn,
  press,
  renameCard,
} from "../support/kanban.ts";
import { type StaticFiles, serveStaticFiles } from "../support/static-files.ts";

let host: StaticFiles;
test.beforeAll(async () => void (host = await serveStaticFiles(await buildKanban())));
test.afterAll(() => host.close());
test.afterEach(({ tabring }) => expect(tabring.devices.flatMap(({ errors }) => errors)).toEqual([]));

async function adasBoard(tabring: Tabring, ...titles: string[]) {
  const ada = await tabring.device("ada", { link: host.address });
  const link = await createBoard(ada.page, tabring, "Camping trip");
  await addCards(ada.page, "To do", ...titles);
  return { ada, link };
}

test.describe("with a mailbox", () => {
  const log: string[] = [];
  test.use({ tabringOptions: { mailbox: true, onNotice: (text) => log.push(text) } });

  test("three devices that take turns end equal, and the server has no text or key of theirs", async ({ tabring }) => {
    const { ada, link } = await adasBoard(tabring, "Pitch the tent", "Buy firewood");
    const handOver = async (device: typeof ada) => {
      await expectSafety(device.page, "safe");
      await device.close();
      await tabring.server.restart();
    };
    await handOver(ada);

    const bob = await tabring.device("bob", { link });
    await expectBoard(bob.page, "Pitch the tent, Buy firewood | |");
    await cardOf(bob.page, "Pitch the tent").focus();
    for (const key of ["Space", "Tab", "Space"]) await bob.page.keyboard.press(key);
    await addCards(bob.page, "Done", "Borrow a stove");
    await handOver(bob);

    const cleo = await tabring.device("cleo", { link });
    await expectBoard(cleo.page, "Buy firewood | Pitch the tent | Borrow a stove");
    await renameCard(cleo.page, "Pitch the tent", "Pitch both tents");
    const keys = await cleo.evaluate(async (store) => (await store.bucket("cards").list()).map(({ key }) => key));
    await press(cleo.page, "Edit Buy firewood");
    await press(cleo.page, "Delete card");
    await expectBoard(cleo.page, "| Pitch both tents | Borrow a stove");
    await handOver(cleo);

    for (const device of [ada, bob, cleo]) {
      await device.reopen(link);
      await expectBoard(device.page, "| Pitch both tents | Borrow a stove");
      await expect(device.page.getByLabel("Board name")).toHaveValue("Camping trip");
      await device.close();
    }

    const entries = await readdir(tabring.server.dataFolder, { recursive: true, withFileTypes: true });
    const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
    const contents = await Promise.all(files.map((file) => readFile(file)));
    const all = Buffer.concat([...contents, Buffer.from([...files, ...log].join())]);
    const texts = ["the tent", "both tents", "firewood", "a stove", "Camping", "cards/", link.split("secret=")[1]!];
    expect(keys).toHaveLength(3);
    expect([...texts, ...keys].filter((text) => all.includes(text) || all.includes(text, 0, "utf16le"))).toEqual([]);
  });

  test("boards are listed, renamed, exported, imported, left and deleted", async ({ tabring }) => {
    const { ada, link } = await adasBoard(tabring, "Tent", "Map");
    const { page } = ada;
    const questions: string[] = [];
    page.on("dialog", (dialog) => void (questions.push(dialog.message()) > 1 ? dialog.accept() : dialog.dismiss()));
    const boards = page.getByRole("listitem");
    await fillIn(page, "Board name", "Summer");
    const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Export")]);
    const text = await readFile(await download.path(), "utf8");
    // The user leaves the board at once after an edit, which must still reach the mailbox.
    const store = await ada.store();
    await page.getByLabel("New card in Done").fill("Last");
    await page.getByRole("button", { name: "Add" }).evaluate((add: HTMLElement) => {
      add.click();
      document.querySelector("a")!.click();
    });
    await expect.poll(() => store.evaluate(({ status }) => status.state)).toBe("closed");

    const copy = await createBoard(page, tabring, "Copy");
    const upload = (json: string) =>
      page.locator("[type=file]").setInputFiles({ name: "a.json", mimeType: "text/json", buffer: Buffer.from(json) });
    await upload(text.replace("To do", "Nowhere"));
    await expect(page.getByRole("alert")).toContainText(/line \d+/i);
    await upload(text);
    await expectBoard(page, "Tent, Map | |");
    await drag(page, "Map", cardOf(page, "Tent"));
    await expectBoard(page, "Map, Tent | |");
    await page.goBack();
    await expect(boards.getByRole("link")).toHaveText(["Copy", "Summer"]);

    // The first question is answered with no.
    await boards.last().getByText("Delete").click();
    await boards.last().getByText("Leave").click();
    await expect(boards.getByRole("link")).toHaveText(["Copy"]);
    await boards.getByText("Delete").click();
    await expect(boards).toHaveCount(0);
    expect(questions.map((question) => question.split(" ")[0])).toEqual(["Delete", "Leave", "No", "Delete"]);
    await page.goto(link);
    await expectBoard(page, "Tent, Map | | Last");
    await page.goto(copy);
    await expectSafety(page, "deleted");
    await expect(columnOf(page, "To do")).toBeHidden();
  });
});

test("concurrent moves give one of the two, and undo spares a colleague's change", async ({ tabring }) => {
  const { ada, link } = await adasBoard(tabring, "Tent", "Map");
  await addCards(ada.page, "Doing", "Stove");
  const bob = await tabring.device("bob", { link });
  await expectBoard(bob.page, "Tent, Map | Stove |");

  // Ada's column with Bob's position would put the tent behind the stove, and the reverse would leave it first.
  await ada.setOffline(true);
  await drag(ada.page, "Tent", cardOf(ada.page, "Stove"));
  await expectBoard(ada.page, "Map | Tent, Stove |");
  await renameCard(ada.page, "Map", "Road map");
  await cardOf(bob.page, "Tent").press("Space");
  await bob.page.keyboard.press("ArrowDown");
  await bob.page.keyboard.press("Space");
  await expectBoard(bob.page, "Map, Tent | Stove |");
  await renameCard(bob.page, "Map", "<b>Atlas</b>");
  await ada.setOffline(false);
  await press(ada.page, "<b>Atlas</b>");
  await expect(bob.page.getByText("Edited at the same time")).toBeHidden();
  for (const { page } of [ada, bob]) await expectBoard(page, "<b>Atlas</b>, Tent | Stove |");

  await drag(ada.page, "Stove", columnOf(ada.page, "Done"));
  await expectBoard(bob.page, "<b>Atlas</b>, Tent | | Stove");
  await renameCard(bob.page, "Stove", "Gas stove");
  await expect(cardOf(ada.page, "Gas stove")).toBeVisible();
  await press(ada.page, "Undo");
  await expectBoard(bob.page, "<b>Atlas</b>, Tent | Gas stove |");

  await renameCard(ada.page, "Gas stove", "Grill");
  await expect(cardOf(bob.page, "Grill")).toBeVisible();
  await press(bob.page, "Undo");
  await expect(bob.page.getByText("so it stays as it is")).toBeVisible();
  expect(await boardOf(bob.page)).toBe("<b>Atlas</b>, Tent | Grill |");

  await ada.setOffline(true);
  await renameCard(ada.page, "Tent", "Big tent");
  await press(bob.page, "Edit Tent");
  await press(bob.page, "Delete card");
  await ada.setOffline(false);
  await cardOf(bob.page, "Big tent").getByText("Deleted while somebody was changing it.").waitFor();
  await press(ada.page, "Keep");
  await expect(bob.page.getByText("Deleted while")).toBeHidden();
});

test("on a phone, a finger drags a card, and undo brings back a deleted one", async ({ tabring }) => {
  const { page } = await tabring.device("phone", { link: host.address, context: devices["Pixel 7"] });
  await createBoard(page, tabring, "Errands");
  await addCards(page, "To do", "Milk", "Stamps");
  await drag(page, "Milk", columnOf(page, "Doing"), "touch");
  await expectBoard(page, "Stamps | Milk |");
  await page.getByRole("button", { name: "Edit Milk" }).tap();
  await press(page, "Delete card");
  await expectBoard(page, "Stamps | |");
  await press(page, "Undo");
  await expectBoard(page, "Stamps | Milk |");
});

test("a second tab is neither another person nor a safe place, and closing it changes nothing", async ({ tabring }) => {
  const { ada, link } = await adasBoard(tabring, "Tent");
  await fillIn(ada.page, "Your name", "Ada");
  await expectSafety(ada.page, "device-only");
  // A poll would miss a state that lasts only a moment.
  const seen = await (
    await ada.store()
  ).evaluateHandle((store) => {
    const [states, list] = [new Set<string>(), store.bucket("cards").live()];
    store.safety.subscribe(({ state }) => states.add(state));
    list.subscribe(() => states.add(list.state));
    const people = document.querySelector(".people ul")!;
    new MutationObserver(() => states.add("person")).observe(people, { childList: true });
    return states;
  });

  const second = await ada.newTab(link);
  await addCards(second, "To do", "Map");
  await expectBoard(ada.page, "Tent, Map | |");
  await expect.poll(() => ada.evaluate(({ status }) => [status.state, status.members])).toEqual(["online", 2]);
  for (const tab of ada.tabs) await expect(tab.getByText("Nobody else is here.")).toBeVisible();
  await expectSafety(second, "device-only");
  await second.close();
  // The closed tab stays a member until it becomes dormant.
  await expect.poll(() => ada.evaluate(({ status }) => status.members)).toBe(1);
  await addCards(ada.page, "To do", "Stove");
  await expectSafety(ada.page, "device-only");
  expect(await seen.evaluate((states) => ["safe", "offline", "person"].filter((bad) => states.has(bad)))).toEqual([]);

  // Light clients have no zone, so their tabs find each other in another way.
  const bob = await tabring.device("bob", { link: link.replace("&secret=", "&light&secret=") });
  await fillIn(await bob.newTab(), "Your name", "Bob");
  for (const tab of bob.tabs) await expect(tab.getByLabel("Your name")).toHaveValue("Bob");
  await expect(columnOf(ada.page, "Also here").getByRole("listitem")).toHaveText(["Bob"]);
  for (const tab of bob.tabs) await expect(columnOf(tab, "Also here").getByRole("listitem")).toHaveText(["Ada"]);
});
