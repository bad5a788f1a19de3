/** Parses JavaScript modules into syntax trees, for the package build and the browser support check. */

import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { type ESTree, type ParseResult, parseSync } from "vite";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

export type Node = ESTree.Node;

export interface Source {
  /** Relative to the repository's root. */
  readonly path: string;
  readonly text: string;
  readonly program: ESTree.Program;
  readonly nodes: readonly Node[];
  readonly comments: ParseResult["comments"];
}

/** Parsed modules by path. */
export type Sources = ReadonlyMap<string, Source>;

/** A node and its descendants, parents first. A subtree is skipped if `enters` returns false for its root. */
export function nodesOf(root: Node, enters: (node: Node) => boolean = () => true): Node[] {
  const nodes: Node[] = [];
  const add = (value: unknown): void => {
    if (typeof value !== "object" || value === null) return;
    if (Array.isArray(value)) for (const item of value) add(item);
    else if ("type" in value && enters(value as Node)) {
      nodes.push(value as Node);
      for (const child of Object.values(value)) add(child);
    }
  };
  add(root);
  return nodes;
}

export function parse(path: string, text: string): Source {
  const { program, comments, errors } = parseSync(path, text);
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]!.message}`);
  return { path, text, program, comments, nodes: nodesOf(program) };
}

export const nameOf = (node: Node | null): string => (node?.type === "Identifier" ? node.name : "");

function stringOf(node: Node | null): string | undefined {
  return node?.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}

/** The module that an import or re-export in the file `path` names: a path from the root, or a package name. */
export function importOf(node: Node, path: string): string | undefined {
  const from = "source" in node ? stringOf(node.source) : undefined;
  return from?.startsWith(".") === true ? posix.join(posix.dirname(path), from) : from;
}
