/** Query: the items of one partition key of a table or an index, in the order of the sort key. */

import { invalid, invalidParameter } from "../errors.ts";
import { checkKeyCount } from "../expressions/key-condition.ts";
import { checkParameterStyles, parseExpressions } from "../expressions/parse-expressions.ts";
import { type Condition, pathsOf } from "../expressions/syntax-tree.ts";
import type { ReadOperation } from "../operation.ts";
import { LEGACY_QUERY } from "../validation/members.ts";
import { type Shape, boolean, structure, text, validated } from "../validation/shape.ts";
import { type KeyRange, keyRangeOf } from "./key-range.ts";
import { PAGE_MEMBERS, readPage } from "./page.ts";
import { checkSelect, selectionOf, unprojected } from "./selection.ts";
import { Source, isWithin, rangeAfter, startKeyIn } from "./source.ts";

/** For this one member, DynamoDB's message has neither the value nor the usual spelling. */
const limit: Shape<number | undefined> = (value, path, findings) => {
  const { violations } = findings;
  const { length } = violations;
  const result = PAGE_MEMBERS.Limit(value, path, findings);
  if (violations.length > length) violations.push(violations.pop()!.replace(/'.*' at 'limit'/, "at 'Limit'"));
  return result;
};

const INPUT = structure("QueryInput", {
  ...PAGE_MEMBERS,
  ...LEGACY_QUERY,
  Limit: limit,
  KeyConditionExpression: text(),
  ScanIndexForward: boolean,
});

export const query: ReadOperation = (request, { rows, meter }) => {
  const input = validated(INPUT, request);
  checkParameterStyles(request, "Query");
  const startKey = startKeyIn(request, "QueryFilter");
  const expressions = parseExpressions(request, "Query");
  // Only a global index can have more than two key attributes.
  if (input.IndexName === undefined) checkKeyCount(expressions.keyCondition!.length);
  checkSelect(input, expressions);
  const source = new Source(rows, input.TableName, input.IndexName, input.ConsistentRead === true);
  const start = startKey && source.positionOf(startKey, "Query");
  const keyRange = keyRangeOf(source, expressions.keyCondition!);
  const isSingleItem = source.index === undefined && source.table.sort.length === 0;
  if (start !== undefined) checkStart(start, keyRange, isSingleItem);
  checkFilterKeys(source, expressions.filter, input.QueryFilter === undefined ? "Filter Expression" : "QueryFilter");
  const selection = selectionOf(source, input.Select, expressions);
  const missing = selection.isFetching ? undefined : unprojected(source.index, selection.filter);
  if (missing !== undefined)
    throw invalidParameter(
      `Secondary index ${input.IndexName} does not project one or more filter attributes: ${missing}`,
    );
  const isReverse = input.ScanIndexForward === false;
  const range = start === undefined ? keyRange : rangeAfter(keyRange, start, isReverse);
  return readPage(
    source,
    { range, isReverse, looksAhead: isSingleItem || keyRange.hasSortCondition },
    selection,
    input,
    meter,
  );
};

function checkStart(start: string, range: KeyRange, isSingleItem: boolean): void {
  if (range.hasSortCondition && !isWithin(range, start))
    throw invalid("The provided starting key does not match the range key predicate");
  if (!isWithin(range.partition, start))
    throw invalid("The provided starting key is outside query boundaries based on provided conditions");
  if (isSingleItem)
    throw invalid("The query can return at most one row and cannot be restarted with ExclusiveStartKey");
}

function checkFilterKeys({ schema }: Source, filter: Condition | undefined, member: string): void {
  if (filter === undefined) return;
  const paths = pathsOf(filter);
  const key = schema.keys.find(({ name }) => paths.some((path) => path[0] === name));
  if (key !== undefined)
    throw invalid(`${member} can only contain non-primary key attributes: Primary key attribute: ${key.name}`);
}
