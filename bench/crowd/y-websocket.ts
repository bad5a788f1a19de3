/** y-websocket in the crowd benchmark. It has no acknowledgements and no private writes, so it gives no answers. */

import { createRequire } from "node:module";
import type * as Yjs from "yjs";
import { CountedSocket, type CrowdSystem, ServerProcess } from "./system.ts";

type Provider = new (address: string, room: string, doc: Yjs.Doc, options: object) => ProviderState;

interface ProviderState {
  readonly synced: boolean;
  readonly awareness: { setLocalState(state: null): void };
}

export function yWebsocket(): CrowdSystem {
  const load = createRequire(new URL("../compare/", import.meta.url));
  const { Doc } = load("yjs") as typeof Yjs;
  const { WebsocketProvider } = load("y-websocket") as { WebsocketProvider: Provider };
  const server = new ServerProcess(new URL("./y-websocket-server.ts", import.meta.url));
  // The provider reads the constants of the global class, which Node 20 does not have.
  globalThis.WebSocket ??= CountedSocket as never;
  // Each provider listens for the end of the process.
  process.setMaxListeners(0);
  return {
    title: "y-websocket",
    servers: [server],
    async start(list) {
      await server.start();
      await server.ask(list);
    },
    join() {
      const doc = new Doc();
      // Without awareness, which Tabring's guests do not use either, a provider must ask in order to hear the server
      // within its timeout of 30 s.
      const options = { WebSocketPolyfill: CountedSocket, disableBc: true, resyncInterval: 20_000 };
      const provider = new WebsocketProvider(`ws://127.0.0.1:${server.port}`, "class", doc, options);
      provider.awareness.setLocalState(null);
      const list = doc.getMap<string>();
      return Promise.resolve({
        shows: (key) => (provider.synced ? list.get(key) : undefined),
        put: (key, value) => Promise.resolve(list.set(key, value)),
      });
    },
  };
}
