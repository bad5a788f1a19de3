/**
 * What tools see of a node: the inspector, the lab and the simulator's checkers. Plain data, made anew at each call.
 */

import type { AdmissionStatus } from "./load/admission.ts";
import type { LoadEntry } from "./load/load.ts";
import type { DepartureProgress } from "./membership/departure.ts";
import type { Reachability } from "./membership/failure-detector.ts";
import type { View } from "./membership/membership.ts";
import type { NodeParts } from "./node-parts.ts";
import { withRouted } from "./overlay/absent-members.ts";
import type { NodePhase } from "./protocol/effect.ts";
import type { Millis, NodeId, RingDigest } from "./protocol/identifiers.ts";
import type { TablesView } from "./tables/table-request.ts";
import type { ReapingView } from "./tombstones/reaping.ts";
import type { Transfer } from "./transfer/transfer.ts";

export interface NodeView {
  readonly id: NodeId;
  readonly phase: NodePhase;
  readonly view: View | undefined;
  readonly ringDigest: RingDigest | undefined;
  readonly peers: readonly {
    readonly node: NodeId;
    readonly reachability: Reachability;
    /** False for a peer that is up: it is reached through other members. */
    readonly linked: boolean;
    /** Answers pings, but not requests. */
    readonly slow: boolean;
    /** The protocol version in which this node talks to it. */
    readonly protocol: number;
    /** How long ago this node last heard it; undefined if it has not since its start. */
    readonly heardMsAgo?: Millis | undefined;
  }[];
  /** How many times longer than configured this node waits before it suspects others: 1 to 3. */
  readonly patience: number;
  readonly hints: readonly { readonly target: NodeId; readonly count: number }[];
  readonly hintsOwed: number;
  /** Partitions that are being copied here. */
  readonly transfers: Transfer["progress"];
  /** Partitions owned here whose copy is not complete yet. */
  readonly owed: number;
  /** Partitions held here whose reads this node does not answer yet. */
  readonly unopened: number;
  /** Silent members that this node waits for, and for how many partitions it needs each of them. */
  readonly waitsFor: readonly { readonly node: NodeId; readonly silentMs: Millis; readonly partitions: number }[];
  /** The progress of leaving; undefined at a node that stays. */
  readonly departure: DepartureProgress | undefined;
  /** Tombstones, and what keeps them from being reaped. */
  readonly reaping: ReapingView;
  /** How busy the members say they are. A member that is not listed has hardly anything to do. */
  readonly loads: readonly LoadEntry[];
  /** Members that answer late, as half of the others say. */
  readonly slowByMost: readonly NodeId[];
  /** The newest protocol version that all members read and that this node may write. */
  readonly protocol: number;
  /** Client requests in progress at this node. */
  readonly requests: number;
  /** How background work yields to client requests. */
  readonly background: AdmissionStatus;
  /** Absent until the node knows of tables. */
  readonly tables?: TablesView | undefined;
  /** Undefined at a member. */
  readonly light: LightState | undefined;
  /** The size of every queue, map and table. A test checks that they stay bounded. */
  readonly sizes: Readonly<Record<string, number>>;
}

/** The view that a light client has of the members. It counts from its opening. */
export interface LightState {
  /** The time since a member last confirmed or updated the view; undefined without a view. */
  readonly viewAgeMs: Millis | undefined;
  /** How often a member has confirmed or updated the view. */
  readonly refreshes: number;
  /** How many of these were updates. */
  readonly changes: number;
  /** Replies that showed that the view is outdated. The client then asks for a new one at once. */
  readonly toldStale: number;
}

export function viewOf(id: NodeId, phase: NodePhase, parts: NodeParts): NodeView {
  const { keys, loads, stores } = parts.replica.sizes;
  return {
    id,
    phase,
    view: parts.membership.ring?.view,
    ringDigest: parts.membership.ring?.digest,
    peers: withRouted(parts.detector.peers(), parts.overlay.live()).map((peer) => ({
      ...peer,
      slow: parts.slowPeers.slow(peer.node),
      protocol: parts.sender.versionWith(peer.node),
      // Its neighbours hear a member that is up without a link.
      heardMsAgo: peer.reachability === "up" && !peer.linked ? 0 : parts.detector.heardMsAgo(peer.node),
    })),
    patience: parts.detector.patience,
    hints: parts.hints.targets().map((target) => ({ target, count: parts.hints.count(target) })),
    hintsOwed: parts.hints.size,
    transfers: parts.transfer.progress,
    owed: parts.transfer.owed().length,
    unopened: parts.membership.unopened.size,
    waitsFor: phase === "joining" ? waitsFor(parts) : [],
    departure: parts.departure.progress,
    reaping: parts.reaping?.view ?? { tombstones: 0, longClocks: 0, blockedBy: [] },
    loads: parts.load.entries,
    slowByMost: parts.load.slow,
    protocol: parts.membership.protocol,
    requests: parts.requests.size,
    background: parts.admission.status,
    light: undefined,
    sizes: {
      keys,
      loads,
      stores,
      hints: parts.hints.size,
      peers: parts.detector.size,
      liveness: parts.overlay.size,
      puts: parts.puts.size,
      gets: parts.gets.size,
      forwarded: parts.forwarding.size,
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
      handOvers: parts.release.size,
      surveys: parts.collector.size,
      sizes: parts.sizes.size,
      awaited: parts.autoRemoval.size,
      absent: parts.dormancy.size,
      busy: parts.load.size,
      gatherings: parts.partitionReader?.size ?? 0,
      archivePages: parts.pageServer.size,
      followed: parts.follower.size,
      followedPages: parts.followServer.size,
      relayed: parts.followRelay.size,
      limited: parts.limits.size,
      watched: parts.slowPeers.size,
      metaStores: parts.membership.size,
      greeted: parts.gossip.size,
    },
  };
}

/**
 * Everything that the parts remember, as plain data: equal if and only if their states are equal. Each part has its own
 * `memory`. Statistics are left out: they decide nothing, and would make almost every state unique.
 */
export function memoryOf(parts: NodeParts): Readonly<Record<string, unknown>> {
  return {
    callers: parts.requests.memory,
    gossip: parts.gossip.memory,
    hints: parts.hints.memory,
    hedging: parts.hedging.memory,
    membership: parts.membership.memory,
    replica: parts.replica.memory,
    history: parts.history.isOn ? [parts.history.memory, parts.historyPruner.memory] : [],
    puts: parts.puts.memory,
    gets: parts.gets.memory,
    forwarding: parts.forwarding.memory,
    handoff: parts.handoff.memory,
    detector: parts.detector.memory,
    overlay: parts.overlay.memory,
    transfer: parts.transfer.memory,
    source: parts.transferServer.memory,
    opening: parts.activation.memory,
    merge: parts.merge.memory,
    handOver: parts.release.memory,
    departure: parts.departure.memory,
    grace: parts.autoRemoval.memory,
    dormancy: parts.dormancy.memory,
    sizes: parts.sizes.memory,
    load: parts.load.memory,
    forest: parts.forest.memory,
    exchange: parts.exchange.memory,
    treeSource: parts.treeServer.memory,
    antiEntropy: parts.antiEntropy.memory,
    recent: parts.recentWrites.memory,
    scrub: parts.scrub.memory,
    reaping: parts.reaping?.memory,
    reapWatch: parts.reapWatch.memory,
    survey: parts.collector.memory,
    gather: parts.partitionReader?.memory,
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
