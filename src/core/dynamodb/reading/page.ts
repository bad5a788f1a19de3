/**
 * Reads one page of a Query, Scan or SELECT. As in DynamoDB, `Limit` and the 1 MB count the items that are read, before
 * the filter. A page is read in one step of the serving node, so two further limits bound its work. They end a page
 * early, which DynamoDB's contract allows: only a missing LastEvaluatedKey says that nothing is left.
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

export type PageInput = Pick<
  Structure<typeof PAGE_MEMBERS>,
  "TableName" | "Limit" | "ConsistentRead" | "ReturnConsumedCapacity"
>;

interface Page {
  readonly items: TypedItem[];
  readonly capacity: ConsumedCapacity;
  count: number;
  scanned: number;
  /** The number of traversals that were read to their end. */
  finished: number;
  /** The key of the last item that was read, unless all traversals are finished. */
  lastKey?: TypedItem;
  /** Whether that item belongs to a traversal that is not finished. */
  endsInside?: boolean;
}

export function readPage(
  source: Source,
  traversal: Traversal,
  selection: Selection,
  input: PageInput,
  meter: Meter | undefined,
): object {
  const page = readRanges(source, [traversal], selection, input, meter);
  if (page === undefined) return {};
  return {
    Items: selection.isCount ? undefined : page.items,
    Count: page.count,
    ScannedCount: page.scanned,
    LastEvaluatedKey: page.lastKey,
    ...page.capacity.ofTable(),
  };
}

/**
 * The traversals share the limits of one page, but each is charged like a request of its own. Returns undefined if the
 * meter will refuse the request, because reading the page would be wasted.
 */
export function readRanges(
  source: Source,
  traversals: readonly Traversal[],
  selection: Selection,
  input: PageInput,
  meter: Meter | undefined,
): Page | undefined {
  const { index } = source;
  if (meter?.hasRoom(budgetOf(input.TableName, "reads", index)) === false) return undefined;
  const { filter, projection, isCount, isFetching, project: projected = project } = selection;
  const filtersIndex = index?.isGlobal === true || selection.filtersIndex === true;
  const isConsistent = input.ConsistentRead === true;
  const work = ITEM_WORK + (filter === undefined ? 0 : workOf(filter)) + (projection?.length ?? 0);
  const limit = Math.min(input.Limit ?? Infinity, Math.ceil(WORK_MAX / work));
  const capacity = new ConsumedCapacity(input.ReturnConsumedCapacity, meter).add(input.TableName, 0);
  const page: Page = { items: [], capacity, count: 0, scanned: 0, finished: 0 };
  let [pageBytes, textLength] = [0, 0];
  for (const { range, isReverse, looksAhead } of traversals) {
    let [bytes, fetchUnits] = [0, 0];
    const rows = source.rowsIn(range, isReverse);
    for (const [, text] of rows) {
      const whole = JSON.parse(text!) as TypedItem;
      const held = index === undefined ? whole : projectedInto(index, whole);
      const [heldBytes, fetchedBytes] = [itemBytes(held), isFetching ? itemBytes(whole) : 0];
      page.scanned++;
      bytes += heldBytes;
      pageBytes += heldBytes + fetchedBytes;
      textLength += text!.length;
      if (isFetching) fetchUnits += readUnits(fetchedBytes, isConsistent);
      if (filter === undefined || matches(filter, filtersIndex ? held : whole)) {
        const item = isFetching ? whole : held;
        page.count++;
        if (!isCount) page.items.push(projection === undefined ? item : projected(projection, item));
      }
      if (page.scanned < limit && pageBytes < READ_BYTES_MAX && textLength < TEXT_LENGTH_MAX) continue;
      page.endsInside = !looksAhead || rows.next().done !== true;
      if (page.endsInside || page.finished < traversals.length - 1) page.lastKey = keyIn(source.cursorKeys, whole);
      break;
    }
    capacity.add(input.TableName, readUnits(bytes, isConsistent), index).add(input.TableName, fetchUnits);
    if (page.endsInside !== true) page.finished++;
    if (page.lastKey !== undefined) break;
  }
  return page;
}

function workOf(tree: Condition | Operand): number {
  if (tree.kind === "path") return 1;
  if (tree.kind === "value") return 1 + valueBytes(tree.value) / BYTES_PER_WORK;
  const children: readonly (Condition | Operand)[] = "conditions" in tree ? tree.conditions : tree.operands;
  return children.reduce((sum, child) => sum + workOf(child), 1);
}
