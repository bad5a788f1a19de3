/**
 * Follows keys on behalf of light clients. A light client is linked to only a few members, none of which need have all
 * keys. It therefore subscribes through one member, which answers for the whole cluster and forwards the updates.
 * Several clients can share a window. Its records are in memory, or on the disk of a server (`disk-lists.ts`).
 *
 * States of a window: gathering (requests wait), followed. A window is dropped when its last lease expires.
 *
 * Limits: RELAYED_FACTOR × `followedMax` leases, each lasting LEASE_MS; WAITING_MAX requests per window, or one
 * for each light client.
 */

import { assert } from "../../../base/assert.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../dynamo/protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../../dynamo/protocol/link-progress.ts";
import type { FollowRenew, FollowRequest, FollowVersion, FollowedWindow } from "../../dynamo/protocol/message.ts";
import type { LoggedChange } from "../../dynamo/repair/write-log.ts";
import { type DvvSet, equal } from "../../dynamo/replica/dvvset.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import type { DiskLists, RelayMode } from "./disk-lists.ts";
import { ExpectedEchoes } from "./echoes.ts";
import { emptyPage } from "../../dynamo/protocol/empty-page.ts";
import type { FollowReplies } from "./follow-server.ts";
import { partitionsOf } from "./follow-sources.ts";
import { type Followed, LEASE_MS, RENEWED_MAX, type WantedKeys, isBeyond, nameOf } from "./followed.ts";
import type { Follower } from "./follower.ts";
import { hasEnded, leaseName, windowOf } from "./leases.ts";
import { MemoryWindow } from "./memory-window.ts";
import type { ContentHost, PageRequest, RelayTotals, WindowContent } from "./window-content.ts";

const RELAYED_FACTOR = 4;
const WAITING_MAX = 256;
const TICK_MS: Millis = 500;
/** After a server has changed its mode, this many windows are reopened at a time, and at most this often. */
const REOPENING = { count: 16, everyMs: 20 };
const GATHERING = { complete: false, waits: true, answered: false };
const COMPLETE = { complete: true, waits: false, answered: true };

interface Lease {
  readonly name: string;
  readonly node: NodeId;
  readonly id: number;
  readonly endsAt: Millis;
  /** Where this client's window ends. */
  readonly until: Key | undefined;
}

interface Relayed {
  readonly wanted: WantedKeys;
  mode: RelayMode;
  era: number;
  /** Set if this node's disk has failed the window, which then stays in memory. */
  avoidsDisk?: true;
  content: WindowContent;
  /** Until the first reply, no updates are sent, because the pages will contain everything. */
  hasAnswered: boolean;
  wasForGuest?: true;
  request: RequestId;
  /** Identifies this set of records. It changes if the window is listed again, so that clients refetch everything. */
  log: string;
  /** While the window is listed again, no updates are sent either. */
  isRelisting?: boolean;
  state: Omit<Followed, "records">;
  /** The window state that clients were last notified of. */
  announced: string;
  readonly leases: Map<string, Lease>;
  readonly waiting: PageRequest[];
}

type Source = Pick<Follower, "start" | "more" | "onAbandoned">;

export class FollowRelay {
  readonly #env: Environment;
  readonly #follower: Source;
  readonly #node: FollowReplies;
  readonly #disk: DiskLists | undefined;
  readonly #relayed = new Map<string, Relayed>();
  readonly #byRequest = new Map<RequestId, Relayed>();
  /** All leases, ordered by expiry time. */
  readonly #leases = new Map<Lease, Relayed>();
  /** Windows that have lost a lease since the last timer. */
  readonly #left = new Set<Relayed>();
  /** Windows that may not have the server's current mode, and those that are gathering after they were given it. */
  #outdated = new Set<Relayed>();
  readonly #reopening = new Set<Relayed>();
  readonly #echoes = new ExpectedEchoes();
  /** The clients that the latest large change was sent to. */
  #lastLarge: { readonly key: Key; readonly set: DvvSet; readonly at: Millis; readonly told: Set<NodeId> } | undefined;
  readonly #totals: RelayTotals = { position: 0, bytes: 0 };

  constructor(env: Environment, follower: Source, actions: FollowReplies, disk?: DiskLists) {
    this.#env = env;
    this.#follower = follower;
    this.#node = actions;
    this.#disk = disk;
  }

  get size(): number {
    return this.#relayed.size;
  }

  /** The approximate size of all windows in memory. */
  get bytes(): number {
    return this.#totals.bytes;
  }

  get memory(): unknown {
    return this.#echoes.clients.size === 0 ? this.#relayed : [this.#relayed, this.#echoes.clients];
  }

  /** The client is writing this version. */
  onWriting(from: NodeId, version: FollowVersion): void {
    // Without a window, no timer would forget the client.
    if (this.#relayed.size > 0) this.#echoes.add(from, version);
  }

  onMessage(from: NodeId, message: FollowRequest | FollowRenew, payer?: PageRequest["payer"]): void {
    if (message.kind === "follow-renew") this.#onRenew(from, message);
    else this.#onRequest({ to: from, epoch: this.#env.epochOf(from), asked: message, payer });
  }

  #onRequest(request: PageRequest): void {
    const { to, epoch, asked } = request;
    const known = this.#windowOf(asked);
    const isFull = !this.#hasRoom(known, to, asked);
    if (isFull || (known?.waiting.length ?? 0) >= Math.max(WAITING_MAX, this.#env.config.lightPeersMax))
      return this.#node.reply(to, { ...emptyPage(asked, "refused"), isFull }, epoch);
    this.#review();
    const relayed = known ?? this.#begin(windowOf(asked));
    this.#update(relayed);
    this.#lease(relayed, to, asked);
    // The client no longer waits for its earlier request, and would discard that page after downloading it.
    dropWaiting(relayed, leaseName(to, asked));
    relayed.waiting.push(request);
    this.#answer(relayed);
  }

  /** Renews leases. Incomplete windows are reported as stale, so that the client requests their state. */
  #onRenew(from: NodeId, { request, leases }: FollowRenew): void {
    const changes: LoggedChange[] = [];
    const stale = leases.filter((lease) => {
      const relayed = this.#windowOf(lease);
      if (relayed?.log !== lease.log || !this.#hasRoom(relayed, from, lease)) return true;
      this.#lease(relayed, from, lease);
      const { complete, until } = relayed.state;
      const isShorter = until !== undefined && isBeyond(relayed.wanted, lease.window.until ?? until, until);
      if (!complete || isShorter || (until !== undefined && lease.window.until === undefined)) return true;
      if (!this.#isCurrent(relayed)) return true;
      const changed = relayed.content.changesSince(lease.position, windowOf(lease), RENEWED_MAX - changes.length);
      changes.push(...(changed ?? []));
      return changed === undefined;
    });
    const serves = this.#partitionsOf({ prefix: "", isOneKey: false });
    const reply = { request, changes, stale: stale.map(({ window }) => window.id), serves };
    this.#node.reply(from, { kind: "follow-renewed", ...reply, upTo: this.#totals.position }, this.#env.epochOf(from));
  }

  /** Handles an update for a window. Returns false if the window does not belong to this relay. */
  onFollowed(request: RequestId, { records, ...state }: Followed): boolean {
    const relayed = this.#byRequest.get(request);
    if (relayed === undefined) return false;
    const isListedAgain = relayed.mode === "memory" && state.listing !== relayed.state.listing;
    if (isListedAgain && (relayed.hasAnswered || relayed.content.bytes > 0)) this.#replaceContent(relayed);
    if (state.progressAt !== relayed.state.progressAt && state.waits)
      for (const { to, asked } of relayed.waiting) {
        // A client renews nothing while it waits, and a window that lost its last lease would be gathered again.
        if (relayed.leases.has(leaseName(to, asked))) this.#lease(relayed, to, asked);
        this.#env.keepWaiting(to);
      }
    relayed.state = state;
    relayed.content.take({ records, ...state });
    this.#answer(relayed);
    this.#follower.more(request);
    return true;
  }

  /** The current sizes of a window. All leases on the window get the same object. */
  usageOf(asked: FollowedWindow): { readonly content: Pick<WindowContent, "bytes" | "gathered"> } | undefined {
    return this.#windowOf(asked);
  }

  /** When the client's lease ends. The relay extends it while the client waits for a slow holder or disk. */
  endOf(node: NodeId, asked: FollowedWindow): Millis {
    const [relayed, name] = [this.#windowOf(asked), leaseName(node, asked)];
    return relayed?.content.jobs?.has(name) === true ? Infinity : (relayed?.leases.get(name)?.endsAt ?? -Infinity);
  }

  /** Ends a guest's lease early, and drops its waiting requests. */
  release(node: NodeId, ended: FollowedWindow): void {
    const relayed = this.#windowOf(ended);
    const lease = relayed?.leases.get(leaseName(node, ended));
    if (relayed === undefined || lease === undefined) return;
    relayed.wasForGuest = true;
    this.#endLease(relayed, lease);
    dropWaiting(relayed, lease.name);
    relayed.content.cancel?.(lease.name);
  }

  onRing(): void {
    if (this.#relayed.size > 0) this.#review();
  }

  onTimer(): void {
    for (const [lease, relayed] of this.#leases) {
      if (lease.endsAt > this.#env.now) break;
      const isServed = relayed.content.jobs?.has(lease.name) === true;
      if (!isServed && hasEnded(this.#env, lease.node, lease.endsAt)) this.#endLease(relayed, lease);
    }
    for (const relayed of this.#left) if (relayed.leases.size === 0) this.#drop(relayed);
    this.#left.clear();
    for (const [node, dots] of this.#echoes.clients)
      if (this.#relayed.size === 0 || dots.size === 0 || !this.#env.reachable(node)) this.#echoes.clients.delete(node);
    if (this.#relayed.size === 0)
      return assert(this.#leases.size + this.bytes === 0, "the relay counts leases or bytes but has no windows");
    this.#review();
    this.#disk?.onTimer();
    this.#reopenSome();
    this.#arm();
  }

  // Windows

  #windowOf(asked: FollowedWindow): Relayed | undefined {
    return this.#relayed.get(nameOf(windowOf(asked)));
  }

  #begin(wanted: WantedKeys): Relayed {
    const { mode = "memory", era = 0 } = this.#disk ?? {};
    const relayed: Relayed = {
      wanted,
      mode,
      era,
      content: this.#newContent(wanted, mode, () => relayed),
      hasAnswered: false,
      request: 0,
      log: this.#env.random.hex(8),
      state: GATHERING,
      announced: "",
      leases: new Map(),
      waiting: [],
    };
    if (this.#relayed.size === 0) this.#arm();
    this.#relayed.set(nameOf(wanted), relayed);
    this.#follow(relayed);
    return relayed;
  }

  #drop(relayed: Relayed): void {
    this.#relayed.delete(nameOf(relayed.wanted));
    this.#outdated.delete(relayed);
    this.#reopening.delete(relayed);
    this.#unfollow(relayed, relayed.wasForGuest);
    relayed.content.close();
  }

  #follow(relayed: Relayed): void {
    const { wanted, mode } = relayed;
    relayed.state = mode === "alone" ? COMPLETE : GATHERING;
    if (mode === "alone") return relayed.content.take({ ...COMPLETE, records: [], isUnloaded: true });
    relayed.request = -this.#env.nextRequest();
    this.#byRequest.set(relayed.request, relayed);
    this.#follower.start(relayed.request, { ...wanted, omitsDeleted: !wanted.isOneKey }, [], mode === "compared");
  }

  #unfollow({ request }: Relayed, endsLeases?: boolean): void {
    if (this.#byRequest.delete(request)) this.#follower.onAbandoned(request, endsLeases);
  }

  #newContent(wanted: WantedKeys, mode: RelayMode, relayed: () => Relayed): WindowContent {
    const host: ContentHost = {
      totals: this.#totals,
      push: (key, set) => this.#push(relayed(), key, set),
      answer: (request, page) => this.#onPage(relayed(), request, page),
    };
    if (mode !== "memory") return this.#disk!.open(wanted, host);
    return new MemoryWindow(wanted, this.#env.config.transferPageBytesMax, host);
  }

  #replaceContent(relayed: Relayed): void {
    relayed.waiting.push(...relayed.content.close());
    relayed.content = this.#newContent(relayed.wanted, relayed.mode, () => relayed);
    relayed.log = this.#env.random.hex(8);
    relayed.isRelisting = true;
  }

  // Changes of a server's mode

  #review(): void {
    if (this.#disk?.review() !== true || this.#relayed.size === 0) return;
    this.#outdated = new Set(this.#relayed.values());
    this.#arm();
  }

  #modeFor({ avoidsDisk }: Relayed): RelayMode {
    return avoidsDisk ? "memory" : (this.#disk?.mode ?? "memory");
  }

  #isCurrent(relayed: Relayed): boolean {
    return relayed.mode === this.#modeFor(relayed) && (relayed.mode === "memory" || relayed.era === this.#disk!.era);
  }

  #update(relayed: Relayed): void {
    if (this.#isCurrent(relayed)) return;
    const [mode, { era }] = [this.#modeFor(relayed), this.#disk!];
    // Clients notice nothing when another member comes or goes.
    const keepsContent = relayed.mode !== "memory" && mode !== "memory" && relayed.era === era;
    this.#unfollow(relayed, true);
    Object.assign(relayed, { mode, era });
    if (!keepsContent) this.#replaceContent(relayed);
    this.#follow(relayed);
    this.#answer(relayed);
  }

  #reopenSome(): void {
    for (const relayed of this.#reopening) if (!relayed.state.waits) this.#reopening.delete(relayed);
    for (const relayed of this.#outdated) {
      if (this.#reopening.size >= REOPENING.count) return;
      this.#outdated.delete(relayed);
      this.#reopening.add(relayed);
      this.#update(relayed);
    }
  }

  /** In a tab, every window has a follower, whose timer serves the relay too. */
  #arm(): void {
    const inMs = this.#outdated.size > 0 ? REOPENING.everyMs : TICK_MS;
    if (this.#disk !== undefined) this.#env.timers.set("relay", this.#env.now + inMs);
  }

  // Leases

  #hasRoom(relayed: Relayed | undefined, node: NodeId, asked: FollowedWindow): boolean {
    return (
      this.#leases.size < RELAYED_FACTOR * this.#env.config.followedMax ||
      relayed?.leases.has(leaseName(node, asked)) === true
    );
  }

  #lease(relayed: Relayed, node: NodeId, asked: FollowedWindow, until = asked.window.until): void {
    const name = leaseName(node, asked);
    const lease = { name, node, id: asked.window.id, endsAt: this.#env.now + LEASE_MS, until };
    const before = relayed.leases.get(name);
    if (before !== undefined) this.#leases.delete(before);
    relayed.leases.set(name, lease);
    this.#leases.set(lease, relayed);
  }

  #endLease(relayed: Relayed, lease: Lease): void {
    relayed.leases.delete(lease.name);
    this.#leases.delete(lease);
    this.#left.add(relayed);
  }

  // Messages to clients

  #push({ wanted, leases, hasAnswered, isRelisting }: Relayed, key: Key, set: DvvSet): void {
    if (!hasAnswered || isRelisting === true) return;
    const news = { kind: "follow-news", key, set } as const;
    const clients = new Set<NodeId>();
    for (const { node, until } of leases.values()) if (!isBeyond(wanted, key, until)) clients.add(node);
    for (const node of clients)
      if (!this.#isRepeat(node, key, set)) this.#node.tell(node, this.#echoes.omit(node, news));
  }

  /** A change reaches all windows that contain its key at once, and so does one message. */
  #isRepeat(node: NodeId, key: Key, set: DvvSet): boolean {
    if (recordBytes(set) <= BULK_ABOVE_BYTES) return false;
    const { now } = this.#env;
    const last = this.#lastLarge;
    const told = last?.key === key && last.at === now && equal(last.set, set) ? last.told : new Set<NodeId>();
    const wasTold = told.has(node);
    this.#lastLarge = { key, set, at: now, told: told.add(node) };
    return wasTold;
  }

  #answer(relayed: Relayed): void {
    const { complete, waits, until } = relayed.state;
    if (!complete && waits) return;
    const announced = `${complete} ${until} ${relayed.log}`;
    if (relayed.hasAnswered && announced !== relayed.announced)
      for (const { node, id } of relayed.leases.values()) this.#tellStale(node, id);
    relayed.announced = announced;
    relayed.hasAnswered = true;
    relayed.isRelisting = false;
    // A page that is read at once can find the window outdated, which makes it gather again.
    while (relayed.waiting.length > 0 && !relayed.state.waits) this.#read(relayed, relayed.waiting.shift()!);
  }

  #read(relayed: Relayed, request: PageRequest): void {
    const [{ to, epoch, asked }, { state, log }] = [request, relayed];
    if (!state.answered || state.limited === true || this.#env.ring === undefined)
      this.#node.reply(to, { ...emptyPage(asked, "refused"), isFull: state.limited === true }, epoch);
    else if (asked.since !== undefined && asked.since.log !== log) this.#onPage(relayed, request, "restart");
    else relayed.content.read(request, state);
  }

  #onPage(relayed: Relayed, request: PageRequest, page: Parameters<ContentHost["answer"]>[1]): void {
    const [{ to, epoch, asked }, { state, log }] = [request, relayed];
    if (page === "unreadable" && relayed.mode === "compared") relayed.avoidsDisk = true;
    if (relayed.mode !== "memory" && (state.waits || !this.#isCurrent(relayed))) {
      relayed.waiting.push(request);
      return this.#update(relayed);
    }
    if (page === "unreadable") return this.#node.reply(to, emptyPage(asked, "refused"), epoch);
    if (page === "restart") return this.#node.reply(to, { ...emptyPage(asked, "restart"), log }, epoch);
    const { isBehind, isComplete, same, ...content } = page;
    if (relayed.mode !== "memory" && relayed.leases.has(leaseName(to, asked)))
      this.#lease(relayed, to, asked, page.until);
    const covered = { ...relayed.wanted, isOneKey: asked.isOneKey };
    const serves = isComplete && state.complete && page.next === undefined ? this.#partitionsOf(covered) : [];
    const reply = { ...emptyPage(asked, "page"), ...content, ...(same && { same }), serves, log };
    this.#node.reply(to, { ...reply, unreached: state.unreached ?? [] }, epoch);
    if (isBehind === true) this.#tellStale(to, asked.window.id);
  }

  #tellStale(node: NodeId, id: number): void {
    this.#node.tell(node, { kind: "follow-renewed", request: 0, changes: [], stale: [id], serves: [], upTo: 0 });
  }

  #partitionsOf(wanted: WantedKeys): Partition[] {
    return this.#env.ring === undefined ? [] : partitionsOf(this.#env.ring, wanted);
  }
}

function dropWaiting({ waiting }: Relayed, lease: string): void {
  waiting.push(...waiting.splice(0).filter(({ to, asked }) => leaseName(to, asked) !== lease));
}
