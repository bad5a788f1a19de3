/** Runs a SELECT: as a page of a Query or Scan, or as the read of one item in a batch or transaction. */

import type { Rows } from "../../tables/rows/rows.ts";
import type { ReadContext } from "../../tables/serving/dynamodb-engine.ts";
import { addressOfKey } from "../catalog/keys.ts";
import { type TypedTable, tableIn } from "../catalog/table.ts";
import { invalid, invalidParameter } from "../errors.ts";
import { matches } from "../expressions/matches.ts";
import { pathsOf } from "../expressions/syntax-tree.ts";
import { type ItemRead, readItem } from "../items/item-read.ts";
import { checkScalarKeys } from "../items/key-paths.ts";
import { type PageInput, readRanges } from "../reading/page.ts";
import { selectionOf, unprojected } from "../reading/selection.ts";
import { Source } from "../reading/source.ts";
import { selectColumns } from "./columns.ts";
import { nextTokenOf, resumed } from "./next-token.ts";
import { planOf } from "./read-plan.ts";
import type { Select } from "./statement.ts";
import { keyIn } from "./where-keys.ts";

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
function sourceOf({ table, index: name }: Select, rows: Rows, isConsistent: boolean): Source {
  const index = tableIn(rows, table).indexes.find((each) => each.name === name);
  if (name !== undefined && index === undefined) throw invalid("The table does not have the specified index");
  if (isConsistent && index?.isGlobal === true)
    throw invalid("Strongly consistent read is not supported on Global Secondary Indexes");
  return new Source(rows, table, name, isConsistent);
}

/** The address of the one item that a SELECT of a batch or transaction must name. */
export function placeSelect({ index, where, columns }: Select, table: TypedTable, action: string): string {
  checkScalarKeys(table, [...(columns ?? []), ...(where === undefined ? [] : pathsOf(where))]);
  const key = index === undefined ? keyIn(where, table) : undefined;
  if (key !== undefined) return addressOfKey(table, key);
  throw invalid(`Select statements within ${action} must specify the primary key in the where clause.`);
}

export function selectItem({ where, columns }: Select, rows: Rows, address: string): ItemRead {
  const read = readItem(rows, address, undefined);
  const { item } = read;
  return { ...read, item: item !== undefined && matches(where!, item) ? selectColumns(columns, item) : undefined };
}
