/** Finds the imports between the repository's files. */

import { posix } from "node:path";
import ts from "typescript";
import { everyNode, parse } from "./source-tree.ts";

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

function readImports(path: string, text: string): readonly Import[] {
  const found: Import[] = [];
  const add = (specifier: ts.Node | undefined, typeOnly: boolean): void => {
    if (specifier === undefined || !ts.isStringLiteralLike(specifier) || !specifier.text.startsWith(".")) return;
    found.push({ to: posix.join(posix.dirname(path), specifier.text.replace(/\?.*$/, "")), typeOnly });
  };
  const allTypes = (names: readonly { readonly isTypeOnly: boolean }[]): boolean =>
    names.length > 0 && names.every((name) => name.isTypeOnly);
  everyNode(parse(path, text), (node) => {
    if (ts.isImportDeclaration(node)) {
      const clause = node.importClause;
      const bindings = clause?.namedBindings;
      const named = bindings !== undefined && ts.isNamedImports(bindings) && clause?.name === undefined;
      add(
        node.moduleSpecifier,
        clause?.phaseModifier === ts.SyntaxKind.TypeKeyword || (named && allTypes(bindings.elements)),
      );
    } else if (ts.isExportDeclaration(node)) {
      const clause = node.exportClause;
      const named = clause !== undefined && ts.isNamedExports(clause);
      add(node.moduleSpecifier, node.isTypeOnly || (named && allTypes(clause.elements)));
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      add(node.arguments[0], false);
    } else if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
      add(node.argument.literal, true);
    } else if (ts.isNewExpression(node) && node.expression.getText() === "URL") {
      const place = node.arguments?.[0];
      // Count a URL only if it names a script, as for a worker. Other URLs name folders or data.
      if (place !== undefined && ts.isStringLiteralLike(place) && /\.[jt]s(\?|$)/.test(place.text)) add(place, false);
    }
  });
  return found;
}
