/** Lists and live values of one bucket, made of the keys that its store follows (`followed-keys.ts`). */

import type { Entry, ListOptions, Live } from "../api.ts";
import { IncompleteListError } from "../base/errors.ts";
import { listOptions } from "../call-options.ts";
import type { Key } from "../core/protocol/identifiers.ts";
import type { Sibling } from "../core/replica/dvvset.ts";
import { callAside } from "../driver/request-errors.ts";
import type { FollowedPrefixes } from "./followed-keys.ts";
import { LiveSource } from "../live.ts";

export type Version = Pick<Sibling, "at" | "value"> & { readonly operation: string };

export interface ListedBucket<Value> {
  readonly name: string;
  /** Lists what there is if too few nodes answer. */
  readonly keeps: boolean;
  /** The one value of several versions, and how many there are; see `BucketGetResult`. */
  valueOf(
    address: Key,
    versions: readonly Version[],
  ): { readonly values: readonly Value[]; readonly value: Value | undefined };
  /** The key as the store has it. */
  addressOf(key: string): Promise<Key>;
}

export class BucketLists<Value> {
  readonly #followed: FollowedPrefixes;
  readonly #bucket: ListedBucket<Value>;
  readonly #live = new Map<string, LiveSource<Value | undefined>>();
  /** By the versions that they show. */
  readonly #entries = new WeakMap<readonly Version[], Entry<Value> | null>();

  constructor(followed: FollowedPrefixes, bucket: ListedBucket<Value>) {
    this.#followed = followed;
    this.#bucket = bucket;
  }

  async list(given: unknown): Promise<readonly Entry<Value>[]> {
    const { signal, ...options } = listOptions("list", given);
    signal?.throwIfAborted();
    const keys = this.#followed.of(this.#addressOf(options.prefix));
    let stop = (): void => undefined;
    try {
      await new Promise<void>((resolve, reject) => {
        const look = (): void => {
          if (keys.state !== "loading") resolve();
        };
        signal?.addEventListener("abort", () => reject(signal.reason as Error), { once: true });
        stop = keys.watch(look);
        look();
      });
      if (keys.state === "offline" && !this.#bucket.keeps) throw new IncompleteListError(this.#bucket.name);
      return this.#shown(keys, options);
    } finally {
      stop();
    }
  }

  live(given: unknown): Live<unknown> {
    return typeof given === "string" ? this.#liveValue(given) : this.#liveList(given);
  }

  #liveValue(key: string): Live<Value | undefined> {
    const known = this.#live.get(key);
    if (known !== undefined) return known;
    const source: LiveSource<Value | undefined> = new LiveSource<Value | undefined>(undefined, "loading", () => {
      let stop = (): void => undefined;
      let ended = false;
      const begin = (address: Key): void => {
        if (ended) return;
        const keys = this.#followed.of(address);
        const show = (): void => {
          const versions = [...keys.entries()].find(([other]) => other === address)?.[1];
          source.set(versions === undefined ? undefined : this.#entryOf(address, versions)?.value, keys.state);
        };
        stop = keys.watch(show);
        show();
      };
      this.#bucket.addressOf(key).then(begin, (error: unknown) => callAside(() => rethrow(error)));
      return () => {
        ended = true;
        stop();
      };
    });
    this.#live.set(key, source);
    return source;
  }

  #liveList(given: unknown): Live<readonly Entry<Value>[]> {
    const options = listOptions("live", given);
    const source: LiveSource<readonly Entry<Value>[]> = new LiveSource<readonly Entry<Value>[]>([], "loading", () => {
      const keys = this.#followed.of(this.#addressOf(options.prefix));
      const show = (): void => {
        const entries = this.#shown(keys, options);
        const { current } = source;
        const isSame = entries.length === current.length && entries.every((entry, i) => entry === current[i]);
        source.set(isSame ? current : entries, keys.state);
      };
      const stop = keys.watch(show);
      show();
      return stop;
    });
    return source;
  }

  #addressOf(prefix = ""): string {
    return `${this.#bucket.name}/${prefix}`;
  }

  #shown(
    keys: { entries(): Iterable<readonly [Key, readonly Version[]]> },
    { after, limit }: ListOptions,
  ): readonly Entry<Value>[] {
    const first = this.#addressOf().length;
    const found: Entry<Value>[] = [];
    for (const [address, versions] of keys.entries()) {
      if (after !== undefined && address.slice(first) <= after) continue;
      const entry = this.#entryOf(address, versions);
      if (entry !== undefined) found.push(entry);
    }
    return found.sort((a, b) => (a.key < b.key ? -1 : 1)).slice(0, limit);
  }

  /** Undefined if the key is deleted, or if it has bytes that the codec does not read. */
  #entryOf(address: Key, versions: readonly Version[]): Entry<Value> | undefined {
    let entry = this.#entries.get(versions);
    if (entry === undefined) {
      entry = this.#read(address, versions) ?? null;
      this.#entries.set(versions, entry);
    }
    return entry ?? undefined;
  }

  #read(address: Key, versions: readonly Version[]): Entry<Value> | undefined {
    try {
      const { values, value } = this.#bucket.valueOf(address, versions);
      if (value === undefined) return undefined;
      const at = Math.max(...versions.map((version) => (version.value === null ? 0 : version.at)));
      return { key: address.slice(this.#addressOf().length), value, at, conflict: values.length > 1 };
    } catch (error) {
      callAside(() => rethrow(error));
      return undefined;
    }
  }
}

function rethrow(error: unknown): never {
  throw error;
}
