/** CodeMirror 6 with y-codemirror.next on the Yjs provider, in the tabs of two browser profiles. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Page, expect as quickly, test } from "@playwright/test";
import { build } from "esbuild";
import { type TabringServer, startServer } from "../../signaling/store-server.ts";
import { inviteLink } from "../../src/open/invite.ts";

const expect = quickly.configure({ timeout: 30_000 });
const HTML = `<!doctype html><link rel="icon" href="data:,"><script type="module" src="page.js"></script>
  <p><button id="connect">Connect</button> <button id="disconnect">Disconnect</button> <output></output></p>`;

let folder: string;
let server: TabringServer;

test.beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-editor-"));
  const staticFolder = join(folder, "pages");
  const entryPoints = [fileURLToPath(new URL("../support/editor-page.ts", import.meta.url))];
  await build({ entryPoints, bundle: true, format: "esm", outfile: join(staticFolder, "page.js") });
  await writeFile(join(staticFolder, "index.html"), HTML);
  server = await startServer({ port: 0, capacity: 1, dataFolder: join(folder, "data"), staticFolder });
});
test.afterAll(async () => {
  await server.close();
  await rm(folder, { recursive: true });
});

const cursorsIn = (page: Page) => page.locator(".cm-ySelectionInfo");
const expectText = (page: Page, text: string) => expect.poll(() => page.evaluate("window.editorText?.()")).toBe(text);

async function type(page: Page, where: "Home" | "End", text: string): Promise<void> {
  await page.locator(".cm-content").press(where);
  await page.keyboard.type(text);
}

test("two editors share text and cursors, merge after a disconnect, and keep the text over a reload", async ({
  browser,
}) => {
  await using first = await browser.newContext();
  await using second = await browser.newContext();
  const [ada, bob] = [await first.newPage(), await second.newPage()];
  const errors: Error[] = [];
  for (const [name, page] of Object.entries({ Ada: ada, Bob: bob })) {
    page.on("pageerror", (error) => errors.push(error));
    await page.goto(inviteLink(server.invite, new URL(`?name=${name}`, server.address).href).href);
    await expect(page).toHaveTitle("connected");
  }

  await type(ada, "End", "Agenda");
  await expectText(bob, "Agenda");
  await expect(cursorsIn(bob)).toHaveText(["Ada"]);
  await type(bob, "End", ": budget");
  await expectText(ada, "Agenda: budget");
  await expect(cursorsIn(ada)).toHaveText(["Bob"]);

  await ada.click("#disconnect");
  await expect(ada).toHaveTitle("disconnected");
  for (const page of [ada, bob]) await expect(cursorsIn(page)).toHaveCount(0);
  await type(ada, "Home", "1. ");
  await type(bob, "End", ", trip");
  await expect(bob.locator("output")).toHaveText("0 unsaved");
  await expect(ada.locator("output")).toHaveText("3 unsaved");
  await expectText(ada, "1. Agenda: budget");
  await expectText(bob, "Agenda: budget, trip");

  await ada.click("#connect");
  for (const page of [ada, bob]) await expectText(page, "1. Agenda: budget, trip");
  await expect(cursorsIn(ada)).toHaveText(["Bob"]);
  await expect(ada.locator("output")).toHaveText("0 unsaved");

  await Promise.all([ada.reload(), bob.reload()]);
  for (const page of [ada, bob]) await expectText(page, "1. Agenda: budget, trip");
  expect(errors).toEqual([]);
});
