/**
 * Connects to a page's servers while the code for links is still loading. TCP, TLS and the upgrade take three round
 * trips, which then overlap with the download. Nothing is sent until a signaling client adopts the socket.
 *
 * Limits: one early socket per address in the life of a page, because later stores find their code loaded.
 */

import { ProbingSocket, dial, needsProbe } from "./firefox-sockets.ts";
import { pageClock } from "./page-clock.ts";
import type { SocketConstructor, SocketLike } from "./socket-like.ts";

/** A server closes a socket that has not joined within 5 s, and the join needs time to get there. */
const ADOPT_WITHIN_MS = 3_000;

/** Undefined once the socket is adopted or given up. */
const sockets = new Map<string, WebSocket | undefined>();

/** Returns a function that closes the socket unless it has been adopted. */
export function openEarly(address: string): () => void {
  if (sockets.has(address) || needsProbe(address)) return () => {};
  sockets.set(address, undefined);
  let socket: WebSocket;
  try {
    socket = dial(address);
  } catch {
    // The signaling client reports an invalid address.
    return () => {};
  }
  sockets.set(address, socket);
  const giveUp = (): void => {
    if (sockets.get(address) !== socket) return;
    sockets.set(address, undefined);
    socket.close();
  };
  socket.addEventListener("open", () => pageClock.after(ADOPT_WITHIN_MS, giveUp), { once: true });
  // Before the join, a server sends only refusals. A new socket then gets the refusal again, for the client to report.
  for (const type of ["message", "close"]) socket.addEventListener(type, giveUp, { once: true });
  return giveUp;
}

/** Called with `new`, in place of `WebSocket`. It yields the early socket for this address if there is one. */
export const EarlySocket = function (address: string): SocketLike {
  const socket = sockets.get(address);
  if (socket === undefined) return needsProbe(address) ? new ProbingSocket(address) : dial(address);
  sockets.set(address, undefined);
  // The new owner adds its listeners after this call, and has missed the event.
  if (socket.readyState === WebSocket.OPEN) queueMicrotask(() => socket.dispatchEvent(new Event("open")));
  return socket;
} as unknown as SocketConstructor;
