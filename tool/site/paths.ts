/** Where the site's build reads and writes. */

import { fileURLToPath } from "node:url";

/** The repository's root, with a trailing slash. Pages keep their paths from here, so relative links just work. */
export const ROOT = fileURLToPath(new URL("../..", import.meta.url)).replaceAll("\\", "/");

/** The finished site. */
export const OUTPUT = `${ROOT}tool/site/dist`;

/** Intermediate files, relative to the root. They are in `test-results` because git and all checks skip that folder. */
export const GENERATED = "test-results/site";
