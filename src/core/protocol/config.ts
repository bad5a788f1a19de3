/**
 * What a host may configure. Cluster parameters are fixed when the cluster is founded, and gossiped with the
 * membership. Everything else is each node's own.
 */

import type { Durability, Millis } from "./identifiers.ts";
import { PARTITIONS_MAX, TOKENS_MAX } from "./identifiers.ts";

/** The paper's three partitioning strategies (section 6.2); see `placement.ts`. */
export type PlacementStrategy = 1 | 2 | 3;

/** Fixed when the cluster is founded, and the same at every member. */
export interface ClusterParameters {
  /** Replicas of each key (paper: N, usually 3). Fewer if the cluster has fewer members, reachable or not. */
  readonly n: number;
  /** How many replies a get waits for by default (paper: R). */
  readonly r: number;
  /** How many durable acknowledgements a put waits for by default (paper: W). */
  readonly w: number;
  /** Equal parts of the ring (paper, section 6.2: Q); a power of two, at most 4,096. */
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

/** The given parameters, with defaults for the rest. Check them with `parametersFault`. */
export function parametersFrom(asked: Partial<ClusterParameters>): ClusterParameters {
  const parameters = { ...defaultParameters, ...asked };
  const tokensPerNode = asked.tokensPerNode ?? (parameters.placement === 3 ? 0 : TOKENS_PER_NODE);
  return { ...parameters, tokensPerNode };
}

/** What is wrong with the parameters, as a sentence; undefined if they are valid. */
export function parametersFault(parameters: ClusterParameters): string | undefined {
  const { n, r, w, partitions, placement, tokensPerNode } = parameters;
  if (!Number.isInteger(n) || n < 1 || n > 16) return `n is ${n}, but must be a whole number from 1 to 16`;
  if (!Number.isInteger(r) || r < 1 || r > n) return `r is ${r}, but must be a whole number from 1 to n = ${n}`;
  if (!Number.isInteger(w) || w < 1 || w > n) return `w is ${w}, but must be a whole number from 1 to n = ${n}`;
  if (!Number.isInteger(Math.log2(partitions)) || partitions < 1 || partitions > PARTITIONS_MAX)
    return `partitions is ${partitions}, but must be a power of two up to ${PARTITIONS_MAX}`;
  // The value may come from outside, where no compiler has checked it.
  if (![1, 2, 3].includes(placement)) return `placement is ${placement}, but must be 1, 2 or 3`;
  if (placement === 3 && tokensPerNode !== 0)
    return `tokensPerNode is ${tokensPerNode}, but placement 3 has none: leave it out`;
  const tokensMax = placement === 1 ? Math.min(partitions, TOKENS_PER_NODE_MAX) : TOKENS_PER_NODE_MAX;
  if (placement !== 3 && (!Number.isInteger(tokensPerNode) || tokensPerNode < 1 || tokensPerNode > tokensMax))
    return `tokensPerNode is ${tokensPerNode}, but must be a whole number from 1 to ${tokensMax}`;
  return undefined;
}

/** How the cluster's parameters differ from ours or those asked for, with both values; undefined if they do not. */
export function parametersDifference(ours: Partial<ClusterParameters>, theirs: ClusterParameters): string | undefined {
  const names = Object.keys(defaultParameters) as (keyof ClusterParameters)[];
  const differing = names.filter((name) => ours[name] !== undefined && ours[name] !== theirs[name]);
  if (differing.length === 0) return undefined;
  return differing.map((name) => `${name} is ${ours[name]} here and ${theirs[name]} there`).join(", ");
}

/** How many tokens a node of this capacity draws in placements 1 and 2. A founder draws some even without capacity. */
export function tokensOf({ tokensPerNode }: ClusterParameters, capacity: number): number {
  return Math.min(TOKENS_MAX, tokensPerNode * capacity);
}

/** How a bucket keeps replaced records. */
export interface HistoryPolicy {
  /** How long they are kept, by the wall clock. */
  readonly keepMs: Millis;
}

/** Times and limits of one node. */
export interface Config {
  /** This node's share of the tokens relative to others (paper: heterogeneity); 0 for a seed without data. */
  readonly capacity: number;
  /** Failure domain (paper: data centre), 1 to 64 characters. By default, one browser profile is one zone. */
  readonly zone: string;
  /**
   * How durably this node stores clients' writes. relaxed: as each write asks. strict: all of them strictly.
   * buffered: in memory first, unless a write asks for strict (`write-buffer.ts`).
   */
  readonly durability: Durability;
  /** A node without a cluster joins none that has other parameters than these. */
  readonly expects: Partial<ClusterParameters>;

  /**
   * The newest protocol version that this node uses where all members must understand it, or where it writes to
   * its disk, even if all members read a newer one. So older builds can still be reinstalled until an operator
   * raises it (`protocol-versions.ts`). Infinity, the default: the newest version that all members read.
   */
  readonly writesProtocol: number;
  /** The newest protocol version that this node knows. Infinity: its build's. Simulations set an older one. */
  readonly protocolMax: number;

  /** A request without an answer fails after this time. */
  readonly requestTimeoutMs: Millis;
  /** If an owner has not answered after this time, the next node is asked as well; later if most peers are late. */
  readonly slowReplyMs: Millis;
  /**
   * Whether the node measures reply times, and adapts to them how long it waits and when it hedges a request
   * (`hedging.ts`). Off: waiting times are fixed, so the node's state does not depend on how fast replies were.
   */
  readonly hedges: boolean;
  /** How long a get waits for further replies after its answer, to find stale replicas. */
  readonly readRepairMs: Millis;
  /** How often the node gossips with a random peer (paper, section 4.8: every second). */
  readonly gossipMs: Millis;
  /** Peers in a gossip round (paper: 1; other systems use up to 3). At least 1. */
  readonly gossipFanOut: number;
  /** From this many requests a second on, a node gossips how busy it is (`load-gossip.ts`). Infinity: never. */
  readonly loadFromPerSecond: number;
  /** A linked peer is pinged after this long without a message; among many peers later (`failure-detector.ts`). */
  readonly pingMs: Millis;
  /** After this long without a message from a peer, this node asks others whether they hear from it. */
  readonly suspectAfterMs: Millis;
  /** After this long without a message, this node treats the peer as down and closes the link. */
  readonly downAfterMs: Millis;
  /** How many others are asked before a peer is treated as down (SWIM and Lifeguard: k). */
  readonly indirectProbes: number;
  /** If this node was suspended for longer than this, it greets its peers again before it answers them. */
  readonly clockJumpMs: Millis;
  /** The first delay before a lost link is dialled again. It doubles up to `redialMaxMs`. */
  readonly redialMs: Millis;
  readonly redialMaxMs: Millis;
  /** How often the node looks for hints to deliver. It also does so when a link to their target comes up. */
  readonly hintScanMs: Millis;
  /** How many hints are delivered to one target at a time. */
  readonly hintsInFlightMax: number;
  /** The most hints that are kept for others. A write that needs one more is refused. */
  readonly hintsMax: number;
  /** How long a transfer waits for a page before it asks again. */
  readonly transferTimeoutMs: Millis;
  readonly transferPageBytesMax: number;
  /** How many partitions are copied at once. */
  readonly transfersInFlightMax: number;
  /** The view must be unchanged this long before tokens are given away: nodes that have just joined may have few. */
  readonly rebalanceAfterMs: Millis;
  /**
   * A member that has not been reached for this long is removed, as if by an operator; see `auto-removal.ts`.
   * Infinity, the default: only an operator removes members. Excludes `reapAfterMs`, under which nodes reject
   * what a removed node brings back.
   */
  readonly removeAfterMs: Millis;
  /**
   * How long a member may be absent before it becomes dormant; see `dormancy.ts`. A number is published, and then holds
   * for this node whoever judges it. "auto", the default of stores, depends on what is at stake. Undefined, the default
   * of simulations, is the paper's behaviour: this node declares nobody dormant.
   */
  readonly dormantAfterMs: Millis | "auto" | undefined;
  /** The most dormant members that are remembered. Simulations set a lower number. */
  readonly dormantMax: number;
  /** A name for this node that people can read. It is published. */
  readonly label?: string;
  /** How often Merkle trees are compared with one other holder, each in turn (paper, section 4.7). */
  readonly antiEntropyMs: Millis;
  /**
   * How many recently changed keys are logged, and how many bytes of them. A peer that was away for a short
   * time catches up from this log. 0 keys: Merkle trees only. See `write-log.ts`.
   */
  readonly recentWritesMax: number;
  readonly recentWriteBytesMax: number;
  /** How often a page of this node's own records is checked for damage and wrong sums. */
  readonly scrubMs: Millis;
  /**
   * The target for the 99th percentile of request times, of disk reads, and of the delay of timers. If one of
   * them is over it, background work slows down (`admission.ts`; paper, section 6.5). Infinity: it never does.
   */
  readonly foregroundTargetMs: Millis;
  /** Slices of background work (about a page) a second while clients are served: at full speed, and at the least. */
  readonly backgroundPerSecond: number;
  readonly backgroundPerSecondMin: number;
  /**
   * How long a record must consist only of tombstones before it is reaped. Reaping needs proof that no older
   * version of the key exists anywhere; `reaping.ts` says what the proof assumes. Infinity, the default:
   * tombstones are kept. It works only if all members have it on.
   */
  readonly reapAfterMs: Millis;
  /**
   * Where tombstones are reaped, a clock is shortened by the same proof if it has more entries than this that
   * stand only for overwritten versions. Each round asks every member, so a few such entries may stay.
   */
  readonly spareClockEntriesMax: number;
  /**
   * Buckets that keep replaced records, and for how long, so that their past can be read and restored. All
   * nodes of a cluster must have the same setting. See `history-ledger.ts`.
   */
  readonly history: Readonly<Record<string, HistoryPolicy>>;
  /** The most bytes of replaced records. Beyond it the oldest are dropped, and the history becomes shorter. */
  readonly historyBytesMax: number;
  /** How often a page of the history is checked for expired records. */
  readonly historyWalkMs: Millis;
  /** The most links that the node keeps up. All members must have the same; see `overlay/overlay.ts`. */
  readonly linksMax: number;
  /** The most requests that this node coordinates or forwards at a time. Beyond it, callers get OverloadedError. */
  readonly requestsMax: number;
  /** Client requests that a peer may send here a second. Unused ones are saved up to the burst. Infinity: no limit. */
  readonly peerRequestsPerSecond: number;
  readonly peerRequestsBurst: number;
  /** The same for its background work: repaired, handed-over and hinted records, and pages. See `peer-limits.ts`. */
  readonly peerBackgroundPerSecond: number;
  readonly peerBackgroundBurst: number;
  /** How often a light client asks a random member for changes, give or take a quarter (paper, section 6.4: 10 s). */
  readonly viewRefreshMs: Millis;
  /** The most light clients that a member is linked to. The next one is turned away after a second. */
  readonly lightPeersMax: number;
  /** Questions about the membership that are answered a second: of one light client, and of all. Others get "busy". */
  readonly peerViewsPerSecond: number;
  readonly peerViewsBurst: number;
  readonly viewsPerSecond: number;
  readonly viewsBurst: number;
  /**
   * How long the leader of the tables answers strong reads by itself after a round. 0: each read waits for a round.
   * All members must have the same, because a new leader waits for as long as its own says.
   */
  readonly tableLeaseMs: Millis;
  /** How many operations the tables recognize when they are repeated. Simulations set a lower number. */
  readonly tableOperationsMax: number;
  /** The rule for the votes of tables that this node sets for the whole cluster, once after each start. */
  readonly tableVotes?: "servers" | "shared";
  /** A page runs this node only for its vote for the tables, and closes it as soon as its seat has moved. */
  readonly isSpare: boolean;
  /** The most live values and lists that a node follows for its own callers. Its limits for others are multiples. */
  readonly followedMax: number;
  /** The most records cached in memory. */
  readonly cachedRecordsMax: number;
  /** The most bytes of values cached in memory. */
  readonly cachedBytesMax: number;
}

/** What is wrong with a node's capacity and zone, as a sentence; undefined if they are valid. */
export function configFault({ capacity, zone }: Pick<Config, "capacity" | "zone">): string | undefined {
  if (!Number.isInteger(capacity) || capacity < 0 || capacity > 1_000)
    return `capacity is ${capacity}, but must be a whole number from 0 to 1,000`;
  if (zone.length < 1 || zone.length > 64) return `zone has ${zone.length} characters, but must have 1 to 64`;
  return undefined;
}

/** What a member's application has chosen for it, as part of its entry. Builds before protocol 4 do not pass it on. */
export interface Profile {
  readonly label?: string;
  readonly dormantAfterMs?: Millis;
}

export const LABEL_CHARACTERS_MAX = 64;
/** Shorter than this, every reload would move data. */
const DORMANT_AFTER_MS_MIN: Millis = 1_000;

/** What is wrong with the options that a member publishes, as a sentence; undefined if they are valid. */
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

/** The field `profile` of this node's entry, if it has chosen anything. */
export function profileOf({ label, dormantAfterMs }: Config): { profile?: Profile } {
  const profile = {
    ...(label !== undefined && { label }),
    // Whole numbers that are too large for the wire are longer than any cluster lives.
    ...(typeof dormantAfterMs === "number" && {
      dormantAfterMs: dormantAfterMs > Number.MAX_SAFE_INTEGER ? Infinity : Math.round(dormantAfterMs),
    }),
  };
  return Object.keys(profile).length === 0 ? {} : { profile };
}

/** Links of a light client. Members forward its requests for keys that they do not own. */
export const LIGHT_LINKS_MAX = 16;

/** A reload, or a laptop that is carried to the next room, must not remove a member. */
export const REMOVE_AFTER_MS_MIN: Millis = 5_000;

/** What is wrong with `removeAfterMs`, as a sentence; undefined if it is valid. */
export function graceFault({
  removeAfterMs,
  reapAfterMs,
}: Pick<Config, "removeAfterMs" | "reapAfterMs">): string | undefined {
  if (!(removeAfterMs >= REMOVE_AFTER_MS_MIN))
    return `removeAfterMs is ${removeAfterMs}, but must be ${REMOVE_AFTER_MS_MIN} or more`;
  if (removeAfterMs < Number.POSITIVE_INFINITY && reapAfterMs < Number.POSITIVE_INFINITY)
    return "removeAfterMs and reapAfterMs exclude each other: members that reap reject what a removed node has";
  return undefined;
}

export const defaultConfig: Config = {
  capacity: 1,
  zone: "default",
  durability: "relaxed",
  expects: {},
  writesProtocol: Number.POSITIVE_INFINITY,
  protocolMax: Number.POSITIVE_INFINITY,
  requestTimeoutMs: 5_000,
  slowReplyMs: 400,
  hedges: true,
  readRepairMs: 2_000,
  gossipMs: 1_000,
  gossipFanOut: 1,
  loadFromPerSecond: 16,
  pingMs: 1_000,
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
  recentWritesMax: 65_536,
  recentWriteBytesMax: 4 * 1_048_576,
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
  isSpare: false,
  followedMax: 16_384,
  cachedRecordsMax: 65_536,
  cachedBytesMax: 64 * 1_048_576,
};

/** How durably this node stores writes. Reaping requires strict: its proof fails if a disk goes back in time. */
export function durabilityOf({ durability, reapAfterMs }: Config): Durability {
  return reapAfterMs < Number.POSITIVE_INFINITY ? "strict" : durability;
}
