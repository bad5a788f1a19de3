/** Distinguishes a retry of a write from a different write that reuses its operation id. */

import { hash52 } from "../../../base/hash52.ts";
import type { ItemWrite, Json } from "../table-request.ts";

/** Normalizes a value, because a retry may list an object's attributes or a condition's tests in another order. */
function canonical(value: Json | undefined): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(canonical);
  const entries = Object.entries(value).filter(([, part]) => part !== undefined);
  return { entries: entries.sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, part]) => [name, canonical(part)]) };
}

const textOf = (value: unknown): string => JSON.stringify(canonical(value as Json));

/** Whether two JSON texts have the same value, whatever the order of their attributes. */
export const isSameJson = (a: string, b: string): boolean => a === b || textOf(JSON.parse(a)) === textOf(JSON.parse(b));

/** A hash that is equal for equivalent requests. Never 0, which stands for an unknown digest. */
export function digestOf(writes: readonly ItemWrite[]): number {
  // The mark describes the application's schema, which a reload between two attempts may change.
  const texts = writes.map(({ condition, mark: _, ...rest }) => [
    textOf(rest),
    typeof condition === "object" ? condition.map(textOf).sort() : condition,
  ]);
  return hash52(JSON.stringify(texts)) || 1;
}
