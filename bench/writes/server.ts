/** The keeping server of one checkout, in its own process. It sends its links, and then its CPU time on request. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Server from "../../src/server/store-server.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { pathIn } from "../../tool/record/checkout-paths.mjs";

const [checkout, dataFolder] = process.argv.slice(2) as [string, string];
const { startServer } = (await import(
  pathToFileURL(join(checkout, pathIn(checkout, "src/server/store-server.ts"))).href
)) as typeof Server;
const { store, invite, address } = await startServer({ port: 0, capacity: 1, dataFolder });
await store.ready();
await store.setRole("writer", { write: ["/"], limits: { requestsPerSecond: 10_000, bytesPerSecond: 64 * 2 ** 20 } });
const grant = await store.grant({ role: "writer", expiresMs: 3_600_000 });

const links = {
  member: inviteLink(invite, address).href,
  "light client": inviteLink({ ...invite, light: true }, address).href,
  guest: inviteLink(grant, address).href,
};
export type Links = typeof links;

process.on("disconnect", () => process.exit());
process.on("message", () => {
  const { user, system } = process.cpuUsage();
  process.send!((user + system) / 1e6);
});
process.send!(links);
