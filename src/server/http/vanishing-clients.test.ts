/**
 * Clients that disappear at any point of a message. The server keeps running and frees everything that belonged to
 * them.
 */

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import { type RunningServer, type ServerLimits, startSignaling } from "./http-server.ts";
import { joinMessage } from "../../host/wire/join-ticket.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";

const BATCH = 100;
const PAGE = "<h1>shop</h1>";

let folder: string;
let server: RunningServer | undefined;
/** The server-side socket of every connection. */
let accepted: Socket[];
const onAccepted = (message: unknown): void => void accepted.push((message as { socket: Socket }).socket);
/** Errors that would have ended the process. */
let uncaught: unknown[];
const onUncaught = (error: unknown): void => void uncaught.push(error);
let others: NodeJS.UncaughtExceptionListener[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-vanishing-"));
  await writeFile(join(folder, "index.html"), PAGE);
  await writeFile(join(folder, "large.js"), Buffer.alloc(8_000_000));
  accepted = [];
  subscribe("net.server.socket", onAccepted);
  uncaught = [];
  // The test runner listens too, and would fail the whole run instead of this one test.
  others = process.listeners("uncaughtException");
  process.removeAllListeners("uncaughtException").on("uncaughtException", onUncaught);
});
afterEach(async () => {
  await server?.close();
  unsubscribe("net.server.socket", onAccepted);
  process.off("uncaughtException", onUncaught);
  for (const other of others) process.on("uncaughtException", other);
  await rm(folder, { recursive: true });
});

const start = async (limits: Partial<ServerLimits> = {}): Promise<RunningServer> =>
  (server = await startSignaling({ port: 0, staticFolder: folder, limits }));

/**
 * Sends `said` and then resets, closes or keeps the connection without reading. Resolves when the socket is closed
 * or, if it stays open, when everything is sent.
 */
async function vanish(port: number, said: string | Uint8Array, how: "resets" | "closes" | "stays"): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  socket.on("error", () => {});
  const closed = new Promise<void>((resolve) => socket.once("close", () => resolve()));
  // Simulates an unplugged cable: the client neither reads the response nor closes the connection.
  socket.pause();
  await new Promise<void>((resolve) => {
    socket.write(said, () => resolve());
  });
  if (how === "stays") return socket;
  if (how === "resets") socket.resetAndDestroy();
  else socket.destroy();
  await closed;
  return socket;
}

const upgrade = (path: string) =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";

/** Each case stops in the middle of a request, or while a response is being sent. */
const SAID: readonly (readonly [string, string | Uint8Array])[] = [
  ["half a request", "GET / HTTP/1.1\r\nHost: loc"],
  ["half a body", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\nhalf"],
  ["no HTTP", "\u0016\u0003\u0001 hello\r\n\r\n"],
  ["a request for a large file", "GET /large.js HTTP/1.1\r\nHost: localhost\r\n\r\n"],
  ["half an upgrade", upgrade("/signal").slice(0, 90)],
  ["an upgrade that is refused", upgrade("/elsewhere")],
  ["an upgrade without a key", upgrade("/signal").replace(/Sec-WebSocket-Key.*\r\n/, "")],
  ["half a frame", Buffer.concat([Buffer.from(upgrade("/signal")), Buffer.from([0x81, 0xfe, 0x10, 0x00, 1, 2])])],
];

/** Does what a new tab does: loads the page and joins a room. */
async function assertServing({ address, signalAddress }: RunningServer): Promise<void> {
  expect(await (await fetch(address)).text()).toBe(PAGE);
  const socket = new WebSocket(signalAddress);
  const answer = new Promise((resolve, reject) =>
    socket.on("message", (data: Buffer) => data.includes('"visits"') || resolve(data)).once("error", reject),
  );
  socket.once("open", () => socket.send(JSON.stringify(joinMessage("shop", "a".repeat(32) as NodeId, "0".repeat(32)))));
  expect(String(await answer)).toContain('"joined"');
  socket.terminate();
}

test.each(SAID)("a connection reset after %s affects nothing else", async (_, said) => {
  const { port } = await start();
  for (let i = 0; i < 20; i++) await vanish(port, said, "resets");
  await assertServing(server!);
  expect(uncaught).toEqual([]);
});

test("1,000 clients that stop in the middle of a message leave nothing behind @long", async () => {
  // Long enough for well-behaved clients on a busy machine.
  const ms = 3_000;
  const { port } = await start({ requestWithinMs: ms, stalledMsMax: ms, joinWithinMs: ms, closeWithinMs: ms });
  const ways = ["resets", "closes", "stays"] as const;
  const clients: Socket[] = [];
  while (clients.length < 1_000)
    clients.push(
      ...(await Promise.all(
        Array.from({ length: BATCH }, (_, i) =>
          vanish(port, SAID[i % SAID.length]![1], ways[(clients.length + i) % ways.length]!),
        ),
      )),
    );
  await assertServing(server!);
  await vi.waitFor(() => expect(accepted.filter((socket) => !socket.destroyed).length).toBe(0), { timeout: 60_000 });
  expect(accepted.length).toBeGreaterThan(900);
  for (const client of clients) client.destroy();
  await assertServing(server!);
  expect(uncaught).toEqual([]);
});
