/** The source files that applications can import from the package. */

import { ENTRY_POINTS, NODE_ENTRY_POINTS } from "./entry-points.ts";

export const ENTRIES: readonly string[] = [
  ...new Set([...Object.values(ENTRY_POINTS), ...Object.values(NODE_ENTRY_POINTS)]),
];

/** The entry points without their extension. Each has a CommonJS copy. */
export const REQUIRED: readonly string[] = ENTRIES.map((path) => path.replace(/\.ts$/, ""));
