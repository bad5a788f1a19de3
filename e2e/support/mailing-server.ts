/** A server whose reaction logs each order. Its arguments are its folder, its port, the log and, as JSON, an invite. */

import { appendFileSync, readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { reaction, startServer } from "../../src/server/store-server.ts";
import type { Invite } from "../../src/client/api.ts";

const [dataFolder, port, log, invite] = process.argv.slice(2);
const mail = reaction({
  bucket: "orders",
  async run({ id, key }) {
    const hangs = key.endsWith("-0") && !readFileSync(log!, "utf8").includes(`${key} `);
    appendFileSync(log!, `${key} ${id}\n`);
    // The test kills this server while it waits for the mail service's reply.
    if (hangs) console.log(`Sending ${key}`);
    await setTimeout(hangs ? 600_000 : 50);
  },
});
const server = await startServer({
  ...{ dataFolder: dataFolder!, port: Number(port), capacity: 1, reactions: { mail } },
  invite: invite === undefined ? undefined : (JSON.parse(invite) as Invite),
});
console.log(`Invite: ${JSON.stringify(server.invite)}`);
while (server.health().mayFail < 1) await setTimeout(50);
console.log("Redundant");
