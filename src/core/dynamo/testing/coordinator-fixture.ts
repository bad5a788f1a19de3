/**
 * A fixture for request tests: one node's coordinators and forwarding. The test plays the node's disk and peers, and
 * advances time. Nodes are numbered 1, 2, 3 and so on; node 1 coordinates by default.
 */

import { partitionOf, positionOf } from "../ring/address.ts";
import { type DvvSet, EMPTY, update } from "../replica/dvvset.ts";
import type { KnownVersion } from "../replica/key-cache.ts";
import { WriteAges } from "../replica/write-ages.ts";
import { Forwarding } from "../requests/forwarding.ts";
import type { ForwardedRequest, ForwardingPlan } from "../requests/forwarded-request.ts";
import { GetCoordinator } from "../requests/get-coordinator.ts";
import { Hedging } from "../requests/hedging.ts";
import type {
  Actor,
  AskedDurability,
  Durability,
  Key,
  Millis,
  NodeId,
  OperationId,
  RequestId,
} from "../protocol/identifiers.ts";
import type {
  ClientResult,
  ClientWrite,
  Message,
  ReplicaGetReply,
  ReplicaPutReply,
  RequestReport,
} from "../protocol/message.ts";
import { ReadTargets } from "../requests/read-targets.ts";
import { PutCoordinator } from "../requests/put-coordinator.ts";
import type { Quorum } from "../requests/request-quorum.ts";
import { type PreferenceList, Ring } from "../ring/ring.ts";
import type { Refusal } from "../protocol/environment.ts";
import { StubEnvironment, type ViewOptions, nodeNamed, viewOf } from "./stub-environment.ts";

const PARTITIONS = 8;
const TIMEOUT_MS: Millis = 5_000;
/** The fixture has one request at a time. */
export const REQUEST: RequestId = 1;

/** A key in the partition. Its preference list starts at node `partition + 1`. */
export function keyIn(partition: number): Key {
  for (let i = 0; ; i++) {
    const key = `carts/${i}` as Key;
    if (partitionOf(positionOf(key), PARTITIONS) === partition) return key;
  }
}

/** A key whose owners are nodes 1, 2 and 3, with nodes 4 and 5 as fallbacks. */
export const KEY = keyIn(0);

/** Five nodes with N = 3 and R = W = 2, of which the given nodes hold every partition. */
export const heldBy = (...nodes: readonly number[]): ViewOptions => ({
  nodes: 5,
  n: 3,
  r: 2,
  w: 2,
  partitions: PARTITIONS,
  holds: (node) => nodes.includes(node),
});

export const nodesNamed = (...nodes: readonly number[]): NodeId[] => nodes.map(nodeNamed);

const operationNamed = (n: number): OperationId => n.toString(16).padStart(32, "0") as OperationId;
/** A record with a single write, by an actor unique to `n`. */
export function recordOf(n: number): DvvSet {
  const version = { operation: operationNamed(n), at: n, value: new Uint8Array([n]), checksum: n };
  return update(EMPTY, [], n.toString(16).padStart(48, "0") as Actor, version).set;
}
export const WRITE: ClientWrite = { value: null, context: [], operation: operationNamed(1), at: 1, w: undefined };

export const putReply = (
  reply: Partial<ReplicaPutReply> & Pick<ReplicaPutReply, "request" | "owner">,
): ReplicaPutReply => ({
  kind: "replica-put-reply",
  ring: 0,
  outcome: "stored",
  durability: "relaxed",
  counted: [],
  ...reply,
});

export const getReply = (
  reply: Partial<ReplicaGetReply> & Pick<ReplicaGetReply, "request" | "owner">,
): ReplicaGetReply => ({
  kind: "replica-get-reply",
  ring: 0,
  outcome: reply.set === undefined ? "missing" : "found",
  set: undefined,
  counted: [],
  ...reply,
});

/** A sent request. */
export interface Sent {
  readonly to: number;
  readonly request: RequestId;
  readonly message: Message;
}

export interface FixtureOptions {
  /** The coordinating node. Defaults to 1. */
  readonly self?: number;
  /** Whether gets are hedged. Defaults to false. */
  readonly hedges?: boolean;
  /** Whether the node is a light client, which only forwards. */
  readonly light?: boolean;
}

export class CoordinatorFixture {
  readonly env: StubEnvironment;
  readonly hedging: Hedging;
  readonly puts: PutCoordinator;
  readonly gets: GetCoordinator;
  readonly forwarding: Forwarding;
  /** The results delivered to the client. */
  readonly answers: ClientResult[] = [];
  /** Requests for which forwarding found no coordinator. */
  readonly exhausted: RequestId[] = [];
  /** The writes that the local replica was asked to mint, and the hints that it was given. */
  readonly minted: { readonly place: "record" | NodeId; readonly durability: AskedDurability | undefined }[] = [];
  readonly hints: { readonly target: NodeId; readonly durability: AskedDurability | undefined }[] = [];
  /** Records that read repair merged into the local replica. */
  readonly merged: DvvSet[] = [];
  /** The version of the key that the local replica knows without reading the disk. */
  inMemory: KnownVersion | undefined;
  /** The deadline that progress on a slow link gives a request. By default, it keeps the one that it has. */
  renewedUntil: (() => number) | undefined;
  flushes = 0;
  readonly #sent: Sent[] = [];
  readonly #answered = new Set<RequestId>();
  #ownReads = 0;
  #key = KEY;

  constructor(view: ViewOptions = heldBy(1, 2, 3), { self = 1, hedges = false, light = false }: FixtureOptions = {}) {
    this.env = new StubEnvironment(nodeNamed(self), viewOf(view));
    this.hedging = new Hedging(hedges);
    const replica: ConstructorParameters<typeof PutCoordinator>[2] & ConstructorParameters<typeof GetCoordinator>[3] = {
      mint: (_key, _write, _checksum, place, _origin, durability) => this.minted.push({ place, durability }),
      keepHint: (_key, target, _set, _origin, durability) => this.hints.push({ target, durability }),
      merge: (_key, set) => this.merged.push(set),
      flushSoon: () => this.flushes++,
      ages: new WriteAges(8),
      peek: () => this.inMemory,
    };
    const clients = {
      onAnswer: (_request: RequestId, result: ClientResult) => this.answers.push(result),
      onProgress: () => this.renewedUntil?.(),
      onDoubt: () => undefined,
    };
    const server = { readOwn: () => this.#ownReads++, largeWriteAt: -Infinity };
    const served = (): void => undefined;
    this.puts = new PutCoordinator(this.env, this.hedging, replica, clients, served);
    this.gets = new GetCoordinator(this.env, this.hedging, new ReadTargets(this.env), replica, server, clients, served);
    const exhausted = (request: RequestId): void => void this.exhausted.push(request);
    this.forwarding = new Forwarding(this.env, this.hedging, clients, { exhausted }, light);
  }

  get #list(): PreferenceList {
    return this.env.listOf(this.#key)!;
  }

  /** The key's owners and quorum members. */
  get list(): { readonly owners: readonly number[]; readonly counted: readonly number[] } {
    const { owners, counted } = this.#list;
    return { owners: owners.map(numberOf), counted: counted.map(numberOf) };
  }

  /** Starts a put, with W = 2 by default. Unless it fails immediately, its dot is minted after `whileLoading` runs. */
  put(quorum: Partial<Quorum> = {}, whileLoading?: () => void): this {
    this.puts.start(REQUEST, KEY, WRITE, this.#list, { n: 3, replicas: 2, owners: 0, ...quorum }, TIMEOUT_MS);
    if (this.answers.length > 0) return this;
    whileLoading?.();
    const set = recordOf(1);
    this.puts.onCompletion({ kind: "minted", origin: this.#putOrigin, key: KEY, set, dot: set.clock[0] });
    return this;
  }

  /** Starts additional puts that stay blocked on the local disk for an hour. */
  waitingPuts(count: number): this {
    for (let i = 1; i <= count; i++)
      this.puts.start(REQUEST + 1_000 + i, KEY, WRITE, this.#list, { n: 3, replicas: 2, owners: 0 }, 3_600_000);
    return this;
  }

  /** Starts a get, by default with R = 2. */
  get(quorum: Partial<Quorum> = {}, key = KEY): this {
    this.#key = key;
    this.gets.start(REQUEST, key, { n: 3, replicas: 2, owners: 0, ...quorum }, this.#list, TIMEOUT_MS);
    return this;
  }

  forward(what: ForwardedRequest, plan: Partial<ForwardingPlan> = {}): this {
    this.forwarding.start(REQUEST, what, { hops: 1, ...plan }, TIMEOUT_MS);
    return this;
  }

  // Results from the local disk

  ownStored(durability: Durability = "relaxed"): this {
    this.puts.onCompletion({ kind: "stored", origin: this.#putOrigin, key: KEY, durability });
    return this;
  }

  ownRefused(refusal: Refusal): this {
    this.puts.onCompletion({ kind: "refused", origin: this.#putOrigin, key: KEY, refusal, siblings: 0 });
    return this;
  }

  ownRead(found: DvvSet | "missing" | "failed" | "moved" = "missing"): this {
    const origin = { kind: "get", request: REQUEST } as const;
    const read = typeof found === "string" ? { outcome: found, set: EMPTY } : { outcome: "found" as const, set: found };
    this.gets.onCompletion({ kind: "read", origin, key: this.#key, ...read });
    return this;
  }

  get #putOrigin() {
    return { kind: "put", request: REQUEST } as const;
  }

  // Replies from peers

  /** Makes `from` reply to its latest `replica-put`, as an owner if it owns and holds the key. */
  replyPut(from: number, reply: Partial<ReplicaPutReply> = {}): this {
    const { request } = this.#take(from, "replica-put");
    this.puts.onReply(nodeNamed(from), putReply({ request, owner: this.#isOwner(from), ...reply }));
    return this;
  }

  /** Like `replyPut`, for the latest `replica-get`. Unless `reply` has a record, the key is reported as missing. */
  replyGet(from: number, reply: Partial<ReplicaGetReply> = {}): this {
    const { request } = this.#take(from, "replica-get");
    this.gets.onReply(nodeNamed(from), getReply({ request, owner: this.#isOwner(from), ...reply }));
    return this;
  }

  /** Makes `from` reply to the latest request that was forwarded to it. */
  replyForwarded(from: number, result: ClientResult): this {
    const { request } = this.#take(from, "coordinate-get", "coordinate-put");
    this.forwarding.onReply(nodeNamed(from), request, result);
    return this;
  }

  #isOwner(node: number): boolean {
    return this.list.owners.includes(node) && this.list.counted.includes(node);
  }

  #take(node: number, ...kinds: readonly Message["kind"][]): Sent {
    const open = this.sent.filter(
      ({ to, request, message }) => to === node && kinds.includes(message.kind) && !this.#answered.has(request),
    );
    const sent = open.at(-1);
    if (sent === undefined) throw new Error(`node ${node} has no ${kinds.join(" or ")} to answer`);
    this.#answered.add(sent.request);
    return sent;
  }

  // Cluster events

  /** Makes these nodes unreachable without notifying requests in flight. */
  down(...nodes: readonly number[]): this {
    for (const node of nodes) this.env.down.add(nodeNamed(node));
    return this;
  }

  /** Drops the link to this node and notifies requests in flight. */
  lose(node: number): this {
    this.down(node);
    for (const mechanism of [this.puts, this.gets, this.forwarding]) mechanism.onPeerDown(nodeNamed(node));
    return this;
  }

  /** Changes the ring. */
  see(view: ViewOptions): this {
    const ring = new Ring(viewOf(view));
    const partitionOfKey = (key: Key): number => partitionOf(positionOf(key), PARTITIONS);
    this.env.ring = ring;
    this.puts.onRing(ring, partitionOfKey);
    this.gets.onRing(ring, partitionOfKey);
    return this;
  }

  /** Advances time, firing each due timer at its scheduled time. */
  pass(spanMs: Millis): this {
    const until = this.env.now + spanMs;
    for (let due = this.env.timers.earliest(); due !== undefined && due <= until; due = this.env.timers.earliest())
      for (const name of this.env.pass(Math.max(0, due - this.env.now))) this.#onTimer(name);
    this.env.now = until;
    return this;
  }

  #onTimer(name: string): void {
    const [kind] = name.split(":");
    if (kind === "put-slow") this.puts.onSlow(REQUEST);
    else if (kind === "put-timeout") this.puts.onTimeout(REQUEST);
    else if (kind === "get-slow") this.gets.onSlow(REQUEST);
    else if (kind === "get-timeout") this.gets.onTimeout(REQUEST);
    else if (kind === "forward-slow") this.forwarding.onSlow(REQUEST);
    else this.forwarding.onTimeout(REQUEST);
  }

  /**
   * Warms up hedging: records 100 replies of each kind with this latency, and the hedge budget earned by `gets` gets.
   */
  usedTo(replyMs: Millis, gets = 200): this {
    for (const kind of ["replica-get", "replica-put", "coordinate-get"] as const)
      for (let i = 0; i < 100; i++) this.hedging.record(kind, replyMs);
    for (let i = 0; i < gets; i++) this.hedging.earn();
    return this;
  }

  // Observations

  /** All requests that the node has sent, in order. */
  get sent(): readonly Sent[] {
    for (const { to, message } of this.env.takeSent())
      if ("request" in message) this.#sent.push({ to: numberOf(to), request: message.request, message });
    return this.#sent;
  }

  /** The last request sent to `node`. */
  asked(node: number): Sent | undefined {
    return this.sent.filter(({ to }) => to === node).at(-1);
  }

  /** The nodes that the write was sent to, each with the owner that it should keep a hint for, if any. */
  get writes(): { readonly to: number; readonly hintFor: number | undefined }[] {
    return this.sent.flatMap(({ to, message }) =>
      message.kind === "replica-put" && message.purpose === "write"
        ? [{ to, hintFor: message.hintFor === undefined ? undefined : numberOf(message.hintFor) }]
        : [],
    );
  }

  /** The nodes asked for the record, and whether each counts as a quorum member. The local replica comes first. */
  get reads(): { readonly node: number; readonly counts: boolean }[] {
    const own = Array.from({ length: this.#ownReads }, () => ({ node: numberOf(this.env.self), counts: true }));
    const others = this.sent.flatMap(({ to, message }) =>
      message.kind === "replica-get" ? [{ node: to, counts: message.counts }] : [],
    );
    return [...own, ...others];
  }

  /** The peers that read repair sent the merged record to. */
  get repaired(): { readonly node: number; readonly set: DvvSet }[] {
    return this.sent.flatMap(({ to, message }) =>
      message.kind === "replica-put" && message.purpose === "repair" ? [{ node: to, set: message.set }] : [],
    );
  }

  /** The nodes that were sent a hedged request. */
  get hedged(): number[] {
    return this.env.notes.flatMap((note) => (note.what === "hedged" ? [numberOf(note.to)] : []));
  }

  get result(): ClientResult | undefined {
    return this.answers[0];
  }

  get report(): RequestReport | undefined {
    return this.result?.report;
  }
}

export function numberOf(node: NodeId): number {
  return Number.parseInt(node, 16);
}
