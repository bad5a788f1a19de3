/** Finds the conditions on key attributes in a WHERE clause. The whole clause is still evaluated for each item. */

import type { KeyAttribute, TypedTable } from "../catalog/table.ts";
import { invalid } from "../errors.ts";
import { MIRRORED, isKeyOperator } from "../expressions/key-condition.ts";
import type { Condition, KeyComparison } from "../expressions/syntax-tree.ts";
import type { AttributeValue, TypedItem } from "../values/attribute-value.ts";
import { equalValues } from "../values/compare.ts";

/** DynamoDB's limit on the gets and queries of one statement. */
const BRANCHES_MAX = 50;

/** One alternative of a WHERE clause. An item that matches the clause satisfies all comparisons of some branch. */
export interface Branch {
  readonly comparisons: readonly KeyComparison[];
  /** The other conditions of this alternative. */
  readonly filters: readonly Condition[];
}

const conjunctsOf = (condition: Condition): readonly Condition[] =>
  condition.kind === "AND" ? condition.conditions.flatMap(conjunctsOf) : [condition];

/** The key of the only item that the clause can match; undefined unless it has an equality for each key attribute. */
export function keyIn(where: Condition | undefined, { keys }: TypedTable): TypedItem | undefined {
  const equalities = (where === undefined ? [] : conjunctsOf(where))
    .filter(({ kind }) => kind === "=")
    .flatMap((each) => alternativesOf(each, keys));
  const valuesOf = ({ name }: KeyAttribute) =>
    equalities.flatMap((each) => (each.attribute === name ? each.values : []));
  if (keys.some((key) => valuesOf(key).length === 0)) return undefined;
  return Object.fromEntries(
    keys.map((key) => {
      const [value, ...others] = valuesOf(key) as [AttributeValue, ...AttributeValue[]];
      if (others.some((other) => !equalValues(value, other)))
        throw invalid(
          `Multiple conditions on same key ${key.name}. Only single item Update/Insert/Delete are supported`,
        );
      return [key.name, checkKeyType(key, value)];
    }),
  );
}

/** For a clause that has a key. */
export const hasFurtherCondition = (where: Condition, { keys }: TypedTable): boolean =>
  conjunctsOf(where).some((each) => each.kind !== "=" || alternativesOf(each, keys).length === 0);

export function checkKeyType({ name, type }: KeyAttribute, value: AttributeValue): AttributeValue {
  if (type in value) return value;
  throw invalid(`Key attribute's data type should match its data type in table's schema: Key ${name}`);
}

/** Whether every alternative of the condition has an equality for the attribute. */
export function fixes(condition: Condition, key: KeyAttribute): boolean {
  if (condition.kind === "AND") return condition.conditions.some((each) => fixes(each, key));
  if (condition.kind === "OR") return condition.conditions.every((each) => fixes(each, key));
  return alternativesOf(condition, [key])[0]?.operator === "=";
}

/** Multiplies out AND and OR, as far as they concern the keys. The limit keeps this from taking exponential time. */
export function branchesOf(condition: Condition, keys: readonly KeyAttribute[]): Branch[] {
  if (!narrows(condition, keys)) return [{ comparisons: [], filters: [condition] }];
  if (!("conditions" in condition))
    return limited(alternativesOf(condition, keys).map((each) => ({ comparisons: [each], filters: [] })));
  const parts = condition.conditions.map((each) => branchesOf(each, keys));
  if (condition.kind === "OR") return limited(parts.flat());
  return parts.reduce((left, right) => limited(left.flatMap((a) => right.map((b) => both(a, b)))));
}

/** Whether every alternative of the condition compares some key attribute. */
function narrows(condition: Condition, keys: readonly KeyAttribute[]): boolean {
  if (condition.kind === "AND") return condition.conditions.some((each) => narrows(each, keys));
  if (condition.kind === "OR") return condition.conditions.every((each) => narrows(each, keys));
  return alternativesOf(condition, keys).length > 0;
}

const both = (a: Branch, b: Branch): Branch => ({
  comparisons: [...a.comparisons, ...b.comparisons],
  filters: [...a.filters, ...b.filters],
});

function limited(branches: Branch[]): Branch[] {
  if (branches.length > BRANCHES_MAX) throw invalid("Too many decomposed read operations for a given query.");
  return branches;
}

/** One comparison, or one for each value of IN. Empty unless the test compares a key attribute with values. */
function alternativesOf(test: Condition, keys: readonly KeyAttribute[]): KeyComparison[] {
  if ("conditions" in test) return [];
  const { kind, operands } = test;
  const isMirrored = operands[0]!.kind === "value";
  const subject = operands[isMirrored ? 1 : 0];
  const values = operands.flatMap((each) => (each.kind === "value" ? each.value : []));
  if (subject?.kind !== "path" || subject.path.length > 1 || values.length !== operands.length - 1) return [];
  const [attribute] = subject.path;
  if (!keys.some(({ name }) => name === attribute)) return [];
  if (kind === "IN") return isMirrored ? [] : values.map((value) => ({ attribute, operator: "=", values: [value] }));
  const operator = !isKeyOperator(kind) ? undefined : isMirrored ? MIRRORED[kind] : kind;
  return operator === undefined ? [] : [{ attribute, operator, values }];
}
