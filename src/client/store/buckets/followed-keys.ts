/**
 * The data behind a store's lists and live values: the records in a window of keys as the members report them, overlaid
 * with this store's own writes until the members report those too. Lists and live values that show the same keys share
 * one window.
 *
 * States: loading, live, offline (too few members reply, or the store is closed). Keys are followed while they have a
 * watcher and for LINGER_MS afterwards, because a page that re-renders often requests the same keys again.
 */

import { bytesEqual } from "../../../base/bytes.ts";
import { OverloadedError } from "../../../base/errors.ts";
import {
  type Followed,
  type WantedKeys,
  contains,
  isBeyond,
  tombstonesMax,
} from "../../../core/extensions/follow/followed.ts";
import type { Generation } from "../../../core/dynamo/horizon/horizon.ts";
import { pruned, withoutMarkers } from "../../../core/dynamo/horizon/markers.ts";
import type { Key, Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import {
  type Clock,
  type DvvSet,
  EMPTY,
  clocksEqual,
  descends,
  equal,
  isDeleted,
  sync,
} from "../../../core/dynamo/replica/dvvset.ts";
import { deadlineOf, readableAt } from "../../values/expiry.ts";
import type { CompleteSince, Device } from "../../offline/device.ts";
import { isIdentical } from "../../offline/known-records.ts";
import { UNSENT } from "../../offline/outbox-row.ts";
import { type RequestHost, isAbsence, pause } from "../../offline/kept-requests.ts";
import type { Version } from "../../values/version-order.ts";
import { Arrivals } from "./arrivals.ts";
import type { Shown } from "./shown.ts";
import { ShownState, type State } from "./shown-state.ts";

const LINGER_MS: Millis = 3_000;
/** The retry interval for a read that looks for a delete. */
const READ_AGAIN_MS: Millis = 1_000;
/** No event tells that the signaling server has answered, so a window that waits for a link checks this often. */
const LINK_POLL_MS: Millis = 100;
const AGAIN_MS: Millis = 250;
/** The retry interval for keys that were rejected because too many keys are being followed. */
const LIMITED_MS: Millis = 5_000;
/** The state changes from "loading" to "offline" if nothing arrives for this long. */
const LOADING_MS: Millis = 15_000;
/** The longest time that an acknowledged write is shown optimistically while the members have not reported it. */
const OWN_MS: Millis = 15_000;
/** Timers stop while a device sleeps, so expiry times are checked against the wall clock at least this often. */
const DEADLINES_MS: Millis = 10_000;

export interface FollowHost extends Pick<RequestHost, "after" | "now" | "wall" | "expiry" | "closed" | "guest"> {
  follow(wanted: WantedKeys, signal: AbortSignal, cached: Followed["records"]): AsyncIterable<Followed>;
  readKey(key: Key, signal: AbortSignal): Promise<DvvSet>;
  onRead(key: Key, set: DvvSet): void;
  /** A listing lacks a key whose value was shown, so the key may have a tombstone that this store has not seen. */
  onGone(key: Key): void;
  readonly device: Device;
}

/** The coordinator's reply to a write. */
export interface Stored {
  readonly clock: Clock;
  readonly siblings: number;
}

/** See `Followed.listing`. Its records are collected until it is complete. */
interface Listing {
  readonly number: number | undefined;
  readonly since: CompleteSince;
  records: Map<Key, DvvSet> | undefined;
}

export class FollowedKeys {
  readonly shown = new Map<Key, Shown>();
  /** What the follower has reported. Users see `shownState`. */
  state: State = "loading";
  /** False until some member, which may be this node, has replied. */
  hasAnswers = false;
  /** How many of the replicas on this device have been listed. Their records are worth showing before the rest. */
  localListings = 0;
  readonly prefix: string;
  /** Only the key that equals the prefix is wanted. */
  readonly isOneKey: boolean;
  /** The last key that is followed; undefined if all wanted keys are. */
  until: Key | undefined;
  /** Keys beyond `until` are being fetched. */
  isWidening = false;
  /** The keys beyond `until` did not arrive in time. The fetch continues. */
  isStuck = false;
  /** Why the state is offline: these holders do not reply, or (`isLimited`) too many keys are followed. */
  unreached: readonly NodeId[] = [];
  isLimited = false;
  /** Why a guest may not follow these keys. While it is set, nothing is requested or shown. */
  refusal: Error | undefined;
  /** The last watcher has left. */
  isIdle = false;
  #wanted: WantedKeys;
  /** Aborts all attempts, when the keys are refused or stopped. */
  #run = new AbortController();
  /** Aborts the current attempt to follow the keys. */
  #attempt = new AbortController();
  /** No record has changed since the current window was fetched. */
  #isFresh = true;
  readonly #host: FollowHost;
  readonly #records = new Map<Key, DvvSet>();
  /** Cached records that members have confirmed. They lose `local` together, once no more pages are expected. */
  readonly #confirmed = new Set<Key>();
  readonly #own = new Map<Key, { readonly write: Version; stored?: Stored; cancel?: () => void }>();
  readonly #arrivals = new Arrivals();
  readonly #deadlines = new Map<Key, Millis>();
  readonly #watchers = new Set<(keys: readonly Key[]) => void>();
  readonly #timers = new Map<string, () => void>();
  readonly #stop = new AbortController();
  #liveSince: CompleteSince;
  #wasLive = false;
  #isOmitting = false;
  /** The generation in which the records were listed. Undefined until there are any. */
  #generation: Generation | undefined;
  readonly #shownState: ShownState;
  #reported: Pick<Followed, "waits" | "lacksOtherDevice"> = { waits: true };

  constructor(host: FollowHost, wanted: WantedKeys, refusal: Error | undefined, stopped: () => void) {
    this.#host = host;
    this.#wanted = wanted;
    this.prefix = wanted.prefix;
    this.isOneKey = wanted.isOneKey;
    this.#stop.signal.addEventListener("abort", stopped);
    this.refusal = refusal;
    this.#shownState = new ShownState(host.device, wanted);
    if (host.closed.aborted || refusal !== undefined) this.state = "offline";
    else void this.#follow();
  }

  get shownState(): State {
    return this.#isOver ? "offline" : this.#shownState.value;
  }

  /** Whether waiting cannot change the state. */
  get #isOver(): boolean {
    return this.refusal !== undefined || this.#stop.signal.aborted || this.#host.closed.aborted;
  }

  /** Tells the watchers if the device's contact with other devices has changed `shownState`. */
  reviewState(): void {
    const before = this.shownState;
    this.#updateShownState();
    if (this.shownState !== before) this.#show([]);
  }

  #updateShownState(): void {
    if (this.#isOver) return;
    const { state } = this;
    this.#shownState.update({ ...this.#reported, state, isEmpty: this.shown.size === 0 }, this.#host.now());
    const isWaiting =
      this.shownState === "live" ? this.#host.device.contact.doubt.awaitsClosedTabs : this.shownState === "loading";
    if (isWaiting && state !== "loading") this.#arm("link", LINK_POLL_MS, () => this.reviewState());
  }

  has(key: string): boolean {
    return this.refusal === undefined && contains(this.#wanted, key) && !isBeyond(this.#wanted, key, this.until);
  }

  /** Suspends following and hides all keys or, with undefined, starts over. */
  setRefusal(refusal: Error | undefined): void {
    if (refusal?.message === this.refusal?.message || this.#stop.signal.aborted) return;
    this.#run.abort();
    this.#attempt.abort();
    for (const name of ["loading", "cut-off", "widening"]) this.#timers.get(name)?.();
    for (const { cancel } of this.#own.values()) cancel?.();
    this.#own.clear();
    this.#records.clear();
    this.until = this.#liveSince = this.#generation = undefined;
    this.isWidening = this.isStuck = this.isLimited = this.hasAnswers = false;
    this.refusal = refusal;
    this.state = refusal === undefined ? "loading" : "offline";
    if (refusal === undefined) void this.#follow();
    this.#show([...this.shown.keys()]);
  }

  /** Fetches keys beyond `until`, for a page that is short because too many keys are deleted, expired or unreadable. */
  widen(): void {
    const { limit } = this.#wanted;
    if (this.#stop.signal.aborted) return;
    if (this.isWidening || this.isStuck || this.state === "loading" || limit === undefined) return;
    // If the window was too short from the start, refetching the same size would not help, so double it.
    this.#wanted = { ...this.#wanted, limit: this.#isFresh ? 2 * limit : limit };
    this.isWidening = true;
    this.#awaitMore();
    this.#attempt.abort();
  }

  /** Starts, or starts again, the time after which silent members make the state "offline". */
  #awaitMore(): void {
    if (this.state === "loading") this.#arm("loading", LOADING_MS, () => this.#merge([], "offline"));
    if (!this.isWidening) return;
    this.#arm("widening", LOADING_MS, () => {
      [this.isWidening, this.isStuck] = [false, true];
      this.#merge([], "offline");
      this.#show([]);
    });
  }

  /** The records that need not be downloaded again if they are still current. */
  #cached(): Followed["records"] {
    return this.#knownKeys().flatMap((key) => {
      const set = this.#knownRecord(key);
      return set === EMPTY ? [] : [{ key, set }];
    });
  }

  #knownRecord(key: Key): DvvSet {
    return this.#records.get(key) ?? this.#host.device.cache.get(key);
  }

  /**
   * The wanted keys that this window or the device knows, of which at most `tombstonesMax` are deleted. The device's
   * other tombstones still hide stale values, because every record that arrives is overlaid with the cache.
   */
  #knownKeys(): Key[] {
    if (this.isOneKey) return [this.prefix as Key];
    const { device } = this.#host;
    let tombstones = tombstonesMax(this.#wanted);
    const isNeeded = (key: Key) =>
      contains(this.#wanted, key) &&
      (!isDeleted(this.#knownRecord(key)) || device.outbox.rowsOf(key).length > 0 || tombstones-- > 0);
    const keys = device.keys(this.prefix);
    return (this.#records.size === 0 ? keys : [...new Set([...keys, ...this.#records.keys()])]).filter(isNeeded);
  }

  /** Calls `changed` with the keys of each change, until the returned function is called. */
  watch(changed: (keys: readonly Key[]) => void): () => void {
    const watcher = (keys: readonly Key[]): void => changed(keys);
    this.#watchers.add(watcher);
    this.#timers.get("linger")?.();
    this.isIdle = false;
    return () => {
      if (!this.#watchers.delete(watcher) || this.#watchers.size > 0) return;
      this.isIdle = true;
      this.#arm("linger", LINGER_MS, () => this.stop());
    };
  }

  /** Shows a version that has no outbox entry, until the result is called or the members report it as `stored`. */
  preview(key: Key, write: Version, stored?: Stored): () => void {
    const end = (): void => void (this.#own.get(key)?.write === write && this.#own.delete(key) && this.#show([key]));
    if (this.#stop.signal.aborted) return end;
    this.#own.get(key)?.cancel?.();
    this.#own.set(key, { write, ...(stored && { stored, cancel: this.#host.after(OWN_MS, end) }) });
    this.#show([key]);
    return end;
  }

  /** This tab's replica has begun to store the record. Returns a function to call when that has ended. */
  onArrival(key: Key, set: DvvSet): (() => void) | undefined {
    if (!this.isLive || this.#hasWrites(key) || !this.#arrivals.add(key, set, this.shown.get(key)?.stored)) return;
    this.#tell([key]);
    return () => {
      const wasListed = this.listed(key) !== this.shown.get(key);
      if (this.#arrivals.delete(key, set) && wasListed && !this.#isOver) this.#tell([key]);
    };
  }

  /** What a live list shows for the key. */
  listed(key: Key): Shown | undefined {
    const shown = this.shown.get(key);
    const arrival = this.#arrivals.over(key, shown?.stored);
    return arrival && this.has(key) && !this.#hasWrites(key) ? arrival.shown : shown;
  }

  /** The keys that `listed` may have although `shown` lacks them. */
  arriving(): Iterable<Key> {
    return this.#arrivals.keys();
  }

  #hasWrites(key: Key): boolean {
    return this.#own.has(key) || this.#host.device.outbox.rowsOf(key).length > 0;
  }

  /** The key's record without the outbox's entries. `isLive` means that the members are pushing its changes. */
  recordOf(key: Key): { readonly set: DvvSet; readonly isLive: boolean; readonly wasLive: boolean } {
    const { stored } = this.#host.device.merged(...this.#replyFor(key));
    // Before the members have reported it, the window may show a record that the cache has evicted since.
    const set = this.#liveSince === undefined ? sync(stored, this.shown.get(key)?.stored ?? EMPTY) : stored;
    // A write builds on what the page's lists show.
    return { set: this.#arrivals.over(key, set)?.set ?? set, isLive: this.isLive, wasLive: this.#wasLive };
  }

  get isLive(): boolean {
    return this.state === "live" && !this.#isOutdated;
  }

  /** Whether the records may lack a delete that the members have forgotten. A new listing is then under way. */
  get #isOutdated(): boolean {
    return (this.#generation ?? Infinity) < this.#host.device.stamps.floor;
  }

  get #omitsDeleted(): boolean {
    return !this.isOneKey && (this.#isOmitting || this.#host.device.contact.isLight);
  }

  #replyFor(key: Key): Parameters<Device["merged"]> {
    const { device } = this.#host;
    const record = this.#records.get(key);
    const isAnswered =
      record !== undefined ||
      this.#liveSince !== undefined ||
      (this.state === "offline" && this.hasAnswers && device.cache.isOutdated(key) && device.contact.holds(key));
    const source = { isAnswered, generation: this.#generation, isListed: !this.isOneKey };
    return [key, record ?? EMPTY, this.#liveSince, source];
  }

  #showAgain(keys: readonly Key[]): void {
    const own = keys.filter((key) => this.has(key));
    if (own.length > 0) this.#show(own);
  }

  /** The device's cache or outbox has changed for these keys. */
  onDeviceChange(keys: readonly Key[]): void {
    const { cache } = this.#host.device;
    // The removal of a delivered entry usually follows the members' report of it, and then changes nothing.
    const isSettled = (key: Key): boolean => {
      const { isLocal, stored } = this.shown.get(key) ?? {};
      return (
        isLocal === false && stored === this.#records.get(key) && stored === cache.get(key) && !this.#hasWrites(key)
      );
    };
    this.#showAgain(keys.filter((key) => !isSettled(key)));
  }

  /** Judges all deadlines again, because this device's clock has turned out to be wrong. */
  onClockChange(): void {
    this.#show([...new Set([...this.shown.keys(), ...this.#records.keys()])]);
  }

  /** Hides the values whose deadline has passed. */
  expire(): void {
    const wall = this.#host.expiry.reading();
    this.#show([...this.#deadlines].flatMap(([key, deadline]) => (deadline <= wall ? [key] : [])));
  }

  stop(): void {
    this.#stop.abort();
    this.#run.abort();
    this.#attempt.abort();
    this.isWidening = false;
    for (const cancel of this.#timers.values()) cancel();
    for (const { cancel } of this.#own.values()) cancel?.();
    // The calls of these writes are about to reject, and the live values of a closed store do not change again.
    const unsaved = [...this.#own].flatMap(([key, { stored }]) => (stored === undefined ? key : []));
    for (const key of unsaved) this.#own.delete(key);
    this.state = "offline";
    this.#show(unsaved);
  }

  async #follow(): Promise<void> {
    const { signal } = (this.#run = new AbortController());
    this.#awaitMore();
    const { device } = this.#host;
    this.#showAgain(this.#knownKeys());
    const copying = device.replicas.readWindow(this.#wanted, () => signal.aborted);
    if (copying !== undefined) await copying.then(() => this.#onListedLocally());
    if (signal.aborted) return;
    this.#arm("cut-off", device.patienceMs(this.shown.size > 0), () => {
      if (device.isUsable && device.contact.isCutOff) this.#merge([], "offline");
    });
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const attempt = (this.#attempt = new AbortController()).signal;
      try {
        await this.#followOnce(attempt, isFirst);
      } catch {
        // The node is closed for now. The store may reopen when its page is restored.
        if (this.state === "live" && !attempt.aborted) this.#merge([], "offline");
      }
      await pause(this.#host, this.isLimited ? LIMITED_MS : AGAIN_MS, attempt);
    }
  }

  async #followOnce(attempt: AbortSignal, isFirst: boolean): Promise<void> {
    // On a later attempt the window may end at a different key. Hold its records back until that key is known, so that
    // a page never has gaps.
    let held: Followed["records"][] | undefined = isFirst || this.#wanted.limit === undefined ? undefined : [];
    let isSettled = false;
    let listing: Listing | undefined;
    let progressAt: Millis | undefined;
    const wanted = { ...this.#wanted, ...(!this.isOneKey && { omitsDeleted: true }) };
    for await (const followed of this.#host.follow(wanted, attempt, this.#cached())) {
      const { records, complete, waits, answered, until, unreached = [], limited = false } = followed;
      if (attempt.aborted) return;
      if (records.length > 0 || followed.progressAt !== progressAt) this.#awaitMore();
      progressAt = followed.progressAt;
      this.#isOmitting = followed.isOmitting === true;
      if (records.length > 0 || answered) this.#generation ??= this.#host.device.stamps.generation;
      if (followed.listing !== listing?.number)
        listing = { number: followed.listing, since: this.#host.device.cache.tick, records: new Map() };
      for (const { key, set } of records) listing?.records?.set(key, set);
      held?.push(records);
      if (held !== undefined && waits) continue;
      const isFirstAnswer = answered && !this.hasAnswers;
      this.hasAnswers ||= answered;
      // The state stays "live" while the follower waits for a new source, which has not contributed yet.
      this.#reported = { waits, lacksOtherDevice: (waits ? this.#reported : followed).lacksOtherDevice };
      this.#isFresh = !isSettled || (this.#isFresh && records.length === 0);
      isSettled ||= !waits;
      const becomesLimited = limited && !this.isLimited;
      if (!waits) [this.unreached, this.isLimited] = [unreached, limited];
      const hasGrown = this.until !== undefined && (until === undefined || isBeyond(this.#wanted, until, this.until));
      this.#endAt(until);
      if (complete && listing?.records !== undefined) {
        this.#merge([], "live", this.#replace(listing.records, listing.since));
        listing.records = undefined;
        if (this.#omitsDeleted) void this.#findDeletes(listing.since, attempt);
      } else this.#merge(held?.flat() ?? records, complete ? "live" : waits ? this.state : "offline", [], waits);
      this.reviewState();
      if (isFirstAnswer && this.shownState === "loading") this.#onListedLocally();
      if (hasGrown) this.#showAgain(this.#knownKeys());
      held = undefined;
      if (becomesLimited) this.#show([]);
      if (!waits && !attempt.aborted) this.#endWidening();
      if (limited && !answered) return;
    }
  }

  #onListedLocally(): void {
    if (this.shown.size === 0) return;
    this.localListings++;
    this.#show([]);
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

  /** Drops what a complete listing lacks, from the cache too. Returns the keys that must be shown again. */
  #replace(records: ReadonlyMap<Key, DvvSet>, since: CompleteSince): Key[] {
    const { device } = this.#host;
    const changed = [...new Set([...this.shown.keys(), ...records.keys()])].filter((key) => {
      const listed = records.get(key) ?? EMPTY;
      const cached = device.cache.get(key);
      if (!equal(listed, this.#records.get(key) ?? EMPTY)) return true;
      if (!device.isOpen || equal(listed, cached)) return false;
      // Neither a list nor the cache needs to have a tombstone.
      return this.isOneKey || hasValue(listed) || hasValue(cached) || device.cache.isOutdated(key);
    });
    for (const key of this.#omitsDeleted ? changed : [])
      if (!records.has(key) && hasValue(this.shown.get(key)?.stored ?? EMPTY)) this.#host.onGone(key);
    this.#generation = device.stamps.generation;
    this.#records.clear();
    for (const [key, set] of records) if (this.has(key)) this.#records.set(key, set);
    this.#liveSince = since;
    return changed;
  }

  /**
   * A write that this device sends again may have been deleted since, and only its tombstone would hide it. So the keys
   * of such writes are read if a listing lacks them.
   */
  async #findDeletes(since: CompleteSince, signal: AbortSignal): Promise<void> {
    const { device } = this.#host;
    const isInDoubt = (key: Key) =>
      (device.cache.isConfirmedSince(key, since!) && hasValue(device.cache.get(key))) ||
      device.rowsToRead(key).some((row) => row.write?.value && row.since !== UNSENT);
    const keys = [...this.shown.keys()].filter((key) => !this.#records.has(key) && isInDoubt(key));
    for (let key = keys.pop(); key !== undefined && !signal.aborted; key = keys.pop())
      try {
        const set = this.#records.has(key) ? EMPTY : await this.#host.readKey(key, signal);
        if (isDeleted(set) && !signal.aborted) this.#merge([{ key, set }], this.state);
      } catch (error) {
        // A guest may be allowed to list a key that it cannot read.
        if (!isAbsence(error) && !(error instanceof OverloadedError)) continue;
        keys.push(key);
        await pause(this.#host, READ_AGAIN_MS, signal);
      }
  }

  #merge(records: Followed["records"], state: State, replaced: readonly Key[] = [], waits = false): void {
    if (this.#stop.signal.aborted) return;
    const changed = records.flatMap(({ key, set }) => {
      const before = this.#records.get(key) ?? EMPTY;
      const merged = this.#isOutdated ? set : sync(pruned(before, this.#host.device.stamps.floor), set);
      if (!this.has(key) || equal(before, merged)) return [];
      this.#records.set(key, merged);
      if (state === this.state && this.#showsAcknowledged(key, merged)) return [];
      if (!waits || !equal(merged, this.shown.get(key)?.stored ?? EMPTY)) return [key];
      this.#confirmed.add(key);
      return [];
    });
    for (const key of replaced) changed.push(key);
    if (!waits) {
      for (const key of this.#confirmed) changed.push(key);
      this.#confirmed.clear();
    }
    if (changed.length === 0 && state === this.state) return;
    if (state !== this.state) {
      this.#wasLive ||= state === "live";
      this.#liveSince = state === "live" ? this.#host.device.cache.tick : undefined;
      // Once the result is complete, cached records must be reconciled with it.
      for (const { address, isLocal } of this.shown.values())
        if (isLocal && (state === "live" || this.#host.device.cache.isOutdated(address))) changed.push(address);
    }
    this.state = state;
    if (state !== "loading") this.#timers.get("loading")?.();
    this.#show([...new Set(changed)]);
  }

  /** Whether the acknowledgement of a write has already shown this record, exactly as the members now report it. */
  #showsAcknowledged(key: Key, set: DvvSet): boolean {
    const { cache } = this.#host.device;
    const { isLocal, stored } = this.shown.get(key) ?? {};
    if (isLocal !== false || stored !== cache.get(key) || this.#hasWrites(key)) return false;
    return cache.isConfirmedSince(key, this.#liveSince ?? Infinity) && isIdentical(stored, set);
  }

  #show(keys: readonly Key[]): void {
    const wall = this.#host.expiry.reading();
    const changed = keys.filter((key) => {
      const before = this.shown.get(key);
      this.#showKey(key, wall);
      const after = this.shown.get(key);
      if (
        before === undefined ||
        after === undefined ||
        !(isSameVersion(before, after) || differsInPast(before, after))
      )
        return true;
      this.shown.set(key, Object.assign(before, after));
      return false;
    });
    let next = Infinity;
    for (const deadline of this.#deadlines.values()) next = Math.min(next, deadline);
    if (next < Infinity) this.#arm("expiry", Math.max(0, Math.min(next - wall, DEADLINES_MS)), () => this.expire());
    this.#updateShownState();
    this.#tell(changed);
  }

  #tell(changed: readonly Key[]): void {
    for (const watcher of [...this.#watchers]) watcher(changed);
  }

  #showKey(address: Key, wall: Millis): void {
    this.#deadlines.delete(address);
    // The members report nothing about a key beyond the window, and the cache must not conclude that it is absent.
    if (!this.has(address)) return void this.shown.delete(address);
    const { device } = this.#host;
    const { set, isLocal, stored: record } = device.over(...this.#replyFor(address));
    const own = this.#own.get(address);
    if (own !== undefined) {
      const { write, stored, cancel } = own;
      const isReported =
        set.siblings.some(({ operation }) => operation === write.operation) ||
        (stored?.siblings === 1 && descends(set.clock, stored.clock));
      // The entry of a later write hides this one, but may still be withdrawn.
      const isHidden = stored !== undefined && device.outbox.rowsOf(address).some(({ isVolatile }) => isVolatile);
      if (!isReported && !isHidden) {
        if (this.shown.get(address)?.versions[0] !== write)
          this.shown.set(address, { address, versions: [write], clock: [] });
        return;
      }
      if (!isHidden) cancel?.();
      if (!isHidden) this.#own.delete(address);
    }
    if (set === EMPTY) return void this.shown.delete(address);
    for (const { value } of set.siblings) {
      const deadline = deadlineOf(value) ?? wall;
      if (deadline > wall) this.#deadlines.set(address, Math.min(deadline, this.#deadlines.get(address) ?? Infinity));
    }
    const readable = set.siblings.map((one) => readableAt(wall, one));
    // Most records are shown as they are, and a long list should not keep a second array for each.
    const versions = readable.every((one, i) => one === set.siblings[i]) ? set.siblings : readable;
    // The dot of a call in flight must not count as seen, or the write of an earlier call would replace it.
    const { clock } = device.shownOver(address, record, device.rowsToRead(address));
    this.shown.set(address, { address, versions, clock, isLocal, stored: record });
    this.#host.onRead(address, set);
  }

  #arm(
    name: "linger" | "loading" | "cut-off" | "widening" | "expiry" | "link",
    ms: Millis,
    callback: () => void,
  ): void {
    this.#timers.get(name)?.();
    if (!this.#stop.signal.aborted && !this.#host.closed.aborted)
      this.#timers.set(name, this.#host.after(ms, callback));
  }
}

function hasValue({ siblings }: DvvSet): boolean {
  return siblings.some(({ value }) => value !== null);
}

/** A write comes back as a node's record, as an acknowledgement and as another tab's announcement. */
function isSameVersion(before: Shown, after: Shown): boolean {
  if (before.versions.length !== 1 || after.versions.length !== 1 || before.isLocal !== after.isLocal) return false;
  const [a, b] = [before.versions[0]!, after.versions[0]!];
  const hasSameValue = a.value && b.value ? bytesEqual(a.value, b.value) : a.value === b.value;
  const hasSameFacts = a.operation === b.operation && a.at === b.at && a.expiresAt === b.expiresAt;
  return hasSameFacts && hasSameValue && before.clock.length > 0 && clocksEqual(before.clock, after.clock);
}

/** Whether the key's clock has only gained markers or lost forgotten entries, which is no change for a reader. */
function differsInPast(before: Shown, after: Shown): boolean {
  if (clocksEqual(before.clock, after.clock) || !descends(before.clock, withoutMarkers(after.clock))) return false;
  const facts = ({ versions, isLocal }: Shown) =>
    `${isLocal} ${versions.map(({ operation, at, value }) => `${operation} ${at} ${value?.length}`).join()}`;
  return facts(before) === facts(after);
}
