/** Reads what the entry points export, with the doc comments, and compiles the examples in them. */

import { fileURLToPath } from "node:url";
import ts from "typescript";
import { ENTRY_POINTS } from "../../package/entry-points.ts";

export const ROOT = fileURLToPath(new URL("../../..", import.meta.url)).replaceAll("\\", "/");

export interface Documented {
  readonly name: string;
  /** The declaration without its body. */
  readonly signature: string;
  readonly doc: string;
  readonly isCall: boolean;
  readonly members: readonly Documented[];
}

export interface Export extends Documented {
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

/** Both programs share the files that were parsed. */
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
      return { ...documented(declarations[0]!), entry, isDefault: symbol.name === "default" };
    }),
  );
}

function documented(node: ts.Declaration): Documented {
  const hasMembers = ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node);
  const { body, initializer } = node as { body?: ts.Node; initializer?: ts.Node };
  const end = hasMembers ? node.members.pos : ((body ?? initializer)?.pos ?? node.end);
  const signature = node
    .getSourceFile()
    .text.slice(node.getStart(), end)
    .replace(/\/\*[\s\S]*?\*\/|^(export |async |readonly |override )+|\s*[{=;]$/g, "")
    .replace(/\s+/g, " ")
    .replace(/\( /g, "(")
    .replace(/,? \)/g, ")");
  const doc = (ts.getJSDocCommentsAndTags(node).at(-1)?.getText() ?? "")
    .replace(/^\/\*\*|\*\/$/g, "")
    .replace(/^ *\* ?/gm, "")
    .replace(/\{@link\s+([^}]+)\}/g, "`$1`")
    .trim();
  return {
    name: ts.getNameOfDeclaration(node)?.getText() ?? "constructor",
    signature,
    doc,
    isCall: ts.isFunctionDeclaration(node) || ts.isMethodSignature(node) || ts.isMethodDeclaration(node),
    members: hasMembers ? [...node.members].map(documented).filter(({ name }) => !name.startsWith("#")) : [],
  };
}

/** The compiler's complaints about modules, given by name. */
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
