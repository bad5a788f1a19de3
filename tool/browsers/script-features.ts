/**
 * Finds the features in built scripts that MDN's data lists: regular expression syntax, globals, static members and
 * method calls. Bundlers pass all of these through, whatever their target is.
 *
 * Limits: built code has no types. So a method counts only if every interface with a method of that name is too new
 * and the scripts define no such name themselves. Properties of instances and option names are not checked.
 */

import type { Identifier } from "@mdn/browser-compat-data";
import { type Node, type Source, nameOf, nodesOf } from "../package/syntax.ts";
import { compatData, lackingIn } from "./minimum-versions.ts";

/** A feature's name for people, and its entry in MDN's data. */
export type Use = readonly [name: string, feature: Identifier | undefined];

/** Looks only at own keys, because scripts also use names such as `constructor`. */
export function entry(parent: object | undefined, ...path: string[]): Identifier | undefined {
  let found = parent;
  for (const name of path) found = found && Object.hasOwn(found, name) ? (found as Identifier)[name] : undefined;
  return found as Identifier | undefined;
}

/** Returns the function that lists the uses in one of these scripts, which together form a program. */
export function scriptFeatures(scripts: readonly Source[]): (script: Source) => Use[] {
  const methods = newMethods();
  for (const { nodes } of scripts) for (const node of nodes) methods.delete(definedName(node));
  return (script) => {
    const isGlobal = globalsOf(script);
    const tested = new Set(script.nodes.map(testedMember));
    const isTested = (name: string): boolean => tested.has(/\.(\w+)/.exec(name)?.[1] ?? name);
    const apis = script.nodes.flatMap((node) => apiAt(node, isGlobal, methods)).filter(([name]) => !isTested(name));
    return [...script.nodes.flatMap(syntaxAt), ...apis];
  };
}

/** The names of instance members that some minimum browser has on no interface at all. */
function newMethods(): Map<string, Identifier> {
  const { api, javascript } = compatData();
  const builtins = entry(javascript, "builtins") ?? {};
  const members = [api, builtins]
    .flatMap((group) => Object.values<Identifier>(group))
    .flatMap((owner) => Object.entries<Identifier>(owner));
  const old = new Set(
    members.filter(([, feature]) => lackingIn(feature) === undefined).map(([name]) => name.replace(/_static$/, "")),
  );
  const inLanguage = new Set(Object.values<Identifier>(builtins).flatMap((owner) => Object.keys(owner)));
  // Web APIs also have names such as `subscribe` or `added`, which libraries and callers use for their own purposes.
  return new Map(members.filter(([name]) => !old.has(name) && (inLanguage.has(name) || /[A-Z]/.test(name))));
}

function definedName(node: Node): string {
  if (node.type === "AssignmentExpression" && node.left.type === "MemberExpression") return nameOf(node.left.property);
  return "key" in node ? nameOf(node.key) : "";
}

/** A script that has `typeof a.name` is trusted to work without that member. */
function testedMember(node: Node): string {
  if (node.type !== "UnaryExpression" || node.operator !== "typeof") return "";
  const member = node.argument.type === "ChainExpression" ? node.argument.expression : node.argument;
  return member.type === "MemberExpression" ? nameOf(member.property) : "";
}

/** A name is taken for a global unless the script declares it, or tests for it with `typeof`. */
function globalsOf({ nodes }: Source): (name: string) => boolean {
  const others = new Set<string>();
  for (const node of nodes) {
    if ("id" in node) others.add(nameOf(node.id ?? null));
    if ("local" in node) others.add(nameOf(node.local));
    if ("params" in node) for (const parameter of node.params) others.add(nameOf(parameter));
    if (node.type === "AssignmentPattern") others.add(nameOf(node.left));
    if (node.type === "ObjectPattern")
      for (const each of node.properties) others.add(nameOf(each.type === "Property" ? each.value : each.argument));
    if (node.type === "ArrayPattern") for (const each of node.elements) others.add(nameOf(each));
    if (node.type === "UnaryExpression" && node.operator === "typeof") others.add(nameOf(node.argument));
  }
  return (name) => name !== "" && !others.has(name);
}

/** Before Safari 16, such an initializer can fail to find variables of the enclosing scope. */
const SAFE_FIELDS = { __compat: { support: { safari: { version_added: "16" } } } } as Identifier;

function hasParentheses(value: Node): boolean {
  const outsideFunctions = nodesOf(value, (child) => !child.type.includes("Function"));
  // The package's compiler puts inlined constants in parentheses, and bundlers fold those.
  return outsideFunctions.some(
    (node) => node.type === "ParenthesizedExpression" && nodesOf(node).some((each) => each.type === "Identifier"),
  );
}

function syntaxAt(node: Node): Use[] {
  const { javascript } = compatData();
  if (node.type === "StaticBlock")
    return [["a static block", entry(javascript, "classes", "static", "initialization_blocks")]];
  if (node.type === "PropertyDefinition" && node.value !== null && hasParentheses(node.value)) {
    const name = "name" in node.key && typeof node.key.name === "string" ? node.key.name : "";
    return [[`parentheses in the initializer of the field ${name} (WebKit bug 236843)`, SAFE_FIELDS]];
  }
  if (node.type === "Literal" && "regex" in node) return regexFeatures(node.regex.pattern, node.regex.flags);
  // Bundlers turn a literal that is too new into such a call, which then throws when it runs.
  if ((node.type === "NewExpression" || node.type === "CallExpression") && nameOf(node.callee) === "RegExp")
    return regexFeatures(textOf(node.arguments[0]), textOf(node.arguments[1]));
  return [];
}

function textOf(node: Node | undefined): string {
  if (node?.type === "TemplateLiteral") return node.quasis.map(({ value }) => value.cooked).join("");
  return node?.type === "Literal" ? String(node.value) : "";
}

function regexFeatures(pattern: string, flags: string): Use[] {
  const { javascript } = compatData();
  const groups = pattern.replace(/\\.|\[(\\.|[^\]\\])*\]/gs, "x");
  const uses: Use[] = [];
  if (/\(\?<[=!]/.test(groups))
    uses.push(["a regex lookbehind", entry(javascript, "regular_expressions", "lookbehind_assertion")]);
  if (/\(\?[ims-]+:/.test(groups))
    uses.push(["a regex modifier", entry(javascript, "regular_expressions", "modifier")]);
  if (flags.includes("v")) uses.push(["the regex flag v", entry(javascript, "builtins", "RegExp", "unicodeSets")]);
  return uses;
}

function apiAt(node: Node, isGlobal: (name: string) => boolean, methods: ReadonlyMap<string, Identifier>): Use[] {
  const { api, javascript } = compatData();
  const builtins = entry(javascript, "builtins");
  const global = (name: string): Use[] =>
    isGlobal(name) ? [[name, entry(builtins, name) ?? entry(api, name) ?? entry(api, "Window", name)]] : [];
  if (node.type === "MemberExpression" && !node.computed) {
    const [owner, member] = [nameOf(node.object), nameOf(node.property)];
    if (!isGlobal(owner)) return [];
    const feature = entry(builtins, owner, member) ?? entry(api, owner, `${member}_static`);
    return [...global(owner), [`${owner}.${member}`, feature]];
  }
  // An optional call tests for the function.
  if (node.type !== "NewExpression" && (node.type !== "CallExpression" || node.optional)) return [];
  const { callee } = node;
  if (callee.type !== "MemberExpression" || callee.computed) return global(nameOf(callee));
  const name = nameOf(callee.property);
  return [[`.${name}()`, isIterator(callee.object) ? entry(builtins, "Iterator", name) : methods.get(name)]];
}

/** Iterators have only lately got methods such as `map`, whose names arrays have always had. */
function isIterator(node: Node): boolean {
  if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return false;
  const name = nameOf(node.callee.property);
  return name === "matchAll" || (node.arguments.length === 0 && ["keys", "values", "entries"].includes(name));
}
