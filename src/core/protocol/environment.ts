/**
 * What all mechanisms of a node share: its identity, the time, the ring, and where effects go.
 *
 * The replica works asynchronously: a mechanism passes it an {@link Origin}, and `node.ts` carries the {@link
 * Completion} back to the mechanism that this origin names.
 */

import type { Prng } from "../../base/prng.ts";
import type { Config } from "./config.ts";
import type { Dot, DvvSet } from "../replica/dvvset.ts";
import type { Effect, Lane, Note, RecordStore, Write } from "./effect.ts";
import type { Durability, Epoch, Key, Millis, NodeId, RequestId, RingDigest, Ticket } from "./identifiers.ts";
import type { Message } from "./message.ts";
import type { AddressRange } from "../ring/address.ts";
import type { PreferenceList, Ring } from "../ring/ring.ts";
import type { TimerTable } from "./timers.ts";

/** Which mechanism asked the replica for something, so that the completion finds its way back. */
export type Origin =
  | { readonly kind: "put"; readonly request: RequestId }
  | { readonly kind: "get"; readonly request: RequestId }
  /** A `replica-put` or `replica-get` of a peer. It expires at `until`, or when the link it came over is lost. */
  | {
      readonly kind: "peer";
      readonly from: NodeId;
      readonly epoch: Epoch;
      readonly request: RequestId;
      readonly until: Millis;
      /** Of the ring that the peer saw when it asked. */
      readonly ring: RingDigest;
      /** Set if this node keeps the record as hints for its owners: how many hints are not durable yet. */
      readonly hints: { left: number } | undefined;
      /** The digest of the record that a reading peer has. */
      readonly has?: number | undefined;
    }
  | { readonly kind: "handoff"; readonly target: NodeId; readonly key: Key }
  | { readonly kind: "transfer"; readonly request: RequestId }
  /** A peer fetches a record. */
  | { readonly kind: "fetch"; readonly ticket: Ticket; readonly key: Key }
  /** Anti-entropy exchanges a record with a peer. */
  | { readonly kind: "exchange"; readonly session: number; readonly key: Key }
  /** A write that was acknowledged from memory is merged again, because its store failed. */
  | { readonly kind: "buffer" }
  /** A peer's log says that this record has changed there. */
  | { readonly kind: "recent"; readonly key: Key }
  /** A peer asked this node to watch a key; see `reap-watch.ts`. */
  | { readonly kind: "reap-watch"; readonly watch: string; readonly key: Key }
  /** A follower asks what has changed; see `follow-server.ts`. */
  | { readonly kind: "follow"; readonly ticket: Ticket; readonly key: Key }
  /** Nobody waits for it. */
  | { readonly kind: "nobody" };

/** "moved": this node no longer stores the key. */
export type Refusal = "storage" | "too-many-siblings" | "operation-reused" | "hints-full" | "moved";

/** What the replica reports to the mechanism that asked. */
export type Completion =
  | {
      readonly kind: "read";
      readonly origin: Origin;
      readonly key: Key;
      readonly outcome: "found" | "same" | "missing" | "failed" | "moved";
      readonly set: DvvSet;
    }
  /** The dot is minted, and the write is on its way to the disk. `dot` is undefined if it had been minted before. */
  | {
      readonly kind: "minted";
      readonly origin: Origin;
      readonly key: Key;
      readonly set: DvvSet;
      readonly dot: Dot | undefined;
    }
  /** The record is stored here as durably as it says; "buffered" means in memory only. */
  | { readonly kind: "stored"; readonly origin: Origin; readonly key: Key; readonly durability: Durability }
  | {
      readonly kind: "refused";
      readonly origin: Origin;
      readonly key: Key;
      readonly refusal: Refusal;
      readonly siblings: number;
    };

/** Work that no client waits for, named after its mechanism. "pages" and "listings" are reads for peers' work. */
export type BackgroundWork = "hints" | "transfer" | "exchange" | "hand-over" | "scrub" | "pages" | "listings";

export interface Environment {
  readonly self: NodeId;
  readonly config: Config;
  readonly random: Prng;
  readonly timers: TimerTable;
  /** The time of the present event. */
  readonly now: Millis;
  /** Undefined until the node has met the cluster. */
  readonly ring: Ring | undefined;
  /** Whether this node believes that it can reach the peer now, by a link or through others. True for itself. */
  reachable(node: NodeId): boolean;
  /**
   * Whether this node is one of those that judge the member, so that not reaching it means that it is absent. Always
   * true in a ring in which all members are linked to each other.
   */
  watches(node: NodeId): boolean;
  /** The ring is too large for links between all members, so messages may pass through others (`overlay.ts`). */
  readonly isRouting?: boolean;
  /** Whether a peer answers pings but not requests. It is still asked, but nothing waits for it (`slow-peers.ts`). */
  slow(node: NodeId): boolean;
  /** After this time a replica's reply is overdue: `slowReplyMs`, or longer while most peers are late. */
  overdueMs(): Millis;
  /** Whether the peer reads such messages, by its greeting or, without a link, by gossip. Check it before you ask. */
  reads(node: NodeId, kind: Message["kind"]): boolean;
  /** The newest protocol version that all members read and this node may write; see `protocol-versions.ts`. */
  readonly protocol: number;
  /**
   * Must be asked before each piece of background work. `slices` is its cost: 1 is a page, or a question that
   * the peer answers by reading a page. If the answer is no, the mechanism waits until its `onSlice` is called,
   * which always happens. See `admission.ts`.
   */
  mayWork(work: BackgroundWork, slices?: number): boolean;
  /** Whether records of the key may change here: this node owns it or counts for it, and is not handing it over. */
  mayStore(key: Key): boolean;
  /** Whether this node answers reads of the key: it counts, its copy is complete, and it is not handing it over. */
  mayAnswer(key: Key): boolean;
  /** The key's preference list; undefined without a ring. */
  listOf(key: Key): PreferenceList | undefined;
  nextRequest(): RequestId;
  nextTicket(): Ticket;
  /** The epoch that messages to the peer must carry now; 0 without a link. */
  epochOf(peer: NodeId): Epoch;
  /**
   * Sends to a peer that is reachable; otherwise drops the message and returns false. For an
   * answer, `asked` is the peer's epoch when it asked: a peer with another epoch may have restarted and reuse
   * request ids, so it gets no answer.
   */
  send(to: NodeId, message: Message, lane: Lane, asked?: Epoch): boolean;
  emit(effect: Effect): void;
  store(ticket: Ticket, writes: readonly Write[], durability: "relaxed" | "strict"): void;
  complete(completion: Completion): void;
  note(note: Note): void;
  /** Nobody listens to the notes that each write makes, so they may be left out. */
  readonly isQuiet?: boolean;
}

/** Asks the disk for the next page of a range. Returns the ticket of the answer. */
export function scan(
  env: Environment,
  store: RecordStore,
  { after, before }: AddressRange,
  countMax: number,
  bytesMax: number,
): Ticket {
  const ticket = env.nextTicket();
  env.emit({ kind: "scan", ticket, store, after, before, countMax, bytesMax });
  return ticket;
}
