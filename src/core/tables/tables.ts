/**
 * The only interface between a node and its tables. The node passes in every event and note, and calls `settle` at the
 * end of each step. Nothing runs until something concerns tables. Pages load this folder as a lazy chunk.
 * Members use the subclass in `../member-tables.ts`.
 */

import { assert } from "../../base/assert.ts";
import type { ValueChecks } from "../extensions/access/value-checks.ts";
import type { Rights } from "../extensions/access/rights.ts";
import { type View, hasDeparted, isKeeper, isServer, memberOf } from "../dynamo/membership/membership.ts";
import { NO_TABLES } from "../protocol/answer.ts";
import type { Note } from "../dynamo/protocol/note.ts";
import { BACKLOG_MS_MAX } from "../dynamo/load/silence.ts";
import type { DiskOwner } from "../dynamo/protocol/disk-owner.ts";
import type { NodeEnvironment } from "../protocol/environment.ts";
import type { Happening } from "../protocol/event.ts";
import type { Millis, NodeId, Ticket } from "../dynamo/protocol/identifiers.ts";
import type { Traffic } from "../dynamo/protocol/link-progress.ts";
import type { TableMessage } from "../dynamo/protocol/message.ts";
import type { DynamoDbEngine } from "./serving/dynamodb-engine.ts";
import type { ArchiveJobs, GroupHost, GroupMember } from "./group-host.ts";
import { parseMessage } from "./group-message.ts";
import type { Group } from "./group.ts";
import type { GuestRequests, GuestSender } from "./guests/guest-requests.ts";
import type { MemberParts } from "./member-parts.ts";
import { Groups } from "./partitions/groups.ts";
import type { SavedTables } from "./raft/replica.ts";
import { REQUEST_LANES } from "./raft/slow-links.ts";
import type { TableScrub } from "./table-scrub.ts";

export type { SavedTables } from "./raft/replica.ts";

export interface TablesNode {
  readonly isLight: boolean;
  readonly checks?: ValueChecks | undefined;
  /** The incarnation number of this start, according to the node's own disk. */
  readonly incarnation: number;
  wall(): Millis;
  /** Whether the node has flushed its start, and with it everything that earlier starts had stored. */
  isStarted(): boolean;
  /** Absent on a light client, which begins no era. */
  readonly isOutdated?: () => boolean;
}

interface MemberCode extends MemberParts {
  readonly GuestRequests: typeof GuestRequests;
  readonly TableScrub: typeof TableScrub;
}

export class Tables implements DiskOwner {
  /** Created when something first concerns tables. */
  hosted: Groups | undefined;
  /** Counts the link and membership changes that have been passed to the group. */
  peerChanges = 0;
  /** The host sets this once `wantsDynamoDb` is true. Requests that need it wait until then. */
  dynamoDb: DynamoDbEngine | undefined;
  wantsDynamoDb = false;
  /** A server sets this before the first step. */
  archive: ArchiveJobs | undefined;
  readonly #env: NodeEnvironment;
  readonly #node: TablesNode;
  /** Undefined on a light client. */
  readonly #member: MemberCode | undefined;
  readonly #scrub: TableScrub | undefined;
  /** The state read from disk, held until the node has started. */
  #saved: SavedTables | undefined;
  /** Peers that have come or gone in this step. An undefined element stands for a membership change. */
  readonly #changes = new Set<NodeId | undefined>();
  /** Created at the first table message from a guest. */
  #guests: GuestRequests | undefined;
  readonly #links = {
    progressAt: (peer: NodeId, lanes: readonly Traffic[]) => this.#env.progressAt(peer, ...lanes),
    movedAt: -Infinity,
    toldAt: -Infinity,
    keepWaiting: (peer: NodeId): void => {
      if (peer === this.#env.self) this.#links.toldAt = this.#env.now;
      else this.#env.keepWaiting(peer);
    },
  };
  /** Whether a slow link to a member has made progress in this step. */
  #hasMoved = false;
  #isDiskFull = false;
  #isTouched = false;
  #wakeAt: Millis = Infinity;
  #members: { readonly view: View | undefined; readonly list: readonly GroupMember[] } = { view: undefined, list: [] };

  constructor(env: NodeEnvironment, node: TablesNode, saved: SavedTables, member?: MemberCode) {
    assert(node.isLight || member !== undefined, "a member must use MemberTables");
    this.#env = env;
    this.#node = node;
    this.#member = member;
    this.#scrub = member && new member.TableScrub(env, saved);
    this.#saved = saved.size > 0 ? saved : undefined;
  }

  /** Group 0, which holds every table that is not partitioned. */
  get group(): Group | undefined {
    return this.hosted?.main;
  }

  get groups(): ReadonlyMap<number, Group> {
    return this.hosted?.all ?? new Map();
  }

  get memory(): unknown {
    return this.#guests === undefined ? this.group?.memory : [this.group?.memory, this.#guests.memory];
  }

  /** Whether this node knows that its cluster has tables. Undefined if its stored state is unread or corrupt. */
  get isKnown(): boolean | undefined {
    const replica = this.group?.replica;
    if (replica !== undefined && replica.era !== "") return true;
    return this.#saved !== undefined || replica?.isDoubtful === true ? undefined : false;
  }

  /** Whether this node must not depart yet. */
  isNeeded(): boolean {
    return this.#saved !== undefined || (this.group !== undefined && this.#touch().isNeeded());
  }

  /** See `EachGroup`. */
  eachGroup(act: (group: Group) => void): boolean {
    if (this.hosted !== undefined) this.#touch().each(act);
    return this.#saved === undefined;
  }

  onEvent(event: Happening): void {
    // All parts share one disk, so any failed write can show that it is full.
    if (event.kind === "storage-failed") this.#isDiskFull = event.noRoom === "disk-full";
    if (event.kind === "client-table") {
      const { request, ask, timeoutMs = this.#env.config.requestTimeoutMs } = event;
      const limitMs = Math.min(event.limitMs ?? event.timeoutMs ?? Infinity, BACKLOG_MS_MAX);
      if (!this.#node.isStarted()) this.#env.emit({ kind: "answer", request, what: NO_TABLES });
      else if (ask.kind === "resign") this.#touch().resign(request, timeoutMs);
      else this.#touch().main.onClient(request, ask, timeoutMs, limitMs);
    } else if (this.hosted === undefined) return;
    else if (event.kind === "link-progress") this.#onProgress(event.peer, false);
    else if (event.kind === "message-received" && event.message.kind === "still-working")
      this.#onProgress(event.from, true);
    else if (event.kind === "client-abandoned") this.#touch().main.onAbandoned(event.request);
    else if (event.kind === "closing") this.#touch().each((group) => group.onClosing());
  }

  onStored(ticket: Ticket): void {
    this.#onDiskAnswered(ticket, true);
  }

  onFailed(ticket: Ticket): void {
    this.#onDiskAnswered(ticket, false);
  }

  #onDiskAnswered(ticket: Ticket, isStored: boolean): void {
    this.#scrub?.onEnded(ticket, isStored);
    if (this.hosted?.onStored(ticket, isStored) === true) this.#isTouched = true;
  }

  onTableLoaded(ticket: Ticket, texts: readonly (string | undefined)[]): void {
    const wrong = this.#scrub?.onLoaded(ticket, texts) ?? [];
    if (wrong.length > 0) this.#touch().repair(wrong);
  }

  #onProgress(peer: NodeId, isTold: boolean): void {
    // No request waits for a light client or a guest.
    if (!this.#membersNow().some(({ node }) => node === peer)) return;
    this.#links.movedAt = Math.max(this.#links.movedAt, this.#links.progressAt(peer, REQUEST_LANES));
    if (isTold) this.#links.toldAt = this.#env.now;
    this.#hasMoved = true;
  }

  /** A message that does not parse is ignored. */
  onMessage(from: NodeId, { text }: TableMessage): void {
    const message = parseMessage(text);
    if (message !== undefined) this.#touch().onMessage(from, message);
  }

  onGuestMessage(from: NodeId, message: TableMessage, sender: GuestSender): void {
    this.#guestRequests().onMessage(from, message, sender);
  }

  /** Answers a guest's request as "overloaded". */
  onGuestOverLimit(from: NodeId, message: TableMessage): void {
    this.#guestRequests().onOverLimit(from, message);
  }

  /** Whether the message is the reply to a request of this guest, and its current rights still cover that request. */
  mayTellGuest(to: NodeId, message: TableMessage, rights: Rights): boolean {
    return this.#guests?.mayTell(to, message, rights) === true;
  }

  /** Notes arrive in the middle of other work, so they are only collected here and processed later. */
  onNote(note: Note): void {
    if (this.group === undefined) return;
    if (note.what === "peer-up" || note.what === "peer-suspect" || note.what === "peer-down")
      this.#changes.add(note.peer);
    else if (note.what === "member-live" || note.what === "member-absent") this.#changes.add(note.peer);
    else if (note.what === "view") this.#changes.add(undefined);
  }

  settle(): void {
    const { now, timers } = this.#env;
    if (this.hosted !== undefined) this.#scrub?.advance(this);
    // A split's copy travels in the background, but requests wait for it.
    if (this.#hasMoved || this.#isTouched)
      for (const { copiedAt } of this.groups.values())
        if (copiedAt === now) [this.#links.movedAt, this.#hasMoved] = [now, true];
    if (this.#hasMoved) this.#touch().each((group) => group.onProgress());
    this.#hasMoved = false;
    const queue = this.#guests?.queue;
    queue?.advance(now);
    const isStarting = this.#saved !== undefined && this.#node.isStarted();
    const isQueueDue = (queue?.wakeAt ?? Infinity) < this.#wakeAt;
    if (!this.#isTouched && !isStarting && !isQueueDue && this.#changes.size === 0 && now < this.#wakeAt) return;
    const groups = this.#touch();
    groups.settle();
    while (queue !== undefined && queue.wakeAt <= now) {
      queue.advance(now);
      groups.settle();
    }
    this.#isTouched = false;
    const wakeAt = Math.min(groups.wakeAt, queue?.wakeAt ?? Infinity);
    if (wakeAt === Infinity) timers.clear("tables");
    else if (wakeAt !== this.#wakeAt || !timers.has("tables")) timers.set("tables", wakeAt);
    this.#wakeAt = wakeAt;
  }

  /** Returns the groups, after creating them if necessary and passing them all pending link and membership changes. */
  #touch(): Groups {
    this.#isTouched = true;
    if (this.group === undefined) this.#changes.add(undefined);
    const groups = (this.hosted ??= new Groups(this.#host(), this.#member, this.#saved));
    this.#saved = undefined;
    for (const peer of this.#changes)
      groups.each((group) => (peer === undefined ? group.onMembers() : group.onPeer(peer)));
    this.peerChanges += this.#changes.size;
    this.#changes.clear();
    return groups;
  }

  #guestRequests(): GuestRequests {
    return (this.#guests ??= new this.#member!.GuestRequests({
      guestsMax: this.#env.config.lightPeersMax,
      checks: this.#node.checks,
      now: () => this.#env.now,
      send: (to, message) => this.#env.send(to, message, "foreground"),
      denied: (peer) => this.#env.note({ what: "guest-denied", peer, message: "table-message" }),
      group: () => (this.isKnown === true ? this.#touch().main : undefined),
      expectsTables: () =>
        this.isKnown !== false || this.#membersNow().some(({ acquaintance }) => acquaintance === "knows-tables"),
    }));
  }

  #membersNow(): readonly GroupMember[] {
    const view = this.#env.ring?.view;
    if (view === this.#members.view) return this.#members.list;
    // Dormant members count as leaving: they are not made voters, but their existing votes and what they know about
    // tables still matter.
    const list = (view?.members ?? [])
      .filter((member) => !hasDeparted(member))
      .map((member) => ({
        node: member.node,
        zone: member.zone,
        isServer: isServer(member),
        isKeeper: isKeeper(member),
        acquaintance: member.acquaintance,
        isHidden: member.hidden,
        isLeaving: member.departure !== undefined,
      }));
    this.#members = { view, list };
    return list;
  }

  #host(): GroupHost {
    const env = this.#env;
    const node = this.#node;
    const entryOf = (id: NodeId) => env.ring && memberOf(env.ring.view, id);
    const isOver = (id: NodeId): boolean => [entryOf(id)].some((member) => member !== undefined && hasDeparted(member));
    return {
      self: env.self,
      get now() {
        return env.now;
      },
      get wall() {
        return Math.floor(node.wall());
      },
      leaseMs: env.config.tableLeaseMs,
      operationsMax: env.config.tableOperationsMax,
      tableVotes: env.config.tableVotes,
      keepsSince: env.config.keepsSince,
      bytesMax: env.config.tableBytesMax,
      isLight: node.isLight,
      isSpare: env.config.isSpare,
      isLogOnly: env.config.tableLogOnly,
      logReplicaBytesMax: env.config.logReplicaBytesMax,
      logReplicaAboveBytes: env.config.logReplicaAboveBytes,
      isDiskFull: () => this.#isDiskFull,
      isOutdated: () => node.isOutdated?.() === true,
      incarnation: node.incarnation,
      incarnationOf: (id) => (isOver(id) ? 0 : (entryOf(id)?.incarnation ?? 0)),
      members: () => this.#membersNow(),
      hasDeparted: isOver,
      reachable: (id) => id === env.self || env.reachable(id),
      checks: node.checks,
      dynamoDb: () => {
        this.wantsDynamoDb = this.dynamoDb === undefined;
        return this.dynamoDb;
      },
      archive: this.archive,
      links: this.#links,
      random: (below) => env.random.below(below),
      nextRequest: () => env.nextRequest(),
      send(to, message) {
        const lane = message.type === "copy" ? "background" : "foreground";
        env.send(to, { kind: "table-message", topic: message.type, text: JSON.stringify(message) }, lane);
      },
      store: (writes, isStrict) => {
        const ticket = env.nextTicket();
        this.#scrub?.onStoring(ticket, writes);
        const rows = writes.map(([key, text]) => ({ store: "table", key, text }) as const);
        env.store(this, ticket, rows, isStrict ? "strict" : "relaxed");
        return ticket;
      },
      answer: (request, result) => env.emit({ kind: "answer", request, what: { kind: "table-result", result } }),
      note: (change, era, term, group) => env.note({ what: "table", change, era, term, ...(group !== 0 && { group }) }),
    };
  }
}
