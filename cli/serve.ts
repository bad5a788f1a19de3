/**
 * `tabring` without a subcommand. Starts the server with the flags defined in `settings.ts`, and prints its address,
 * who can reach it, and the invite link. The link contains the secret, which is shown nowhere else.
 */

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import { serveAccessCalls } from "../src/client/bindings/access-relay.ts";
import { serveKeyReports } from "../src/client/bindings/key-reports.ts";
import { inviteLink } from "../src/client/open/invite.ts";
import { dynamoDbLines } from "../src/server/dynamodb-lines.ts";
import { printsToJournal, withoutSecret } from "./invite-file.ts";
import { inviteLines, linkAt } from "../src/server/invite-lines.ts";
import { fail, say } from "./process-output.ts";
import { signalAddressOf } from "../src/server/http/listening.ts";
import { isFolder } from "../src/server/server-options.ts";
import { type Settings, settingsFrom } from "./settings.ts";
import { isDemo } from "../src/server/http/static-files.ts";
import { type TabringServer, startServer } from "../src/server/store-server.ts";

const DEMO = join(dirname(fileURLToPath(import.meta.url)), "..", "app", "dist");

const CERTIFICATE_NOTE =
  'The certificate is self-signed, so each browser warns once that the connection is "not private" or a risk.\n' +
  'Choose "Advanced" or "Show Details", then continue. A trusted certificate (--cert and --key) avoids this.';

function welcomeLines(
  server: TabringServer,
  pages: string | undefined,
  { https, staticFolder, node }: Settings,
): string[] {
  const lines: string[] = [];
  const { address, network, invite } = server;
  // Only a clone serves pages without --static. Programs read the other output, so its lines keep their order.
  const isBuiltInDemo = pages !== undefined && staticFolder === undefined;
  if (isBuiltInDemo)
    // The link gives the start page the invite, so that its buttons lead to the shop that this server keeps.
    lines.push(`Start here: ${linkAt(address, "#/start", invite)}`, 'Then press "Try it in one minute".', "");
  lines.push(`Tabring is at ${address.href}`);
  if (pages !== undefined) lines.push(...inviteLines(server, isDemo(pages) ? "#/shop" : "./"));
  else {
    // The fragment includes the server's address, so it can be appended to the URL of any page.
    const bareLinkAt = ({ href }: URL): string =>
      href + inviteLink({ ...invite, seeds: invite.seeds.with(0, signalAddressOf(href)) }, "about:blank").hash;
    lines.push(`Invite: ${bareLinkAt(address)}`);
    for (const at of network) if (at.href !== address.href) lines.push(`Invite for phones: ${bareLinkAt(at)}`);
    lines.push(
      "No pages are served. Append the link's # fragment to your own page's URL, or serve a folder with --static.",
    );
  }
  if (network.length > 0) lines.push(`Everyone on this network can open it, at ${network.join(" or ")}`);
  else lines.push("Only this computer can open it. To allow phones and other devices, start it with --host 0.0.0.0");
  if (network.length > 1) lines.push("If a phone cannot open the first address, try the next.");
  if (network[0]?.protocol === "http:") lines.push("With --https, phones keep a share of the data too.");
  if (https !== undefined && network.length === 0)
    lines.push(`HTTPS is at ${address.href.replace(/^http:/, "https:")}`);
  if (https === true) lines.push(CERTIFICATE_NOTE);
  if (pages !== undefined && isDemo(pages)) lines.push(`Teach a class: ${linkAt(address, "#/shop?teach", invite)}`);
  lines.push("These links contain the secret and give full access. Do not project them; give others a guest link.");
  lines.push(
    server.keeps
      ? "The server keeps the data, even when all tabs are closed."
      : "The tabs keep the data. With --keep, the server keeps it too.",
  );
  if (node.mailbox) lines.push("Its mailbox keeps sealed hints, so devices that take turns see each other's writes.");
  lines.push(`Its data folder is ${server.dataFolder}`);
  if (pages !== undefined && isDemo(pages) && !isBuiltInDemo)
    lines.push(`New here? Start with three nodes in one page: ${address.href}#/try`);
  lines.push("Open the invite link in several tabs. Ctrl-C stops the server; the tabs keep working without it.");
  return lines;
}

export async function serve(args: readonly string[]): Promise<void> {
  const settings = settingsFrom(args);
  // On a machine with much memory, V8 lets the heap grow to four times the live objects before it collects them. The
  // flag affects the whole process, so `startServer` leaves it to the program.
  setFlagsFromString("--heap-growing-percent=50");
  const { port, host, data, keep, staticFolder, invite, address, https = false, iceServers } = settings;
  const pages = staticFolder ?? (isFolder(DEMO) ? DEMO : undefined);
  const server = await startServer({
    port,
    host,
    dataFolder: data,
    keep,
    ...settings.node,
    invite,
    newSecret: settings.newSecret,
    ownClusterOnly: settings.ownClusterOnly,
    https,
    ...(iceServers && { iceServers }),
    shareTurn: settings.shareTurn,
    spa: settings.spa === true,
    onNotice: say,
    onFailure: fail,
    address,
    peerAddress: settings.peerAddress,
    ...(pages === undefined ? {} : { staticFolder: pages }),
  });
  const { store, dataFolder } = server;
  if (settings.node.leave === true && store.status.state !== "closed") {
    // A script that deletes the folder after `--leave` must not mistake an interruption for success.
    process.exitCode = 1;
    store.on("departed", () => (process.exitCode = 0));
  }
  const stop = (): void => void server.close().then(() => process.exit(), fail);
  process.once("SIGINT", stop);
  process.once("SIGTERM", stop);
  const lines = welcomeLines(server, pages, settings);
  const hidesSecret = settings.hideSecret ?? printsToJournal();
  const shown = hidesSecret ? await withoutSecret(lines, server.invite.secret, dataFolder) : lines;
  if (server.dynamodb !== undefined) shown.push(...(await dynamoDbLines(server.dynamodb, dataFolder, hidesSecret)));
  for (const line of shown) say(line);
  if (pages !== undefined && isDemo(pages)) {
    serveKeyReports(store, "carts/");
    serveAccessCalls(store);
  }
  if (invite === undefined && store.status.parameters !== undefined) return;
  await store.ready().then(
    () => say("The server is a member of the cluster."),
    () => {
      if (store.status.state !== "closed")
        say("The cluster is not reachable yet; still trying. Start the other server, or open a tab that has the data.");
    },
  );
}
