/** Fills a test's own server with sockets that have no invite. They stay until the server closes them. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { WebSocket } from "ws";
import { joinMessage } from "../../src/host/wire/join-ticket.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";

const BATCH = 64;

/** A socket joins no room if `roomOf` returns undefined. Without `node`, each socket has a random id. */
export async function idleSockets(
  address: string,
  count: number,
  roomOf: (i: number) => string | undefined,
  node?: string,
): Promise<void> {
  const open = async (cluster: string | undefined): Promise<void> => {
    const socket = new WebSocket(address).on("error", () => {});
    await once(socket, "open");
    if (cluster === undefined) return;
    socket.send(
      JSON.stringify(
        joinMessage(cluster, (node ?? randomBytes(16).toString("hex")) as NodeId, randomBytes(16).toString("hex")),
      ),
    );
    await once(socket, "message");
  };
  for (let first = 0; first < count; first += BATCH)
    await Promise.all(Array.from({ length: Math.min(BATCH, count - first) }, (_, i) => open(roomOf(first + i))));
}
