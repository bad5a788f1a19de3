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
/** The minter of a dot: a node id and 64 random bits, 48 lower-case hexadecimal digits; see `mint.ts`. */
export type Actor = Branded<string, "Actor">;
/** One put of a client, through all forwards and retries: 128 random bits, 32 lower-case hexadecimal digits. */
export type OperationId = Branded<string, "OperationId">;
/** Matches a reply to its request. Unique within one start of the node that asked. */
export type RequestId = number;
/** Matches a storage event to its effect. Unique within one start of the node. */
export type Ticket = number;
/** A time or a duration in milliseconds. Times inside the node come from `event.at` and never go back. */
export type Millis = number;
/** Marks messages on a link: a receiver drops what was sent to an earlier epoch of its own. Grows over restarts. */
export type Epoch = number;
/** 32 bits over the members, holders, tokens and buckets that a node sees. Different views seldom have equal ones. */
export type RingDigest = number;

export const KEY_BYTES_MAX = 1_024;
export const VALUE_BYTES_MAX = 1_048_576;
/** A client's write to a key with this many siblings is noted in the trace. */
export const SIBLINGS_WARN = 25;
/** The most siblings that a decoder accepts in one record. Repair may join more of them than a client may write. */
export const SIBLINGS_DECODED_MAX = 4_096;
/** A client's write to a key with this many clock entries is noted in the trace. */
export const CLOCK_ENTRIES_WARN = 64;
export const CLOCK_ENTRIES_MAX = 65_536;
/** The largest cluster that the membership and its decoders accept. */
export const MEMBERS_MAX = 1_024;
/** Of these, this many may have left the cluster; older departures are forgotten. */
export const DEPARTED_MAX = 512;
export const PARTITIONS_MAX = 4_096;
/** The most tokens of one node in placements 1 and 2. */
export const TOKENS_MAX = 1_024;

export function isNodeId(text: string): text is NodeId {
  return /^[0-9a-f]{32}$/.test(text);
}
export function isOperationId(text: string): text is OperationId {
  return /^[0-9a-f]{32}$/.test(text);
}

/**
 * Ends the operation ids that this project generates for exactly one write. The store does not look for an earlier
 * use of such an id, which saves a read.
 */
export const SINGLE_USE = "51e0c0de";

/**
 * How durably a write is stored.
 *
 *   buffered  in the node's memory, and on its disk a little later: a crash of the tab may lose it
 *   relaxed   on the disk: survives the tab and the browser, but not always a power failure
 *   strict    flushed to the disk: survives a power failure, too
 */
export type Durability = "buffered" | "relaxed" | "strict";
/** What a coordinator may ask for. soon: acknowledged as relaxed, and flushed within 100 ms (`shared-flush.ts`). */
export type AskedDurability = Durability | "soon";

/** The name of the watch in a `reap-watch-reply` of a node without `reapAfterMs`. Older builds ignore it. */
export const NOT_REAPING = "0000000000000000";
