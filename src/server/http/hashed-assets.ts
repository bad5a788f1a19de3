/**
 * Recognizes the files that a bundler has named after their content, which browsers may cache for good. The server
 * cannot recompute a bundler's hash, and a mistake would keep an old file in use for a year. So both the name and the
 * folder must look generated, and a file in doubt is revalidated like any other.
 */

import { readdir } from "node:fs/promises";
import { basename, dirname } from "node:path";

/** Vite, Rollup and esbuild end a name with eight characters, and webpack and Parcel with hexadecimal digits. */
const HASH = /(?:^|[-.])([\w-]{8}|[0-9a-f]{9,32})\.(?!html?$)[a-z0-9]+$/;
const CODE = /\.(m?js|css)$/;
/** What people put into names: words, dates and versions. */
const WORDS = /[A-Z]?[a-z]{3,}|[A-Z]{4,}|[vV]?\d+|[-_]/g;

function looksRandom(hash: string): boolean {
  const isMixed = (/[a-z\d]/.test(hash) && /[A-Z]/.test(hash)) || /^(?=.*\d)[0-9a-f]+$/.test(hash);
  return isMixed && hash.replaceAll(WORDS, "") !== "";
}

/** True if the name ends in a random-looking hash, and its folder has scripts or styles that all end in a hash. */
export async function isHashedAsset(file: string): Promise<boolean> {
  if (!looksRandom(HASH.exec(basename(file))?.[1] ?? "")) return false;
  const code = (await readdir(dirname(file)).catch(() => [])).filter((name) => CODE.test(name));
  return code.length > 0 && code.every((name) => HASH.test(name));
}
