/**
 * Chooses what a SELECT reads. If every alternative of its WHERE clause fixes the partition key, it reads the ranges
 * that a Query for each would read. Otherwise it scans. The ranges are disjoint, so no item is returned twice.
 */

import { END, tablePrefix } from "../../tables/rows/address.ts";
import { invalid, unsupported } from "../errors.ts";
import { type KeyComparison, pathsOf } from "../expressions/syntax-tree.ts";
import { keyRangeOf } from "../reading/key-range.ts";
import type { Traversal } from "../reading/page.ts";
import type { Range, Source } from "../reading/source.ts";
import type { AttributeValue } from "../values/attribute-value.ts";
import { compareValues, equalValues } from "../values/compare.ts";
import { excerpt } from "../values/json-casts.ts";
import type { OrderTerm, Select } from "./statement.ts";
import { type Branch, branchesOf, checkKeyType, fixes } from "./where-keys.ts";

interface ReadPlan {
  readonly isScan: boolean;
  readonly traversals: readonly Traversal[];
}

interface Read extends Range {
  readonly partition: AttributeValue;
  readonly hasSortCondition: boolean;
  readonly hasFilter: boolean;
}

const ORDER_BY = "when using ORDER BY clause.";

/** The source must have one partition attribute, and at most one sort attribute. */
export function planOf(source: Source, { where, order }: Select): ReadPlan {
  const { keys } = source.schema;
  if (where === undefined || !fixes(where, keys[0]!)) {
    if (order.length > 0 && where === undefined) throw invalid(`Must have WHERE clause in the statement ${ORDER_BY}`);
    if (order.length > 0)
      throw invalid(`Must have at least one non-optional hash key condition in WHERE clause ${ORDER_BY}`);
    const first = tablePrefix(source.storedName);
    return { isScan: true, traversals: [{ range: { first, last: first + END }, isReverse: false, looksAhead: false }] };
  }
  const branches = branchesOf(where, keys);
  const all = branches.map((branch) => readOf(source, branch));
  const { isReverse, sign } = orderOf(source, order, all);
  const reads = disjoint(all, !branches.every((branch) => isPlainQuery(source, branch)));
  if (isReverse) reads.reverse();
  const isSingleItem = source.index === undefined && source.table.sort.length === 0;
  const traversals = reads
    .sort((a, b) => sign * compareValues(a.partition, b.partition))
    .map((range) => ({ range, isReverse, looksAhead: isSingleItem || range.hasSortCondition }));
  return { isScan: false, traversals };
}

function readOf(source: Source, { comparisons, filters }: Branch): Read {
  const equalities: KeyComparison[] = [];
  let bounds: KeyComparison[] = [];
  for (const key of source.schema.keys) {
    const own = comparisons.filter(({ attribute }) => attribute === key.name);
    const equality = own.find(({ operator }) => operator === "=");
    if (equality === undefined) {
      bounds = own;
      break;
    }
    checkKeyType(key, equality.values[0]!);
    equalities.push(equality);
  }
  let { first, last, hasSortCondition } = keyRangeOf(source, equalities);
  for (const bound of bounds) {
    const range = keyRangeOf(source, [...equalities, bound]);
    if (range.first > first) first = range.first;
    if (range.last < last) last = range.last;
    hasSortCondition = true;
  }
  return { first, last, partition: equalities[0]!.values[0]!, hasSortCondition, hasFilter: filters.length > 0 };
}

/** Whether one Query can express the branch. DynamoDB looks for overlaps only among such branches. */
function isPlainQuery({ schema }: Source, { comparisons, filters }: Branch): boolean {
  const filtered = filters.flatMap((filter) => pathsOf(filter).map(([name]) => name));
  return (
    new Set(comparisons.map(({ attribute }) => attribute)).size === comparisons.length &&
    !schema.keys.some(({ name }) => filtered.includes(name))
  );
}

/** Returns the reads in the order of their positions. Ranges that only touch share a bound, where no item can be. */
function disjoint(reads: readonly Read[], mayOverlap: boolean): Read[] {
  const merged: Read[] = [];
  const sorted = reads.filter(({ first, last }) => first < last).sort((a, b) => compareText(a.first, b.first));
  for (const read of sorted) {
    const previous = merged.at(-1);
    if (previous === undefined || previous.last <= read.first) {
      merged.push(read);
      continue;
    }
    const isSameRange = previous.first === read.first && previous.last === read.last;
    if (!mayOverlap && !(isSameRange && (previous.hasFilter || read.hasFilter)))
      throw invalid("Overlapping conditions with range keys are not supported in where clause");
    if (read.last > previous.last) merged[merged.length - 1] = { ...previous, last: read.last };
  }
  return merged;
}

const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** Nothing is sorted after it is read, so ORDER BY can only choose the order of partitions and the direction. */
function orderOf({ schema }: Source, order: readonly OrderTerm[], reads: readonly Read[]) {
  for (const { name } of order)
    if (!schema.keys.some((key) => key.name === name))
      throw invalid(`Variable reference ${excerpt(name)} in ORDER BY clause must be part of the primary key`);
  const [byPartition, bySort] = schema.keys.map((key) => order.find(({ name }) => name === key.name));
  if (order[0] !== byPartition && reads.some(({ partition }) => !equalValues(partition, reads[0]!.partition)))
    throw byPartition === undefined
      ? invalid(
          "Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause.",
        )
      : unsupported("an ORDER BY with the sort key before the partition key, for several partition keys");
  return {
    isReverse: (bySort ?? byPartition)?.isDescending === true,
    sign: byPartition?.isDescending === true ? -1 : 1,
  };
}
