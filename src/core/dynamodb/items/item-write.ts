/**
 * The write of one item, which single requests, batches and transactions share. DynamoDB reports faults in three
 * stages: those in the request alone, those that need the table (`placeWrite`), and those that need the stored item
 * (`evaluateWrite`).
 */

import type { WriteContext } from "../../tables/serving/dynamodb-engine.ts";
import type { Row } from "../../tables/rows/entry.ts";
import { addressOfItem, addressOfKey, checkIndexKeys } from "../catalog/keys.ts";
import type { TypedTable } from "../catalog/table.ts";
import { DynamoDbError, invalid } from "../errors.ts";
import { applyUpdate } from "../expressions/apply-update.ts";
import { matches } from "../expressions/matches.ts";
import type { Expressions } from "../expressions/parse-expressions.ts";
import type { Request } from "../operation.ts";
import { oneOf } from "../validation/shape.ts";
import { TYPED_ITEM_BYTES_MAX, type TypedItem, attributeOf } from "../values/attribute-value.ts";
import { equalValues } from "../values/compare.ts";
import { itemBytes } from "../values/size.ts";
import { checkUpdatedKeys } from "./key-paths.ts";
import { itemIn, rowOf } from "./stored-item.ts";

export type WriteKind = "Put" | "Update" | "Delete" | "ConditionCheck";

export const CONDITION_FAILED = "ConditionalCheckFailedException";
export const DUPLICATE_ITEM = "DuplicateItemException";
export const ON_FAILURE = { ReturnValuesOnConditionCheckFailure: oneOf("ALL_OLD", "NONE") };

export interface ItemWrite extends Pick<Expressions, "condition" | "update"> {
  readonly kind: WriteKind;
  /** The table's name or ARN, as the request gives it. */
  readonly tableName: string;
  /** The item of a put, and otherwise the key. */
  readonly target: TypedItem;
  /** Whether the error for a failed condition includes the item. */
  readonly returnsItem?: boolean;
  /** For the put of PartiQL's INSERT, which never replaces an item. */
  readonly isInsert?: boolean;
}

export interface PlacedWrite extends ItemWrite {
  readonly table: TypedTable;
  readonly address: string;
}

export interface ItemChange {
  readonly write: PlacedWrite;
  /** A function, because most puts and deletes never need to parse the item that they replace. */
  readonly before: () => TypedItem | undefined;
  readonly after: TypedItem | undefined;
  /** Empty if there is nothing to store. */
  readonly rows: readonly Row[];
}

export function checkItemSize(item: TypedItem): TypedItem {
  if (itemBytes(item) > TYPED_ITEM_BYTES_MAX) throw invalid("Item size has exceeded the maximum allowed size");
  return item;
}

export const returnsItem = (request: Request): boolean => request.ReturnValuesOnConditionCheckFailure === "ALL_OLD";

export function placeWrite(write: ItemWrite, table: TypedTable): PlacedWrite {
  const address = write.kind === "Put" ? addressOfItem(table, write.target) : addressOfKey(table, write.target);
  if (write.update !== undefined) checkUpdatedKeys(table, write.update);
  return { ...write, table, address };
}

/** Throws if the condition fails, or if the update does not suit the item. */
export function evaluateWrite(write: PlacedWrite, { view, index }: WriteContext): ItemChange {
  const { kind, address, condition } = write;
  const row = view.at(address);
  let parsed: TypedItem | undefined;
  const before = (): TypedItem | undefined => (parsed ??= itemIn(row));
  if (write.isInsert === true && before() !== undefined)
    throw new DynamoDbError(DUPLICATE_ITEM, "Duplicate primary key exists in table");
  if (condition !== undefined && !matches(condition, before()))
    throw new DynamoDbError(CONDITION_FAILED, "The conditional request failed", {
      Item: write.returnsItem === true ? before() : undefined,
    });
  if (kind === "ConditionCheck") return { write, before, after: before(), rows: [] };
  const after = kind === "Put" ? write.target : kind === "Update" ? updated(write, before()) : undefined;
  return { write, before, after, rows: row === undefined && after === undefined ? [] : [rowOf(address, after, index)] };
}

function updated(
  { table, target: key, update = [] }: PlacedWrite,
  before: TypedItem | undefined,
): TypedItem | undefined {
  // An update that only removes does not create its item, although one without any action does.
  if (before === undefined && update.length > 0 && update.every(({ kind }) => kind === "REMOVE" || kind === "DELETE"))
    return undefined;
  const after = applyUpdate(update, before ?? key);
  for (const { name, type } of table.indexes.flatMap((index) => index.keys)) {
    const [value, old] = [attributeOf(after, name), attributeOf(before ?? {}, name)];
    // An item that is older than an index may keep a value of another type.
    if (value !== undefined && value[type] === undefined && (old === undefined || !equalValues(old, value)))
      throw invalid("The update expression attempted to update the secondary index key to unsupported type");
  }
  checkIndexKeys(table, after, before ?? {});
  if (itemBytes(after) > TYPED_ITEM_BYTES_MAX)
    throw invalid("Item size to update has exceeded the maximum allowed size");
  return after;
}
