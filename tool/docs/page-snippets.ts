/**
 * Extracts the code blocks of README.md and docs/*.md, so that tests can run them.
 *
 * `pageSnippets` is a Vite plugin that serves each TypeScript or JavaScript block as a module, with `tabring` resolved
 * to this repository. A block can use what earlier blocks on the same page declare, as a reader would expect. Its
 * module is named after the page and the line, so that stack traces point to the block.
 *
 * Names are matched by spelling, without scope analysis. A block can read an earlier block's variables but cannot
 * assign to them.
 */

import { readFileSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import ts from "typescript";
import type { Plugin } from "vite";
import { ENTRY_POINTS, NODE_ENTRY_POINTS } from "../package/entry-points.ts";

export interface CodeBlock {
  /** The path from the repository root. */
  readonly page: string;
  /** The number of the first line of code, starting at 1. */
  readonly line: number;
  readonly language: string;
  readonly code: string;
}

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const LIST = "virtual:page-snippets";
const BLOCK = "virtual:page-snippet/";
/** The languages of the blocks that are run, grouped by where they run. */
export const RUN = { browser: ["ts", "js"], node: ["ts node"] };

/** Returns the paths of README.md and of the pages under docs/. */
export function pages(): readonly string[] {
  const docs = readdirSync(`${ROOT}docs`).filter((name) => name.endsWith(".md"));
  return ["README.md", ...docs.sort().map((name) => `docs/${name}`)];
}

export function textOf(page: string): string {
  return readFileSync(ROOT + page, "utf8");
}

/** Throws if a block has no closing fence. */
export function codeBlocks(page: string, text: string): CodeBlock[] {
  const blocks: CodeBlock[] = [];
  const lines = text.split("\n");
  for (let at = 0; at < lines.length; at++) {
    const [, indent, fence, language] = /^( *)(`{3,}|~{3,})(.*)$/.exec(lines[at]!) ?? [];
    if (indent === undefined || fence === undefined || language === undefined) continue;
    const end = lines.findIndex((line, i) => i > at && line.trim() === fence);
    if (end < 0) throw new Error(`${page}:${at + 1}: this code block has no closing fence`);
    const code = lines.slice(at + 1, end).map((line) => line.slice(indent.length));
    blocks.push({ page, line: at + 2, language: language.trim(), code: code.join("\n") });
    at = end;
  }
  return blocks;
}

function scripts(place: keyof typeof RUN): CodeBlock[] {
  return pages().flatMap((page) =>
    codeBlocks(page, textOf(page)).filter(({ language }) => RUN[place].includes(language)),
  );
}

interface Names {
  readonly values: readonly string[];
  readonly types: readonly string[];
  /** Every identifier that occurs in the block. */
  readonly used: ReadonlySet<string>;
}

function namesIn(code: string): Names {
  const source = ts.createSourceFile("block.ts", code, ts.ScriptTarget.ES2022, true);
  const values: string[] = [];
  const types: string[] = [];
  const used = new Set<string>();
  const bind = (name: ts.BindingName): void => {
    if (ts.isIdentifier(name)) values.push(name.text);
    else for (const element of name.elements) if (ts.isBindingElement(element)) bind(element.name);
  };
  for (const statement of source.statements) {
    if (ts.isVariableStatement(statement)) for (const { name } of statement.declarationList.declarations) bind(name);
    else if (ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement))
      values.push(statement.name?.text ?? "");
    else if (ts.isInterfaceDeclaration(statement) || ts.isTypeAliasDeclaration(statement))
      types.push(statement.name.text);
    else if (ts.isImportDeclaration(statement) && statement.importClause?.namedBindings !== undefined) {
      const bindings = statement.importClause.namedBindings;
      if (ts.isNamedImports(bindings))
        for (const { name, isTypeOnly } of bindings.elements) (isTypeOnly ? types : values).push(name.text);
    }
  }
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node)) used.add(node.text);
    ts.forEachChild(node, visit);
  };
  visit(source);
  return { values, types, used };
}

/** Returns a block's code with imports and exports added. `earlier` holds the preceding blocks of the same page. */
export function moduleOf(
  block: CodeBlock,
  earlier: readonly CodeBlock[],
  nameOf: (block: CodeBlock) => string,
): string {
  const { values, types, used } = namesIn(block.code);
  const wanted = new Map<string, string>();
  for (const other of earlier) {
    const names = namesIn(other.code);
    for (const name of names.values) wanted.set(name, `import { ${name} } from ${JSON.stringify(nameOf(other))};`);
    for (const name of names.types) wanted.set(name, `import type { ${name} } from ${JSON.stringify(nameOf(other))};`);
  }
  const imports = [...wanted].flatMap(([name, line]) =>
    used.has(name) && !values.includes(name) && !types.includes(name) ? [line] : [],
  );
  const exports = [`export { ${values.join(", ")} };`, `export type { ${types.join(", ")} };`];
  return [...imports, block.code, ...exports].join("\n");
}

const idOf = ({ page, line }: Pick<CodeBlock, "page" | "line">): string => `${BLOCK}${page}:${line}`;

/** Serves each block as a module, and the array of all blocks as `virtual:page-snippets`. */
export function pageSnippets(place: keyof typeof RUN): Plugin {
  const resolved = (id: string): string => `\0${id}`;
  return {
    name: "tabring:page-snippets",
    enforce: "pre",
    resolveId(id) {
      if (Object.hasOwn(ENTRY_POINTS, id)) return ROOT + (place === "node" ? NODE_ENTRY_POINTS : ENTRY_POINTS)[id];
      return id === LIST || id.startsWith(BLOCK) ? resolved(id) : undefined;
    },
    load(id) {
      if (id === resolved(LIST)) {
        const entries = scripts(place).map((block) => {
          const { page, line } = block;
          return `{ page: ${JSON.stringify(page)}, line: ${line}, run: () => import(${JSON.stringify(idOf(block))}) }`;
        });
        return `export const snippets = [${entries.join(",\n")}];`;
      }
      if (!id.startsWith(resolved(BLOCK))) return undefined;
      const all = scripts(place);
      const block = all.find((each) => resolved(idOf(each)) === id);
      if (block === undefined) throw new Error(`${id.slice(1)} is no longer a code block`);
      const earlier = all.filter(({ page, line }) => page === block.page && line < block.line);
      // The repository's own `.tabring` is that of `npm start`, so the blocks get folders in the tests' data home.
      const folder = JSON.stringify(`${process.env["XDG_DATA_HOME"]}/`).slice(0, -1);
      const { outputText } = ts.transpileModule(moduleOf(block, earlier, idOf).replaceAll('".tabring/', folder), {
        compilerOptions: { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext },
      });
      return outputText;
    },
  };
}
