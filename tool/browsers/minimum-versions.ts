/** The oldest browsers that the library and all its pages support. `docs/limits.md` lists them too. */

import { createRequire } from "node:module";
import type { CompatData, Identifier } from "@mdn/browser-compat-data";

/** Web Locks need Safari 15.4, `indexedDB.databases()` needs Firefox 126, and the `dvh` unit needs Chrome 108. */
export const MINIMUM_VERSIONS = {
  chrome: 108,
  chrome_android: 108,
  edge: 108,
  firefox: 126,
  safari: 15.4,
  safari_ios: 15.4,
} as const;

const { chrome, edge, firefox, safari, safari_ios: ios } = MINIMUM_VERSIONS;
/** Vite's `cssTarget`, and the `target` of the starter and the examples. Vite rewrites newer syntax for them. */
export const CSS_TARGET = [`chrome${chrome}`, `edge${edge}`, `firefox${firefox}`, `safari${safari}`, `ios${ios}`];

let loaded: CompatData | undefined;

/** MDN's compatibility data. It is 20 MB, so it is loaded on first use. */
export const compatData = (): CompatData =>
  (loaded ??= createRequire(import.meta.url)("@mdn/browser-compat-data") as CompatData);

/** The first minimum browser that lacks the feature, such as "safari 15.4"; undefined if all have it. */
export function lackingIn(feature: Identifier | undefined): string | undefined {
  const support = feature?.__compat?.support;
  if (support === undefined) return undefined;
  for (const [browser, minimum] of Object.entries(MINIMUM_VERSIONS)) {
    const statements = support[browser as keyof typeof MINIMUM_VERSIONS];
    if (statements === undefined) continue;
    const has = [statements]
      .flat()
      .some(
        ({ version_added: added, flags, prefix, alternative_name: otherName }) =>
          (flags ?? prefix ?? otherName) === undefined && !isAfter(added, minimum),
      );
    if (!has) return `${browser} ${minimum}`;
  }
  return undefined;
}

/** MDN writes "≤37" for an unknown version up to 37, "preview" for an unreleased one, and false for no support. */
function isAfter(version: string | false, minimum: number): boolean {
  return version === false || !(Number.parseFloat(version.replace("≤", "")) <= minimum);
}
