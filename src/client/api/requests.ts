/** Options and results of `get`, `put` and `delete`. */

import type { Person } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { RequestReport } from "../../core/dynamo/protocol/message.ts";
import type { Clock, Sibling } from "../../core/dynamo/replica/dvvset.ts";

/**
 * Opaque bytes that record which versions of a key a read has seen. Pass the context to the next `put` of the same key
 * to replace exactly those versions. A context is valid only for the key that it came from.
 */
export type Context = Uint8Array;

/** Options for reading a key. */
export interface GetOptions {
  /** The number of nodes that must reply, 1 to n. Defaults to the bucket's setting, or else the cluster's. */
  readonly r?: number;
  /**
   * How many of the replies must come from owners that hold the key's partition (primaries, in Riak's terms), 0 to n.
   * Defaults to the bucket's setting, or else 0. With 0, fallback nodes count the same as owners (sloppy quorum).
   *
   * With pr + pw > n, a read sees every previously acknowledged write, whichever nodes were down in between, as long as
   * the key's owners do not change. In exchange, the request fails immediately with a `QuorumError` when too few owners
   * are reachable or too many of them are still joining.
   */
  readonly pr?: number;
  /**
   * The time limit for the whole call in milliseconds, including reads, retries and waits. Without it, a call waits
   * while a slow link makes progress, and ends after 5 s of silence, or 15 s in a bucket with `offline: "keep"`.
   */
  readonly timeoutMs?: number;
  /** Aborts the request. */
  readonly signal?: AbortSignal;
}

/** Options for writing or deleting a key. */
export interface PutOptions {
  /**
   * The context from the preceding read. The write replaces the versions that the read returned. Without a context,
   * `store.put` replaces nothing, and a bucket follows its option `overwrites`.
   */
  readonly context?: Context | undefined;
  /** The number of nodes that must store the write, 1 to n. Defaults to the bucket's setting, or else the cluster's. */
  readonly w?: number;
  /**
   * How many of those nodes must be owners that hold the key's partition, 0 to n. A hint on a fallback node does not
   * count. See {@link GetOptions.pr}.
   */
  readonly pw?: number;
  /**
   * How many of the nodes must flush the write to disk, 0 to n. A flushed write survives a power failure, not just a
   * crash of the tab or the browser. With 1 or more, all replicas flush the write. With 0, the default, one replica
   * flushes it within 100 ms, and the request does not wait for the flush (Dynamo paper, section 6.1).
   */
  readonly dw?: number;
  /**
   * The time limit for the whole call in milliseconds, including reads, retries and waits. Without it, a call waits
   * while a slow link makes progress, and ends after 5 s of silence, or 15 s in a bucket with `offline: "keep"`.
   */
  readonly timeoutMs?: number;
  /** Stops waiting for the result. The write may still take effect. */
  readonly signal?: AbortSignal;
  /**
   * An idempotency key for this write: 32 hexadecimal digits, random by default. A retry with the same id does not
   * create a sibling. A different write to the same key with this id rejects with an `OperationReusedError`. To detect
   * such reuse, the store reads the key before it first uses the id. A guest's ids are scoped to its person, and
   * appear in a derived form in siblings and errors.
   *
   * Reuse is detected among this store's last 10,000 ids and, for other stores, while the key still has that version.
   * Writes that cannot see each other, as in a network partition, both succeed, and only one of them is kept.
   *
   * Updates are compared by their change, and your own functions by their source text. So a retry after a deployment
   * that changed the text is rejected, although the first attempt counted. Closures over different values are told
   * apart only by the same store, for its last 64 updates. Lifetimes less than ten seconds apart may count as equal.
   */
  readonly operation?: string;
  /**
   * The value's time to live in milliseconds. After that time, reads omit the value and then delete it. Without this
   * option, `update` keeps the key's expiry time and any other write never expires. Pass `Infinity` to `update` to
   * remove the expiry time.
   *
   * A value that seems to have expired over 30 days ago is hidden, but deleted only once other writes confirm the date.
   * In a cluster that forgets, a server also deletes unread values, a day or more after their deadline. `create`
   * succeeds again after a key has expired.
   */
  readonly expiresMs?: number;
  /**
   * How concurrent writes are resolved. Defaults to the bucket's setting, or else "siblings".
   *
   * With "last-write-wins", the older of two concurrent writes by wall clock is lost. A tab's own writes keep their
   * order, and a write beats whatever its tab has read. If two clocks differ by more than ten seconds, the later
   * arrival wins.
   */
  readonly policy?: "siblings" | "last-write-wins";
}

/** One version of a key, as returned by a read. An expired version has the value null, like a deleted one. */
export interface ReadSibling extends Sibling {
  /** The guest who wrote this version. Absent if a store with the secret wrote it. */
  readonly author?: Person;
  /** When the version expires or expired, in milliseconds since 1970. Absent if it never expires. */
  readonly expiresAt?: number;
}

/** The result of {@link Store.get}. */
export interface GetResult {
  /** The current values. Empty if the key does not exist or was deleted; more than one after concurrent writes. */
  readonly values: readonly Uint8Array[];
  /** The current versions with their dots and timestamps, including tombstones. */
  readonly siblings: readonly ReadSibling[];
  /**
   * When the value expires, in milliseconds since 1970. Absent if there is no value or it never expires. With several
   * values, this is the latest expiry time, unless the bucket returns only the newest value.
   */
  readonly expiresAt?: number;
  /**
   * The key's version vector, which covers every dot the key has ever had. A dot that the vector covers but no sibling
   * carries belongs to an overwritten version.
   */
  readonly clock: Clock;
  /** The context to pass to the next `put` of this key. */
  readonly context: Context;
  /** Details of the request, including which nodes replied. */
  readonly report: RequestReport;
  /** False if one of two servers has answered alone, because the other is unreachable. Pass `r` to prevent that. */
  readonly reached?: boolean;
}

/** The result of {@link Store.put} and {@link Store.delete}. */
export interface PutResult {
  /**
   * The context for another `put` without a read in between. If `siblings` is 1, that put replaces this write.
   * Otherwise others have written concurrently, and the context covers only what your last read saw, so read again
   * first.
   */
  readonly context: Context;
  /** The number of siblings that the key now has, as seen by the coordinator. */
  readonly siblings: number;
  /** Details of the request, including which nodes replied. */
  readonly report: RequestReport;
  /** False if only one of two servers has the write, because the other is unreachable. Pass `w` to prevent that. */
  readonly reached?: boolean;
}

/** One node in a key's preference list. */
export interface PreferenceEntry {
  readonly node: NodeId;
  /**
   * The node's role for this key.
   * - "owner": one of the first N nodes.
   * - "joining": an owner that has not copied the partition yet. It receives writes but does not count toward a quorum.
   * - "holder": a former owner that counts toward a quorum until the joining owner has its copy.
   * - "fallback": a node that accepts writes when others are down.
   */
  readonly role: "owner" | "joining" | "holder" | "fallback";
  /** Whether this node currently considers the listed node reachable. */
  readonly reachable: boolean;
}
