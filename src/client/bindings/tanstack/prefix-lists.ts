/**
 * The entries under any number of prefixes, within a guest's limit on follows. The first prefixes are followed all the
 * time. The others are visited in turns: followed until they have loaded, and then kept as they were.
 *
 * Limit: `followsMax` follows, and VISITS_MAX more during visits.
 */

import type { Bucket, Entry, LiveList, UnreadableEntry } from "../../api.ts";
import { AccessError } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { isKnownDeleted } from "../deleted-keys.ts";
import { sharedOf } from "../../values/live.ts";
import type { Fields } from "./rows.ts";

/** With the defaults, three collections fit into the 64 follows of a guest. */
const VISITS_MAX = 4;

export interface ListLimits {
  /** The name of the bucket. */
  readonly name: string;
  readonly followsMax: number;
  readonly refreshMs: Millis;
}

/** What a live list showed when it was last followed. */
export interface PrefixList {
  readonly live: LiveList<Fields>;
  entries: readonly Entry<Fields>[];
  unreadable: readonly UnreadableEntry[];
  state: LiveList<Fields>["state"];
  error: Error | undefined;
  isFollowed: boolean;
  stop: (() => void) | undefined;
  /** Called once the list is up to date. */
  readonly waiting: (() => void)[];
}

/** A lack of follows is an `AccessError` too, but takes no right away. */
export const isDenied = (error: unknown): boolean => error instanceof AccessError && error.reason !== "limit";

export class PrefixLists {
  readonly #host: ExtensionHost;
  readonly #bucket: Bucket<Fields>;
  readonly #limits: ListLimits;
  readonly #spelled: (key: string) => string;
  readonly #changed: () => void;
  #lists = new Map<string, PrefixList>();
  #due = new Set<PrefixList>();
  readonly #visiting = new Set<PrefixList>();
  #isStarting = false;
  #wasOffline = false;
  #cancelRound: (() => void) | undefined;

  constructor(host: ExtensionHost, bucket: Bucket<Fields>, limits: ListLimits, isExact: boolean, changed: () => void) {
    this.#host = host;
    this.#bucket = bucket;
    this.#limits = limits;
    this.#spelled = isExact ? (key) => key : composed;
    this.#changed = changed;
  }

  get all(): readonly PrefixList[] {
    return [...this.#lists.values()];
  }

  listOf(key: string): PrefixList | undefined {
    const spelled = this.#spelled(key);
    for (let length = 0; length <= spelled.length; length++) {
      const list = this.#lists.get(spelled.slice(0, length));
      if (list !== undefined) return list;
    }
    return undefined;
  }

  /** Throws an `InvalidKeyError`, and changes nothing, if a prefix is invalid. */
  set(prefixes: readonly string[]): void {
    const before = this.#lists;
    const lists = outermost(prefixes.map(this.#spelled)).map(
      (prefix) => [prefix, before.get(prefix) ?? newList(this.#bucket.live({ prefix }))] as const,
    );
    this.#lists = new Map(lists);
    const followed = new Set(this.all.slice(0, this.#limits.followsMax));
    // Release follows before taking new ones.
    for (const [prefix, list] of before)
      if (!this.#lists.has(prefix)) this.#leave(list);
      else if (list.isFollowed && !followed.has(list)) {
        list.isFollowed = false;
        this.#visiting.add(list);
        this.#take(list);
      }
    for (const list of followed) {
      list.isFollowed = true;
      this.#due.delete(list);
      this.#visiting.delete(list);
      if (list.stop === undefined) this.#follow(list);
    }
    this.#visit(this.all.filter(({ state }) => state === "loading"));
  }

  /** Resolves once the lists include every write that this store has made so far. They go before other visits. */
  async update(lists: readonly PrefixList[]): Promise<void> {
    const current = new Set(this.all);
    const wanted = [...new Set(lists)].filter((list) => current.has(list));
    const loaded = wanted.map((list) => new Promise<void>((resolve) => list.waiting.push(resolve)));
    for (const list of wanted) if (list.stop !== undefined) this.#take(list);
    this.#due = new Set([...wanted.filter(({ stop, waiting }) => !stop && waiting.length > 0), ...this.#due]);
    this.#visit([]);
    await Promise.all(loaded);
  }

  /** Applies a change of the guest's rights to the lists that are not followed. */
  recheck(mayList: (prefix: string) => boolean): void {
    // Following a forbidden list fails at once, so it need not wait for its turn.
    for (const [prefix, list] of this.#lists)
      if (list.stop === undefined && !isDenied(list.error) && !mayList(prefix)) this.#start(list);
    this.#visit([...this.#lists].flatMap(([prefix, list]) => (list.error && mayList(prefix) ? [list] : [])));
  }

  stop(): void {
    this.set([]);
  }

  /** Only the followed lists can tell. */
  get #isOffline(): boolean {
    return this.all.some(({ isFollowed, state, error }) => isFollowed && state === "offline" && error === undefined);
  }

  #visit(lists: readonly PrefixList[]): void {
    for (const list of lists) if (list.stop === undefined) this.#due.add(list);
    // A visit can end at once, and must not start the next one recursively.
    if (this.#isStarting) return;
    this.#isStarting = true;
    for (const list of this.#due) {
      if (this.#visiting.size >= VISITS_MAX) break;
      this.#start(list);
    }
    this.#isStarting = false;
    if (this.#lists.size <= this.#limits.followsMax) {
      this.#cancelRound?.();
      this.#cancelRound = undefined;
    } else if (this.#visiting.size === 0 && !this.#host.over.aborted)
      // The pause starts when a round has ended, so that a slow line gets a rest too.
      this.#cancelRound ??= this.#host.after(this.#limits.refreshMs, () => {
        this.#cancelRound = undefined;
        // Offline, a visit would find only what the cache still has.
        this.#visit(this.#isOffline ? [] : this.all.filter(({ error }) => !isDenied(error)));
      });
  }

  #start(list: PrefixList): void {
    this.#due.delete(list);
    this.#visiting.add(list);
    this.#follow(list);
  }

  #follow(list: PrefixList): void {
    // `subscribe` calls the listener before it has returned the function that `#take` may need.
    list.stop = sharedOf(list.live).subscribe(() => list.stop && this.#take(list));
    this.#take(list);
  }

  #take(list: PrefixList): void {
    const { unreadable, state, error } = list.live;
    const { current } = sharedOf(list.live);
    // While a list loads again, it shows less than it did before.
    if (state === "loading" && list.state !== "loading" && !isDenied(list.error)) return;
    if (error === undefined || isDenied(error) || !(error instanceof AccessError))
      Object.assign(list, { entries: isDenied(error) ? current : this.#withUnseen(list), unreadable });
    Object.assign(list, { state, error });
    this.#changed();
    if (list.isFollowed) {
      for (const resolve of list.waiting.splice(0)) resolve();
      const wasOffline = this.#wasOffline;
      this.#wasOffline = this.#isOffline;
      if (wasOffline && !this.#wasOffline) this.#visit(this.all);
    } else if (state !== "loading") {
      this.#leave(list);
      this.#visit([]);
    }
  }

  /** A list that is followed again while offline has only what the cache has. The other rows may well still exist. */
  #withUnseen({ live, entries }: PrefixList): PrefixList["entries"] {
    const { state, unreadable } = live;
    const { current } = sharedOf(live);
    if (state === "live" || entries === current) return current;
    const listed = new Set([...current, ...unreadable].map(({ key }) => key));
    // A local entry may be a write that has been refused or withdrawn since.
    const unseen = entries.filter(
      ({ key, local }) => !listed.has(key) && local !== true && !isKnownDeleted(this.#host, this.#limits.name, key),
    );
    return unseen.length === 0 ? current : [...current, ...unseen];
  }

  #leave(list: PrefixList): void {
    list.stop?.();
    list.stop = undefined;
    this.#due.delete(list);
    this.#visiting.delete(list);
    for (const resolve of list.waiting.splice(0)) resolve();
  }
}

function newList(live: LiveList<Fields>): PrefixList {
  const shown = { entries: [], unreadable: [], state: "loading", error: undefined } as const;
  return { live, ...shown, isFollowed: false, stop: undefined, waiting: [] };
}

/** Omits each prefix that lies within another, so that no key is in two lists. */
function outermost(prefixes: readonly string[]): string[] {
  const kept = new Set<string>();
  let last: string | undefined;
  for (const prefix of [...prefixes].sort())
    if (last === undefined || !prefix.startsWith(last)) kept.add((last = prefix));
  return [...new Set(prefixes)].filter((prefix) => kept.has(prefix));
}
