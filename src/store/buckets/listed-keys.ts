/**
 * The keys behind one list or live list. A prefix with an "é" has several forms (`key-forms.ts`), which lie far apart
 * in the order of keys, so each form is followed as a window of its own.
 */

import type { BucketOptions, ListOptions, Live } from "../../api.ts";
import type { Key, NodeId } from "../../core/protocol/identifiers.ts";
import type { FollowedKeys, FollowedPrefixes, Shown } from "./followed-keys.ts";
import { formsOf, isKey } from "./key-forms.ts";

export class ListedKeys {
  /** In the order of the list. */
  readonly windows: readonly FollowedKeys[];

  /** Watch them at once; see `FollowedPrefixes.of`. */
  constructor(followed: FollowedPrefixes, bucket: string, keys: BucketOptions<unknown>["keys"], options: ListOptions) {
    const { all } = formsOf(bucket, options.prefix ?? "", keys);
    const prefixes = all.filter((form) => !all.some((other) => other !== form && form.startsWith(other))).sort();
    const { reverse = false } = options;
    const start = options.after === undefined ? "" : `${bucket}/${options.after}`;
    // A text that is no key cannot be sent. The page is still cut there.
    const after = isKey(start) ? start : undefined;
    // With some spare keys, a live page need not be fetched again after each delete.
    const limit = options.limit && options.limit + Math.max(4, options.limit >> 2);
    const order = after === undefined && limit === undefined ? {} : { after, reverse, limit };
    const ordered = reverse ? prefixes.reverse() : prefixes;
    this.windows = ordered.map((prefix) => followed.of({ prefix, isOneKey: false, ...order }));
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

  /** The first window behind whose end there may be more keys. */
  get cutShort(): FollowedKeys | undefined {
    return this.windows.find(({ until }) => until !== undefined);
  }

  /** The keys from the start of the list that have no gap between them, in no particular order. */
  addresses(): Key[] {
    const { windows, cutShort } = this;
    const gapless = cutShort === undefined ? windows : windows.slice(0, windows.indexOf(cutShort) + 1);
    // A window may be shared with other lists, and then has the keys of other forms too.
    return [...new Set(gapless.flatMap(({ shown }) => [...shown.keys()]))];
  }

  shown(address: Key): Shown | undefined {
    return this.windows.find(({ shown }) => shown.has(address))?.shown.get(address);
  }

  watch(changed: (keys: readonly Key[]) => void): () => void {
    const stops = this.windows.map((window) => window.watch(changed));
    return () => stops.forEach((stop) => stop());
  }
}
