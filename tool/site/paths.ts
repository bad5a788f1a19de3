/** Where the site's build reads and writes. */

import { fileURLToPath } from "node:url";

/** The repository's root, with a trailing slash. Pages keep their paths from here, so relative links just work. */
export const ROOT = fileURLToPath(new URL("../..", import.meta.url)).replaceAll("\\", "/");

/** The finished site. */
export const OUTPUT = `${ROOT}tool/site/dist`;

/** Intermediate files, relative to the root. They are in `test-results` because git and all checks skip that folder. */
export const GENERATED = "test-results/site";

/** The manual links to the demo at the address that `npm start` serves. Built pages link to their own copy instead. */
export const DEMO_URL = "http://localhost:8787/";

/** GitHub's rule for anchors, so that a link to a heading works both there and on the site. */
export const slugify = (heading: string): string =>
  heading
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
