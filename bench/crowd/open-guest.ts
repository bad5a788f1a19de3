/** A guest in Node that reaches a server as a tab without WebRTC does. */

import { randomBytes } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { WebSocket } from "ws";
import { useNativeCrypto } from "../../src/client/node/native-crypto.ts";
import type { GuestInvite } from "../../src/client/api.ts";
import { TabringError } from "../../src/base/errors.ts";
import { pageClock } from "../../src/host/browser/page-clock.ts";
import type { SocketConstructor } from "../../src/host/browser/socket-like.ts";
import { WebRtcTransport } from "../../src/host/browser/webrtc-transport.ts";
import { MemoryStorage } from "../../src/host/driver/memory-storage.ts";
import { TabringStore } from "../../src/client/store/store.ts";
import { Credentials } from "../../src/client/store/access/credentials.ts";
import { Guest } from "../../src/client/store/access/guest.ts";
import { MemoryKeyring } from "../../src/client/store/access/keyring.ts";

const GIVE_UP_MS = 60_000;
const RETRY_MS = 250;

useNativeCrypto();

const random = (count: number): Uint8Array => new Uint8Array(randomBytes(count));

/** The page's `nextTask` opens a MessageChannel, which would keep the process alive. */
const clock = { ...pageClock, nextTask: () => new Promise<void>((resolve) => setImmediate(resolve)) };

function noWebRtc(): never {
  throw new Error("Node has no WebRTC.");
}

/** Calls time out on an overloaded machine, and a slow result should be reported too. Retries count in the time. */
async function persist<T>(call: () => Promise<T>): Promise<T> {
  for (const until = performance.now() + GIVE_UP_MS; ; await setTimeout(RETRY_MS))
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof TabringError) || performance.now() > until) throw error;
    }
}

export async function openGuest(
  { cluster, seeds, grant }: GuestInvite,
  socket: SocketConstructor = WebSocket,
): Promise<{ store: TabringStore; person: string }> {
  const credentials = await Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random });
  const guest = new Guest(credentials);
  const [identity, common] = [guest.newNode(random), { cluster, random, clock }];
  const inNode = { socket, makeConnection: noWebRtc, scheduleTurn: setImmediate };
  const transport = new WebRtcTransport({ ...inNode, ...identity, ...common, seeds });
  const node = identity.self;
  const storage = new MemoryStorage();
  const store = new TabringStore({ ...common, light: true, guest, node, zone: node, transport, storage });
  await store.open(undefined);
  await persist(() => store.ready());
  return { store, person: credentials.person };
}
