/** The components that a store is built from, and the interface shared by the files that implement it. */

import type { GuestStatus, Invite, Merge, Store, StoreStatus } from "../api.ts";
import type { Prng } from "../../base/prng.ts";
import type { GuestStanding } from "../../core/extensions/access/guest-protocol.ts";
import { type Config, LIGHT_LINKS_MAX, defaultConfig, storeDefaults } from "../../core/dynamo/protocol/config.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { VoteCount } from "../../core/tables/table-request.ts";
import type { CutKeeper } from "../../host/driver/cut-keeper.ts";
import type { DeviceDisk } from "../../host/driver/device-disk.ts";
import type { Driver, DriverOptions } from "../../host/driver/driver.ts";
import type { ClosedTab, HandIn } from "../../host/driver/hand-in.ts";
import type { Clock, DialMailbox, ReplicaView, Storage, Transport } from "../../host/driver/ports.ts";
import type { ArchivePort } from "../../host/driver/tables-watch.ts";
import type { Visits } from "../../host/wire/known-visits.ts";
import type { Doubt } from "../offline/doubt.ts";
import type { MailboxContact } from "../offline/node-host.ts";
import type { Credentials } from "./access/credentials.ts";
import type { ExpiryClock } from "./expiry-clock.ts";
import type { GuestHost } from "./access/guest-host.ts";

/** A transport that can simulate network partitions, and that reports the state of its server connection. */
export interface StoreTransport extends Transport {
  setCut(cut: "all" | "none" | readonly NodeId[]): void;
  setServerCut(cut: boolean): void;
  readonly seedState: StoreStatus["seed"];
  /** Whether a server is being dialed, on a line that may only be slow. */
  readonly isDialing?: boolean;
  /** Set while the lazy chunk for links cannot be loaded. */
  readonly loadError?: Error | undefined;
  /** Set while a server refuses this node, for example because it is full. */
  readonly serverRefusal?: Error | undefined;
  /** What the user must allow before the browser connects to any server. */
  readonly permissionAdvice?: string | undefined;
  /** The `report` in the last news of the connected server. */
  readonly serverReport?: string | undefined;
  /** See `StoreStatus.rtcRefusal`. */
  readonly rtcRefusal?: string | undefined;
  readonly relayedPeers?: number;
  /** The other nodes in the cluster's room at the server. */
  readonly present?: readonly NodeId[];
  /** In a cluster without a signaling server, such as one in memory: the members that are open, reachable or not. */
  readonly running?: readonly NodeId[];
  /** When the cluster's members were online. Undefined without a signaling server. `seedChanged` reports a change. */
  readonly visits?: Visits | "unknown" | undefined;
  /** Set while a server with a mailbox is connected. It is a new function for each connection. */
  readonly mailbox?: DialMailbox | undefined;
  /** The server's own node. */
  readonly seedNode?: NodeId | undefined;
}

const CONFIGURABLE = [
  "capacity",
  "isServer",
  "keepsSince",
  "expects",
  "durability",
  "reapAfterMs",
  "forgetAfterMs",
  "startsFrom",
  "removeAfterMs",
  "dormantAfterMs",
  "dormantMax",
  "quietAfterMs",
  "scrubMs",
  "copyBytesMax",
  "label",
  "history",
  "lightPeersMax",
  "followedMax",
  "listBytesMax",
  "viewsPerSecond",
  "viewsBurst",
  "cachedRecordsMax",
  "cachedBytesMax",
  "isSpare",
  "tableVotes",
  "tableBytesMax",
  "tableLogOnly",
  "tableOperationsMax",
  "ttlDelayMs",
] as const;

/** The parts of a node's configuration that a store can set. */
type Configured = { readonly [Name in (typeof CONFIGURABLE)[number]]?: Config[Name] | undefined };

/** The nodes of closed tabs, which a page reopens to get their votes; see `tables/spare-seats.ts`. */
export interface Spares {
  /** Receives each table status, and opens spare nodes if votes stay missing. */
  watch(votes: VoteCount): void;
  /** Opens spare nodes for the missing votes immediately. Resolves with all open spare nodes. */
  open(votes: VoteCount): Promise<readonly NodeId[]>;
  close(): Promise<void>;
}

/** How a store drives its guest. `access/guest.ts` implements and documents it. */
export interface StoreGuest extends GuestHost {
  readonly credentials: Credentials;
  readonly driverCode: DriverOptions["guestCode"];
  readonly verdict: Error | undefined;
  /** Set once members have said that the user was erased. Calls reject with it. */
  readonly erasure: Error | undefined;
  readonly mayUseDevice: boolean;
  /** Ends the application's session, if the store was opened with that option. */
  readonly endSession: (() => Promise<void>) | undefined;
  /** Deletes what this browser has kept of the person in the clusters that the login named before. */
  readonly forgetFormer: ((discardsUnsent: boolean) => Promise<void>) | undefined;
  ownPart(disk: DeviceDisk): DeviceDisk;
  /** See `access/guarded-bucket.ts`. */
  guard<Bucket extends object>(bucket: Bucket, isJson: boolean): Bucket;
  start(store: RunningStore): void;
  stop(): Promise<void>;
  status(base: StoreStatus, backlog: Pick<GuestStatus, "waiting" | "refused">, whyClosed?: string): StoreStatus;
  onStanding(standing: GuestStanding): void;
  onStatus(): void;
}

/** What a guest uses of its store. */
export interface RunningStore {
  readonly host: StoreHost;
  /** See `membership/refusals.ts`. */
  readonly refusals: Readonly<Record<"verdict" | "otherParameters", Error | undefined>> & {
    readonly otherVersionNotice: string | undefined;
    clear(): void;
  };
  /** Closes the store permanently and empties its live values, because its person has gone. */
  close(why: string): void;
  /** Like `close`, but also deletes everything that this browser has of the person. */
  erase(): void;
  readonly device: { readonly isUsable: boolean; readonly outbox: { countCall(): () => void } };
}

/** The environment of a store's node. `openStore` builds it for a page, and `MemoryCluster` for tests. */
export interface StoreParts extends Configured {
  readonly node: NodeId;
  readonly cluster: string;
  /** What others need to open the cluster; undefined in tests. */
  readonly invite?: Invite;
  /** The secret with which grants are issued, if there is no `invite`. */
  readonly secretBytes?: Uint8Array | undefined;
  /** Makes this light client a guest. */
  readonly guest?: StoreGuest | undefined;
  readonly storage: Storage;
  /** For a new member: opens the replica of another tab of its browser. */
  readonly neighbour?: (() => Promise<ReplicaView | undefined>) | undefined;
  readonly transport: StoreTransport;
  readonly clock: Clock;
  readonly random: (bytes: number) => Uint8Array;
  readonly zone: string;
  /** For a light client: the zone of the member tabs in its browser, once that is known. */
  readonly browserZone?: ((onKnown: () => void) => string | undefined) | undefined;
  /** Runs a light client, which does not use the storage. */
  readonly light?: boolean | undefined;
  /** See `DriverOptions`. */
  readonly memberCode?: DriverOptions["memberCode"];
  readonly keeperCode?: DriverOptions["keeperCode"];
  readonly checks?: DriverOptions["checks"];
  /** Where the cache and the outbox are kept. Without it, the store has no cache and queues no writes. */
  readonly device?: DeviceDisk | undefined;
  /** For a store without `device`: the disk that the person's other tabs use, so that `signOut` reaches them. */
  readonly unusedDevice?: DeviceDisk | undefined;
  readonly cutKeeper?: CutKeeper | undefined;
  readonly merges?: Readonly<Record<string, Merge>> | undefined;
  /**
   * Claims the right to bootstrap the cluster. Resolves with a function that releases the claim, or with undefined if
   * this node must not bootstrap now. By default the claim always succeeds.
   */
  readonly claimFounding?: () => Promise<(() => Promise<void>) | undefined>;
  /** Runs `work` under a named lock shared by this browser's tabs. By default there is no locking. */
  readonly inTurnOfTabs?: <Result>(name: string, work: () => Promise<Result>, waitMs?: Millis) => Promise<Result>;
  /** Only a server has one. */
  readonly tableArchive?: ArchivePort;
  /** Returns `status.persistent`, and calls `onChange` when that changes. */
  readonly persistent?: (onChange: () => void) => boolean | undefined;
  /** A server passes `removeLeftovers`, so that pages need not load that code. */
  readonly onLeftovers?: (store: Store, host: StoreHost, keys: readonly Key[]) => void;
  /** A server passes `reviewQuota`, for the same reason. */
  readonly onQuotaReached?: (store: Store, host: StoreHost, person: string) => void;
  /** On a server: resolves once no reaction is still handling an earlier state of these keys. */
  readonly awaitReactions?: (keys: readonly Key[], signal: AbortSignal | undefined) => Promise<unknown>;
  /** On a server: refuses guests until the operator admits them. */
  readonly holdGuests?: () => Promise<void>;
  /** Called when the node first learns that tables exist. By default there are no spare nodes. */
  readonly spares?: ((host: StoreHost) => Promise<Spares>) | undefined;
  /** Lists the disks of this browser's members whose tabs are not running. By default there are none. */
  readonly closedTabs?: (() => Promise<readonly ClosedTab[]>) | undefined;
  /** Deletes the data and the identity of a node that has departed. Runs between closing the storage and `onClosed`. */
  readonly discard?: () => Promise<void>;
  /** Closes the storage and releases the identity within one task, because the page may freeze after that task. */
  readonly abandon?: () => void;
  /** Runs once, as the last step of closing the store. */
  readonly onClosed?: () => void | Promise<void>;
}

export function configOf(parts: StoreParts): Config {
  const given = CONFIGURABLE.filter((name) => parts[name] !== undefined).map((name) => [name, parts[name]]);
  const { linksMax } = defaultConfig;
  return {
    ...defaultConfig,
    ...storeDefaults,
    forgetAfterMs: "if-new",
    ...(Object.fromEntries(given) as Partial<Config>),
    ...(parts.onQuotaReached && { reviewsQuotas: true }),
    zone: parts.zone,
    linksMax: parts.light === true ? LIGHT_LINKS_MAX : linksMax,
  };
}

/**
 * The store internals that its implementation files use. These are functions and must be called each time, because a
 * store gets a new node when its page is restored.
 */
export interface StoreHost {
  readonly parts: () => StoreParts;
  readonly driver: () => Driver;
  /** Undefined unless this store is a guest. */
  readonly guest: () => GuestHost | undefined;
  /** Random numbers for plans. */
  readonly random: () => Prng;
  /** The wall clock of the node. */
  readonly wall: () => Millis;
  readonly expiry: () => ExpiryClock;
  readonly doubt: () => Doubt;
  readonly mailbox: () => MailboxContact & {
    end(how: "delete" | "leave"): Promise<boolean>;
  };
  /** Replicas of each key. */
  readonly n: () => number;
  /** Whether a member has rejected this node because its cluster parameters differ. */
  readonly parametersDiffer: () => boolean;
  /** Whether this node is outdated, or its server speaks another protocol. */
  meetsOtherProtocol(): boolean;
  /** Whether `faults` has partitioned this node from other nodes. */
  readonly isCut: () => boolean;
  /** Whether the members reject this node because of its secret, its version or its parameters. */
  readonly isRefused: () => boolean;
  /** Whether a node has a different secret, and so belongs to a different cluster with the same id. */
  readonly isStranger: (node: NodeId) => boolean;
  /** Throws unless the store is open. */
  readonly assertOpen: () => void;
  /** The store's spare nodes. Undefined if it has none, is closed, or cannot load their code. */
  readonly spareSeats: () => Promise<Spares | undefined>;
  /** How far the disks of this browser's closed tabs have been merged. Undefined without `closedTabs`. */
  readonly handIn: () => Pick<HandIn, "closedAt" | "isPending" | "has" | "hasAll" | "hasWritesOf"> | undefined;
  /** Schedules a `status` event. */
  readonly statusChanged: () => void;
}
