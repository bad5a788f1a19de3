/** The lists and live values of one bucket, built from the keys that its store follows (`followed-keys.ts`). */

import type { BucketOptions, Entry, ListOptions, Listing, Live, LiveValue } from "../../api.ts";
import { FollowLimitError, IncompleteListError } from "../../base/errors.ts";
import { listOptions } from "../call-options.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { rejectOptions } from "../../driver/arguments.ts";
import { expiring } from "../expiry.ts";
import { LiveSource, reportAside } from "../live.ts";
import type { BucketHost } from "./bucket-host.ts";
import { type Shown, limitReporter } from "./followed-keys.ts";
import { formsOf } from "./key-forms.ts";
import { ListedKeys } from "./listed-keys.ts";
import type { VersionReader } from "./versions.ts";
import { WeakValues } from "./weak-values.ts";

export class BucketLists<Value> {
  readonly #host: BucketHost;
  readonly #name: string;
  readonly #options: BucketOptions<Value>;
  readonly #versions: VersionReader<Value>;
  readonly #live = new WeakValues<Live<unknown>>();
  /** An unchanged entry keeps its object identity, so that frameworks need not re-render it. */
  readonly #entries = new WeakMap<Shown, Entry<Value> | undefined>();

  constructor(host: BucketHost, name: string, options: BucketOptions<Value>, versions: VersionReader<Value>) {
    this.#host = host;
    this.#name = name;
    this.#options = options;
    this.#versions = versions;
  }

  async list(given: unknown): Promise<Listing<Value>> {
    const { signal, ...options } = listOptions("list", given);
    signal?.throwIfAborted();
    const keys = this.#keysOf(options);
    let wake = (): void => undefined;
    const changed = (): void => wake();
    const stop = keys.watch(changed);
    signal?.addEventListener("abort", changed);
    try {
      for (;;) {
        while (!keys.isSettled) {
          await new Promise<void>((resolve) => (wake = resolve));
          signal?.throwIfAborted();
        }
        this.#host.assertOpen();
        const { windows, state, unreached, cutShort } = keys;
        const limited = windows.find(({ isLimited }) => isLimited);
        if (limited !== undefined) throw new FollowLimitError(limited.prefix);
        const hasSomething =
          windows.every(({ hasAnswers }) => hasAnswers) ||
          this.#host.device.serves(`${this.#name}/` as Key, this.#options);
        const isKept = this.#options.offline === "keep" && hasSomething;
        if (state === "offline" && !isKept) throw new IncompleteListError(this.#name, unreached);
        for (const window of windows) window.expire();
        const entries = this.#page(keys, options, (shown) => this.#read(shown));
        if (entries.length === options.limit || cutShort === undefined)
          return listing(entries, state === "live", unreached);
        if (cutShort.isStuck) return listing(entries, false, unreached);
        cutShort.widen();
      }
    } finally {
      stop();
      signal?.removeEventListener("abort", changed);
    }
  }

  live(given: unknown, further: unknown): Live<unknown> {
    // `keys.map(bucket.live)` passes the index as a second argument. A number is not treated as options.
    rejectOptions("live", further);
    if (typeof given === "string" || typeof given === "number")
      return this.#live.of(`key ${given}`, () => this.#liveValue(given));
    const options = listOptions("live", given);
    const { prefix = "", after, limit, reverse = false } = options;
    return this.#live.of(JSON.stringify([prefix, after, limit, reverse]), () => this.#liveList(options));
  }

  #liveValue(given: string | number): LiveValue<Value> {
    const forms = formsOf(this.#name, given, this.#options.keys);
    let entry: Entry<Value> | undefined;
    const source: LiveSource<Value | undefined> = new LiveSource<Value | undefined>(undefined, "loading", () => {
      const show = (): void => {
        const [shown, before] = [key.shown(), entry];
        entry = shown && this.#liveEntry(shown);
        source.set(entry?.value, key.state(), entry?.expiresAt !== before?.expiresAt);
        if (this.#host.closed.aborted) source.end();
      };
      const key = this.#host.followed.watchKey(forms, () => source.refresh(show));
      show();
      return key.stop;
    });
    // Reading `current` brings `entry` up to date.
    const get = () => (source.current === undefined ? undefined : entry?.expiresAt);
    return Object.defineProperty(source, "expiresAt", { get }) as typeof source & LiveValue<Value>;
  }

  #liveList(options: ListOptions): Live<readonly Entry<Value>[]> {
    // Throws immediately if the prefix is invalid.
    formsOf(this.#name, options.prefix ?? "", this.#options.keys);
    // Listeners get a copy, which they may sort.
    let before: readonly Entry<Value>[] = [];
    const source: LiveSource<readonly Entry<Value>[]> = new LiveSource<readonly Entry<Value>[]>([], "loading", () => {
      const keys = this.#keysOf(options);
      const reportLimit = limitReporter(keys.windows);
      let changed: Set<Key> | undefined;
      const show = (): void => {
        const addresses = changed;
        changed = new Set();
        const entries =
          (addresses && keys.windows.length === 1 ? this.#patched(before, addresses, keys, options) : undefined) ??
          this.#page(keys, options, (shown) => this.#liveEntry(shown));
        const isSame = entries.length === before.length && entries.every((entry, i) => entry === before[i]);
        before = entries;
        source.set(isSame ? source.current : [...entries], keys.state);
        if (this.#host.closed.aborted) source.end();
        else if (entries.length !== options.limit) keys.cutShort?.widen();
        reportLimit();
      };
      const stop = keys.watch((addresses) => {
        for (const address of addresses) changed?.add(address);
        source.refresh(show);
      });
      show();
      return stop;
    });
    return source;
  }

  #keysOf(options: ListOptions): ListedKeys {
    return new ListedKeys(this.#host.followed, this.#name, this.#options.keys, options);
  }

  /** Returns the addresses that belong to the list, in list order. */
  #wanted(addresses: Iterable<Key>, { prefix = "", after, reverse }: ListOptions): Key[] {
    const { all } = formsOf(this.#name, prefix, this.#options.keys);
    const isAfter = (key: Key) => after === undefined || precedes(`${this.#name}/${after}`, key, reverse);
    const wanted = [...addresses].filter((key) => isAfter(key) && all.some((form) => key.startsWith(form))).sort();
    return reverse === true ? wanted.reverse() : wanted;
  }

  #page(keys: ListedKeys, options: ListOptions, entryOf: (shown: Shown) => Entry<Value> | undefined): Entry<Value>[] {
    const entries: Entry<Value>[] = [];
    for (const address of this.#wanted(keys.addresses(), options)) {
      const entry = entryOf(keys.shown(address)!);
      if (entry !== undefined && entries.push(entry) === options.limit) break;
    }
    return entries;
  }

  /**
   * Updates the page after some keys have changed, without sorting the other keys again. Returns undefined if a full
   * page has lost an entry, because the entry that should fill the gap is not in `before`.
   */
  #patched(
    before: readonly Entry<Value>[],
    changed: Set<Key>,
    keys: ListedKeys,
    options: ListOptions,
  ): Entry<Value>[] | undefined {
    const { limit = Infinity, reverse } = options;
    const entries: Entry<Value>[] = [];
    let at = 0;
    for (const address of this.#wanted(changed, options)) {
      const key = address.slice(this.#name.length + 1);
      while (at < before.length && precedes(before[at]!.key, key, reverse)) entries.push(before[at++]!);
      // An entry beyond the page must not be read: it would count as seen, and the next put would replace it.
      if (entries.length >= limit) break;
      const shown = keys.shown(address);
      const entry = shown && this.#liveEntry(shown);
      if (entry !== undefined) entries.push(entry);
      if (before[at]?.key !== key) continue;
      if (entry === undefined && before.length === limit) return undefined;
      at++;
    }
    return entries.concat(before.slice(at)).slice(0, limit);
  }

  /** An unreadable value must not end a live list, so it is omitted and its error is reported once. */
  #liveEntry(shown: Shown): Entry<Value> | undefined {
    if (!this.#entries.has(shown))
      try {
        this.#entries.set(shown, this.#read(shown));
      } catch (error) {
        this.#entries.set(shown, undefined);
        reportAside(error);
      }
    return this.#entries.get(shown);
  }

  /** Undefined if the key is deleted. */
  #read({ address, versions, clock, isLocal }: Shown): Entry<Value> | undefined {
    const { values, value, expiresAt } = this.#versions.read(address, versions);
    if (this.#options.overwrites === "seen" && clock.length > 0) this.#host.seen.add(address, clock);
    if (value === undefined) return undefined;
    const at = Math.max(...versions.map((version) => (version.value === null ? 0 : version.at)));
    return {
      key: address.slice(this.#name.length + 1),
      value,
      at,
      conflict: values.length > 1,
      ...expiring(expiresAt),
      ...(isLocal === true && { local: true }),
    };
  }
}

/** The two properties are not enumerable, so that the listing still equals a plain array of its entries. */
function listing<Value>(entries: Entry<Value>[], complete: boolean, unreached: readonly string[]): Listing<Value> {
  const properties = { complete: { value: complete }, unreached: { value: complete ? [] : unreached } };
  return Object.defineProperties(entries, properties);
}

function precedes(a: string, b: string, reverse: boolean | undefined): boolean {
  return reverse === true ? a > b : a < b;
}
