/**
 * The server side of following keys. Sends this node's records in a window of keys, then each change as soon as it is
 * stored. A follower renews its leases periodically, which also reveals any changes that were lost in transit.
 *
 * Each lease remembers its own changes. The log of recent writes is searched only for a follower whose lease has
 * expired. This node's own follower cannot lose a message, so its leases never expire.
 *
 * Limits: PAGES_MAX concurrent pages, plus `followedMax` for single keys; LEASES_FACTOR × `followedMax` leases.
 */

import type { HintIndex } from "../../dynamo/handoff/hint-index.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Epoch, Key, Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type {
  FollowEnd,
  FollowNews,
  FollowPage,
  FollowRenew,
  FollowRenewed,
  FollowRequest,
  FollowVersion,
} from "../../dynamo/protocol/message.ts";
import { type Digest, recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { LogPosition, WriteLog } from "../../dynamo/repair/write-log.ts";
import { type DvvSet, equal } from "../../dynamo/replica/dvvset.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import type { PreferenceList } from "../../dynamo/ring/ring.ts";
import { emptyPage } from "../../dynamo/protocol/empty-page.ts";
import { partitionsOf, valueSender } from "./follow-sources.ts";
import { RENEWED_MAX, contains } from "./followed.ts";
import type { PageRecords } from "./known-ranges.ts";
import { type Lease, Leases, windowOf } from "./leases.ts";
import type { PageOrder, PageRead } from "./page-order.ts";
import type { NewPageReader, PageReader } from "./page-reader.ts";
import { type Change, RecentChanges, UNCERTAIN_DIGEST } from "./recent-changes.ts";
import { WindowIndex } from "./window-index.ts";

const PAGES_MAX = 256;
const LEASES_FACTOR = 16;
/**
 * A follower fetches an announced version unless its value arrives at once, which a larger one does not on a slow line.
 * If its sender fails, the next renewal finds such a record.
 */
const ANNOUNCED_BYTES_MAX = 16_384;

export interface FollowReplies {
  /** The requester may be this node. */
  reply(to: NodeId, reply: FollowPage | FollowRenewed, epoch: Epoch): void;
  tell(to: NodeId, news: FollowNews | FollowVersion | FollowRenewed): void;
}

export interface FollowServerActions extends FollowReplies {
  answersFor(partition: Partition): boolean;
  /** Whether this node's records in the partition are only copies, and the follower keeps such copies itself. */
  sharesCopies?(partition: Partition, follower: NodeId): boolean;
  /** Sends a version whose value another holder sends, perhaps a little later; see `announcements.ts`. */
  announce(to: NodeId, version: FollowVersion, leases: readonly Lease[]): void;
  /** Whether a put of the key that this node began by `begunBy` is still on its way to the node's replica. */
  isSending(key: Key, to: NodeId, begunBy: Millis): boolean;
}

type OwnRequest = FollowRequest | FollowRenew | FollowEnd;

interface Order extends PageOrder {
  readonly to: NodeId;
  readonly epoch: Epoch;
  /** The head of the log when the page was requested. */
  readonly head: LogPosition;
}

export class FollowServer {
  readonly #env: Environment;
  readonly #log: WriteLog;
  readonly #hints: HintIndex;
  readonly #node: FollowServerActions;
  readonly reader: PageReader<Order>;
  /** The position of the latest change that this node's own follower may not have been told of. */
  withheldAt: LogPosition = 0;
  #lastLarge: { readonly key: Key; readonly set: DvvSet; readonly at: Millis } | undefined;
  readonly #leases: Leases;
  readonly #ownLeases: Leases;
  /** Undefined once the node has listed its hints. */
  #early: OwnRequest[] | undefined = [];

  constructor(
    env: Environment,
    log: WriteLog,
    newReader: NewPageReader,
    hints: HintIndex,
    actions: FollowServerActions,
  ) {
    this.#env = env;
    this.#log = log;
    this.reader = newReader<Order>((order, page) => this.#onRead(order, page));
    this.#hints = hints;
    this.#node = actions;
    this.#leases = new Leases(LEASES_FACTOR * env.config.followedMax);
    this.#ownLeases = new Leases(LEASES_FACTOR * env.config.followedMax, Infinity);
  }

  get size(): number {
    return this.reader.pages.size;
  }

  get memory(): unknown {
    return { pages: this.reader.pages, leases: [this.#leases.memory, this.#ownLeases.memory], early: this.#early };
  }

  /**
   * Takes a request of this node's own follower. Unlike a peer's, it can come before the node has listed its hints. A
   * key that was loaded then would be cached without them, and its next hint would overwrite the stored one.
   */
  onOwn(request: OwnRequest): void {
    if (this.#early !== undefined) {
      // The follower repeats a request that is dropped here.
      if (this.#early.push(request) > this.#env.config.followedMax) this.#early.shift();
    } else if (request.kind === "follow-end") this.onEnd(this.#env.self, request.id);
    else this.onMessage(this.#env.self, request);
  }

  onHintsListed(): void {
    const early = this.#early ?? [];
    this.#early = undefined;
    for (const request of early) this.onOwn(request);
  }

  onEnd(from: NodeId, id: number): void {
    this.#leasesOf(from).release(from, id);
  }

  onMessage(from: NodeId, message: FollowRequest | FollowRenew): void {
    if (message.kind === "follow-request") this.#onRequest(from, message);
    else this.#onRenew(from, message);
  }

  #onRequest(from: NodeId, asked: FollowRequest): void {
    const { ring, config, now } = this.#env;
    const epoch = this.#env.epochOf(from);
    const isBusy = asked.isOneKey ? this.size >= PAGES_MAX + config.followedMax : this.reader.lists >= PAGES_MAX;
    if (ring === undefined || isBusy) return this.#node.reply(from, emptyPage(asked, "refused"), epoch);
    const [{ head, id: log }, { since }] = [this.#log, asked];
    const order = { to: from, epoch, asked, window: windowOf(asked), head, isOwn: from === this.#env.self };
    if (asked.keys !== undefined) return this.reader.start({ ...order, changes: asked.keys.map((key) => ({ key })) });
    const lease = this.#leasesOf(from).renew(from, asked, now, head);
    if (lease === undefined) return this.#node.reply(from, { ...emptyPage(asked, "refused"), isFull: true }, epoch);
    if (since?.log === log) this.#recall([{ lease, position: since.position }]);
    const changes = since?.log === log ? this.#changesOf(lease, since.position, Infinity) : undefined;
    if (since !== undefined && changes === undefined)
      return this.#node.reply(from, { ...emptyPage(asked, "restart"), log }, epoch);
    const skips = (key: Key) => this.#sharesCopy(key, from) && this.#hints.targetsOf(key).size === 0;
    // The follower asks only a key's holders about it, so any other member must send its tombstone.
    const isAsked = ({ counted }: PreferenceList) => order.isOwn || counted.includes(this.#env.self);
    const omission = asked.omitsDeleted === true &&
      since === undefined && {
        omits: (key: Key) => isAsked(this.#env.listOf(key)!),
        omitsDeletedIn: ring.view.claims.map(
          (_, partition) =>
            isAsked(ring.preferenceList(partition)) || this.#node.sharesCopies?.(partition, from) === true,
        ),
      };
    this.reader.start({ ...order, changes, skips, ...omission });
  }

  #sharesCopy(key: Key, follower: NodeId): boolean {
    const { ring, self } = this.#env;
    return (
      follower !== self && ring !== undefined && this.#node.sharesCopies?.(ring.partitionOf(key), follower) === true
    );
  }

  /** Renews leases and reports the digests of the changes since their positions. Reads no records. */
  #onRenew(from: NodeId, { request, leases, values }: FollowRenew): void {
    const { ring, now } = this.#env;
    if (ring === undefined) return;
    const [{ head, id: log }, wanted] = [this.#log, new Set(values)];
    const renewed = leases.flatMap((asked) => {
      const lease = asked.log === log ? this.#leasesOf(from).renew(from, asked, now, head, wanted) : undefined;
      return lease === undefined ? [] : { lease, id: asked.window.id, position: asked.position };
    });
    this.#recall(renewed);
    const found = new Map<Key, Change>();
    const stale = new Set(leases.map(({ window }) => window.id));
    for (const { lease, id, position } of renewed) {
      const own = this.#changesOf(lease, position, RENEWED_MAX + 1);
      if (own === undefined) continue;
      for (const change of own) found.set(change.key, change);
      stale.delete(id);
    }
    // After an import, the follower usually has all these records, so listing them in parts spares it their values.
    const sorted = found.size > RENEWED_MAX ? [...found.values()].sort((a, b) => a.position - b.position) : undefined;
    const end = sorted?.[RENEWED_MAX]!.position ?? Infinity;
    const changes = [...found.values()].filter(({ position }) => position < end);
    // Changes at one position cannot be split across replies.
    if (sorted && changes.length < RENEWED_MAX) for (const { id } of renewed) stale.add(id);
    const reply: FollowRenewed = {
      kind: "follow-renewed",
      request,
      changes: changes.map(({ key, digest }) => ({ key, digest })),
      stale: [...stale],
      serves: [...ring.view.claims.keys()].filter((partition) => this.#node.answersFor(partition)),
      upTo: Math.min(head, end - 1),
    };
    this.#node.reply(from, reply, this.#env.epochOf(from));
  }

  #leasesOf(node: NodeId): Leases {
    return node === this.#env.self ? this.#ownLeases : this.#leases;
  }

  #changesOf(lease: Lease, position: LogPosition, countMax: number): Change[] | undefined {
    if (position > this.#log.head) return undefined;
    lease.changes.dropUpTo(position);
    return lease.changes.since(position, countMax, (key) => contains(lease, key));
  }

  /** Gives leases that began after their followers' positions the earlier changes, in one pass over the log. */
  #recall(followers: readonly { readonly lease: Lease; readonly position: LogPosition }[]): void {
    const late = followers.filter(({ lease, position }) => position < lease.changes.floor);
    if (late.length === 0) return;
    const ring = this.#env.ring!;
    const since = Math.min(...late.map(({ position }) => position));
    const list = late.find(({ lease }) => !lease.isOneKey);
    const partitions = (list ? [list] : late).flatMap(({ lease }) => partitionsOf(ring, lease));
    const covered = new Set(partitions.filter((partition) => this.#log.covers(partition, since)));
    const recalled = late.filter(({ lease: { isOneKey, prefix } }) =>
      isOneKey ? covered.has(ring.partitionOf(prefix as Key)) : covered.size === partitions.length,
    );
    if (recalled.length === 0) return;
    const windows = new WindowIndex<Lease>();
    for (const { lease } of recalled) {
      lease.changes = new RecentChanges(since);
      windows.add(lease);
    }
    const positions = new Map([...covered].map((partition) => [partition, since]));
    for (const change of this.#log.since(positions, Infinity, Infinity).changes)
      for (const lease of windows.containing(change.key)) lease.changes.add(change);
  }

  #leasesOn(key: Key): Lease[] {
    return this.#ownLeases.on(key, this.#env.now).concat(this.#leases.on(key, this.#env.now));
  }

  #remember(leases: readonly Lease[], key: Key, digest: Digest): void {
    const change = { key, digest, position: this.#log.head };
    for (const { node, changes } of leases) {
      changes.add(change);
      if (node === this.#env.self) this.withheldAt = change.position;
    }
  }

  onStoreFailed(key: Key): void {
    this.#remember(this.#leasesOn(key), key, UNCERTAIN_DIGEST);
  }

  /** Notifies followers that a record or hint was stored. An unreachable follower catches up at its next renewal. */
  onStored(key: Key, set: DvvSet, isRecord: boolean, digest?: Digest): void {
    const leases = this.#leasesOn(key).filter(({ node }) => !isRecord || !this.#sharesCopy(key, node));
    if (leases.length === 0) return;
    const partition = this.#env.ring?.partitionOf(key) ?? 0;
    // Until a follower has chosen its senders, all holders send values. A node that is still copying is no holder.
    const isHolder = this.#node.answersFor(partition);
    // Nor is a fenced node, which withholds its updates even from its own follower.
    const uncertain = isHolder ? leases.filter(({ node }) => node !== this.#env.self) : leases;
    if (isRecord && uncertain.length > 0) this.#remember(uncertain, key, digest ?? recordDigest(key, set));
    const isLarge = recordBytes(set) > ANNOUNCED_BYTES_MAX;
    if (isLarge && this.#isRepeat(key, set)) return;
    // Hints are not in the log, so a follower could not fetch their values later. Always send the value.
    const isHint = this.#hints.targetsOf(key).size > 0;
    // A large value is sent only by the holder that the follower will probably choose. If none does, it is fetched.
    const sendsFirst = (node: NodeId) => isHolder && (!isLarge || this.#isLikelySender(key, node));
    const wantsValue = ({ node, values }: Lease) => isHint || (values?.has(partition) ?? sendsFirst(node));
    const byNode = new Map<NodeId, Lease[]>();
    for (const lease of leases) byNode.set(lease.node, [...(byNode.get(lease.node) ?? []), lease]);
    for (const [node, own] of byNode)
      if (node === this.#env.self || own.some(wantsValue)) this.#node.tell(node, { kind: "follow-news", key, set });
      else if (!isLarge) this.#node.announce(node, { kind: "follow-version", key, clock: set.clock }, own);
  }

  #isLikelySender(key: Key, follower: NodeId): boolean {
    const counted = this.#env.listOf(key)?.counted ?? [];
    return valueSender(counted, follower, (node) => this.#env.reachable(node)) === this.#env.self;
  }

  /** A former owner stores one put as a hint for each owner, all at once. */
  #isRepeat(key: Key, set: DvvSet): boolean {
    const last = this.#lastLarge;
    this.#lastLarge = { key, set, at: this.#env.now };
    return last?.key === key && last.at === this.#env.now && equal(last.set, set);
  }

  /**
   * Whether a first page would queue a large record behind its own put. The follower asks again, and by then knows the
   * record. Puts that began after the lease do not count, or a steady writer would never send the page.
   */
  #repeatsPut(to: NodeId, asked: FollowRequest, { records }: PageRecords): boolean {
    if (asked.since !== undefined || asked.after !== "") return false;
    const begunAt = this.#leasesOf(to).begunAt(to, asked);
    return records.some(
      ({ key, set }) => recordBytes(set) > ANNOUNCED_BYTES_MAX && this.#node.isSending(key, to, begunAt),
    );
  }

  #onRead({ to, epoch, asked, head }: Order, read: PageRead): void {
    const { outcome, content, next, upTo = head, omittedUntil } = read;
    const { ring } = this.#env;
    const isRefused = outcome === "failed" || this.#repeatsPut(to, asked, content);
    const page = { ...emptyPage(asked, isRefused ? "refused" : "page"), log: this.#log.id };
    if (isRefused || ring === undefined) return this.#node.reply(to, page, epoch);
    const partitions = partitionsOf(ring, windowOf(asked));
    const serves = partitions.filter((partition) => this.#node.answersFor(partition));
    const { records, same } = content;
    const omitted = omittedUntil !== undefined && { omittedUntil };
    this.#node.reply(to, { ...page, records, ...(same && { same }), ...omitted, next, serves, upTo }, epoch);
  }
}
