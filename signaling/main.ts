#!/usr/bin/env node
/**
 * The command `tabring`: starts the server with the flags of `settings.ts`. It prints its address, who can reach it,
 * and the invite link. That link contains the secret, which is shown nowhere else.
 */

import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { TabringError } from "../src/base/errors.ts";
import { emitHintUpdates } from "../src/bindings/hint-news.ts";
import { inviteLink } from "../src/open/invite.ts";
import { inviteLines, linkAt } from "./cli/invite-lines.ts";
import { signalAddressOf } from "./http/listening.ts";
import { isFolder } from "./server-options.ts";
import { HELP, type Settings, settingsFrom } from "./cli/settings.ts";
import { isDemo } from "./http/static-files.ts";
import { type TabringServer, startServer } from "./store-server.ts";

const DEMO = join(dirname(fileURLToPath(import.meta.url)), "..", "app", "dist");

const CERTIFICATE_NOTE =
  'This server made its own certificate, so each browser warns once that the connection is "not private" or a risk.\n' +
  'Choose "Advanced" or "Show Details", then go on to the site. --cert and --key with a trusted one avoid the warning.';

const say = (text: string): void => void process.stdout.write(`${text}\n`);

function sayWhere(server: TabringServer, pages: string | undefined, { keep, https }: Settings): void {
  const { address, network, invite } = server;
  say(`Tabring is at ${address.href}`);
  if (pages !== undefined) for (const line of inviteLines(server, isDemo(pages) ? "#/shop" : "./")) say(line);
  else {
    // The part behind the "#" names the server, so that it works behind any address.
    const bareLinkAt = ({ href }: URL): string =>
      href + inviteLink({ ...invite, seeds: invite.seeds.with(0, signalAddressOf(href)) }, "about:blank").hash;
    say(`Invite: ${bareLinkAt(address)}`);
    for (const at of network) if (at.href !== address.href) say(`Invite for phones: ${bareLinkAt(at)}`);
    say("It serves no pages. Append the part from the # on to your own address, or name a folder with --static.");
  }
  if (network.length > 0) say(`Everyone on this network can open it, at ${network.join(" or ")}`);
  else say("Only this computer can open it. To let phones and others in, start it with --host 0.0.0.0");
  if (network.length > 1) say("If a phone cannot open the first address, try the next.");
  if (network[0]?.protocol === "http:") say("With --https, phones keep a share of the data too.");
  if (https !== undefined && network.length === 0) say(`HTTPS is at ${address.href.replace(/^http:/, "https:")}`);
  if (https === true) say(CERTIFICATE_NOTE);
  if (pages !== undefined && isDemo(pages)) say(`Teach a class: ${linkAt(address, "#/shop?teach", invite)}`);
  say(keep ? "It keeps the data, also when all tabs are closed." : "The tabs keep the data. With --keep it does too.");
  say("Open the invite link in several tabs. Ctrl-C stops the server; the tabs go on without it.");
}

async function main(): Promise<void> {
  const args = process.argv.slice(2);
  if (args.includes("--help") || args.includes("-h")) return say(HELP);
  if (args.includes("--version") || args.includes("-v"))
    return say((createRequire(import.meta.url)("tabring/package.json") as { version: string }).version);
  const settings = settingsFrom(args);
  const { port, host, data, keep, staticFolder, invite, address, https = false, iceServers = [] } = settings;
  const pages = staticFolder ?? (isFolder(DEMO) ? DEMO : undefined);
  const server = await startServer({
    port,
    host,
    dataFolder: data,
    capacity: keep ? 1 : 0,
    ...settings.node,
    invite,
    https,
    iceServers,
    spa: settings.spa === true,
    onNotice: say,
    ...(address === undefined ? {} : { address }),
    ...(pages === undefined ? {} : { staticFolder: pages }),
  });
  const stop = (): void => void server.close().then(() => process.exit(0), fail);
  process.once("SIGINT", stop);
  process.once("SIGTERM", stop);
  sayWhere(server, pages, settings);
  const { store } = server;
  if (pages !== undefined && isDemo(pages)) emitHintUpdates(store, "carts/");
  if (invite === undefined && store.status.parameters !== undefined) return;
  await store.ready().then(
    () => say("It is a member of the cluster."),
    () => {
      if (store.status.state !== "closed")
        say(
          "It has not met its cluster yet, and keeps trying. Start the other server, or open a tab that has the data.",
        );
    },
  );
}

function fail(error: unknown): void {
  const text = error instanceof TabringError ? error.message : error instanceof Error ? error.stack : String(error);
  process.stderr.write(`${text}\n`);
  process.exit(1);
}

// Keep serving if nobody reads the output any longer (`npm start | head`) or its disk is full.
for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
main().catch(fail);
