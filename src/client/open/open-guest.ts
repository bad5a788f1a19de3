/** Opens a guest's store in a page. This is a lazy chunk, which only guests load. */

import type { GuestStoreOptions } from "../api.ts";
import { AccessError } from "../../base/errors.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { LateTransport } from "../../host/browser/late-transport.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { Credentials, parseGrant } from "../store/access/credentials.ts";
import { Guest } from "../store/access/guest.ts";
import type { Keyring, KeyringRecord } from "../store/access/keyring.ts";
import { proofOfGuest } from "../../host/wire/guest-proof.ts";
import { addCourier } from "./couriers.ts";
import { forgetFormerSelf } from "./former-clusters.ts";
import { guestDatabaseName, updateKeyring } from "./guest-database.ts";
import { lightParts } from "./light-parts.ts";
import { claimNamespace, recordLogin, unusableDisk, whileOwner } from "./own-namespace.ts";
import type { DeviceDisk } from "../../host/driver/device-disk.ts";
import { type SeededOptions, withKnownLogin } from "./page-login.ts";
import { persistence } from "./persistence.ts";
import type { LoginListener } from "../store/access/page-logins.ts";
import { type MakeOpening, type Opening, PageStore } from "./page-store.ts";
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
  const place = await placeOf(options);
  const update = (...given: [change: (record: KeyringRecord) => KeyringRecord, fresh?: KeyringRecord]) =>
    typeof place === "string" ? updateKeyring(place, ...given) : Promise.reject(new Error("no storage"));
  const keyring: Keyring = { open: async (fresh) => (await update((record) => record, fresh))!, update };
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
  if (credentials.login !== undefined && credentials.loginFailure === undefined && credentials.isRemembered)
    await recordLogin(cluster, credentials.grant.pin).catch(() => undefined);
  const { role, scopes } = credentials.grant;
  const rights = JSON.stringify([credentials.person, role, scopes]);
  const courier = () => PageStore.open(() => opening(options, place, new Guest(credentials.detached())), undefined);
  return {
    name: JSON.stringify([cluster, typeof grant === "string" ? grant : rights, seal]),
    cluster,
    person: credentials.person,
    open() {
      if (cache && typeof place === "string")
        addCourier(place, credentials.kind + rights, { person: credentials.person, open: courier });
      const forgetFormer = async (discards: boolean): Promise<void> => {
        for (const former of options.formerClusters ?? []) await forgetFormerSelf(former, credentials.person, discards);
      };
      return openGuest(options, place, new Guest(credentials, options.onSignOut, forgetFormer), loginListeners);
    },
  };
}

/** The guest's namespace, or what stands in for its disk. */
type Place = string | DeviceDisk;

async function placeOf({ cluster, seeds, grant }: GuestStoreOptions): Promise<Place> {
  // A login is the application's own, and an invalid grant is reported by its credentials.
  const pin = parseGrant(grant)?.pin;
  if (pin === undefined) return cluster;
  const earlierKeys = async (): Promise<string[]> => {
    const record = await updateKeyring(cluster, (stored) => stored);
    // The entry of a shared link is named after its grant. The latest one that members have admitted counts.
    const admitted = record?.entries.flatMap(({ name, terms }) => (terms === undefined ? [] : name)) ?? [];
    return [...new Set([record?.login, admitted[0]].flatMap((text) => parseGrant(text)?.pin ?? []))];
  };
  return claimNamespace({ cluster, seeds, kind: "pin", key: pin, earlierKeys }).catch(unusableDisk);
}

function openGuest(
  options: GuestStoreOptions,
  place: Place,
  guest: Guest,
  loginListeners: Set<LoginListener>,
): Promise<PageStore> {
  const make: MakeOpening = async (closeBecause, before) => {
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
    const { parts, found } = await opening(options, place, guest);
    const channel = new BroadcastChannel(guestDatabaseName(typeof place === "string" ? place : options.cluster));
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
    // Even without a cache, eviction would cost the guest of a shared link its key, which is its identity.
    return { parts: { ...parts, onClosed, persistent: persistence(options.persist !== false) }, found };
  };
  // A login gets a grant under the new secret by itself.
  const { login, grant } = guest.credentials;
  const isLink = login === undefined && typeof place === "string";
  return PageStore.open(isLink ? whileOwner({ kind: "pin", key: grant.pin, namespace: place }, make) : make, undefined);
}

async function opening(options: GuestStoreOptions, place: Place, guest: Guest): Promise<Opening> {
  const { cluster, seeds, iceServers, seal, cache = true } = options;
  const grant = guest.credentials.shareable;
  const { self, guest: credentials } = guest.newNode(random);
  const link = { self, guest: { ...credentials, proofCode: { proofOfGuest } } };
  const parts = {
    ...(await lightParts(options)),
    node: link.self,
    guest,
    invite: { cluster, secret: "", seeds, ...(grant && { grant }), ...(seal && { seal }) },
    [cache ? "device" : "unusedDevice"]: typeof place === "string" ? new DeviceDatabase(place, guest.person) : place,
    transport: new LateTransport({ ...link, cluster, seeds: [...seeds], iceServers, random, clock: pageClock }),
  };
  return { parts, found: undefined };
}
