/** The columns of a SELECT. Unlike a ProjectionExpression, they are flat: `a.b[0]` is returned as `b[0]`. */

import { invalid } from "../errors.ts";
import type { Faults } from "../expressions/faults.ts";
import { valueAt } from "../expressions/paths.ts";
import type { Path, Projection } from "../expressions/syntax-tree.ts";
import { type TypedItem, setAttribute } from "../values/attribute-value.ts";
import { excerpt } from "../values/json-casts.ts";

const nameOf = (path: Path): string =>
  path.reduce<string>((name, step) => (typeof step === "string" ? step : `${name}[${step}]`), "");

export function checkColumns(columns: Projection, faults: Faults): void {
  const names = new Set<string>();
  for (const name of columns.map(nameOf)) {
    if (names.has(name)) throw invalid(`Duplicate identifiers in select clause: ${excerpt(name)}`);
    names.add(name);
  }
  faults.checkCollisions(columns);
}

/** Columns that the item lacks are left out. */
export function selectColumns(columns: Projection | undefined, item: TypedItem): TypedItem {
  if (columns === undefined) return item;
  const selected = {};
  for (const path of columns) {
    const value = valueAt(item, path);
    if (value !== undefined) setAttribute(selected, nameOf(path), value);
  }
  return selected;
}
