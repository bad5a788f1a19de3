/** Options and results of `get`, `put` and `delete`. */

import type { NodeId } from "../core/protocol/identifiers.ts";
import type { RequestReport } from "../core/protocol/message.ts";
import type { Clock, Sibling } from "../core/replica/dvvset.ts";

/**
 * Opaque bytes that say which versions of a key a read has seen. Give them to the next `put` of the same key, and it
 * replaces exactly those versions. A context is valid for its own key only.
 */
export type Context = Uint8Array;

export interface GetOptions {
  /** Number of nodes that must answer, 1 to n. Defaults to the bucket's setting, otherwise to the cluster's. */
  readonly r?: number;
  /**
   * How many of these answers must come from owners that hold the key's partition, 0 to n (Riak calls them primaries).
   * Defaults to the bucket's setting, otherwise to 0: fallback nodes then count like owners (sloppy quorum).
   *
   * With pr + pw > n a read returns every write that was acknowledged before it, whichever nodes were down in between,
   * as long as the key keeps the same owners. In return, the request fails at once with a `QuorumError` when too few
   * owners can be reached, or while too many of them are still joining.
   */
  readonly pr?: number;
  /**
   * Time limit of the whole call in milliseconds, with its reads, retries and waits. By default 5,000, and 15,000 in a
   * bucket with `offline: "keep"`.
   */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface PutOptions {
  /**
   * The context of the read that this write follows. The write replaces what that read has seen. Without a context it
   * replaces nothing, and its value may become a sibling of the present ones.
   */
  readonly context?: Context | undefined;
  /** Number of nodes that must store the write, 1 to n. Defaults like `GetOptions.r`. */
  readonly w?: number;
  /**
   * How many of these must be owners that hold the key's partition, 0 to n. A hint that a fallback node keeps does not
   * count. See `GetOptions.pr`.
   */
  readonly pw?: number;
  /**
   * How many of the nodes must have flushed the write to their disk, 0 to n, so that it survives a power failure and
   * not only a crash of the tab or the browser. With 1 or more, all replicas flush it. With 0, the default, one replica
   * flushes it within 100 ms, and the request does not wait for that (paper, section 6.1).
   */
  readonly dw?: number;
  /**
   * Time limit of the whole call in milliseconds, with its reads, retries and waits. By default 5,000, and 15,000 in a
   * bucket with `offline: "keep"`.
   */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /**
   * Identifies this write: 32 hexadecimal digits, random by default. Retry a write with the same id, and the retry does
   * not create a sibling. A different write of the same key with this id rejects with an `OperationReusedError`. To
   * find such a write, the store reads the key before it first uses the id.
   */
  readonly operation?: string;
  /**
   * Reads leave the value out after so many milliseconds, by the wall clock of the reader, and then delete it. `update`
   * keeps the key's deadline unless it is given this option; `Infinity` removes it. Any other write without the option
   * never expires.
   */
  readonly expiresMs?: number;
  /** What becomes of concurrent writes. Defaults to the bucket's setting, otherwise to "siblings". */
  readonly policy?: "siblings" | "last-write-wins";
}

/** A version of a key as a read returns it. An expired version has the value null, like a delete. */
export interface ReadSibling extends Sibling {
  /** When the version expires or has expired, in milliseconds since 1970; absent if it never does. */
  readonly expiresAt?: number;
}

export interface GetResult {
  /** The current values. Empty when the key was not found or is deleted; more than one when writes were concurrent. */
  readonly values: readonly Uint8Array[];
  /** The current versions with their dots and times, deleted ones included. */
  readonly siblings: readonly ReadSibling[];
  /**
   * When the value expires, in milliseconds since 1970; absent if there is none or it never does. Of several values,
   * the last deadline counts, unless a bucket shows only the newest value.
   */
  readonly expiresAt?: number;
  /**
   * The version vector of the key: every dot that it has ever had. A dot that the vector covers and no sibling carries
   * belongs to an overwritten version.
   */
  readonly clock: Clock;
  /** For the `put` that follows this read. */
  readonly context: Context;
  /** Which nodes answered. */
  readonly report: RequestReport;
}

export interface PutResult {
  /**
   * For the next `put`, without a read in between. If `siblings` is 1, that put replaces this one. Otherwise others
   * have written meanwhile, and the context covers only what your last read has seen: read again first.
   */
  readonly context: Context;
  /** How many siblings the key has now, as the coordinator sees it. */
  readonly siblings: number;
  /** Which nodes answered. */
  readonly report: RequestReport;
}

/** One node of a key's preference list. */
export interface PreferenceEntry {
  readonly node: NodeId;
  /**
   * - owner: one of the first N nodes for this key.
   * - joining: an owner that has not copied the partition yet. It gets writes but does not count in a quorum.
   * - holder: a former owner that counts until the joining one has its copy.
   * - fallback: takes writes when others are down.
   */
  readonly role: "owner" | "joining" | "holder" | "fallback";
  /** Whether the node answers, as far as this node knows. */
  readonly reachable: boolean;
}
