/** Opens a guest's store in a page. This is a lazy chunk, which only guests load. */

import type { GuestStoreOptions } from "../../api.ts";
import { AccessError } from "../../base/errors.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { LateTransport } from "../../host/browser/late-transport.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { Credentials } from "../store/access/credentials.ts";
import { Guest } from "../store/access/guest.ts";
import type { Keyring } from "../store/access/keyring.ts";
import { proofOfGuest } from "../../host/wire/guest-proof.ts";
import { addCourier } from "./couriers.ts";
import { forgetFormerSelf } from "./former-clusters.ts";
import { guestDatabaseName, updateKeyring } from "./guest-database.ts";
import { lightParts } from "./light-parts.ts";
import { type SeededOptions, withKnownLogin } from "./page-login.ts";
import type { LoginListener } from "../store/access/page-logins.ts";
import { type Opening, PageStore } from "./page-store.ts";
import { random } from "../store/access/secret.ts";

const FORGOTTEN = "`forgetCluster` has deleted this guest's data";

/**
 * A store that opens with a login announces its person, or null for nobody, on this channel. The stores of other
 * persons then ask their own logins, because the tabs of a browser usually share a session.
 */
const loginChannelName = (cluster: string): string => `tabring/${cluster}/login`;

export interface IdentifiedGuest {
  /** Callers may share a store only if their guests have the same name. */
  readonly name: string;
  readonly cluster: string;
  readonly person: string;
  readonly open: () => Promise<PageStore>;
}

/** Determines who the guest is. With a login, that takes a call even if the page already has a shared store. */
export async function identifyGuest(
  given: SeededOptions,
  loginListeners: Set<LoginListener>,
): Promise<IdentifiedGuest> {
  const options = await withKnownLogin(given);
  const { cluster, grant, cache = true, seal } = options;
  const keyring: Keyring = {
    open: async (fresh) => (await updateKeyring(cluster, (record) => record, fresh))!,
    update: (change) => updateKeyring(cluster, change),
  };
  const announce = (person: string | null): void => {
    if (typeof grant === "string") return;
    const channel = new BroadcastChannel(loginChannelName(cluster));
    channel.postMessage(person);
    channel.close();
  };
  const credentials = await Credentials.open({ grant, keyring, cache, random }).catch((error: unknown) => {
    if (error instanceof AccessError) announce(null);
    throw error;
  });
  announce(credentials.person);
  const { role, scopes } = credentials.grant;
  const rights = JSON.stringify([credentials.person, role, scopes]);
  const courier = () => PageStore.open(() => opening(options, new Guest(credentials.detached())), undefined);
  return {
    name: JSON.stringify([cluster, typeof grant === "string" ? grant : rights, seal]),
    cluster,
    person: credentials.person,
    open() {
      if (cache) addCourier(cluster, credentials.kind + rights, { person: credentials.person, open: courier });
      const forgetFormer = async (discards: boolean): Promise<void> => {
        for (const former of options.formerClusters ?? []) await forgetFormerSelf(former, credentials.person, discards);
      };
      return openGuest(options, new Guest(credentials, options.onSignOut, forgetFormer), loginListeners);
    },
  };
}

function openGuest(options: GuestStoreOptions, guest: Guest, loginListeners: Set<LoginListener>): Promise<PageStore> {
  return PageStore.open(async (closeBecause, before) => {
    // A page in the back/forward cache misses the broadcast below.
    if (before !== undefined) {
      const { credentials } = guest;
      const wasKnown = credentials.isRemembered && credentials.entry.terms !== undefined;
      await credentials.reload();
      if (credentials.isForgotten || (wasKnown && credentials.entry.terms === undefined)) {
        const why = credentials.isForgotten ? FORGOTTEN : "the user has signed out";
        closeBecause(why, "signed-out");
        throw new Error(why);
      }
    }
    const { parts, found } = await opening(options, guest);
    const channel = new BroadcastChannel(guestDatabaseName(options.cluster));
    channel.onmessage = () => closeBecause(FORGOTTEN, "signed-out");
    const logins = new BroadcastChannel(loginChannelName(options.cluster));
    logins.onmessage = ({ data }) => void guest.onSignIn(data as string | null);
    const onOpening: LoginListener = (cluster, identifying) => {
      if ((cluster ?? options.cluster) !== options.cluster) return;
      const signedIn = identifying
        .then((other) => (other.cluster === options.cluster ? other : guest).person)
        .catch(() => null);
      guest.doubt?.until(signedIn.then((person) => guest.onSignIn(person)));
    };
    loginListeners.add(onOpening);
    const onClosed = (): void => {
      loginListeners.delete(onOpening);
      channel.close();
      logins.close();
    };
    return { parts: { ...parts, onClosed }, found };
  }, undefined);
}

async function opening(options: GuestStoreOptions, guest: Guest): Promise<Opening> {
  const { cluster, seeds, iceServers, seal, cache = true } = options;
  const grant = guest.credentials.shareable;
  const { self, guest: credentials } = guest.newNode(random);
  const link = { self, guest: { ...credentials, proofCode: { proofOfGuest } } };
  const parts = {
    ...(await lightParts(options)),
    node: link.self,
    guest,
    invite: { cluster, secret: "", seeds, ...(grant && { grant }), ...(seal && { seal }) },
    [cache ? "device" : "unusedDevice"]: new DeviceDatabase(cluster, guest.person),
    transport: new LateTransport({ ...link, cluster, seeds: [...seeds], iceServers, random, clock: pageClock }),
  };
  return { parts, found: undefined };
}
