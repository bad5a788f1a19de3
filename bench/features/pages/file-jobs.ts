/** Jobs on files, whichever way they travel. */

import { hashOf, idOf, times } from "../inputs.ts";
import type { Job } from "./job.ts";

export interface Folder<Link> {
  put(link: Link, name: string, content: Blob): Promise<unknown>;
  /** Waits until the files exist, and resolves with their contents. */
  getAll(link: Link, names: readonly string[]): Promise<Blob[]>;
}

/** Incompressible, as photos are. */
function wordsOf(file: number, bytes: number): Uint32Array<ArrayBuffer> {
  const words = new Uint32Array(bytes / 4);
  for (let at = 0; at < words.length; at++) words[at] = hashOf(at) ^ hashOf(file + 1);
  return words;
}

function checksumOf(words: Uint32Array): number {
  let checksum = words.length;
  for (let at = 0; at < words.length; at++) checksum = (Math.imul(checksum, 31) + words[at]!) | 0;
  return checksum;
}

export function fileJobs<Link>(folder: Folder<Link>): Record<"large" | "many", Job<Link>> {
  const sending = (sizesOf: (size: number) => number[]): Job<Link> => {
    let blobs: Blob[] = [];
    return {
      prepare: async (_, size) => (blobs = sizesOf(size).map((bytes, i) => new Blob([wordsOf(i, bytes)]))),
      write: (link) => Promise.all(blobs.map((blob, i) => folder.put(link, idOf(i), blob))),
      async read(link, size) {
        const contents = await folder.getAll(link, times(sizesOf(size).length, idOf));
        return Promise.all(contents.map(async (blob) => checksumOf(new Uint32Array(await blob.arrayBuffer()))));
      },
      expected: (size) => sizesOf(size).map((bytes, i) => checksumOf(wordsOf(i, bytes))),
    };
  };
  return {
    large: sending((megabytes) => [megabytes * 1e6]),
    many: sending((count) => times(count, (i) => 4_000 * (1 + (hashOf(i) % 10)))),
  };
}
