/** A second script for the page of `list.ts`, which lets it upload a file. */

import { files } from "tabring/files";

declare global {
  /** Defined in the files page of the network benchmark. Resolves when a file of random bytes has its quorum. */
  function uploadFile(bytes: number): Promise<void>;
}

/** The most that `getRandomValues` fills. */
const PART_BYTES = 65_536;

globalThis.uploadFile = async (bytes) => {
  const length = Math.ceil(bytes / PART_BYTES);
  const parts = Array.from({ length }, () => crypto.getRandomValues(new Uint8Array(PART_BYTES)));
  await files(opened.store, "photos").put("photo", new Blob(parts).slice(0, bytes));
  for await (const writes of opened.store.unspread) if (writes === 0) return;
};
