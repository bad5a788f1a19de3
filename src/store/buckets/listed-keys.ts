/**
 * The keys behind one list or live list. A prefix that contains "é" has several Unicode forms (`key-forms.ts`), which
 * sort far apart, so each form is followed as a separate window.
 */

import type { BucketOptions, ListOptions, Live } from "../../api.ts";
import type { Key, NodeId } from "../../core/protocol/identifiers.ts";
import type { FollowedKeys, Shown } from "./followed-keys.ts";
import type { FollowedPrefixes, Watched } from "./followed-prefixes.ts";
import { formsOf, isKey } from "./key-forms.ts";

export class ListedKeys {
  readonly watched: Watched;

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
    const start = options.after === undefined ? "" : `${bucket}/${options.after}`;
    // A string that is not a valid key cannot be sent to the members. The page is still filtered by it locally.
    const after = isKey(start) ? start : undefined;
    // Fetch a few extra keys, so that a live page need not be refetched after each delete.
    const limit = options.limit && options.limit + Math.max(4, options.limit >> 2);
    const order = after === undefined && limit === undefined ? {} : { after, reverse, limit };
    const ordered = reverse ? prefixes.reverse() : prefixes;
    this.watched = followed.watch(
      ordered.map((prefix) => ({ prefix, isOneKey: false, ...order })),
      changed,
    );
  }

  /** In the order of the list. */
  get windows(): readonly FollowedKeys[] {
    return this.watched.windows;
  }

  get state(): Live<unknown>["state"] {
    const states = this.windows.map(({ state }) => state);
    return (["loading", "offline"] as const).find((state) => states.includes(state)) ?? "live";
  }

  /** False while keys are being fetched. */
  get isSettled(): boolean {
    return this.windows.every(({ state, isWidening }) => state !== "loading" && !isWidening);
  }

  get unreached(): NodeId[] {
    return [...new Set(this.windows.flatMap(({ unreached }) => unreached))].sort();
  }

  /** The first window that may have more keys beyond its end. */
  get cutShort(): FollowedKeys | undefined {
    return this.windows.find(({ until }) => until !== undefined);
  }

  /** The keys from the start of the list up to the first gap, in no particular order. */
  addresses(): Key[] {
    const { windows, cutShort } = this;
    const gapless = cutShort === undefined ? windows : windows.slice(0, windows.indexOf(cutShort) + 1);
    // A window shared with other lists may also contain the keys of other forms, so remove duplicates.
    return [...new Set(gapless.flatMap(({ shown }) => [...shown.keys()]))];
  }

  shown(address: Key): Shown | undefined {
    return this.windows.find(({ shown }) => shown.has(address))?.shown.get(address);
  }
}
