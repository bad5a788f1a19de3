/** Finds the modules and declarations that the package's entry points can reach. The others need not be published. */

import { posix } from "node:path";

/** A pattern suffices, because compilers print all imports in the same way. */
const RELATIVE_IMPORT = /\b(?:from |import[ (])["'](\.\.?\/[^"']+)["']/g;

/**
 * Returns `entries` and all paths that they import, directly or indirectly. `textOf` returns undefined for a path
 * that does not exist, such as one from an example in a comment.
 */
export function reachable(entries: readonly string[], textOf: (path: string) => string | undefined): Set<string> {
  const paths = new Set(entries);
  for (const path of paths)
    for (const [, from] of textOf(path)?.matchAll(RELATIVE_IMPORT) ?? [])
      paths.add(posix.join(posix.dirname(path), from!));
  return paths;
}
