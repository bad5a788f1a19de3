/**
 * Translates the parameters that are older than expressions into the same trees. Their names are never paths. Only the
 * size of the request limits them: each attribute occurs once, so evaluating them takes linear time.
 */

import { invalid, invalidParameter } from "../errors.ts";
import {
  type AttributeValue,
  SCALAR_TYPES,
  SET_TYPES,
  VALUE_TYPES,
  type ValueType,
  typeOf,
} from "../values/attribute-value.ts";
import { compareValues } from "../values/compare.ts";
import {
  type JsonObject,
  asBoolean,
  asList,
  asMap,
  asString,
  asStructure,
  excerpt,
  isAbsent,
} from "../values/json-casts.ts";
import { checkName, parseValue } from "../values/parse-value.ts";
import { checkKeyCount, isKeyOperator } from "./key-condition.ts";
import type { Condition, KeyCondition, Operand, Projection, Test, Update, UpdateAction } from "./syntax-tree.ts";

/** Each ComparisonOperator's test, number of values and types of values. */
const OPERATORS = {
  IN: ["IN", "some", SCALAR_TYPES],
  NULL: ["attribute_not_exists", 0, []],
  BETWEEN: ["BETWEEN", 2, SCALAR_TYPES],
  LT: ["<", 1, SCALAR_TYPES],
  NOT_CONTAINS: ["contains", 1, SCALAR_TYPES],
  EQ: ["=", 1, VALUE_TYPES],
  GT: [">", 1, SCALAR_TYPES],
  NOT_NULL: ["attribute_exists", 0, []],
  NE: ["<>", 1, VALUE_TYPES],
  LE: ["<=", 1, SCALAR_TYPES],
  BEGINS_WITH: ["begins_with", 1, ["S", "B"]],
  GE: [">=", 1, SCALAR_TYPES],
  CONTAINS: ["contains", 1, SCALAR_TYPES],
} satisfies Record<string, [Test, number | "some", readonly ValueType[]]>;
type Operator = keyof typeof OPERATORS;
const OPERATOR_NAMES = Object.keys(OPERATORS) as Operator[];

interface Comparison {
  readonly attribute: string;
  readonly operator: Operator;
  readonly values: readonly AttributeValue[];
}

/** Translates Expected, QueryFilter or ScanFilter. An empty map is no condition. */
export function legacyCondition(request: JsonObject, member: string): Condition | undefined {
  const kind = oneOf(request["ConditionalOperator"] ?? "AND", ["OR", "AND"]);
  const conditions = comparisonsIn(request[member] ?? {}, member).map(conditionOf);
  if (conditions.length < 2 && !isAbsent(request["ConditionalOperator"]))
    throw invalid(
      conditions.length === 0
        ? "ConditionalOperator cannot be used without Filter or Expected"
        : "ConditionalOperator can only be used when Filter or Expected has two or more elements",
    );
  return conditions.length > 1 ? { kind, conditions } : conditions[0];
}

export function legacyKeyCondition(given: unknown): KeyCondition {
  const comparisons = comparisonsIn(given, "KeyConditions");
  // The greatest number of conditions depends on the index, so Query checks it.
  if (comparisons.length === 0) checkKeyCount(0);
  return comparisons.map(({ attribute, operator, values }) => {
    const [test] = OPERATORS[operator];
    return { attribute, operator: isKeyOperator(test) ? test : undefined, values };
  });
}

export function legacyProjection(given: unknown): Projection {
  const names = new Set<string>();
  for (const name of asList(given).map((each) => checkName(asString(each)))) {
    if (names.has(name)) throw invalidParameter(`Duplicate value in attribute name: ${excerpt(name)}`);
    names.add(name);
  }
  return [...names].map((name) => [name]);
}

export function legacyUpdate(given: unknown): Update {
  return entriesOf(given, "AttributeValueUpdate").map(([name, { Action, Value }]): UpdateAction => {
    const path = [name] as const;
    const kind = oneOf(Action ?? "PUT", ["ADD", "PUT", "DELETE"]);
    if (isAbsent(Value)) {
      if (kind === "DELETE") return { kind: "REMOVE", path };
      throw invalidParameter("Only DELETE action is allowed when no attribute value is specified");
    }
    const value = parseValue(Value);
    if (kind === "PUT") return { kind: "SET", path, term: { kind: "value", value } };
    const type = typeOf(value);
    if (!SET_TYPES.includes(type) && !(kind === "ADD" && (type === "N" || type === "L")))
      throw invalidParameter(
        `${kind} action${kind === "DELETE" ? " with value" : ""} is not supported for the type ${type}`,
      );
    return { kind, path, value, isLegacy: true };
  });
}

function entriesOf(given: unknown, type: string): [string, JsonObject][] {
  return Object.entries(asMap(given, type)).map(([name, entry]) => [checkName(name), asStructure(entry, type)]);
}

function comparisonsIn(given: unknown, member: string): Comparison[] {
  const isExpected = member === "Expected";
  return entriesOf(given, isExpected ? "ExpectedAttributeValue" : "Condition").map(([attribute, entry]) => {
    const [name, list] = isExpected
      ? expectationOf(attribute, entry)
      : [entry["ComparisonOperator"], entry["AttributeValueList"]];
    const operator = oneOf(name, OPERATOR_NAMES);
    const values = asList(list ?? []).map(parseValue);
    checkValues(operator, values);
    return { attribute, operator, values };
  });
}

/** Reduces the forms of an entry of Expected to a ComparisonOperator and its values. */
function expectationOf(attribute: string, entry: JsonObject): [operator: unknown, values: unknown] {
  const { ComparisonOperator: operator, AttributeValueList: list, Value: value, Exists: exists } = entry;
  const refuse = (message: string): never => {
    throw invalidParameter(`${message} for Attribute: ${excerpt(attribute)}`);
  };
  if (!isAbsent(list) && !isAbsent(value)) refuse("Value and AttributeValueList cannot be used together");
  const values = list ?? (isAbsent(value) ? undefined : [value]);
  if (!isAbsent(operator)) {
    if (!isAbsent(exists)) refuse("Exists and ComparisonOperator cannot be used together");
    const name = asString(operator);
    if (values === undefined && Object.hasOwn(OPERATORS, name) && OPERATORS[name as Operator][1] !== 0)
      refuse(`Value or AttributeValueList must be used with ComparisonOperator: ${name}`);
    return [name, values];
  }
  if (!isAbsent(list)) refuse("AttributeValueList can only be used with a ComparisonOperator");
  if (!asBoolean(exists ?? true))
    return values === undefined ? ["NULL", []] : refuse("Value cannot be used when Exists is false");
  if (values === undefined) refuse(`Value must be provided when Exists is ${isAbsent(exists) ? "null" : "true"}`);
  return ["EQ", values];
}

function checkValues(operator: Operator, values: readonly AttributeValue[]): void {
  const [, count, allowed] = OPERATORS[operator];
  if (count === "some" ? values.length === 0 : values.length !== count)
    throw invalidParameter(`Invalid number of argument(s) for the ${operator} ComparisonOperator`);
  const [type, otherType] = new Set(values.map(typeOf));
  if (otherType !== undefined) throw invalidParameter("AttributeValues inside AttributeValueList must be of same type");
  if (type !== undefined && !(allowed as readonly ValueType[]).includes(type))
    throw invalidParameter(`ComparisonOperator ${operator} is not valid for ${type} AttributeValue type`);
  if (operator === "BETWEEN" && compareValues(values[0]!, values[1]!) > 0)
    throw invalid("The BETWEEN condition was provided a range where the lower bound is greater than the upper bound");
}

function conditionOf({ attribute, operator, values }: Comparison): Condition {
  const path: Operand = { kind: "path", path: [attribute] };
  const operands = [path, ...values.map((value): Operand => ({ kind: "value", value }))];
  const test: Condition = { kind: OPERATORS[operator][0], operands };
  if (operator !== "NOT_CONTAINS") return test;
  // Unlike `NOT contains(…)` in an expression, NOT_CONTAINS is false if the attribute does not exist.
  const exists: Condition = { kind: "attribute_exists", operands: [path] };
  return { kind: "AND", conditions: [exists, { kind: "NOT", conditions: [test] }] };
}

/** An operation's shape (`validation/members.ts`) reports these faults first, in DynamoDB's words. */
function oneOf<Name extends string>(given: unknown, names: readonly Name[]): Name {
  if (!names.includes(given as Name)) throw invalid(`Member must satisfy enum value set: [${names.join(", ")}]`);
  return given as Name;
}
