/**
 * The keys behind one list or live list. A prefix that contains "é" has several Unicode forms (`key-forms.ts`), which
 * sort far apart, so each form is followed as a separate window.
 */

import type { BucketOptions, ListOptions, Live } from "../../api.ts";
import type { Key, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { FollowedKeys } from "./followed-keys.ts";
import type { FollowedPrefixes, Watched } from "./followed-prefixes.ts";
import { formsOf, isKey, keyWithin, spellingIn } from "./key-forms.ts";
import type { Shown } from "./shown.ts";

/** Compares addresses by their keys, however they spell the bucket's name. Of equal keys, `bucket`'s comes first. */
export function listOrder(bucket: string, reverse: boolean | undefined): (a: string, b: string) => number {
  return (a, b) => {
    const first = keyWithin(bucket, a);
    const second = keyWithin(bucket, b);
    if (first === second) return Number(b.startsWith(`${bucket}/`)) - Number(a.startsWith(`${bucket}/`));
    return (reverse === true ? -1 : 1) * (Number(first > second) - Number(first < second));
  };
}

export class ListedKeys {
  readonly watched: Watched;
  readonly #followed: FollowedPrefixes;
  /** Negative if the first address comes first in the list. */
  readonly #compare: (a: Key, b: Key) => number;

  /** Whether the list includes `arrivals.ts`. */
  showsArrivals = false;

  /** Calls `changed` with the keys of each change, until `watched.stop` is called. */
  constructor(
    followed: FollowedPrefixes,
    bucket: string,
    keys: BucketOptions<unknown>["keys"],
    options: ListOptions,
    changed: (keys: readonly Key[]) => void,
  ) {
    const { all } = formsOf(bucket, options.prefix ?? "", keys);
    const prefixes = all.filter((form) => !all.some((other) => other !== form && form.startsWith(other))).sort();
    const { reverse = false } = options;
    // Fetch a few extra keys, so that a live page need not be refetched after each delete.
    const limit = options.limit && options.limit + Math.max(4, options.limit >> 2);
    const windows = prefixes.map((prefix) => {
      const start = options.after === undefined ? "" : `${spellingIn(bucket, prefix)}/${options.after}`;
      // A string that is not a valid key cannot be sent to the members. The page is still filtered by it locally.
      const after = isKey(start) ? start : undefined;
      return {
        prefix,
        isOneKey: false,
        ...(after === undefined && limit === undefined ? {} : { after, reverse, limit }),
      };
    });
    this.#followed = followed;
    this.#compare = listOrder(bucket, reverse);
    this.watched = followed.watch(reverse ? windows.reverse() : windows, changed);
  }

  get windows(): readonly FollowedKeys[] {
    return this.watched.windows;
  }

  get state(): Live<unknown>["state"] {
    const states = this.windows.map(({ shownState }) => shownState);
    return (["loading", "offline"] as const).find((state) => states.includes(state)) ?? "live";
  }

  /** False while keys are being fetched. */
  get isSettled(): boolean {
    return this.windows.every(({ shownState, isWidening }) => shownState !== "loading" && !isWidening);
  }

  get unreached(): NodeId[] {
    return [...new Set([...this.windows.flatMap(({ unreached }) => unreached), ...this.#followed.awaited])].sort();
  }

  /** The first window that may have more keys beyond its end. */
  get cutShort(): FollowedKeys | undefined {
    return this.windows.filter(({ until }) => until !== undefined).sort((a, b) => this.#compare(a.until!, b.until!))[0];
  }

  /** The keys from the start of the list up to the first gap, in no particular order. */
  addresses(skips: (shown: Shown) => boolean): Key[] {
    const { windows, cutShort } = this;
    // A window shared with other lists may also contain the keys of other forms, so remove duplicates.
    const addresses = new Set<Key>();
    for (const window of windows) {
      const end = window === cutShort ? undefined : cutShort?.until;
      const arriving = this.showsArrivals ? [...window.arriving()].flatMap((key) => window.listed(key) ?? []) : [];
      for (const some of [window.shown.values(), arriving])
        for (const shown of some)
          if (!skips(shown) && (end === undefined || this.#compare(shown.address, end) <= 0))
            addresses.add(shown.address);
    }
    return [...addresses];
  }

  shown(address: Key): Shown | undefined {
    for (const window of this.windows) {
      const shown = this.showsArrivals ? window.listed(address) : window.shown.get(address);
      if (shown !== undefined) return shown;
    }
    return undefined;
  }
}
