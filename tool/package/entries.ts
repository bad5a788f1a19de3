/** The source files that applications can import from the package. */

import { ENTRY_POINTS, NODE_ENTRY_POINTS } from "./entry-points.ts";

/** The public modules of `src/reconcile`. A new file in that folder stays private until it is listed here. */
const RECONCILERS = [
  "canonical-json",
  "cart",
  "cart-comparison",
  "cart-names",
  "cart-union",
  "grow-counter",
  "last-write-wins",
  "observed-remove-cart",
  "observed-remove-set",
  "own-actors",
  "quantities",
  "strategy",
  "up-down-counter",
  "writer",
  "yjs-cart",
].map((name) => `reconcile/${name}`);

/**
 * Deep imports such as `tabring/src/core/errors`, which applications used before the package had entry points. Each
 * path maps to the modules that provide its exports now.
 */
export const DEEP: Readonly<Record<string, readonly string[]>> = {
  index: ["index"],
  api: ["api"],
  store: ["store", "client/store/parts", "index"],
  bucket: ["index"],
  operator: ["client/store/membership/operator"],
  "memory-cluster": ["memory-cluster"],
  "base/assert": ["base/assert"],
  "core/errors": ["base/errors"],
  "core/effect": ["core/protocol/effect"],
  "core/message": ["core/dynamo/protocol/message"],
  "core/config": ["core/dynamo/protocol/config"],
  "core/identifiers": ["core/dynamo/protocol/identifiers"],
  "core/dvvset": ["core/dynamo/replica/dvvset"],
  ...Object.fromEntries(RECONCILERS.map((each) => [each, [each]])),
};

/**
 * Files of `dist` that `exports` in package.json has named since their first release, and the modules that they
 * re-export. A bundler's alias or a script may name such a file directly, so it stays when its source moves.
 */
export const PUBLISHED_FILES: Readonly<Record<string, string>> = {
  "src/node/index": "src/client/node/index",
  "signaling/store-server": "src/server/store-server",
  "signaling/dynamodb/dev-server": "src/server/dynamodb/dev-server",
  "signaling/vite": "src/server/vite",
};

/** The entry points that have a CommonJS copy, without their extension. */
export const REQUIRED: readonly string[] = [
  ...new Set([...Object.values(ENTRY_POINTS), ...Object.values(NODE_ENTRY_POINTS)]),
].map((path) => path.replace(/\.ts$/, ""));

export const ENTRIES: readonly string[] = [
  ...Object.values(ENTRY_POINTS),
  ...Object.values(NODE_ENTRY_POINTS),
  ...Object.values(DEEP).flatMap((modules) => modules.map((module) => `src/${module}.ts`)),
];
