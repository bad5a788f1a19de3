/** Types for buckets: groups of keys that share a name, a value type and request defaults. */

import type { AccessError, WriteTooOldError } from "../../base/errors.ts";
import type { Person } from "../../core/dynamo/protocol/person.ts";
import type { BucketEntry, BucketPolicy } from "../../core/dynamo/membership/buckets.ts";
import type { BulkEntry, BulkOptions, ClearOptions, ClearResult } from "./bulk.ts";
import type { ListOptions, Listing, LiveList, LiveValue, UnreadableEntry } from "./live.ts";
import type { GetOptions, GetResult, PutOptions, PutResult } from "./requests.ts";
import type { Writable } from "./writable.ts";

export type { BucketEntry, BucketPolicy };

/** Converts values to and from bytes. `json()` returns a codec for JSON. */
export interface Codec<Value> {
  /** Encodes a value. The store copies the bytes immediately, so the codec may reuse its buffer. */
  encode(value: Value): Uint8Array;
  /** Decodes a value. Must throw if the bytes are not a valid value. */
  decode(bytes: Uint8Array): Value;
}

/** The concurrent values of a key, as passed to a merge function. */
export type Siblings<Value> = readonly Value[] & {
  /** For each value, the guest who wrote it, or undefined for a store with the secret. A bucket always sets this. */
  readonly authors?: readonly (Person | undefined)[];
};

/**
 * Options for {@link Store.bucket}. Four defaults depend on whether you pass a `codec`.
 *
 * Without a codec, values are stored as JSON, `conflicts` is "newest", `overwrites` is "seen", `offline` is "keep" and
 * `keys` is "composed". With a codec, these default to "throw", "nothing", "fail" and "exact".
 */
export interface BucketOptions<Value> {
  /** Converts the bucket's values to and from bytes. */
  readonly codec: Codec<Value>;
  /**
   * Merges two or more siblings into one value. The function may modify the values it receives. If omitted, the policy
   * from `setBucket` applies: either the newest value by wall clock, or the result of the named merge.
   */
  readonly reconcile?: (siblings: Siblings<Value>) => Value;
  /**
   * What `list` does with a value that cannot be decoded, validated or merged. A guest's value is always reported.
   * - "throw" (the default without a `schema`): reject with that value's error.
   * - "report" (the default with a `schema`): omit the entry, and name it in the listing's `unreadable`.
   */
  readonly unreadable?: "throw" | "report";
  /**
   * The default `r` for requests through this object. Like `w`, `pr`, `pw`, `dw` and `policy` here, it overrides the
   * setting from `setBucket`.
   */
  readonly r?: number;
  /** The default write quorum. See {@link PutOptions.w}. */
  readonly w?: number;
  /** The default primary read quorum. See {@link GetOptions.pr}. */
  readonly pr?: number;
  /** The default primary write quorum. See {@link PutOptions.pw}. */
  readonly pw?: number;
  /** The default durable write quorum. See {@link PutOptions.dw}. */
  readonly dw?: number;
  /** The default policy for concurrent writes. See {@link PutOptions.policy}. */
  readonly policy?: "siblings" | "last-write-wins";
  /**
   * How a read chooses `value` when there are siblings and no reconciler or policy merges them.
   * - "throw": reject with an `UnknownMergeError`.
   * - "newest": use the last write according to the writers' clocks, or undefined if that write was a delete. The other
   *   siblings are still returned in `values`, and stay stored until a put that has seen them replaces them.
   */
  readonly conflicts?: "throw" | "newest";
  /**
   * Which versions a put without a `context` replaces.
   * - "nothing": none. The new value becomes a sibling of any existing values.
   * - "seen": the versions of the key that this store had read, shown or written when the put was called. If there are
   *   none, the put reads the key, and replaces the versions from before its call. A hidden value counts as read only
   *   once the page has read `values`, or a `conflict` listener was told of it.
   *
   * A delete without a `context` reads the key and removes the versions from before its call, unless you explicitly
   * pass "nothing".
   */
  readonly overwrites?: "nothing" | "seen";
  /**
   * What happens when fewer nodes reply than a request requires.
   * - "fail": the request rejects with a `QuorumError`.
   * - "keep": a read returns the available data. A write is stored on the reachable nodes, at least one, and is
   *   replicated later. In both cases `reached` is false. A request on a node that has just opened waits until the node
   *   is ready. A request that misses its `pr`, `pw` or `dw` still rejects.
   *
   * With "keep", a store with a `cache` saves each write in its outbox first. If no node replies, it reads from the
   * cache, leaves writes in the outbox, and sets `local` in the result. It never does so if the call or the bucket
   * object specifies `r` or `w`, or if `pr`, `pw` or `dw` is above 0.
   *
   * Unless the store knows that it is disconnected, a call waits 2 seconds for a quorum and 2 more for any single node,
   * or longer while a slow link makes progress. A newly opened store waits up to 2 seconds for its first link. A read
   * of an uncached key waits up to 5 seconds for links to come back, and until its time limit for nodes that are linked
   * but unresponsive.
   *
   * A `timeoutMs` ends only the wait: the call resolves with `local`, and the write is sent later.
   *
   * A call that fails withdraws its write, which can take 250 ms beyond its `timeoutMs`. The write stays in the outbox
   * only after a `TimedOutError` with `mayTakeEffect`, or if the store closes during the call. Another tab, or the next
   * visit, sends a crashed tab's writes after at most 5 seconds. A crash can lose a call that has not resolved and that
   * the disk has not finished saving.
   */
  readonly offline?: "fail" | "keep";
  /**
   * Unicode normalization of keys and of the bucket's name. With "composed", "café" is the same key however its accent
   * was typed. With "exact", each encoding is a separate key.
   *
   * A new key is stored composed. A key that is already stored keeps its spelling, and if several spellings exist, each
   * is addressed by typing it exactly. Each other spelling costs a read while the key is absent.
   */
  readonly keys?: "exact" | "composed";
  /**
   * A key from `newSealKey`. Values are encrypted with it before they reach any node, the cache or the outbox. Key
   * names, sizes and times are not encrypted. An explicit undefined is rejected, so that a missing key never results in
   * plaintext.
   *
   * A call that finds a value which this key cannot unseal rejects with a `SealError`. That includes `put` and
   * `delete`, which read the key first unless you pass a `context`.
   *
   * A live list omits such keys and names them in `unreadable`, and so does `list` for values that guests wrote. If a
   * list finds sealed values but can read none, `list` rejects and a live list sets `error`. Offline, a wrong key is
   * detected only for cached keys; otherwise the write becomes an unreadable sibling.
   *
   * A sealed value is 48 bytes longer, which counts toward the size limits. Only this bucket object seals. The
   * store's other objects for the bucket then refuse to write plaintext, but other stores are not stopped.
   */
  readonly seal?: string | undefined;
  /**
   * A sealed value is bound to the names of its cluster, bucket and key. After restoring an archive into another
   * cluster or bucket, pass the original names here.
   */
  readonly sealedAs?: { readonly cluster?: string; readonly bucket?: string };
}

/**
 * Merges the bytes of two or more siblings into one value. It must return the same result in every store and for any
 * order of the siblings. Use `mergeOf` to create one from a codec and a function.
 */
export type Merge = (siblings: Siblings<Uint8Array>) => Uint8Array;

/**
 * The cluster-wide request defaults for a bucket, as passed to {@link Store.setBucket}. `r` and `w` default to the
 * cluster's parameters, and `pr`, `pw` and `dw` default to 0.
 */
export interface BucketSettings {
  /** The read quorum, 1 to n. See {@link GetOptions.r}. */
  readonly r?: number;
  /** The write quorum, 1 to n. See {@link PutOptions.w}. */
  readonly w?: number;
  /** The primary read quorum, 0 to n. See {@link GetOptions.pr}. */
  readonly pr?: number;
  /** The primary write quorum, 0 to n. See {@link PutOptions.pw}. */
  readonly pw?: number;
  /** The durable write quorum, 0 to n. See {@link PutOptions.dw}. */
  readonly dw?: number;
  /**
   * Makes puts faster but less durable. All replicas except one acknowledge a put from memory, and write it to disk 100
   * ms later. Puts that specify `dw` are not buffered. Defaults to false.
   *
   * A tab that crashes loses its buffer. An acknowledged put is lost if W tabs crash at the same moment, before the one
   * replica that flushes the put has finished. `report.inMemory` is the number of acknowledgements that came from
   * memory. A tab that may have lost writes counts the incident at its next start (`buffer-lost`).
   */
  readonly buffered?: boolean;
  /**
   * How concurrent writes are resolved.
   * - "siblings" (default): all of them are kept, and the reader reconciles them.
   * - "last-write-wins": only the latest write by wall clock is kept.
   * - "merge:NAME": all of them are kept, and stores opened with a merge of this name read them as one value. NAME has
   *   1 to 32 characters from a-z, 0-9 and "-".
   */
  readonly policy?: BucketPolicy;
}

/** The result of {@link Bucket.get}. */
export interface BucketGetResult<Value> extends Omit<GetResult, "values"> {
  /** The values of all siblings. Once you have read this, the store's next put or delete replaces them all. */
  readonly values: readonly Value[];
  /** The value, reconciled if there are siblings. Undefined if the key has no value. */
  readonly value: Value | undefined;
  /** The guest who wrote `value`; see `Entry.author`. Each of `siblings` has its own author. */
  readonly author?: Person;
  /** False if a newer value may exist: the read did not reach its quorum, or `status.awaited` names a member. */
  readonly reached: boolean;
  /**
   * True if no node replied, or if this device's cache or outbox contributed to the result. If there is no value, this
   * means only that the device knows of none; the key may still exist in the cluster.
   */
  readonly local?: true;
  /** Set only by `getMany`: why the stored value cannot be read. `value` is then undefined. */
  readonly error?: Error;
}

/** The result of a write to a bucket. */
export interface BucketPutResult extends PutResult {
  /**
   * False if the write has not reached its quorum yet, or if only the tabs of this browser have it although the cluster
   * has other devices. {@link Store.unspread} counts such writes. If a server that keeps a copy is the only member,
   * its acknowledgement is the quorum, unless the call or the bucket sets `w`.
   */
  readonly reached: boolean;
  /** True if no node has acknowledged the write. The write is saved in this device's outbox. */
  readonly local?: true;
}

/**
 * A write that waited in the outbox and was then refused. It stays on the device until retried or discarded. After a
 * server was restored from a backup, the store also retries it, and removes it from the list once it is accepted.
 */
export interface RefusedWrite {
  /** The full key, as `bucket/key`. */
  readonly key: string;
  /**
   * The value, parsed as JSON. Undefined for a delete, and for a value that is sealed or not JSON; use `decode` then.
   */
  readonly value: unknown;
  /** True if the write was a delete. */
  readonly deleted: boolean;
  /** When the write was made, in milliseconds since 1970. */
  readonly at: number;
  /** Why the write was refused. */
  readonly error: AccessError | WriteTooOldError;
  /**
   * Decodes the value with the options of its bucket. Resolves with undefined for a delete. Rejects with a `SealError`
   * or with any error that the codec throws.
   *
   * ```ts
   * for (const write of store.refusedWrites.current) console.log(await write.decode({ codec: json() }));
   * ```
   */
  decode<Value>(options?: Partial<BucketOptions<Value>>): Promise<Value | undefined>;
  /**
   * Moves the write back into the outbox. It keeps its time, and replaces only the versions that it had seen. Rejects
   * with an `AccessError` if this store still may not make the write. Does nothing if the write is no longer listed.
   *
   * ```ts
   * for (const write of store.refusedWrites.current) if (store.can("write", write.key)) await write.retry();
   * ```
   */
  retry(): Promise<void>;
  /**
   * Deletes the write from the device, which may have its only copy, so ask the user first. Rejects with a
   * `NotReadyError` if the store is closed.
   *
   * ```ts
   * // When the user has chosen to give up all refused changes:
   * for (const write of store.refusedWrites.current) await write.discard();
   * ```
   */
  discard(): Promise<void>;
}

/**
 * A group of keys that share a name, a value type, a way to reconcile siblings and a set of request defaults.
 *
 * ```ts
 * const notes = store.bucket<string>("notes");
 * await notes.put("today", "buy milk");
 * ```
 */
export interface Bucket<Value, Input = Value> {
  /**
   * Reads a key. Rejects with a `QuorumError` if too few nodes reply, with an `UnknownMergeError` if there are siblings
   * and no way to merge them, and with any error that the codec throws.
   *
   * ```ts
   * const { value = "nothing yet" } = await notes.get("today");
   * ```
   */
  get(key: string, options?: GetOptions): Promise<BucketGetResult<Value>>;
  /**
   * Writes a value. Rejects with an `InvalidArgumentError` if the value would not survive a JSON round trip, with a
   * `ValueTooLargeError` if it exceeds 1 MiB, and with a `QuorumError` if too few nodes store it.
   *
   * ```ts
   * await notes.put("today", "buy tea");
   * ```
   */
  put(key: string, value: Writable<Value, Input>, options?: PutOptions): Promise<BucketPutResult>;
  /**
   * Deletes a key. Without a `context`, removes the values from before the call. If the page has read the key, hidden
   * values that it has not got stay. With a `context`, removes exactly the values that the context's read has found.
   * Rejects like `get` and `put`.
   *
   * ```ts
   * await notes.delete("yesterday");
   * ```
   */
  delete(key: string, options?: PutOptions): Promise<BucketPutResult>;
  /**
   * Writes an initial value, unless the key already has a value or was deleted, in which case `created` is false. An
   * expired key can be created again. Every tab can safely call this at startup: equal values count once, and any other
   * write takes precedence over the initial value. Rejects like `put`.
   *
   * ```ts
   * await notes.create("welcome", "Tap here to write");
   * ```
   */
  create(
    key: string,
    value: Writable<Value, Input>,
    options?: PutOptions,
  ): Promise<BucketPutResult & { readonly created: boolean }>;
  /**
   * Reads the value, passes it to `change` (undefined if there is none), and writes the result with the context of the
   * read. The value keeps its expiry time unless you pass `expiresMs`.
   *
   * In a bucket that works offline, `change` first runs at the call, on the value that the device knows, so that the
   * result is shown and saved at once. In a plain bucket, it runs again whenever the nodes have another value, for as
   * long as the page is open, even after the call has resolved with `local`. Where values are merged, it runs that late
   * only if the device did not know the key.
   *
   * `change` should depend only on its argument, and have no side effects. Before it runs again, it is given its first
   * value once more. If it then returns something else, as when it reads a field that has been cleared, the parts that
   * differ are taken from its first result. If they cannot be placed while the call waits, it rejects with an
   * `UnrepeatableUpdateError`. To detect this in a page, a function that has no result at the call is also run on
   * undefined or on a placeholder. Those results are never stored.
   *
   * After a reload, the change to a JSON value is merged into the newer value without the function. The result becomes
   * a sibling below the key's value if the changes collide, or if, once the call has resolved, those parts cannot be
   * placed or `change` throws. So does an offline update of an unknown key that ignores the real value. An update
   * leaves such siblings in place, unless its `context` covers them.
   *
   * Rejects like `get` and `put`, and with any error that `change` throws. If it throws on the device's value, there is
   * no result to save, so the call waits for the nodes.
   *
   * ```ts
   * await store.bucket<number>("visits").update("today", (visits = 0) => visits + 1);
   * ```
   */
  update(
    key: string,
    change: (value: Value | undefined) => Writable<Value, Input>,
    options?: PutOptions & GetOptions,
  ): Promise<{ value: Value; result: BucketPutResult }>;
  /**
   * Reads many keys, and returns a result like that of `get` for each, in the same order. The reads are not a snapshot.
   * A value that cannot be read does not reject the call: its result has an `error`, and `unreadable` lists its key.
   * Otherwise rejects like `get`. An explicit `timeoutMs` limits the whole call.
   *
   * ```ts
   * const texts = (await notes.getMany(["today", "tomorrow"])).map(({ value }) => value);
   * ```
   */
  getMany(
    keys: Iterable<string> & object,
    options?: GetOptions,
  ): Promise<BucketGetResult<Value>[] & { readonly unreadable: readonly UnreadableEntry[] }>;
  /**
   * Writes many values, and returns a result for each, in the same order. If a key occurs twice, only its last value is
   * written. All entries are validated first, so an invalid one rejects like `put` before anything is written.
   *
   * The call is not atomic. If a write fails, the signal aborts or the time runs out, it rejects with a
   * `BulkWriteError`, which lists the keys that were written, were not written, and may have been written.
   *
   * Await the call before you write one of its keys again. In a bucket with a codec, a put replaces nothing without a
   * context, so pass entries as `{ key, value, context }`.
   *
   * ```ts
   * await notes.putMany(Object.entries({ today: "buy tea", tomorrow: "buy milk" }));
   * ```
   */
  putMany(entries: Iterable<BulkEntry<Writable<Value, Input>>>, options?: BulkOptions): Promise<BucketPutResult[]>;
  /**
   * Deletes many keys as `delete` does, and returns a result for each, in the same order. Rejects like `putMany`.
   *
   * ```ts
   * await notes.deleteMany(["today", "tomorrow"]);
   * ```
   */
  deleteMany(keys: Iterable<string> & object, options?: Omit<BulkOptions, "expiresMs">): Promise<BucketPutResult[]>;
  /**
   * Lists the bucket's keys, or those with a prefix, and deletes the versions that it found, including values that
   * cannot be decoded or unsealed. Versions that are written meanwhile are not removed.
   *
   * Rejects with an `IncompleteListError`, and deletes nothing, if too few nodes reply to list every key. Otherwise
   * rejects like `putMany`.
   *
   * If a reload interrupts the call, the keys that the device knew are still deleted.
   *
   * ```ts
   * const { deleted } = await notes.clear({ prefix: "2025-" });
   * ```
   */
  clear(options?: ClearOptions): Promise<ClearResult>;
  /**
   * Lists the bucket's current entries, sorted by key. Rejects with an `IncompleteListError` if too few nodes reply,
   * unless `offline` is "keep". In that case it returns the available entries, with `complete` set to false.
   *
   * A guest's value that cannot be decoded or merged is listed in `unreadable`. Any other such value rejects the call,
   * unless the bucket has a `schema` or `unreadable: "report"`.
   *
   * ```ts
   * for (const { key, value } of await notes.list({ prefix: "2026-" })) console.log(key, value);
   * ```
   */
  list(options?: ListOptions & { readonly signal?: AbortSignal }): Promise<Listing<Value>>;
  /**
   * Returns a live value that tracks one key. The nodes that hold the key push each change, and this page's own writes
   * appear immediately. Calls with the same key return the same object. Throws an `InvalidKeyError` if the key is
   * invalid.
   *
   * ```ts
   * notes.live("today").subscribe((text) => (document.title = text ?? "nothing yet"));
   * ```
   */
  live(key: string): LiveValue<Value>;
  /**
   * Returns a live list of all entries, or of those that the options select, sorted by key. An entry that cannot be
   * decoded or merged is omitted and listed in `unreadable`. Its error is reported like an error thrown by an event
   * listener, or only logged if a guest wrote the value.
   *
   * ```ts
   * notes.live().subscribe((entries) => console.log(entries.length));
   * ```
   */
  live(options?: ListOptions): LiveList<Value>;
  /**
   * Yields the key's current state and then each new state, until the signal aborts or the store closes. While too few
   * nodes are reachable to push changes, it polls every `intervalMs` milliseconds (1,000 by default).
   *
   * Throws on permanent errors, such as an `AccessError` or an `UnknownMergeError`. If the codec or the reconciler
   * throws, that state is skipped and the error is reported like an error thrown by an event listener.
   *
   * ```ts
   * for await (const { values } of notes.watch("today")) console.log(values);
   * ```
   */
  watch(key: string, options?: GetOptions & { intervalMs?: number }): AsyncIterable<BucketGetResult<Value>>;
}
