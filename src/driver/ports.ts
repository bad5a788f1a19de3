/**
 * What a driver needs from its host: links to peers, a disk and a clock. Each method states its guarantees;
 * `transport-contract.ts` and `storage-contract.ts` test every adapter for them.
 */

import type { Lane } from "../core/protocol/effect.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import type { ProtocolRange } from "../core/protocol/protocol-versions.ts";
import type { KeyRange } from "../core/ring/key-range.ts";

export type StoreName = "records" | "hints" | "meta" | "leaves" | "history";

export interface StorageWrite {
  readonly store: StoreName;
  /** 1 to 2,048 UTF-16 units. */
  readonly key: string;
  /** null removes the key. It is no error if the key does not exist. */
  readonly value: Uint8Array | null;
  /** The writer knows that the key does not exist. A storage may use that to save work. */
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
  /** It copies what it keeps, so written values may be views into a shared buffer. Otherwise each has its own. */
  readonly takesViews?: boolean | undefined;
  /**
   * Must resolve before any other call. Rejects with a `StorageError` that says what to do. Never waits forever
   * for another tab. A storage with background work asks `slicesPerSecond` how much of it the node admits now.
   */
  open(slicesPerSecond?: () => number): Promise<void>;
  /**
   * Returns one value for each read, in order; undefined if the key does not exist. A read sees all commits that
   * had resolved before it was called.
   */
  read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]>;
  /**
   * Applies all writes in order, or none. Resolves only when they are as durable as asked: after a transaction's
   * `complete`, not after a request's `success`. Commits take effect in the order of the calls. After a rejection
   * with a `StorageError`, it is unknown whether the writes were applied. A strict commit also flushes all earlier
   * ones, even if it has no writes.
   */
  commit(writes: readonly StorageWrite[], durability: Durability): Promise<void>;
  /**
   * For a storage with a size limit: why it would refuse each of these commits, made in this order; undefined for one
   * that fits. A caller that merges commits asks first, so that a delete does not fail together with a put.
   */
  refusals?(commits: readonly (readonly StorageWrite[])[]): readonly (Error | undefined)[] | undefined;
  /**
   * Returns the entries with `after` < key < `before` in order, until `countMax` or `bytesMax` is reached, but at
   * least one if there is any.
   */
  scan(store: StoreName, range: ScanRange): Promise<ScanPage>;
  /**
   * Lists `records` by an index. The key of a record is its address without the ring position (`keyOfRecord`). The
   * list has the keys of all commits that had resolved before the call, and may still have keys of removed records.
   * A storage without an index omits the method or resolves with undefined; the node then keeps one in memory.
   */
  listKeys?(range: KeyRange): Promise<readonly string[] | undefined>;
  /** Idempotent. Committed data stays. */
  close(): Promise<void>;
}

/** A journal gives its rows higher numbers than this one, which the storage may use for itself (`key-index.ts`). */
export const STORAGE_ROW = 1;

/** A row of a journal (`journal-row.ts`). */
export type NumberedRow = readonly [number: number, head: Uint8Array, body?: Uint8Array | undefined];

/** Bytes of the body of a row. */
export interface BodySpan {
  readonly number: number;
  readonly at: number;
  readonly length: number;
}

/** A storage with a place for numbered rows. Calls that touch the same data take effect in their order. */
export interface RowStorage extends Storage {
  /** Known after `open`. If false, the journal passes all calls on. */
  readonly hasRows: boolean;
  /** Like `commit`, with a row in the same transaction. Appends take effect in the order of the calls. */
  append(writes: readonly StorageWrite[], durability: Durability, row?: NumberedRow): Promise<void>;
  /** In order, without their bodies. Both bounds are included, here and below. */
  readRows(first: number, last: number): Promise<NumberedRow[]>;
  /** Bytes that the disk has lost are zeros, so that their record is damaged and not missing. */
  readBodies(spans: readonly BodySpan[]): Promise<Uint8Array[]>;
  removeRows(first: number, last: number): Promise<void>;
}

export interface TransportHandlers {
  /**
   * A link is up, and both ends have proved that they know the cluster's secret. Exactly one `lost` follows each
   * `connected`.
   */
  connected(peer: NodeId, link: LinkInfo): void;
  lost(peer: NodeId, reason: string): void;
  /**
   * One whole message, as it was passed to `send`. Never before `connected` or after `lost`. Messages of one lane
   * arrive in order. The bytes may be a view of a larger buffer.
   */
  received(peer: NodeId, bytes: Uint8Array): void;
  /**
   * Something was refused that a person should know of: a wrong secret, a wrong version or malformed frames.
   * Nothing was stored.
   */
  refused(error: Error, peer: NodeId | undefined): void;
  /** The connection to the servers was made or lost. */
  seedChanged?(): void;
}

export interface LinkInfo {
  /**
   * webrtc: direct. websocket: to the seed. relayed: through the server, encrypted end to end. memory: within one
   * process.
   */
  readonly kind: "webrtc" | "websocket" | "relayed" | "memory";
  /** The protocol versions that the peer reads, from its greeting. */
  readonly protocol: ProtocolRange;
}

/** Links to peers. Messages arrive whole and in order within their lane, or the link is lost. */
export interface Transport {
  open(handlers: TransportHandlers): Promise<void>;
  /**
   * Makes a link unless there is one or one is being made. The handlers report success; a failure may stay unreported.
   * With `ifPresent`, a transport that knows the peer to be absent does nothing, now or later.
   */
  connect(peer: NodeId, ifPresent?: boolean): void;
  /** Closes the link; `lost` follows if it was up. Messages in transit are not delivered afterwards. */
  disconnect(peer: NodeId): void;
  /**
   * Queues one message of at most `MESSAGE_BYTES_MAX` bytes, to be sent at the end of the turn. Drops it silently
   * if there is no link.
   */
  send(peer: NodeId, bytes: Uint8Array, lane: Lane): void;
  /** True if `send` is done with the bytes when it returns. Otherwise it gets each message in a buffer of its own. */
  readonly borrowsBytes?: boolean;
  /** Idempotent. Peers soon see `lost`. */
  close(): Promise<void>;
}

export interface Clock {
  /** Milliseconds from any origin; never goes back (`performance.now()`). */
  now(): number;
  /** Milliseconds since 1970. */
  wall(): number;
  /** Calls back once, after at least `delayMs`. The returned function cancels it. */
  after(delayMs: number, callback: () => void): () => void;
  /** Resolves behind the tasks that are queued now. Unlike a timer, it is not late in a hidden tab. */
  nextTask?(): Promise<void>;
}
