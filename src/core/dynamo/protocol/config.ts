/**
 * The settings that a host may configure. Cluster parameters are fixed when the cluster is created, and are gossiped
 * with the membership. All other settings are local to each node.
 */

import type { Durability, Millis } from "./identifiers.ts";
import { PARTITIONS_MAX, TOKENS_MAX } from "./identifiers.ts";

/** The paper's three partitioning strategies (section 6.2); see `placement.ts`. */
export type PlacementStrategy = 1 | 2 | 3;

/** Parameters that are fixed when the cluster is created, and are the same at every member. */
export interface ClusterParameters {
  /** The number of replicas of each key (paper: N, usually 3). A cluster with fewer members in total keeps fewer. */
  readonly n: number;
  /** How many replies a get waits for by default (paper: R). */
  readonly r: number;
  /** How many durable acknowledgements a put waits for by default (paper: W). */
  readonly w: number;
  /** The number of equal parts of the ring (paper, section 6.2: Q); a power of two, at most 4,096. */
  readonly partitions: number;
  /** How tokens are placed on the ring, and what they mean; see `placement.ts`. */
  readonly placement: PlacementStrategy;
  /** Random tokens of a node of capacity 1 (paper: T): 1 to 256; 0 in placement 3, where partitions are the tokens. */
  readonly tokensPerNode: number;
}

export const defaultParameters: ClusterParameters = {
  n: 3,
  r: 2,
  w: 2,
  partitions: 256,
  placement: 3,
  tokensPerNode: 0,
};

const TOKENS_PER_NODE = 8;
const TOKENS_PER_NODE_MAX = 256;

/** Fills in defaults for omitted parameters. Validate the result with `parametersFault`. */
export function parametersFrom(asked: Partial<ClusterParameters>): ClusterParameters {
  const parameters = { ...defaultParameters, ...asked };
  const tokensPerNode = asked.tokensPerNode ?? (parameters.placement === 3 ? 0 : TOKENS_PER_NODE);
  return { ...parameters, tokensPerNode };
}

/** Validates the parameters. Returns an error message, or undefined if they are valid. */
export function parametersFault(parameters: ClusterParameters): string | undefined {
  const { n, r, w, partitions, placement, tokensPerNode } = parameters;
  if (!Number.isInteger(n) || n < 1 || n > 16) return `n is ${n}, but must be a whole number from 1 to 16`;
  if (!Number.isInteger(r) || r < 1 || r > n) return `r is ${r}, but must be a whole number from 1 to n = ${n}`;
  if (!Number.isInteger(w) || w < 1 || w > n) return `w is ${w}, but must be a whole number from 1 to n = ${n}`;
  if (!Number.isInteger(Math.log2(partitions)) || partitions < 1 || partitions > PARTITIONS_MAX)
    return `partitions is ${partitions}, but must be a power of two up to ${PARTITIONS_MAX}`;
  // The value may come from untyped code, so check it at run time.
  if (![1, 2, 3].includes(placement)) return `placement is ${placement}, but must be 1, 2 or 3`;
  if (placement === 3 && tokensPerNode !== 0)
    return `tokensPerNode is ${tokensPerNode}, but placement 3 does not use it: omit it`;
  const tokensMax = placement === 1 ? Math.min(partitions, TOKENS_PER_NODE_MAX) : TOKENS_PER_NODE_MAX;
  if (placement !== 3 && (!Number.isInteger(tokensPerNode) || tokensPerNode < 1 || tokensPerNode > tokensMax))
    return `tokensPerNode is ${tokensPerNode}, but must be a whole number from 1 to ${tokensMax}`;
  return undefined;
}

/** Describes each parameter in `ours` that differs from `theirs`, with both values; undefined if none differs. */
export function parametersDifference(ours: Partial<ClusterParameters>, theirs: ClusterParameters): string | undefined {
  const names = Object.keys(defaultParameters) as (keyof ClusterParameters)[];
  const differing = names.filter((name) => ours[name] !== undefined && ours[name] !== theirs[name]);
  if (differing.length === 0) return undefined;
  return differing.map((name) => `${name} is ${ours[name]} here and ${theirs[name]} there`).join(", ");
}

/**
 * The number of tokens that a node of this capacity generates in placements 1 and 2. The node that creates the cluster
 * generates tokens even if its capacity is 0.
 */
export function tokensOf({ tokensPerNode }: ClusterParameters, capacity: number): number {
  return Math.min(TOKENS_MAX, tokensPerNode * capacity);
}

/** How a bucket keeps replaced records. */
export interface HistoryPolicy {
  /** How long replaced records are kept, in wall-clock time. */
  readonly keepMs: Millis;
}

/** The timeouts and limits of one node. */
export interface Config {
  /** This node's share of the tokens relative to others (paper: heterogeneity); 0 for a seed without data. */
  readonly capacity: number;
  /** Failure domain (paper: data centre), 1 to 64 characters. By default, one browser profile is one zone. */
  readonly zone: string;
  /** See `Member.isServer`. */
  readonly isServer: boolean;
  /**
   * How durably this node stores client writes. "relaxed": as each write requests. "strict": every write is flushed.
   * "buffered": in memory first, unless the write requests "strict" (`write-buffer.ts`).
   */
  readonly durability: Durability;
  /** A node without a cluster only joins a cluster whose parameters match these. */
  readonly expects: Partial<ClusterParameters>;

  /** A request without an answer fails after this time. */
  readonly requestTimeoutMs: Millis;
  /** If an owner has not replied after this time, a fallback is asked too. The wait grows if most peers are late. */
  readonly slowReplyMs: Millis;
  /**
   * Whether the node measures reply times and uses them to decide how long to wait and when to hedge a request
   * (`hedging.ts`). If false, waiting times are fixed, so the node's state does not depend on reply times.
   */
  readonly hedges: boolean;
  /** How long a get that has been answered waits for further replies, in order to find stale replicas. */
  readonly readRepairMs: Millis;
  /**
   * How many gets per second ask all N replicas. Further gets ask only R; see `read-targets.ts`. Stores set it.
   * Infinity, the default in simulations, is the paper's behaviour.
   */
  readonly fullReadsPerSecond: number;
  /** How often the node gossips with a random peer (paper, section 4.8: every second). */
  readonly gossipMs: Millis;
  /**
   * Whether the node acts on a change of the members at once: it dials new members, tells its peers of its own changes
   * without waiting for gossip to carry them, and takes each step of a join as soon as it can. Stores set it. False,
   * the default in simulations, leaves these to the next periodic timer, as in the paper.
   */
  readonly isEager: boolean;
  /** Peers in a gossip round (paper: 1; other systems use up to 3). At least 1. */
  readonly gossipFanOut: number;
  /** A node gossips its load at or above this many requests per second (`load-gossip.ts`). Infinity: never. */
  readonly loadFromPerSecond: number;
  /** A linked peer is pinged after this long without a message, or later with many peers (`failure-detector.ts`). */
  readonly pingMs: Millis;
  /**
   * After this long without other traffic, a link's pings, gossip and renewals slow down; see `idle-pace.ts`. Stores
   * set it. Infinity, the default in simulations, keeps the paper's steady pace.
   */
  readonly quietAfterMs: Millis;
  /** After this long without a message from a peer, this node asks other nodes whether they hear from that peer. */
  readonly suspectAfterMs: Millis;
  /** After this long without a message, this node treats the peer as down and closes the link. */
  readonly downAfterMs: Millis;
  /** How many other nodes are asked before a peer is treated as down (SWIM and Lifeguard: k). */
  readonly indirectProbes: number;
  /** A node that was suspended for longer than this pings its peers with a new epoch before it answers them. */
  readonly clockJumpMs: Millis;
  /** The first delay before a lost link is dialled again. It doubles up to `redialMaxMs`. */
  readonly redialMs: Millis;
  readonly redialMaxMs: Millis;
  /** How often the node looks for hints to deliver. It also does so when a link to their target comes up. */
  readonly hintScanMs: Millis;
  /** How many hints are delivered to one target at a time. */
  readonly hintsInFlightMax: number;
  /** The maximum number of hints kept for other nodes. A write that needs another hint is rejected. */
  readonly hintsMax: number;
  /** How long a peer may be silent before background work repeats a request; see `load/silence.ts`. */
  readonly transferTimeoutMs: Millis;
  readonly transferPageBytesMax: number;
  /** How many partitions are copied concurrently. An eager node copies more while they are small (`transfer.ts`). */
  readonly transfersInFlightMax: number;
  /** How long the view must be stable before surplus tokens are given away. New nodes may still have few tokens. */
  readonly rebalanceAfterMs: Millis;
  /**
   * A member that has been unreachable for this long is removed, as if by an operator; see `auto-removal.ts`. With the
   * default, Infinity, only an operator removes members. Cannot be combined with `reapAfterMs`, because nodes that reap
   * tombstones reject the data that a removed node brings back.
   */
  readonly removeAfterMs: Millis;
  /**
   * How long a member may be absent before it becomes dormant; see `dormancy.ts`. A number is published in this node's
   * entry, and all members then apply it to this node. "auto", the default for stores, chooses the time by what the
   * absent member holds or blocks. Undefined, the default in simulations, is the paper's behaviour: this node declares
   * no member dormant.
   */
  readonly dormantAfterMs: Millis | "auto" | undefined;
  /** The maximum number of dormant members that the view remembers. Simulations lower it. */
  readonly dormantMax: number;
  /** A human-readable name for this node. It is published to the other members. */
  readonly label?: string;
  /** How often this node compares Merkle trees with another holder, in round-robin order (paper, section 4.7). */
  readonly antiEntropyMs: Millis;
  /** While the cluster's records take no more than this, a member keeps copies of all. With 0, it keeps its share. */
  readonly copyBytesMax: number;
  /**
   * The limits of the log of recently changed keys, in keys and in bytes. A peer that was briefly away catches up from
   * this log. With 0 keys, only Merkle trees are used. See `write-log.ts`.
   */
  readonly recentWritesMax: number;
  readonly recentWriteBytesMax: number;
  /** How many writes a node remembers the arrival of (`replica/write-ages.ts`). */
  readonly writeAgesMax: number;
  /** How often the scrub checks a page of this node's records for corruption and wrong Merkle sums. */
  readonly scrubMs: Millis;
  /**
   * The target for the 99th percentile of request latency, disk read latency and timer delay. If any of them exceeds
   * it, background work slows down (`admission.ts`; paper, section 6.5). Infinity disables this.
   */
  readonly foregroundTargetMs: Millis;
  /** The maximum and minimum rate of background work while clients are served, in slices of about one page. */
  readonly backgroundPerSecond: number;
  readonly backgroundPerSecondMin: number;
  /**
   * How long a record must consist only of tombstones before it is reaped. Reaping needs proof that no older version of
   * the key exists anywhere; `reaping.ts` states the proof's assumptions. With the default, Infinity, tombstones are
   * kept. Reaping works only if all members enable it.
   */
  readonly reapAfterMs: Millis;
  /**
   * At a keeping server's start, sets the running time after which its cluster forgets tombstones and unneeded clock
   * entries (`generations.ts`). Infinity stops the forgetting. "if-new" sets the default, but only if this node
   * creates the cluster. Undefined leaves the cluster's setting as it is.
   */
  readonly forgetAfterMs?: Millis | "if-new" | undefined;
  /** Set if a keeping server knows that its disk is an older copy. After a "rollback", devices send no write again. */
  readonly startsFrom?: "backup" | "rollback" | undefined;
  /**
   * Reaping and forgetting shorten a clock that has more than this many entries covering only overwritten versions.
   * Both cost a write on every replica, so a few such entries are tolerated.
   */
  readonly spareClockEntriesMax: number;
  /**
   * Buckets that keep replaced records, and for how long, so that their past can be read and restored. All
   * nodes of a cluster must have the same setting. See `history-ledger.ts`.
   */
  readonly history: Readonly<Record<string, HistoryPolicy>>;
  /** The maximum size of the history. Beyond it, the oldest replaced records are dropped early. */
  readonly historyBytesMax: number;
  /** How often a page of the history is checked for expired records. */
  readonly historyWalkMs: Millis;
  /**
   * The maximum number of links that the node keeps. Must be equal at all members; see `extensions/overlay/overlay.ts`.
   */
  readonly linksMax: number;
  /** The maximum number of requests that this node coordinates or forwards at a time. Others get OverloadedError. */
  readonly requestsMax: number;
  /** The rate limit for client requests from one peer: a token bucket with this rate and burst. Infinity: no limit. */
  readonly peerRequestsPerSecond: number;
  readonly peerRequestsBurst: number;
  /** The rate limit for one peer's background work: repairs, handoffs, hints and pages. See `peer-limits.ts`. */
  readonly peerBackgroundPerSecond: number;
  readonly peerBackgroundBurst: number;
  /** How often a light client polls a random member for view changes, with 25% jitter (paper, section 6.4: 10 s). */
  readonly viewRefreshMs: Millis;
  /** The maximum number of light clients linked to a member. Further ones are disconnected after a second. */
  readonly lightPeersMax: number;
  /** The rate limits for view requests, from one light client and from all together. Excess requests get "busy". */
  readonly peerViewsPerSecond: number;
  readonly peerViewsBurst: number;
  readonly viewsPerSecond: number;
  readonly viewsBurst: number;
  /**
   * The lease of the tables' leader: how long it serves strong reads locally after a quorum round. With 0, each read
   * waits for a round. Must be equal at all members, because a new leader waits out the lease by its own setting.
   */
  readonly tableLeaseMs: Millis;
  /** How many operation ids the tables remember in order to detect retries. Simulations lower it. */
  readonly tableOperationsMax: number;
  /** The voting rule for tables. This node applies it to the whole cluster, once after each start. */
  readonly tableVotes?: "servers" | "shared";
  /** On a server that keeps data, the wall-clock time at which it began to. It dates the tables that it creates. */
  readonly keepsSince?: Millis;
  /** How large the unpartitioned tables may grow on this node. Only servers and test clusters set it. */
  readonly tableBytesMax?: number;
  /** How long this node keeps expired items of DynamoDB's tables while it leads. Only tests set it. */
  readonly ttlDelayMs?: Millis;
  /** True if this node keeps only the recent log of the tables, and never a copy of their items. */
  readonly tableLogOnly: boolean;
  /** The bound of a log replica's log, and the size of the tables above which a new voter begins as a log replica. */
  readonly logReplicaBytesMax: number;
  readonly logReplicaAboveBytes: number;
  /** True if a page runs this node only for its vote for the tables, and closes it once that vote has moved. */
  readonly isSpare: boolean;
  /** Whether the host answers the note `quota-reached`; see `extensions/access/quota-reviews.ts`. */
  readonly reviewsQuotas?: true;
  /** The maximum number of live values and lists for local callers. The limits for peers are multiples of this. */
  readonly followedMax: number;
  /** The memory for the lists and live values of all guests. By default, it follows from `cachedBytesMax`. */
  readonly listBytesMax?: number;
  /** The maximum number of records cached in memory. */
  readonly cachedRecordsMax: number;
  /** The maximum total size of the values cached in memory. */
  readonly cachedBytesMax: number;
}

/** Validates a node's capacity and zone. Returns an error message, or undefined if they are valid. */
export function configFault({ capacity, zone }: Pick<Config, "capacity" | "zone">): string | undefined {
  if (!Number.isInteger(capacity) || capacity < 0 || capacity > 1_000)
    return `capacity is ${capacity}, but must be a whole number from 0 to 1,000`;
  if (zone.length < 1 || zone.length > 64) return `zone has ${zone.length} characters, but must have 1 to 64`;
  return undefined;
}

/** Application settings that are published in a member's entry. */
export interface Profile {
  readonly label?: string;
  readonly dormantAfterMs?: Millis;
}

export const LABEL_CHARACTERS_MAX = 64;
/** With a shorter time, every page reload would move data. */
const DORMANT_AFTER_MS_MIN: Millis = 1_000;

/** Validates the options that a member publishes. Returns an error message, or undefined if they are valid. */
export function profileFault(chosen: {
  readonly label?: string | undefined;
  readonly dormantAfterMs?: Millis | undefined;
}): string | undefined {
  const { label, dormantAfterMs = Infinity } = chosen;
  if (label !== undefined && (label.length < 1 || label.length > LABEL_CHARACTERS_MAX))
    return `label has ${label.length} characters, but must have 1 to ${LABEL_CHARACTERS_MAX}`;
  if (label !== undefined && /\p{Surrogate}/u.test(label)) return "label contains half of a surrogate pair";
  if (!(dormantAfterMs >= DORMANT_AFTER_MS_MIN))
    return `dormantAfterMs is ${dormantAfterMs}, but must be ${DORMANT_AFTER_MS_MIN} or more, or Infinity`;
  return undefined;
}

/** The `profile` field for this node's entry, or an empty object if no profile option is set. */
export function profileOf({ label, dormantAfterMs }: Config): { profile?: Profile } {
  const profile = {
    ...(label !== undefined && { label }),
    // A duration that is too large for the wire format exceeds the life of any cluster, so treat it as Infinity.
    ...(typeof dormantAfterMs === "number" && {
      dormantAfterMs: dormantAfterMs > Number.MAX_SAFE_INTEGER ? Infinity : Math.round(dormantAfterMs),
    }),
  };
  return Object.keys(profile).length === 0 ? {} : { profile };
}

/** The maximum number of links of a light client. Members forward its requests for keys that they do not own. */
export const LIGHT_LINKS_MAX = 16;

/** A page reload, or carrying a laptop to the next room, must not get a member removed. */
export const REMOVE_AFTER_MS_MIN: Millis = 5_000;

/** Validates `removeAfterMs`. Returns an error message, or undefined if it is valid. */
export function graceFault({
  removeAfterMs,
  reapAfterMs,
}: Pick<Config, "removeAfterMs" | "reapAfterMs">): string | undefined {
  if (!(removeAfterMs >= REMOVE_AFTER_MS_MIN))
    return `removeAfterMs is ${removeAfterMs}, but must be ${REMOVE_AFTER_MS_MIN} or more`;
  if (removeAfterMs < Number.POSITIVE_INFINITY && reapAfterMs < Number.POSITIVE_INFINITY)
    return "removeAfterMs and reapAfterMs cannot be combined: with reaping, a removed node's data is rejected";
  return undefined;
}

export const defaultConfig: Config = {
  capacity: 1,
  zone: "default",
  isServer: false,
  durability: "relaxed",
  expects: {},
  requestTimeoutMs: 5_000,
  slowReplyMs: 400,
  hedges: true,
  readRepairMs: 2_000,
  fullReadsPerSecond: Number.POSITIVE_INFINITY,
  gossipMs: 1_000,
  isEager: false,
  gossipFanOut: 1,
  loadFromPerSecond: 16,
  pingMs: 1_000,
  quietAfterMs: Number.POSITIVE_INFINITY,
  suspectAfterMs: 2_000,
  downAfterMs: 3_500,
  indirectProbes: 3,
  clockJumpMs: 3_000,
  redialMs: 1_000,
  redialMaxMs: 30_000,
  hintScanMs: 5_000,
  hintsInFlightMax: 16,
  hintsMax: 50_000,
  transferTimeoutMs: 4_000,
  transferPageBytesMax: 65_536,
  transfersInFlightMax: 8,
  rebalanceAfterMs: 1_000,
  removeAfterMs: Number.POSITIVE_INFINITY,
  dormantAfterMs: undefined,
  dormantMax: 256,
  antiEntropyMs: 10_000,
  copyBytesMax: 0,
  recentWritesMax: 65_536,
  recentWriteBytesMax: 4 * 1_048_576,
  writeAgesMax: 4_096,
  scrubMs: 10_000,
  foregroundTargetMs: 50,
  backgroundPerSecond: 1_000,
  backgroundPerSecondMin: 20,
  reapAfterMs: Number.POSITIVE_INFINITY,
  spareClockEntriesMax: 16,
  history: {},
  historyBytesMax: 64 * 1_048_576,
  historyWalkMs: 10_000,
  linksMax: 64,
  requestsMax: 10_000,
  peerRequestsPerSecond: 10_000,
  peerRequestsBurst: 50_000,
  peerBackgroundPerSecond: 5_000,
  peerBackgroundBurst: 50_000,
  viewRefreshMs: 10_000,
  lightPeersMax: 48,
  peerViewsPerSecond: 2,
  peerViewsBurst: 10,
  viewsPerSecond: 50,
  viewsBurst: 100,
  tableLeaseMs: 2_000,
  tableOperationsMax: 16_384,
  tableLogOnly: false,
  logReplicaBytesMax: 16 * 1_048_576,
  logReplicaAboveBytes: 1_048_576,
  isSpare: false,
  followedMax: 16_384,
  cachedRecordsMax: 65_536,
  cachedBytesMax: 64 * 1_048_576,
};

/** The settings in which a store differs from `defaultConfig`, which behaves as the paper describes. */
export const storeDefaults = {
  dormantAfterMs: "auto",
  quietAfterMs: 10_000,
  fullReadsPerSecond: 1,
  isEager: true,
  copyBytesMax: 64 * 1_048_576,
} as const satisfies Partial<Config>;

/** How durably this node stores writes. Reaping forces "strict", because its proof fails if a disk loses writes. */
export function durabilityOf({ durability, reapAfterMs }: Config): Durability {
  return reapAfterMs < Number.POSITIVE_INFINITY ? "strict" : durability;
}
