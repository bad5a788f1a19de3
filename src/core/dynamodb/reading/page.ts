/**
 * Reads one page of a Query or Scan. As in DynamoDB, `Limit` and the 1 MB count the items that are read, before the
 * filter. A page is read in one step of the serving node, so two further limits bound its work. They end a page early,
 * which DynamoDB's contract allows: only a missing LastEvaluatedKey says that nothing is left.
 */

import type { Meter } from "../../tables/capacity/meter.ts";
import { readUnits } from "../../tables/capacity/units.ts";
import { ConsumedCapacity, budgetOf } from "../capacity.ts";
import { keyIn, projectedInto } from "../catalog/keys.ts";
import { matches } from "../expressions/matches.ts";
import { project } from "../expressions/project.ts";
import type { Condition, Operand } from "../expressions/syntax-tree.ts";
import { FILTER, LEGACY_PROJECTION, PROJECTION, attributeMap, resourceName } from "../validation/members.ts";
import { returnConsumedCapacity, tableName } from "../validation/members.ts";
import { type Structure, boolean, integer, oneOf } from "../validation/shape.ts";
import type { TypedItem } from "../values/attribute-value.ts";
import { itemBytes, valueBytes } from "../values/size.ts";
import type { Selection } from "./selection.ts";
import type { Range, Source } from "./source.ts";

const READ_BYTES_MAX = 1_048_576;
/**
 * Bounds the JSON that a page parses, which can be far longer than the items' size, or than their projection into an
 * index. With one more row of ROW_LENGTH_MAX and every character escaped, the reply still fits DYNAMODB_BYTES_MAX.
 */
const TEXT_LENGTH_MAX = 4 * 1_048_576;
/** Bounds the number of items times the work for each, in units of about one operand. */
const WORK_MAX = 1_000_000;
const ITEM_WORK = 40;
const BYTES_PER_WORK = 32;

/** The members that Query and Scan share. */
export const PAGE_MEMBERS = {
  Select: oneOf("SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES"),
  IndexName: resourceName,
  ReturnConsumedCapacity: returnConsumedCapacity,
  TableName: tableName,
  Limit: integer({ min: 1 }),
  ExclusiveStartKey: attributeMap,
  ConsistentRead: boolean,
  ...FILTER,
  ...PROJECTION,
  ...LEGACY_PROJECTION,
};

export interface Traversal {
  readonly range: Range;
  readonly isReverse: boolean;
  /** Whether a full page omits LastEvaluatedKey if no item follows. Otherwise an empty last page follows it. */
  readonly looksAhead: boolean;
}

export function readPage(
  source: Source,
  { range, isReverse, looksAhead }: Traversal,
  { filter, projection, isCount, isFetching }: Selection,
  input: Structure<typeof PAGE_MEMBERS>,
  meter: Meter | undefined,
): object {
  const { index } = source;
  // The meter will refuse the request, so reading the page would be wasted.
  if (meter?.hasRoom(budgetOf(input.TableName, "reads", index)) === false) return {};
  const isConsistent = input.ConsistentRead === true;
  const work = ITEM_WORK + (filter === undefined ? 0 : workOf(filter)) + (projection?.length ?? 0);
  const limit = Math.min(input.Limit ?? Infinity, Math.ceil(WORK_MAX / work));
  const items: TypedItem[] = [];
  let [count, scanned, bytes, textLength, fetchedBytes, fetchUnits] = [0, 0, 0, 0, 0, 0];
  let lastKey: TypedItem | undefined;
  const rows = source.rowsIn(range, isReverse);
  for (const [, text] of rows) {
    const whole = JSON.parse(text!) as TypedItem;
    const held = index === undefined ? whole : projectedInto(index, whole);
    scanned++;
    bytes += itemBytes(held);
    textLength += text!.length;
    if (isFetching) {
      const size = itemBytes(whole);
      fetchedBytes += size;
      fetchUnits += readUnits(size, isConsistent);
    }
    if (filter === undefined || matches(filter, index?.isGlobal === true ? held : whole)) {
      const item = isFetching ? whole : held;
      count++;
      if (!isCount) items.push(projection === undefined ? item : project(projection, item));
    }
    if (scanned < limit && bytes + fetchedBytes < READ_BYTES_MAX && textLength < TEXT_LENGTH_MAX) continue;
    if (!looksAhead || rows.next().done !== true) lastKey = keyIn(source.cursorKeys, whole);
    break;
  }
  const capacity = new ConsumedCapacity(input.ReturnConsumedCapacity, meter)
    .add(input.TableName, readUnits(bytes, isConsistent), index)
    .add(input.TableName, fetchUnits);
  return {
    Items: isCount ? undefined : items,
    Count: count,
    ScannedCount: scanned,
    LastEvaluatedKey: lastKey,
    ...capacity.ofTable(),
  };
}

function workOf(tree: Condition | Operand): number {
  if (tree.kind === "path") return 1;
  if (tree.kind === "value") return 1 + valueBytes(tree.value) / BYTES_PER_WORK;
  const children: readonly (Condition | Operand)[] = "conditions" in tree ? tree.conditions : tree.operands;
  return children.reduce((sum, child) => sum + workOf(child), 1);
}
