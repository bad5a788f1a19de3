/** Finds the imports between the repository's files. */

import { posix } from "node:path";
import { type ESTree, Visitor, parseSync } from "vite";
import { scriptOf } from "./source-tree.ts";

interface Import {
  readonly to: string;
  readonly typeOnly: boolean;
}

/** Several rules look at the same files, and parsing takes most of their time. */
const cache = new Map<string, readonly Import[]>();

/**
 * Returns the files that a file imports, including re-exports, dynamic imports, `import()` types and worker scripts.
 * Imports of packages are omitted.
 */
export function importsOf(path: string, text: string): readonly Import[] {
  const id = `${path}\n${text}`;
  const imports = cache.get(id) ?? readImports(path, text);
  cache.set(id, imports);
  return imports;
}

/** Matches code that may have an import which Oxc's module record omits: `import(`, `export {}` or a relative URL. */
const NEEDS_SYNTAX_TREE = /\bimport\s*[(/]|\bexport\s*(type\s*)?\{\s*\}|\bURL\s*\(\s*(["'`]\.|\/)/;

/** Converting Oxc's syntax tree to JavaScript objects takes four times as long as parsing, so most files skip it. */
function readImports(path: string, text: string): readonly Import[] {
  const script = scriptOf(path, text);
  const parsed = parseSync(path, script, { lang: path.endsWith(".d.ts") ? "dts" : "ts", sourceType: "module" });
  if (parsed.errors.length > 0) throw new Error(`${path}: ${parsed.errors[0]!.message}`);
  const found: Import[] = [];
  const add = (specifier: string | undefined, typeOnly: boolean): void => {
    if (specifier?.startsWith(".") !== true) return;
    found.push({ to: posix.join(posix.dirname(path), specifier.replace(/\?.*$/, "")), typeOnly });
  };
  const allTypes = (names: readonly { readonly isType: boolean }[]): boolean =>
    names.length > 0 && names.every((name) => name.isType);
  const { staticImports, staticExports } = parsed.module;
  for (const { moduleRequest, entries } of staticImports) add(moduleRequest.value, allTypes(entries));
  // The record also lists an import here if the file exports one of its names in another statement.
  for (const { start, entries } of staticExports)
    if (!staticImports.some((each) => each.start === start)) add(entries[0]?.moduleRequest?.value, allTypes(entries));
  if (!NEEDS_SYNTAX_TREE.test(script)) return found;
  new Visitor({
    ImportExpression: ({ source }) => add(stringOf(source), false),
    TSImportType: ({ source }) => add(source.value, true),
    ExportNamedDeclaration({ source, specifiers, exportKind }) {
      if (specifiers.length === 0) add(source?.value, exportKind === "type");
    },
    NewExpression({ callee, arguments: [first] }) {
      const place = callee.type === "Identifier" && callee.name === "URL" ? stringOf(first) : undefined;
      // Count a URL only if it names a script, as for a worker. Other URLs name folders or data.
      if (/\.[jt]s(\?|$)/.test(place ?? "")) add(place, false);
    },
  }).visit(parsed.program);
  return found;
}

function stringOf(node: ESTree.Node | undefined): string | undefined {
  if (node?.type === "TemplateLiteral" && node.expressions.length === 0) return node.quasis[0]!.value.raw;
  return node?.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}
