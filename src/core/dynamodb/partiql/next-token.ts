/** `NextToken`: where a SELECT continues. It holds a digest of its statement, because it means nothing to another. */

import { fromBase64, toBase64 } from "../../../base/base64.ts";
import { utf8Decode, utf8Encode } from "../../../base/bytes.ts";
import { hash52 } from "../../../base/hash52.ts";
import { type DynamoDbError, invalid } from "../errors.ts";
import { canonicalJson } from "../items/canonical-json.ts";
import type { Traversal } from "../reading/page.ts";
import { type Source, isWithin, rangeAfter } from "../reading/source.ts";
import type { TypedItem } from "../values/attribute-value.ts";
import { parseItem } from "../values/parse-value.ts";
import type { Select } from "./statement.ts";

export const invalidToken = (): DynamoDbError => invalid("Invalid NextToken");

const digestOf = (select: Select): number => hash52(canonicalJson(select));

/** `left` counts the traversals that are not finished. `lastKey` is where the first of them stopped, if it began. */
export const nextTokenOf = (select: Select, left: number, lastKey: TypedItem | undefined): string =>
  toBase64(utf8Encode(JSON.stringify([digestOf(select), left, lastKey ?? null])));

/** What remains of a statement's traversals. */
export function resumed(token: string, select: Select, source: Source, all: readonly Traversal[]): Traversal[] {
  const { digest, left, start } = decoded(token, source);
  if (digest !== digestOf(select)) throw invalid("NextToken does not match request");
  if (left < 1 || left > all.length) throw invalidToken();
  const [first, ...rest] = all.slice(-left) as [Traversal, ...Traversal[]];
  if (start === undefined) return [first, ...rest];
  if (!isWithin(first.range, start)) throw invalidToken();
  return [{ ...first, range: rangeAfter(first.range, start, first.isReverse) }, ...rest];
}

function decoded(token: string, source: Source): { digest: unknown; left: number; start: string | undefined } {
  try {
    const [digest, left, key] = JSON.parse(utf8Decode(fromBase64(token))!) as unknown[];
    if (typeof digest === "number" && Number.isInteger(left))
      return {
        digest,
        left: left as number,
        start: key === null ? undefined : source.positionOf(parseItem(key), "Query"),
      };
  } catch {
    // A token is opaque, so the caller cannot use the reason.
  }
  throw invalidToken();
}
