/** The server of y-websocket, as its own script runs it: in memory, without encryption. The argument is its port. */

import { once } from "node:events";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { WebSocketServer } from "ws";
import type { Doc } from "yjs";
import { serveParent } from "./system.ts";

const { setupWSConnection, getYDoc } = createRequire(new URL("../compare/", import.meta.url))(
  "y-websocket/bin/utils",
) as { setupWSConnection: () => void; getYDoc: (name: string) => Doc };

const server = new WebSocketServer({ host: "127.0.0.1", port: Number(process.argv[2]), backlog: 4_096 });
await once(server.on("connection", setupWSConnection), "listening");

serveParent((server.address() as AddressInfo).port, (list) => {
  for (const [key, value] of list as [string, string][]) getYDoc("class").getMap().set(key, value);
});
