/**
 * Parses conditions, filters and key conditions.
 *
 *     condition  = and { OR and }
 *     and        = not { AND not }
 *     not        = NOT not | comparison | function | "(" condition ")"
 *     comparison = operand ( comparator operand | BETWEEN operand AND operand | IN "(" operand { "," operand } ")" )
 *     operand    = path | value | size "(" operand ")" | "(" operand ")"
 *
 * A parenthesis can open a condition or an operand. To avoid backtracking, each rule returns whichever it finds, and
 * the rule that uses the result checks its kind.
 */

import { type AttributeValue, SCALAR_TYPES, VALUE_TYPES, type ValueType, typeOf } from "../values/attribute-value.ts";
import { compareValues } from "../values/compare.ts";
import { excerpt } from "../values/json-casts.ts";
import type { Faults } from "./faults.ts";
import { IN_OPERANDS_MAX } from "./limits.ts";
import { describePath } from "./paths.ts";
import { ARITIES, type Grammar, Scanner, type Source } from "./scanner.ts";
import type { Condition, Operand, Test } from "./syntax-tree.ts";

type Node = Condition | Operand;

const GRAMMAR: Grammar = {
  name: "a condition",
  keywords: ["AND", "OR", "NOT", "BETWEEN", "IN"],
  faults: ["parentheses", "function", "misuse", "reserved"],
};
const FUNCTIONS = [
  "attribute_exists",
  "attribute_not_exists",
  "attribute_type",
  "begins_with",
  "contains",
  "size",
] as const;
const INFIX_OPERATORS: readonly string[] = ["=", "<>", "<", "<=", ">", ">=", "BETWEEN", "IN"];
/** The operators that are not listed accept every type. */
const OPERAND_TYPES = new Map<string, readonly ValueType[]>([
  ...["<", "<=", ">", ">=", "BETWEEN"].map((operator) => [operator, SCALAR_TYPES] as const),
  ["begins_with", ["S", "B"]],
  ["size", ["S", "B", "SS", "NS", "BS", "L", "M"]],
]);

export function parseCondition(source: Source): Condition {
  const scanner = new Scanner(source, GRAMMAR);
  const condition = asCondition(scanner, chain(scanner, "OR"));
  scanner.finish();
  return condition;
}

function chain(scanner: Scanner, kind: "AND" | "OR"): Node {
  const conditions: Condition[] = [];
  do {
    const node = kind === "OR" ? chain(scanner, "AND") : negation(scanner);
    if (conditions.length === 0 && scanner.upper !== kind) return node;
    conditions.push(asCondition(scanner, node));
  } while (scanner.acceptOperator(kind));
  return { kind, conditions };
}

function negation(scanner: Scanner): Node {
  if (!scanner.acceptOperator("NOT")) return comparison(scanner);
  return { kind: "NOT", conditions: [asCondition(scanner, negation(scanner))] };
}

function comparison(scanner: Scanner): Node {
  const first = primary(scanner);
  if (!INFIX_OPERATORS.includes(scanner.upper)) return first;
  const kind = scanner.upper as Test;
  const operands = [asOperand(scanner, first)];
  scanner.acceptOperator(kind);
  if (kind === "IN") operands.push(...scanner.inParentheses(() => scanner.list(() => operand(scanner))));
  else operands.push(operand(scanner));
  if (kind === "BETWEEN") {
    scanner.expect("AND");
    operands.push(operand(scanner));
  }
  checkOperands(scanner, kind, operands);
  return { kind, operands };
}

function primary(scanner: Scanner): Node {
  if (scanner.token === "(") {
    const node = scanner.group(() => chain(scanner, "OR"));
    // A path may continue after a parenthesis, as in `(a.b).c`.
    const continues = node.kind === "path" && [".", "["].includes(scanner.token);
    return continues ? { kind: "path", path: scanner.path(node.path) } : node;
  }
  const call = scanner.call(FUNCTIONS, () => operand(scanner));
  if (call === undefined) return scanner.leaf();
  if (call.operands.length === ARITIES[call.kind]) checkOperands(scanner, call.kind, call.operands);
  return call;
}

const operand = (scanner: Scanner): Operand => asOperand(scanner, primary(scanner));

function asOperand(scanner: Scanner, node: Node): Operand {
  if ("conditions" in node || INFIX_OPERATORS.includes(node.kind)) throw scanner.syntaxError();
  if ("operands" in node && node.kind !== "size") scanner.noteMisuse(node.kind);
  return node as Operand;
}

function asCondition(scanner: Scanner, node: Node): Condition {
  if ("path" in node || "value" in node) throw scanner.syntaxError();
  if (node.kind === "size") scanner.noteMisuse(node.kind);
  return node as Condition;
}

/** The type of a path is not known before the condition is evaluated. */
const knownTypeOf = (node: Operand): ValueType | undefined =>
  "value" in node ? typeOf(node.value) : node.kind === "size" ? "N" : undefined;

export function checkOperands(faults: Faults, kind: Test | "size", operands: readonly Operand[]): void {
  checkDistinct(faults, kind, operands);
  const allowed = OPERAND_TYPES.get(kind);
  const wrong = allowed && operands.map(knownTypeOf).find((type) => type !== undefined && !allowed.includes(type));
  if (wrong !== undefined) faults.noteOperandType(kind, wrong);
  const [first, second, third] = operands;
  if (kind === "attribute_exists" || kind === "attribute_not_exists") {
    if (!("path" in first!)) faults.noteMissingPath(kind);
  } else if (kind === "attribute_type") checkTypeName(faults, second!);
  else if (kind === "BETWEEN") {
    if (wrong === undefined && "value" in second! && "value" in third!) checkBounds(faults, second.value, third.value);
  } else if (kind === "IN" && operands.length - 1 > IN_OPERANDS_MAX)
    faults.note(
      "operand",
      `The IN operator is provided with too many operands; number of operands: ${operands.length - 1}`,
    );
}

function checkDistinct(faults: Faults, kind: string, [first, second, third]: readonly Operand[]): void {
  if (second === undefined || third !== undefined || kind === "IN" || !("path" in first! && "path" in second)) return;
  if (first.path.length === second.path.length && first.path.every((step, i) => step === second.path[i]))
    faults.note(
      "operand",
      "The first operand must be distinct from the remaining operands for this operator or function; " +
        `operator: ${kind}, first operand: ${describePath(first.path)}`,
    );
}

function checkTypeName(faults: Faults, node: Operand): void {
  const name = "value" in node ? node.value.S : undefined;
  if (name === undefined)
    faults.noteOperandType("attribute_type", knownTypeOf(node) ?? "{NS,SS,L,BS,N,M,B,BOOL,NULL,S}");
  else if (!VALUE_TYPES.includes(name as ValueType))
    faults.note(
      "operand",
      `Invalid attribute type name found; type: ${excerpt(name)}, valid types: {B,NULL,SS,BOOL,L,BS,N,NS,S,M}`,
    );
}

function checkBounds(faults: Faults, lower: AttributeValue, upper: AttributeValue): void {
  const order = compareValues(lower, upper);
  if (order <= 0) return;
  const describe = (value: AttributeValue): string =>
    `bound operand: AttributeValue: {${typeOf(value)}:${excerpt(value.S ?? value.N ?? value.B!)}}`;
  const rule =
    order > 0 ? "upper bound to be greater than or equal to lower bound" : "same data type for lower and upper bounds";
  faults.note("operand", `The BETWEEN operator requires ${rule}; lower ${describe(lower)}, upper ${describe(upper)}`);
}
