/** GetItem, PutItem, UpdateItem and DeleteItem. */

import type { WriteContext } from "../../tables/serving/dynamodb-engine.ts";
import { readUnits } from "../../tables/capacity/units.ts";
import { ConsumedCapacity } from "../capacity.ts";
import { addressOfKey } from "../catalog/keys.ts";
import { tableIn } from "../catalog/table.ts";
import { invalid } from "../errors.ts";
import { checkParameterStyles, parseExpressions } from "../expressions/parse-expressions.ts";
import { project } from "../expressions/project.ts";
import { pathsOf } from "../expressions/syntax-tree.ts";
import type { ReadOperation, Request, WriteOperation } from "../operation.ts";
import {
  CONDITION,
  LEGACY_CONDITION,
  LEGACY_PROJECTION,
  LEGACY_UPDATE,
  PROJECTION,
  attributeMap,
  returnConsumedCapacity,
  tableName,
} from "../validation/members.ts";
import { type Structure, boolean, oneOf, required, structure, text, validated } from "../validation/shape.ts";
import type { TypedItem } from "../values/attribute-value.ts";
import { parseItem } from "../values/parse-value.ts";
import { readItem } from "./item-read.ts";
import { type ItemChange, ON_FAILURE, checkItemSize, placeWrite, returnsItem } from "./item-write.ts";
import { checkScalarKeys } from "./key-paths.ts";
import { meteredWrite } from "./metered-write.ts";
import { REPORTS, reportOfItem } from "./write-report.ts";

const GET = structure("GetItemInput", {
  TableName: tableName,
  Key: required(attributeMap),
  ConsistentRead: boolean,
  ReturnConsumedCapacity: returnConsumedCapacity,
  ...PROJECTION,
  ...LEGACY_PROJECTION,
});

const WRITE = {
  TableName: tableName,
  ReturnValues: oneOf("ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW"),
  ...REPORTS,
  ...ON_FAILURE,
  ...CONDITION,
  ...LEGACY_CONDITION,
};
type WriteInput = Structure<typeof WRITE>;
export type ReturnValues = NonNullable<WriteInput["ReturnValues"]>;

const PUT = structure("PutItemInput", { ...WRITE, Item: required(attributeMap) });
const DELETE = structure("DeleteItemInput", { ...WRITE, Key: required(attributeMap) });
const UPDATE = structure("UpdateItemInput", {
  ...WRITE,
  Key: required(attributeMap),
  UpdateExpression: text(),
  ...LEGACY_UPDATE,
});

export const getItem: ReadOperation = (request, { rows, meter }) => {
  const input = validated(GET, request);
  checkParameterStyles(request, "GetItem");
  const key = parseItem(input.Key);
  const { projection } = parseExpressions(request, "GetItem");
  const table = tableIn(rows, input.TableName);
  const address = addressOfKey(table, key);
  checkScalarKeys(table, projection);
  const read = readItem(rows, address, projection);
  const capacity = new ConsumedCapacity(input.ReturnConsumedCapacity, meter);
  if (capacity.isWanted) capacity.add(input.TableName, readUnits(read.bytes(), input.ConsistentRead === true));
  return { Item: read.item, ...capacity.ofTable() };
};

export const putItem: WriteOperation = (request, context) => {
  const input = validated(PUT, request);
  return writeItem("Put", input.Item, input, request, context);
};

export const updateItem: WriteOperation = (request, context) => {
  const input = validated(UPDATE, request);
  return writeItem("Update", input.Key, input, request, context);
};

export const deleteItem: WriteOperation = (request, context) => {
  const input = validated(DELETE, request);
  return writeItem("Delete", input.Key, input, request, context);
};

function writeItem(
  kind: "Put" | "Update" | "Delete",
  itemOrKey: Request,
  input: WriteInput,
  request: Request,
  context: WriteContext,
): ReturnType<WriteOperation> {
  const { TableName, ReturnValues = "NONE" } = input;
  checkParameterStyles(request, `${kind}Item`);
  const target = parseItem(itemOrKey);
  if (kind !== "Update" && ReturnValues !== "NONE" && ReturnValues !== "ALL_OLD")
    throw invalid("ReturnValues can only be ALL_OLD or NONE");
  if (kind === "Put") checkItemSize(target);
  const { condition, update } = parseExpressions(request, `${kind}Item`);
  const write = { kind, tableName: TableName, target, condition, update, returnsItem: returnsItem(request) };
  const change = meteredWrite(placeWrite(write, tableIn(context.view, TableName)), context);
  const response = { Attributes: attributesOf(change, ReturnValues), ...reportOfItem(change, input) };
  return { rows: change.rows, response };
}

export function attributesOf(change: ItemChange, wanted: ReturnValues): TypedItem | undefined {
  if (wanted === "NONE") return undefined;
  const item = wanted.endsWith("_OLD") ? change.before() : change.after;
  if (item === undefined || wanted.startsWith("ALL_")) return item;
  const updated = project(pathsOf(change.write.update ?? []), item);
  return Object.keys(updated).length > 0 ? updated : undefined;
}
