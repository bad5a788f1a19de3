/** Modules as syntax trees, and edits of their text. */

import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { type ESTree, parseSync } from "vite";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

export type Node = ESTree.Node;

export interface Source {
  /** From the repository's root. */
  readonly path: string;
  readonly text: string;
  readonly program: ESTree.Program;
  readonly nodes: readonly Node[];
}

/** Sources by their path. */
export type Sources = ReadonlyMap<string, Source>;

/** A node and all below it, parents first. */
export function nodesOf(root: Node, enters: (child: Node, parent: Node) => boolean = () => true): Node[] {
  const nodes: Node[] = [];
  const add = (value: unknown, parent: Node): void => {
    if (typeof value !== "object" || value === null) return;
    if (Array.isArray(value)) for (const item of value) add(item, parent);
    else if ("type" in value && enters(value as Node, parent)) {
      nodes.push(value as Node);
      for (const child of Object.values(value)) add(child, value as Node);
    }
  };
  add(root, root);
  return nodes;
}

export function parse(path: string, text: string): Source {
  const { program, errors } = parseSync(path, text);
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]!.message}`);
  return { path, text, program, nodes: nodesOf(program) };
}

export const nameOf = (node: Node | null): string => (node?.type === "Identifier" ? node.name : "");

function stringOf(node: Node | null): string | undefined {
  return node?.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}

/** What a node of this file imports or exports from: a path from the root, or a package. */
export function importOf(node: Node, path: string): string | undefined {
  const from = "source" in node ? stringOf(node.source) : undefined;
  return from?.startsWith(".") === true ? posix.join(posix.dirname(path), from) : from;
}

export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export const replacing = ({ start, end }: Node, text: string): Edit => ({ start, end, text });

/** An edit that lies within another one is dropped. */
export function edited(text: string, edits: readonly Edit[]): string {
  let [result, at] = ["", 0];
  for (const edit of edits.toSorted((a, b) => a.start - b.start || b.end - a.end)) {
    if (edit.start < at) continue;
    result += text.slice(at, edit.start) + edit.text;
    at = edit.end;
  }
  return result + text.slice(at);
}
