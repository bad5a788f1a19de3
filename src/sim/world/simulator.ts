/**
 * Runs many nodes in virtual time, driven by an event queue. One seed determines everything, including node ids and
 * delays.
 *
 * Each node has its own host, a simulated computer (`host.ts`), and a virtual network connects the hosts. Clients send
 * requests with `get`, `put` and similar methods, and checkers watch through `Observer`. Limit: HOSTS_MAX hosts.
 */

import { assert } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import type { AccessList } from "../../core/extensions/access/access-list.ts";
import type { AccessChange, AccessChangeResult, GuestStanding } from "../../core/extensions/access/guest-protocol.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { LinkedUser } from "../../core/extensions/access/linked-users.ts";
import type { UsageLedger } from "../../core/extensions/access/usage-ledger.ts";
import type { BucketProperties } from "../../core/dynamo/membership/buckets.ts";
import type { BucketRefusal } from "../../core/dynamo/protocol/answer.ts";
import type { AnswerOf } from "../../core/protocol/answer.ts";
import { type Config, defaultConfig } from "../../core/dynamo/protocol/config.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { Followed, WantedKeys } from "../../core/extensions/follow/followed.ts";
import type { Gathered, Gathering } from "../../core/extensions/backup/partition-read.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ChannelPost, ClientResult, ClientWrite, PartitionSize } from "../../core/dynamo/protocol/message.ts";
import type { ChangeRefusal, MembershipChange } from "../../core/dynamo/membership/membership-change.ts";
import { type View, isServer } from "../../core/dynamo/membership/membership.ts";
import type { NodeView } from "../../core/node.ts";
import type { StatisticsSnapshot } from "../../core/dynamo/statistics/statistics.ts";
import type { TableRequest, TableResult } from "../../core/tables/table-request.ts";
import type { Tables } from "../../core/tables/tables.ts";
import { EventQueue } from "./event-queue.ts";
import { Host, type HostState, type HostWorld } from "./host.ts";
import type { Rate } from "./lines.ts";
import type { HostOptions, SimulatorOptions } from "./simulator-options.ts";
import { VirtualNetwork } from "./virtual-network.ts";
import type { StorageProfile, VirtualStorage } from "./virtual-storage.ts";

const HOSTS_MAX = 1_024;
const CUT_PAIRS_TOLD = 24;
const CLOSING_MS: Millis = 160;

export type StatisticsReport = AnswerOf<"report-statistics">;

/** The options of a get. Undefined options use the node's defaults. */
export interface GetOptions {
  readonly r?: number | undefined;
  readonly pr?: number | undefined;
  readonly timeoutMs?: Millis | undefined;
}

export class Simulator extends EventQueue {
  readonly network: VirtualNetwork;
  readonly #world: HostWorld;
  readonly #hosts = new Map<NodeId, Host>();
  /** This array is read very often, so adding a node replaces it instead of modifying it in place. */
  #nodes: readonly NodeId[] = [];
  #nextRequest = 1;

  constructor(seed: number, options: SimulatorOptions) {
    super();
    const prng = Prng.fromNumber(seed);
    this.network = new VirtualNetwork(
      prng.fork(),
      options.network,
      () => this.now,
      {
        schedule: (delayMs, run) => this.after(delayMs, run),
        isAwake: (node) => this.#hosts.get(node)?.state === "running",
        accepts: (node, peer, links) => this.#accepts(node, peer, links),
        connected: (node, peer) =>
          this.#host(node).receive({ kind: "peer-connected", peer, ...this.#host(peer).greeting }),
        lost: (node, peer) => this.#host(node).receive({ kind: "peer-lost", peer }),
        received: (node, from, epoch, message) => {
          if (message.kind === "still-working") this.#host(node).toldToWaitAt = this.now;
          this.#host(node).receive({ kind: "message-received", from, epoch, message });
        },
        progressed: (node, peer, progress) => this.#host(node).receive({ kind: "link-progress", peer, progress }),
      },
      options.codec,
    );
    const isRoutingTab = (node: NodeId): boolean => this.isRouting(node) && !isServer(this.configOf(node));
    const state = { steps: 0, isStepping: false, usesAccess: false };
    this.#world = { options, prng, queue: this, network: this.network, isRoutingTab, ...state };
  }

  /** How many steps all nodes have taken so far. */
  get steps(): number {
    return this.#world.steps;
  }

  // Hosts

  /** Adds a host and starts its node now. */
  add(options: HostOptions): NodeId {
    assert(this.#hosts.size < HOSTS_MAX, `more than ${HOSTS_MAX} hosts`);
    const host = new Host(this.#world, options);
    this.#hosts.set(host.id, host);
    if (options.light !== true) this.#nodes = [...this.#nodes, host.id];
    if (options.pass !== undefined) this.#world.usesAccess = true;
    host.start();
    return host.id;
  }

  /** All hosts ever added, in that order, without light clients. */
  get nodes(): readonly NodeId[] {
    return this.#nodes;
  }

  /** The first node. In a seed, it bootstraps the cluster, is the entry point of all others, and keeps its disk. */
  get founder(): NodeId {
    return this.#nodes[0]!;
  }

  /** All hosts ever added, in that order, including light clients. */
  get hosts(): readonly NodeId[] {
    return [...this.#hosts.keys()];
  }

  /** The running and frozen nodes, in the order of `nodes`. */
  get running(): readonly NodeId[] {
    return this.nodes.filter((node) => this.#host(node).node !== undefined);
  }

  /** The running and frozen light clients, in the order of `hosts`. A stopped light client never restarts. */
  get lights(): readonly NodeId[] {
    const lights = [...this.#hosts.values()].filter((host) => host.options.light === true);
    return lights.flatMap((host) => (host.node === undefined ? [] : [host.id]));
  }

  /** The running and frozen light clients that know the secret, and so may make any request. */
  get trustedLights(): readonly NodeId[] {
    return this.lights.filter((light) => !isGuestId(light));
  }

  /** How many light clients were ever added. */
  get lightsEver(): number {
    return this.#hosts.size - this.nodes.length;
  }

  isLight(node: NodeId): boolean {
    return this.#hosts.get(node)?.options.light === true;
  }

  nameOf(node: NodeId): string {
    return this.#hosts.get(node)?.options.name ?? String(node).slice(0, 6);
  }

  stateOf(node: NodeId): HostState {
    return this.#host(node).state;
  }

  thawedAt(node: NodeId): Millis {
    return this.#host(node).thawedAt;
  }

  toldToWaitAt(node: NodeId): Millis {
    return this.#host(node).toldToWaitAt;
  }

  isThrottled(node: NodeId): boolean {
    return this.#host(node).isThrottled;
  }

  configOf(node: NodeId): Config {
    return this.#host(node).options.config;
  }

  diskOf(node: NodeId): VirtualStorage {
    return this.#host(node).storage;
  }

  wallSkewOf(node: NodeId): Millis {
    return this.#host(node).wallSkewMs;
  }

  clockRateOf(node: NodeId): number {
    return this.#host(node).clockRate;
  }

  wallAt(node: NodeId): Millis {
    return this.#host(node).wallMs;
  }

  inspect(node: NodeId): NodeView | undefined {
    return this.#hosts.get(node)?.inspect();
  }

  viewOf(node: NodeId): View | undefined {
    return this.#hosts.get(node)?.node?.view;
  }

  /** Whether this request of a local client waits in the node's queue (`request-queue.ts`). Expensive. */
  isQueued(node: NodeId, request: RequestId): boolean {
    type Caller = { readonly kind: string; readonly request: RequestId; readonly begunAt: Millis | undefined };
    const memory = this.#hosts.get(node)?.node?.memory as { callers: [Map<RequestId, Caller>] } | undefined;
    return [...(memory?.callers[0].values() ?? [])].some(
      (caller) => caller.kind === "client" && caller.request === request && caller.begunAt === undefined,
    );
  }

  /** Whether the node is running in a ring that is too large for a full mesh of links. */
  isRouting(node: NodeId): boolean {
    return this.#hosts.get(node)?.node?.isRouting === true;
  }

  /** Undefined unless the node runs. */
  tablesOf(node: NodeId): Tables | undefined {
    return this.#hosts.get(node)?.node?.tables;
  }

  /** Undefined unless the node is a running member. */
  accessListOf(node: NodeId): AccessList | undefined {
    const access = this.#host(node).node?.access;
    return access !== undefined && "list" in access ? access.list : undefined;
  }

  /** What a member knows of a user that is linked to it. */
  userAt(node: NodeId, person: string): LinkedUser | undefined {
    const access = this.#host(node).node?.access;
    return access !== undefined && "users" in access ? access.users.of(person) : undefined;
  }

  ledgerOf(node: NodeId): UsageLedger | undefined {
    const access = this.#host(node).node?.access;
    return access !== undefined && "ledger" in access ? access.ledger : undefined;
  }

  /** Undefined unless the node is a running guest that has received a member's decision. */
  standingOf(node: NodeId): GuestStanding | undefined {
    const access = this.#host(node).node?.access;
    return access === undefined || "list" in access ? undefined : access.standing;
  }

  statisticsOf(node: NodeId): StatisticsSnapshot | undefined {
    return this.#hosts.get(node)?.node?.statistics;
  }

  buffered(node: NodeId): readonly (readonly [Key, DvvSet])[] {
    return this.#host(node).buffered();
  }

  // Faults. `host.ts` documents the faults of a single computer.

  crash(node: NodeId): void {
    this.#host(node).crash();
  }

  close(node: NodeId): void {
    this.#host(node).close();
  }

  /** Notifies the page before closing it, as a browser does unless it is killed, so its last messages can arrive. */
  closeInOrder(node: NodeId): void {
    const host = this.#host(node);
    host.receive({ kind: "closing" });
    host.freeze(2 * CLOSING_MS);
    this.after(CLOSING_MS, () => host.state === "frozen" && host.close());
  }

  restart(node: NodeId): void {
    this.#host(node).restart();
  }

  reconfigure(node: NodeId, config: Config): void {
    this.#host(node).reconfigure(config);
  }

  /** Destroys the node and its disk permanently. Returns the id of its successor, a new node without data. */
  wipe(node: NodeId, successor: string, id?: NodeId): NodeId {
    const host = this.#host(node);
    host.wipe();
    return this.add({ ...host.options, name: successor, id, found: undefined, disk: undefined });
  }

  freeze(node: NodeId, durationMs: Millis): void {
    this.#host(node).freeze(durationMs);
  }

  sleep(node: NodeId, durationMs: Millis): void {
    this.#host(node).sleep(durationMs);
  }

  setClockRate(node: NodeId, rate: number): void {
    this.#host(node).setClockRate(rate);
  }

  thaw(node: NodeId): void {
    this.#host(node).thaw();
  }

  setVisibility(node: NodeId, hidden: boolean, throttleMs: Millis = 1): void {
    this.#host(node).setVisibility(hidden, throttleMs);
  }

  /** Tells the node whether the peer is partitioned on purpose, as `host/driver/cut-notices.ts` does. */
  noticeCut(node: NodeId, peer: NodeId, isCut: boolean): void {
    this.#host(node).receive({ kind: "peer-cut", peer, isCut });
  }

  /** Sets the wall clock of this node's computer forward or back. Nothing that orders events may depend on it. */
  jumpWallClock(node: NodeId, byMs: Millis): void {
    this.#host(node).wallSkewMs += byMs;
  }

  recover(node: NodeId): void {
    this.#host(node).recover();
  }

  /** Changes the profile of all disks that exist now. Hosts added later start with the original one. */
  setStorageProfile(change: (profile: StorageProfile) => StorageProfile): void {
    for (const host of this.#hosts.values()) host.storage.profile = change(host.storage.profile);
  }

  setRate(node: NodeId, rate: Rate): void {
    this.#emit(`the line of ${this.nameOf(node)} has ${8 * rate.up} kbit up and ${8 * rate.down} kbit down`);
    this.network.setRate(node, rate);
  }

  partition(groups: readonly (readonly NodeId[])[]): void {
    this.#emit(`partition ${groups.map((group) => group.map((node) => this.nameOf(node)).join(" ")).join(" | ")}`);
    this.network.partition(groups, [...this.#hosts.keys()]);
  }

  /** Blocks exactly the directions for which `isCut` returns true. `shape` labels the partition in the transcript. */
  cut(isCut: (from: NodeId, to: NodeId) => boolean, shape: string): void {
    const pairs: string[] = [];
    const everybody = [...this.#hosts.keys()];
    for (const from of everybody)
      for (const to of everybody)
        if (from !== to && isCut(from, to)) pairs.push(`${this.nameOf(from)}>${this.nameOf(to)}`);
    this.#emit(
      `cut (${shape}) ${pairs.slice(0, CUT_PAIRS_TOLD).join(" ")}${pairs.length > CUT_PAIRS_TOLD ? " …" : ""}`,
    );
    this.network.cutWhere(everybody, isCut);
  }

  mute(nodes: readonly NodeId[]): void {
    this.#emit(`mute ${nodes.map((node) => this.nameOf(node)).join(" ")}`);
    this.network.mute(nodes, [...this.#hosts.keys()]);
  }

  heal(): void {
    this.#emit("heal");
    this.network.heal();
  }

  // Clients

  /** The id that the next client request will get. */
  get nextRequest(): RequestId {
    return this.#nextRequest;
  }

  /** Reads a key. Calls `answer` once, with undefined if the node stops first. */
  get(
    node: NodeId,
    key: Key,
    { r, pr, timeoutMs }: GetOptions,
    answer: (result: ClientResult | undefined) => void,
  ): RequestId {
    return this.#host(node).ask(
      { kind: "client-get", request: this.#nextRequest++, key, r, pr, timeoutMs },
      "reply",
      ({ result }) => answer(result),
      () => answer(undefined),
    );
  }

  /** Writes a key. Calls `answer` once, with undefined if the node stops first. */
  put(
    node: NodeId,
    key: Key,
    write: ClientWrite,
    { prefer, timeoutMs }: { readonly prefer?: NodeId | undefined; readonly timeoutMs?: Millis | undefined },
    answer: (result: ClientResult | undefined) => void,
  ): RequestId {
    return this.#host(node).ask(
      { kind: "client-put", request: this.#nextRequest++, key, write, prefer, timeoutMs },
      "reply",
      ({ result }) => answer(result),
      () => answer(undefined),
    );
  }

  /** Sends a table request. Calls `answer` once, with undefined if the node stops first. */
  table(
    node: NodeId,
    request: TableRequest,
    timeoutMs: Millis | undefined,
    answer: (result: TableResult | undefined) => void,
  ): RequestId {
    return this.#host(node).ask(
      { kind: "client-table", request: this.#nextRequest++, ask: request, timeoutMs },
      "table-result",
      ({ result }) => answer(result),
      () => answer(undefined),
    );
  }

  abandon(node: NodeId, request: RequestId): void {
    this.#host(node).abandon(request);
  }

  /**
   * Sets a bucket's properties. Calls `answer` once, with the reason for a rejection or with undefined when the change
   * is durable. `answer` is never called if the node stops first.
   */
  setBucket(
    node: NodeId,
    name: string,
    properties: BucketProperties,
    answer: (refusal: BucketRefusal | undefined) => void,
  ): void {
    const request = this.#nextRequest++;
    this.#host(node).ask({ kind: "set-bucket", request, name, properties }, "bucket-set", ({ refusal }) =>
      answer(refusal),
    );
  }

  /** Changes a role or revokes access. Calls `answer` once, or never if the node stops first. */
  changeAccess(node: NodeId, change: AccessChange, answer: (result: AccessChangeResult) => void): void {
    const request = this.#nextRequest++;
    this.#world.usesAccess = true;
    this.#host(node).ask({ kind: "change-access", request, change }, "access-changed", ({ result }) => answer(result));
  }

  /** Requests the metrics of all members from a node. Calls `answer` once, or never if the node stops first. */
  survey(node: NodeId, answer: (report: StatisticsReport) => void): void {
    const request = this.#nextRequest++;
    this.#host(node).ask({ kind: "client-statistics", request, timeoutMs: undefined }, "report-statistics", answer);
  }

  /** Requests the sizes of some partitions from a node. Calls `answer` once, or never if the node stops first. */
  sizes(
    node: NodeId,
    partitions: readonly Partition[],
    timeoutMs: Millis,
    answer: (sizes: readonly PartitionSize[]) => void,
  ): void {
    const request = this.#nextRequest++;
    this.#host(node).ask({ kind: "client-sizes", request, partitions, timeoutMs }, "report-sizes", ({ sizes }) =>
      answer(sizes),
    );
  }

  /**
   * Changes the membership through this node, as an operator. Calls `answer` once, or never if the node stops first.
   */
  changeMembership(node: NodeId, change: MembershipChange, answer: (refusal: ChangeRefusal | undefined) => void): void {
    const request = this.#nextRequest++;
    const wallMs = this.wallAt(node);
    this.#host(node).ask({ kind: "change-membership", request, change, wallMs }, "report-change", ({ refusal }) =>
      answer(refusal),
    );
  }

  /**
   * Reads a partition from the whole cluster. Calls `answer` once for each page, or with undefined if the node stops
   * first. `gatherMore` requests the next page.
   */
  gather(node: NodeId, wanted: Gathering, answer: (what: Gathered | undefined) => void): RequestId {
    return this.#host(node).ask(
      { kind: "client-gather", request: this.#nextRequest++, wanted },
      "gathered",
      ({ what }) => answer(what),
      () => answer(undefined),
    );
  }

  gatherMore(node: NodeId, request: RequestId): void {
    this.#host(node).receive({ kind: "client-gather-more", request });
  }

  /**
   * Follows keys at a node. Calls `answer` for each update, or with undefined if the node stops. `followMore` requests
   * the next update.
   */
  follow(
    node: NodeId,
    wanted: WantedKeys & { readonly cached?: Followed["records"] },
    answer: (what: Followed | undefined) => void,
  ): RequestId {
    return this.#host(node).ask(
      { kind: "client-follow", request: this.#nextRequest++, ...wanted },
      "followed",
      ({ what }) => answer(what),
      () => answer(undefined),
    );
  }

  followMore(node: NodeId, request: RequestId): void {
    this.#host(node).receive({ kind: "client-follow-more", request });
  }

  post(node: NodeId, post: ChannelPost): void {
    this.#host(node).receive({ kind: "channel-post", post });
  }

  /** As in `WebRtcTransport`, a server has no link limit, and a link to a server is always accepted. */
  #accepts(node: NodeId, peer: NodeId, links: number): boolean {
    // Guests have their own link slots, more than any seed needs.
    if (isGuestId(peer)) return true;
    const config = this.configOf(node);
    // For a light client, `linksMax` is the number of links that it opens, not the limit of its transport.
    const limit = this.isLight(node) ? defaultConfig.linksMax : config.linksMax;
    return links < limit || isServer(config) || isServer(this.configOf(peer));
  }

  #emit(what: string): void {
    this.#world.options.observer?.told?.(what);
  }

  #host(node: NodeId): Host {
    const host = this.#hosts.get(node);
    assert(host !== undefined, `no host ${node}`);
    return host;
  }
}
