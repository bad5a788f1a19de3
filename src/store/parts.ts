/** What a store is made of, and what the files that implement it share. */

import type { Invite, Merge, StoreStatus } from "../api.ts";
import type { Prng } from "../base/prng.ts";
import type { View } from "../core/membership/membership.ts";
import { type Config, LIGHT_LINKS_MAX, defaultConfig } from "../core/protocol/config.ts";
import type { Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { Ring } from "../core/ring/ring.ts";
import type { VoteCount } from "../core/tables/table-request.ts";
import type { DeviceDisk } from "../driver/device-disk.ts";
import type { Driver } from "../driver/driver.ts";
import type { Clock, Storage, Transport } from "../driver/ports.ts";

/** Links that can be cut on purpose, and that know the state of the connection to the server. */
export interface StoreTransport extends Transport {
  setCut(cut: "all" | "none" | readonly NodeId[]): void;
  setServerCut(cut: boolean): void;
  readonly seedState: StoreStatus["seed"];
  /** Set while the code for links cannot be loaded. */
  readonly loadError?: Error | undefined;
  /** See `StoreStatus.rtcRefusal`. */
  readonly rtcRefusal?: string | undefined;
  readonly relayedPeers?: number;
  /** The other nodes in the cluster's room at the server. */
  readonly present?: readonly NodeId[];
  /** The server's own node. */
  readonly seedNode?: NodeId | undefined;
}

const CONFIGURABLE = [
  "capacity",
  "expects",
  "durability",
  "reapAfterMs",
  "removeAfterMs",
  "dormantAfterMs",
  "dormantMax",
  "label",
  "history",
  "lightPeersMax",
  "writesProtocol",
  "cachedRecordsMax",
  "cachedBytesMax",
  "isSpare",
  "tableVotes",
  "tableOperationsMax",
] as const;

/** The parts of a node's configuration that a store can set. */
type Configured = { readonly [Name in (typeof CONFIGURABLE)[number]]?: Config[Name] | undefined };

/** Nodes of closed tabs that a page opens for their votes; see `tables/spare-seats.ts`. */
export interface Spares {
  /** Takes each status of the tables, and opens spares if votes stay missing. */
  watch(votes: VoteCount): void;
  /** Opens spares for missing votes now. Resolves with all that are open. */
  open(votes: VoteCount): Promise<readonly NodeId[]>;
  close(): Promise<void>;
}

/** What one node of a store runs on. `openStore` makes it for a page, `MemoryCluster` for tests. */
export interface StoreParts extends Configured {
  readonly node: NodeId;
  readonly cluster: string;
  /** What others need to open the cluster; undefined in tests. */
  readonly invite?: Invite;
  readonly storage: Storage;
  readonly transport: StoreTransport;
  readonly clock: Clock;
  readonly random: (bytes: number) => Uint8Array;
  readonly zone: string;
  /** Runs a light client, which does not use the storage. */
  readonly light?: boolean | undefined;
  /** Where the cache and the outbox are kept. Without it, the store has no cache and queues no writes. */
  readonly device?: DeviceDisk | undefined;
  readonly merges?: Readonly<Record<string, Merge>> | undefined;
  /**
   * Claims the right to found the cluster. Resolves with the function that ends the claim, or with undefined if this
   * node must not found now. By default it always may.
   */
  readonly claimFounding?: () => Promise<(() => Promise<void>) | undefined>;
  /** Runs work while no other tab of this browser runs work of the same name. By default nothing is waited for. */
  readonly inTurnOfTabs?: <Result>(name: string, work: () => Promise<Result>, waitMs?: Millis) => Promise<Result>;
  /** Called when the node first hears of tables. By default it has no spares. */
  readonly spares?: ((host: StoreHost) => Promise<Spares>) | undefined;
  /** Deletes the data and the identity of a node that has departed. Runs between closing the storage and `onClosed`. */
  readonly discard?: () => Promise<void>;
  /** Closes the storage and frees the identity in the same task, because the page may freeze after it. */
  readonly abandon?: () => void;
  /** Runs once, as the last step of closing the store. */
  readonly onClosed?: () => void | Promise<void>;
}

export function configOf(parts: StoreParts): Config {
  const given = CONFIGURABLE.filter((name) => parts[name] !== undefined).map((name) => [name, parts[name]]);
  const { linksMax } = defaultConfig;
  return {
    ...defaultConfig,
    dormantAfterMs: "auto",
    ...(Object.fromEntries(given) as Partial<Config>),
    zone: parts.zone,
    linksMax: parts.light === true ? LIGHT_LINKS_MAX : linksMax,
  };
}

/**
 * What the files that implement a store use of it. They call these functions each time, because a store gets a new node
 * when its page is shown again.
 */
export interface StoreHost {
  readonly parts: () => StoreParts;
  readonly driver: () => Driver;
  /** Random numbers for plans. */
  readonly random: () => Prng;
  /** The wall clock of the node. */
  readonly wall: () => Millis;
  /** Replicas of each key. */
  readonly n: () => number;
  readonly ringOf: (view: View | undefined) => Ring | undefined;
  /** Whether a member has refused this node because of its parameters. */
  readonly parametersDiffer: () => boolean;
  /** Whether `faults` has cut links of this node. */
  readonly isCut: () => boolean;
  /** Whether the members refuse this node, because of its secret, its version or its parameters. */
  readonly isRefused: () => boolean;
  /** Whether a node has another secret: it belongs to another cluster with the same id. */
  readonly isStranger: (node: NodeId) => boolean;
  /** Throws unless the store is open. */
  readonly assertOpen: () => void;
  /** Undefined if the store has none, is closed, or cannot load their code. */
  readonly spareSeats: () => Promise<Spares | undefined>;
  /** Reports a new status soon. */
  readonly statusChanged: () => void;
}
