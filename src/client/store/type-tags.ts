/**
 * Stores the types that JSON lacks, for a schema that takes nothing else as its input, such as `z.date()`. A part of
 * such a type becomes an object with one field, such as `{ "$tabring:Date": "2027-01-08T00:00:00.000Z" }`. A page
 * without the schema sees that object, and writes it back as it is.
 */

import { type Fields, isFields } from "../values/copies.ts";
import { VALUE_DEPTH_MAX } from "./json.ts";

const PREFIX = "$tabring:";
export const BIGINT_TAG = `${PREFIX}BigInt`;
export const MAP_TAG = `${PREFIX}Map`;

/** Each returns undefined if the tag's content is invalid. The schema then sees the object, and judges it. */
const REVIVERS = new Map<string, (content: unknown) => unknown>([
  [
    `${PREFIX}Date`,
    (text) => (typeof text === "string" && !Number.isNaN(Date.parse(text)) ? new Date(text) : undefined),
  ],
  [BIGINT_TAG, (text) => (typeof text === "string" && /^-?\d+$/.test(text) ? BigInt(text) : undefined)],
  [`${PREFIX}Set`, (items) => (Array.isArray(items) ? new Set(items) : undefined)],
  [MAP_TAG, (pairs) => (isPairs(pairs) ? new Map(pairs) : undefined)],
]);

export const isPairs = (part: unknown): part is [unknown, unknown][] =>
  Array.isArray(part) && part.every((pair) => Array.isArray(pair) && pair.length === 2);

/** Returns the value itself if it needs no tag. Other types are left for the codec to reject. */
export function withTags(value: unknown): unknown {
  if (typeof value === "bigint") return { [BIGINT_TAG]: String(value) };
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? value : { [`${PREFIX}Date`]: value.toISOString() };
  if (value instanceof Set) return { [`${PREFIX}Set`]: withTags([...value]) };
  if (value instanceof Map) return { [MAP_TAG]: withTags([...value]) };
  return mapParts(value, withTags);
}

/** Returns the value itself if it has no tag. */
export function withoutTags(value: unknown, depth = 0): unknown {
  if (typeof value !== "object" || depth > VALUE_DEPTH_MAX) return value;
  const revived = mapParts(value, (part) => withoutTags(part, depth + 1));
  const [name, other] = isFields(revived) ? Object.keys(revived) : [];
  const revive = name !== undefined && other === undefined ? REVIVERS.get(name) : undefined;
  return revive?.((revived as Fields)[name!]) ?? revived;
}

/** Maps the items of an array or the fields of a plain object. Returns the value itself if no part changes. */
export function mapParts(value: unknown, map: (part: unknown, name: string) => unknown): unknown {
  if (!Array.isArray(value) && !isFields(value)) return value;
  let copy: Fields | undefined;
  for (const name of Object.keys(value)) {
    const part = (value as Fields)[name];
    const mapped = map(part, name);
    // The copy has the field already, so assigning to `__proto__` does not reach the inherited setter.
    if (!Object.is(mapped, part))
      (copy ??= (Array.isArray(value) ? [...(value as unknown[])] : { ...value }) as Fields)[name] = mapped;
  }
  return copy ?? value;
}
