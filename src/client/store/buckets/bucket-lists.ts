/** The lists and live values of one bucket, built from the keys that its store follows (`followed-keys.ts`). */

import type {
  BucketOptions,
  Entry,
  ListOptions,
  Listing,
  Live,
  LiveList,
  LiveValue,
  UnreadableEntry,
} from "../../api.ts";
import { bytesEqual } from "../../../base/bytes.ts";
import { FollowLimitError, IncompleteListError } from "../../../base/errors.ts";
import { listOptions } from "../call-options.ts";
import { refuseMissing } from "../missing-arguments.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { rejectOptions } from "../../../host/driver/arguments.ts";
import { within } from "../../../host/driver/time-limit.ts";
import { canStandFor, deepCopy } from "../../values/copies.ts";
import { expiring } from "../../values/expiry.ts";
import { LiveSource, UNREAD_VALUES, isSignedOut, reportAside, warnAside } from "../../values/live.ts";
import type { BucketHost } from "./bucket-host.ts";
import { BurstPacer } from "./burst-pacer.ts";
import { limitReporter } from "./followed-prefixes.ts";
import { formsOf, keyWithin } from "./key-forms.ts";
import { ListedKeys, listOrder } from "./listed-keys.ts";
import { SealError } from "./seal-error.ts";
import type { Shown } from "./shown.ts";
import { type VersionReader, hasGuestValue, hasRivalDelete } from "./versions.ts";
import { WeakValues } from "./weak-values.ts";

const LOAD_AGAIN_MS = 5_000;
const NO_VALUES = Object.freeze([]);
const ENTRY_FACTS = ["at", "conflict", "revived", "expiresAt", "author", "local"] as const;

/** The values of a key's siblings. `reveal` notes that the page has got the hidden ones; see `SeenVersions.show`. */
interface AllValues<Value> {
  readonly values: readonly Value[];
  readonly reveal?: (() => void) | undefined;
}

export class BucketLists<Value> {
  readonly #host: BucketHost;
  readonly #name: string;
  readonly #options: BucketOptions<Value>;
  readonly #versions: VersionReader<Value>;
  readonly #live = new WeakValues<Live<unknown>>();
  readonly #entries = new WeakMap<Shown, Entry<Value> | undefined>();
  /** The latest versions that each live entry stands for. */
  readonly #sources = new WeakMap<Entry<Value>, Shown>();
  /** The values of keys with a conflict. Such a key has no entry if a concurrent delete is the newest write. */
  readonly #conflicts = new WeakMap<Shown, AllValues<Value>>();
  readonly #failures = new WeakMap<Shown, UnreadableEntry>();
  #lastLogged = "";

  constructor(host: BucketHost, name: string, options: BucketOptions<Value>, versions: VersionReader<Value>) {
    this.#host = host;
    this.#name = name;
    this.#options = options;
    this.#versions = versions;
  }

  async list(given: unknown): Promise<Listing<Value>> {
    const asked = listOptions("list", given);
    const options = this.#withStoredAfter(asked);
    // A cursor from another visit may be a key that an exact bucket or an early release has stored decomposed.
    const isStored = options.after !== asked.after && (await this.#isStored(asked.after!, asked.signal));
    return this.#list(isStored ? asked : options, (shown, unreadable) => this.#listEntry(shown, unreadable));
  }

  /** `after` is a key like any other: it must be valid, and its Unicode forms count as one. */
  #withStoredAfter<Options extends ListOptions>(options: Options): Options {
    const { after } = options;
    if (after === undefined) return options;
    const { all, fresh } = formsOf(this.#name, after, this.#options.keys);
    const { seen, device } = this.#host;
    const stored = all.length > 1 ? all.find((form) => seen.of(form)?.clock.length || device.knows(form)) : undefined;
    return { ...options, after: keyWithin(this.#name, stored ?? fresh) };
  }

  async #isStored(key: string, signal: AbortSignal | undefined): Promise<boolean> {
    const exact = new BucketLists(this.#host, this.#name, { ...this.#options, keys: "exact" }, this.#versions);
    const found = await exact.stored(key, signal, 1).catch(() => []);
    return found[0]?.key === key;
  }

  /** Lists the keys that have a value in any sibling, without decoding it. */
  stored(prefix: string, signal: AbortSignal | undefined, limit?: number): Promise<Listing<Shown>> {
    return this.#list({ prefix, ...(limit && { limit }), ...(signal && { signal }) }, (shown) =>
      shown.versions.some(({ value }) => value !== null)
        ? { key: keyWithin(this.#name, shown.address), value: shown, at: 0, conflict: false }
        : undefined,
    );
  }

  async #list<Listed>(
    { signal, ...options }: ListOptions & { readonly signal?: AbortSignal },
    entryOf: (shown: Shown, unreadable: UnreadableEntry[]) => Entry<Listed> | undefined,
  ): Promise<Listing<Listed>> {
    const { seal } = this.#versions;
    // Wait in the same way as writes do, so that the list includes the writes that were started before it.
    if (seal) await within(this.#host, undefined, seal.load(), "its code to load");
    signal?.throwIfAborted();
    let wake = (): void => undefined;
    const changed = (): void => wake();
    const keys = this.#keysOf(options, changed);
    signal?.addEventListener("abort", changed);
    try {
      for (;;) {
        while (!keys.isSettled) {
          await new Promise<void>((resolve) => (wake = resolve));
          signal?.throwIfAborted();
        }
        this.#host.assertOpen();
        if (keys.watched.refusal !== undefined) throw keys.watched.refusal;
        const { windows, state, unreached, cutShort } = keys;
        const limited = windows.find(({ isLimited }) => isLimited);
        if (limited !== undefined) throw new FollowLimitError(limited.prefix);
        const hasSomething =
          windows.every(({ hasAnswers }) => hasAnswers) ||
          this.#host.device.serves(`${this.#name}/` as Key, this.#options);
        const isKept = this.#options.offline === "keep" && hasSomething;
        // A bucket that is not kept offline counts nodes, as its reads do, so this device's tabs can form its quorum.
        const hasQuorum = windows.every((window) => window.state === "live");
        if (!hasQuorum && !isKept) throw new IncompleteListError(this.#name, unreached);
        for (const window of windows) window.expire();
        const unreadable: UnreadableEntry[] = [];
        const entries = this.#page(keys, options, (shown) => entryOf(shown, unreadable));
        const isWhole = entries.length === options.limit || cutShort === undefined;
        if (isWhole || cutShort.isStuck) {
          const failure = sealFailure(entries, unreadable, options);
          if (failure !== undefined) throw failure;
          return listing(entries, isWhole && state === "live", unreached, unreadable);
        }
        cutShort.widen();
      }
    } finally {
      keys.watched.stop();
      signal?.removeEventListener("abort", changed);
    }
  }

  live(all: readonly unknown[]): Live<unknown> {
    const [given, further] = all;
    refuseMissing("The argument of live", all, 0, "follow the whole bucket");
    // `keys.map(bucket.live)` passes the index as a second argument. A number is not treated as options.
    rejectOptions("live", further);
    if (typeof given === "string" || typeof given === "number")
      return this.#live.of(`key ${given}`, () => this.#liveValue(given));
    const options = this.#withStoredAfter(listOptions("live", given));
    const { prefix = "", after, limit, reverse = false } = options;
    return this.#live.of(JSON.stringify([prefix, after, limit, reverse]), () => this.#liveList(options));
  }

  #liveValue(given: string | number): LiveValue<Value> {
    const forms = formsOf(this.#name, given, this.#options.keys);
    let entry: Entry<Value> | undefined;
    let values: readonly Value[] = NO_VALUES;
    let conflict: AllValues<Value> | undefined;
    const source: LiveSource<Value | undefined> = this.#source<Value | undefined>(undefined, () => {
      const show = (): void => {
        const shown = key.shown();
        const before = entry;
        entry = shown && this.#kept(before, shown, this.#liveEntry(shown, undefined, before));
        const error = this.#logged(key.refusal()) ?? (shown && this.#failures.get(shown)?.error);
        conflict = shown && this.#conflicts.get(shown);
        const next = conflict?.values ?? (entry ? [entry.value] : NO_VALUES);
        const isSame = next.length === values.length && next.every((one, i) => canStandFor(values[i], one));
        const isReplaced = (entry !== undefined || !conflict) && entry?.value !== before?.value;
        if (!isSame || isReplaced) values = next;
        const hasChanged = !isSame || entry?.expiresAt !== before?.expiresAt || entry?.author !== before?.author;
        source.set(entry?.value, key.state(), hasChanged, error);
        if (this.#host.closed.aborted) source.end();
      };
      const key = this.#host.followed.watchKey(forms, () => source.refresh(show));
      show();
      return key.stop;
    });
    // Reading `current` or `state` brings `entry` and `values` up to date.
    const field = (name: keyof Entry<Value>) => ({
      get: () => (source.shared === undefined ? undefined : entry?.[name]),
    });
    const peek = () => source.state && (isSignedOut(this.#host.closed) ? NO_VALUES : source.copies.of(values));
    const get = () => {
      const copies = peek();
      conflict?.reveal?.();
      return copies;
    };
    const siblings = { values: { get }, [UNREAD_VALUES]: { get: peek } };
    const fields = { expiresAt: field("expiresAt"), author: field("author"), ...siblings };
    return Object.defineProperties(source, fields) as typeof source & LiveValue<Value>;
  }

  #liveList(options: ListOptions): LiveList<Value> {
    // Throws immediately if the prefix is invalid.
    formsOf(this.#name, options.prefix ?? "", this.#options.keys);
    let before: readonly Entry<Value>[] = [];
    let unreadable: readonly UnreadableEntry[] = [];
    const source: LiveSource<readonly Entry<Value>[]> = this.#source<readonly Entry<Value>[]>([], () => {
      let changed: Set<Key> | undefined;
      const show = (): void => {
        const refusal = this.#logged(keys.watched.refusal);
        const failures = new Set<UnreadableEntry>();
        const entryOf = (shown: Shown) => {
          const former = entryIn(before, keyWithin(this.#name, shown.address), options.reverse);
          return this.#kept(former, shown, this.#liveEntry(shown, failures, former));
        };
        // Patching does not visit unchanged keys, so it would lose track of the unreadable ones.
        const addresses = keys.windows.length === 1 && unreadable.length === 0 ? changed : undefined;
        changed = refusal ? undefined : new Set();
        const entries = refusal
          ? []
          : ((addresses && this.#patched(before, addresses, keys, options, entryOf)) ??
            this.#page(keys, options, entryOf));
        const isSame = areSame(entries, before) && areSame([...failures], unreadable);
        if (!isSame) [before, unreadable] = [entries, [...failures]];
        const error = refusal ?? sealFailure(entries, unreadable, options);
        source.set(isSame ? source.shared : entries, keys.state, false, error);
        if (this.#host.closed.aborted) source.end();
        else if (!refusal && entries.length !== options.limit) keys.cutShort?.widen();
        reportLimit();
      };
      const keys = this.#keysOf(options, (addresses) => {
        for (const address of addresses) changed?.add(address);
        const isUrgent = keys.state !== state || this.#host.closed.aborted || this.#host.followed.isEdited(addresses);
        state = keys.state;
        source.refresh(show, pacer.defers(addresses.length, before.length) && !isUrgent);
        const listings = keys.windows.reduce((sum, window) => sum + window.localListings, 0);
        if (listings !== localListings) pacer.onLastChanges();
        localListings = listings;
      });
      keys.showsArrivals = this.#options.offline === "keep";
      let localListings = 0;
      let { state } = keys;
      const pacer = new BurstPacer(this.#host, () => source.refresh(show));
      const reportLimit = limitReporter(keys);
      show();
      return () => {
        pacer.stop();
        keys.watched.stop();
      };
    });
    // Reading `current` brings `unreadable` up to date.
    const get = () => source.shared && (isSignedOut(this.#host.closed) ? [] : source.copies.of(unreadable));
    return Object.defineProperty(source, "unreadable", { get }) as typeof source & LiveList<Value>;
  }

  /** Creates a live source that, in a sealed bucket, starts once the cipher has loaded. */
  #source<Current>(empty: Current, start: () => () => void): LiveSource<Current> {
    const { seal } = this.#versions;
    const source: LiveSource<Current> = new LiveSource(empty, "loading", () => {
      if (seal === undefined || seal.cipher !== undefined) return start();
      let stop: (() => void) | undefined;
      let isStopped = false;
      const load = async (): Promise<void> => {
        await seal.load().catch((error: unknown) => source.set(empty, "offline", false, error as Error));
        if (isStopped) return;
        if (seal.cipher !== undefined || this.#host.closed.aborted) stop = start();
        else stop = this.#host.after(LOAD_AGAIN_MS, () => void load());
        // A listener may have unsubscribed when it received the first value.
        if (isStopped) stop();
      };
      void load();
      return () => {
        isStopped = true;
        stop?.();
      };
    });
    return source.emptyOnSignOut(this.#host.closed, empty);
  }

  #logged(refusal: Error | undefined): Error | undefined {
    if (refusal === undefined || refusal.message === this.#lastLogged) return refusal;
    this.#lastLogged = refusal.message;
    warnAside(this.#name, refusal);
    return refusal;
  }

  #keysOf(options: ListOptions, changed: (keys: readonly Key[]) => void): ListedKeys {
    return new ListedKeys(this.#host.followed, this.#name, this.#options.keys, options, changed);
  }

  /** Returns the addresses that belong to the list, in list order. */
  #wanted(addresses: Iterable<Key>, { prefix = "", after, reverse }: ListOptions): Key[] {
    const { all } = formsOf(this.#name, prefix, this.#options.keys);
    const isAfter = (key: Key) => after === undefined || precedes(after, keyWithin(this.#name, key), reverse);
    const wanted = [...addresses].filter((key) => isAfter(key) && all.some((form) => key.startsWith(form)));
    return wanted.sort(listOrder(this.#name, reverse));
  }

  #page<Listed>(keys: ListedKeys, options: ListOptions, entryOf: (shown: Shown) => Listed | undefined): Listed[] {
    const entries: Listed[] = [];
    let lastKey: string | undefined;
    // The window of a queue collects many tombstones. Those that a live list has marked as seen need no sorting.
    const isPast = (shown: Shown) => shown.versions.every(({ value }) => value === null) && this.#entries.has(shown);
    for (const address of this.#wanted(keys.addresses(isPast), options)) {
      const key = keyWithin(this.#name, address);
      // A key that exists under two spellings of the bucket's name is listed once, with the value that a get returns.
      const entry = key === lastKey ? undefined : entryOf(keys.shown(address)!);
      if (entry === undefined) continue;
      lastKey = key;
      if (entries.push(entry) === options.limit) break;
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
    entryOf: (shown: Shown) => Entry<Value> | undefined,
  ): Entry<Value>[] | undefined {
    const { limit = Infinity, reverse } = options;
    const entries: Entry<Value>[] = [];
    let at = 0;
    for (const address of this.#wanted(changed, options)) {
      const key = keyWithin(this.#name, address);
      const place = Math.max(at, placeIn(before, key, reverse));
      while (at < place) entries.push(before[at++]!);
      // An entry beyond the page must not be read: it would count as seen, and the next put would replace it.
      if (entries.length >= limit) break;
      const shown = keys.shown(address);
      const entry = shown && entryOf(shown);
      if (entry !== undefined) entries.push(entry);
      if (before[at]?.key !== key) continue;
      if (entry === undefined && before.length === limit) return undefined;
      at++;
    }
    const all = entries.concat(before.slice(at));
    return all.length > limit ? all.slice(0, limit) : all;
  }

  /** An unreadable value must not end a live list, so it is omitted and its error is reported once. */
  #liveEntry(shown: Shown, failures?: Set<UnreadableEntry>, former?: Entry<Value>): Entry<Value> | undefined {
    if (!this.#entries.has(shown))
      try {
        this.#entries.set(
          shown,
          (former && this.#confirmed(former, this.#sources.get(former), shown)) ?? this.#read(shown),
        );
      } catch (error) {
        this.#entries.set(shown, undefined);
        this.#failures.set(shown, this.#unreadable(shown, error));
        if (this.#tolerates(shown) || error instanceof SealError) warnAside(shown.address, error);
        else reportAside(error);
      }
    const failure = this.#failures.get(shown);
    if (failure !== undefined) failures?.add(failure);
    return this.#entries.get(shown);
  }

  /** The entry of a write that has only lost `local`, whose value need not be decoded again. */
  #confirmed({ local, ...entry }: Entry<Value>, source: Shown | undefined, shown: Shown): Entry<Value> | undefined {
    if (local !== true || shown.isLocal === true || source === undefined) return undefined;
    const [was, is] = [source.versions[0]!, shown.versions[0]!];
    const hasSameFacts = was.operation === is.operation && was.at === is.at && was.author === is.author;
    if (!hasSameFacts || was.expiresAt !== is.expiresAt || is.value === null || !hasSameBytes(source, shown))
      return undefined;
    this.#markSeen(shown, entry.value);
    return entry;
  }

  /**
   * An unchanged entry keeps its identity, and so does the unchanged value of a changed entry. One write passes through
   * several states, and a form that copies the value at each of them would lose what was typed in between.
   */
  #kept(before: Entry<Value> | undefined, shown: Shown, entry: Entry<Value> | undefined): Entry<Value> | undefined {
    if (entry === undefined) return undefined;
    const source = before && this.#sources.get(before);
    if (source === shown) return before;
    let kept = entry;
    // Equal bytes also cover a generated default, and an instance that cannot be compared.
    if (before && canStandFor(before.value, entry.value, source && hasSameBytes(source, shown))) {
      const [values = [], earlier = []] = [shown, source].map((each) => each && this.#conflicts.get(each)?.values);
      const isSame =
        ENTRY_FACTS.every((name) => before[name] === entry[name]) &&
        values.length === earlier.length &&
        values.every((one, i) => canStandFor(earlier[i], one));
      kept = isSame ? before : withValues({ ...entry, value: before.value }, this.#conflicts.get(shown));
    }
    this.#sources.set(kept, shown);
    return kept;
  }

  /** Guests can write any bytes, so their values must not be able to make a whole list fail. */
  #tolerates({ versions }: Shown): boolean {
    return this.#options.unreadable === "report" || hasGuestValue(versions);
  }

  #listEntry(shown: Shown, unreadable: UnreadableEntry[]): Entry<Value> | undefined {
    try {
      return this.#read(shown);
    } catch (error) {
      if (!this.#tolerates(shown)) throw error;
      unreadable.push(this.#unreadable(shown, error));
      return undefined;
    }
  }

  #unreadable({ address, versions, clock }: Shown, error: unknown): UnreadableEntry {
    this.#host.conflicts.check(this.#versions, address, versions, clock);
    // The caller learns of this value, so its next put must replace it. A sealed bucket's put checks the seal first.
    if (this.#options.unreadable === "report" && clock.length > 0) this.#host.seen.add(address, clock);
    return { key: keyWithin(this.#name, address), error: error as Error };
  }

  #markSeen(shown: Shown, value: Value | undefined): AllValues<Value>["reveal"] {
    const { address, versions } = shown;
    const clock = this.#host.conflicts.check(this.#versions, address, versions, shown.clock, value);
    if (this.#options.overwrites !== "seen" || clock.length === 0) return undefined;
    return this.#host.seen.show(address, clock, this.#versions.conflicting(address, versions));
  }

  /** Undefined if the key is deleted. */
  #read(shown: Shown): Entry<Value> | undefined {
    const { address, versions, isLocal } = shown;
    const { values, value, expiresAt, author } = this.#versions.read(address, versions);
    const reveal = this.#markSeen(shown, value);
    const conflict = values.length > (value === undefined ? 0 : 1) ? { values, reveal } : undefined;
    if (conflict) this.#conflicts.set(shown, conflict);
    if (value === undefined) return undefined;
    const at = Math.max(...versions.map((version) => (version.value === null ? 0 : version.at)));
    const entry: Entry<Value> = {
      key: keyWithin(this.#name, address),
      value,
      at,
      conflict: values.length > 1,
      ...(hasRivalDelete(versions) && { revived: true }),
      ...expiring(expiresAt),
      ...(author !== undefined && { author }),
      ...(isLocal === true && { local: true }),
    };
    return withValues(entry, conflict);
  }
}

/**
 * A program that compares or serializes entries does not expect the siblings, so they are not enumerable. A copy of the
 * entry takes over the getter without calling it, and so has to get values of its own from it.
 */
function withValues<Value>(entry: Entry<Value>, conflict: AllValues<Value> | undefined): Entry<Value> {
  if (conflict === undefined) return entry;
  const copies = new WeakMap<object, readonly Value[]>();
  return Object.defineProperty(entry, "values", {
    get(this: object) {
      conflict.reveal?.();
      if (!copies.has(this)) copies.set(this, deepCopy(conflict.values));
      return copies.get(this);
    },
  });
}

function hasSameBytes({ versions: a }: Shown, { versions: b }: Shown): boolean {
  return a.length === 1 && b.length === 1 && bytesEqual(a[0]!.value!, b[0]!.value!);
}

function entryIn<Value>(entries: readonly Entry<Value>[], key: string, reverse?: boolean): Entry<Value> | undefined {
  const entry = entries[placeIn(entries, key, reverse)];
  return entry?.key === key ? entry : undefined;
}

/** The number of entries that precede the key, by binary search. */
function placeIn(entries: readonly Entry<unknown>[], key: string, reverse?: boolean): number {
  let [low, high] = [0, entries.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (precedes(entries[middle]!.key, key, reverse)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The properties are not enumerable, so that the listing still equals a plain array of its entries. */
function listing<Value>(
  entries: Entry<Value>[],
  complete: boolean,
  unreached: readonly string[],
  unreadable: readonly UnreadableEntry[],
): Listing<Value> {
  const properties = {
    complete: { value: complete },
    unreached: { value: complete ? [] : unreached },
    unreadable: { value: unreadable },
  };
  return Object.defineProperties(entries, properties);
}

/** With the wrong sealing key, a bucket that only guests write must not look empty. */
function sealFailure(
  entries: readonly unknown[],
  unreadable: readonly UnreadableEntry[],
  { after }: ListOptions,
): Error | undefined {
  if (entries.length > 0 || after !== undefined) return undefined;
  return unreadable.find(({ error }) => error instanceof SealError && error.reason !== "unsealed")?.error;
}

function areSame(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((item, i) => Object.is(item, b[i]));
}

function precedes(a: string, b: string, reverse: boolean | undefined): boolean {
  return reverse === true ? a > b : a < b;
}
