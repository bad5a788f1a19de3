/**
 * The data model behind every lab view: nodes, messages in flight, and a trace of everything that happened. There are
 * two kinds of world. In a simulated world, time is virtual and everything is known exactly. In a world of real tabs,
 * some state is unknown and some actions are impossible; `abilities` lists the supported ones. All data is plain, so
 * views can keep and compare it.
 *
 * Times are milliseconds since the world began. Actions refer to nodes by short names, which are the same in every
 * replay.
 *
 * Limits: the latest TRACE_RECORDS_MAX records (sometimes up to a tenth more) and FLIGHTS_ENDED_MAX ended flights are
 * kept. Record numbers and flight ids never change.
 */

import type { Clock, DvvSet } from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { StoredRecord } from "../../../../src/core/dynamo/protocol/effect.ts";
import { TabringError } from "../../../../src/base/errors.ts";
import type {
  Epoch,
  Key,
  Millis,
  NodeId,
  OperationId,
  Partition,
  RequestId,
} from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { Plan, PlannedChange } from "../../../../src/core/dynamo/membership/membership-plan.ts";
import type { Digest, Leaf } from "../../../../src/core/dynamo/repair/merkle-forest.ts";
import type { Message, RequestReport, TableTopic } from "../../../../src/core/dynamo/protocol/message.ts";
import type { NodeView } from "../../../../src/core/node.ts";
import type { PreferenceList } from "../../../../src/core/dynamo/ring/ring.ts";
import type { StatisticsSnapshot } from "../../../../src/core/dynamo/statistics/statistics.ts";
import type { TableReport, VoteCount } from "../../../../src/core/tables/table-request.ts";
import type { CallAction, LabAction } from "./actions.ts";
import type { CausalClock } from "../trace/causal-clock.ts";

export const TRACE_RECORDS_MAX = 50_000;
export const FLIGHTS_ENDED_MAX = 2_000;
export const LABEL_LENGTH_MAX = 160;

export interface LabWorld {
  readonly kind: "simulated" | "tabs";
  readonly now: Millis;
  readonly abilities: ReadonlySet<LabAction["do"]>;
  /** All nodes that ever existed, in order of appearance. */
  readonly nodes: readonly LabNode[];
  readonly cuts: readonly { readonly from: NodeId; readonly to: NodeId }[];
  /** Whether the server is down, or the tabs behave as if it were; undefined without a server. */
  readonly serverDown: boolean | undefined;
  /** Recently ended flights in the order they ended, followed by the messages still in flight. */
  readonly flights: readonly Flight[];
  /** Flights that have not ended. Views draw them in every frame. */
  readonly flightsUnderWay: readonly Flight[];
  /** The latest trace records, in order. The first record's number is above 1 if earlier records were dropped. */
  readonly trace: readonly TraceRecord[];
  /** The state of a running node; undefined if it is not running. */
  viewOf(node: NodeId): NodeView | undefined;
  /** The node's statistics since its start. */
  statisticsOf(node: NodeId): StatisticsSnapshot | undefined;
  /** What the node's disk holds for a key. */
  recordsOf(node: NodeId, key: Key): RecordsOfKey;
  /** The status of the load generator, if it is running. */
  readonly load?: LoadStatus | undefined;
  /** The partitioned table and the writes to it, in a simulated world with tables. */
  readonly traffic?: TrafficStatus | undefined;
  /** The key's preference list in this node's view; undefined if the node is not running or has no view. */
  preferenceListAt(node: NodeId, key: Key): PreferenceList | undefined;
  /** The preference lists of all partitions in this node's view, in order; empty if the node has no view. */
  listsAt(node: NodeId): readonly PreferenceList[];
  /** What a membership change would move, as this node sees the ring; undefined if it has no view. */
  planAt(node: NodeId, change: PlannedChange): Plan | undefined;
  /** What the node's disk holds for a partition; undefined if the world does not have that information. */
  treeOf(node: NodeId, partition: Partition): PartitionTree | undefined;
  /** The content of a flight; undefined if it is unknown or no longer kept. */
  letterOf(flight: number): Letter | undefined;
  /** Performs the action; its results appear in the trace. If it throws `LabError`, nothing was done. */
  act(act: LabAction): void;
}

/**
 * frozen: gets no CPU time. down: stopped, with its disk intact. wiped: stopped, and its disk is lost. gone: left or
 * was removed, and has deleted its data.
 */
export type NodeState = "running" | "frozen" | "down" | "wiped" | "gone";

export interface LabNode {
  readonly id: NodeId;
  readonly name: string;
  readonly state: NodeState;
  readonly zone: string;
  readonly capacity: number;
  /** Whether the node's tab is in the background. */
  readonly hidden: boolean;
  /** The offset of the node's wall clock. */
  readonly clockSkewMs: Millis;
  readonly isLight: boolean;
  /** Whether the node is a server: a member without data that introduces nodes to each other. */
  readonly isServer: boolean;
  readonly diskFull: boolean;
  /** Slowdown factors for the node's disk and messages; normally 1. */
  readonly diskSlowness: number;
  readonly networkSlowness: number;
  /** Extra latency for messages to and from the node. */
  readonly addedLatencyMs: Millis;
  /** How late the node's replica replies to requests. Infinity means that it never replies. */
  readonly grayMs: Millis;
}

/** Whether the node is running or frozen. */
export const isUp = ({ state }: LabNode): boolean => state === "running" || state === "frozen";
export const isServing = ({ state, isLight }: LabNode): boolean => state === "running" && !isLight;

export interface RecordsOfKey {
  readonly record: DvvSet | undefined;
  /** True if the node does not report to the lab, so it is unknown whether the node has the key. */
  readonly isUnknown?: boolean;
  /** Whether the record is corrupt, meaning that its checksum does not match. */
  readonly damaged: boolean;
  readonly hints: readonly { readonly target: NodeId; readonly set: DvvSet }[];
  /** The actor of the last dot that this node itself generated for the key; see `StoredRecord.minted`. */
  readonly minted?: StoredRecord["minted"] | undefined;
}

/** A message together with the parameters needed to encode it. */
export interface Letter {
  readonly message: Message;
  /** The receiver's epoch. */
  readonly epoch: Epoch;
}

/** The records of one partition on a disk, and the leaf digests of the partition's Merkle tree. */
export interface PartitionTree {
  readonly partition: Partition;
  /** The number of partitions in the whole ring. */
  readonly partitions: number;
  /** The leaves with a nonzero digest, in order. */
  readonly leaves: readonly { readonly leaf: Leaf; readonly digest: Digest }[];
  /** The records in storage order. `set` is undefined if the record is corrupt. */
  readonly records: readonly { readonly key: Key; readonly set: DvvSet | undefined }[];
}

export interface LoadStatus {
  readonly act: Extract<LabAction, { do: "load" }>;
  readonly asked: number;
  readonly answered: number;
  readonly failed: number;
}

export interface TrafficStatus {
  /** What the table was last told to be. */
  readonly settings: Extract<LabAction, { do: "table-settings" }> | undefined;
  readonly partitions: readonly TablePartition[];
  readonly writes: readonly Readonly<TableWrite>[];
}

/** A part of the hash range, which runs from 0 to 1, and the nodes that believe that they lead it. */
export interface TablePartition {
  readonly from: number;
  readonly to: number;
  readonly leaders: readonly NodeId[];
}

/** When a write was sent, and where its key lies in the hash range. */
export interface TableWrite {
  readonly at: Millis;
  readonly position: number;
  outcome: "waiting" | "admitted" | "throttled" | "failed";
}

/** The label prefix of requests from the load generator. */
export const LOAD_LABEL = "load: ";

/**
 * The state or outcome of a message. held: blocked by a network partition or queued at a frozen node. late: arrived
 * later than it should have. unseen: the outcome was not reported.
 */
export type Fate = "under-way" | "held" | "arrived" | "late" | "lost" | "dropped" | "unseen";

export interface Flight {
  readonly id: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly kind: Message["kind"];
  /** The topic of a table message. */
  readonly topic?: TableTopic | undefined;
  readonly key: Key | undefined;
  readonly label: string;
  readonly sentAt: Millis;
  /** When the message arrives, or undefined if that time is unknown. */
  readonly arrivesAt: Millis | undefined;
  readonly fate: Fate;
  readonly endedAt: Millis | undefined;
  /** Why the message was lost, in a word. */
  readonly lostBy: string | undefined;
  /** The flight that this one duplicates. */
  readonly copyOf: number | undefined;
  /** The client request that the message belongs to, if any. */
  readonly request: RequestId | undefined;
  readonly role: Role | undefined;
  /** The number of the trace record for the send; 0 if the message was sent before the trace began. */
  readonly sentRecord: number;
}

/**
 * Why a node is contacted for a request. counted: it is a quorum member. hint: it stores the write on behalf of an
 * owner. handoff: a hint is delivered to its owner. reply: the message is a response.
 */
export type Role = "coordinator" | "counted" | "joining" | "fallback" | "hint" | "repair" | "handoff" | "reply";

/** One event at a node, or a world-level event if there is no node. */
export interface TraceRecord {
  /** The record's sequence number, starting at 1 and without gaps. */
  readonly number: number;
  readonly at: Millis;
  readonly node: NodeId | undefined;
  /** A one-line, human-readable description. */
  readonly label: string;
  /** The vector clock, with one entry per node in the order of `nodes`. Empty for world-level events. */
  readonly clock: CausalClock;
  readonly key: Key | undefined;
  /** The client request that the event belongs to, if any. */
  readonly request: RequestId | undefined;
  readonly event: TraceEvent;
}

interface MessageTold {
  readonly kind: Message["kind"];
  readonly peer: NodeId;
  readonly flight: number;
  readonly role: Role | undefined;
  /** The node for which the receiver should keep a hint. */
  readonly hintFor: NodeId | undefined;
  /** The id that pairs a reply with its request between these two nodes. */
  readonly exchange: RequestId | undefined;
  /** The result in a reply: "stored", "found", ... */
  readonly outcome: string | undefined;
}

export interface CallAnswer {
  /** "taken" means that a write-if-absent wrote nothing, because the key already has a value. */
  readonly outcome: "written" | "taken" | "read" | "refused";
  /** The values read; `undefined` for a tombstone. A successful table write reads nothing. */
  readonly values: readonly (string | undefined)[];
  /** The error code if the call was refused, or "ended" if the node stopped first. */
  readonly why?: string;
  /** The remaining fields apply to tables only. `votes`: the voters that a refusing node did and did not reach. */
  readonly votes?: VoteCount;
  readonly mayTakeEffect?: boolean;
  readonly report?: TableReport;
}

export type TraceEvent =
  | (MessageTold & { readonly what: "sent" })
  | (MessageTold & {
      readonly what: "received";
      /** The number of the trace record for the send; 0 if the message was sent before the trace began. */
      readonly sentRecord: number;
    })
  | /** A message was lost in transit. Neither end knows, so this is a world-level event. */ {
      readonly what: "lost";
      readonly kind: Message["kind"];
      readonly from: NodeId;
      readonly peer: NodeId;
      readonly flight: number;
      readonly why: string;
    }
  | { readonly what: "note"; readonly note: string; readonly peer: NodeId | undefined }
  | {
      readonly what: "asked";
      readonly operation: "get" | "put";
      readonly write:
        | {
            readonly value: string | undefined;
            readonly context: Clock;
            readonly operation: OperationId;
          }
        | undefined;
    }
  | {
      readonly what: "answered";
      /** "ok", the error code, or "none" if the node stopped before responding. */
      readonly outcome: string;
      /** The values that a get found; `undefined` for a tombstone. */
      readonly values: readonly (string | undefined)[];
      /** The write behind each of the values, which tells equal values apart. */
      readonly operations: readonly OperationId[];
      readonly report: RequestReport | undefined;
    }
  | /** A record or hint changed on the node's disk. `set` is undefined if it was deleted. */ {
      readonly what: "stored";
      readonly store: "records" | "hints";
      readonly target: NodeId | undefined;
      readonly set: DvvSet | undefined;
      /** The record is an extra copy, which counts in no quorum. */
      readonly isExtra?: true;
    }
  | /** A call began. `call` is its sequence number in this world. */ {
      readonly what: "called";
      readonly call: number;
      readonly act: CallAction;
    }
  | (CallAnswer & { readonly what: "call-answered"; readonly call: number; readonly act: CallAction })
  | /** A fault or an action. */ {
      readonly what: "world";
      readonly standing?: Standing | undefined;
      /** True if only the history of the record's key shows it. */
      readonly isOfKey?: boolean;
    };

/** All nodes that are cut off, and all that are not running, after an event in the trace of a test. */
export type Standing = Readonly<Record<"cut" | "stop", readonly NodeId[]>>;

/**
 * Why an action was rejected. unknown-node, unknown-flight: the node or message does not exist. not-able: this kind of
 * world does not support the action. not-so: the node is in the wrong state. invalid: a number or name is not allowed.
 * too-many: a limit was reached. bad-run: a string is not an encoded run, or comes from a newer build.
 * bad-trace: a file is not the trace of a test, is damaged, or has another format.
 */
export type LabErrorCode =
  | "unknown-node"
  | "unknown-flight"
  | "not-able"
  | "not-so"
  | "invalid"
  | "too-many"
  | "bad-run"
  | "bad-trace";

/** Thrown when the lab rejects an action. The world is unchanged. */
export class LabError extends TabringError {
  override readonly name: string = "LabError";
  override readonly code: LabErrorCode;
  constructor(code: LabErrorCode, message: string) {
    super(code, message);
    this.code = code;
  }
}

export function refusal(code: LabErrorCode, why: string): LabError {
  return new LabError(code, `${why}. Nothing was done.`);
}
