/** `server.ts PORT FOLDER [CAPACITY]`: a server that prints invites for members and for guests who edit. */

import { startServer } from "../../../src/server/store-server.ts";
import type { GuestInvite } from "../../../src/client/api.ts";
import { BUCKET } from "../../../src/sim/stores/edits/editing-page.ts";

const capacity = Number(process.argv[4] ?? 1);
const { store, invite, address } = await startServer({
  port: Number(process.argv[2]),
  dataFolder: process.argv[3]!,
  capacity,
  quorum: { partitions: 16 },
});

async function inviteGuests(): Promise<GuestInvite> {
  await store.ready();
  const rights = { write: [`${BUCKET}/`], documents: { write: [BUCKET] }, presence: [BUCKET] };
  // A user never unsubscribes, and follows about 100 keys after ten minutes, which is more than the default allows.
  await store.setRole("editor", { ...rights, limits: { follows: 1_024 } });
  return store.grant({ role: "editor", expiresMs: 86_400_000 });
}

const guest = capacity > 0 ? await inviteGuests() : undefined;
const ready = { port: new URL(address).port, member: invite, guest };
process.stdout.write(`Ready: ${JSON.stringify(ready)}\n`);
