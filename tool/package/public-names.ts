/** Finds the names of all members that a program can reach by the package's types. In doubt a name counts. */

import { type Node, type Source, type Sources, importOf, nameOf, nodesOf } from "./syntax.ts";

/** Stands for all exports of a file. */
const ALL = "*";

export const isCore = (path: string): boolean => path.startsWith("src/core/");

/** `typed` has the entries and all that they import, in TypeScript. */
export function publicNames(typed: Sources, entries: readonly string[]): Set<string> {
  const names = new Set<string>();
  const reached = new Set(entries.map((path) => `${path} ${ALL}`));
  for (const each of reached) {
    const [path, name] = each.split(" ") as [string, string];
    const source = typed.get(path);
    if (source === undefined) continue;
    for (const origin of originsOf(source, name)) reached.add(origin);
    // Programs make no objects of the core, so they see none of the parts that its constructors take.
    const enters = (child: Node, parent: Node): boolean =>
      !(isCore(path) && "kind" in child && child.kind === "constructor") && decidesType(child, parent);
    for (const node of declarationsOf(source, name).flatMap((declaration) => nodesOf(declaration, enters)))
      if ("key" in node) names.add(nameOf(node.key));
      else if (node.type === "Identifier") reached.add(`${path} ${node.name}`);
      else if (node.type === "PrivateIdentifier") reached.add(`${path} #${node.name}`);
      else if ("source" in node) reached.add(`${importOf(node, path)} ${ALL}`);
  }
  return names;
}

const privateNameOf = (node: Node): string | undefined =>
  "key" in node && node.key.type === "PrivateIdentifier" ? `#${node.key.name}` : undefined;

/** Code counts only where a type is inferred from it. */
function decidesType(child: Node, parent: Node): boolean {
  if (parent.type === "ClassBody") return privateNameOf(child) === undefined;
  if ("key" in parent && child === parent.key) return false;
  if (parent.type === "PropertyDefinition" && child === parent.value) return !parent.typeAnnotation;
  if (parent.type === "VariableDeclarator" && child === parent.init) return !parent.id.typeAnnotation;
  if (!("params" in parent && "body" in parent) || child !== parent.body) return true;
  const returns = (node: Node): boolean => node.type === "ReturnStatement";
  return !parent.returnType && (child.type !== "BlockStatement" || nodesOf(child).some(returns));
}

function declarationsOf({ program, nodes }: Source, name: string): Node[] {
  if (name.startsWith("#")) return nodes.filter((node) => privateNameOf(node) === name);
  return program.body.flatMap((statement) => {
    const inner = ("declaration" in statement && statement.declaration) || statement;
    const all: Node[] = inner.type === "VariableDeclaration" ? inner.declarations : [inner];
    return all.filter((node) => (name === ALL ? inner !== statement : "id" in node && nameOf(node.id) === name));
  });
}

/** The paths and names to which a file's imports and exports of this name lead. */
function originsOf({ program, path }: Source, name: string): string[] {
  return program.body.flatMap((statement) => {
    const from = importOf(statement, path) ?? path;
    if (statement.type === "ExportAllDeclaration") return `${from} ${statement.exported === null ? name : ALL}`;
    return ("specifiers" in statement ? statement.specifiers : []).flatMap((each) => {
      if ("exported" in each) return [ALL, nameOf(each.exported)].includes(name) ? `${from} ${nameOf(each.local)}` : [];
      return each.local.name === name ? `${from} ${"imported" in each ? nameOf(each.imported) : ALL}` : [];
    });
  });
}
