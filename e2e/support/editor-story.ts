/** A story for any browser: two users share a text in CodeMirror 6, with y-codemirror.next on the Yjs provider. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect as quickly } from "@playwright/test";
import { build } from "esbuild";
import { startServer } from "../../src/server/store-server.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { type DrivenPage, clickIn } from "./driven-page.ts";
import type { Tab } from "./tabs.ts";

const expect = quickly.configure({ timeout: 60_000 });
const HTML = `<!doctype html><link rel="icon" href="data:,"><script type="module" src="page.js"></script>
  <p><button id="connect">Connect</button> <button id="disconnect">Disconnect</button> <output></output></p>`;

declare global {
  interface Window {
    editorText?(): string;
    /** How often the page has stopped showing the other user's cursor. */
    cursorLosses: number;
  }
}

export interface EditorSetup {
  readonly role: "guest" | "member";
  /** If false, the server only introduces the tabs to each other. */
  readonly keeps: boolean;
  /** Runs while both users are connected and do nothing. Neither may lose the other's cursor meanwhile. */
  readonly whileIdle?: () => Promise<void>;
}

/** Ada and Bob need empty tabs that do not share their storage. */
export async function editTogether(ada: Tab<DrivenPage>, bob: Tab<DrivenPage>, setup: EditorSetup): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "tabring-editor-"));
  const staticFolder = join(folder, "pages");
  const entryPoints = [fileURLToPath(new URL("editor-page.ts", import.meta.url))];
  await build({ entryPoints, bundle: true, format: "esm", outfile: join(staticFolder, "page.js") });
  await writeFile(join(staticFolder, "index.html"), HTML);
  const capacity = setup.keeps ? 1 : 0;
  const server = await startServer({ port: 0, capacity, dataFolder: join(folder, "data"), staticFolder });
  try {
    const inviteGuest = async () => {
      await server.store.ready();
      await server.store.setRole("editor", { documents: { write: ["minutes"] } });
      return server.store.grant({ role: "editor", expiresMs: 3_600_000 });
    };
    for (const [name, { page }] of Object.entries({ Ada: ada, Bob: bob })) {
      const invite = setup.role === "guest" ? await inviteGuest() : server.invite;
      await page.goto(inviteLink(invite, new URL(`?name=${name}`, server.address).href).href);
      await expectTexts(page, "title", ["connected"]);
    }
    await edit(ada.page, bob.page, setup);
    expect([...ada.uncaught, ...bob.uncaught]).toEqual([]);
  } finally {
    await server.close();
    await rm(folder, { recursive: true });
  }
}

const CURSORS = ".cm-ySelectionInfo";

function expectTexts(page: DrivenPage, selector: string, texts: readonly string[]): Promise<void> {
  const shown = () => page.evaluate((all) => [...document.querySelectorAll(all)].map((it) => it.textContent), selector);
  return expect.poll(shown, { message: selector }).toEqual(texts);
}

const expectText = (page: DrivenPage, text: string) =>
  expect.poll(() => page.evaluate(() => window.editorText?.())).toBe(text);

async function type(page: DrivenPage, where: "Home" | "End", text: string): Promise<void> {
  await clickIn(page, ".cm-content");
  await page.keyboard.press(where);
  await page.keyboard.type(text);
}

/** Runs in the page. */
function countCursorLosses(selector: string): void {
  window.cursorLosses = 0;
  const observer = new MutationObserver(() => void (document.querySelector(selector) ?? window.cursorLosses++));
  observer.observe(document.querySelector(".cm-content")!, { childList: true, subtree: true });
}

async function edit(ada: DrivenPage, bob: DrivenPage, { whileIdle }: EditorSetup): Promise<void> {
  await type(ada, "End", "Agenda");
  await expectText(bob, "Agenda");
  await expectTexts(bob, CURSORS, ["Ada"]);
  await type(bob, "End", ": budget");
  await expectText(ada, "Agenda: budget");
  await expectTexts(ada, CURSORS, ["Bob"]);

  for (const page of [ada, bob]) await page.evaluate(countCursorLosses, CURSORS);
  await whileIdle?.();
  for (const page of [ada, bob]) expect(await page.evaluate(() => window.cursorLosses), "lost cursors").toBe(0);

  await clickIn(ada, "#disconnect");
  await expectTexts(ada, "title", ["disconnected"]);
  for (const page of [ada, bob]) await expectTexts(page, CURSORS, []);
  await type(ada, "Home", "1. ");
  await type(bob, "End", ", trip");
  await expectTexts(bob, "output", ["0 unsaved"]);
  await expectTexts(ada, "output", ["3 unsaved"]);
  await expectText(ada, "1. Agenda: budget");
  await expectText(bob, "Agenda: budget, trip");

  await clickIn(ada, "#connect");
  for (const page of [ada, bob]) await expectText(page, "1. Agenda: budget, trip");
  await expectTexts(ada, CURSORS, ["Bob"]);
  await expectTexts(ada, "output", ["0 unsaved"]);

  await Promise.all([ada.reload(), bob.reload()]);
  for (const page of [ada, bob]) await expectText(page, "1. Agenda: budget, trip");
}
