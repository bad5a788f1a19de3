/**
 * The files of a bucket whose name has several Unicode spellings (`base/spellings.ts`). All keys of one version of a
 * file are under one spelling, so each spelling is a bucket of its own, and this combines them. As for plain keys, the
 * spelling as typed comes first.
 */

import { composed } from "../../base/spellings.ts";
import type { FilePutResult, Files } from "./file-api.ts";
import { type FileBucket, codeOf, isAbsence } from "./file-bucket.ts";
import { MissingChunkError } from "./file-errors.ts";

export interface SpelledPart {
  readonly bucket: FileBucket;
  readonly calls: Files;
}

/** Another spelling must not fail a call offline, or at a member that compares a role's patterns exactly. */
function skipped(error: unknown): undefined {
  if (isAbsence(error) || codeOf(error) === "access") return undefined;
  throw error;
}

export function spelledFiles(parts: readonly SpelledPart[]): Files {
  const { calls: typed } = parts[0]!;
  const others = parts.slice(1).map(({ calls }) => calls);
  if (others.length === 0) return typed;
  return {
    // Lists cover all spellings by themselves.
    ...typed,

    async put(given, blob, options) {
      // `typed` rejects an invalid name.
      if (typeof given !== "string") return typed.put(given, blob, options);
      const name = composed(given);
      // A put is saved on the device before any read, so only the device can tell where the file is.
      const hasFile = ({ bucket }: SpelledPart) =>
        bucket.host
          .files()
          .known(bucket.keyOf(name))
          .siblings.some(({ value }) => value !== null);
      const target = parts.find(hasFile) ?? parts[0]!;
      const reads = parts.map(({ bucket }) => bucket.current(name, "keep").catch(() => undefined));
      const result = await target.calls.put(name, blob, options);
      if (result.local !== true) await removeReplaced(parts, target, await Promise.all(reads), result);
      return result;
    },

    async get(name, options) {
      // Offline, a spelling that the device does not know must not hide the file under one that it has.
      let unknown: Error | undefined;
      let isAbsent = false;
      for (const calls of [typed, ...others])
        try {
          const file = await calls.get(name, options);
          if (file !== undefined) return file;
          isAbsent = true;
        } catch (error) {
          if (error instanceof MissingChunkError && error.mayNotExist) unknown ??= error;
          else if (calls === typed) throw error;
          else skipped(error);
        }
      if (unknown !== undefined && !isAbsent) throw unknown;
      return undefined;
    },

    async versions(name, options) {
      let versions = await typed.versions(name, options);
      for (const other of others) {
        const found = versions.length === 0 ? await other.versions(name, options).catch(skipped) : undefined;
        if (found !== undefined && (found.length > 0 || !found.complete)) versions = found;
      }
      return versions;
    },

    async delete(name, options) {
      const deleting = others.map((other) => other.delete(name, options).catch(skipped));
      const [own, ...rest] = await Promise.all([typed.delete(name, options), ...deleting]);
      return { ...own, reached: own.reached && rest.every((each) => each?.reached !== false) };
    },

    async collect(options) {
      const total = { ...(await typed.collect(options)) };
      for (const other of others) {
        const report = await other.collect(options).catch(skipped);
        for (const count of ["collected", "bytes", "waiting", "undecided"] as const)
          total[count] += report?.[count] ?? 0;
      }
      return total;
    },
  };
}

/** Deletes the file that a put has replaced under another spelling. If this fails, each spelling keeps its own file. */
async function removeReplaced(
  parts: readonly SpelledPart[],
  target: SpelledPart,
  found: readonly (Awaited<ReturnType<FileBucket["current"]>> | undefined)[],
  { name, version, at }: FilePutResult,
): Promise<void> {
  // An earlier release has stored a file under each spelling, and the put replaces only one of them.
  if (found[parts.indexOf(target)]?.versions.some(({ manifest }) => manifest.id !== version) !== false) return;
  for (const [i, part] of parts.entries()) {
    const newest = found[i]?.versions[0]?.manifest;
    // Of two simultaneous puts under different spellings, only the later one may delete the other.
    if (part === target || newest === undefined || (newest.at === at ? newest.id < version : newest.at > at)) continue;
    await part.bucket.manifests.keep.delete(`files/${name}`, { context: found[i]!.context }).catch(() => undefined);
  }
}
