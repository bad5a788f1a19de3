/**
 * Reads one window of keys from the members, for `listBuckets` and the inspector. Unlike a bucket's `list`, it leaves
 * no trace: it marks no version as seen, caches nothing, and deletes no expired value.
 */

import { FollowLimitError } from "../../../base/errors.ts";
import type { Followed, WantedKeys } from "../../../core/extensions/follow/followed.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../../core/dynamo/replica/dvvset.ts";
import type { StoreInternals } from "../internals.ts";

/** A window counts as incomplete if nothing arrives for this long. Lists of keys wait equally long. */
export const SILENCE_MS: Millis = 15_000;

export interface ReadWindow extends Partial<Pick<Followed, "complete" | "answered" | "unreached" | "until">> {
  /** Includes tombstones, and may include keys outside the window. */
  readonly records: ReadonlyMap<Key, DvvSet>;
}

export async function readWindow(
  internals: StoreInternals,
  wanted: WantedKeys,
  signal: AbortSignal,
): Promise<ReadWindow> {
  const records = new Map<Key, DvvSet>();
  const last = await follow(internals, wanted, signal, records);
  if (last?.limited === true) throw new FollowLimitError(wanted.prefix || "The list of all keys");
  return { ...last, records };
}

/** Collects records until the members have nothing more to send. Returns the last update, if there was one. */
async function follow(
  [host, device]: StoreInternals,
  wanted: WantedKeys,
  signal: AbortSignal,
  records: Map<Key, DvvSet>,
): Promise<Followed | undefined> {
  const { clock } = host.parts();
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  let last: Followed | undefined;
  let cancelSilence = clock.after(SILENCE_MS, abort);
  const cancelPatience = clock.after(device.patienceMs(false), () => {
    if (device.isUsable && device.contact.isCutOff) abort();
  });
  signal.addEventListener("abort", abort);
  try {
    signal.throwIfAborted();
    for await (last of host.driver().follow(wanted, stop.signal)) {
      for (const { key, set } of last.records) records.set(key, set);
      if (!last.waits) break;
      cancelSilence();
      cancelSilence = clock.after(SILENCE_MS, abort);
    }
  } catch (error) {
    signal.throwIfAborted();
    if (!stop.signal.aborted) throw error;
  } finally {
    cancelSilence();
    cancelPatience();
    signal.removeEventListener("abort", abort);
  }
  return last;
}
