/** Finds a source file in another checkout of Tabring. Up to 0.5.0, the folders of `src` were not grouped. */

import { existsSync } from "node:fs";
import { join } from "node:path";

/** Maps today's path of a file to its path up to 0.6.0. */
const MOVED = new Map([
  ["src/node.ts", "src/client/node/index.ts"],
  ["dist/src/node.js", "dist/src/client/node/index.js"],
  ["src/client/store/store.ts", "src/store.ts"],
  ["src/testing/memory-cluster.ts", "src/memory-cluster.ts"],
]);

/** Each pair is a part of today's path, and what stood in its place up to 0.5.0. */
const FORMER = [
  ["src/core/dynamo/", "src/core/"],
  ["src/core/extensions/", "src/core/"],
  ["src/host/", "src/"],
  ["src/client/", "src/"],
  ["src/server/", "signaling/"],
  ["src/sim/stores/", "src/testing/"],
];

/** Returns where the checkout has the file that is at `path` today. Paths are relative, and may start with `dist/`. */
export function pathIn(checkout, path) {
  const moved = existsSync(join(checkout, path)) ? path : (MOVED.get(path) ?? path);
  if (existsSync(join(checkout, "src", "host"))) return moved;
  return FORMER.reduce((former, [today, then]) => former.replace(today, then), moved);
}
