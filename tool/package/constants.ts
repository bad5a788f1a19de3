/** Writes numbers in place of the constants that name them. Bundlers keep most such names, at five bytes each. */

import { type Edit, type Node, type Source, type Sources, importOf, nameOf, nodesOf, replacing } from "./syntax.ts";

const CONSTANT = /^[A-Z][A-Z\d_]+$/;

export function inlinedConstants(modules: Sources, module: Source): Edit[] {
  const isUse = (child: Node, parent: Node): boolean =>
    !child.type.endsWith("Specifier") &&
    !(parent.type === "VariableDeclarator" && child === parent.id) &&
    !("key" in parent && child === parent.key) &&
    !("property" in parent && child === parent.property);
  const declared = module.nodes.flatMap((node) => {
    if (node.type === "ImportSpecifier") return node.local.name;
    return node.type === "VariableDeclarator"
      ? nameOf(node.id)
      : "shorthand" in node && node.shorthand
        ? nameOf(node.value)
        : [];
  });
  const mayBeShadowed = (name: string): boolean => declared.indexOf(name) !== declared.lastIndexOf(name);
  return nodesOf(module.program, isUse).flatMap((node) => {
    const number = node.type === "Identifier" ? numberOf(modules, module, node) : undefined;
    return number === undefined || mayBeShadowed(nameOf(node))
      ? []
      : [replacing(node, `/* ${nameOf(node)} */ (${number})`)];
  });
}

/** The expression without names, if it is made of numbers alone. */
function numberOf(modules: Sources, module: Source, node: Node | null): string | undefined {
  if (node?.type === "Literal") return typeof node.value === "number" ? `${node.value}` : undefined;
  if (node?.type !== "BinaryExpression") return numberNamed(modules, module, nameOf(node));
  const [left, right] = [node.left, node.right].map((side) => numberOf(modules, module, side));
  return left && right && `(${left} ${node.operator} ${right})`;
}

function numberNamed(modules: Sources, module: Source | undefined, name: string): string | undefined {
  if (module === undefined || !CONSTANT.test(name)) return undefined;
  for (const statement of module.program.body) {
    for (const each of statement.type === "ImportDeclaration" ? statement.specifiers : [])
      if (each.local.name === name && "imported" in each)
        return numberNamed(modules, modules.get(importOf(statement, module.path)!), nameOf(each.imported));
    const declaration = "declaration" in statement ? statement.declaration : statement;
    if (declaration?.type !== "VariableDeclaration" || declaration.kind !== "const") continue;
    for (const { id, init } of declaration.declarations)
      if (nameOf(id) === name) return numberOf(modules, module, init);
  }
  return undefined;
}
