/**
 * Opens a store in Node: a light client or a guest that stores nothing. It has no WebRTC, so the server relays its
 * links to tabs. The open store keeps the process alive, and a closed one leaves no timer or socket behind.
 */

import type { GuestStoreOptions, Invite, LocalStoreOptions, LoginStoreOptions, OpenStoreOptions } from "../api.ts";
import { toHex } from "../../base/bytes.ts";
import { lightId } from "../../host/browser/light-ids.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { WebRtcTransport, type WebRtcTransportOptions } from "../../host/browser/webrtc-transport.ts";
import type { Clock } from "../../host/driver/ports.ts";
import { NO_DISK } from "../open/light-parts.ts";
import { parseSecret, random } from "../store/access/secret.ts";
import { SharedStores } from "../open/shared-stores.ts";
import { untilAborted } from "../../host/driver/until-aborted.ts";
import { TabringStore } from "../store/store.ts";
import { Credentials } from "../store/access/credentials.ts";
import { Guest } from "../store/access/guest.ts";
import { MemoryKeyring } from "../store/access/keyring.ts";
import { clientOptions } from "./client-options.ts";
import { FirstContact } from "./first-contact.ts";
import { useNativeCrypto } from "./native-crypto.ts";
import { serverSockets } from "./server-sockets.ts";

/** The page's `nextTask` uses a MessageChannel, which would keep the process alive forever. */
const clock: Clock = { ...pageClock, nextTask: () => new Promise((resolve) => setImmediate(resolve)) };

const stores = new SharedStores<TabringStore>();
/** The calls of `openClient` in progress and the connections that they wait for, each with the name of its store. */
const waiters = new Map<object, string>();
const contacts = new Map<FirstContact, string>();

class ClientStore extends TabringStore {
  override close(): Promise<void> {
    return this.closeBecause("it was closed by the program");
  }
}

/** How a store proves that it may use the cluster. */
interface Identity {
  /** Callers share a store only if their identities have the same name. */
  readonly name: unknown;
  readonly invite: Pick<Invite, "secret" | "grant">;
  readonly link: Pick<WebRtcTransportOptions, "self" | "secret" | "guest">;
  readonly guest?: Guest;
}

/** Resolves when the store is ready. If it rejects, nothing stays open. */
export async function openClient(
  given: OpenStoreOptions | LocalStoreOptions | GuestStoreOptions | LoginStoreOptions,
  { verifiesCertificate = true } = {},
): Promise<TabringStore> {
  const options = clientOptions(given);
  const { cluster, seeds, seal, shared = false, signal } = options;
  signal?.throwIfAborted();
  useNativeCrypto();
  const identity = "grant" in options ? await untilAborted(guestOf(options), signal) : holderOf(options);
  const name = JSON.stringify([cluster, seeds, identity.name, seal]);
  const waiter = {};
  waiters.set(waiter, name);
  try {
    return await stores.open(name, () => connect(options, identity, name, verifiesCertificate), shared, signal);
  } finally {
    waiters.delete(waiter);
    // After an abort, a connection that nobody waits for must not keep the process alive until it times out.
    if (![...waiters.values()].includes(name))
      for (const [contact, of] of contacts) if (of === name) contact.abort(signal?.reason);
  }
}

function holderOf({ secret }: OpenStoreOptions): Identity {
  return { name: secret, invite: { secret }, link: { self: lightId(toHex(random(16))), secret: parseSecret(secret) } };
}

/** The key exists only in memory, so a guest with a shared link is a new person each time. */
async function guestOf({ grant }: GuestStoreOptions): Promise<Identity> {
  const credentials = await Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random });
  const guest = new Guest(credentials);
  const { person, shareable, grant: parsed } = credentials;
  return {
    name: typeof grant === "string" ? grant : [person, parsed.role, parsed.scopes],
    invite: { secret: "", ...(shareable && { grant: shareable }) },
    link: guest.newNode(random),
    guest,
  };
}

async function connect(
  { cluster, seeds, seal, quorum, merges, quietAfterMs }: OpenStoreOptions | GuestStoreOptions,
  { invite, link, guest }: Identity,
  name: string,
  verifiesCertificate: boolean,
): Promise<TabringStore> {
  const contact = new FirstContact(seeds);
  const socket = await serverSockets(
    (address, failure) => contact.onSocketEnded(address, failure),
    verifiesCertificate,
  );
  const transport = new WebRtcTransport({
    ...link,
    cluster,
    seeds,
    random,
    clock,
    socket,
    scheduleTurn: (callback) => void setImmediate(callback),
  });
  const store = new ClientStore({
    node: link.self,
    cluster,
    invite: { cluster, seeds, ...invite, ...(seal && { seal }) },
    guest,
    storage: NO_DISK,
    transport,
    clock,
    random,
    zone: "light",
    light: true,
    expects: quorum,
    merges,
    quietAfterMs,
  });
  contacts.set(contact, name);
  try {
    if (![...waiters.values()].includes(name)) contact.abort(undefined);
    await contact.make(store, transport, () => store.open(undefined));
    return store;
  } catch (error) {
    await store.closeBecause("it could not be opened");
    throw error;
  } finally {
    contacts.delete(contact);
  }
}
