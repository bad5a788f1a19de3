/** A keeping server with default limits. The arguments are its port, its data folder and, as JSON, an invite. */

import { startServer } from "../../signaling/store-server.ts";
import type { Invite } from "../../src/api.ts";
import { serveParent } from "./system.ts";

const [port, dataFolder, invite] = process.argv.slice(2);
const server = await startServer({
  port: Number(port),
  dataFolder: dataFolder!,
  capacity: 1,
  invite: invite === undefined ? undefined : (JSON.parse(invite) as Invite),
  onNotice: (text) => console.error(`  server: ${text}`),
});
const { store } = server;

serveParent(Number(server.address.port), async (message) => {
  await store.ready();
  if (message === "invite") return server.invite;
  if (message === "active") return store.nodes().filter(({ state }) => state === "active").length;
  if (message === "answers")
    return Object.fromEntries((await store.bucket("answers").list()).map(({ key, value }) => [key, value]));
  await store.setRole("pupil", { write: ["class/", "answers/{self}/"] });
  await store.bucket("class").putMany(message as [string, string][]);
  return store.grant({ role: "pupil", expiresMs: 3_600_000 });
});
