/**
 * Every disk operation has an owner: the mechanism that asked for it. The node remembers the owner under the
 * operation's ticket, and passes the disk's answer to that owner alone.
 */

import type { Digest, Leaf } from "../repair/merkle-forest.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { DynamoEffect, ReadRecord, ScannedRecord } from "./effect.ts";
import type { Key, Millis, Ticket } from "./identifiers.ts";
import type { NoRoom } from "./message.ts";

/** An effect that the disk answers with exactly one event. */
export type DiskOperation = Extract<DynamoEffect, { readonly ticket: Ticket }>;

/**
 * An owner implements the methods for the operations that it asks for. It must ignore the ticket of work that it has
 * abandoned since, because a disk operation cannot be cancelled.
 */
export interface DiskOwner {
  onLoaded?(ticket: Ticket, records: readonly (ReadRecord | undefined)[]): void;
  onStored?(ticket: Ticket): void;
  onScanned?(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void;
  onListed?(ticket: Ticket, keys: readonly Key[], sets?: ReadonlyMap<Key, DvvSet>, omittedUntil?: Millis): void;
  onLeavesLoaded?(ticket: Ticket, leaves: readonly { readonly leaf: Leaf; readonly digest: Digest }[]): void;
  onTableLoaded?(ticket: Ticket, texts: readonly (string | undefined)[]): void;
  /** The operation has failed. A failed store may still have reached the disk. */
  onFailed(ticket: Ticket, noRoom?: NoRoom): void;
}
