/** The bucket of one `files` object: its keys, its manifests, and the quorums and retries of its requests. */

import { BoundedMap } from "../../base/bounded-map.ts";
import { type Clock, joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import type { Bucket, BucketGetResult, BucketOptions, Codec, ReadSibling, Store } from "../api.ts";
import { composed } from "../../base/spellings.ts";
import { type Horizon, horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { FileSending, replicate, takeBack } from "../offline/file-sending.ts";
import { type BucketSeal, sealOf } from "../store/buckets/bucket-seal.ts";
import type { ExtensionHost } from "../store/extension-host.ts";
import { MANIFEST, type Manifest, newestFirst } from "./formats.ts";
import { TransferSlots } from "./transfer-slots.ts";

/** A request is retried for this long. Rate limits get longer, because they pass for certain. */
const STALLED_MS: Millis = 30_000;
const THROTTLED_MS: Millis = 300_000;
const RETRY_MS: Millis = 250;

export type Sealing = Pick<BucketOptions<unknown>, "seal" | "sealedAs">;

/** One of the manifests that a name has. */
export interface Version {
  readonly manifest: Manifest;
  readonly sibling: Pick<ReadSibling, "dots" | "author">;
}

/** The result of reading a name. `versions` is sorted newest first, and omits values that are not manifests. */
export type Current = BucketGetResult<Manifest | null> & { readonly versions: readonly Version[] };

export type Cipher = Pick<NonNullable<BucketSeal["cipher"]>, "seal" | "open">;

const PLAIN: Cipher = { seal: (_, bytes) => bytes, open: (_, bytes) => bytes };
/** A forgotten name loses nothing, because a write then goes by the ages of its versions. */
const SEEN_NAMES_MAX = 1_024;
const slotsOfStores = new WeakMap<ExtensionHost, readonly [TransferSlots, TransferSlots]>();

/** Errors are compared by code, because the store may come from another bundle. */
export function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | undefined)?.code;
}

/** Whether a request failed only because nodes did not reply. A full disk does not count. */
export function isAbsence(error: unknown): boolean {
  if (codeOf(error) === "quorum") return (error as { readonly refused: readonly string[] }).refused.length === 0;
  return codeOf(error) === "not-ready" || codeOf(error) === "timed-out";
}

export class FileBucket {
  readonly store: Store;
  readonly host: ExtensionHost;
  readonly name: string;
  readonly slots: TransferSlots;
  /** For reading Blobs, which must not wait for the network. */
  readonly readSlots: TransferSlots;
  readonly manifests: Record<"keep" | "fail", Bucket<Manifest | null>>;
  readonly #sealing: Sealing;
  readonly #seal: BucketSeal | undefined;
  readonly #seen = new BoundedMap<string, Clock>(SEEN_NAMES_MAX);

  constructor(store: Store, host: ExtensionHost, name: string, sealing: Sealing) {
    this.store = store;
    this.host = host;
    host.files().code = { FileSending, replicate, takeBack };
    this.name = name;
    this.#sealing = sealing;
    [this.slots, this.readSlots] = slotsOfStores.get(host) ?? [new TransferSlots(), new TransferSlots()];
    slotsOfStores.set(host, [this.slots, this.readSlots]);
    this.manifests = this.open(MANIFEST, () => null);
    this.#seal = sealOf(store.status.cluster, { ...sealing, codec: MANIFEST });
  }

  /** Converts values to and from their stored form, as the bucket does. Keys are full keys. */
  async cipher(): Promise<Cipher> {
    await this.#seal?.load();
    return this.#seal?.cipher ?? PLAIN;
  }

  get isSealed(): boolean {
    return this.#seal !== undefined;
  }

  keyOf(name: string): Key {
    return `${this.name}/files/${name}` as Key;
  }

  /**
   * Opens the bucket twice: with and without the device's cache and outbox. Only lists may include the keys under other
   * spellings of the bucket's name; see `spelled-files.ts`.
   */
  open<Value>(
    codec: Codec<Value>,
    reconcile: NonNullable<BucketOptions<Value>["reconcile"]>,
    keys: "exact" | "composed" = "exact",
  ): Record<"keep" | "fail", Bucket<Value>> {
    // Last-write-wins from `setBucket` would drop a concurrent file, or a commit that a collector must see.
    const options = { ...this.#sealing, codec, reconcile, keys, policy: "siblings" } as const;
    const open = (offline: "keep" | "fail") => this.store.bucket(this.name, { ...options, offline });
    return { keep: open("keep"), fail: open("fail") };
  }

  /** The versions of a name that this object has read or written lately. A device without a cache knows no others. */
  seenOf(name: string): Clock {
    return this.#seen.get(name) ?? [];
  }

  noteSeen(name: string, clock: Clock): void {
    this.#seen.set(name, joinClocks(this.seenOf(name), clock));
  }

  async current(name: string, offline: "keep" | "fail", signal?: AbortSignal): Promise<Current> {
    const read = () => this.manifests[offline].get(`files/${name}`, { ...(signal && { signal }) });
    const got = await this.retrying(read, signal, 0);
    this.noteSeen(name, got.clock);
    const live = got.siblings.filter(({ value }) => value !== null);
    const versions = got.values.flatMap((manifest, i) => (manifest === null ? [] : [{ manifest, sibling: live[i]! }]));
    return { ...got, versions: versions.sort((a, b) => newestFirst(a.manifest, b.manifest)) };
  }

  /** Undefined unless the cluster forgets. */
  get horizon(): Horizon | undefined {
    return horizonOf(this.host.files().device.contact.view);
  }

  /** The nodes that hold this key of the bucket. */
  holdersOf(key: string): { readonly all: string[]; readonly reachable: string[] } {
    const list = this.store.preferenceList(`${this.name}/${key}`);
    const holders = list.filter(({ role }) => role === "owner" || role === "holder");
    const ids = (entries: typeof list) => entries.map(({ node }) => node);
    return { all: ids(holders), reachable: ids(holders.filter(({ reachable }) => reachable)) };
  }

  /** True if no node, not even this one, would receive a request. */
  get isCutOff(): boolean {
    const { role, reachable } = this.store.status;
    return role === "light" && reachable === 0;
  }

  /** The bucket's quorum, and the part of it that the reachable nodes can supply. */
  quorum(kind: "r" | "w"): { readonly wanted: number; readonly possible: number } {
    const { parameters, reachable } = this.store.status;
    const settings = this.store.buckets().find(({ name }) => composed(name) === composed(this.name))?.properties;
    const { contact } = this.host.files().device;
    const wanted = kind === "w" ? contact.writersOf(this.keyOf(""), undefined) : (settings?.r ?? parameters?.r ?? 1);
    return { wanted, possible: Math.max(1, Math.min(wanted, reachable)) };
  }

  /** Retries a request while the store is overloaded or rate-limited, and for `absentMs` while nodes do not reply. */
  async retrying<Result>(request: () => Promise<Result>, signal?: AbortSignal, absentMs = STALLED_MS): Promise<Result> {
    for (const startedAt = this.host.silence().now(); ; await this.pause(RETRY_MS, signal))
      try {
        signal?.throwIfAborted();
        return await request();
      } catch (error) {
        signal?.throwIfAborted();
        const limitMs = codeOf(error) === "overloaded" ? THROTTLED_MS : isAbsence(error) ? absentMs : 0;
        if (this.host.over.aborted || this.host.silence().now() - startedAt >= limitMs) throw error;
      }
  }

  /** Waits for `ms`, or until the signal aborts or the store closes. */
  pause(ms: Millis, signal?: AbortSignal): Promise<void> {
    const signals = signal === undefined ? [this.host.over] : [this.host.over, signal];
    if (signals.some(({ aborted }) => aborted)) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        for (const each of signals) each.removeEventListener("abort", end);
        resolve();
      };
      const cancel = this.host.after(ms, end);
      for (const each of signals) each.addEventListener("abort", end);
    });
  }
}
