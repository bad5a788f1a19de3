/** Evaluates a condition or a filter. A missing attribute or a wrong type is never an error: the test is false. */

import { unreachable } from "../../../base/assert.ts";
import { type AttributeValue, type TypedItem, membersOf, typeOf } from "../values/attribute-value.ts";
import { binaryLength } from "../values/binary.ts";
import { beginsWith, compareValues, contains, equalValues } from "../values/compare.ts";
import { memoized } from "../values/memoized.ts";
import { valueAt } from "./paths.ts";
import type { Condition, Operand, Test } from "./syntax-tree.ts";

const attributeCount = memoized((map: TypedItem) => Object.keys(map).length);

/** An item that does not exist has no attributes. */
export function matches(condition: Condition, item: TypedItem = {}): boolean {
  if ("operands" in condition) return passes(condition.kind, condition.operands, item);
  const holds = (each: Condition): boolean => matches(each, item);
  if (condition.kind === "OR") return condition.conditions.some(holds);
  return condition.conditions.every(holds) !== (condition.kind === "NOT");
}

function passes(test: Test, operands: readonly Operand[], item: TypedItem): boolean {
  const a = evaluate(operands[0], item);
  if (test === "attribute_exists") return a !== undefined;
  if (test === "attribute_not_exists") return a === undefined;
  if (test === "IN") return operands.some((each, i) => i > 0 && areEqual(a, evaluate(each, item)));
  const b = evaluate(operands[1], item);
  if (test === "=" || test === "<>") return areEqual(a, b) === (test === "=");
  if (a === undefined || b === undefined) return false;
  switch (test) {
    case "<":
      return compareValues(a, b) < 0;
    case "<=":
      return compareValues(a, b) <= 0;
    case ">":
      return compareValues(a, b) > 0;
    case ">=":
      return compareValues(a, b) >= 0;
    case "BETWEEN": {
      const upper = evaluate(operands[2], item);
      return upper !== undefined && compareValues(a, b) >= 0 && compareValues(a, upper) <= 0;
    }
    case "attribute_type":
      return typeOf(a) === b.S;
    case "begins_with":
      return beginsWith(a, b);
    case "contains":
      return contains(a, b);
    default:
      return unreachable(test);
  }
}

const areEqual = (a: AttributeValue | undefined, b: AttributeValue | undefined): boolean =>
  a !== undefined && b !== undefined && equalValues(a, b);

function evaluate(operand: Operand | undefined, item: TypedItem): AttributeValue | undefined {
  if (operand?.kind === "path") return valueAt(item, operand.path);
  if (operand?.kind !== "size") return operand?.value;
  const value = evaluate(operand.operands[0], item);
  const size = value && sizeOf(value);
  return size === undefined ? undefined : { N: String(size) };
}

/** The size of a string is its length in UTF-16 units. Numbers, booleans and null have no size. */
function sizeOf(value: AttributeValue): number | undefined {
  if (value.B !== undefined) return binaryLength(value.B);
  if (value.M !== undefined) return attributeCount(value.M);
  return (value.S ?? value.L ?? membersOf(value))?.length;
}
