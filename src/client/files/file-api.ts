/** The public types of `tabring/files`. */

import type { BucketOptions, ListOptions, Live, Person, UnreadableEntry } from "../api.ts";

/** Options for {@link files}. */
export interface FilesOptions extends Pick<BucketOptions<unknown>, "seal" | "sealedAs"> {
  /**
   * With false, this store removes unused chunks only in {@link Files.collect}. The server of a cluster that forgets
   * still removes them. Defaults to true.
   */
  readonly autoCollect?: boolean;
}

/** A file's metadata. */
export interface FileInfo {
  /** The name under which the file was put. */
  readonly name: string;
  /** The size in bytes. */
  readonly size: number;
  /** The media type that the writer's Blob had, or "". */
  readonly type: string;
  /** Identifies this content of the file. Each put creates a new version. */
  readonly version: string;
  /** When the file was stored according to the writer's clock, in milliseconds since 1970. */
  readonly at: number;
  /** The guest who wrote the file. Absent if a store with the secret wrote it. */
  readonly author?: Person;
  /** True if concurrent puts have left several versions. {@link Files.versions} returns all of them. */
  readonly conflict: boolean;
  /** True if the metadata comes from this device's cache or outbox, and no node has confirmed it. */
  readonly local?: true;
}

/** The result of {@link Files.get}: a standard `File` with its metadata. */
export type StoredFile = File & FileInfo;

/** The result of {@link Files.put}. */
export interface FilePutResult extends FileInfo {
  /** False if some of the file has not reached its write quorum yet. `unspread` counts it until then. */
  readonly reached: boolean;
  /** The number of bytes that an interrupted put had already stored, and that were not sent again. */
  readonly resumedBytes: number;
}

/** The progress of a put or get, in bytes. `loaded` starts again from 0 if the transfer has to start over. */
export interface FileProgress {
  /** The bytes transferred so far. */
  readonly loaded: number;
  /** The size of the file. */
  readonly total: number;
}

/** Options for {@link Files.put}. */
export interface TransferOptions {
  /** Called when the transfer starts, and after each chunk. A put that resolves with `local` skips to the end. */
  readonly onProgress?: (progress: FileProgress) => void;
  /** Cancels the transfer. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Options for {@link Files.get}. */
export interface FileGetOptions extends TransferOptions {
  /** The version to get, from {@link Files.versions}. Defaults to the newest. */
  readonly version?: string;
}

/** The files returned by {@link Files.list}. The additional properties are not enumerable. */
export interface FileListing extends ReadonlyArray<FileInfo> {
  /** False if too few nodes replied, so files may be missing or stale. */
  readonly complete: boolean;
  /** The required nodes that did not reply, as far as they are known. */
  readonly unreached: readonly string[];
  /** The names that are omitted because their metadata cannot be read. */
  readonly unreadable: readonly UnreadableEntry[];
}

/** A live list of files. */
export interface LiveFiles extends Live<readonly FileInfo[]> {
  /** The names that are omitted from `current` because their metadata cannot be read. */
  readonly unreadable: readonly UnreadableEntry[];
}

/** Options for {@link Files.collect}. */
export interface CollectOptions {
  /** Considers only files whose names start with this prefix. */
  readonly prefix?: string;
  /** How long the chunks of a replaced or deleted file are kept. Defaults to 10 minutes. */
  readonly retainMs?: number;
  /** How long an unfinished upload can be resumed before it counts as abandoned. Defaults to 24 hours. */
  readonly abandonedAfterMs?: number;
  /**
   * Also removes the uploads that are counted as `undecided`. This destroys a file whose metadata is only on a device
   * that cannot be reached, so use it only if the absent devices will never return.
   */
  readonly force?: boolean;
  /** Stops the collection. A later one continues its work. */
  readonly signal?: AbortSignal;
}

/** The result of {@link Files.collect}. It counts uploads that no visible file uses. */
export interface CollectReport {
  /** The uploads whose chunks were removed. */
  readonly collected: number;
  /** The bytes that those chunks had, for one replica. */
  readonly bytes: number;
  /** The uploads that are too recent, or that wait for an absent member. A later collection removes them. */
  readonly waiting: number;
  /** The uploads that are kept because a device that cannot be reached may have completed them. */
  readonly undecided: number;
  /** Present if one of two servers is unreachable. Nothing was removed, and the unused uploads count as `waiting`. */
  readonly reached?: false;
}

/**
 * The files of one bucket. Returned by {@link files}.
 *
 * ```ts
 * await files(store, "photos").put("notes.txt", new Blob(["hello"], { type: "text/plain" }));
 * ```
 */
export interface Files {
  /**
   * Stores a Blob or File of up to 100 MiB. It replaces the versions that the name had when the put started. The file
   * is saved on the device first, and other devices see it only once all its chunks are stored. If no node replies, the
   * result has `local: true`, and the file is sent later.
   *
   * Rejects with a `FileTooLargeError`, an `UploadInterruptedError`, or the errors of a bucket's `put`.
   *
   * Offline, it replaces only the versions that the page has seen, and any others stay as a conflict. If nodes reject a
   * chunk, the name keeps its earlier content. After the call has resolved, such a file is listed in `refusedWrites` or
   * reported as `undeliverable`.
   *
   * The Blob waits in Cache Storage, because only that finishes a write after the page has gone. This is impossible for
   * a sealed bucket, on plain HTTP, and while 256 MiB of other Blobs are being saved. Such a file is lost if the page
   * closes before its chunks are on the device's disk, and is listed before then only if it has at most 1 MiB.
   *
   * The file is uploaded directly if the store has no cache, the bucket sets `pr`, `pw` or `dw`, or the device has no
   * room. It is then listed only when it is complete, and a reload interrupts it; put the same content again to resume.
   * While no other node is reachable, a direct upload rejects on a light client or guest, and a member stores it on its
   * own node with `reached: false`.
   *
   * ```ts
   * await files(store, "photos").put("a.txt", new Blob(["a"]), { onProgress: ({ loaded }) => console.log(loaded) });
   * ```
   */
  put(name: string, blob: Blob, options?: TransferOptions): Promise<FilePutResult>;
  /**
   * Reads a file from the device or from nodes, and verifies it. Resolves with undefined if there is no such file or
   * version. Rejects with a `MissingChunkError` or a `CorruptChunkError` rather than return anything but the complete
   * content of one put. While the chunks from a member without a cache are missing, it returns the earlier version.
   *
   * Offline, it also rejects with a `MissingChunkError` if the device knows nothing of the name, which may have a file.
   *
   * ```ts
   * const file = await files(store, "photos").get("a.txt");
   * console.log(await file?.text());
   * ```
   */
  get(name: string, options?: FileGetOptions): Promise<StoredFile | undefined>;
  /**
   * Returns the metadata of a name's versions, newest first: none if there is no file, and several after a conflict.
   * The non-enumerable property `complete` is false if too few nodes replied, so versions may be missing.
   *
   * ```ts
   * for (const { version, size } of await files(store, "photos").versions("a.txt")) console.log(version, size);
   * ```
   */
  versions(
    name: string,
    options?: { readonly signal?: AbortSignal },
  ): Promise<readonly FileInfo[] & { readonly complete?: boolean }>;
  /**
   * Deletes all versions that the name has now. `reached` and `local` mean the same as for a bucket's `delete`.
   *
   * ```ts
   * await files(store, "photos").delete("a.txt");
   * ```
   */
  delete(
    name: string,
    options?: { readonly signal?: AbortSignal },
  ): Promise<{ readonly reached: boolean; readonly local?: true }>;
  /**
   * Lists the metadata of files, sorted by name. It downloads no chunks.
   *
   * ```ts
   * for (const { name, size } of await files(store, "photos").list({ prefix: "2026/" })) console.log(name, size);
   * ```
   */
  list(options?: ListOptions & { readonly signal?: AbortSignal }): Promise<FileListing>;
  /**
   * Returns the live metadata of one file, or undefined while there is none.
   *
   * ```ts
   * files(store, "photos").live("a.txt").subscribe((file) => console.log(file?.version));
   * ```
   */
  live(name: string): Live<FileInfo | undefined>;
  /**
   * Returns a live list of the files' metadata, sorted by name. Calls with the same options return the same object.
   *
   * ```ts
   * files(store, "photos").live().subscribe((all) => console.log(all.length));
   * ```
   */
  live(options?: ListOptions): LiveFiles;
  /**
   * Removes the chunks of replaced, deleted, cancelled and abandoned uploads. Rejects with an `IncompleteListError` or
   * a `QuorumError` if too few nodes reply.
   *
   * All members that are not dormant must be reachable. Even `force` waits for that, and keeps the uploads of a name
   * whose metadata it cannot read. A server cannot read a sealed bucket, so there it collects only files that were
   * deleted online, and whose name is still unused. In a cluster that forgets, a partly sent file of a device that has
   * not returned is removed 30 days after it counts as abandoned.
   *
   * Limits:
   * - A restore of a deleted or replaced file can lose to a collector that runs at the same time, or that cannot see
   *   the restored file. Restore again to repair it. An export that overlaps an upload can lack some of that file's
   *   chunks.
   * - Each chunk is a key, and leaves a tombstone. Chunks that only a dormant member holds can outlive their upload.
   * - If a delete is forgotten before any collector has seen it, the chunks stay for another 30 days.
   * - The chunks of a file that was set aside are collected after 30 days. Restoring it then fails with a
   *   `StorageError`; in a sealed bucket, `get` fails instead.
   *
   * ```ts
   * const { collected, bytes } = await files(store, "photos").collect();
   * ```
   */
  collect(options?: CollectOptions): Promise<CollectReport>;
}
