/**
 * For testing one component in isolation: an environment that records the component's effects and never responds on its
 * own, and builders for views.
 */

import { Prng } from "../../../base/prng.ts";
import { partitionOf, positionOf } from "../ring/address.ts";
import type { BucketProperties } from "../membership/buckets.ts";
import type { DynamoAnswer } from "../protocol/answer.ts";
import { type Config, defaultConfig, parametersFrom } from "../protocol/config.ts";
import type { DiskOperation, DiskOwner } from "../protocol/disk-owner.ts";
import { type DvvSet, EMPTY, update } from "../replica/dvvset.ts";
import type { DynamoEffect, Lane, Write } from "../protocol/effect.ts";
import type { Note } from "../protocol/note.ts";
import type {
  Actor,
  Epoch,
  Key,
  Millis,
  NodeId,
  OperationId,
  Partition,
  RequestId,
  Ticket,
} from "../protocol/identifiers.ts";
import type { Member, View } from "../membership/membership.ts";
import { noHolders, withHolder } from "../membership/member-entries.ts";
import type { Message } from "../protocol/message.ts";
import { type PreferenceList, Ring } from "../ring/ring.ts";
import type { BackgroundWork, Completion, Environment } from "../protocol/environment.ts";
import { TimerTable } from "../protocol/timers.ts";

/** The id of node 1, 2, 3 and so on. */
export function nodeNamed(n: number): NodeId {
  return n.toString(16).padStart(32, "0") as NodeId;
}

export interface ViewOptions {
  /** The members are nodes 1 to `nodes`. They own the tokens round-robin, starting with node 1 at partition 0. */
  readonly nodes: number;
  readonly n: number;
  readonly r: number;
  readonly w: number;
  /** Default: 8. */
  readonly partitions?: number;
  /** Default: every node holds every partition. */
  readonly holds?: (node: number, partition: Partition) => boolean;
  /** The version of all entries. Default: 1. */
  readonly version?: number;
}

export function viewOf({ nodes, n, r, w, partitions = 8, holds = () => true, version = 1 }: ViewOptions): View {
  const members = Array.from({ length: nodes }, (_, i): Member => {
    let holders = noHolders(partitions);
    for (let p = 0; p < partitions; p++) holders = withHolder(holders, p, holds(i + 1, p));
    return memberEntry(i + 1, { version, holders });
  });
  const claims = Array.from({ length: partitions }, (_, p) => ({ owner: nodeNamed(1 + (p % nodes)), version: 1 }));
  return { parameters: parametersFrom({ n, r, w, partitions }), members, claims, buckets: [] };
}

/** The membership entry of node `n`. It holds none of 8 partitions unless `changes` says otherwise. */
export function memberEntry(n: number, changes: Partial<Member> = {}): Member {
  const node = nodeNamed(n);
  return {
    node,
    incarnation: 1,
    version: 1,
    capacity: 1,
    zone: node,
    holders: noHolders(8),
    tokens: [],
    isServer: false,
    acquaintance: "acquainted",
    hidden: false,
    ...changes,
  };
}

/** Bucket properties that use the cluster's defaults, except for `changes`. */
export function bucketProperties(changes: Partial<BucketProperties> = {}): BucketProperties {
  return { r: undefined, w: undefined, pr: undefined, pw: undefined, dw: undefined, policy: "siblings", ...changes };
}

let writes = 0;
/** A record with a new write, by a fresh actor, that replaces the versions in `seen`. `at` is wall-clock time. */
export function freshWrite(seen: DvvSet = EMPTY, at: Millis = 0, value = new Uint8Array(8)): DvvSet {
  const operation = (++writes).toString(16).padStart(32, "0") as OperationId;
  const actor = operation.padStart(48, "a") as Actor;
  return update(seen, seen.clock, actor, { operation, at, value, checksum: writes }).set;
}

type Sent = Extract<DynamoEffect, { kind: "send" }>;

export class StubEnvironment implements Environment {
  readonly self: NodeId;
  readonly config: Config;
  readonly random: Prng;
  readonly timers = new TimerTable();
  now: Millis = 0;
  ring: Ring | undefined;
  /** Peers that cannot be reached. */
  readonly down = new Set<NodeId>();
  /** Peers that do not answer requests in time. */
  readonly slowPeers = new Set<NodeId>();
  /** When each slow link last moved data, in every lane. */
  readonly progress = new Map<NodeId, Millis>();
  /** The remaining budget of background work slices. */
  slices = Number.POSITIVE_INFINITY;
  /** Everything that was emitted, stored and sent, in order. */
  readonly effects: DynamoEffect[] = [];
  readonly completions: Completion[] = [];
  readonly notes: Note[] = [];
  mayStoreAnything = true;
  mayAnswerAnything = true;
  #requests = 0;
  #tickets = 0;
  readonly #owners = new Map<Ticket, DiskOwner>();

  constructor(self: NodeId, view?: View, config: Partial<Config> = {}, random = Prng.fromNumber(1)) {
    this.self = self;
    this.random = random;
    this.config = { ...defaultConfig, ...config };
    this.ring = view === undefined ? undefined : new Ring(view);
  }

  /** The answers to callers so far, each with its request id. */
  get answered(): (DynamoAnswer & { readonly request: RequestId })[] {
    return this.effects.flatMap((each) => (each.kind === "answer" ? [{ ...each.what, request: each.request }] : []));
  }

  /** Removes and returns the messages that were sent, in order. */
  takeSent(): Sent[] {
    const sent = this.effects.filter((effect): effect is Sent => effect.kind === "send");
    const others = this.effects.filter((effect) => effect.kind !== "send");
    this.effects.splice(0, this.effects.length, ...others);
    return sent;
  }

  /** Advances time, then removes and returns the names of the due timers, in order. */
  pass(spanMs: Millis): string[] {
    this.now += spanMs;
    const names: string[] = [];
    for (let name = this.timers.expire(this.now); name !== undefined; name = this.timers.expire(this.now))
      names.push(name);
    return names;
  }

  watches(): boolean {
    return true;
  }

  reachable(node: NodeId): boolean {
    return !this.down.has(node);
  }
  slow(node: NodeId): boolean {
    return this.slowPeers.has(node);
  }
  progressAt(node: NodeId): Millis {
    return this.progress.get(node) ?? -Infinity;
  }
  keepWaiting(requester: NodeId): void {
    this.send(requester, { kind: "still-working" }, "foreground");
  }
  overdueMs(): Millis {
    return this.config.slowReplyMs;
  }
  mayWork(_work: BackgroundWork, slices = 1): boolean {
    if (this.slices < slices) return false;
    this.slices -= slices;
    return true;
  }
  mayStore(): boolean {
    return this.mayStoreAnything;
  }
  mayAnswer(): boolean {
    return this.mayAnswerAnything;
  }
  listOf(key: Key): PreferenceList | undefined {
    return this.ring?.preferenceList(partitionOf(positionOf(key), this.ring.view.claims.length));
  }
  nextRequest(): RequestId {
    return ++this.#requests;
  }
  nextTicket(): Ticket {
    return ++this.#tickets;
  }
  epochOf(peer: NodeId): Epoch {
    return this.down.has(peer) ? 0 : 1;
  }
  send(to: NodeId, message: Message, lane: Lane): boolean {
    if (this.down.has(to)) return false;
    this.effects.push({ kind: "send", to, epoch: 1, lane, message });
    return true;
  }
  emit(effect: DynamoEffect): void {
    this.effects.push(effect);
  }
  /** The mechanism that asked for a disk operation. */
  ownerOf(ticket: Ticket): DiskOwner {
    return this.#owners.get(ticket)!;
  }
  askDisk(owner: DiskOwner, operation: DiskOperation): void {
    this.#owners.set(operation.ticket, owner);
    this.effects.push(operation);
  }
  store(owner: DiskOwner, ticket: Ticket, writes: readonly Write[], durability: "relaxed" | "strict"): void {
    this.askDisk(owner, { kind: "store", ticket, writes, durability });
  }
  complete(completion: Completion): void {
    this.completions.push(completion);
  }
  note(note: Note): void {
    this.notes.push(note);
  }
}
