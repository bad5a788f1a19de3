/** Tells a retry of a write from another write under the same operation id. */

import { hash52 } from "../../base/hash52.ts";
import type { ItemWrite, Json } from "./table-request.ts";

/** A retry may list the attributes of an object, or the tests of a condition, in another order. */
function canonical(value: Json | undefined): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(canonical);
  const entries = Object.entries(value).filter(([, part]) => part !== undefined);
  return { entries: entries.sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, part]) => [name, canonical(part)]) };
}

const textOf = (value: unknown): string => JSON.stringify(canonical(value as Json));

/** Equal for requests that ask for the same. Never 0, which stands for an unknown digest. */
export function digestOf(writes: readonly ItemWrite[]): number {
  // `knowsPaths` describes the caller's build, which a reload between two tries may change.
  const texts = writes.map(({ condition, knowsPaths: _, ...rest }) => [
    textOf(rest),
    typeof condition === "object" ? condition.map(textOf).sort() : condition,
  ]);
  return hash52(JSON.stringify(texts)) || 1;
}
