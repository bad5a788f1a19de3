/** The options of `openStore`. */

import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { Durability } from "../../core/dynamo/protocol/identifiers.ts";
import type { IceServer } from "../../host/wire/signaling-news.ts";
import type { Login } from "./access.ts";
import type { Merge } from "./buckets.ts";

export type { IceServer };

/** STUN and TURN servers, or a function that returns them. Use a function if the credentials expire. */
export type IceServers = readonly IceServer[] | (() => readonly IceServer[] | Promise<readonly IceServer[]>);

/** Everything a node needs to join a cluster: the cluster's id, its secret, and the servers where its nodes meet. */
export interface Invite {
  /** The cluster's id. See {@link OpenStoreOptions.cluster}. */
  readonly cluster: string;
  /** The cluster's secret. See {@link OpenStoreOptions.secret}. It is empty in a guest's invite. */
  readonly secret: string;
  /** Takes the place of the secret in a guest's invite. See {@link GuestStoreOptions.grant}. */
  readonly grant?: string;
  /**
   * A key from `newSealKey`, for the `seal` option of buckets. A link carries it in its fragment, and no store sends it
   * to another node. Do not give it to a server that should not read the values.
   */
  readonly seal?: string;
  /** The servers to connect to. See {@link OpenStoreOptions.seeds}. */
  readonly seeds: readonly string[];
  /** Allows anyone with the invite to create the cluster. See {@link OpenStoreOptions.found}. */
  readonly found?: boolean;
  /** Opens a light client. See {@link OpenStoreOptions.light}. */
  readonly light?: boolean;
  /** Set by `parseInvite` for a light client. See {@link OpenStoreOptions.cache}. */
  readonly cache?: boolean;
  /** Set by `parseInvite`. See {@link OpenStoreOptions.shared}. */
  readonly shared?: boolean;
}

/**
 * The options of `openStore` for a cluster of only this browser's tabs. The secret is generated and stored in the
 * browser. `found` and `shared` default to true.
 */
export interface LocalStoreOptions extends Omit<OpenStoreOptions, "secret" | "seeds"> {
  readonly secret?: undefined;
  readonly seeds?: undefined;
}

/** The options of `openStore` for a guest: a light client that has a grant instead of the secret. */
export interface GuestStoreOptions extends Pick<
  OpenStoreOptions,
  | "cluster"
  | "seeds"
  | "seal"
  | "quorum"
  | "merges"
  | "cache"
  | "persist"
  | "shared"
  | "signal"
  | "iceServers"
  | "quietAfterMs"
> {
  /**
   * A grant from {@link Store.grant}, or a function that fetches one for the signed-in user.
   *
   * Each user has a separate cache and outbox, and so have shared links that differ in role or scopes. A link has
   * neither until a member has admitted it once in this browser, so its first visit needs a connection. An offline
   * write of a link waits until a link with the same role and scopes is opened again.
   */
  readonly grant: string | Login;
  /**
   * Ends your application's session, as in `() => fetch("/sign-out", { method: "POST" })`. It needs a login as `grant`.
   * `signOut` calls it once, as the store closes. Navigate only after `signOut`, which is still deleting the data.
   *
   * If it throws or returns a `Response` with an error status other than 401, the browser remembers that. The next
   * `openStore` whose login still names that user calls it again first, so the next person at this browser does not get
   * the user's store. If the same user has signed in again by then, that session ends instead.
   */
  readonly endSession?: (() => unknown) | undefined;
}

/** The options of `openStore` for a page with a login, which needs only `grant`. */
export interface LoginStoreOptions extends Omit<GuestStoreOptions, "cluster" | "seeds" | "grant"> {
  /** Returns the whole result of {@link Store.grant}. If it returns null, `openStore` rejects with an `AccessError`. */
  readonly grant: Login;
  /** Defaults to the `cluster` in the login's result. The browser remembers the last one for offline starts. */
  readonly cluster?: string | undefined;
  /** Defaults to `/signal` at the page's origin. Set it if the server has another origin, or is below a path. */
  readonly seeds?: readonly string[] | undefined;
}

/** The options of `openStore`. {@link LocalStoreOptions} has the same options without `secret` and `seeds`. */
export interface OpenStoreOptions {
  /**
   * The cluster's id: 1 to 64 characters from a-z, A-Z, 0-9, `-` and `_`. The id identifies the cluster's room on the
   * server and is not secret.
   */
  readonly cluster: string;
  /** The cluster's secret: 32 bytes in base64url, as in the invite link. It is never sent over the network. */
  readonly secret: string;
  /**
   * The WebSocket URLs of servers. The node connects to all of them, and to any other servers that they know of.
   *
   * With `["same-browser"]`, no server is used, and only the tabs of this browser (same profile and origin) find each
   * other. They still authenticate each other with the secret. This mode requires Web Locks, even for a light client.
   */
  readonly seeds: readonly string[];
  /** Included in `store.invite`, so that links pass it on. It seals no bucket by itself. See {@link Invite.seal}. */
  readonly seal?: string;
  /**
   * If true, this node creates (bootstraps) the cluster if it does not exist yet, and joins it otherwise. All tabs can
   * therefore use the same options: if several open at the same time, one of them creates the cluster.
   *
   * The node first asks the server for existing nodes, and waits up to 5 seconds if the server does not respond. It
   * does not create the cluster while another tab of this browser is doing so or holds data of the cluster. `openStore`
   * resolves when the node has created or joined the cluster, or has to wait for other nodes. `ready()` resolves when
   * the node can serve requests.
   */
  readonly found?: boolean;
  /**
   * Adds the cluster to this browser's list, from which `knownClusters({ remembered: true })` returns its invite and
   * its name. This stores the secret and `seal` in IndexedDB, so anybody who uses this browser profile can open the
   * cluster until `forgetCluster` or `signOut`. Not available to guests or in Node. Defaults to false.
   */
  readonly remember?: boolean;
  /** With `remember`, the cluster's initial name, of 1 to 200 characters. It never undoes a `renameCluster`. */
  readonly name?: string;
  /**
   * The cluster's parameters. If this node creates the cluster, they are fixed permanently. If this node joins, they
   * are the parameters that it expects: it does not join a cluster with different ones, and reports a
   * `ParametersDifferError`. Ignored if this node is already a member.
   */
  readonly quorum?: Partial<ClusterParameters>;
  /** This node's share of the tokens relative to other nodes. Defaults to 1. */
  readonly capacity?: number;
  /**
   * This node's failure domain. By default, all tabs of one browser profile share a zone. The nodes of a zone count as
   * one device, so a bucket's write is saved once another zone has it.
   */
  readonly zone?: string;
  /**
   * How this node stores writes that do not specify their own durability.
   * - "relaxed" (default): written to disk. Writes survive a crash of the tab or the browser.
   * - "strict": flushed to disk. Writes also survive a power failure.
   * - "buffered": held in memory first; see {@link BucketSettings.buffered}. Puts that specify `dw` are never buffered.
   */
  readonly durability?: Durability;
  /**
   * If true, a member, a guest or a light client with `cache` requests persistent storage, so that the browser does not
   * evict this site's data. Firefox prompts the user, but the store does not wait for the response. Pass `false` to
   * call `navigator.storage.persist()` yourself. Defaults to true.
   */
  readonly persist?: boolean;
  /**
   * Opens a light client (Dynamo paper, section 6.4): a tab that is not a member and holds no replica. It keeps a list
   * of the members, polls one of them for changes every 10 seconds, and sends each request to an owner of the key. Use
   * it for short-lived tabs or for large numbers of readers.
   *
   * A light client needs the secret like any other node, and cannot create a cluster. It stores nothing unless you pass
   * `cache`. `capacity`, `zone`, `durability`, `dormantAfterMs` and `label` have no effect. Defaults to false.
   */
  readonly light?: boolean;
  /**
   * Caches the records that this browser's pages have read, and keeps their writes in an outbox until they reach a
   * quorum. Both are stored in IndexedDB, so buckets with default options and live values work offline and after a
   * reload. `forgetCluster` deletes both. Defaults to true for members and guests, and false for light clients.
   */
  readonly cache?: boolean;
  /**
   * Garbage-collects (reaps) the tombstone of a deleted key after this many milliseconds, once all members have proved
   * that no older value remains anywhere. The same proof is used to shorten long version vectors. Reaping works only if
   * all members set this option. By default, tombstones are kept forever.
   *
   * The proof requires that no disk is ever rolled back. Every write is therefore flushed to disk, and you must not
   * restore a browser profile from an older copy.
   *
   * Reaping needs all members to be reachable and linked to each other. It pauses while a member is dormant, and
   * indefinitely once one is forgotten; to resume, remove the members in `status.tombstonesKeptBy`, although a
   * forgotten member can then bring back deleted values. It skips keys that a light client wrote, and does not shorten
   * clocks in buckets with `history`. It cannot be combined with `removeAfterMs`.
   */
  readonly reapAfterMs?: number;
  /**
   * How long this member may be absent before the others declare it dormant and continue without it, in milliseconds
   * (at least 1,000). A dormant member keeps its identity and data, and rejoins when it is opened again. Until then,
   * writes that only this member has cannot be read. With `Infinity`, the member stays in the ring, as in the Dynamo
   * paper.
   *
   * The value also applies to members that do not set one, unless a server sets one. The default is 45 seconds, or less
   * when no data is at stake or a new node cannot join.
   */
  readonly dormantAfterMs?: number;
  /**
   * After this many milliseconds without a request or a change, a link is checked only every 20 seconds, which saves
   * data and battery. An idle page then takes up to 25 seconds to notice a dead link. With `Infinity`, links are
   * checked every second. At least 1,000; defaults to 10,000. A guest's link is quiet as soon as its requests are
   * answered, even while changes arrive.
   *
   * On a link that is not quiet, a frozen peer is noticed after about 4 seconds. An idle tab with more than 8 links
   * needs 2.5 seconds plus half a second for each. A dead socket to the server is noticed within 40 seconds, or 3
   * seconds after the page becomes visible or the network returns. Throttled timers and slow lines lengthen these
   * times. Members of a ring that routes are never quiet.
   */
  readonly quietAfterMs?: number;
  /** A display name of 1 to 64 characters for this member, such as "Ada's phone". All members see it in `nodes()`. */
  readonly label?: string;
  /**
   * Removes a closed tab from the cluster after this node and most others have been unable to reach it for this many
   * milliseconds. The minimum is 5,000, but prefer minutes to seconds. Other nodes then replicate the data that the tab
   * held. If the tab returns, it transfers its data and starts as a new node.
   *
   * Use the same value on all members. This option cannot be combined with `reapAfterMs`. By default a closed tab only
   * becomes dormant, which is better for most applications.
   */
  readonly removeAfterMs?: number;
  /**
   * The buckets whose overwritten versions are retained for `rewind`, and for how many milliseconds. All nodes of a
   * cluster must use the same setting. By default no history is kept. A member remembers each bucket's `keepMs`, and
   * only a `keepMs` of 0 deletes a bucket's history.
   */
  readonly history?: Readonly<Record<string, { readonly keepMs: number }>>;
  /** Merge functions by name, for buckets with the policy `merge:NAME`. Use `mergeOf` to create them. */
  readonly merges?: Readonly<Record<string, Merge>>;
  /** Starts a canary immediately, with this interval in milliseconds. See {@link Store.startCanary}. Off by default. */
  readonly canaryMs?: number;
  /**
   * If true, all callers in this page that open the cluster with this option share one store, which uses the first
   * caller's options. The store closes when all of them have called `close`. This prevents an extra member when a
   * framework mounts a component twice or a development server reloads a module. Guests share a store only if they
   * have the same grant, or if their logins return the same user, role and scopes.
   *
   * Defaults to false, except when `secret` and `seeds` are omitted and in the result of `parseInvite`.
   */
  readonly shared?: boolean;
  /** Aborts the call, and closes anything already opened. It has no effect once `openStore` has resolved. */
  readonly signal?: AbortSignal;
  /**
   * STUN and TURN servers for direct links between networks. Defaults to the servers that the cluster's server
   * provides, if any. A function is called before each new link. If it fails or takes more than two seconds, the link
   * uses the previous result, and the `refused` event reports a failure.
   */
  readonly iceServers?: IceServers;
}
