/** Document paths: reading the value at one, and merging several into a tree. */

import { type AttributeValue, type TypedItem, attributeOf } from "../values/attribute-value.ts";
import { excerpt } from "../values/json-casts.ts";
import type { Path, Step } from "./syntax-tree.ts";

export function childOf(parent: AttributeValue, step: Step): AttributeValue | undefined {
  return typeof step === "number" ? parent.L?.[step] : parent.M && attributeOf(parent.M, step);
}

export function valueAt(item: TypedItem, path: Path): AttributeValue | undefined {
  let value = attributeOf(item, path[0]);
  for (let i = 1; i < path.length && value !== undefined; i++) value = childOf(value, path[i]!);
  return value;
}

/** A path as DynamoDB's error messages show it: `[seats, [0], row]`. */
export const describePath = (path: Path): string =>
  `[${path.map((step) => (typeof step === "number" ? `[${step}]` : excerpt(step))).join(", ")}]`;

export interface PathTree {
  /** The position of the first path that leads through this node, or ends here. */
  readonly position: number;
  /** Undefined where a path ends. */
  readonly children: Map<Step, PathTree> | undefined;
}

/** Paths overlap if one contains the other. They conflict if one needs a list where the other needs a map. */
export type Collision = "overlap" | "conflict";

/** Takes linear time. A path that collides with an earlier one is reported and left out. */
export function treeOf(
  paths: readonly Path[],
  onCollision?: (collision: Collision, first: Path, second: Path) => void,
): PathTree {
  const root: PathTree = { position: 0, children: new Map() };
  for (const [position, path] of paths.entries()) {
    let node = root;
    for (const [depth, step] of path.entries()) {
      const [children, isLast] = [node.children!, depth === path.length - 1];
      if (children.size > 0 && typeof children.keys().next().value !== typeof step) {
        onCollision?.("conflict", paths[node.position]!, path);
        break;
      }
      const child = children.get(step);
      if (child !== undefined && (isLast || child.children === undefined)) {
        onCollision?.("overlap", paths[child.position]!, path);
        break;
      }
      node = child ?? { position, children: isLast ? undefined : new Map() };
      children.set(step, node);
    }
  }
  return root;
}
