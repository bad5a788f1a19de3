/**
 * What a store knows of the keys that its lists and live values show: the records under a prefix, as the members tell
 * of them, and this store's own writes until then. Everybody who shows the same prefix shares them.
 *
 * States: loading, live, offline (too few members answer), ended. They are followed while somebody shows them, and for
 * LINGER_MS longer, because the next page of a list often follows.
 *
 * Members with an older build cannot be followed. If they are needed, all keys are read again every POLL_MS.
 */

import type { Live } from "../api.ts";
import type { Followed } from "../core/follow/followed.ts";
import { type DvvSet, type Sibling, sync } from "../core/replica/dvvset.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";

const LINGER_MS: Millis = 3_000;
const POLL_MS: Millis = 1_000;
const AGAIN_MS: Millis = 250;
/** How long an own write is shown without a word of it from the members, once it is stored. */
const OWN_MS: Millis = 2_000;

export interface FollowHost {
  follow(prefix: string, signal: AbortSignal): AsyncIterable<Followed>;
  /** Reads all keys with this prefix from members that cannot be followed. */
  readAll(prefix: string, signal: AbortSignal): Promise<readonly { readonly key: Key; readonly set: DvvSet }[]>;
  after(ms: Millis, callback: () => void): () => void;
  isOpen(): boolean;
}

const NOTHING: Followed = { records: [], complete: false, waits: false, older: false };

/** A write of this store that the members have not told of yet. */
type OwnWrite = Pick<Sibling, "at" | "value"> & { readonly operation: string };

export class FollowedKeys {
  readonly #host: FollowHost;
  readonly #prefix: string;
  readonly #stopped: () => void;
  readonly #records = new Map<Key, DvvSet>();
  readonly #own = new Map<Key, OwnWrite>();
  readonly #watchers = new Set<() => void>();
  #state: Live<unknown>["state"] = "loading";
  #following: AbortController | undefined;
  #older = false;
  #isPolling = false;
  #cancelLinger: () => void = () => undefined;

  /** `stopped` is called when nobody has watched for a while. */
  constructor(host: FollowHost, prefix: string, stopped: () => void) {
    this.#host = host;
    this.#prefix = prefix;
    this.#stopped = stopped;
  }

  get state(): Live<unknown>["state"] {
    return this.#state;
  }

  /** Each key with its siblings, deleted ones included. An own write that is on its way stands alone. */
  *entries(): Generator<readonly [Key, readonly OwnWrite[]]> {
    for (const [key, { siblings }] of this.#records) {
      const own = this.#own.get(key);
      yield [key, own === undefined ? siblings : [own]];
    }
    for (const [key, own] of this.#own) if (!this.#records.has(key)) yield [key, [own]];
  }

  /** Calls `changed` after each change, until the returned function is called. */
  watch(changed: () => void): () => void {
    const watcher = (): void => changed();
    this.#watchers.add(watcher);
    this.#cancelLinger();
    if (this.#following === undefined) void this.#follow();
    return () => {
      if (!this.#watchers.delete(watcher) || this.#watchers.size > 0) return;
      this.#cancelLinger = this.#host.after(LINGER_MS, () => this.#stop());
    };
  }

  /** This store writes a key. Returns what is to be called when it has, or could not. */
  writes(key: Key, { operation, at, value }: OwnWrite): (stored: boolean) => void {
    if (this.#following === undefined || !key.startsWith(this.#prefix)) return () => undefined;
    // The caller may use its buffer again.
    const write = { operation, at, value: value === null ? null : new Uint8Array(value) };
    this.#own.set(key, write);
    this.#changed();
    const end = (): void => {
      if (this.#own.get(key) !== write) return;
      this.#own.delete(key);
      this.#changed();
    };
    return (stored) => {
      if (!stored || this.#shows(key, write)) end();
      else this.#host.after(OWN_MS, end);
    };
  }

  #stop(): void {
    this.#following?.abort();
    this.#stopped();
  }

  async #follow(): Promise<void> {
    const following = new AbortController();
    const { signal } = following;
    this.#following = following;
    while (!signal.aborted && this.#host.isOpen()) {
      try {
        for await (const followed of this.#host.follow(this.#prefix, signal)) {
          if (signal.aborted) return;
          this.#take(followed);
          if (followed.older && !this.#isPolling) void this.#poll(signal);
        }
      } catch {
        // The node is closed for now, or nobody can be asked. The store may come back with its page.
        if (!signal.aborted) this.#take({ ...NOTHING, waits: this.#state === "loading" });
      }
      if (!signal.aborted) await this.#pause(AGAIN_MS);
    }
  }

  async #poll(signal: AbortSignal): Promise<void> {
    this.#isPolling = true;
    while (!signal.aborted && this.#older) {
      const records = await this.#host.readAll(this.#prefix, signal).catch(() => undefined);
      if (!signal.aborted && this.#older && records !== undefined) this.#merge(records, "live");
      await this.#pause(POLL_MS);
    }
    this.#isPolling = false;
  }

  #pause(ms: Millis): Promise<void> {
    return new Promise((resolve) => void this.#host.after(ms, resolve));
  }

  #take({ records, complete, waits, older }: Followed): void {
    this.#older = older;
    const isPolled = older && this.#state === "live";
    this.#merge(records, complete || isPolled ? "live" : waits ? this.#state : "offline");
  }

  #merge(records: Followed["records"], state: Live<unknown>["state"]): void {
    if (records.length === 0 && state === this.#state) return;
    this.#state = state;
    for (const { key, set } of records) {
      const before = this.#records.get(key);
      this.#records.set(key, before === undefined ? set : sync(before, set));
      const own = this.#own.get(key);
      if (own !== undefined && this.#shows(key, own)) this.#own.delete(key);
    }
    this.#changed();
  }

  #shows(key: Key, { operation }: OwnWrite): boolean {
    return this.#records.get(key)?.siblings.some((sibling) => sibling.operation === operation) === true;
  }

  #changed(): void {
    for (const watcher of [...this.#watchers]) watcher();
  }
}

/** The followed keys of a store, by prefix. */
export class FollowedPrefixes {
  readonly #host: FollowHost;
  readonly #prefixes = new Map<string, FollowedKeys>();

  constructor(host: FollowHost) {
    this.#host = host;
  }

  /** Ask for it anew each time: it is given up when nobody watches. */
  of(prefix: string): FollowedKeys {
    const stopped = (): void => void this.#prefixes.delete(prefix);
    const known = this.#prefixes.get(prefix) ?? new FollowedKeys(this.#host, prefix, stopped);
    this.#prefixes.set(prefix, known);
    return known;
  }

  /** See `FollowedKeys.writes`. */
  writes(key: Key, write: OwnWrite): (stored: boolean) => void {
    const ends = [...this.#prefixes.values()].map((followed) => followed.writes(key, write));
    return (stored) => {
      for (const end of ends) end(stored);
    };
  }
}
