/**
 * A real `Group` on a minimal host: two clocks, a disk, and a set of reachable peers. Like a full node it takes events
 * and returns effects, but at a fraction of the cost. The model checker uses it.
 */

import { assert, unreachable } from "../../base/assert.ts";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import { TABLES } from "../../core/tables/application.ts";
import type { GroupHost, GroupMember } from "../../core/tables/group-host.ts";
import type { GroupMessage } from "../../core/tables/group-message.ts";
import { Group } from "../../core/tables/group.ts";
import { MEMBER_PARTS } from "../../core/tables/member-parts.ts";
import type { Log } from "../../core/tables/raft/log.ts";
import { Replica } from "../../core/tables/raft/replica.ts";
import type { TableRequest, TableResult, TableVotes } from "../../core/tables/table-request.ts";

const WALL_AT_START = 1_700_000_000_000;
export const TIMEOUT_MS = 5_000;
/** One ticket is enough, because a group runs one transaction at a time. */
const TICKET = 1;

export type GroupDisk = ReadonlyMap<string, string>;
type Writes = readonly (readonly [key: string, text: string | null])[];

export interface GroupNodeOptions {
  readonly id: NodeId;
  readonly leaseMs: Millis;
  readonly members: readonly GroupMember[];
  readonly disk?: GroupDisk | undefined;
  readonly tableVotes?: TableVotes | undefined;
  readonly isLogOnly?: boolean | undefined;
  readonly logReplicas?: Partial<Pick<GroupHost, "logReplicaBytesMax" | "logReplicaAboveBytes">> | undefined;
  readonly random: (below: number) => number;
}

/** What survives a crash: only flushed writes, all stored writes, or also the transaction in progress. */
export type Remains = "flushed" | "stored" | "storing";

export type GroupEvent =
  | { readonly kind: "start"; readonly reached: readonly NodeId[] }
  | { readonly kind: "crash"; readonly remains: Remains }
  | { readonly kind: "closing" }
  | { readonly kind: "message"; readonly from: NodeId; readonly message: GroupMessage }
  | { readonly kind: "link"; readonly peer: NodeId; readonly isUp: boolean }
  | { readonly kind: "members"; readonly members: readonly GroupMember[] }
  | { readonly kind: "client"; readonly request: RequestId; readonly ask: TableRequest }
  | { readonly kind: "stored" }
  /** The clocks advance without waking the group. */
  | { readonly kind: "time"; readonly ms: Millis; readonly wallMs: Millis }
  /** Both clocks advance to the group's timer, unless it is already due. */
  | { readonly kind: "wake" };

export type GroupEffect =
  | { readonly kind: "send"; readonly to: NodeId; readonly message: GroupMessage }
  | { readonly kind: "store" }
  | { readonly kind: "answer"; readonly request: RequestId; readonly result: TableResult };

/** A visible tab or a server that is acquainted with the cluster. */
export function plainMember(zone: string, isServer = false): Omit<GroupMember, "node"> {
  return {
    zone,
    isServer,
    isKeeper: false,
    acquaintance: "acquainted",
    isHidden: false,
    isLeaving: false,
  };
}

export class GroupNode implements GroupHost {
  readonly self: NodeId;
  readonly leaseMs: Millis;
  readonly random: (below: number) => number;
  readonly operationsMax = defaultConfig.tableOperationsMax;
  readonly tableVotes: TableVotes | undefined;
  readonly isLight = false;
  readonly isSpare = false;
  readonly isLogOnly: boolean;
  readonly logReplicaBytesMax: number;
  readonly logReplicaAboveBytes: number;
  readonly incarnation = 1;
  now: Millis = 0;
  wall: Millis = WALL_AT_START;
  /** Undefined unless the node is running. */
  group: Group | undefined;
  /** The data that survives a power failure. */
  readonly flushed: Map<string, string>;
  #unflushed: Writes = [];
  #storing: { readonly writes: Writes; readonly isStrict: boolean } | undefined;
  #members: readonly GroupMember[];
  #reached = new Set<NodeId>();
  #requests = 0;
  #effects: GroupEffect[] = [];

  constructor({ id, leaseMs, members, disk, tableVotes, isLogOnly, logReplicas, random }: GroupNodeOptions) {
    this.isLogOnly = isLogOnly === true;
    this.logReplicaBytesMax = logReplicas?.logReplicaBytesMax ?? defaultConfig.logReplicaBytesMax;
    this.logReplicaAboveBytes = logReplicas?.logReplicaAboveBytes ?? defaultConfig.logReplicaAboveBytes;
    this.tableVotes = tableVotes;
    this.self = id;
    this.leaseMs = leaseMs;
    this.random = random;
    this.#members = members;
    this.flushed = new Map(disk);
  }

  get memory(): unknown {
    const disks = [this.flushed, new Map(this.#unflushed), this.#storing];
    const peers = [this.#members.length, [...this.#reached].sort()];
    return [this.now, this.wall, disks, peers, this.#requests, this.group?.memory];
  }

  /** The crash outcomes that would leave different data on the disk right now. */
  get remains(): Remains[] {
    const hasUnflushed = this.#unflushed.length > 0;
    return ["flushed", ...(hasUnflushed ? ["stored" as const] : []), ...(this.#storing ? ["storing" as const] : [])];
  }

  /** The state that a restart after a power failure would find. */
  restored(): { readonly era: string; readonly log: Log } {
    return new Replica(this, this.flushed, TABLES);
  }

  step(event: GroupEvent): GroupEffect[] {
    this.#effects = [];
    if (event.kind === "time") this.#pass(event.ms, event.wallMs);
    else if (event.kind === "crash") this.#crash(event.remains);
    else {
      if (event.kind === "start") this.group = new Group(this, MEMBER_PARTS, this.flushed);
      assert(this.group !== undefined, `${event.kind} was delivered to a node that is not running`);
      this.#dispatch(this.group, event);
      this.group.settle();
    }
    return this.#effects;
  }

  #dispatch(group: Group, event: Exclude<GroupEvent, { kind: "time" | "crash" }>): void {
    switch (event.kind) {
      case "start":
        this.#reached = new Set(event.reached);
        return group.onMembers();
      case "closing":
        return group.onClosing();
      case "message":
        return group.onMessage(event.from, event.message);
      case "link":
        if (event.isUp) this.#reached.add(event.peer);
        else this.#reached.delete(event.peer);
        return group.onPeer(event.peer);
      case "members":
        this.#members = event.members;
        return group.onMembers();
      case "client":
        return group.onClient(event.request, event.ask, TIMEOUT_MS);
      case "stored":
        this.#unflushed = [...this.#unflushed, ...this.#storing!.writes];
        if (this.#storing!.isStrict) this.#flush();
        this.#storing = undefined;
        return void group.onStored(TICKET, true);
      case "wake": {
        const ms = Math.max(0, group.wakeAt - this.now);
        return this.#pass(ms, ms);
      }
      default:
        return unreachable(event);
    }
  }

  #pass(ms: Millis, wallMs: Millis): void {
    this.now += ms;
    this.wall += wallMs;
  }

  #flush(): void {
    for (const [key, text] of this.#unflushed)
      if (text === null) this.flushed.delete(key);
      else this.flushed.set(key, text);
    this.#unflushed = [];
  }

  #crash(remains: Remains): void {
    if (remains === "flushed") this.#unflushed = [];
    if (remains === "storing") this.#unflushed = [...this.#unflushed, ...this.#storing!.writes];
    // A real node flushes its start before its group receives any event.
    this.#flush();
    this.group = this.#storing = undefined;
    this.#reached = new Set();
    this.#requests = 0;
  }

  // The GroupHost interface

  incarnationOf(): number {
    return this.incarnation;
  }

  members(): readonly GroupMember[] {
    return this.#members;
  }

  hasDeparted(): boolean {
    return false;
  }

  reachable(node: NodeId): boolean {
    return node === this.self || this.#reached.has(node);
  }

  nextRequest(): RequestId {
    return ++this.#requests;
  }

  send(to: NodeId, message: GroupMessage): void {
    this.#effects.push({ kind: "send", to, message });
  }

  store(writes: Writes, isStrict: boolean): number {
    assert(this.#storing === undefined, "a group runs two transactions at once");
    this.#storing = { writes, isStrict };
    this.#effects.push({ kind: "store" });
    return TICKET;
  }

  answer(request: RequestId, result: TableResult): void {
    this.#effects.push({ kind: "answer", request, result });
  }

  note(): void {
    // Nothing to do: the checkers inspect the group directly.
  }
}
