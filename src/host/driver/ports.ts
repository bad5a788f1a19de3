/**
 * What a driver needs from its host: links to peers, a disk and a clock. Each method states its guarantees;
 * `transport-contract.ts` and `storage-contract.ts` test every adapter for them.
 */

import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { LinkProgress } from "../../core/dynamo/protocol/link-progress.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";

export type StoreName = "records" | "hints" | "meta" | "leaves" | "history";

export interface StorageWrite {
  readonly store: StoreName;
  /** 1 to 2,048 UTF-16 units. */
  readonly key: string;
  /** null removes the key. It is no error if the key does not exist. */
  readonly value: Uint8Array | null;
  /** The writer knows that the key does not exist yet. A storage may use this to save work. */
  readonly isNew?: boolean;
}

export interface StorageRead {
  readonly store: StoreName;
  readonly key: string;
}

export interface ScanRange {
  readonly after: string;
  readonly before: string;
  readonly countMax: number;
  readonly bytesMax: number;
}
export interface ScanPage {
  readonly entries: readonly (readonly [string, Uint8Array])[];
  /** No entries are left. */
  readonly done: boolean;
}

/**
 * relaxed: survives a crash of the tab or the browser. strict: flushed to the disk, so it also survives a crash of
 * the machine.
 */
export type Durability = "relaxed" | "strict";

/** Ordered byte storage of one node. Keys sort by UTF-16 code units. */
export interface Storage {
  /**
   * True if the storage copies the values that it keeps, so they may be views into a shared buffer. Otherwise each
   * value is passed in its own buffer.
   */
  readonly takesViews?: boolean | undefined;
  /**
   * Must resolve before any other call. Rejects with a `StorageError` that says what to do. Never waits indefinitely
   * for another tab. A storage with background work calls `slicesPerSecond` to learn how much of that work the node
   * currently allows.
   */
  open(slicesPerSecond?: () => number): Promise<void>;
  /**
   * Returns one value for each read, in order; undefined if the key does not exist. A read sees all commits that
   * had resolved before it was called.
   */
  read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]>;
  /**
   * Applies all writes in order, or none. Resolves only when they have the requested durability: in IndexedDB, after
   * the transaction's `complete` event, not after a request's `success`. Commits take effect in call order. After a
   * rejection with a `StorageError`, it is unknown whether the writes were applied. A strict commit also flushes all
   * earlier commits, even if it has no writes.
   */
  commit(writes: readonly StorageWrite[], durability: Durability): Promise<void>;
  /**
   * For a storage with a size limit: returns the error that each commit would get if they were made in this order, or
   * undefined for a commit that fits. A caller that batches commits checks first, so that a delete does not fail just
   * because a put in the same batch does not fit. Returns undefined, and so costs no wait, if all commits surely fit.
   * Never rejects.
   */
  refusals?(commits: readonly (readonly StorageWrite[])[]): Promise<readonly (Error | undefined)[]> | undefined;
  /**
   * Returns the entries with `after` < key < `before` in order, until `countMax` or `bytesMax` is reached, but at
   * least one if there is any.
   */
  scan(store: StoreName, range: ScanRange): Promise<ScanPage>;
  /**
   * Lists the keys in `records` using an index. A record's key is its address without the ring position
   * (`keyOfRecord`). The result reflects all commits that resolved before the call, but may still include keys of
   * removed records. A storage without an index omits this method or resolves with undefined; the node then keeps an
   * index in memory.
   *
   * The storage may show `filter` the records that it has in memory. A key that is omitted does not count towards
   * `countMax`.
   */
  listKeys?(range: KeyRange, filter?: RecordFilter): Promise<readonly string[] | undefined>;
  /**
   * Returns the record of a key that `listKeys` has just listed, if it is small and the storage has it in memory. Any
   * other result is undefined, and says nothing. The bytes must be decoded at once, and must not be changed.
   */
  peekRecord?(key: string): Uint8Array | undefined;
  /** Removes all traces of the values that have been replaced so far. Resolves with false if it could not. */
  wipe?(): Promise<boolean> | undefined;
  /** Idempotent. Committed data stays. */
  close(): Promise<void>;
}

/** Chooses the keys that a listing leaves out. */
export interface RecordFilter {
  /** The bytes must not be kept or changed. */
  omits(address: string, record: Uint8Array): boolean;
  /** Whether to leave out a run of deleted keys unread, given the time of its latest delete. */
  omitsTombstones(latestAt: Millis): boolean;
}

/** Another node's records on this device, which may be stale or incomplete. */
export interface ReplicaView {
  listKeys(range: KeyRange): Promise<readonly Key[]>;
  /** The bytes must not be changed. */
  recordsOf(keys: readonly Key[]): Promise<(Uint8Array | undefined)[]>;
  close(): Promise<void>;
}

/** A journal entry: its number, header and payload (`journal-row.ts`). */
export type NumberedRow = readonly [number: number, head: Uint8Array, body?: Uint8Array | undefined];

/** A byte range within the payload of a journal entry. */
export interface BodySpan {
  readonly number: number;
  readonly at: number;
  readonly length: number;
}

/** A page of small records under its name (`packed-records.ts`). null removes the page. */
export type PageWrite = readonly [name: string, bytes: Uint8Array | null];

/**
 * A storage that can also hold journal entries ("rows") and pages. Calls that touch the same data take effect in call
 * order.
 */
export interface RowStorage extends Storage {
  /** Writes the pages in the same transaction. */
  commit(writes: readonly StorageWrite[], durability: Durability, pages?: readonly PageWrite[]): Promise<void>;
  /** Returns the names of all pages. */
  listPages(): Promise<string[]>;
  /** Returns all pages, or only this one. */
  readPages(name?: string): Promise<[name: string, bytes: Uint8Array][]>;
  /** Like `commit`, but also adds a journal entry in the same transaction. Appends take effect in call order. */
  append(writes: readonly StorageWrite[], durability: Durability, row?: NumberedRow): Promise<void>;
  /** Returns the entries in order, without payloads. Both bounds are inclusive, here and in `removeRows`. */
  readRows(first: number, last: number): Promise<NumberedRow[]>;
  /** Bytes that the disk has lost are returned as zeros, so that their record appears corrupt rather than absent. */
  readBodies(spans: readonly BodySpan[]): Promise<Uint8Array[]>;
  removeRows(first: number, last: number): Promise<void>;
}

export interface TransportHandlers {
  /**
   * A link is up, and each end has proved that it has the cluster's secret or a grant. Exactly one `lost` follows each
   * `connected`.
   */
  connected(peer: NodeId, link: LinkInfo): void;
  lost(peer: NodeId, reason: string): void;
  /**
   * One whole message, as it was passed to `send`. Never before `connected` or after `lost`. Messages arrive in
   * the order that `send` describes. The bytes may be a view of a larger buffer.
   */
  received(peer: NodeId, bytes: Uint8Array): void;
  /** The link has a backlog and is moving bytes. Only between `connected` and `lost`. */
  progressed?(peer: NodeId, progress: LinkProgress): void;
  /**
   * Reports a rejection that a person should know about: a wrong secret, a wrong version or malformed frames. Nothing
   * was stored.
   */
  refused(error: Error, peer: NodeId | undefined): void;
  /** The link has moved to another kind of channel, without losing or reordering a message. */
  moved?(peer: NodeId, kind: LinkInfo["kind"]): void;
  /** See `cut-notices.ts`. */
  cut?(peer: NodeId, isCut: boolean): void;
  /** The connection to the servers was made or lost. */
  seedChanged?(): void;
}

export interface LinkInfo {
  /**
   * webrtc: direct. websocket: to the seed. relayed: through the server, encrypted end to end. memory: within one
   * process.
   */
  readonly kind: "webrtc" | "websocket" | "relayed" | "memory";
  /** Set if the peer is a guest: what its grant says. */
  readonly guest?: GuestPass | undefined;
}

/** Links to peers. Messages arrive whole and in the order that `send` describes, or the link is lost. */
export interface Transport {
  /** Set for a light client or guest that connects to one of several servers. */
  readonly servers?: ClientServers | undefined;
  open(handlers: TransportHandlers): Promise<void>;
  /**
   * Opens a link unless one exists or is being opened. Success is reported through the handlers; a failure may go
   * unreported. With `ifPresent`, a transport that knows that the peer is absent does nothing, now or later.
   */
  connect(peer: NodeId, ifPresent?: boolean): void;
  /** Closes the link; `lost` follows if it was up. Messages in transit are not delivered afterwards. */
  disconnect(peer: NodeId): void;
  /**
   * Queues one message of at most `LARGE_MESSAGE_BYTES_MAX`, to be sent at the end of the turn. Drops it silently
   * if there is no link. Messages of one lane keep their order, except that a foreground message may overtake a larger
   * one above `BULK_ABOVE_BYTES`, and those that wait behind it, unless they have the same `stream`.
   */
  send(peer: NodeId, bytes: Uint8Array, lane: Lane, stream?: string): void;
  /** Reports the gate's decision about a linked guest. Until it is admitted, its link carries only node messages. */
  setAdmitted?(guest: NodeId, isAdmitted: boolean): void;
  /** True if `send` no longer needs the bytes after it returns. Otherwise each message is passed in its own buffer. */
  readonly borrowsBytes?: boolean;
  /** Idempotent. Peers soon see `lost`. */
  close(): Promise<void>;
}

/** A connection to a server's mailbox. It may be used before it is open. */
export interface MailboxSocket {
  send(message: Uint8Array<ArrayBuffer>): void;
  close(): void;
}

/** Opens such a connection. `receive` is called later, with each message in order, and with undefined at the end. */
export type DialMailbox = (receive: (message: Uint8Array | undefined) => void) => MailboxSocket;

/** What a light client's node knows about the cluster's servers. */
export interface ServerState {
  /** The servers that have not left the cluster and are not leaving it. */
  readonly members: readonly NodeId[];
  /** The linked peers that respond. */
  readonly up: readonly NodeId[];
  /** True while a call needs a link to every server. */
  readonly needsAll: boolean;
}

export interface ClientServers {
  /** The other servers that the client's own server reaches. `seedChanged` reports a change. */
  readonly indirect: readonly NodeId[];
  update(state: ServerState): void;
}

/** A jump of the system's wall clock that a node does not believe; see `guarded-clock.ts`. */
export interface ClockJump {
  /** The system's time minus the node's own. */
  readonly byMs: number;
  /** False if the node may have been stopped or asleep for that long. */
  readonly isMeasured: boolean;
  /** By how much the true time may be later than `Clock.wall`. */
  readonly doubtMs: number;
}

export interface Clock {
  /** Milliseconds from any origin; never goes back (`performance.now()`). */
  now(): number;
  /** Milliseconds since 1970. */
  wall(): number;
  /** Set by `wall` while it does not simply follow the system clock. */
  readonly jump?: ClockJump | undefined;
  /** Calls back once, after at least `delayMs`. The returned function cancels it. */
  after(delayMs: number, callback: () => void): () => void;
  /** Resolves after the tasks that are currently queued. Unlike a timer, it is not throttled in a hidden tab. */
  nextTask?(): Promise<void>;
}
