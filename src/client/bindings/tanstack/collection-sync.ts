/** Shows the lists of one store in a TanStack DB collection, from the start of its sync until its cleanup. */

import type { SyncConfig } from "@tanstack/db";
import type { Bucket, BucketOptions, Entry, Live, Store, UnreadableEntry } from "../../api.ts";
import { type AccessError, SchemaError } from "../../../base/errors.ts";
import { composed, spellingsOf } from "../../../base/spellings.ts";
import { type Kind, TEXTS, parseArgument } from "../../../host/driver/arguments.ts";
import { asError, callAside } from "../../../host/driver/request-errors.ts";
import { type ExtensionHost, extensionHost } from "../../store/extension-host.ts";
import { isSignedOut, warnAside } from "../../values/live.ts";
import { isKnownDeleted } from "../deleted-keys.ts";
import { commitAtOnce, mutationsInFlight, rollBackUncommitted, syncedKeys } from "./open-transactions.ts";
import { type ListLimits, type PrefixList, PrefixLists, isDenied } from "./prefix-lists.ts";
import { RowEdits } from "./row-edits.ts";
import { type Fields, type Row, type RowKey, rowOf } from "./rows.ts";

/** Whether a collection has all its rows. */
export interface TabringCollectionStatus {
  /** As for a `Live`. It is "live" only if that holds for every prefix. */
  readonly state: Live<unknown>["state"];
  /** Why rows are missing or stale, such as a closed store, or an `AccessError` for each forbidden prefix. */
  readonly errors: readonly Error[];
  /** The keys that have no row, because the value cannot be read, is no object, or belongs under another key. */
  readonly unreadable: readonly UnreadableEntry[];
}

export type SyncParams = Parameters<SyncConfig<Fields, RowKey>["sync"]>[0];

export interface Settings extends ListLimits {
  readonly options: Partial<BucketOptions<Fields>>;
  readonly prefix: readonly string[] | ((store: Store) => unknown);
  readonly getKey: (row: Fields) => RowKey;
}

export const PREFIXES: Kind = {
  wanted: "a string or an array of strings",
  own: (given, of) => TEXTS.own(typeof given === "string" ? [given] : given, of),
};

/** The rows that the collection has been given for one list. */
interface Shown {
  readonly entries: PrefixList["entries"];
  /** The list's next `Shown` takes this map over, and changes it. */
  readonly rows: Map<RowKey, Row>;
  readonly invalid: readonly UnreadableEntry[];
  /** The keys whose rows may differ from those of the previous `Shown`, with their rows at that time. */
  readonly touched: ReadonlyMap<RowKey, Row | undefined>;
}

export class CollectionSync {
  readonly store: Store;
  readonly host: ExtensionHost;
  readonly bucket: Bucket<Fields>;
  readonly lists: PrefixLists;
  readonly settings: Settings;
  readonly edits = new RowEdits();
  readonly #params: SyncParams;
  readonly #report: (status: TabringCollectionStatus) => void;
  readonly #isExact: boolean;
  readonly #rows = new WeakMap<Entry<Fields>, Row | UnreadableEntry>();
  readonly #stops: (() => void)[];
  #shown = new Map<PrefixList, Shown>();
  #prefixes: string | undefined;
  #failure: Error | undefined;
  /** What a write gets once the store has closed. */
  #closed: Error | undefined;
  #hasLoaded = false;
  /** The collection may have rows from a server's rendering, which no list has confirmed or refuted yet. */
  #mayHaveStrays = true;
  #isDue = false;
  #isStopped = false;

  constructor(store: Store, settings: Settings, params: SyncParams, report: (status: TabringCollectionStatus) => void) {
    const { name, options } = settings;
    this.store = store;
    this.host = extensionHost(store, "tabringCollectionOptions");
    this.settings = settings;
    this.#params = params;
    this.#report = report;
    // One bad value must not be thrown at a page that cannot catch it.
    this.bucket = store.bucket<Fields>(name, { unreadable: "report", ...options });
    this.#isExact = (options.keys ?? (options.codec ? "exact" : "composed")) === "exact";
    this.lists = new PrefixLists(this.host, this.bucket, settings, this.#isExact, () => this.#publishSoon());
    const recheck = () => this.lists.recheck((prefix) => this.refusal("list", prefix) === undefined);
    const choose = () => this.choosePrefixes();
    this.#stops = [
      store.on("status", choose),
      onAbort(this.host.over, choose),
      this.host.guest()?.onChange(recheck) ?? (() => {}),
    ];
  }

  stop(): void {
    this.#isStopped = true;
    for (const stop of this.#stops) stop();
    this.lists.stop();
  }

  /** Why members would refuse the action under every spelling of the key or prefix. */
  refusal(action: "list" | "write", key: string): AccessError | undefined {
    const refusals = spellingsOf(`${this.settings.name}/${key}`).map((each) =>
      this.host.guest()?.refusal(action, each),
    );
    return refusals.includes(undefined) ? undefined : refusals[0];
  }

  /** A write that was made before the cleanup still goes ahead after it. */
  includes(key: string): boolean {
    // The event "status" comes a moment after the status has changed, so a new group may not have its list yet.
    if (this.lists.listOf(key) === undefined) this.choosePrefixes();
    return this.#isStopped || this.lists.listOf(key) !== undefined;
  }

  entry(key: RowKey): Entry<Fields> | undefined {
    if (isSignedOut(this.host.over)) return undefined;
    return this.#shown.get(this.lists.listOf(String(key))!)?.rows.get(key)?.entry;
  }

  choosePrefixes(): void {
    if (this.#isStopped) return;
    if (isSignedOut(this.host.over)) {
      this.lists.stop();
      return this.publish();
    }
    const { prefix } = this.settings;
    try {
      const given = typeof prefix === "function" ? prefix(this.store) : prefix;
      const prefixes = parseArgument<string[]>("The result of `prefix`", given, PREFIXES, "The rows are unchanged.");
      const text = JSON.stringify(prefixes);
      if (text !== this.#prefixes) this.lists.set(prefixes);
      [this.#prefixes, this.#failure] = [text, undefined];
    } catch (error) {
      if (asError(error).message !== this.#failure?.message)
        warnAside(this.settings.name, (this.#failure = asError(error)));
    }
    this.#publishSoon();
  }

  /** Gives the collection all changes in one transaction. */
  publish(): void {
    this.#isDue = false;
    if (this.#isStopped) return;
    const lists = isSignedOut(this.host.over) ? [] : this.lists.all;
    if (isSignedOut(this.host.over)) this.rollBackUncommitted();
    const before = this.#shown;
    const hadRows = [...before].flatMap(([list, { rows }]) => (rows.size > 0 ? [list] : []));
    this.#shown = new Map(lists.map((list) => [list, this.#read(list, before.get(list))]));
    const state = this.#stateOf(lists);
    this.#hasLoaded ||= state !== "loading";
    // TanStack DB can hold changes back while a write is in flight, except after `truncate`. Rows that the user may no
    // longer see must go at once. So must rows from a server's rendering that the lists lack.
    const isLost = (list: PrefixList) => !this.#shown.has(list) || isDenied(list.error);
    const strays = state === "loading" ? [] : this.#takeStrays();
    const isReset = hadRows.some(isLost) || (strays.length > 0 && !this.#mayHaveStrays);
    // The listeners of the collection run in these calls, and may throw.
    callAside(() => this.#write(isReset, strays));
    const { collection, markError, markReady } = this.#params;
    if (this.#failure !== undefined && collection.status !== "error") callAside(() => markError(this.#failure));
    if (this.#failure === undefined && this.#hasLoaded && collection.status !== "ready") callAside(markReady);
    if (this.#isStopped) return;
    this.#report({
      state,
      errors: [this.#whyClosed(), this.#failure, ...lists.map(({ error }) => error)].filter(
        (error) => error !== undefined,
      ),
      unreadable: lists.flatMap((list) => [...list.unreadable, ...(this.#shown.get(list)?.invalid ?? [])]),
    });
  }

  /** The open transactions of one user must be neither shown to the next user nor committed by them. */
  rollBackUncommitted(): void {
    rollBackUncommitted(this.#params.collection);
  }

  /** The rows without an entry that are certainly gone. An incomplete list refutes only what this device deleted. */
  #takeStrays(): RowKey[] {
    if (!this.#mayHaveStrays) return [];
    const wasListed = (key: RowKey) => this.#shown.get(this.lists.listOf(String(key))!)?.touched.get(key) !== undefined;
    const strays = syncedKeys(this.#params.collection).filter((key) => !this.entry(key) && !wasListed(key));
    // A guest that has never been admitted has no scopes yet, from which its prefixes may follow.
    const guest = this.host.guest();
    const knowsPrefixes = this.#failure === undefined && (guest === undefined || guest.rights !== undefined);
    const gone = strays.filter((key) => {
      const list = this.lists.listOf(String(key));
      if (list === undefined) return knowsPrefixes || isSignedOut(this.host.over);
      return (
        list.state === "live" || isDenied(list.error) || isKnownDeleted(this.host, this.settings.name, String(key))
      );
    });
    this.#mayHaveStrays = gone.length < strays.length;
    return gone;
  }

  #whyClosed(): Error | undefined {
    try {
      if (this.host.over.aborted && this.#closed === undefined) this.host.files().assertOpen();
    } catch (error) {
      this.#closed = asError(error);
    }
    return this.#closed;
  }

  #publishSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    queueMicrotask(() => this.#isDue && this.publish());
  }

  #stateOf(lists: readonly PrefixList[]): TabringCollectionStatus["state"] {
    if (this.host.over.aborted || this.#failure !== undefined) return "offline";
    const connection = this.store.status.guest?.connection;
    // At its first visit, a guest learns its scopes, and so its prefixes, from the members.
    const isUnknown = connection === "connecting" && this.host.guest()?.rights === undefined;
    if (isUnknown || lists.some(({ state }) => state === "loading")) return "loading";
    const isOffline = lists.length === 0 ? connection === "offline" : lists.some(({ state }) => state === "offline");
    return isOffline ? "offline" : "live";
  }

  #write(isReset: boolean, strays: readonly RowKey[]): void {
    const changes: Parameters<SyncParams["write"]>[0][] = isReset ? [] : strays.map((key) => ({ type: "delete", key }));
    const { collection, begin, truncate, write, commit } = this.#params;
    const inFlight = mutationsInFlight(collection);
    // The lists show this page's writes at once, which a mutation with `optimistic: false` has asked not to see.
    const isAtOnce = inFlight.every(({ optimistic }) => optimistic);
    const byKey = new Map<unknown, typeof inFlight>(inFlight.map(({ key }) => [key, []]));
    for (const mutation of inFlight) byKey.get(mutation.key)!.push(mutation);
    for (const { rows, touched } of this.#shown.values()) {
      for (const key of isReset ? [] : touched.keys()) if (!rows.has(key)) changes.push({ type: "delete", key });
      // An update of a missing row inserts it, whereas an insert of an existing one throws.
      for (const key of (isReset ? rows : touched).keys()) {
        const row = rows.get(key);
        if (row === undefined || (!isReset && row === touched.get(key))) continue;
        changes.push({ type: "update", value: row.fields });
        if (isAtOnce) this.edits.rebase(byKey.get(key) ?? [], row);
      }
    }
    if (changes.length === 0 && !isReset) return;
    begin();
    if (isReset) truncate({ markReady: false });
    for (const change of changes) write(change);
    if (isAtOnce) commitAtOnce(collection, commit);
    else void commit();
  }

  #read({ entries }: PrefixList, before: Shown | undefined): Shown {
    const touched = new Map<RowKey, Row | undefined>();
    if (entries === before?.entries) return { ...before, touched };
    const rows = before?.rows ?? new Map<RowKey, Row>();
    const invalid: UnreadableEntry[] = [];
    const { gone, added } = this.#differences(before, entries);
    for (const entry of gone) {
      const row = this.#rowOf(entry);
      if ("error" in row || rows.get(row.key) !== row) continue;
      touched.set(row.key, row);
      rows.delete(row.key);
    }
    for (const entry of added) {
      const row = this.#rowOf(entry);
      if (!("error" in row || touched.has(row.key))) touched.set(row.key, rows.get(row.key));
      const twin = "error" in row ? undefined : rows.get(row.key);
      if ("error" in row) invalid.push(row);
      else if (twin === undefined) rows.set(row.key, row);
      else {
        // The key exists in two spellings. Writes go to the one that `getKey` returns, or else to the composed one.
        const isWritten = entry.key === row.key || (twin.entry.key !== row.key && entry.key === composed(entry.key));
        const { key, value } = (isWritten ? twin : row).entry;
        const issues = [{ message: "Another spelling of this key holds the same row" }];
        invalid.push({ key, error: new SchemaError(`${this.settings.name}/${key}`, issues, "read", value) });
        if (isWritten) rows.set(row.key, row);
      }
    }
    return { entries, rows, invalid, touched };
  }

  /** An entry that has not changed keeps its identity and its order, so it is passed without a lookup. */
  #differences(before: Shown | undefined, entries: PrefixList["entries"]): Record<"gone" | "added", typeof entries> {
    const old = before?.entries ?? [];
    const [gone, added]: [Entry<Fields>[], Entry<Fields>[]] = [[], []];
    let at = 0;
    for (const entry of entries) {
      if (entry !== old[at] && this.#rows.has(entry))
        while (at < old.length && old[at] !== entry) gone.push(old[at++]!);
      if (entry === old[at]) at++;
      else added.push(entry);
    }
    // Which of two spellings of a key holds the row depends on both, and on their order.
    const mayHaveTwins = before?.invalid.length !== 0 || added.some(({ key }) => key !== composed(key));
    return mayHaveTwins ? { gone: old, added: entries } : { gone: gone.concat(old.slice(at)), added };
  }

  #rowOf(entry: Entry<Fields>): Row | UnreadableEntry {
    const { name, getKey } = this.settings;
    let row = this.#rows.get(entry);
    if (row !== undefined) return row;
    try {
      row = rowOf(name, entry, getKey, this.#isExact);
      this.edits.origins.set(row.fields, entry);
    } catch (error) {
      warnAside(`${name}/${entry.key}`, error);
      row = { key: entry.key, error: asError(error) };
    }
    this.#rows.set(entry, row);
    return row;
  }
}

const abortListeners = new WeakMap<AbortSignal, Set<() => void>>();

/** A store can have a collection for each group, and Node warns of a leak if a signal has more than ten listeners. */
function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = abortListeners.get(signal) ?? new Set();
  if (!abortListeners.has(signal)) signal.addEventListener("abort", () => listeners.forEach((each) => callAside(each)));
  abortListeners.set(signal, listeners.add(listener));
  return () => void listeners.delete(listener);
}
