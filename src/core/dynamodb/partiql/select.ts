/** Runs a SELECT: as a page of a Query or Scan, or as the read of one item in a batch or transaction. */

import type { Rows } from "../../tables/rows/rows.ts";
import type { ReadContext } from "../../tables/serving/dynamodb-engine.ts";
import { addressOfKey } from "../catalog/keys.ts";
import { type TypedIndex, type TypedTable, tableIn } from "../catalog/table.ts";
import { invalid, invalidParameter } from "../errors.ts";
import { type ItemRead, readItem } from "../items/item-read.ts";
import { checkScalarKeys } from "../items/key-paths.ts";
import { type PageInput, readRanges } from "../reading/page.ts";
import { selectionOf, unprojected } from "../reading/selection.ts";
import { Source } from "../reading/source.ts";
import { selectColumns } from "./columns.ts";
import { nextTokenOf, resumed } from "./next-token.ts";
import { planOf } from "./read-plan.ts";
import type { Select } from "./statement.ts";
import { hasFurtherCondition, keyIn } from "./where-keys.ts";

type Options = Omit<PageInput, "TableName"> & { readonly NextToken: string | undefined };

export function selectPage(select: Select, options: Options, { rows, meter }: ReadContext): object {
  const { where, columns } = select;
  const source = sourceOf(select, rows, options.ConsistentRead === true);
  const { isFetching } = selectionOf(source, undefined, { filter: where, projection: columns });
  const { isScan, traversals: all } = planOf(source, select);
  // Where DynamoDB does not refuse an attribute that the index lacks, the attribute counts as missing.
  const missing = isScan || isFetching || where?.kind === "OR" ? undefined : unprojected(source.index, where);
  if (missing !== undefined)
    throw invalidParameter(
      `Secondary index ${select.index} does not project one or more filter attributes: ${missing}`,
    );
  const traversals = options.NextToken === undefined ? all : resumed(options.NextToken, select, source, all);
  const selection = { filter: where, projection: columns, isCount: false, isFetching, filtersIndex: !isFetching };
  const input = { ...options, TableName: select.table };
  const page = readRanges(source, traversals, { ...selection, project: selectColumns }, input, meter);
  if (page === undefined) return {};
  const left = traversals.length - page.finished;
  return {
    Items: page.items,
    NextToken: left === 0 ? undefined : nextTokenOf(select, left, page.endsInside === true ? page.lastKey : undefined),
    LastEvaluatedKey: page.lastKey,
    ...page.capacity.ofTable(),
  };
}

/** These messages differ from those of Query. */
function sourceOf(select: Select, rows: Rows, isConsistent: boolean): Source {
  const index = indexOf(select, tableIn(rows, select.table));
  if (select.index !== undefined && index === undefined) throw invalid("The table does not have the specified index");
  if (isConsistent && index?.isGlobal === true)
    throw invalid("Strongly consistent read is not supported on Global Secondary Indexes");
  return new Source(rows, select.table, select.index, isConsistent);
}

function indexOf(select: Select, { indexes }: TypedTable): TypedIndex | undefined {
  const index = indexes.find(({ name }) => name === select.index);
  if (index === undefined || (index.partition.length === 1 && index.sort.length <= 1)) return index;
  // DynamoDB's message speaks of tables, but it refuses only such an index.
  throw invalid(
    "PartiQL statements cannot be executed on tables with multi-attribute HASH keys or multi-attribute RANGE keys.",
  );
}

/** The address of the item. A SELECT of a batch or transaction must name a table's key, and have no other condition. */
export function placeSelect(select: Select, table: TypedTable, action: string): string {
  const { where, columns } = select;
  indexOf(select, table);
  checkScalarKeys(table, columns);
  const key = select.index === undefined ? keyIn(where, table) : undefined;
  if (key !== undefined && !hasFurtherCondition(where!, table)) return addressOfKey(table, key);
  throw invalid(`Select statements within ${action} must specify the primary key in the where clause.`);
}

export function selectItem({ columns }: Select, rows: Rows, address: string): ItemRead {
  const read = readItem(rows, address, undefined);
  return { ...read, item: read.item && selectColumns(columns, read.item) };
}
