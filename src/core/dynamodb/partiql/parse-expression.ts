/**
 * Parses the expressions in a statement, without backtracking. `compile.ts` decides what each may mean in its place.
 *
 *     expression = and { OR and }
 *     and        = not { AND not }
 *     not        = NOT not | sum [ comparator sum | IS [ NOT ] type | [ NOT ] ( IN sum | BETWEEN sum AND sum ) ]
 *     sum        = primary { ( "+" | "-" ) primary }
 *     primary    = literal | "?" | path | name "(" … ")" | "(" … ")" | "[" … "]" | "<<" … ">>" | "{" … "}"
 *     path       = name { "." name | "[" ( integer | string ) "]" }
 */

import { invalid, unsupported } from "../errors.ts";
import { LIST_INDEX_MAX, PATH_DEPTH_MAX } from "../expressions/limits.ts";
import type { Comparator, Leaf, Path, Step } from "../expressions/syntax-tree.ts";
import { excerpt } from "../values/json-casts.ts";
import { checkName } from "../values/parse-value.ts";
import { type Cursor, malformed } from "./cursor.ts";
import type { Token } from "./tokens.ts";

type Operator = "AND" | "OR" | "NOT" | Comparator | "BETWEEN" | "IN" | "+" | "-";

export type Expression =
  /** Its numbers and strings are not yet validated. */
  | Leaf
  | { readonly kind: "parameter"; readonly position: number }
  /** The name is in lower case. */
  | { readonly kind: "call"; readonly name: string; readonly token: Token; readonly operands: readonly Expression[] }
  /** The operands of a map are its keys and values in turn. A "row" is a list in parentheses. */
  | { readonly kind: Operator | "list" | "row" | "bag" | "map"; readonly operands: readonly Expression[] };

const COMPARATORS = ["=", "<>", "!=", "<", "<=", ">", ">="];
const INFIX = [...COMPARATORS, "AND", "OR", "BETWEEN", "IN", "IS", "LIKE", "+", "-"];
/** DynamoDB's type for each name that may follow IS. */
const TYPES = new Map(
  Object.entries({
    NULL: "NULL",
    BOOL: "BOOL",
    BOOLEAN: "BOOL",
    BLOB: "B",
    STRING: "S",
    NUMERIC: "N",
    LIST: "L",
    STRUCT: "M",
    TUPLE: "M",
  }),
);

export const parseExpression = (cursor: Cursor): Expression => chain(cursor, "OR");

function chain(cursor: Cursor, kind: "AND" | "OR"): Expression {
  const operand = (): Expression => (kind === "OR" ? chain(cursor, "AND") : negation(cursor));
  const operands = [operand()];
  while (acceptInfix(cursor, kind)) operands.push(operand());
  return operands.length === 1 ? operands[0]! : { kind, operands };
}

function acceptInfix(cursor: Cursor, operator: string): boolean {
  if (!cursor.acceptOperator(operator)) return false;
  if (cursor.token.kind === "end") throw malformed("Missing right-hand side expression of infix operator");
  return true;
}

const not = (operand: Expression): Expression => ({ kind: "NOT", operands: [operand] });

function negation(cursor: Cursor): Expression {
  if (cursor.acceptOperator("NOT")) return not(negation(cursor));
  const first = sum(cursor);
  const { upper } = cursor.token;
  if (COMPARATORS.includes(upper) && acceptInfix(cursor, upper))
    return { kind: upper === "!=" ? "<>" : (upper as Comparator), operands: [first, sum(cursor)] };
  if (cursor.acceptOperator("IS")) return cursor.accept("NOT") ? not(typeTest(cursor, first)) : typeTest(cursor, first);
  if (cursor.acceptOperator("NOT")) return not(membership(cursor, first));
  return upper === "IN" || upper === "BETWEEN" ? membership(cursor, first) : first;
}

function membership(cursor: Cursor, first: Expression): Expression {
  if (acceptInfix(cursor, "IN"))
    return { kind: "IN", operands: [first, cursor.accept("(") ? row(cursor) : primary(cursor)] };
  if (!acceptInfix(cursor, "BETWEEN")) throw cursor.unexpected("Expected IN or BETWEEN after NOT");
  const lower = sum(cursor);
  cursor.expect("AND");
  return { kind: "BETWEEN", operands: [first, lower, sum(cursor)] };
}

function typeTest(cursor: Cursor, operand: Expression): Expression {
  const token = cursor.take();
  if (token.upper === "MISSING") return { kind: "call", name: "attribute_not_exists", token, operands: [operand] };
  const type = TYPES.get(token.upper);
  if (type === undefined) throw malformed("Expected type name");
  return { kind: "call", name: "attribute_type", token, operands: [operand, { kind: "value", value: { S: type } }] };
}

function sum(cursor: Cursor): Expression {
  let result = primary(cursor);
  for (;;) {
    const kind = cursor.token.upper;
    if ((kind !== "+" && kind !== "-") || !acceptInfix(cursor, kind)) return result;
    result = { kind, operands: [result, primary(cursor)] };
  }
}

const elements = (cursor: Cursor, closing: string): Expression[] =>
  cursor.until(closing, () => parseExpression(cursor));

const row = (cursor: Cursor) => ({ kind: "row" as const, operands: elements(cursor, ")") });

function primary(cursor: Cursor): Expression {
  const { token } = cursor;
  const { kind, text, upper } = token;
  if (cursor.isAtName) {
    if (kind === "name" || cursor.following.upper !== "(") return { kind: "path", path: parsePath(cursor) };
    cursor.acceptOperator(upper);
    cursor.take();
    if (cursor.token.upper === "*") throw unsupported(`${excerpt(upper)}(*) in PartiQL`);
    return { kind: "call", name: text.toLowerCase(), token, operands: elements(cursor, ")") };
  }
  if (kind === "string") return { kind: "value", value: { S: cursor.take().text } };
  if (kind === "number") return { kind: "value", value: { N: cursor.take().text } };
  if ((upper === "-" || upper === "+") && cursor.following.kind === "number")
    return { kind: "value", value: { N: cursor.take().text + cursor.take().text } };
  if (cursor.accept("TRUE") || cursor.accept("FALSE")) return { kind: "value", value: { BOOL: upper === "TRUE" } };
  if (cursor.accept("NULL")) return { kind: "value", value: { NULL: true } };
  if (cursor.accept("?")) return { kind: "parameter", position: cursor.parameters++ };
  if (cursor.accept("[")) return { kind: "list", operands: elements(cursor, "]") };
  if (cursor.accept("<<")) return { kind: "bag", operands: elements(cursor, ">>") };
  if (cursor.accept("{")) return { kind: "map", operands: cursor.until("}", () => entry(cursor)).flat() };
  if (cursor.accept("(")) {
    const group = row(cursor);
    return group.operands.length === 1 ? group.operands[0]! : group;
  }
  if (upper === "SELECT") throw unsupported("subqueries in PartiQL");
  if (upper === "MISSING") throw unsupported("MISSING as a value in PartiQL; write IS MISSING or REMOVE");
  if (INFIX.includes(upper)) throw malformed("Unexpected operator");
  throw cursor.unexpected(kind === "word" ? "Unexpected keyword" : "Unexpected term");
}

function entry(cursor: Cursor): Expression[] {
  const key = parseExpression(cursor);
  cursor.expect(":");
  return [key, parseExpression(cursor)];
}

export function parseName(cursor: Cursor, otherwise = "Expected identifier for simple path"): string {
  if (!cursor.isAtName) throw malformed(otherwise);
  const { text } = cursor.take();
  if (text === "") throw invalid("Path component cannot be an empty string");
  return checkName(text);
}

export function parsePath(cursor: Cursor): Path {
  const path: [string, ...Step[]] = [parseName(cursor)];
  for (;;) {
    if (cursor.accept(".")) path.push(parseName(cursor, "Invalid path dot component"));
    else if (cursor.accept("[")) path.push(subscript(cursor));
    else break;
  }
  if (path.length > PATH_DEPTH_MAX)
    throw invalid(`The document path has too many nesting levels; nesting levels: ${path.length}`);
  return path;
}

function subscript(cursor: Cursor): Step {
  const { kind, text } = cursor.take();
  if (kind !== "string" && (kind !== "number" || !/^\d+$/.test(text)))
    throw invalid("A subscript in a document path must be a whole number or a string");
  cursor.expect("]");
  if (kind === "string") return checkName(text);
  if (Number(text) > LIST_INDEX_MAX)
    throw invalid(`List index is not within the allowable range; index: [${excerpt(text)}]`);
  return Number(text);
}
