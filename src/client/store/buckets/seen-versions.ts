/**
 * Tracks which versions of each key this store has read, shown or written. Buckets with `overwrites: "seen"` use this
 * as the context of their writes. A value that a concurrent write hides counts as seen only once the page has got it.
 *
 * Limits: KEYS_MAX keys. An evicted key is read again before its next write.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import { bytesEqual } from "../../../base/bytes.ts";
import { SIBLINGS_MAX } from "../../../base/limits.ts";
import type { Generation } from "../../../core/dynamo/horizon/horizon.ts";
import { pruned } from "../../../core/dynamo/horizon/markers.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type Sibling, covers, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { CONFLICTS_MAX, CONFLICT_BYTES_MAX } from "../../offline/stale-rows.ts";
import { type Version, clockWithout, compareAge, unseenBy } from "../../values/version-order.ts";

const KEYS_MAX = 20_000;

type Hidden = Version & Pick<Sibling, "dots">;

/** The last record that the page was shown, if that has hidden values. */
interface Conflict {
  readonly clock: Clock;
  /** The values that the page has not got. */
  readonly hidden: readonly Hidden[];
  /** Those that it has got. They count as seen under other dots too, which a live value does not report as a change. */
  readonly revealed: readonly Version[];
}

interface Seen {
  readonly clock: Clock;
  /** The part of the clock that covers this store's last write. */
  readonly written: Clock;
  /** Ids of this store's writes that the clock may not cover, because they failed or their dot was not reported. */
  readonly unplaced: readonly string[];
  readonly conflict?: Conflict | undefined;
}

const UNSEEN: Seen = { clock: [], written: [], unplaced: [] };

const hasValueOf = (versions: readonly Version[], { value }: Version): boolean =>
  versions.some((one) => bytesEqual(one.value!, value!));

export class SeenVersions {
  readonly #keys = new BoundedMap<Key, Seen>(KEYS_MAX);
  readonly #floor: () => Generation;
  readonly #beforeChange: (key: Key) => void;

  constructor(floor: () => Generation, beforeChange: (key: Key) => void) {
    this.#beforeChange = beforeChange;
    this.#floor = floor;
  }

  /** The key's next write then finds out what it has to replace. */
  forget(key: Key): void {
    this.#beforeChange(key);
    this.#keys.delete(key);
  }

  of(key: Key): Seen | undefined {
    return this.#keys.get(key);
  }

  /** Merges instead of replacing, because a read that began before the last write may finish after it. */
  add(key: Key, clock: Clock): void {
    this.#beforeChange(key);
    const before = this.#keys.get(key) ?? UNSEEN;
    if (before !== UNSEEN) this.#keys.delete(key);
    // A page that stays open would otherwise collect the entries of all writers for ever.
    const joined = pruned({ clock: joinClocks(before.clock, clock), siblings: [] }, this.#floor()).clock;
    const { written, unplaced, conflict } = before;
    this.#keys.set(key, { clock: joined, written, unplaced, conflict });
  }

  /**
   * The page has got the shown value of a record with this clock. If that hides other `versions`, returns a function to
   * call when the page gets those too.
   */
  show(key: Key, clock: Clock, versions: readonly Version[]): (() => void) | undefined {
    const { clock: seen, conflict } = this.#keys.get(key) ?? UNSEEN;
    if (versions.length === 0) return void this.#setConflict(key, clock, undefined);
    const revealed = versions.filter((one) => hasValueOf(conflict?.revealed ?? [], one));
    // The clock leaves out the versions that are hidden only until an outbox entry settles.
    const isHidden = (one: Version): one is Hidden =>
      !revealed.includes(one) && one.dots?.every((dot) => covers(clock, dot)) === true;
    this.#setConflict(key, clock, { clock, hidden: unseenBy(seen, versions.filter(isHidden)), revealed });
    return () => this.reveal(key, versions);
  }

  /** The page has got the values of these hidden versions. That changes nothing for a key that it has not read. */
  reveal(key: Key, versions: readonly Version[]): void {
    const { clock, hidden, revealed } = this.#keys.get(key)?.conflict ?? { clock: [], hidden: [], revealed: versions };
    const added = versions.filter((one) => !hasValueOf(revealed, one));
    if (added.length === 0) return;
    const rest = hidden.filter((one) => !hasValueOf(added, one));
    this.#setConflict(key, clock, { clock, hidden: rest, revealed: [...revealed, ...added].slice(-SIBLINGS_MAX) });
  }

  /** Counts these versions as hidden values that the page has not got, until it gets them again. */
  hide(key: Key, versions: readonly Hidden[]): void {
    this.#beforeChange(key);
    const seen = this.#keys.get(key);
    if (seen === undefined || versions.length === 0) return;
    const { clock = [], hidden = [], revealed = [] } = seen.conflict ?? {};
    const conflict = {
      clock: joinClocks(clock, seen.clock),
      hidden: [...hidden.filter((one) => !hasValueOf(versions, one)), ...versions],
      revealed: revealed.filter((one) => !hasValueOf(versions, one)),
    };
    this.#keys.set(key, { ...seen, clock: clockWithout(seen.clock, versions), conflict });
  }

  /** The hidden values of the key's last read that the page has not got. */
  hiddenOf(key: Key): readonly Hidden[] {
    const { clock, conflict } = this.#keys.get(key) ?? UNSEEN;
    return conflict === undefined ? [] : unseenBy(clock, conflict.hidden);
  }

  /**
   * Conflicts that nobody resolves would fill a key until it takes no more writes. So the oldest hidden values beyond
   * the limits of `stale-rows.ts` count as seen from now on. Returns their number.
   */
  giveUpExcess(key: Key): number {
    const hidden = [...this.hiddenOf(key)].sort((a, b) => compareAge(b, a));
    let bytes = 0;
    const kept = hidden
      .slice(0, CONFLICTS_MAX - 1)
      .filter(({ value }) => (bytes += value!.length) <= CONFLICT_BYTES_MAX);
    if (kept.length === hidden.length) return 0;
    const conflict = this.#keys.get(key)!.conflict!;
    this.#setConflict(key, conflict.clock, { ...conflict, hidden: kept });
    return hidden.length - kept.length;
  }

  #setConflict(key: Key, clock: Clock, conflict: Conflict | undefined): void {
    this.add(key, clockWithout(clock, conflict?.hidden ?? []));
    const seen = this.#keys.get(key)!;
    if (seen.conflict !== conflict) this.#keys.set(key, { ...seen, conflict });
  }

  wrote(key: Key, written: Clock, unplaced: readonly string[] = []): void {
    this.add(key, written);
    const seen = this.#keys.get(key)!;
    this.#keys.set(key, { ...seen, written, unplaced: [...seen.unplaced, ...unplaced].slice(-SIBLINGS_MAX) });
  }

  /** Marks the `unplaced` writes among these siblings as seen. Returns a clock that covers them, and no others. */
  place(key: Key, siblings: readonly Sibling[]): Clock {
    this.#beforeChange(key);
    const seen = this.#keys.get(key);
    if (seen === undefined) return [];
    const dotsOf = (own: boolean) =>
      siblings.flatMap(({ operation, dots }) => (seen.unplaced.includes(operation) === own ? dots : []));
    const unseen = dotsOf(false).filter((dot) => !covers(seen.clock, dot));
    const own = dotsOf(true).filter((dot) => !unseen.some((other) => covers([dot], other)));
    const placed = own.reduce<Clock>((clock, dot) => joinClocks(clock, [dot]), []);
    this.#keys.set(key, { ...seen, clock: joinClocks(seen.clock, placed), unplaced: [] });
    return placed;
  }
}
