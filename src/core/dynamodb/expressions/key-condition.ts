/** Narrows a parsed KeyConditionExpression to the comparisons that a key range can answer. */

import { invalid } from "../errors.ts";
import type { Condition, KeyComparison, KeyCondition, KeyOperator } from "./syntax-tree.ts";

const INVALID_CONDITION = "Invalid condition in KeyConditionExpression";
/** The operator with the same meaning when the operands are swapped, as in `:v < key`. */
export const MIRRORED = {
  "=": "=",
  "<": ">",
  "<=": ">=",
  ">": "<",
  ">=": "<=",
  BETWEEN: undefined,
  begins_with: undefined,
} as const;

export function keyConditionOf(condition: Condition): KeyCondition {
  const comparisons = comparisonsIn(condition);
  if (new Set(comparisons.map(({ attribute }) => attribute)).size < comparisons.length)
    throw invalid("KeyConditionExpressions must only contain one condition per key");
  return comparisons;
}

export function checkKeyCount(count: number): void {
  if (count !== 1 && count !== 2) throw invalid("Conditions can be of length 1 or 2 only");
}

export const isKeyOperator = (kind: string): kind is KeyOperator => Object.hasOwn(MIRRORED, kind);

function comparisonsIn(condition: Condition): KeyComparison[] {
  if (condition.kind === "AND") return condition.conditions.flatMap(comparisonsIn);
  const { kind } = condition;
  if ("conditions" in condition || !isKeyOperator(kind))
    throw invalid(`Invalid operator used in KeyConditionExpression: ${kind}`);
  const { operands } = condition;
  const operator = operands[0]!.kind === "path" ? kind : MIRRORED[kind];
  if (operator === undefined)
    throw invalid(`${INVALID_CONDITION}: ${kind} operator must have the key attribute as its first operand`);
  let attribute: string | undefined;
  for (const operand of operands) {
    if (operand.kind === "size") throw invalid("KeyConditionExpressions cannot contain nested operations");
    if (operand.kind === "value") continue;
    if (attribute !== undefined) throw invalid(`${INVALID_CONDITION}: Multiple attribute names used in one condition`);
    if (operand.path.length > 1) throw invalid("KeyConditionExpressions cannot have conditions on nested attributes");
    attribute = operand.path[0];
  }
  if (attribute === undefined) throw invalid(`${INVALID_CONDITION}: No key attribute specified`);
  return [{ attribute, operator, values: operands.filter((each) => each.kind === "value").map(({ value }) => value) }];
}
