/** Selects parts of an item. The selected elements of a list keep their order, without gaps. */

import { type AttributeValue, type TypedItem, setAttribute } from "../values/attribute-value.ts";
import { memoized } from "../values/memoized.ts";
import { type PathTree, treeOf } from "./paths.ts";
import type { Projection } from "./syntax-tree.ts";

const treeOfProjection = memoized<Projection, PathTree>(treeOf);

/** Paths that do not exist in the item are left out. */
export function project(projection: Projection, item: TypedItem): TypedItem {
  return selectAttributes(treeOfProjection(projection), item) ?? {};
}

function selectAttributes({ children }: PathTree, map: TypedItem): TypedItem | undefined {
  let selected: Record<string, AttributeValue> | undefined;
  for (const name of Object.keys(map)) {
    const value = select(children!.get(name), map[name]!);
    if (value !== undefined) setAttribute((selected ??= {}), name, value);
  }
  return selected;
}

function select(tree: PathTree | undefined, value: AttributeValue): AttributeValue | undefined {
  if (tree?.children === undefined) return tree && value;
  if (value.M !== undefined) {
    const M = selectAttributes(tree, value.M);
    return M && { M };
  }
  const L = value.L?.flatMap((element, index) => select(tree.children!.get(index), element) ?? []) ?? [];
  return L.length === 0 ? undefined : { L };
}
