/** Buckets: keys under one name, with one type of value and their own defaults. */

import type { BucketEntry, BucketPolicy } from "../core/membership/buckets.ts";
import type { Entry, ListOptions, Listing, Live, LiveValue } from "./live.ts";
import type { GetOptions, GetResult, PutOptions, PutResult } from "./requests.ts";

export type { BucketEntry, BucketPolicy };

/** Turns values into bytes and back. `json()` makes one. */
export interface Codec<Value> {
  /** The store copies the bytes at once, so the codec may use its buffer again. */
  encode(value: Value): Uint8Array;
  /** Throws if the bytes are not a valid value. */
  decode(bytes: Uint8Array): Value;
}

/**
 * If you leave out `codec`, values are JSON, and the bucket behaves as most people expect: `conflicts` is "newest",
 * `overwrites` is "seen", `offline` is "keep" and `keys` is "composed". With a codec these four are "throw", "nothing",
 * "fail" and "exact".
 */
export interface BucketOptions<Value> {
  readonly codec: Codec<Value>;
  /**
   * Makes one value out of two or more siblings. It may change the values that it gets. If you leave it out, the policy
   * that `setBucket` has set decides: the newest value by wall clock, or the result of the merge with that name.
   */
  readonly reconcile?: (siblings: readonly Value[]) => Value;
  /** A default for requests through this object, like the next five. They come before what `setBucket` has set. */
  readonly r?: number;
  readonly w?: number;
  readonly pr?: number;
  readonly pw?: number;
  readonly dw?: number;
  readonly policy?: "siblings" | "last-write-wins";
  /**
   * What `value` is if there are several and nothing else makes one of them.
   * - throw: an `UnknownMergeError`.
   * - newest: what was written last, by the clocks of the writers; undefined if that was a delete. The others stay in
   *   `values`, and in the store until somebody writes who has seen them.
   */
  readonly conflicts?: "throw" | "newest";
  /**
   * What a put without a `context` replaces.
   * - nothing: it stands beside what is there.
   * - seen: what this store has read, shown or written of the key. If that is nothing, it reads first. What nobody here
   *   has seen is never replaced.
   *
   * A delete without a `context` reads the key and removes all that it finds, unless you pass "nothing" yourself.
   */
  readonly overwrites?: "nothing" | "seen";
  /**
   * What happens if fewer nodes answer than a request asks for.
   * - fail: a `QuorumError`.
   * - keep: a read returns what there is. A write is kept on as many nodes as there are, at least one, and is handed on
   *   later. `reached` says so. A request of a node that has just opened waits until the node is ready. If no
   *   node answers, a store with a `cache` reads from it and queues writes in its outbox, and `local` says so. It never
   *   does that for a call or a bucket object that names `r` or `w`, nor where `pr`, `pw` or `dw` is above 0.
   */
  readonly offline?: "fail" | "keep";
  /** With "composed", "café" is one key however its accent was typed. With "exact", each spelling is its own key. */
  readonly keys?: "exact" | "composed";
}

/**
 * Makes one value out of the bytes of two or more siblings. It must give the same result in every store and for every
 * order of the siblings. `mergeOf` makes one from a codec and a function.
 */
export type Merge = (siblings: readonly Uint8Array[]) => Uint8Array;

/**
 * The defaults that `setBucket` sets for all nodes. If you leave out `r` or `w`, the cluster's parameter holds; `pr`,
 * `pw` and `dw` are then 0.
 */
export interface BucketSettings {
  /** 1 to n; see `GetOptions.r`. */
  readonly r?: number;
  /** 1 to n; see `PutOptions.w`. */
  readonly w?: number;
  /** 0 to n; see `GetOptions.pr`. */
  readonly pr?: number;
  /** 0 to n; see `PutOptions.pw`. */
  readonly pw?: number;
  /** 0 to n; see `PutOptions.dw`. */
  readonly dw?: number;
  /**
   * Makes puts faster and less safe; false by default. All replicas but one acknowledge a put from memory and write it
   * to disk a tenth of a second later. Puts that ask for `dw` are not buffered.
   *
   * A tab that crashes loses what was in its buffer. An acknowledged put is lost if W tabs crash at the same moment
   * and the one replica that flushes it has not finished. `report.inMemory` says how many acknowledgements came from
   * memory. A tab that may have lost writes counts this at its next start (`buffer-lost`).
   */
  readonly buffered?: boolean;
  /**
   * What becomes of concurrent writes.
   * - siblings (the default): all of them are kept, and the reader reconciles them.
   * - last-write-wins: the later one by wall clock is kept.
   * - merge:NAME: all of them are kept. Stores that were opened with a merge of this name read them as one value. NAME
   *   has 1 to 32 characters of a-z, 0-9 and "-".
   */
  readonly policy?: BucketPolicy;
}

export interface BucketGetResult<Value> extends Omit<GetResult, "values"> {
  /** The values of all siblings. */
  readonly values: readonly Value[];
  /** The one value, reconciled if there are siblings; undefined if the key has none. */
  readonly value: Value | undefined;
  /** False if fewer nodes answered than were asked for, so that there may be something newer. */
  readonly reached: boolean;
  /**
   * Present if no node has answered, or if this device's cache or outbox has added to their answer. Without a value it
   * means that the device knows none, not that the key has none.
   */
  readonly local?: true;
}

export interface BucketPutResult extends PutResult {
  /** False if fewer nodes have the write so far than it asked for. `Store.unspread` counts such writes. */
  readonly reached: boolean;
  /** Present if no node has acknowledged the write. It is saved in this device's outbox. */
  readonly local?: true;
}

/**
 * Keys under one name, with one type of value, one way to reconcile siblings and one set of defaults.
 *
 * ```ts
 * const notes = store.bucket<string>("notes");
 * await notes.put("today", "buy milk");
 * ```
 */
export interface Bucket<Value> {
  /**
   * Reads a key. Rejects with a `QuorumError` if too few nodes answer, with an `UnknownMergeError` if there are several
   * values and nothing makes one of them, and with what the codec throws.
   *
   * ```ts
   * const { value = "nothing yet" } = await notes.get("today");
   * ```
   */
  get(key: string, options?: GetOptions): Promise<BucketGetResult<Value>>;
  /**
   * Writes a value. Rejects with an `InvalidArgumentError` if JSON would change it, with a `ValueTooLargeError` above
   * 1 MiB, and with a `QuorumError` if too few nodes store it.
   *
   * ```ts
   * await notes.put("today", "buy tea");
   * ```
   */
  put(key: string, value: Value, options?: PutOptions): Promise<BucketPutResult>;
  /**
   * Deletes a key: all values that a read finds now or, with a `context`, those that its read has seen. Rejects like
   * `get` and `put`.
   *
   * ```ts
   * await notes.delete("yesterday");
   * ```
   */
  delete(key: string, options?: PutOptions): Promise<BucketPutResult>;
  /**
   * Writes a first value, unless the key has one or was deleted; then `created` is false. A key that has expired
   * can be created again. All tabs may call it as they open: equal values count once, and any other write is shown
   * before them. Rejects like `put`.
   *
   * ```ts
   * await notes.create("welcome", "Tap here to write");
   * ```
   */
  create(key: string, value: Value, options?: PutOptions): Promise<BucketPutResult & { readonly created: boolean }>;
  /**
   * Reads the value, passes it to `change` (undefined if there is none) and writes the result with the context of the
   * read. Changes of one key run one after another in all tabs of a browser. If another device wrote in between, and
   * `conflicts` is "newest", the change is made again on what it wrote. To count on many devices at once, use a
   * counter. The value keeps its deadline unless you pass `expiresMs`. Rejects like `get` and `put`, and with what
   * `change` throws.
   *
   * ```ts
   * await store.bucket<number>("visits").update("today", (visits = 0) => visits + 1);
   * ```
   */
  update(
    key: string,
    change: (value: Value | undefined) => Value,
    options?: PutOptions & GetOptions,
  ): Promise<{ value: Value; result: BucketPutResult }>;
  /**
   * What is in the bucket now, sorted by key. Rejects with an `IncompleteListError` if too few nodes answer, unless
   * `offline` is "keep": then it is what there is, and its `complete` is false.
   *
   * ```ts
   * for (const { key, value } of await notes.list({ prefix: "2026-" })) console.log(key, value);
   * ```
   */
  list(options?: ListOptions & { readonly signal?: AbortSignal }): Promise<Listing<Value>>;
  /**
   * One key, kept up to date: the nodes that have it tell of each change. A write of this page is there at once. You
   * get the same object for the same key. Throws an `InvalidKeyError` if it is not a valid key.
   *
   * ```ts
   * notes.live("today").subscribe((text) => (document.title = text ?? "nothing yet"));
   * ```
   */
  live(key: string): LiveValue<Value>;
  /**
   * All keys, or those that the options name, kept up to date and sorted by key. A value that cannot be decoded or
   * merged is left out, and its error is reported like an error of an event listener.
   *
   * ```ts
   * notes.live().subscribe((entries) => console.log(entries.length));
   * ```
   */
  live(options?: ListOptions): Live<readonly Entry<Value>[]>;
  /**
   * Yields the present state and then every new one. It ends when the signal aborts or the store is closed. While too
   * few nodes can tell of changes, it reads every `intervalMs`, 1,000 by default.
   *
   * Throws errors that will not go away, such as an `InvalidKeyError` or an `UnknownMergeError`. If the codec or the
   * reconciler throws, that state is skipped and the error is reported like an error of an event listener.
   *
   * ```ts
   * for await (const { values } of notes.watch("today")) console.log(values);
   * ```
   */
  watch(key: string, options?: GetOptions & { intervalMs?: number }): AsyncIterable<BucketGetResult<Value>>;
}
