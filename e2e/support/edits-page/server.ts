/** `server.ts PORT FOLDER`: a keeping server that prints invites for members and for guests who edit the lists. */

import { startServer } from "../../../signaling/store-server.ts";
import { BUCKET } from "../../../src/testing/edits/editing-page.ts";

const { store, invite, address } = await startServer({
  port: Number(process.argv[2]),
  dataFolder: process.argv[3]!,
  capacity: 1,
  quorum: { partitions: 16 },
});
await store.ready();
await store.setRole("editor", { write: [`${BUCKET}/`] });
const guest = await store.grant({ role: "editor", expiresMs: 86_400_000 });
const ready = { port: new URL(address).port, node: store.status.node, member: invite, guest };
process.stdout.write(`Ready: ${JSON.stringify(ready)}\n`);
