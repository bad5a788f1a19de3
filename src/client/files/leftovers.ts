/**
 * A keeping server removes the garbage that no client may ever look at again: expired values, and the uploads that no
 * file needs. Its sweep (`core/extensions/forgetting/sweep.ts`) reports the keys as the scrub meets them, which sets
 * the pace.
 *
 * Limits: one key at a time, and KEYS_MAX queued keys. A key that does not fit or that fails is met in the next round.
 */

import type { Store } from "../api.ts";
import { filesOfNotice, filesOfUpload } from "../../core/extensions/access/file-parts.ts";
import { isKeeper } from "../../core/dynamo/membership/membership.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { Chunks } from "./chunks.ts";
import { Collector } from "./collector.ts";
import { collectNoticed } from "./deletion-notices.ts";
import { FileBucket } from "./file-bucket.ts";
import { RETAIN_MS } from "./formats.ts";
import { UploadRecords } from "./upload-records.ts";
import { extensionHost } from "../store/extension-host.ts";
import type { StoreHost } from "../store/parts.ts";

const KEYS_MAX = 10_000;

const queues = new WeakMap<Store, Set<Key>>();

export function removeLeftovers(store: Store, host: StoreHost, keys: readonly Key[]): void {
  const running = queues.get(store);
  const queue = running ?? new Set();
  for (const key of keys) if (queue.size < KEYS_MAX) queue.add(key);
  if (running !== undefined) return;
  queues.set(store, queue);
  // The node is in the middle of a step.
  queueMicrotask(() => void reviewAll(store, host, queue));
}

async function reviewAll(store: Store, host: StoreHost, queue: Set<Key>): Promise<void> {
  for (const key of queue) {
    await review(store, host, key).catch(() => undefined);
    queue.delete(key);
  }
  queues.delete(store);
}

async function review(store: Store, host: StoreHost, key: Key): Promise<void> {
  // Reserved keys, such as values that were set aside, have their own lifetimes.
  if (key.startsWith("$") || !isResponsible(store, host, key)) return;
  // A read deletes an expired value; see `buckets/expired-keys.ts`.
  await (leadsToChunks(key) ? collectUpload(store, key, RETAIN_MS) : store.get(key));
}

/** Whether the key is an upload's record or a notice of its deletion. */
export const leadsToChunks = (key: Key): boolean => filesOfUpload(key).length + filesOfNotice(key).length > 0;

/** Takes the next step in collecting the upload to which the key leads. */
export async function collectUpload(store: Store, key: Key, retainMs: number): Promise<void> {
  const [noticed] = filesOfNotice(key);
  const [file = noticed!] = filesOfUpload(key);
  const parts = key.split("/");
  const bucket = new FileBucket(store, extensionHost(store, "files"), parts[0]!, {});
  const [chunks, name] = [new Chunks(bucket), file.slice(bucket.keyOf("").length)];
  if (noticed !== undefined) return collectNoticed(bucket, chunks, { name, id: parts.at(-2)! }, retainMs);
  // Without the seal, the record of a sealed upload cannot be decoded, and the upload stays until it has a notice.
  await new Collector(bucket, chunks, new UploadRecords(bucket), false).collectOne(name, parts.at(-1)!, { retainMs });
}

/** Whether this is the first reachable server that keeps the key. */
function isResponsible(store: Store, host: StoreHost, key: Key): boolean {
  const keepers = new Set<string>(
    host
      .driver()
      .view?.members.filter(isKeeper)
      .map(({ node }) => node),
  );
  const first = store.preferenceList(key).find(({ node, reachable }) => reachable && keepers.has(node));
  return first?.node === host.parts().node;
}
