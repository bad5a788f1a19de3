/** Parses files with TypeScript. It is slow to load, so the checks that need no syntax tree do not import this file. */

import ts from "typescript";
import { scriptOf } from "./source-tree.ts";

export function parse(path: string, text: string): ts.SourceFile {
  return ts.createSourceFile(path, scriptOf(path, text), ts.ScriptTarget.ES2022, true, ts.ScriptKind.TS);
}

export function everyNode(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => everyNode(child, visit));
}
