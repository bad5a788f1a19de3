/** The source files that programs can import from the package. */

import { readdirSync } from "node:fs";
import { ENTRY_POINTS } from "../../src/entry-points.ts";
import { ROOT } from "./syntax.ts";

const reconcilers = readdirSync(`${ROOT}src/reconcile`)
  .filter((file) => /^[^.]+\.ts$/.test(file))
  .map((file) => `reconcile/${file.replace(".ts", "")}`);

/** Source files that programs imported before the package had entry points, and the modules with their exports. */
export const DEEP: Readonly<Record<string, readonly string[]>> = {
  index: ["index"],
  api: ["api"],
  store: ["store", "store-parts", "index"],
  bucket: ["index"],
  operator: ["operator"],
  "memory-cluster": ["memory-cluster"],
  "base/assert": ["base/assert"],
  "core/errors": ["base/errors"],
  "core/effect": ["core/protocol/effect"],
  "core/message": ["core/protocol/message"],
  "core/config": ["core/protocol/config"],
  "core/identifiers": ["core/protocol/identifiers"],
  "core/dvvset": ["core/replica/dvvset"],
  ...Object.fromEntries(reconcilers.map((each) => [each, [each]])),
};

export const ENTRIES: readonly string[] = [
  ...Object.values(ENTRY_POINTS),
  ...Object.values(DEEP).flatMap((modules) => modules.map((module) => `src/${module}.ts`)),
  "signaling/main.ts",
];
