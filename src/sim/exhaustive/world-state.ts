/**
 * The types of a small world (`small-world.ts`): client steps, faults, actions and states. All are immutable,
 * so that states share their common parts.
 */

import type { ClusterParameters, Config } from "../../core/dynamo/protocol/config.ts";
import type { Clock } from "../../core/dynamo/replica/dvvset.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { Epoch, Key, Millis, NodeId, OperationId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult, Message } from "../../core/dynamo/protocol/message.ts";
import type { NodeOptions } from "../../core/node.ts";
import type { History } from "../clients/client-history.ts";
import type { Formats } from "../transcript.ts";
import type { ExploredNode, LocalState, LocalStep } from "./node-states.ts";
import type { Load, LoadLeaves, Scan, ImmutableDisk, Store } from "./immutable-disk.ts";

/** Members are numbered from 0 and named a, b, c, … */
export type Place = number;

/** A step of a client's script. */
export interface ClientStep {
  readonly do: "put" | "delete" | "get";
  readonly at: Place;
  readonly key: string;
  /** Sends the context of the client's last reply for this key; otherwise the put has no context. */
  readonly replacing?: boolean;
  /** Steps with the same operation are one put and its retries. By default each put has its own. */
  readonly operation?: string;
  readonly r?: number;
  readonly w?: number;
  /** The required number of owners. If the pr and pw quorums overlap, a get sees the put even with faults. */
  readonly pr?: number;
  readonly pw?: number;
}

/** A fault happens at most once, at any point. */
export type Fault =
  /** The node crashes, and restarts at any later point. */
  | { readonly kind: "crash"; readonly node: Place }
  /** The node stops and its disk is lost permanently. */
  | { readonly kind: "wipe"; readonly node: Place }
  /** These links fail; each is restored at any later point. */
  | { readonly kind: "cut"; readonly links: readonly (readonly [Place, Place])[] }
  /** The first commit in the disk's queue fails, although it may still be applied. */
  | { readonly kind: "fail-commit"; readonly node: Place }
  | { readonly kind: "fail-load"; readonly node: Place }
  /** The network keeps a copy of the next message on some lane of this link, and delivers it at any later time. */
  | { readonly kind: "repeat"; readonly from: Place; readonly to: Place }
  | { readonly kind: "time-passes"; readonly ms: Millis };

export interface SmallWorldOptions {
  readonly members: number;
  readonly parameters: ClusterParameters;
  /**
   * Members that start after the preparation and do not hold the partitions of the keys yet. All others hold
   * everything.
   */
  readonly joining?: readonly Place[];
  /** Steps that run one after another, each until the world settles, before the search begins. */
  readonly prepared?: readonly ClientStep[];
  /** Members that restart after the preparation, so that their memory is empty. */
  readonly restarted?: readonly Place[];
  readonly clients: readonly (readonly ClientStep[])[];
  readonly faults?: readonly Fault[];
  /** Overrides settings for individual nodes. */
  readonly configOf?: (place: Place) => Partial<Config>;
  /** Whether the order of metadata commits is explored too. By default they complete immediately. */
  readonly exploresMembershipCommits?: boolean;
  /** The search overflows if there are more distinct node states than this. */
  readonly localStatesMax?: number;
  /** Checks that the `memory` of nodes is complete. */
  readonly verifiesMemory?: boolean;
  makeNode(options: NodeOptions): ExploredNode;
}

export type Action =
  | { readonly kind: "begin"; readonly client: number }
  | { readonly kind: "deliver"; readonly from: Place; readonly to: Place; readonly lane: Lane }
  | { readonly kind: "commit"; readonly node: Place }
  | { readonly kind: "load"; readonly node: Place; readonly load: number }
  /** `node` notices that its link to `peer` is dead. */
  | { readonly kind: "notice"; readonly node: Place; readonly peer: Place }
  | { readonly kind: "link"; readonly between: readonly [Place, Place] }
  | { readonly kind: "restart"; readonly node: Place }
  /** `fault` is the index in the world's list. `kept`: how many waiting commits survive the crash. */
  | { readonly kind: "crash"; readonly fault: number; readonly node: Place; readonly kept: number }
  | { readonly kind: "wipe"; readonly fault: number; readonly node: Place }
  | { readonly kind: "cut"; readonly fault: number; readonly links: readonly (readonly [Place, Place])[] }
  | { readonly kind: "fail-commit"; readonly fault: number; readonly node: Place; readonly applied: boolean }
  | { readonly kind: "fail-load"; readonly fault: number; readonly node: Place; readonly load: number }
  | {
      readonly kind: "repeat";
      readonly fault: number;
      readonly from: Place;
      readonly to: Place;
      readonly lane: Lane;
    }
  /** A delayed duplicate of a message arrives. */
  | { readonly kind: "deliver-late"; readonly late: number }
  | { readonly kind: "time-passes"; readonly fault: number; readonly ms: Millis };

/** A data message in flight. */
export interface Parcel {
  readonly number: number;
  readonly from: Place;
  readonly to: Place;
  readonly lane: Lane;
  readonly epoch: Epoch;
  readonly message: Message;
}

/** What a client has seen and may therefore replace. */
export interface Seen {
  readonly number: number;
  readonly key: Key;
  readonly clock: Clock;
  readonly operations: readonly OperationId[];
  /** The node that answered its get first. */
  readonly prefer: NodeId | undefined;
}

export interface ClientState {
  /** The step in progress, or the next one. */
  readonly step: number;
  readonly waits: boolean;
  readonly seen: Seen | undefined;
  /** The puts that had been acknowledged when the current get began. */
  readonly mustSee: readonly OperationId[];
}

/** The history of all puts. It never changes after it has been numbered. */
export interface Known {
  readonly number: number;
  readonly history: History;
  /** Caches the results of changes that are fully determined by their name. */
  readonly after: Map<string | number, Known>;
}

/** A link has one end at each of its two nodes. An end is up until it notices that the link is dead. */
export const LOWER_END = 1;
export const HIGHER_END = 2;
/** Set while the link works, so that messages sent now will arrive. */
export const WHOLE = 4;

export interface WorldState {
  readonly now: Millis;
  /** Undefined for nodes that are down or wiped. */
  readonly nodes: readonly (LocalState | undefined)[];
  /** How often each node has started. */
  readonly starts: readonly number[];
  readonly disks: readonly ImmutableDisk[];
  /** A bit mask of the wiped nodes. */
  readonly wiped: number;
  readonly faultsUsed: number;
  /** The state bits of the link between each pair of nodes. */
  readonly links: readonly number[];
  /** The messages in flight, for each lane in each direction of each pair. */
  readonly lanes: readonly (readonly Parcel[])[];
  /** Duplicate messages that the network will deliver later. */
  readonly late: readonly Parcel[];
  readonly clients: readonly ClientState[];
  readonly known: Known;
}

/** A step of a node, split into the operations that the world must perform. */
export interface Move {
  readonly step: LocalStep;
  readonly deeds: readonly Deed[];
  /** Whether the step stores or sends records, which the checkers must see. */
  readonly shows: boolean;
}

export type Deed =
  | { readonly kind: "post"; readonly parcel: Parcel }
  | { readonly kind: "tell"; readonly parcel: Parcel }
  | { readonly kind: "ask-disk"; readonly operation: Store | Scan | LoadLeaves | Load }
  | { readonly kind: "reply"; readonly request: RequestId; readonly result: ClientResult }
  | { readonly kind: "hang-up"; readonly peer: Place };

export function letterOf(place: Place): string {
  return String.fromCharCode(97 + place);
}

export const LANES: readonly Lane[] = ["foreground", "background"];

const linkName = ([a, b]: readonly [Place, Place]): string => `${letterOf(a)}-${letterOf(b)}`;
const descriptions: Formats<Action, "kind"> = {
  begin: (action) => `client ${action.client + 1} begins its next step`,
  deliver: (action) =>
    `deliver ${letterOf(action.from)} to ${letterOf(action.to)}${action.lane === "background" ? " (background)" : ""}`,
  commit: (action) => `the first operation waiting for the disk of ${letterOf(action.node)} completes`,
  load: (action) => `a load at ${letterOf(action.node)} completes`,
  notice: (action) => `${letterOf(action.node)} notices that its link to ${letterOf(action.peer)} is dead`,
  link: (action) => `link ${linkName(action.between)} comes up`,
  restart: (action) => `${letterOf(action.node)} restarts`,
  crash: (action) => `${letterOf(action.node)} crashes, and ${action.kept} waiting commits survive`,
  wipe: (action) => `${letterOf(action.node)} and its disk are lost permanently`,
  cut: (action) => `cut: ${action.links.map(linkName).join(" and ")}`,
  "fail-commit": (action) =>
    `the first waiting commit of ${letterOf(action.node)} fails${action.applied ? ", but is applied" : ""}`,
  "fail-load": (action) => `a load fails at ${letterOf(action.node)}`,
  repeat: (action) =>
    `the network keeps a copy of what ${letterOf(action.from)} sent to ` +
    `${letterOf(action.to)}${action.lane === "background" ? " (background)" : ""}`,
  "deliver-late": () => "the duplicated message arrives",
  "time-passes": (action) => `${action.ms} ms pass`,
};

/** Returns a readable description of an action. */
export function describe(action: Action): string {
  return (descriptions[action.kind] as (action: Action) => string)(action);
}
