/** What a group needs from its node. The interface is small, so that groups can be model-checked in isolation. */

import type { ValueChecks } from "../extensions/access/value-checks.ts";
import type { Acquaintance } from "../dynamo/membership/membership.ts";
import type { Millis, NodeId, RequestId, Ticket } from "../dynamo/protocol/identifiers.ts";
import type { DynamoDbEngine } from "./serving/dynamodb-engine.ts";
import type { LogPosition, Page } from "./rows/entry.ts";
import type { GroupMessage } from "./group-message.ts";
import type { History } from "./raft/term-history.ts";
import type { SlowLinks } from "./raft/slow-links.ts";
import type { GroupChange, TableRequest, TableResult, TableVotes } from "./table-request.ts";

/** A member that has not departed. */
export interface GroupMember {
  readonly node: NodeId;
  readonly zone: string;
  readonly isServer: boolean;
  /** Whether it is a server that keeps bucket data. */
  readonly isKeeper: boolean;
  /** Determines its role in bootstrapping the group; see `bootstrap.ts`. */
  readonly acquaintance: Acquaintance;
  readonly isHidden: boolean;
  readonly isLeaving: boolean;
}

/** The first state of a partition's group. */
export interface GroupSeed {
  readonly era: string;
  /** The group's first and only voter. */
  readonly founder: NodeId;
  /** The voters of the parent, which have this seed too; see `partitions/split-seeds.ts`. */
  readonly holders: readonly NodeId[];
  readonly base: LogPosition;
  readonly pages: readonly Page[];
  readonly history: History;
}

/** What a group needs from its node for partitioned tables; see `partitions/README.md`. */
export interface PartitionsHost {
  /** Whether the request concerns a partitioned table, so that it must be passed to `route`. */
  claims(request: TableRequest): boolean;
  route(request: TableRequest, deadline: Millis, isForwarded: boolean, reply: (result: TableResult) => void): void;
  /** Creates a group on this node. The returned function tells whether the group has its own voters yet. */
  found(group: number, seed: GroupSeed): () => boolean;
  /** The first state of a group whose parent this node replicates, while that split lasts. */
  seedOf(group: number): GroupSeed | undefined;
  /** When a snapshot or a slow link last moved data from this node, as the group's leader, to one of its followers. */
  replicatedAt?(group: number): Millis;
  isRetired(group: number): boolean;
  /** Changes with this node's copy of the catalog. */
  readonly routesDigest: number | undefined;
}

/** A server's archive, which does its work outside the node's steps. */
export interface ArchiveJobs {
  /** Queues `job` unless its id is known. Returns the result once there is one. */
  poll(id: string, job: string | undefined): string | undefined;
}

export interface GroupHost {
  /** The group's number. This and the next two members are absent where group 0 runs in isolation. */
  readonly groupNumber?: number;
  readonly partitions?: PartitionsHost;
  /** Sends a request to any group. `reply` is called once, and never during this call. */
  call?(group: number, request: TableRequest, timeoutMs: Millis, reply: (result: TableResult) => void): void;
  readonly self: NodeId;
  /** Monotonic time. It may stand still while the computer sleeps. */
  readonly now: Millis;
  /** Wall-clock time in milliseconds since 1970. It may jump. */
  readonly wall: Millis;
  /** The duration of the leader's lease. With 0, every strong read waits for a heartbeat round. */
  readonly leaseMs: Millis;
  /** How many operation ids are remembered, so that retries can be deduplicated. */
  readonly operationsMax: number;
  /** The `tableVotes` option of this node, if its operator has set one. */
  readonly tableVotes?: TableVotes | undefined;
  /** See `Config.keepsSince`. */
  readonly keepsSince?: Millis | undefined;
  /** The `tableBytesMax` option of this node. Tabs and partitions have none. */
  readonly bytesMax?: number | undefined;
  /** A light client only forwards requests. */
  readonly isLight: boolean;
  /** Whether this node asks not to be made a voter. While it is one, it votes normally. */
  readonly isSpare?: boolean;
  /** Whether its operator wants this node to be a log replica for good. */
  readonly isLogOnly?: boolean;
  /** The weight of committed entries at which this node, as a log replica, takes no more. */
  readonly logReplicaBytesMax: number;
  /** Smaller tables are copied at once, without a log replica. */
  readonly logReplicaAboveBytes: number;
  /** Whether this node is a server whose last failed write found the disk full. */
  isDiskFull?(): boolean;
  /** Whether this node must neither bootstrap nor recover a group; see the event `outdated`. It still votes. */
  isOutdated?(): boolean;
  /** The incarnation number of this start, according to the node's own disk. */
  readonly incarnation: number;
  /** The node's latest incarnation according to gossip; 0 if unknown. */
  incarnationOf(node: NodeId): number;
  /** Sorted by node id. Empty until the node has joined its cluster. */
  members(): readonly GroupMember[];
  /** Whether the node has left the cluster or was removed. */
  hasDeparted(node: NodeId): boolean;
  /** Always true for this node. */
  reachable(node: NodeId): boolean;
  readonly checks?: ValueChecks | undefined;
  /** Undefined until the node's host has loaded that code. Calling this asks it to. */
  dynamoDb?(): DynamoDbEngine | undefined;
  readonly archive?: ArchiveJobs | undefined;
  readonly links?: SlowLinks;
  /** Returns a random integer from 0 to `below - 1`. */
  random(below: number): number;
  nextRequest(): RequestId;
  send(to: NodeId, message: GroupMessage): void;
  /** Starts one transaction, in which null deletes a key. The outcome is passed to `Group.onStored`. */
  store(writes: readonly (readonly [key: string, text: string | null])[], isStrict: boolean): Ticket;
  answer(request: RequestId, result: TableResult): void;
  note(change: GroupChange, era: string, term: number, group: number): void;
}
