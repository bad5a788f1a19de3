/** Shares the windows of keys that a store follows (`followed-keys.ts`) among its lists and live values. */

import { type AccessError, FollowLimitError } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import { type KeyedRecord, type WantedKeys, nameOf } from "../../../core/extensions/follow/followed.ts";
import type { Key, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../../core/dynamo/replica/dvvset.ts";
import { reportAside } from "../../values/live.ts";
import { type FollowHost, FollowedKeys, type Stored } from "./followed-keys.ts";
import type { KeyForms } from "./key-forms.ts";
import type { Shown } from "./shown.ts";
import type { State } from "./shown-state.ts";
import { type Row, recordOf } from "../../offline/outbox-row.ts";
import { readableAt } from "../../values/expiry.ts";
import type { Version } from "../../values/version-order.ts";

/** Returns a function that reports a `FollowLimitError` once. A live value has no caller to throw it to. */
export function limitReporter(watched: Pick<Watched, "windows">): () => void {
  let isReported = false;
  return () => {
    const limited = isReported ? undefined : watched.windows.find(({ isLimited }) => isLimited);
    if (limited !== undefined) reportAside(new FollowLimitError(limited.prefix));
    isReported ||= limited !== undefined;
  };
}

/** The windows for the Unicode forms of one key or prefix. */
export interface Watched {
  /** Omits the forms that a guest's role does not match, unless it matches none. */
  readonly windows: readonly FollowedKeys[];
  readonly refusal: Error | undefined;
  readonly stop: () => void;
}

export interface WatchedKey {
  refusal(): Error | undefined;
  shown(): Shown | undefined;
  state(): State;
  readonly stop: () => void;
}

/** All windows of keys that a store follows. */
export class FollowedPrefixes {
  readonly #host: FollowHost;
  /** Keyed by the name of the window (`nameOf`). */
  readonly #all = new Map<string, FollowedKeys>();
  /** The windows that cover more than one key. A whole prefix (mapped to true) can also serve any key under it. */
  readonly #lists = new Map<FollowedKeys, boolean>();
  /** The keys of the writes in flight that are not part of a bulk call, with their number. */
  readonly #edits = new Map<Key, number>();

  constructor(host: FollowHost) {
    this.#host = host;
    host.device.watch((changed) => this.#all.forEach((keys) => keys.onDeviceChange(changed)));
    host.closed.addEventListener("abort", () => {
      for (const keys of [...this.#all.values()]) keys.stop();
    });
  }

  /**
   * Returns a window that covers at least these keys. Watch it immediately, because a window is released only after its
   * last watcher leaves.
   */
  #of(wanted: WantedKeys): FollowedKeys {
    const name = nameOf(wanted);
    const same = this.#all.get(name);
    if (same !== undefined && same.refusal === undefined) return same;
    for (const [keys, isWhole] of this.#lists) if (isWhole && keys.has(wanted.prefix)) return keys;
    if (same !== undefined) return same;
    const guest = this.#host.guest();
    const refusal = guest?.followRefusal(wanted) ?? guest?.makeRoom(wanted.prefix, this.#all.values());
    guest?.onRefused(refusal);
    const keys: FollowedKeys = new FollowedKeys(this.#host, wanted, refusal, () => {
      this.#all.delete(name);
      this.#lists.delete(keys);
    });
    this.#all.set(name, keys);
    if (!wanted.isOneKey) this.#lists.set(keys, wanted.after === undefined && wanted.limit === undefined);
    return keys;
  }

  /** The members that may have keys which no window shows. */
  get awaited(): readonly NodeId[] {
    return this.#host.device.contact.doubt.awaited;
  }

  onStatus(): void {
    this.review();
    for (const keys of [...this.#all.values()]) keys.reviewState();
  }

  onClockChange(): void {
    for (const keys of [...this.#all.values()]) keys.onClockChange();
  }

  /** Applies a guest's current rights and limit to all windows. */
  review(): void {
    const guest = this.#host.guest();
    if (guest === undefined) return;
    for (const keys of this.#all.values())
      if (keys.refusal === undefined) keys.setRefusal(guest.followRefusal(keys));
      else if (keys.isIdle) keys.stop();
      else keys.setRefusal(guest.followRefusal(keys) ?? guest.makeRoom(keys.prefix, this.#all.values()));
  }

  /** Calls `changed` with the keys of each change in the windows that cover these forms. */
  watch(forms: readonly WantedKeys[], changed: (keys: readonly Key[]) => void): Watched {
    const bind = (wanted: WantedKeys, at: number) => {
      const keys = this.#of(wanted);
      const stop = keys.watch((addresses) => {
        // A guest that may no longer list a shared window may still have the right to these keys within it.
        if (keys.refusal !== undefined && keys !== this.#all.get(nameOf(wanted)) && !this.#host.closed.aborted) {
          stop();
          bound[at] = bind(wanted, at);
          changed([...bound[at].keys.shown.keys()]);
        }
        changed(addresses);
      });
      return { keys, stop };
    };
    const bound: { readonly keys: FollowedKeys; readonly stop: () => void }[] = forms.map(bind);
    const watched: Watched = {
      get windows() {
        const all = bound.map(({ keys }) => keys);
        // A list asks once for each of its keys.
        if (all.length === 1) return all;
        const matched = all.filter(({ refusal }) => (refusal as AccessError | undefined)?.reason !== "rights");
        return matched.length > 0 ? matched : all;
      },
      get refusal() {
        return watched.windows.find(({ refusal }) => refusal)?.refusal;
      },
      stop: () => {
        for (const { stop } of bound) stop();
        this.review();
      },
    };
    return watched;
  }

  /** Calls `changed` when the key's versions, state or refusal have changed, and when the store closes. */
  watchKey({ all }: KeyForms, changed: () => void): WatchedKey {
    const shown = () => {
      const { windows, refusal } = watched;
      if (refusal !== undefined) return undefined;
      for (const form of all) for (const keys of windows) if (keys.shown.has(form)) return keys.shown.get(form);
      return undefined;
    };
    const state = () => watched.windows.find((keys) => keys.shownState !== "live")?.shownState ?? "live";
    const snapshot = () => [shown(), state(), watched.refusal];
    const watched = this.watch(
      all.map((prefix) => ({ prefix, isOneKey: true })),
      () => {
        reportLimit();
        const now = snapshot();
        if (now.every((part, i) => part === before[i]) && !this.#host.closed.aborted) return;
        before = now;
        changed();
      },
    );
    const reportLimit = limitReporter(watched);
    let before = snapshot();
    return { shown, state, refusal: () => watched.refusal, stop: watched.stop };
  }

  /** Runs a write that a person may be waiting to see. Live lists show it at once, even during a burst. */
  async editing<Result>({ all }: KeyForms, write: () => Promise<Result>): Promise<Result> {
    const count = (step: number): void => {
      for (const key of all)
        if (this.#edits.set(key, (this.#edits.get(key) ?? 0) + step).get(key) === 0) this.#edits.delete(key);
    };
    count(1);
    try {
      return await write();
    } finally {
      count(-1);
    }
  }

  /** Whether any window may contain keys of the bucket. */
  overlaps(bucket: string): boolean {
    const own = composed(`${bucket}/`);
    const prefixes = [...this.#all.values()].map(({ prefix }) => composed(prefix));
    return prefixes.some((prefix) => prefix.startsWith(own) || own.startsWith(prefix));
  }

  isEdited(keys: readonly Key[]): boolean {
    return this.#edits.size > 0 && keys.some((key) => this.#edits.has(key));
  }

  /** See `FollowedKeys.preview`. */
  preview(key: Key, version: Version): () => void {
    const ends = this.#windowsOf(key).map((keys) => keys.preview(key, version));
    return () => ends.forEach((end) => end());
  }

  showStored(row: Row, answer: Stored): void {
    for (const keys of this.#windowsOf(row.key))
      keys.preview(row.key, readableAt(0, recordOf(row).siblings[0]!), answer);
  }

  /** See `FollowedKeys.onArrival`. Returns undefined if no list shows the record. */
  onArrival(key: Key, set: DvvSet): (() => void) | undefined {
    const ends = this.#windowsOf(key).flatMap((keys) => (keys.isOneKey ? [] : (keys.onArrival(key, set) ?? [])));
    // The follower reports a stored record a few microtasks later, and the list must not go back in between.
    return ends.length === 0 ? undefined : () => void this.#host.after(0, () => ends.forEach((end) => end()));
  }

  /** See `FollowedKeys.recordOf`. Prefers a window that is live. Returns undefined if no window contains the key. */
  recordOf(key: Key): ReturnType<FollowedKeys["recordOf"]> | undefined {
    return this.#bestWindowOf(key)?.recordOf(key);
  }

  isLive(key: Key): boolean {
    return this.#bestWindowOf(key)?.isLive === true;
  }

  /** Whether a list or live value that has loaded shows no value for the key. */
  showsMissing(key: Key): boolean {
    const lacksValue = ({ shown }: FollowedKeys) => !shown.get(key)?.versions.some(({ value }) => value !== null);
    return this.#windowsOf(key).some((keys) => keys.shownState !== "loading" && lacksValue(keys));
  }

  /** The records behind all lists and live values, without the outbox's entries. */
  records(): KeyedRecord[] {
    const shown = [...this.#all.values()].flatMap((keys) => [...keys.shown.values()]);
    return shown.flatMap(({ address, stored }) => (stored === undefined ? [] : { key: address, set: stored }));
  }

  #bestWindowOf(key: Key): FollowedKeys | undefined {
    const windows = this.#windowsOf(key);
    return windows.find(({ state }) => state === "live") ?? windows[0];
  }

  #windowsOf(key: Key): FollowedKeys[] {
    if (this.#all.size === 0) return [];
    const own = this.#all.size > this.#lists.size && this.#all.get(nameOf({ prefix: key, isOneKey: true }));
    const windows: FollowedKeys[] = [];
    for (const keys of this.#lists.keys()) if (keys.has(key)) windows.push(keys);
    if (own && own.has(key)) windows.push(own);
    return windows;
  }
}
