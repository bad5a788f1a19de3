/**
 * What a store knows of the keys that its lists and live values show: the records in a window of keys, as the members
 * tell of them, and this store's own writes until then. Everything that shows the same keys shares them.
 *
 * States: loading, live, offline (too few members answer, or the store is closed). Keys are followed while something
 * shows them, and for LINGER_MS longer, because a page that is drawn again often asks for the same keys.
 *
 * Members with an older build cannot be followed. If they are needed, the keys are read again every POLL_MS.
 */

import type { Live } from "../../api.ts";
import { FollowLimitError } from "../../base/errors.ts";
import { type Followed, type WantedKeys, contains, isBeyond, nameOf } from "../../core/follow/followed.ts";
import type { Key, Millis, NodeId } from "../../core/protocol/identifiers.ts";
import { type Clock, type DvvSet, EMPTY, descends, equal, sync } from "../../core/replica/dvvset.ts";
import { deadlineOf, readableAt } from "../expiry.ts";
import { reportAside } from "../live.ts";
import type { CompleteSince, Device } from "../../offline/device.ts";
import { type RequestHost, pause } from "./kept-requests.ts";
import type { KeyForms } from "./key-forms.ts";
import type { Version } from "./versions.ts";

const LINGER_MS: Millis = 3_000;
const POLL_MS: Millis = 1_000;
const AGAIN_MS: Millis = 250;
/** How often keys are asked for again that were refused because too many are followed. */
const LIMITED_MS: Millis = 5_000;
/** Keys are "offline" if nothing has arrived for so long while they were loading. */
const LOADING_MS: Millis = 15_000;
/** How long a stored write is shown at most before the members tell of it. */
const OWN_MS: Millis = 15_000;
/** Timers stand still while a device sleeps, so deadlines are compared with the wall clock at least this often. */
const DEADLINES_MS: Millis = 10_000;

type State = Live<unknown>["state"];

export interface FollowHost extends Pick<RequestHost, "after" | "wall" | "closed"> {
  follow(wanted: WantedKeys, signal: AbortSignal): AsyncIterable<Followed>;
  readKey(key: Key, signal: AbortSignal): Promise<DvvSet>;
  readPrefix(prefix: string, signal: AbortSignal): Promise<Followed["records"]>;
  onRead(key: Key, set: DvvSet): void;
  readonly device: Device;
}

/** The versions of a key, deleted ones included. It is the same object until they change. */
export interface Shown {
  readonly address: Key;
  readonly versions: readonly Version[];
  /** Empty while an own write hides what the members have. */
  readonly clock: Clock;
  /** The device's cache or outbox has added something that the members have not told. */
  readonly isLocal?: boolean;
}

/** What the coordinator has answered to a write. */
interface Stored {
  readonly clock: Clock;
  readonly isAlone: boolean;
}

export class FollowedKeys {
  readonly shown = new Map<Key, Shown>();
  state: State = "loading";
  /** False as long as no member has answered, this node included. */
  hasAnswers = false;
  readonly prefix: string;
  /** Only the key that equals the prefix is wanted. */
  readonly isOneKey: boolean;
  /** The last key that is followed; undefined if all wanted keys are. */
  until: Key | undefined;
  /** Keys beyond `until` are being fetched. */
  isWidening = false;
  /** They were not fetched in time. The attempt goes on. */
  isStuck = false;
  /** Why it is offline: these holders do not answer, or too many keys are followed. */
  unreached: readonly NodeId[] = [];
  isLimited = false;
  #wanted: WantedKeys;
  /** Ends the present attempt to follow the keys. */
  #attempt = new AbortController();
  /** No record has changed since the present window was fetched. */
  #isFresh = true;
  readonly #host: FollowHost;
  readonly #records = new Map<Key, DvvSet>();
  readonly #own = new Map<Key, { readonly write: Version; stored?: Stored; cancel?: () => void }>();
  readonly #deadlines = new Map<Key, Millis>();
  readonly #watchers = new Set<(keys: readonly Key[]) => void>();
  readonly #timers = new Map<string, () => void>();
  readonly #stop = new AbortController();
  #liveSince: CompleteSince;
  #older = false;
  #isPolling = false;

  constructor(host: FollowHost, wanted: WantedKeys, stopped: () => void) {
    this.#host = host;
    this.#wanted = wanted;
    this.prefix = wanted.prefix;
    this.isOneKey = wanted.isOneKey;
    this.#stop.signal.addEventListener("abort", stopped);
    if (host.closed.aborted) this.state = "offline";
    else void this.#follow();
  }

  has(key: string): boolean {
    return contains(this.#wanted, key) && !isBeyond(this.#wanted, key, this.until);
  }

  /** A page needs keys beyond `until`, because too many of those before it are deleted, expired or unreadable. */
  widen(): void {
    const { limit } = this.#wanted;
    if (this.isWidening || this.isStuck || this.state === "loading" || limit === undefined) return;
    // A window that was too short from its start would be so again.
    this.#followAnew(this.#isFresh ? 2 * limit : limit);
  }

  #followAnew(limit: number | undefined): void {
    if (this.#stop.signal.aborted) return;
    this.#wanted = { ...this.#wanted, limit };
    this.isWidening = true;
    this.#arm("widening", LOADING_MS, () => {
      [this.isWidening, this.isStuck] = [false, true];
      this.#merge([], "offline");
      this.#show([]);
    });
    this.#attempt.abort();
  }

  /** Calls `changed` with the keys of each change, until the returned function is called. */
  watch(changed: (keys: readonly Key[]) => void): () => void {
    const watcher = (keys: readonly Key[]): void => changed(keys);
    this.#watchers.add(watcher);
    this.#timers.get("linger")?.();
    return () => {
      if (this.#watchers.delete(watcher) && this.#watchers.size === 0)
        this.#arm("linger", LINGER_MS, () => this.stop());
    };
  }

  /** This store writes a key. Returns what is to be called when it has, or could not. */
  writes(key: Key, write: Version): (stored: Stored | undefined) => void {
    this.#own.get(key)?.cancel?.();
    this.#own.set(key, { write });
    this.#show([key]);
    const end = (): void => {
      this.#own.delete(key);
      this.#show([key]);
    };
    return (stored) => {
      if (this.#own.get(key)?.write !== write) return;
      if (stored === undefined || this.#stop.signal.aborted) return end();
      this.#own.set(key, { write, stored, cancel: this.#host.after(OWN_MS, end) });
      this.#show([key]);
    };
  }

  /** The device's cache or outbox has changed for these keys. */
  showAgain(keys: readonly Key[]): void {
    const own = keys.filter((key) => this.has(key));
    if (own.length > 0) this.#show(own);
  }

  /** Hides the values whose deadline has passed. */
  expire(): void {
    const wall = this.#host.wall();
    this.#show([...this.#deadlines].flatMap(([key, deadline]) => (deadline <= wall ? [key] : [])));
  }

  stop(): void {
    this.#stop.abort();
    this.#attempt.abort();
    this.isWidening = false;
    for (const cancel of this.#timers.values()) cancel();
    for (const { cancel } of this.#own.values()) cancel?.();
    this.state = "offline";
    this.#show([]);
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop;
    this.#arm("loading", LOADING_MS, () => this.#merge([], "offline"));
    const { device } = this.#host;
    this.showAgain(this.isOneKey ? [this.prefix as Key] : device.keys(this.prefix));
    this.#arm("cut-off", device.patienceMs(this.shown.size > 0), () => {
      if (device.isUsable && device.contact.isCutOff) this.#merge([], "offline");
    });
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const attempt = (this.#attempt = new AbortController()).signal;
      try {
        await this.#followOnce(attempt, isFirst);
      } catch {
        // The node is closed for now. The store may come back with its page.
        if (this.state === "live" && !attempt.aborted) this.#merge([], "offline");
      }
      await pause(this.#host, this.isLimited ? LIMITED_MS : AGAIN_MS, attempt);
    }
  }

  async #followOnce(attempt: AbortSignal, isFirst: boolean): Promise<void> {
    // A later attempt has another end. Its records are held back until that end is known, so that a page has no gaps.
    let held: Followed["records"][] | undefined = isFirst || this.#wanted.limit === undefined ? undefined : [];
    let isSettled = false;
    for await (const followed of this.#host.follow(this.#wanted, attempt)) {
      const { records, complete, waits, answered, older, until, unreached = [], limited = false } = followed;
      if (attempt.aborted) return;
      // Older builds are read in full, so a limit saves nothing.
      if (older && this.#wanted.limit !== undefined) return this.#followAnew(undefined);
      held?.push(records);
      if (held !== undefined && waits) continue;
      this.#older = older;
      this.hasAnswers ||= answered;
      this.#isFresh = !isSettled || (this.#isFresh && records.length === 0);
      isSettled ||= !waits;
      const becomesLimited = limited && !this.isLimited;
      if (!waits) [this.unreached, this.isLimited] = [unreached, limited];
      const hasGrown = this.until !== undefined && (until === undefined || isBeyond(this.#wanted, until, this.until));
      this.#endAt(until);
      this.#merge(held?.flat() ?? records, complete ? "live" : waits || older ? this.state : "offline");
      if (hasGrown) this.showAgain(this.#host.device.keys(this.prefix));
      held = undefined;
      if (becomesLimited) this.#show([]);
      if (!waits && !older && !attempt.aborted) this.#endWidening();
      if (older && !this.#isPolling) void this.#poll();
      if (limited && !answered) return;
    }
  }

  #endAt(until: Key | undefined): void {
    if (until === this.until) return;
    this.until = until;
    const beyond = [...this.shown.keys()].filter((key) => !this.has(key));
    for (const key of beyond) {
      this.#records.delete(key);
      this.#own.get(key)?.cancel?.();
      this.#own.delete(key);
    }
    this.#show(beyond);
  }

  #endWidening(): void {
    if (!this.isWidening && !this.isStuck) return;
    this.isWidening = this.isStuck = false;
    this.#timers.get("widening")?.();
    this.#show([]);
  }

  async #poll(): Promise<void> {
    const { signal } = this.#stop;
    const key = this.prefix as Key;
    const read = async () =>
      this.isOneKey ? [{ key, set: await this.#host.readKey(key, signal) }] : this.#host.readPrefix(key, signal);
    this.#isPolling = true;
    while (!signal.aborted && this.#older) {
      const records = await read().catch(() => undefined);
      this.hasAnswers ||= records !== undefined;
      if (this.#older) this.#merge(records ?? [], records === undefined ? "offline" : "live");
      if (this.#older) this.#endWidening();
      await pause(this.#host, POLL_MS, signal);
    }
    this.#isPolling = false;
  }

  #merge(records: Followed["records"], state: State): void {
    if (this.#stop.signal.aborted) return;
    const changed = records.flatMap(({ key, set }) => {
      const before = this.#records.get(key) ?? EMPTY;
      const merged = sync(before, set);
      if (!this.has(key) || equal(before, merged)) return [];
      this.#records.set(key, merged);
      return [key];
    });
    if (changed.length === 0 && state === this.state) return;
    if (state !== this.state) {
      this.#liveSince = state === "live" ? this.#host.device.cache.tick : undefined;
      // A complete answer decides what becomes of the cached records.
      if (state === "live") for (const { address, isLocal } of this.shown.values()) if (isLocal) changed.push(address);
    }
    this.state = state;
    if (state === "loading") this.#arm("loading", LOADING_MS, () => this.#merge([], "offline"));
    else this.#timers.get("loading")?.();
    this.#show(changed);
  }

  #show(keys: readonly Key[]): void {
    const wall = this.#host.wall();
    for (const key of keys) this.#showKey(key, wall);
    let next = Infinity;
    for (const deadline of this.#deadlines.values()) next = Math.min(next, deadline);
    if (next < Infinity) this.#arm("expiry", Math.max(0, Math.min(next - wall, DEADLINES_MS)), () => this.expire());
    for (const watcher of [...this.#watchers]) watcher(keys);
  }

  #showKey(address: Key, wall: Millis): void {
    this.#deadlines.delete(address);
    // The members say nothing about a key beyond the window, and the cache must not take that for "absent".
    if (!this.has(address)) return void this.shown.delete(address);
    const { set, isLocal } = this.#host.device.over(address, this.#records.get(address) ?? EMPTY, this.#liveSince);
    const own = this.#own.get(address);
    if (own !== undefined) {
      const { write, stored, cancel } = own;
      const isTold =
        set.siblings.some(({ operation }) => operation === write.operation) ||
        (stored?.isAlone === true && descends(set.clock, stored.clock));
      if (!isTold) {
        if (this.shown.get(address)?.versions[0] !== write)
          this.shown.set(address, { address, versions: [write], clock: [] });
        return;
      }
      cancel?.();
      this.#own.delete(address);
    }
    if (set === EMPTY) return void this.shown.delete(address);
    const deadlines = set.siblings.flatMap(({ value }) => deadlineOf(value) ?? []).filter((at) => at > wall);
    if (deadlines.length > 0) this.#deadlines.set(address, Math.min(...deadlines));
    const versions = set.siblings.map((one) => readableAt(wall, one));
    this.shown.set(address, { address, versions, clock: set.clock, isLocal });
    this.#host.onRead(address, set);
  }

  #arm(name: "linger" | "loading" | "cut-off" | "widening" | "expiry", ms: Millis, callback: () => void): void {
    this.#timers.get(name)?.();
    if (!this.#stop.signal.aborted && !this.#host.closed.aborted)
      this.#timers.set(name, this.#host.after(ms, callback));
  }
}

/** Returns a function that reports a `FollowLimitError` once. A live value has no caller to throw it to. */
export function limitReporter(windows: readonly FollowedKeys[]): () => void {
  let isReported = false;
  return () => {
    const limited = isReported ? undefined : windows.find(({ isLimited }) => isLimited);
    if (limited !== undefined) reportAside(new FollowLimitError(limited.prefix));
    isReported ||= limited !== undefined;
  };
}

export interface WatchedKey {
  shown(): Shown | undefined;
  state(): State;
  readonly stop: () => void;
}

/** All keys that a store follows. */
export class FollowedPrefixes {
  readonly #host: FollowHost;
  /** By what they follow. */
  readonly #all = new Map<string, FollowedKeys>();
  /** Those that are not about a single key. Whole prefixes, mapped to true, also serve every key under them. */
  readonly #lists = new Map<FollowedKeys, boolean>();

  constructor(host: FollowHost) {
    this.#host = host;
    host.device.watch((changed) => this.#all.forEach((keys) => keys.showAgain(changed)));
    host.closed.addEventListener("abort", () => {
      for (const keys of [...this.#all.values()]) keys.stop();
    });
  }

  /** These keys, and maybe more. Watch them at once: they are given up when their last watcher has gone. */
  of(wanted: WantedKeys): FollowedKeys {
    const name = nameOf(wanted);
    const same = this.#all.get(name);
    if (same !== undefined) return same;
    for (const [keys, isWhole] of this.#lists) if (isWhole && keys.has(wanted.prefix)) return keys;
    const keys: FollowedKeys = new FollowedKeys(this.#host, wanted, () => {
      this.#all.delete(name);
      this.#lists.delete(keys);
    });
    this.#all.set(name, keys);
    if (!wanted.isOneKey) this.#lists.set(keys, wanted.after === undefined && wanted.limit === undefined);
    return keys;
  }

  /** Calls `changed` when the key's versions or its state have changed, and when the store closes. */
  watchKey({ all }: KeyForms, changed: () => void): WatchedKey {
    const forms = all.map((form) => ({ form, keys: this.of({ prefix: form, isOneKey: true }) }));
    const shown = () => forms.map(({ form, keys }) => keys.shown.get(form)).find((one) => one !== undefined);
    const state = () => forms.find(({ keys }) => keys.state !== "live")?.keys.state ?? "live";
    let before = [shown(), state()];
    const reportLimit = limitReporter(forms.map(({ keys }) => keys));
    const look = (): void => {
      reportLimit();
      if (before[0] === shown() && before[1] === state() && !this.#host.closed.aborted) return;
      before = [shown(), state()];
      changed();
    };
    const stops = forms.map(({ keys }) => keys.watch(look));
    return { shown, state, stop: () => stops.forEach((stop) => stop()) };
  }

  /** See `FollowedKeys.writes`. Undefined if nothing shows the key. */
  writes(key: Key, write: Version): ((stored: Stored | undefined) => void) | undefined {
    if (this.#all.size === 0) return undefined;
    const candidates = [...this.#lists.keys(), this.#all.get(nameOf({ prefix: key, isOneKey: true }))];
    const ends = candidates.flatMap((keys) => (keys?.has(key) === true ? [keys.writes(key, write)] : []));
    return ends.length === 0 ? undefined : (stored) => ends.forEach((end) => end(stored));
  }
}
