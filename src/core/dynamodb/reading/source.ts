/**
 * What a Query or Scan reads: a table or one of its indexes, as rows in the order of their positions. A table's
 * position is the item's address. An index's position is the item's key in the index, which has the form of an address
 * too, followed by the rest of the item's address (`tables/rows/row-index.ts`).
 */

import { tablePrefix } from "../../tables/rows/address.ts";
import type { Row } from "../../tables/rows/entry.ts";
import type { Rows } from "../../tables/rows/rows.ts";
import { KEY_MISMATCH, addressIn, checkKeyValues, indexKeyOf } from "../catalog/keys.ts";
import { type KeyAttribute, type TypedIndex, type TypedTable, settingsAddressOf, tableIn } from "../catalog/table.ts";
import { DynamoDbError, invalid } from "../errors.ts";
import { legacyCondition, legacyProjection } from "../expressions/legacy.ts";
import type { Request } from "../operation.ts";
import { type TypedItem, attributeOf } from "../values/attribute-value.ts";
import { isAbsent } from "../values/json-casts.ts";
import { parseItem } from "../values/parse-value.ts";

export const INVALID_START = "The provided starting key is invalid";

/** Positions; both bounds are included. */
export interface Range {
  readonly first: string;
  readonly last: string;
}

export class Source {
  readonly table: TypedTable;
  readonly index: TypedIndex | undefined;
  /** The key schema by which the rows are ordered. */
  readonly schema: TypedTable | TypedIndex;
  /** The table name with which positions begin. */
  readonly storedName: string;
  /** The attributes of ExclusiveStartKey and LastEvaluatedKey. */
  readonly cursorKeys: readonly KeyAttribute[];
  readonly #rows: Rows;

  constructor(rows: Rows, tableName: string, indexName: string | undefined, isConsistent: boolean) {
    const table = tableIn(rows, tableName);
    const index = table.indexes.find(({ name }) => name === indexName);
    if (indexName !== undefined && index === undefined)
      throw invalid(`The table does not have the specified index: ${indexName}`);
    if (isConsistent && index?.isGlobal === true)
      throw invalid("Consistent reads are not supported on global secondary indexes");
    this.#rows = rows;
    this.table = table;
    this.index = index;
    this.schema = index ?? table;
    this.storedName = index === undefined ? table.storedName : "";
    const further = index?.keys.filter(({ name }) => !table.keys.some((key) => key.name === name)) ?? [];
    this.cursorKeys = [...table.keys, ...further];
  }

  /** Validates an ExclusiveStartKey and returns its position. The item need not exist. */
  positionOf(key: TypedItem, action: "Query" | "Scan"): string {
    const { table, index } = this;
    const isTableScan = action === "Scan" && index === undefined;
    if (Object.keys(key).length !== this.cursorKeys.length)
      throw invalid(isTableScan ? `${INVALID_START}: ${KEY_MISMATCH}` : INVALID_START);
    if (!isTableScan) {
      for (const attribute of this.schema.keys) {
        if (attributeOf(key, attribute.name) === undefined) throw invalid(INVALID_START);
        checkKeyValues({ ...this.schema, keys: [attribute] }, key);
      }
    }
    asStartKey(() => checkKeyValues(table, key));
    const address = addressIn(table.storedName, table, key);
    if (index === undefined) return address;
    return `${addressIn("", index, key)}\0${address.slice(tablePrefix(table.storedName).length)}`;
  }

  *rowsIn({ first, last }: Range, isReverse: boolean): Generator<Row, void> {
    const { table, index } = this;
    if (index === undefined) return void (yield* this.#rows.between(first, last, isReverse));
    const derived = this.#rows.index({
      prefix: tablePrefix(table.storedName),
      name: index.name,
      definedBy: settingsAddressOf(table.name),
      keyOf: keyFunctionOf(index),
    });
    for (const [, row] of derived.between(first, last, isReverse)) yield row;
  }
}

/** Parses the ExclusiveStartKey. `filterMember` is the legacy filter, whose faults DynamoDB reports first. */
export function startKeyIn(request: Request, filterMember: string): TypedItem | undefined {
  const { ExclusiveStartKey: given, AttributesToGet: names } = request;
  if (isAbsent(given)) return undefined;
  legacyCondition(request, filterMember);
  if (!isAbsent(names)) legacyProjection(names);
  return asStartKey(() => parseItem(given));
}

/** Says in the message of a ValidationException that it concerns the ExclusiveStartKey. */
function asStartKey<T>(check: () => T): T {
  try {
    return check();
  } catch (error) {
    const isInvalid = error instanceof DynamoDbError && error.type === "ValidationException";
    throw isInvalid ? invalid(`${INVALID_START}: ${error.message}`) : error;
  }
}

/** A bound that sorts before `position`, and after every position that does. Positions are ASCII. */
export function justBefore(position: string): string {
  const code = position.charCodeAt(position.length - 1);
  return position.slice(0, -1) + (code === 0 ? "" : `${String.fromCharCode(code - 1)}\uffff`);
}

export const isWithin = ({ first, last }: Range, position: string): boolean => first <= position && position <= last;

/** What is left of a range after the position `start`, which is within it. */
export const rangeAfter = (range: Range, start: string, isReverse: boolean): Range =>
  isReverse ? { first: range.first, last: justBefore(start) } : { first: `${start}\0`, last: range.last };

/** Made outside `Source`, so that the derived index does not keep a request's objects alive. */
const keyFunctionOf =
  (index: TypedIndex) =>
  (row: Row): string | undefined =>
    indexKeyOf(index, JSON.parse(row[1]!) as TypedItem);
