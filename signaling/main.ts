#!/usr/bin/env node
/**
 * Starts the server: one process that serves pages, introduces tabs to each other and runs a node of its own cluster.
 * Flags: `--port N` (or PORT), `--host ADDRESS`, `--data FOLDER`, `--static FOLDER` and `--keep`, with which that node
 * holds data. It prints its address, who can reach it, and the invite link. That link contains the secret, which is
 * shown nowhere else.
 */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { TabringError } from "../src/base/errors.ts";
import { inviteLink } from "../src/invite.ts";
import { settingsFrom } from "./settings.ts";
import { type TabringServer, startServer } from "./store-server.ts";

const DEMO = join(dirname(fileURLToPath(import.meta.url)), "..", "app", "dist");

const say = (text: string): void => void process.stdout.write(`${text}\n`);

function sayWhere({ address, reach, invite }: TabringServer, pages: "demo" | "own" | "none", keeps: boolean): void {
  say(`Tabring is at ${address.href}`);
  const linkAt = (page: string): string =>
    pages === "demo"
      ? `${page}#/shop?cluster=${invite.cluster}&secret=${invite.secret}`
      : inviteLink({ ...invite, seeds: [`${page.replace(/^http/, "ws")}signal`] }, page).href;
  if (pages === "none") {
    say(`Invite: ${inviteLink(invite, "http://your.page/").hash}`);
    say("It serves no pages. Put the invite behind the address of your own page, or name a folder with --static.");
  } else say(`Invite: ${linkAt(address.href)}`);
  const [first] = reach.network;
  if (first === undefined)
    say("Only this computer can open it. To let phones and others in, start it with --host 0.0.0.0");
  else {
    say(`Everyone on this network can open it, at ${reach.network.map((at) => `http://${at}/`).join(" or ")}`);
    // Browsers let a page store data only if it comes by https:// or from localhost.
    if (pages !== "none") say(`Invite for phones, which keep nothing for others: ${linkAt(`http://${first}/`)}&light`);
  }
  if (keeps) say("It keeps the data, also when all tabs are closed.");
  say("Open the invite link in several tabs. Ctrl-C stops the server; the tabs go on without it.");
}

/** The shop has a path of its own in the part behind the "#". */
function isDemo(pages: string): boolean {
  const start = join(pages, "index.html");
  return existsSync(start) && readFileSync(start, "utf8").includes('name="application-name" content="Tabring demo"');
}

async function main(): Promise<void> {
  const { port, host, data, keep, staticFolder } = settingsFrom(process.argv.slice(2));
  const pages = staticFolder ?? (existsSync(DEMO) ? DEMO : undefined);
  const server = await startServer({
    port,
    host,
    dataFolder: data,
    capacity: keep ? 1 : 0,
    onNotice: say,
    ...(pages === undefined ? {} : { staticFolder: pages }),
  });
  const stop = (): void => void server.close().then(() => process.exit(0), fail);
  process.once("SIGINT", stop);
  process.once("SIGTERM", stop);
  sayWhere(server, pages === undefined ? "none" : isDemo(pages) ? "demo" : "own", keep);
}

function fail(error: unknown): void {
  const text = error instanceof TabringError ? error.message : error instanceof Error ? error.stack : String(error);
  process.stderr.write(`${text}\n`);
  process.exit(1);
}

// Keep serving if nobody reads the output any longer (`npm start | head`) or its disk is full.
for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
main().catch(fail);
