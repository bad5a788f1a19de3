/**
 * Runs one library's server in its own process, on a free local port. The server stores its files in the working
 * directory, and sends the parent process the details that a page needs to connect. The arguments are the server's name
 * and the origin of the pages.
 */

import { once } from "node:events";
import http from "node:http";
import { WebSocketServer } from "ws";

const LOCAL = { host: "127.0.0.1", port: 0 };

async function addressOf(server, protocol = "ws") {
  if (server.address() === null) await once(server, "listening");
  return `${protocol}://${LOCAL.host}:${server.address().port}/notes`;
}

async function tabring(capacity) {
  const { startServer } = await import(
    new URL("dist/src/server/store-server.js", new URL("../..", import.meta.url)).href
  );
  return (await startServer({ ...LOCAL, dataFolder: "data", capacity })).invite;
}

const SERVERS = {
  tabring: () => tabring(0),
  "tabring-keep": () => tabring(1),

  /** The part of a Nostr relay that Trystero uses to introduce pages. No value passes through it. */
  trystero() {
    const server = new WebSocketServer(LOCAL);
    const subscriptions = new Map();
    server.on("connection", (socket) =>
      socket.on("message", (bytes) => {
        const [kind, subject, filter] = JSON.parse(new TextDecoder().decode(bytes));
        if (kind === "CLOSE") subscriptions.delete(subject);
        if (kind === "REQ") {
          subscriptions.set(subject, { to: socket, topics: filter["#x"] });
          socket.send(JSON.stringify(["EOSE", subject]));
        }
        if (kind === "EVENT")
          for (const [id, { to, topics }] of subscriptions)
            if (subject.tags.some(([, topic]) => topics.includes(topic))) to.send(JSON.stringify([kind, id, subject]));
      }),
    );
    return addressOf(server);
  },

  async "y-webrtc"() {
    // The y-webrtc script has no option for the host, and would listen on all interfaces.
    const server = http.createServer();
    const listen = server.listen.bind(server);
    http.createServer = () => Object.assign(server, { listen: () => listen(LOCAL) });
    await import(new URL("node_modules/y-webrtc/bin/server.js", import.meta.url).href);
    return addressOf(server);
  },

  async pouchdb() {
    const [{ default: serve }, { default: PouchDB }] = [await import("express-pouchdb"), await import("pouchdb-node")];
    const app = serve(PouchDB, { mode: "minimumForPouchDB" });
    const server = http.createServer((request, response) => {
      response.setHeader("access-control-allow-origin", process.argv[3]);
      response.setHeader("access-control-allow-credentials", "true");
      response.setHeader("access-control-allow-headers", "content-type");
      response.setHeader("access-control-allow-methods", "GET, PUT, POST");
      response.setHeader("access-control-max-age", "600");
      if (request.method === "OPTIONS") response.end();
      else app(request, response);
    });
    return addressOf(server.listen(LOCAL), "http");
  },

  async rxdb() {
    const { startSignalingServerSimplePeer } = await import("rxdb/plugins/replication-webrtc");
    return addressOf((await startSignalingServerSimplePeer(LOCAL)).server);
  },

  /** Only GUN's relay. The full server would also discover peers by multicast and keep a fourth copy on disk. */
  async gun() {
    const { default: Gun } = await import("gun/gun.js");
    await import("gun/lib/yson.js");
    await import("gun/lib/wire.js");
    const web = http.createServer().listen(LOCAL);
    Gun({ web, ws: { path: "/notes" }, peers: [], super: true, faith: true, localStorage: false, multicast: false });
    return addressOf(web);
  },

  async automerge() {
    const { Repo } = await import("@automerge/automerge-repo");
    const { WebSocketServerAdapter } = await import("@automerge/automerge-repo-network-websocket");
    const server = new WebSocketServer(LOCAL);
    // With the default timeout, the adapter drops a page that is busy for five seconds.
    const repo = new Repo({ network: [new WebSocketServerAdapter(server, 60_000)] });
    const { url } = repo.create(Object.fromEntries(Array.from({ length: 64 }, (_, i) => [`group${i}`, {}])));
    return { address: await addressOf(server), document: url };
  },

  async tinybase() {
    const { createMergeableStore } = await import("tinybase/mergeable-store");
    const { createFilePersister } = await import("tinybase/persisters/persister-file");
    const { createWsServer } = await import("tinybase/synchronizers/synchronizer-ws-server");
    const server = new WebSocketServer(LOCAL);
    createWsServer(server, () => createFilePersister(createMergeableStore(), "notes.json"));
    return addressOf(server);
  },
};

process.on("disconnect", () => process.exit());
process.send(await SERVERS[process.argv[2]]());
