/** Counts the round trips from an open WebSocket to a client's first list, on virtual time. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import { SeedTransport } from "../../signaling/seed/seed-transport.ts";
import type { SeedListeners } from "../../signaling/seed/seed-room.ts";
import type { Signaling, SignalingHandlers } from "../../src/host/browser/signaling.ts";
import { WebRtcTransport } from "../../src/host/browser/webrtc-transport.ts";
import { defaultParameters } from "../../src/core/dynamo/protocol/config.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { LeapingClock } from "../../src/host/driver/leaping-clock.ts";
import { MemoryStorage } from "../../src/host/driver/memory-storage.ts";
import { TabringStore } from "../../src/client/store/store.ts";
import { Credentials } from "../../src/client/store/access/credentials.ts";
import { Guest } from "../../src/client/store/access/guest.ts";
import { MemoryKeyring } from "../../src/client/store/access/keyring.ts";
import { decodeMessage } from "../../src/host/wire/codec.ts";
import { decodeRelayPayload } from "../../src/host/wire/link-payload.ts";
import { decodeRelay, formatMessage } from "../../src/host/wire/signaling.ts";
import { world } from "../support/server-world.ts";
import { joinMessage } from "../../src/host/wire/join-ticket.ts";

const ROUND_TRIP_MS = 200;
const [seed, tab] = ["1", "2"].map((digit) => digit.repeat(32)) as [NodeId, NodeId];
const random = (count: number) => new Uint8Array(randomBytes(count));
const nothing = (): void => {};

async function visit(role: "light client" | "guest", hasEarlyHello: boolean, viewDelayMs = 0) {
  const clock = new LeapingClock();
  const common = { cluster: "a", secret: new Uint8Array(32), clock, random };
  const later = (arrive: () => void): boolean => Boolean(clock.after(ROUND_TRIP_MS / 2, arrive));
  let listeners!: SeedListeners;
  let handlers!: SignalingHandlers;
  const sent: Uint8Array[] = [];
  const send = (_to: NodeId, payload: Uint8Array): boolean => {
    return later(() => handlers.relay(seed, payload));
  };
  const room = { listen: (given: SeedListeners) => (listeners = given), send, bufferedBytes: () => 0, detach: nothing };
  const parts = () => ({
    ...common,
    storage: new MemoryStorage(),
    zone: "keeper:1",
    isServer: true,
    secretBytes: common.secret,
  });
  const transport = new SeedTransport({ ...common, self: seed, room });
  const server = new TabringStore({ ...parts(), node: seed, transport });
  await clock.during(server.open(defaultParameters).then(() => server.ready()));
  await clock.during(server.bucket("notes").put("today", "tea"));
  await clock.during(server.setRole("reader", { read: ["notes/"] }));
  const { grant } = await clock.during(server.grant({ role: "reader", expiresMs: 60_000 }));
  const credentials = await Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random });
  const guest = role === "guest" ? new Guest(credentials) : undefined;
  const link = guest?.newNode(random) ?? { self: tab };
  const signaling: Signaling = {
    place: "server",
    bufferedBytes: 0,
    start(given) {
      handlers = given;
      later(() => {
        later(() => handlers.joined([], seed));
        if (hasEarlyHello) listeners.joined?.(link.self);
      });
    },
    relay: (_to, payload) => sent.push(payload) > 0 && later(() => listeners.relay(link.self, payload)),
    signal: () => false,
    restart: nothing,
    suspend: nothing,
    close: nothing,
  };
  const links = new WebRtcTransport({ ...common, ...link, seeds: [], signaling, scheduleTurn: queueMicrotask });
  const open = links.open.bind(links);
  let pages = 0;
  links.open = (node) =>
    open({
      ...node,
      received(peer, bytes) {
        const [{ kind }, copy] = [decodeMessage(bytes).message, bytes.slice()];
        if (kind === "follow-page") pages++;
        if (kind === "view-reply" && viewDelayMs > 0) clock.after(viewDelayMs, () => node.received(peer, copy));
        else node.received(peer, bytes);
      },
    });
  const client = new TabringStore({ ...parts(), node: link.self, transport: links, light: true, guest });
  onTestFinished(async () => void (await clock.during(Promise.all([client.close(), server.close()]))));
  await clock.during(client.open(undefined));
  const startedAt = clock.now();
  expect(await clock.during(client.bucket("notes").list())).toMatchObject([{ value: "tea" }]);
  const roundTrips = Math.round((clock.now() - startedAt) / ROUND_TRIP_MS);
  return { roundTrips, pages, clock, server, listeners, sent };
}

test.each<[Parameters<typeof visit>[0], number, boolean]>([
  // The join with the server's hello; the proofs; the view with the first page.
  ["light client", 3, true],
  ["light client", 4, false],
  // Noise takes one more.
  ["guest", 4, true],
  ["guest", 5, false],
])("a %s has its first list after %i round trips (early hello: %s)", async (role, expected, hasEarlyHello) => {
  expect((await visit(role, hasEarlyHello)).roundTrips).toBe(expected);
});

test("a page that overtakes the view is not used, and is requested again as soon as the view arrives", async () => {
  expect(await visit("light client", true, ROUND_TRIP_MS)).toMatchObject({ roundTrips: 5, pages: 2 });
});

test("a recorded handshake that used an early hello is refused when it is replayed", async () => {
  const { clock, server, listeners, sent } = await visit("light client", true);
  const refusals: string[] = [];
  server.on("refused", ({ error }) => refusals.push(error.name));
  for (const payload of sent.slice(0, 2)) listeners.relay(tab, payload);
  await clock.pass(1);
  expect(refusals).toEqual(["WrongSecretError"]);
});

test("a real server sends its early hello directly after joined", async (context) => {
  const server = await (await world(context.onTestFinished)).server("one");
  const socket = new WebSocket(server.store.invite.seeds[0]!);
  onTestFinished(() => socket.terminate());
  const messages: Buffer[] = [];
  socket.on("message", (data: Buffer) => messages.push(data));
  await once(socket, "open");
  const { cluster } = server.store.invite;
  socket.send(formatMessage(joinMessage(cluster, tab, "0".repeat(32))));
  await vi.waitUntil(() => messages.length >= 2, { timeout: 10_000 });
  expect(JSON.parse(String(messages[0]))).toMatchObject({ type: "joined" });
  expect(decodeRelayPayload(decodeRelay(messages[1]!).bytes)).toMatchObject({ kind: "early-hello" });
});
