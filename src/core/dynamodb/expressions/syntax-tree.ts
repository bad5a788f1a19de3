/** Parsed expressions. Placeholders are resolved, so a tree holds attribute names and normalized values. */

import type { AttributeValue } from "../values/attribute-value.ts";

/** A map's key or a list's index. */
export type Step = string | number;
/** A document path, such as `["seats", 0, "row"]` for `seats[0].row`. */
export type Path = readonly [attribute: string, ...steps: Step[]];

export type Leaf =
  | { readonly kind: "path"; readonly path: Path }
  | { readonly kind: "value"; readonly value: AttributeValue };

export type Operand = Leaf | { readonly kind: "size"; readonly operands: readonly Operand[] };

export type Comparator = "=" | "<>" | "<" | "<=" | ">" | ">=";
export type TestFunction = "attribute_exists" | "attribute_not_exists" | "attribute_type" | "begins_with" | "contains";
export type Test = Comparator | "BETWEEN" | "IN" | TestFunction;

export type Condition =
  | { readonly kind: "AND" | "OR" | "NOT"; readonly conditions: readonly Condition[] }
  | { readonly kind: Test; readonly operands: readonly Operand[] };

/** The right side of an assignment. */
export type Term =
  | Leaf
  | { readonly kind: "+" | "-" | "if_not_exists" | "list_append"; readonly operands: readonly Term[] };

export type UpdateAction =
  | { readonly kind: "SET"; readonly path: Path; readonly term: Term }
  | { readonly kind: "REMOVE"; readonly path: Path }
  /** `isLegacy` is for AttributeUpdates, which has its own error message. */
  | { readonly kind: "ADD" | "DELETE"; readonly path: Path; readonly value: AttributeValue; readonly isLegacy?: true };

/** In an update and in a projection, no two paths overlap or conflict. */
export type Update = readonly UpdateAction[];
export type Projection = readonly Path[];

export type KeyOperator = Exclude<Comparator, "<>"> | "BETWEEN" | "begins_with";

export interface KeyComparison {
  readonly attribute: string;
  /** Undefined for another operator in KeyConditions, which DynamoDB refuses only after it has found the table. */
  readonly operator: KeyOperator | undefined;
  /** Two for BETWEEN, otherwise one. */
  readonly values: readonly AttributeValue[];
}

/** Comparisons of distinct attributes. They are not yet checked against the key schema. */
export type KeyCondition = readonly KeyComparison[];

/** The paths that a condition reads, that an update writes, or that a projection selects. */
export function pathsOf(tree: Condition | Operand | Update | Projection): Path[] {
  if (!("kind" in tree)) return tree.map((each) => ("path" in each ? each.path : each));
  if (tree.kind === "path") return [tree.path];
  if (tree.kind === "value") return [];
  return "conditions" in tree ? tree.conditions.flatMap(pathsOf) : tree.operands.flatMap(pathsOf);
}
