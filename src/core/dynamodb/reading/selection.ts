/** Which attributes a Query or Scan filters and returns, and the rules that an index's projection imposes on them. */

import type { TypedIndex } from "../catalog/table.ts";
import { invalid, invalidParameter } from "../errors.ts";
import type { Expressions } from "../expressions/parse-expressions.ts";
import { type Condition, type Projection, pathsOf } from "../expressions/syntax-tree.ts";
import { checkScalarKeys } from "../items/key-paths.ts";
import type { TypedItem } from "../values/attribute-value.ts";
import { excerpt } from "../values/json-casts.ts";
import type { Source } from "./source.ts";

export type Select = "SPECIFIC_ATTRIBUTES" | "COUNT" | "ALL_ATTRIBUTES" | "ALL_PROJECTED_ATTRIBUTES";

export interface Selection {
  readonly filter: Condition | undefined;
  readonly projection: Projection | undefined;
  readonly isCount: boolean;
  /** Whether a local index lacks attributes that are to be returned. DynamoDB then reads each item from the table. */
  readonly isFetching: boolean;
  /** Whether the filter sees only what a local index holds. It always does so for a global index. */
  readonly filtersIndex?: boolean;
  /** Applies the projection, if not in the usual way. */
  readonly project?: (projection: Projection, item: TypedItem) => TypedItem;
}

interface SelectInput {
  readonly Select: Select | undefined;
  readonly IndexName: string | undefined;
  readonly AttributesToGet: unknown;
}

/** The checks that need no table. */
export function checkSelect({ Select, IndexName, AttributesToGet }: SelectInput, { projection }: Expressions): void {
  if (Select === "SPECIFIC_ATTRIBUTES" && projection === undefined)
    throw invalid("Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES");
  if (Select !== undefined && Select !== "SPECIFIC_ATTRIBUTES" && projection !== undefined) {
    const member = AttributesToGet === undefined ? "ProjectionExpression" : "AttributesToGet";
    throw invalid(
      `Cannot specify the ${member} when choosing to get ${Select === "COUNT" ? "only the Count" : Select}`,
    );
  }
  if (Select === "ALL_PROJECTED_ATTRIBUTES" && IndexName === undefined)
    throw invalid("ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName");
}

export function selectionOf({ table, index }: Source, select: Select | undefined, expressions: Expressions): Selection {
  const { filter, projection } = expressions;
  const wantsAll = select === "ALL_ATTRIBUTES" && index?.projected !== undefined;
  if (wantsAll && index.isGlobal)
    throw invalidParameter(
      `Select type ALL_ATTRIBUTES is not supported for global secondary index ${index.name} ` +
        "because its projection type is not ALL",
    );
  checkScalarKeys(table, projection && pathsOf(projection));
  checkScalarKeys(table, filter && pathsOf(filter));
  const missing = unprojected(index, projection);
  if (missing !== undefined && index!.isGlobal)
    throw invalidParameter(`Global secondary index ${index!.name} does not project ${missing}`);
  return { filter, projection, isCount: select === "COUNT", isFetching: wantsAll || missing !== undefined };
}

/** The list of the attributes in `tree` that the index does not hold, for a message; undefined if there are none. */
export function unprojected(
  index: TypedIndex | undefined,
  tree: Condition | Projection | undefined,
): string | undefined {
  const projected = index?.projected;
  if (projected === undefined || tree === undefined) return undefined;
  const names = new Set(pathsOf(tree).flatMap(([name]) => (projected.has(name) ? [] : name)));
  return names.size === 0 ? undefined : `[${excerpt([...names].sort().join(", "))}]`;
}
