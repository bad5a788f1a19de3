/** The options of `openStore`. */

import type { ClusterParameters } from "../core/protocol/config.ts";
import type { Durability } from "../core/protocol/identifiers.ts";
import type { IceServer } from "../wire/signaling-news.ts";
import type { Merge } from "./buckets.ts";

export type { IceServer };

/** STUN and TURN servers, or a function that returns them, for passwords that expire. */
export type IceServers = readonly IceServer[] | (() => readonly IceServer[] | Promise<readonly IceServer[]>);

/** How others come in: a cluster, its secret, and where its nodes meet. */
export interface Invite {
  readonly cluster: string;
  readonly secret: string;
  readonly seeds: readonly string[];
  /** Whoever has the invite may found the cluster; see `OpenStoreOptions.found`. */
  readonly found?: boolean;
  /** Opens a light client; see `OpenStoreOptions.light`. */
  readonly light?: boolean;
  /** `parseInvite` sets it for a light client; see `OpenStoreOptions.cache`. */
  readonly cache?: boolean;
  /** `parseInvite` sets it; see `OpenStoreOptions.shared`. */
  readonly shared?: boolean;
}

/**
 * The options of `openStore` for the tabs of this browser alone. The browser draws a secret and keeps it. `found` and
 * `shared` are true by default.
 */
export interface LocalStoreOptions extends Omit<OpenStoreOptions, "secret" | "seeds"> {
  readonly secret?: undefined;
  readonly seeds?: undefined;
}

/** The options of `openStore`. `LocalStoreOptions` are the same without `secret` and `seeds`. */
export interface OpenStoreOptions {
  /**
   * The id of the cluster: 1 to 64 characters of a-z, A-Z, 0-9, `-` and `_`. It names the cluster's room at the server
   * and is not secret.
   */
  readonly cluster: string;
  /** The secret of the cluster: 32 bytes in base64url, as in the invite link. It is never sent. */
  readonly secret: string;
  /**
   * WebSocket addresses of servers. The node connects to all of them, and to the other servers that these know.
   *
   * `["same-browser"]` stands for no server at all: only the tabs of this browser (one profile, one origin) find each
   * other. They still prove the secret to each other. This needs Web Locks, for a light client too.
   */
  readonly seeds: readonly string[];
  /**
   * With `true`, this node founds the cluster if there is none yet, and joins it otherwise. So all tabs can use the
   * same options: if several open at once, one of them founds.
   *
   * The node first asks the server for other nodes, and waits up to 5 seconds if the server does not answer. It does
   * not found while another tab of this browser does so or holds data of the cluster. `openStore` resolves when the
   * cluster is founded or joined, or when the node has to wait for others; `ready()` resolves when it can answer.
   */
  readonly found?: boolean;
  /**
   * If this node founds the cluster: its parameters, which never change afterwards. If it joins: the parameters that it
   * expects. It does not join a cluster with others, and reports a `ParametersDifferError`. Ignored if this node is a
   * member already.
   */
  readonly quorum?: Partial<ClusterParameters>;
  /** This node's share of the tokens relative to other nodes; 1 by default. */
  readonly capacity?: number;
  /** The failure domain of this node. By default all tabs of one browser profile are one domain. */
  readonly zone?: string;
  /**
   * How this node stores writes that ask for nothing else.
   * - relaxed (the default): on disk. They survive a crash of the tab or the browser.
   * - strict: flushed to disk. They survive a power failure too.
   * - buffered: in memory first, see `BucketSettings.buffered`. Puts that ask for `dw` are never buffered.
   */
  readonly durability?: Durability;
  /**
   * A member asks the browser not to delete this site's data when space runs short. Firefox asks the user; nothing
   * waits for the answer. Pass `false` to call `navigator.storage.persist()` yourself. True by default.
   */
  readonly persist?: boolean;
  /**
   * Opens a light client (paper, section 6.4): a tab that is no member and holds no replica. It knows the members, asks
   * one of them for changes every 10 seconds, and sends each request to an owner of the key. Use it for tabs that come
   * and go, or for many readers.
   *
   * A light client needs the secret like any node and cannot found a cluster. It stores nothing unless you pass
   * `cache`. `capacity`, `zone`, `durability`, `dormantAfterMs` and `label` have no effect. False by default.
   */
  readonly light?: boolean;
  /**
   * Keeps what pages of this browser have read in a cache, and their writes in an outbox until a quorum has them. Both
   * are in IndexedDB, so that plain buckets and live values work offline and after a reload. `forgetCluster` deletes
   * them. True by default for a member, and false for a light client.
   */
  readonly cache?: boolean;
  /**
   * Removes the tombstone of a deleted key after this many milliseconds, once all members have proved that no older
   * value is left anywhere. Long version vectors are shortened by the same proof. It works only if all members set this
   * option. By default tombstones are kept.
   *
   * The proof requires that no disk goes back in time. So every write is flushed to disk, and you must not restore a
   * browser profile from an older copy.
   */
  readonly reapAfterMs?: number;
  /**
   * How long this member may be absent before the others declare it dormant and go on without it: at least 1,000
   * milliseconds. A dormant member keeps its identity and its data, and returns when it is opened again. Until then,
   * writes that only it has cannot be read. With `Infinity` it stays in the ring, as in the Dynamo paper.
   *
   * The value also holds for members that have none, unless a server has one. By default the wait is 45 seconds, and
   * shorter when nothing is at stake or a newcomer cannot join.
   */
  readonly dormantAfterMs?: number;
  /** A name of 1 to 64 characters for this member, such as "Ada's phone". All members see it in `nodes()`. */
  readonly label?: string;
  /**
   * Removes a closed tab from the cluster when this node and most others have not reached it for this many
   * milliseconds, at least 5,000; minutes are better than seconds. Other nodes then copy what it held. If the tab comes
   * back, it hands over its data and starts as a new node.
   *
   * Set it alike for all members. It cannot be combined with `reapAfterMs`. By default a closed tab only becomes
   * dormant, which most applications should prefer.
   */
  readonly removeAfterMs?: number;
  /**
   * Buckets whose replaced versions are kept, and for how many milliseconds, so that `rewind` can bring them back. All
   * nodes of a cluster must set the same. None by default.
   */
  readonly history?: Readonly<Record<string, { readonly keepMs: number }>>;
  /**
   * Limits this node to features of an older protocol version, so that you can return to an older release: nothing is
   * reaped, and nothing is stored that the older release cannot read. Set it to the older version before an upgrade,
   * and leave it out when no node will have to go back. `StoreStatus.protocol` and `NodeInfo.protocol` show the
   * versions in use. By default a node uses what all members read.
   */
  readonly writesProtocol?: number;
  /** Merges by name, for buckets with the policy `merge:NAME`. `mergeOf` makes one. */
  readonly merges?: Readonly<Record<string, Merge>>;
  /** Starts a canary at once, with this interval in milliseconds; see `Store.startCanary`. None by default. */
  readonly canaryMs?: number;
  /**
   * With `true`, everybody in this page who opens the cluster so gets the same store, with the options of the first.
   * `close` closes it when all of them have called it. So a component that a framework mounts twice, or a file that the
   * development server runs again, adds no member. False by default, except without `secret` and `seeds`, and in what
   * `parseInvite` returns.
   */
  readonly shared?: boolean;
  /** Gives the opening up. What was opened by then is closed. It has no effect once `openStore` has resolved. */
  readonly signal?: AbortSignal;
  /**
   * STUN and TURN servers for direct links between networks. By default those that the cluster's server hands out, and
   * otherwise none. A function is asked before each link. If it takes over two seconds or fails, the link uses the last
   * list; the event `refused` reports a failure.
   */
  readonly iceServers?: IceServers;
}
