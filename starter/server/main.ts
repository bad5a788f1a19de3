/** Starts the server for production. `serveApp` reads HOST, PORT and DATA_FOLDER. */

import { readFileSync } from "node:fs";
import { parseInvite } from "tabring";
import { serveApp } from "tabring/server";
import { changesIn } from "./access-log.ts";
import { startApp } from "./app.ts";
import { repeatChanges } from "./repeat-changes.ts";

const { ADDRESS, PEER_ADDRESS, INVITE, REPLACES, REPEAT, SINCE } = process.env;

const invite = INVITE ? parseInvite(INVITE) : undefined;
// Without the invite, a server that has lost its folder would create a second cluster behind the same address.
if (invite === undefined && (INVITE || PEER_ADDRESS || REPLACES))
  throw new Error('Each of several servers needs INVITE: the whole link that "npx tabring invite ADDRESS" prints.');
const cluster = {
  address: ADDRESS || undefined,
  peerAddress: PEER_ADDRESS || undefined,
  invite,
  replaces: REPLACES || undefined,
};

const since = new Date(SINCE ?? "");
if (REPEAT && Number.isNaN(since.getTime()))
  throw new Error("REPEAT needs SINCE: the time at which the backup began, such as 2027-03-01T03:04Z.");
const changes = REPEAT ? changesIn(readFileSync(REPEAT, "utf8"), since) : undefined;

const server = await serveApp((setup) => startApp(setup, cluster));
if (changes !== undefined) {
  await repeatChanges(server.store, changes);
  await server.admitGuests();
  console.log(`Repeated the changes of access since ${since.toISOString()}: ${changes.length}.`);
}
console.log(`Open ${server.address.href}`);
