/**
 * Measures the mailbox in Chromium, with one device open at a time. Each round edits every card and waits for its
 * deposit, so the mailbox sees every edit.
 *
 *     npm run bench:mailbox -- [--cards 500] [--edits 50000]
 */

import { mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { chromium } from "@playwright/test";
import { build } from "esbuild";
import { chromiumLaunch } from "../../e2e/support/browser.ts";
import { newCluster } from "../../src/client/store/access/secret.ts";
import { startServer } from "../../src/server/store-server.ts";
import { median, sum } from "../figures.ts";
import type { Board } from "./page.ts";

declare const board: Board;

const DEVICES = 5;
/** Longer than the pause between two deposits, so that an edit is measured as a user's would be. */
const IDLE_MS = 1_000;

const { values } = parseArgs({ options: { cards: { type: "string" }, edits: { type: "string" } } });
const [cards, edits] = [Number(values.cards ?? 500), Number(values.edits ?? 50_000)];
if (![cards, edits].every((given) => Number.isInteger(given) && given > 0))
  throw new Error("--cards and --edits must be whole numbers, at least 1.");

const folder = await mkdtemp(join(tmpdir(), "tabring-bench-"));
const [staticFolder, dataFolder] = [join(folder, "site"), join(folder, "data")];
const entryPoints = [fileURLToPath(new URL("page.ts", import.meta.url))];
await build({ entryPoints, outdir: staticFolder, bundle: true, splitting: true, minify: true, format: "esm" });
await writeFile(join(staticFolder, "index.html"), '<!doctype html><script type="module" src="page.js"></script>');
const start = (port: number) => startServer({ port, staticFolder, dataFolder, mailbox: true });
let server = await start(0);
const browser = await chromium.launch(chromiumLaunch());
const invite = { ...newCluster(), seeds: server.invite.seeds };

async function open(found: boolean) {
  const page = await (await browser.newContext()).newPage();
  await page.goto(`${server.address.href}?options=${encodeURIComponent(JSON.stringify({ ...invite, found }))}`, {
    waitUntil: "commit",
  });
  await page.waitForFunction(() => "board" in globalThis, undefined, { polling: 5 });
  return page;
}

async function mailboxKb(): Promise<number> {
  const names = (await readdir(dataFolder)).filter((name) => name.startsWith("tabring.mailbox"));
  return Math.round(sum(await Promise.all(names.map(async (name) => (await stat(join(dataFolder, name))).size))) / 1e3);
}

async function restart(): Promise<void> {
  await server.close();
  server = await start(Number(server.address.port));
}

try {
  const writer = await open(true);
  const editAll = (edit: number) => writer.evaluate(([n, e]) => board.editAll(n!, e!).then(board.safe), [cards, edit]);
  await editAll(0);
  await restart();
  console.log(`${cards} new cards: ${await mailboxKb()} kB`);
  for (let edit = 1; edit <= Math.ceil(edits / cards); edit++) await editAll(edit);
  const running = await mailboxKb();
  const latencies: number[] = [];
  for (let i = 0; i < 9; i++)
    latencies.push(await pause(IDLE_MS).then(() => writer.evaluate((n) => board.editOne(n), i)));
  await writer.close();
  await restart();
  console.log(`after ${edits} edits: ${await mailboxKb()} kB, and ${running} kB with SQLite's log before the restart`);
  console.log(`from an edit until it is safe: ${Math.round(median(latencies))} ms`);
  const times: [shown: number, live: number][] = [];
  for (let i = 0; i < DEVICES; i++) {
    await pause(5_000);
    const page = await open(false);
    times.push(await page.evaluate(async (n) => [await board.shown(n), await board.live()] as [number, number], cards));
    await page.evaluate(() => board.safe());
    await page.close();
  }
  const [shown, live] = [0, 1].map((at) => Math.round(median(times.map((each) => each[at]!))));
  console.log(`a new device, from its navigation: all cards shown in ${shown} ms, and live in ${live} ms`);
} finally {
  await browser.close();
  await server.close();
  await rm(folder, { recursive: true });
}
