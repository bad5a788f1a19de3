/** Reads the doc comments of everything that the entry points export, and type-checks example code. */

import { fileURLToPath } from "node:url";
import ts from "typescript";
import { ENTRY_POINTS } from "../../package/entry-points.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url)).replaceAll("\\", "/");

interface Documented {
  readonly name: string;
  readonly doc: string;
  readonly isCall: boolean;
  readonly members: readonly Documented[];
  /** Returns the strings of a type that is a union of strings, or that has such a `kind`. */
  readonly strings: () => string[];
}

interface Export extends Documented {
  readonly entry: string;
  readonly isDefault: boolean;
}

const OPTIONS: ts.CompilerOptions = {
  strict: true,
  noEmit: true,
  skipLibCheck: true,
  allowImportingTsExtensions: true,
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.Preserve,
  jsx: ts.JsxEmit.ReactJSX,
  types: ["node"],
  paths: Object.fromEntries(Object.entries(ENTRY_POINTS).map(([name, path]) => [name, [ROOT + path]])),
};

/** Parsed files, cached so that the entry points and the examples do not each parse the whole library. */
const sources = new Map<string, ts.SourceFile | undefined>();

function programOf(paths: readonly string[]): ts.Program {
  const host = ts.createCompilerHost(OPTIONS, true);
  return ts.createProgram(paths, OPTIONS, {
    ...host,
    getSourceFile(path, version) {
      if (!sources.has(path)) sources.set(path, host.getSourceFile(path, version));
      return sources.get(path);
    },
  });
}

export function readExports(): Export[] {
  const program = programOf(Object.values(ENTRY_POINTS).map((path) => ROOT + path));
  const checker = program.getTypeChecker();
  return Object.entries(ENTRY_POINTS).flatMap(([entry, path]) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(ROOT + path)!)!).map((symbol) => {
      const { declarations = [] } = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
      return { ...documented(declarations[0]!, checker), entry, isDefault: symbol.name === "default" };
    }),
  );
}

function stringsOf(node: ts.Declaration, checker: ts.TypeChecker): string[] {
  const type = checker.getTypeAtLocation(node);
  const kind = type.isUnion() ? undefined : type.getProperty("kind");
  const union = kind === undefined ? type : checker.getTypeOfSymbol(kind);
  return union.isUnion() ? union.types.flatMap((each) => (each.isStringLiteral() ? [each.value] : [])) : [];
}

function documented(node: ts.Declaration, checker: ts.TypeChecker): Documented {
  const members = ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) ? [...node.members] : [];
  const comment = ts.getJSDocCommentsAndTags(node).at(-1)?.getText() ?? "";
  return {
    name: ts.getNameOfDeclaration(node)?.getText() ?? "constructor",
    doc: comment.replace(/^\/\*\*|\*\/$|^ *\*(?!\/) ?/gm, "").trim(),
    isCall: ts.isFunctionDeclaration(node) || ts.isMethodSignature(node) || ts.isMethodDeclaration(node),
    members: members.map((member) => documented(member, checker)).filter(({ name }) => !name.startsWith("#")),
    strings: () => stringsOf(node, checker),
  };
}

/** Type-checks modules, given as source text by name, and returns the error messages. */
export function compile(modules: ReadonlyMap<string, string>): string[] {
  const pathOf = (name: string): string => `${ROOT}${name.replaceAll("/", "-")}.tsx`;
  for (const [name, code] of modules)
    sources.set(pathOf(name), ts.createSourceFile(pathOf(name), code, ts.ScriptTarget.ESNext, true));
  const program = programOf([...modules.keys()].map(pathOf));
  return [...modules.keys()].flatMap((name) => {
    const source = sources.get(pathOf(name));
    return [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)].map(
      ({ messageText }) => `${name}: ${ts.flattenDiagnosticMessageText(messageText, " ")}`,
    );
  });
}
