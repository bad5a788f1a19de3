/**
 * Extracts the titles of a file's tests, and the `// Paper:` comments above them, without running the file. The test
 * runners can list titles too, but they must load every test file to do so, and they do not see comments.
 *
 * Titles are joined as `describe > describe > title`. The parser understands `test`, `it`, `describe`, `test.describe`,
 * their `.each` forms, local functions that pass a title to one of these, and suites that another file exports as
 * functions. A part of a title that is known only at run time becomes HOLE. The placeholders of `.each` are kept.
 *
 * Tests that are declared in any other way are not found. Skipped tests are found like any other.
 */

import ts from "typescript";

/**
 * A test, and the rows of `mechanisms.ts` that it proves. The rows come from a comment such as `// Paper: D3, E9.`
 * above the test or above an enclosing block.
 */
export interface TaggedTest {
  readonly title: string;
  readonly rows: readonly string[];
}

/** Reads a file by its path from the repository root. Returns undefined if the file does not exist. */
export type ReadText = (path: string) => string | undefined;

export const HOLE = "*";
const SEPARATOR = " > ";
/** Limits the recursion when suites import each other. */
const DEPTH_MAX = 4;

type Callable = ts.ArrowFunction | ts.FunctionExpression | ts.FunctionDeclaration;
/** What is known at a point in a file: enclosing titles, string parameters, and the functions that declare tests. */
interface Scope {
  readonly path: string;
  readonly trail: readonly string[];
  readonly depth: number;
  readonly texts: ReadonlyMap<string, string>;
  readonly functions: ReadonlyMap<string, { readonly declaration: Callable; readonly path: string }>;
  readonly rows: readonly string[];
}
type Maker = "test" | "describe" | undefined;

export function testsIn(path: string, read: ReadText): TaggedTest[] {
  const source = read(path);
  if (source === undefined) return [];
  const file = parse(path, source);
  const scope = { path, trail: [], depth: 0, texts: new Map(), functions: functionsOf(file, path, read), rows: [] };
  return collect(file, scope, read);
}

/** Converts a title from the source to a pattern for run-time titles. Placeholders and holes match anything. */
export function titlePattern(title: string): RegExp {
  const parts = title.split(/(%[a-z#$]|\$[a-zA-Z_][\w.]*|\*)/);
  return new RegExp(`^${parts.map((part, i) => (i % 2 === 0 ? escape(part) : ".*")).join("")}$`, "s");
}

function escape(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
}

function parse(path: string, text: string): ts.SourceFile {
  return ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
}

function collect(node: ts.Node, outer: Scope, read: ReadText): TaggedTest[] {
  const { path, trail, depth } = outer;
  let scope = outer;
  if (ts.isCallExpression(node)) {
    scope = { ...outer, rows: [...new Set([...outer.rows, ...rowsAbove(node)])] };
    const maker = makerOf(node.expression);
    const [first] = node.arguments;
    if (maker !== undefined && first !== undefined && node.arguments.length > 1) {
      const title = [...trail, textOf(first, scope.texts)];
      if (maker === "test") return [{ title: title.join(SEPARATOR), rows: scope.rows }];
      return node.arguments.flatMap((argument) => collect(argument, { ...scope, trail: title }, read));
    }
    const called = ts.isIdentifier(node.expression) ? scope.functions.get(node.expression.text) : undefined;
    if (called !== undefined && depth < DEPTH_MAX) {
      const texts = new Map(called.path === path ? scope.texts : []);
      called.declaration.parameters.forEach(({ name }, i) => {
        const argument = node.arguments[i];
        if (ts.isIdentifier(name) && argument !== undefined) texts.set(name.text, textOf(argument, scope.texts));
      });
      const functions =
        called.path === path
          ? scope.functions
          : functionsOf(called.declaration.getSourceFile(), called.path, read, depth);
      const inner = { ...scope, path: called.path, depth: depth + 1, texts, functions };
      return collect(called.declaration.body!, inner, read);
    }
  }
  // The tests in a helper function belong to the place where it is called, not to the place where it is defined.
  if (shorthandOf(node) !== undefined) return [];
  const tests: TaggedTest[] = [];
  ts.forEachChild(node, (child) => void tests.push(...collect(child, scope, read)));
  return tests;
}

/** Returns the row ids in the `// Paper:` comment above this call. */
function rowsAbove(call: ts.CallExpression): readonly string[] {
  if (!ts.isExpressionStatement(call.parent)) return [];
  const { text } = call.getSourceFile();
  const comments = ts.getLeadingCommentRanges(text, call.parent.getFullStart()) ?? [];
  return comments.flatMap(({ pos, end }) => {
    const rows = /^\/\/ Paper: (.+)\.$/.exec(text.slice(pos, end))?.[1];
    return rows === undefined ? [] : rows.split(", ");
  });
}

/** Returns the function that this node declares, if that function declares tests. */
function shorthandOf(node: ts.Node): { name: string; declaration: Callable } | undefined {
  if (!ts.isFunctionDeclaration(node) && !ts.isVariableDeclaration(node)) return undefined;
  const value = ts.isFunctionDeclaration(node) ? node : node.initializer;
  if (value === undefined || !ts.isFunctionLike(value) || !makesTests(value)) return undefined;
  return { name: node.name?.getText() ?? "", declaration: value };
}

function makesTests(node: ts.Node): boolean {
  if (ts.isCallExpression(node) && makerOf(node.expression) !== undefined && node.arguments.length > 1) return true;
  return ts.forEachChild(node, makesTests) === true;
}

/** Finds all functions that declare tests, in this file and among its imports. */
function functionsOf(file: ts.SourceFile, path: string, read: ReadText, depth = 0): Scope["functions"] {
  const functions = new Map<string, { declaration: Callable; path: string }>();
  const visit = (node: ts.Node): void => {
    const shorthand = shorthandOf(node);
    if (shorthand !== undefined) functions.set(shorthand.name, { declaration: shorthand.declaration, path });
    ts.forEachChild(node, visit);
  };
  visit(file);
  if (depth >= DEPTH_MAX) return functions;
  for (const statement of file.statements) {
    if (!ts.isImportDeclaration(statement) || !ts.isStringLiteral(statement.moduleSpecifier)) continue;
    const from = resolve(path, statement.moduleSpecifier.text);
    const bindings = statement.importClause?.namedBindings;
    if (from === undefined || bindings === undefined || !ts.isNamedImports(bindings)) continue;
    const names = bindings.elements.filter(({ name }) => /^(describe|test)[A-Z]/.test(name.text));
    const text = names.length === 0 ? undefined : read(from);
    if (text === undefined) continue;
    const exported = functionsOf(parse(from, text), from, read, DEPTH_MAX);
    for (const { name, propertyName } of names) {
      const found = exported.get((propertyName ?? name).text);
      if (found !== undefined) functions.set(name.text, found);
    }
  }
  return functions;
}

/** Resolves an import: `./b.ts` in `src/a.ts` is `src/b.ts`. */
function resolve(path: string, specifier: string): string | undefined {
  if (!specifier.startsWith(".")) return undefined;
  const parts = path.split("/").slice(0, -1);
  for (const part of specifier.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== ".") parts.push(part);
  }
  return parts.join("/");
}

/**
 * Recognizes `test`, `test.each(…)`, `test.describe` and `describe.each(…)`, but not `test.use` or `expect`.
 */
function makerOf(callee: ts.Expression): Maker {
  if (ts.isIdentifier(callee))
    return callee.text === "describe" ? "describe" : ["test", "it"].includes(callee.text) ? "test" : undefined;
  if (ts.isCallExpression(callee) || ts.isTaggedTemplateExpression(callee)) {
    const each = ts.isCallExpression(callee) ? callee.expression : callee.tag;
    return ts.isPropertyAccessExpression(each) && each.name.text === "each" ? makerOf(each.expression) : undefined;
  }
  if (!ts.isPropertyAccessExpression(callee)) return undefined;
  const own = makerOf(callee.expression);
  if (own === undefined) return undefined;
  if (callee.name.text === "describe") return "describe";
  return ["skip", "only", "concurrent", "sequential", "fails", "todo"].includes(callee.name.text) ? own : undefined;
}

function textOf(node: ts.Expression, texts: ReadonlyMap<string, string>): string {
  if (ts.isStringLiteralLike(node)) return node.text;
  if (ts.isIdentifier(node)) return texts.get(node.text) ?? HOLE;
  if (!ts.isTemplateExpression(node)) return HOLE;
  return node.head.text + node.templateSpans.map((span) => textOf(span.expression, texts) + span.literal.text).join("");
}
