/** y-websocket in the crowd benchmark, with a document for each group. It neither checks nor acknowledges writes. */

import { createRequire } from "node:module";
import { resolve } from "node:path";
import type * as Yjs from "yjs";
import { range } from "../items.ts";
import { GROUP_SIZE, groupName, groupOf, newExpense, userName } from "./expense.ts";
import { ServerProcess } from "./server-process.ts";
import type { CrowdSystem, Setup } from "./system.ts";
import type { YWebsocketCalls } from "./y-websocket-server.ts";

type Provider = new (address: string, room: string, doc: Yjs.Doc, options: object) => { readonly synced: boolean };

export async function yWebsocket({ folder, guests, rows }: Setup): Promise<CrowdSystem> {
  const load = createRequire(resolve("bench/compare/package.json"));
  const { Doc } = load("yjs") as typeof Yjs;
  const { WebsocketProvider } = load("y-websocket") as { WebsocketProvider: Provider };
  // Each provider listens for the end of the process.
  process.setMaxListeners(0);
  const server = new ServerProcess<YWebsocketCalls>("y-websocket-server", folder);
  await server.start();
  await server.call("addExpenses", range(0, guests / GROUP_SIZE), rows);
  return {
    title: "y-websocket",
    server,
    join(user, socket) {
      const [doc, group] = [new Doc(), groupName(groupOf(user))];
      // Awareness stays on, as by default: its updates are the provider's heartbeat.
      const options = { WebSocketPolyfill: socket, disableBc: true };
      const provider = new WebsocketProvider(`ws://127.0.0.1:${server.port}`, group, doc, options);
      return Promise.resolve({
        rows: () => (provider.synced ? doc.getMap().size : undefined),
        add() {
          const expense = newExpense(group, userName(user));
          return Promise.resolve(doc.getMap().set(expense.id, expense));
        },
      });
    },
  };
}
