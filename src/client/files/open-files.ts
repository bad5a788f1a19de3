/** Opens a bucket of files, once for each store, name and options. */

import type { Store } from "../api.ts";
import { spellingsOf } from "../../base/spellings.ts";
import { ANY, FLAG, kind, parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import type { Files, FilesOptions } from "./file-api.ts";
import { FileBucket } from "./file-bucket.ts";
import { fileCalls } from "./file-calls.ts";
import { spelledFiles } from "./spelled-files.ts";
import { extensionHost } from "../store/extension-host.ts";

const NOTHING = "Nothing was sent.";
const NAME_PATTERN = /^[^/]{1,64}$/;
const NAME = kind('a string of 1 to 64 characters without "/"', (name) => {
  return typeof name === "string" && NAME_PATTERN.test(name);
});
/** The bucket validates the seal, without quoting it. */
const OPTIONS = { seal: ANY, sealedAs: ANY, autoCollect: FLAG };

/** One entry for each bucket of files that the application uses, until its store is dropped. */
const opened = new WeakMap<Store, Map<string, Files>>();

/**
 * Returns the files of a bucket. Use the bucket for nothing else. Calls with the same arguments return the same object.
 * Throws an `InvalidArgumentError` if an argument is invalid.
 *
 * ```ts
 * const photos = files(store, "photos");
 * await photos.put("notes.txt", new Blob(["hello"], { type: "text/plain" }));
 * console.log(await (await photos.get("notes.txt"))?.text());
 * ```
 */
export function files(store: Store, bucket: string, options?: FilesOptions): Files {
  const host = extensionHost(store, "files");
  const name = parseArgument<string>("The bucket's name", bucket, NAME, NOTHING);
  const { autoCollect = true, ...given } = parseOptions<FilesOptions>("files", options, OPTIONS, NOTHING, "refused");
  // The bucket rejects an explicit undefined, so that a missing key never results in plaintext.
  const sealing = "seal" in (options ?? {}) ? { seal: undefined, ...given } : given;
  const key = JSON.stringify([name, autoCollect, "seal" in sealing, given]);
  const known = opened.get(store) ?? new Map<string, Files>();
  opened.set(store, known);
  if (!known.has(key)) {
    const spellings = spellingsOf(name).filter((spelling) => NAME_PATTERN.test(spelling));
    const buckets = spellings.map((spelling) => new FileBucket(store, host, spelling, sealing));
    known.set(key, spelledFiles(buckets.map((each) => ({ bucket: each, calls: fileCalls(each, autoCollect) }))));
  }
  return known.get(key)!;
}
