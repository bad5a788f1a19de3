/**
 * The basic types of the node. At run time all of them are plain strings and numbers; the brands keep them
 * apart at compile time.
 */

declare const brand: unique symbol;
type Branded<Base, Name extends string> = Base & { readonly [brand]: Name };

/** A node: the first 128 bits of the SHA-256 of its public key, 32 lower-case hexadecimal digits. */
export type NodeId = Branded<string, "NodeId">;
/** A key: 1 to {@link KEY_BYTES_MAX} bytes of UTF-8. The part before the first `/` names its bucket. */
export type Key = Branded<string, "Key">;
/** A place on the ring: the MD5 of the key, 32 lower-case hexadecimal digits, read clockwise (paper, section 4.2). */
export type Position = Branded<string, "Position">;
/** One of the Q equal parts of the ring, 0 to Q-1: the top bits of a position (paper, section 6.2). */
export type Partition = number;
/** Identifies the creator of a dot: a node id and 64 random bits, 48 lower-case hexadecimal digits; see `mint.ts`. */
export type Actor = Branded<string, "Actor">;
/** Identifies a client's put across all forwards and retries: 128 random bits, 32 lower-case hexadecimal digits. */
export type OperationId = Branded<string, "OperationId">;
/** Matches a reply to its request. Unique within one run of the requesting node. */
export type RequestId = number;
/** Matches a storage event to its effect. Unique within one run of the node. */
export type Ticket = number;
/** A time or a duration in milliseconds. Times inside the node come from `event.at` and never decrease. */
export type Millis = number;
/** Numbers a period of a link. A receiver drops messages addressed to its earlier epochs. Grows across restarts. */
export type Epoch = number;
/** A 32-bit digest of the members, holders, tokens and buckets in a node's view. Collisions are rare. */
export type RingDigest = number;

export const KEY_BYTES_MAX = 1_024;
export const VALUE_BYTES_MAX = 1_048_576;
/** Concurrent values can merge to more than `VALUE_BYTES_MAX`. An update that shrinks them may write this much. */
export const MERGED_VALUE_BYTES_MAX = 8 * VALUE_BYTES_MAX;
/** A client's write to a key with this many siblings emits a trace event. */
export const SIBLINGS_WARN = 25;
/** The maximum number of siblings that a decoder accepts in a record. Repair may merge more than a client may write. */
export const SIBLINGS_DECODED_MAX = 4_096;
/** A write that brings a key's clock to this many entries, or to a higher power of two, emits a trace event. */
export const CLOCK_ENTRIES_WARN = 64;
/**
 * The most entries that a decoder accepts. Stored clocks can have more than 65,536, and
 * the markers of `horizon/markers.ts` double a clock for a while.
 */
export const CLOCK_ENTRIES_MAX = 1_048_576;
/** The largest cluster that the membership and its decoders accept. */
export const MEMBERS_MAX = 1_024;
/** The maximum number of departed members in a view, counted within MEMBERS_MAX. Older departures are forgotten. */
export const DEPARTED_MAX = 512;
export const PARTITIONS_MAX = 4_096;
/** The maximum number of tokens per node in placements 1 and 2. */
export const TOKENS_MAX = 1_024;

export function isNodeId(text: string): text is NodeId {
  return /^[0-9a-f]{32}$/.test(text);
}
export function isOperationId(text: string): text is OperationId {
  return /^[0-9a-f]{32}$/.test(text);
}

/**
 * The suffix of operation ids that Tabring generates for exactly one write. The store does not check for an earlier use
 * of such an id, which saves a read.
 */
export const SINGLE_USE = "51e0c0de";

/**
 * How durably a write is stored.
 *
 *   buffered  in the node's memory, and on its disk shortly afterwards: may be lost if the tab crashes
 *   relaxed   on the disk: survives a crash of the tab or the browser, but not always a power failure
 *   strict    flushed to the disk: also survives a power failure
 */
export type Durability = "buffered" | "relaxed" | "strict";
/** What a coordinator may request. "soon" is acknowledged as relaxed and flushed within 100 ms (`shared-flush.ts`). */
export type AskedDurability = Durability | "soon";
