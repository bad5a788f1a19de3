/**
 * Finds the features that built scripts use and MDN's compatibility data lists: regular expression syntax, globals,
 * static members and method calls. Bundlers leave all of these unchanged, regardless of their target.
 *
 * Built code has no types, so a method call is reported only if the method is too new on every interface that has one
 * of that name, and the scripts do not define the name themselves. Instance properties and options are not checked.
 */

import type { Identifier } from "@mdn/browser-compat-data";
import { type Node, type Source, nameOf, nodesOf } from "../package/syntax.ts";
import { compatData, lackingIn } from "./minimum-versions.ts";

/** A feature's display name and its entry in MDN's data. */
export type Use = readonly [name: string, feature: Identifier | undefined];

/** Follows `path` through MDN's data. Inherited keys are ignored, because scripts use names such as `constructor`. */
export function entry(parent: object | undefined, ...path: string[]): Identifier | undefined {
  let found = parent;
  for (const name of path) found = found && Object.hasOwn(found, name) ? (found as Identifier)[name] : undefined;
  return found as Identifier | undefined;
}

/** Takes all scripts of a program, and returns a function that lists the features used by any one of them. */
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

/** The names of instance members that are not supported by all minimum browsers on any interface. */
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

/** A script that checks `typeof a.name` or `"name" in window` is assumed to have a fallback for that member. */
function testedMember(node: Node): string {
  if (node.type === "BinaryExpression" && node.operator === "in" && nameOf(node.right) === "window")
    return textOf(node.left);
  if (node.type !== "UnaryExpression" || node.operator !== "typeof") return "";
  const member = node.argument.type === "ChainExpression" ? node.argument.expression : node.argument;
  return member.type === "MemberExpression" ? nameOf(member.property) : "";
}

/** A name is treated as a global unless the script declares it, or tests for it with `typeof`. */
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

/** Before Safari 16, a field initializer with parentheses can fail to resolve variables of the enclosing scope. */
const SAFE_FIELDS = { __compat: { support: { safari: { version_added: "16" } } } } as Identifier;

function hasParentheses(value: Node): boolean {
  const outsideFunctions = nodesOf(value, (node) => !node.type.includes("Function"));
  return outsideFunctions.some((node) => node.type === "ParenthesizedExpression");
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
  // Bundlers rewrite a regex literal that is too new as a `RegExp` call, which then throws at run time.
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
  // An optional call is safe where the function is missing.
  if (node.type !== "NewExpression" && (node.type !== "CallExpression" || node.optional)) return [];
  const { callee } = node;
  if (callee.type !== "MemberExpression" || callee.computed) return global(nameOf(callee));
  const name = nameOf(callee.property);
  return [[`.${name}()`, isIterator(callee.object) ? entry(builtins, "Iterator", name) : methods.get(name)]];
}

/** Iterator helpers such as `map` are recent, but share their names with much older array methods. */
function isIterator(node: Node): boolean {
  if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return false;
  const name = nameOf(node.callee.property);
  return name === "matchAll" || (node.arguments.length === 0 && ["keys", "values", "entries"].includes(name));
}
