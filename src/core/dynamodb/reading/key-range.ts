/** Checks a Query's key condition against the key schema, and turns it into a range of positions. */

import { END, addressOf, encodePart } from "../../tables/rows/address.ts";
import { checkKeyValue, joinedParts } from "../catalog/keys.ts";
import { invalid, invalidParameter } from "../errors.ts";
import { checkKeyCount } from "../expressions/key-condition.ts";
import type { KeyComparison, KeyCondition, KeyOperator } from "../expressions/syntax-tree.ts";
import { type Range, type Source, justBefore } from "./source.ts";

const NOT_SUPPORTED = "Query key condition not supported";
/** Sorts after the separator that follows a whole value, and before every character of a longer value. */
const AFTER_VALUE = "\u0001";

export interface KeyRange extends Range {
  /** All positions with the query's partition key. */
  readonly partition: Range;
  readonly hasSortCondition: boolean;
}

export function keyRangeOf({ schema, storedName }: Source, condition: KeyCondition): KeyRange {
  const comparisons = comparisonsIn(schema, condition);
  const values = comparisons.map((comparison) => comparison.values[0]!);
  const count = schema.partition.length;
  const start = addressOf(storedName, [joinedParts(values.slice(0, count))]);
  const partition = { first: start, last: start + END };
  if (comparisons.length === count) return { ...partition, partition, hasSortCondition: false };
  // Every sort attribute but the last is compared for equality.
  const fixed = values.slice(count, -1);
  const stem = start + encodePart(fixed.length === 0 ? "" : `${joinedParts(fixed)}\0`);
  const { operator, values: bounds } = comparisons.at(-1)!;
  const [low, high] = [stem + joinedParts(bounds.slice(0, 1)), stem + joinedParts(bounds.slice(-1))];
  const [first, last] = boundsOf(operator!, stem, low, high);
  return { first, last, partition, hasSortCondition: true };
}

function boundsOf(operator: KeyOperator, stem: string, low: string, high: string): [string, string] {
  switch (operator) {
    case "=":
    case "BETWEEN":
      return [low, high + AFTER_VALUE];
    case "<":
      return [stem, justBefore(high)];
    case "<=":
      return [stem, high + AFTER_VALUE];
    case ">":
      return [low + AFTER_VALUE, stem + END];
    case ">=":
      return [low, stem + END];
    case "begins_with":
      return [low, low + END];
  }
}

/** The comparisons in the order of the schema: one for each partition attribute, and for the first sort attributes. */
function comparisonsIn(schema: Source["schema"], condition: KeyCondition): KeyComparison[] {
  const { partition, sort, keys } = schema;
  const isMultiple = partition.length > 1 || sort.length > 1;
  if (!isMultiple) checkKeyCount(condition.length);
  if (condition.length > keys.length) throw invalid(NOT_SUPPORTED);
  return keys.slice(0, Math.max(partition.length, condition.length)).map((key, place) => {
    const comparison = condition.find(({ attribute }) => attribute === key.name);
    const isPartition = place < partition.length;
    const rule = isPartition
      ? ". Every HASH key attribute needs an equality condition"
      : ". Every RANGE key attribute before the last one in the condition needs an equality condition";
    const hint = isMultiple ? rule : "";
    if (comparison === undefined) throw invalid(`Query condition missed key schema element: ${key.name}${hint}`);
    if (comparison.operator === undefined)
      throw invalid("Attempted conditional constraint is not an indexable operation");
    for (const value of comparison.values) {
      if (!(key.type in value)) throw invalidParameter("Condition parameter type does not match schema type");
      checkKeyValue(schema, key, value);
    }
    if (comparison.operator !== "=" && (isPartition || place < condition.length - 1))
      throw invalid(NOT_SUPPORTED + hint);
    return comparison;
  });
}
