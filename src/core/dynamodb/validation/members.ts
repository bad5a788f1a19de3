/** The shapes of members that several operations have. `parseItem` and `parseExpressions` check their contents. */

import { nameIn } from "../catalog/arn.ts";
import { invalid } from "../errors.ts";
import type { Request } from "../operation.ts";
import { asMap, asString, isAbsent } from "../values/json-casts.ts";
import { parseItem, parseValue } from "../values/parse-value.ts";
import { type Shape, boolean, deferred, list, map, oneOf, optional, required, structure, text } from "./shape.ts";

/** The name of a table or an index. */
export const resourceName = text({ pattern: "[a-zA-Z0-9_.-]+", min: 3, max: 255 });
const nonEmpty = text({ min: 1 });

/** A table's name or ARN, which is returned as it was given. */
export const tableName: Shape<string> = required(
  optional((value, path, findings) => {
    if (value === "") nonEmpty(value, path, findings);
    else resourceName(typeof value === "string" ? nameIn(value) : value, path, findings);
    return value as string;
  }),
);

/** Operations on tables report a missing name in their own words. */
export function requireTableName({ TableName }: Request): void {
  if (isAbsent(TableName)) throw invalid("The parameter 'TableName' is required but was not present in the request");
}

/** Apart from CreateTable, they do the same for the length of the name. */
export function checkTableName(request: Request): void {
  requireTableName(request);
  const { length } = nameIn(asString(request["TableName"]));
  if (length < 3 || length > 255)
    throw invalid("TableName must be at least 3 characters long and at most 255 characters long");
}

/** An item, a key, or the values of an expression. */
export const attributeMap = deferred((value) => asMap(value, "AttributeValue"), parseItem);
export const returnConsumedCapacity = oneOf("INDEXES", "TOTAL", "NONE");

export const attributeValue = deferred((value) => value, parseValue);
const attributeValues = list(attributeValue);
/** DynamoDB's message for a wrong JSON type differs between a structure's field and a list's element. */
const valueField = deferred((value) => (Array.isArray(value) ? value : asMap(value, "AttributeValue")), parseValue);
const conditionalOperator = oneOf("OR", "AND");
const comparisonOperator = oneOf(
  ...(["IN", "NULL", "BETWEEN", "LT", "NOT_CONTAINS", "EQ", "GT"] as const),
  ...(["NOT_NULL", "NE", "LE", "BEGINS_WITH", "GE", "CONTAINS"] as const),
);
const conditions = map(
  "Condition",
  structure("Condition", { ComparisonOperator: required(comparisonOperator), AttributeValueList: attributeValues }),
);
const names = {
  ExpressionAttributeNames: deferred(
    (value) => asMap(value, "String"),
    (each) => Object.values(each).map(asString),
  ),
};
const substitutions = { ...names, ExpressionAttributeValues: attributeMap };

/** The members that `parseExpressions` reads, to be spread into an operation's structure. */
export const PROJECTION = { ProjectionExpression: text(), ...names };
export const CONDITION = { ConditionExpression: text(), ...substitutions };
export const FILTER = { FilterExpression: text(), ...substitutions };

/** The same for the parameters from before expressions, which transactions do not have. */
export const LEGACY_PROJECTION = { AttributesToGet: list(text(), { min: 1, max: 255 }) };
export const LEGACY_CONDITION = {
  Expected: map(
    "ExpectedAttributeValue",
    structure("ExpectedAttributeValue", {
      Value: valueField,
      Exists: boolean,
      ComparisonOperator: comparisonOperator,
      AttributeValueList: attributeValues,
    }),
  ),
  ConditionalOperator: conditionalOperator,
};
export const LEGACY_UPDATE = {
  AttributeUpdates: map(
    "AttributeValueUpdate",
    structure("AttributeValueUpdate", { Value: valueField, Action: oneOf("ADD", "PUT", "DELETE") }),
  ),
};
export const LEGACY_QUERY = {
  KeyConditions: conditions,
  QueryFilter: conditions,
  ConditionalOperator: conditionalOperator,
};
export const LEGACY_SCAN = { ScanFilter: conditions, ConditionalOperator: conditionalOperator };
