/**
 * Shortens the names of members that only the core knows, which no bundler may do. The core is pure, so its data
 * leaves it only by public types and through files outside. A name is shortened everywhere or nowhere.
 *
 * Limit: it reads syntax, so it misses keys that leave as `unknown`, or in a table that is filled elsewhere.
 * `tool/package/bundle-size.test.ts` compares what the built nodes show with what those of the source show.
 */

import { readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { isCore, publicNames } from "./public-names.ts";
import { type Edit, type Node, type Source, type Sources, nameOf, nodesOf, replacing } from "./syntax.ts";

/** The most frequent letters of minified code come first, because they compress best. */
const LETTERS = "etnriaoscludfpmhgvybxSCwTEDOkAjMNPFILRzBVHUWGKqJYXZQ".split("");

/** The short name for each long one. `typed` has the entries and all that they import, in TypeScript. */
export function shortNames(typed: Sources, entries: readonly string[]): Map<string, string> {
  const kept = new Set([...publicNames(typed, entries), ...keysOfTables(typed), ...namesOfLanguage()]);
  const declared = new Set<string>();
  const uses = new Map<string, number>();
  for (const { path, nodes } of typed.values())
    for (const node of nodes) {
      for (const name of spelledBy(node)) kept.add(name);
      const name = nameOf(memberOf(node));
      if (!isCore(path) || name.length <= 2 || mayBeJson(path, node)) kept.add(name);
      // The keys of a table without a type may be data.
      if ("key" in node && node.type !== "Property") declared.add(name);
      uses.set(name, (uses.get(name) ?? 0) + 1);
    }
  const free = ["", ...LETTERS].flatMap((last) => LETTERS.map((first) => first + last)).filter((it) => !kept.has(it));
  const long = [...declared].filter((name) => !kept.has(name)).sort((a, b) => uses.get(b)! - uses.get(a)!);
  return new Map(long.map((name, i) => [name, free[i] ?? name]));
}

/** A comment keeps the long name, for people who debug. */
export function shortened(names: ReadonlyMap<string, string>, { nodes }: Source): Edit[] {
  return nodes.flatMap((node) => {
    const member = memberOf(node);
    const long = nameOf(member);
    const short = names.get(long);
    if (member === null || short === undefined) return [];
    return replacing(member, "shorthand" in node && node.shorthand ? `${short}: ${long}` : `${short} /* ${long} */`);
  });
}

/** Tables send and store their objects as JSON, which other builds have to read. Classes are never part of it. */
function mayBeJson(path: string, { type }: Node): boolean {
  return path.startsWith("src/core/tables/") && (type === "TSPropertySignature" || type === "Property");
}

function memberOf(node: Node): Node | null {
  if ("computed" in node && node.computed) return null;
  return "key" in node ? node.key : "property" in node ? node.property : null;
}

/** Strings may be used as keys, and exports as members of their module. */
function spelledBy(node: Node): string[] {
  if (node.type === "Literal") return typeof node.value === "string" ? [node.value] : [];
  if (node.type === "TemplateElement") return [node.value.raw];
  if (node.type === "ExportSpecifier") return [nameOf(node.exported)];
  if (node.type !== "ExportNamedDeclaration" || node.declaration === null) return [];
  const all: Node[] = "declarations" in node.declaration ? node.declaration.declarations : [node.declaration];
  return all.map((each) => ("id" in each ? nameOf(each.id) : ""));
}

/** A member such as `sizes: Record<string, number>` shows keys that its type does not name. */
function keysOfTables(typed: Sources): string[] {
  const core = [...typed.values()].filter(({ path }) => isCore(path));
  const tables = new Set<string>();
  for (const { nodes, text } of core)
    for (const node of nodes)
      if (node.type === "TSPropertySignature" && /Record<string|: string\]/.test(text.slice(node.start, node.end)))
        tables.add(nameOf(node.key));
  return core
    .flatMap(({ nodes }) => nodes.filter((node) => node.type === "Property" && tables.has(nameOf(node.key))))
    .flatMap((table) => nodesOf(table).map((node) => ("key" in node ? nameOf(node.key) : "")));
}

/** Every word of TypeScript's declarations for ECMAScript, which is all that the core may use. */
function namesOfLanguage(): string[] {
  const folder = dirname(createRequire(import.meta.url).resolve("typescript"));
  const files = readdirSync(folder).filter((file) => file.startsWith("lib.es"));
  const text = files.map((file) => readFileSync(join(folder, file), "utf8")).join("");
  const words = text.replaceAll(/\/\*[^]*?\*\//g, "").match(/\w+/g);
  if (words === null) throw new Error(`${folder} has no lib.es*.d.ts, so no name can be shortened safely.`);
  return words;
}
