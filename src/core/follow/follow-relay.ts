/**
 * Follows keys on behalf of light clients. A light client is linked to only a few members, none of which has all keys.
 * It therefore subscribes through one member, which follows the whole cluster and forwards the updates. Several clients
 * can share a window.
 *
 * States of a window: gathering (requests wait), followed. A window is dropped when its last lease expires.
 *
 * Limits: RELAYED_FACTOR × `followedMax` leases, each lasting LEASE_MS; WAITING_MAX requests per window, or one
 * for each light client; RECORDS_PER_PAGE_MAX records and `transferPageBytesMax` per page.
 */

import { assert } from "../../base/assert.ts";
import { withoutMarkers } from "../forgetting/markers.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Epoch, Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type {
  FollowPage,
  FollowRenew,
  FollowRenewed,
  FollowRequest,
  FollowVersion,
  FollowedWindow,
} from "../protocol/message.ts";
import { BULK_ABOVE_BYTES } from "../protocol/link-progress.ts";
import { recordDigest } from "../repair/merkle-forest.ts";
import { type DvvSet, equal, isDeleted } from "../replica/dvvset.ts";
import { ExpectedEchoes } from "./echoes.ts";
import { emptyPage } from "./empty-page.ts";
import type { FollowReplies } from "./follow-server.ts";
import { partitionsOf } from "./follow-sources.ts";
import { type Followed, LEASE_MS, RENEWED_MAX, type WantedKeys, isBeyond, nameOf, sortIn } from "./followed.ts";
import type { Follower } from "./follower.ts";
import { PageRecords } from "./known-ranges.ts";
import { hasEnded, leaseName, windowOf } from "./leases.ts";
import { heldBytes, recordBytes } from "../replica/record-size.ts";

const RELAYED_FACTOR = 4;
const WAITING_MAX = 256;
const RECORDS_PER_PAGE_MAX = 1_024;

interface Relayed {
  readonly wanted: WantedKeys;
  /** Until the first reply, no updates are sent, because the pages will contain everything. */
  hasAnswered: boolean;
  wasForGuest?: true;
  /** The approximate size of `records` in memory. */
  bytes: number;
  readonly request: RequestId;
  /** Identifies this set of records. It changes if the window is listed again, so that clients refetch everything. */
  log: string;
  /** While the window is listed again, no updates are sent either. */
  isRelisting?: boolean;
  /** Ordered by the position of each record's last change, ascending. */
  readonly records: Map<Key, { readonly set: DvvSet; readonly position: number }>;
  /** The keys in the window's order, for clients that have some of the records. Dropped when the keys change. */
  sorted?: readonly Key[] | undefined;
  /** The position of the window's last change. */
  position: number;
  state: Omit<Followed, "records">;
  /** The window state that clients were last notified of. */
  announced: string;
  readonly leases: Map<string, { readonly node: NodeId; readonly id: number | undefined; readonly endsAt: Millis }>;
  readonly waiting: { readonly to: NodeId; readonly epoch: Epoch; readonly asked: FollowRequest }[];
}

export class FollowRelay {
  readonly #env: Environment;
  readonly #follower: Pick<Follower, "start" | "more" | "onAbandoned">;
  readonly #node: FollowReplies;
  readonly #relayed = new Map<string, Relayed>();
  readonly #byRequest = new Map<RequestId, Relayed>();
  readonly #echoes = new ExpectedEchoes();
  /** The clients that the latest large change was sent to. */
  #lastLarge: { readonly key: Key; readonly set: DvvSet; readonly at: Millis; readonly told: Set<NodeId> } | undefined;
  #leases = 0;
  /** Counts changes across all windows, so that a single position can answer a renewal of many leases. */
  #position = 0;

  constructor(env: Environment, follower: Pick<Follower, "start" | "more" | "onAbandoned">, actions: FollowReplies) {
    this.#env = env;
    this.#follower = follower;
    this.#node = actions;
  }

  get size(): number {
    return this.#relayed.size;
  }

  get memory(): unknown {
    return this.#echoes.clients.size === 0 ? this.#relayed : [this.#relayed, this.#echoes.clients];
  }

  /** The client is writing this version. */
  onWriting(from: NodeId, version: FollowVersion): void {
    // Without a window, no timer would forget the client.
    if (this.#relayed.size > 0) this.#echoes.add(from, version);
  }

  onMessage(from: NodeId, message: FollowRequest | FollowRenew): void {
    if (message.kind === "follow-request") this.#onRequest(from, message);
    else this.#onRenew(from, message);
  }

  #onRequest(from: NodeId, asked: FollowRequest): void {
    const wanted = windowOf(asked);
    const epoch = this.#env.epochOf(from);
    const known = this.#relayed.get(nameOf(wanted));
    const isFull = !this.#hasRoom(known, from, asked);
    if (isFull || (known?.waiting.length ?? 0) >= Math.max(WAITING_MAX, this.#env.config.lightPeersMax))
      return this.#node.reply(from, { ...emptyPage(asked, "refused"), isFull }, epoch);
    const relayed = known ?? this.#begin(wanted);
    this.#lease(relayed, from, asked);
    // The client no longer waits for its earlier request, and would discard that page after downloading it.
    if (asked.window !== undefined) dropWaiting(relayed, leaseName(from, asked));
    relayed.waiting.push({ to: from, epoch, asked });
    this.#answer(relayed);
  }

  /** Renews leases. Incomplete windows are reported as stale, so that the client requests their state. */
  #onRenew(from: NodeId, { request, leases }: FollowRenew): void {
    const changes: FollowRenewed["changes"][number][] = [];
    const stale = leases.filter((lease) => {
      const relayed = this.#relayed.get(nameOf(windowOf(lease)));
      if (relayed?.log !== lease.log || !this.#hasRoom(relayed, from, lease)) return true;
      this.#lease(relayed, from, lease);
      const { complete, until } = relayed.state;
      const isShorter = until !== undefined && isBeyond(relayed.wanted, lease.window.until ?? until, until);
      if (!complete || isShorter || (until !== undefined && lease.window.until === undefined)) return true;
      if (relayed.position <= lease.position) return false;
      const changed = [...relayed.records].filter(([, { position }]) => position > lease.position);
      if (changes.length + changed.length > RENEWED_MAX) return true;
      for (const [key, { set }] of changed) changes.push({ key, digest: recordDigest(key, set) });
      return false;
    });
    const serves = this.#env.ring?.view.claims.map((_, partition) => partition) ?? [];
    const reply = { request, changes, stale: stale.map(({ window }) => window.id), serves, upTo: this.#position };
    this.#node.reply(from, { kind: "follow-renewed", ...reply }, this.#env.epochOf(from));
  }

  /** Handles an update for a window. Returns false if the window does not belong to this relay. */
  onFollowed(request: RequestId, { records, ...state }: Followed): boolean {
    const relayed = this.#byRequest.get(request);
    if (relayed === undefined) return false;
    const { wanted } = relayed;
    if (state.listing !== relayed.state.listing && (relayed.hasAnswered || relayed.records.size > 0)) {
      relayed.records.clear();
      Object.assign(relayed, { log: this.#env.random.hex(8), bytes: 0, sorted: undefined, isRelisting: true });
    }
    if (state.progressAt !== relayed.state.progressAt && state.waits)
      for (const { to, asked } of relayed.waiting) {
        // A client renews nothing while it waits, and a window that lost its last lease would be gathered again.
        if (relayed.leases.has(leaseName(to, asked))) this.#lease(relayed, to, asked);
        this.#env.keepWaiting(to);
      }
    if (state.until !== relayed.state.until || records.some(({ key }) => !relayed.records.has(key)))
      relayed.sorted = undefined;
    if (state.until !== relayed.state.until)
      for (const key of relayed.records.keys()) if (isBeyond(wanted, key, state.until)) dropRecord(relayed, key);
    relayed.state = state;
    const isPushing = relayed.hasAnswered && relayed.isRelisting !== true;
    const clients = new Set(isPushing ? [...relayed.leases.values()].map(({ node }) => node) : []);
    for (const { key, set } of records) {
      // A marker is of no use to a reader, so it waits for the key's next change or listing.
      if (differsInMarkers(relayed.records.get(key)?.set, set)) continue;
      dropRecord(relayed, key);
      relayed.bytes += heldBytes(set);
      relayed.records.set(key, { set, position: (relayed.position = ++this.#position) });
      const news = { kind: "follow-news", prefix: wanted.prefix, key, set } as const;
      for (const node of clients)
        if (!this.#isRepeat(node, key, set)) this.#node.tell(node, this.#echoes.omit(node, news));
    }
    this.#answer(relayed);
    this.#follower.more(request);
    return true;
  }

  /** A change reaches all windows that contain its key at once, and since protocol 4 so does one message. */
  #isRepeat(node: NodeId, key: Key, set: DvvSet): boolean {
    if (recordBytes(set) <= BULK_ABOVE_BYTES || !this.#env.reads(node, "follow-renewed")) return false;
    const { now } = this.#env;
    const last = this.#lastLarge;
    const told = last?.key === key && last.at === now && equal(last.set, set) ? last.told : new Set<NodeId>();
    const wasTold = told.has(node);
    this.#lastLarge = { key, set, at: now, told: told.add(node) };
    return wasTold;
  }

  /** The current size of a window. All leases on the window get the same object. */
  usageOf(asked: FollowedWindow): { readonly bytes: number } | undefined {
    return this.#relayed.get(nameOf(windowOf(asked)));
  }

  /** When the client's lease ends. The relay extends it while the client waits for a slow holder. */
  endOf(node: NodeId, asked: FollowedWindow): Millis {
    return this.#relayed.get(nameOf(windowOf(asked)))?.leases.get(leaseName(node, asked))?.endsAt ?? -Infinity;
  }

  /** Ends a guest's lease early, and drops its waiting requests. */
  release(node: NodeId, ended: FollowedWindow): void {
    const relayed = this.#relayed.get(nameOf(windowOf(ended)));
    const name = leaseName(node, ended);
    if (relayed?.leases.delete(name) !== true) return;
    relayed.wasForGuest = true;
    this.#leases--;
    dropWaiting(relayed, name);
  }

  onTimer(): void {
    for (const [name, { request, leases, wasForGuest }] of this.#relayed) {
      for (const [lease, { node, endsAt }] of leases)
        if (hasEnded(this.#env, node, endsAt) && leases.delete(lease)) this.#leases--;
      if (leases.size > 0) continue;
      this.#relayed.delete(name);
      this.#byRequest.delete(request);
      this.#follower.onAbandoned(request, wasForGuest);
    }
    for (const node of this.#echoes.clients.keys())
      if (this.#relayed.size === 0 || !this.#env.reachable(node)) this.#echoes.clients.delete(node);
    assert(this.#relayed.size > 0 || this.#leases === 0, "the relay counts leases but has no windows");
  }

  #hasRoom(relayed: Relayed | undefined, node: NodeId, asked: FollowedWindow): boolean {
    return (
      this.#leases < RELAYED_FACTOR * this.#env.config.followedMax ||
      relayed?.leases.has(leaseName(node, asked)) === true
    );
  }

  #lease({ leases }: Relayed, node: NodeId, asked: FollowedWindow): void {
    const { size } = leases;
    leases.set(leaseName(node, asked), { node, id: asked.window?.id, endsAt: this.#env.now + LEASE_MS });
    this.#leases += leases.size - size;
  }

  #begin(wanted: WantedKeys): Relayed {
    const relayed: Relayed = {
      wanted,
      hasAnswered: false,
      bytes: 0,
      request: -this.#env.nextRequest(),
      log: this.#env.random.hex(8),
      records: new Map(),
      position: 0,
      state: { complete: false, waits: true, answered: false, older: false },
      announced: "",
      leases: new Map(),
      waiting: [],
    };
    this.#relayed.set(nameOf(wanted), relayed);
    this.#byRequest.set(relayed.request, relayed);
    this.#follower.start(relayed.request, wanted);
    return relayed;
  }

  #answer(relayed: Relayed): void {
    const { complete, waits, until } = relayed.state;
    if (!complete && waits) return;
    const waiting = relayed.waiting.splice(0);
    const announced = `${complete} ${until} ${relayed.log}`;
    if (relayed.hasAnswered && announced !== relayed.announced)
      for (const { node, id } of relayed.leases.values())
        if (id !== undefined && this.#env.reads(node, "follow-renewed"))
          this.#node.tell(node, { kind: "follow-renewed", request: 0, changes: [], stale: [id], serves: [], upTo: 0 });
    relayed.announced = announced;
    relayed.hasAnswered = true;
    relayed.isRelisting = false;
    for (const { to, epoch, asked } of waiting) this.#node.reply(to, this.#pageFor(relayed, asked), epoch);
  }

  #pageFor(relayed: Relayed, asked: FollowRequest): FollowPage {
    const { log, records, state, wanted } = relayed;
    const { ring, config } = this.#env;
    if (!state.answered || state.limited === true || ring === undefined)
      return { ...emptyPage(asked, "refused"), isFull: state.limited === true };
    if (asked.since !== undefined && asked.since.log !== log) return { ...emptyPage(asked, "restart"), log };
    // Known ranges are compared in key order, with a key as the cursor. Otherwise the cursor is a position.
    const known = asked.since === undefined ? asked.known : undefined;
    const after = asked.since?.position ?? Number(asked.after || 0);
    const content = new PageRecords(wanted, known);
    let last = { cursor: "", position: 0 };
    let next: string | undefined;
    // Only a complete listing supersedes what the client has.
    const omitsDeleted = asked.omitsDeleted === true && asked.since === undefined && state.complete;
    for (const key of known ? (relayed.sorted ??= sortIn(wanted, [...records.keys()])) : records.keys()) {
      const { set, position } = records.get(key)!;
      if (known ? asked.after !== "" && !isBeyond(wanted, key, asked.after) : position <= after) continue;
      if (omitsDeleted && isDeleted(set)) continue;
      const isFull = content.records.length === RECORDS_PER_PAGE_MAX || content.bytes >= config.transferPageBytesMax;
      next = isFull ? last.cursor : content.endBefore(key);
      if (next !== undefined) break;
      content.add(key, set);
      last = { cursor: known ? key : String(position), position };
    }
    const { same } = content;
    const hasMore = next !== undefined;
    // A protocol 3 client checks all partitions, even when it follows a single key.
    const partitions = partitionsOf(ring, { ...wanted, isOneKey: wanted.isOneKey && asked.window !== undefined });
    return {
      ...emptyPage(asked, "page"),
      records: content.records,
      ...(same && { same }),
      next,
      serves: state.complete && !hasMore ? partitions : [],
      until: state.until,
      unreached: state.unreached ?? [],
      log,
      // An initial listing is followed by the changes since its first page. A partial page of changes reports only the
      // position that it reached.
      upTo: hasMore && asked.since !== undefined ? last.position : this.#position,
    };
  }
}

function differsInMarkers(before: DvvSet | undefined, set: DvvSet): boolean {
  const clock = withoutMarkers(set.clock);
  if (before === undefined || clock === set.clock) return false;
  return equal({ ...before, clock: withoutMarkers(before.clock) }, { ...set, clock });
}

function dropWaiting({ waiting }: Relayed, lease: string): void {
  waiting.push(...waiting.splice(0).filter(({ to, asked }) => leaseName(to, asked) !== lease));
}

function dropRecord(relayed: Relayed, key: Key): void {
  const known = relayed.records.get(key);
  if (known !== undefined) relayed.bytes -= heldBytes(known.set);
  relayed.records.delete(key);
}
