/** What the tests of files share: Blobs with known content, and views of what a cluster's disks hold. */

import { vi } from "vitest";
import type { Store } from "../../api.ts";
import { crc32 } from "../../../base/crc32.ts";
import { INTERNALS, type StoreInternals } from "../../store/internals.ts";

export const CHUNK = 256 * 1_024;

/** Every chunk of every seed has different content. */
export function blobOf(size: number, seed = 1, type = "image/png"): Blob {
  const words = new Uint32Array(Math.ceil(size / 4));
  for (let i = 0; i < words.length; i++) words[i] = Math.imul(i + 1, 2_654_435_761) ^ Math.imul(seed, 40_503);
  return new Blob([new Uint8Array(words.buffer, 0, size)], { type });
}

/** A short stand-in for the content, so that a failed comparison prints no megabytes. */
export async function printOf(blob: Blob | undefined): Promise<string | undefined> {
  return blob && `${blob.size} bytes, ${crc32(new Uint8Array(await blob.arrayBuffer()))}`;
}

/** The keys below `photos/PREFIX` that have a value. */
export async function keysOf(store: Store, prefix: string): Promise<string[]> {
  const sizes = store.bucket("photos", {
    codec: { encode: () => new Uint8Array(), decode: () => 0 },
    reconcile: () => 0,
  });
  return (await sizes.list({ prefix })).map(({ key }) => key);
}

export const internalsOf = (store: Store): StoreInternals =>
  (store as Store & { [INTERNALS]: StoreInternals })[INTERNALS];

/** Leaves the store's device no room for files, so that it uploads them directly and caches none. */
export function withoutRoom(store: Store): void {
  vi.spyOn(internalsOf(store)[1].files, "admit").mockResolvedValue(-1);
}

/** A Blob whose reads stop at a chunk of a direct upload, like those of a suspended tab, until `resume` is called. */
export function suspendedAt(blob: Blob, offset: number): { blob: Blob; stopped: Promise<void>; resume: () => void } {
  const reads = new Map<number, number>();
  let [stop, resume] = [(): void => undefined, (): void => undefined];
  const stopped = new Promise<void>((resolve) => (stop = resolve));
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const slice = (start: number, end: number) => ({
    async arrayBuffer() {
      // A small file is read once for the device, which declines it, and once for the digest.
      reads.set(start, (reads.get(start) ?? 0) + 1);
      if (reads.get(start)! > 2 && start >= offset) {
        stop();
        await resumed;
      }
      return blob.slice(start, end).arrayBuffer();
    },
  });
  const slow = { size: blob.size, type: blob.type, slice, arrayBuffer: () => blob.arrayBuffer() };
  return { blob: slow as unknown as Blob, stopped, resume };
}
