/**
 * What all mechanisms of a node share: its identity, the time, the ring, and the destination of effects.
 *
 * The replica is asynchronous. A mechanism passes it an {@link Origin}, and `node.ts` delivers the resulting {@link
 * Completion} to the mechanism that the origin names. The disk's answers likewise go to a {@link DiskOwner}.
 */

import type { Prng } from "../../../base/prng.ts";
import type { Config } from "./config.ts";
import type { DiskOperation, DiskOwner } from "./disk-owner.ts";
import type { Dot, DvvSet } from "../replica/dvvset.ts";
import type { DynamoEffect, Lane, RecordStore, Write } from "./effect.ts";
import type { Note } from "./note.ts";
import type { Durability, Epoch, Key, Millis, NodeId, RequestId, RingDigest, Ticket } from "./identifiers.ts";
import type { Traffic } from "./link-progress.ts";
import type { Message, NoRoom } from "./message.ts";
import type { AddressRange } from "../ring/address.ts";
import type { PreferenceList, Ring } from "../ring/ring.ts";
import type { TimerTable } from "./timers.ts";

/** Identifies the mechanism that called the replica, so that the completion can be routed back to it. */
export type Origin =
  | { readonly kind: "put"; readonly request: RequestId }
  | { readonly kind: "get"; readonly request: RequestId }
  | { readonly kind: "update" }
  /** A peer's `replica-put` or `replica-get`. It expires at `until`, or when the link that carried it is lost. */
  | {
      readonly kind: "peer";
      readonly from: NodeId;
      readonly epoch: Epoch;
      readonly request: RequestId;
      readonly until: Millis;
      /** The digest of the peer's ring when it sent the request. */
      readonly ring: RingDigest;
      /** Set if this node keeps the record as hints for its owners. `left` counts hints that are not durable yet. */
      readonly hints: { left: number } | undefined;
      /** For a read: the digest of the record that the peer already has. */
      readonly has?: number | undefined;
      /** For a `hint-offer`: what the record is compared with. */
      readonly offer?: { readonly salt: string; readonly hash: string };
    }
  | { readonly kind: "handoff"; readonly target: NodeId; readonly key: Key }
  | { readonly kind: "transfer"; readonly request: RequestId }
  /** A peer fetches a record. */
  | { readonly kind: "fetch"; readonly ticket: Ticket; readonly key: Key }
  /** Anti-entropy exchanges a record with a peer. */
  | { readonly kind: "exchange"; readonly session: number; readonly key: Key }
  /** A write that was acknowledged from memory is merged again, because its store failed. */
  | { readonly kind: "buffer" }
  /** A peer's write log reports that this record has changed at the peer. */
  | { readonly kind: "recent"; readonly key: Key }
  /** A peer asked this node to watch a key; see `reap-watch.ts`. */
  | { readonly kind: "reap-watch"; readonly watch: string; readonly key: Key }
  /** A follower requests changes; see `follow-server.ts`. */
  | { readonly kind: "follow"; readonly ticket: Ticket; readonly key: Key }
  /** A fenced peer asks for a clock; see `standings.ts`. */
  | { readonly kind: "sync"; readonly from: NodeId; readonly request: RequestId }
  /** This node is fenced, and revises a record; see `judge.ts`. */
  | { readonly kind: "judge" }
  /** A record is marked for the purge that was asked for in this generation; see `generations.ts`. */
  | { readonly kind: "purge"; readonly asked: number }
  /** A copy that this node has fetched or that its host has given it, or one that a peer has sent unasked. */
  | { readonly kind: "copy"; readonly request: RequestId }
  | { readonly kind: "copy-news"; readonly from: NodeId }
  /** No mechanism waits for the completion. */
  | { readonly kind: "nobody" };

/** Why the replica rejected a write. "moved" means that this node no longer stores the key. */
export type Refusal = "storage" | "too-many-siblings" | "operation-reused" | "too-old" | "hints-full" | "moved";

/** The result that the replica reports to the calling mechanism. */
export type Completion =
  | {
      readonly kind: "read";
      readonly origin: Origin;
      readonly key: Key;
      readonly outcome: "found" | "same" | "missing" | "failed" | "moved";
      readonly set: DvvSet;
    }
  /** The write has its dot and is being stored. `dot` may be undefined if the write had been minted before. */
  | {
      readonly kind: "minted";
      readonly origin: Origin;
      readonly key: Key;
      readonly set: DvvSet;
      readonly dot: Dot | undefined;
    }
  /** Nothing was written. The writer is to send the write again with this dot; see `lent-actors.ts`. */
  | { readonly kind: "lent"; readonly origin: Origin; readonly key: Key; readonly dot: Dot }
  /** The record is stored at this node with the given durability; "buffered" means in memory only. */
  | { readonly kind: "stored"; readonly origin: Origin; readonly key: Key; readonly durability: Durability }
  | {
      readonly kind: "refused";
      readonly origin: Origin;
      readonly key: Key;
      readonly refusal: Refusal;
      readonly siblings: number;
      readonly noRoom?: NoRoom | undefined;
    };

/** Work that no client waits for, named after its mechanism. "pages" and "listings" are reads on behalf of peers. */
export type BackgroundWork =
  | "hints"
  | "transfer"
  | "exchange"
  | "hand-over"
  | "scrub"
  | "pages"
  | "listings"
  | "copies";

export interface Environment {
  readonly self: NodeId;
  readonly config: Config;
  readonly random: Prng;
  readonly timers: TimerTable;
  /** The time of the current event. */
  readonly now: Millis;
  /** The wall-clock time of the current step, if the host has provided it. Unlike `now`, it can jump. */
  readonly wall?: Millis | undefined;
  /** Undefined until the node has contacted the cluster. */
  readonly ring: Ring | undefined;
  /** Whether this node believes that it can reach `node` now, directly or through other members. True for itself. */
  reachable(node: NodeId): boolean;
  /**
   * Whether this node is one of the member's monitors, so that failing to reach the member means that it is absent.
   * Always true in a ring in which all members are linked to each other.
   */
  watches(node: NodeId): boolean;
  /** The ring is too large for links between all members, so messages may pass through others (`overlay.ts`). */
  readonly isRouting?: boolean;
  /** Whether a peer answers pings but not requests. It still gets requests, but nothing waits (`slow-peers.ts`). */
  slow(node: NodeId): boolean;
  /** After this time a replica's reply is overdue: `slowReplyMs`, or longer while most peers are late. */
  overdueMs(): Millis;
  /**
   * When a backlog to or from the peer last moved in one of these lanes, or in any lane if none is named; -Infinity if
   * there was none. A timeout that waits for the peer runs from this time, or from the request if that is later.
   */
  progressAt(node: NodeId, ...lanes: Traffic[]): Millis;
  /**
   * Tells a peer that its request waits for a slow link further on, which it counts as progress in the bulk lane. Call
   * this whenever that link makes progress; at most one message is sent per report interval.
   */
  keepWaiting(requester: NodeId): void;
  /**
   * Whether periodic work with the peer, last done at `lastAt`, should wait although it is due: the link is quiet, and
   * the node has had no beat since (`idle-pace.ts`).
   */
  rests?(node: NodeId, lastAt: Millis): boolean;
  /**
   * Must be called before each piece of background work. `slices` is the cost: 1 for a page, or for a request that
   * makes the peer read a page. If the result is false, the mechanism waits for a call to its `onSlice`, which is
   * guaranteed to come. See `admission.ts`.
   */
  mayWork(work: BackgroundWork, slices?: number): boolean;
  /** Whether this node may change the key's record: it is an owner or quorum member, and is not handing it over. */
  mayStore(key: Key): boolean;
  /** Whether this node serves reads of the key: it is a quorum member with a complete copy, not being handed over. */
  mayAnswer(key: Key): boolean;
  /** The key's preference list; undefined without a ring. */
  listOf(key: Key): PreferenceList | undefined;
  nextRequest(): RequestId;
  nextTicket(): Ticket;
  /** The epoch that messages to the peer must carry now; 0 without a link. */
  epochOf(peer: NodeId): Epoch;
  /**
   * Sends a message to a reachable peer; otherwise drops it and returns false. For a reply, `asked` is the peer's epoch
   * at the time of its request. If the epoch has changed, the reply is dropped, because the peer may have restarted and
   * reused the request id.
   */
  send(to: NodeId, message: Message, lane: Lane, asked?: Epoch): boolean;
  emit(effect: Exclude<DynamoEffect, DiskOperation>): void;
  /** Starts a disk operation, whose result goes to `owner`. To write records or rows, use `store`. */
  askDisk(owner: DiskOwner, operation: DiskOperation): void;
  /** Writes one transaction, after everything that is still in the write buffer. The result goes to `owner`. */
  store(owner: DiskOwner, ticket: Ticket, writes: readonly Write[], durability: "relaxed" | "strict"): void;
  complete(completion: Completion): void;
  note(note: Note): void;
  /** True if nothing consumes the trace events that every write produces, so they may be omitted. */
  readonly isQuiet?: boolean;
}

/** Requests the next page of a range from the disk. Returns the ticket that the result will carry. */
export function scan(
  env: Environment,
  owner: DiskOwner,
  store: RecordStore,
  { after, before }: AddressRange,
  countMax: number,
  bytesMax: number,
): Ticket {
  const ticket = env.nextTicket();
  env.askDisk(owner, { kind: "scan", ticket, store, after, before, countMax, bytesMax });
  return ticket;
}
