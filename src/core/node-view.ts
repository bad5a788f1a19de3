/**
 * The state of a node as the inspector, the lab and the simulator's checkers see it. Each call builds a new snapshot of
 * plain data.
 */

import type { AdmissionStatus } from "./dynamo/load/admission.ts";
import type { LoadEntry } from "./dynamo/load/load.ts";
import type { DepartureProgress } from "./dynamo/membership/departure.ts";
import type { Reachability } from "./dynamo/membership/failure-detector.ts";
import type { View } from "./dynamo/membership/membership.ts";
import type { NodeParts } from "./node-parts.ts";
import { withRouted } from "./extensions/overlay/absent-members.ts";
import type { NodePhase } from "./dynamo/protocol/note.ts";
import type { Millis, NodeId, RingDigest } from "./dynamo/protocol/identifiers.ts";
import type { TablesView } from "./tables/table-request.ts";
import type { Blockers } from "./extensions/forgetting/generations.ts";
import type { ReapingView } from "./extensions/tombstones/reaping.ts";
import type { Transfer } from "./dynamo/transfer/transfer.ts";

export interface NodeView {
  readonly id: NodeId;
  readonly phase: NodePhase;
  readonly view: View | undefined;
  readonly ringDigest: RingDigest | undefined;
  readonly peers: readonly {
    readonly node: NodeId;
    readonly reachability: Reachability;
    /** Whether there is a direct link. A peer that is up without a link is reached through other members. */
    readonly linked: boolean;
    /** The peer answers pings, but not requests. */
    readonly slow: boolean;
    /** The time since the last message from the peer; undefined if none has arrived since this node started. */
    readonly heardMsAgo?: Millis | undefined;
  }[];
  /** The factor, from 1 to 3, by which this node extends its configured timeouts before it suspects a peer. */
  readonly patience: number;
  readonly hints: readonly { readonly target: NodeId; readonly count: number }[];
  readonly hintsOwed: number;
  /** Partitions that are being copied to this node. */
  readonly transfers: Transfer["progress"];
  /** The number of partitions that this node owns but has not finished copying. */
  readonly owed: number;
  /** The number of partitions that this node holds but is not serving reads for yet. */
  readonly unopened: number;
  /** Unresponsive members that this node is waiting for, each with the number of partitions that it blocks. */
  readonly waitsFor: readonly { readonly node: NodeId; readonly silentMs: Millis; readonly partitions: number }[];
  /** The progress of this node's departure; undefined unless it is leaving or has departed. */
  readonly departure: DepartureProgress | undefined;
  /** The number of tombstones, and what prevents them from being reaped. */
  readonly reaping: ReapingView;
  /** The members that keep the horizon from advancing. Absent at a light client. */
  readonly forgettingBlockedBy?: Blockers;
  /** The load that each member reports. Members that are nearly idle are not listed. */
  readonly loads: readonly LoadEntry[];
  /** Members that half of the other members report as slow. */
  readonly slowByMost: readonly NodeId[];
  /** Client requests in progress at this node. */
  readonly requests: number;
  /** How background work yields to client requests. */
  readonly background: AdmissionStatus;
  /** Absent at a light client. */
  readonly copies?: {
    /** Whether this member keeps a copy of every record that it does not hold. */
    readonly isWhole: boolean;
    /** The reachable members whose earlier writes this member, or else the ring, is known to have. */
    readonly inStep: readonly NodeId[];
  };
  /** Absent until the node knows of tables. */
  readonly tables?: TablesView | undefined;
  /** The state of a light client; undefined at a member. */
  readonly light: LightState | undefined;
  /** The size of every queue, map and table. A test checks that they stay bounded. */
  readonly sizes: Readonly<Record<string, number>>;
}

type Detail = "transfers" | "waitsFor" | "sizes";

/** The view without the parts that take a walk over all partitions. A store reads this for many calls. */
export type NodeStatus = Omit<NodeView, Detail>;

/** How fresh a light client's view of the members is. The counters start when the client is opened. */
export interface LightState {
  /** The time since a member last confirmed or updated the view; undefined without a view. */
  readonly viewAgeMs: Millis | undefined;
  /** How often a member has confirmed or updated the view. */
  readonly refreshes: number;
  /** How many of the refreshes changed the view. */
  readonly changes: number;
  /** How many replies showed that the view was outdated. The client then requests a new view immediately. */
  readonly toldStale: number;
}

export function statusOf(id: NodeId, phase: NodePhase, parts: NodeParts, listsGuests: boolean): NodeStatus {
  return {
    id,
    phase,
    view: parts.membership.ring?.view,
    ringDigest: parts.membership.ring?.digest,
    peers: withRouted(parts.detector.peers(listsGuests ? undefined : []), parts.overlay.live()).map((peer) => ({
      ...peer,
      slow: parts.slowPeers.slow(peer.node),
      // A member that is up without a direct link is being heard by its neighbours.
      heardMsAgo: peer.reachability === "up" && !peer.linked ? 0 : parts.detector.heardMsAgo(peer.node),
    })),
    patience: parts.detector.patience,
    hints: parts.hints.targets().map((target) => ({ target, count: parts.hints.count(target) })),
    hintsOwed: parts.hints.size,
    owed: parts.transfer.owed().length,
    unopened: parts.membership.unopened.size,
    departure: parts.departure.progress,
    forgettingBlockedBy: parts.generations?.blockedBy ?? [],
    reaping: parts.reaping?.view ?? { tombstones: 0, longClocks: 0, blockedBy: [] },
    loads: parts.load.entries,
    slowByMost: parts.load.slow,
    requests: parts.requests.size,
    background: parts.admission.status,
    copies: { isWhole: parts.copies.isWhole, inStep: parts.witness.inStep },
    light: undefined,
  };
}

export function detailsOf(phase: NodePhase, parts: NodeParts): Pick<NodeView, Detail> {
  const { keys, loads, stores } = parts.replica.sizes;
  return {
    transfers: parts.transfer.progress,
    waitsFor: phase === "joining" ? waitsFor(parts) : [],
    sizes: {
      keys,
      loads,
      stores,
      hints: parts.hints.size,
      peers: parts.detector.size,
      liveness: parts.overlay.size,
      puts: parts.puts.size,
      gets: parts.gets.size,
      forwarded: parts.forwarding.size + parts.updates.size,
      deliveries: parts.handoff.size,
      pages: parts.transferServer.size,
      forest: parts.forest.size,
      exchanges: parts.exchange.size,
      openings: parts.activation.size,
      merging: parts.merge.size,
      listings: parts.treeServer.size,
      turns: parts.antiEntropy.size,
      recentWrites: parts.writeLog.size,
      positions: parts.recentWrites.size,
      corrections: parts.scrub.size,
      tombstones: parts.reaping?.size ?? 0,
      watches: parts.reapWatch.size,
      copyPeers: parts.copies.size + parts.witness.size,
      handOvers: parts.release.size,
      surveys: parts.collector?.size ?? 0,
      sizes: parts.sizes.size,
      awaited: parts.autoRemoval?.size ?? 0,
      absent: parts.dormancy.size,
      busy: parts.load.size,
      gatherings: parts.partitionReader?.size ?? 0,
      archivePages: parts.pageServer.size,
      followed: parts.follower.size,
      followedPages: parts.followServer.size,
      relayed: parts.followRelay.size,
      relayedBytes: parts.followRelay.bytes,
      limited: parts.limits.size,
      watched: parts.slowPeers.size,
      metaStores: parts.membership.size,
      greeted: parts.gossip.size,
    },
  };
}

/**
 * The complete state of all parts as plain data. Two results are equal if and only if the states are equal. Statistics
 * are omitted, because they do not affect behaviour and would make almost every state unique.
 */
export function memoryOf(parts: NodeParts): Readonly<Record<string, unknown>> {
  return {
    callers: parts.requests.memory,
    gossip: parts.gossip.memory,
    hints: parts.hints.memory,
    hedging: parts.hedging.memory,
    announcements: parts.announcements.memory,
    knownServer: parts.knownServer.memory,
    readTargets: parts.readTargets.memory,
    progress: parts.progress.memory,
    membership: parts.membership.memory,
    replica: parts.replica.memory,
    history: parts.history?.isOn === true ? [parts.history.memory, parts.historyPruner?.memory] : [],
    puts: parts.puts.memory,
    gets: parts.gets.memory,
    forwarding: parts.forwarding.memory,
    updates: parts.updates.memory,
    handoff: parts.handoff.memory,
    detector: parts.detector.memory,
    overlay: parts.overlay.memory,
    transfer: parts.transfer.memory,
    source: parts.transferServer.memory,
    opening: parts.activation.memory,
    merge: parts.merge.memory,
    handOver: parts.release.memory,
    departure: parts.departure.memory,
    grace: parts.autoRemoval?.memory,
    dormancy: parts.dormancy.memory,
    sizes: parts.sizes.memory,
    load: parts.load.memory,
    forest: parts.forest.memory,
    exchange: parts.exchange.memory,
    treeSource: parts.treeServer.memory,
    antiEntropy: parts.antiEntropy.memory,
    recent: parts.recentWrites.memory,
    scrub: parts.scrub.memory,
    audit: parts.audit.memory,
    serverPair: parts.serverPair?.memory,
    forgetting: [parts.generations?.memory, parts.sweep.memory],
    ...(parts.fence.isOn && { fence: parts.fence.memory }),
    reaping: parts.reaping?.memory,
    reapWatch: parts.reapWatch.memory,
    survey: parts.collector?.memory,
    gather: parts.partitionReader?.memory,
    ...(parts.copies.memory !== undefined && { copies: [parts.copies.memory, parts.witness.memory] }),
    interimCopies: parts.interimCopies.memory,
    archiveSource: parts.pageServer.memory,
    follower: parts.follower.memory,
    followSource: parts.followServer.memory,
    followRelay: parts.followRelay.memory,
    channels: parts.channels.memory,
    limits: parts.limits.memory,
    admission: parts.admission.memory,
    slowPeers: parts.slowPeers.memory,
  };
}

function waitsFor(parts: NodeParts): NodeView["waitsFor"] {
  const partitions = new Map<NodeId, number>();
  for (const nodes of [...parts.transfer.waitsFor.values(), ...parts.activation.waitsFor.values()])
    for (const node of nodes) partitions.set(node, (partitions.get(node) ?? 0) + 1);
  return [...partitions].map(([node, count]) => ({ node, silentMs: parts.detector.silentMs(node), partitions: count }));
}
