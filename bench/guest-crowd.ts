/** Stores in Node that reach a server as tabs without WebRTC do: members, and a crowd of guests. */

import { randomBytes } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { WebSocket } from "ws";
import { useNativeCrypto } from "../src/client/node/native-crypto.ts";
import type { GuestInvite, Invite } from "../src/api.ts";
import { TabringError } from "../src/base/errors.ts";
import { pageClock } from "../src/host/browser/page-clock.ts";
import type { SocketConstructor } from "../src/host/browser/signaling-client.ts";
import { WebRtcTransport, type WebRtcTransportOptions } from "../src/host/browser/webrtc-transport.ts";
import type { NodeId } from "../src/core/dynamo/protocol/identifiers.ts";
import { MemoryStorage } from "../src/host/driver/memory-storage.ts";
import { TabringStore } from "../src/store.ts";
import { Credentials } from "../src/client/store/access/credentials.ts";
import { Guest } from "../src/client/store/access/guest.ts";
import { MemoryKeyring } from "../src/client/store/access/keyring.ts";
import type { StoreParts } from "../src/client/store/parts.ts";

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

async function open(
  link: Omit<WebRtcTransportOptions, "random" | "clock">,
  parts: Partial<StoreParts>,
): Promise<TabringStore> {
  const common = { cluster: link.cluster, random, clock };
  const inNode = { socket: WebSocket, makeConnection: noWebRtc, scheduleTurn: setImmediate };
  const transport = new WebRtcTransport({ ...inNode, ...link, ...common });
  const storage = new MemoryStorage();
  const store = new TabringStore({ ...common, ...parts, node: link.self, zone: link.self, transport, storage });
  await store.open(undefined);
  await persist(() => store.ready());
  return store;
}

export function openMember({ cluster, seeds, secret }: Invite): Promise<TabringStore> {
  const self = randomBytes(16).toString("hex") as NodeId;
  return open({ self, cluster, seeds, secret: Buffer.from(secret, "base64url") }, { capacity: 1 });
}

export async function openGuest(
  { cluster, seeds, grant }: GuestInvite,
  socket: SocketConstructor = WebSocket,
): Promise<{ store: TabringStore; person: string }> {
  const credentials = await Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random });
  const guest = new Guest(credentials);
  const store = await open({ ...guest.newNode(random), cluster, seeds, socket }, { light: true, guest });
  return { store, person: credentials.person };
}

/** Opens all guests at once. Resolves with the time that each needed to read `class/now`, in ascending order. */
export async function joinGuests(invite: GuestInvite, count: number): Promise<number[]> {
  const startedAt = performance.now();
  const times: number[] = [];
  const join = async (): Promise<void> => {
    const { store } = await openGuest(invite);
    if ((await persist(() => store.get("class/now"))).siblings.length === 0)
      throw new Error("A guest did not find class/now.");
    times.push(performance.now() - startedAt);
  };
  await Promise.all(Array.from({ length: count }, join));
  return times;
}
