/** Generates wrong solutions from a right one, each by one small change to its syntax tree. */

import { type AnyNode, type Node, parse } from "acorn";

export interface Mutant {
  /**
   * The top-level function, and the change within its line: `merge: if (x [> → >=] y)`. It has no line number, so that
   * edits elsewhere leave it unchanged.
   */
  readonly name: string;
  readonly source: string;
}

type Edit = readonly [where: Pick<Node, "start" | "end">, replacement: string];

const CONTEXT_LENGTH = 16;
const PIECE_LENGTH_MAX = 24;

/** Each entry lists a name or an operator, and then its replacements. */
const replacements = (entries: string): Map<string, string[]> =>
  new Map(entries.split(", ").map((entry) => [entry.split(" ")[0]!, entry.split(" ").slice(1)]));
const OPERATORS = replacements(
  "< <= >, <= < >, > >= <, >= > <, === !==, !== ===, == !=, != ==, + -, - +, * +, / *, % *, && ||, || &&, " +
    "+= -= =, -= += =, ??= =, ||= =, |= =, | &, ++ --, -- ++",
);
const METHODS = replacements(
  "min max, max min, floor ceil, ceil floor, some every, every some, find findLast, findLast find, keys values, " +
    "values keys, push unshift, shift pop, pop shift, flatMap map, indexOf lastIndexOf, startsWith endsWith",
);
/** Methods whose result has the type of their receiver, so that the call can be left out. */
const OPTIONAL_METHODS = new Set(["filter", "map", "slice", "concat", "sort", "toSorted", "reverse", "flat"]);

function childrenOf(node: AnyNode): AnyNode[] {
  const isNode = (value: unknown): value is AnyNode => typeof (value as Partial<Node> | null)?.type === "string";
  return Object.values(node).flat().filter(isNode);
}

function editsOf(node: AnyNode, parent: AnyNode, source: string): Edit[] {
  const text = ({ start, end }: Node): string => source.slice(start, end);
  const forced = (test: Node): Edit[] => ["true", "false"].map((value) => [test, value]);
  const operators = (operator: string, from: number): Edit[] => {
    const start = source.indexOf(operator, from);
    return (OPERATORS.get(operator) ?? []).map((other) => [{ start, end: start + operator.length }, other]);
  };
  /** Removes a part of a list, together with the comma after it. */
  const dropped = ({ start, end }: Node): Edit => [
    { start, end: end + /^(\s*,)?/.exec(source.slice(end))![0].length },
    "",
  ];
  switch (node.type) {
    case "BinaryExpression":
    case "AssignmentExpression":
      return operators(node.operator, node.left.end);
    case "LogicalExpression":
      return [...operators(node.operator, node.left.end), [node, text(node.left)], [node, text(node.right)]];
    case "UpdateExpression":
      return operators(node.operator, node.prefix ? node.start : node.argument.end);
    case "UnaryExpression":
      return ["!", "-"].includes(node.operator) ? [[{ start: node.start, end: node.start + 1 }, ""]] : [];
    case "IfStatement":
    case "ConditionalExpression":
      return forced(node.test);
    case "WhileStatement":
      return [[node.test, "false"]];
    case "ForOfStatement":
      return ["1", "0, -1", "0, 2"].map((range) => [node.right, `[...${text(node.right)}].slice(${range})`]);
    case "ExpressionStatement":
    case "BreakStatement":
    case "ContinueStatement":
      return [[node, ";"]];
    case "ReturnStatement":
      return node.argument ? [] : [[node, ";"]];
    case "SpreadElement":
      return [dropped(node)];
    case "Literal":
      if (typeof node.value === "boolean") return [[node, String(!node.value)]];
      if (typeof node.value === "number") return [1, -1].map((by) => [node, `(${(node.value as number) + by})`]);
      if (typeof node.value !== "string" || (parent.type === "Property" && parent.key === node)) return [];
      return [[node, node.value === "" ? '"x"' : '""']];
    case "NewExpression":
      if (node.arguments.length !== 1) return [];
      return [
        [node.arguments[0]!, ""],
        ...(parent.type === "SpreadElement" ? [[node, text(node.arguments[0]!)] as const] : []),
      ];
    case "CallExpression": {
      const edits: Edit[] = [];
      const [first, second] = node.arguments;
      if (first && second) edits.push([{ start: first.start, end: second.end }, `${text(second)}, ${text(first)}`]);
      if (node.callee.type !== "MemberExpression" || node.callee.computed) return edits;
      const { object, property } = node.callee;
      const method = text(property);
      for (const other of METHODS.get(method) ?? []) edits.push([property, other]);
      if (OPTIONAL_METHODS.has(method))
        edits.push([{ start: source.lastIndexOf(".", property.start), end: node.end }, ""]);
      if (text(object) === "Math") for (const argument of node.arguments) edits.push([node, `(${text(argument)})`]);
      if (["has", "includes"].includes(method)) edits.push(...forced(node));
      return edits;
    }
    default:
      return [];
  }
}

function nameOf(owner: string, source: string, [{ start, end }, replacement]: Edit): string {
  const short = (piece: string): string => {
    const line = piece.replace(/\s+/g, " ");
    return line.length <= PIECE_LENGTH_MAX ? line : `${line.slice(0, 11)}…${line.slice(-12)}`;
  };
  const before = source.slice(0, start).split("\n").at(-1)!.slice(-CONTEXT_LENGTH).trimStart();
  const after = source.slice(end).split("\n")[0]!.slice(0, CONTEXT_LENGTH).trimEnd();
  const change = `[${short(source.slice(start, end))} → ${short(replacement)}]`;
  // Without double quotes and backslashes, a name can be pasted into a string.
  return `${owner}: ${before}${change}${after}`.replace(/["\\]/g, "'");
}

function ownerOf(statement: AnyNode): string {
  const declared = statement.type === "VariableDeclaration" ? statement.declarations[0]! : statement;
  return "id" in declared && declared.id?.type === "Identifier" ? declared.id.name : "top level";
}

const treeOf = (source: string) => parse(source, { ecmaVersion: "latest" });

function isValid(source: string): boolean {
  try {
    treeOf(source);
    return true;
  } catch {
    return false;
  }
}

/** All mutants that parse and differ from each other, in the order of the source. */
export function mutantsOf(source: string): Mutant[] {
  const mutants: Mutant[] = [];
  const sources = new Set([source]);
  const uses = new Map<string, number>();
  function visit(node: AnyNode, parent: AnyNode, owner: string): void {
    for (const edit of editsOf(node, parent, source)) {
      const mutated = source.slice(0, edit[0].start) + edit[1] + source.slice(edit[0].end);
      if (sources.has(mutated) || !isValid(mutated)) continue;
      sources.add(mutated);
      const name = nameOf(owner, source, edit);
      const use = (uses.get(name) ?? 0) + 1;
      uses.set(name, use);
      mutants.push({ name: use === 1 ? name : `${name} #${use}`, source: mutated });
    }
    for (const child of childrenOf(node)) visit(child, node, owner);
  }
  const program = treeOf(source);
  for (const statement of program.body) visit(statement, program, ownerOf(statement));
  return mutants;
}
