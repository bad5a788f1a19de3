/** Turns PartiQL's expressions into the values and trees that all other requests use, with the same checks. */

import { DynamoDbError, invalid, unsupported } from "../errors.ts";
import { type Fault, Faults } from "../expressions/faults.ts";
import { checkOperands } from "../expressions/parse-condition.ts";
import { ARITIES } from "../expressions/scanner.ts";
import type { Condition, Leaf, Operand, Path, Term, Test, UpdateAction } from "../expressions/syntax-tree.ts";
import { type AttributeValue, type TypedItem, membersOf, setAttribute, typeOf } from "../values/attribute-value.ts";
import { excerpt } from "../values/json-casts.ts";
import { normalizeNumber } from "../values/number.ts";
import { parseItem, parseValue } from "../values/parse-value.ts";
import type { Cursor } from "./cursor.ts";
import type { Expression } from "./parse-expression.ts";

type Call = Extract<Expression, { kind: "call" }>;

const TESTS = ["attribute_exists", "attribute_not_exists", "attribute_type", "begins_with", "contains"];
const COMPARISONS = ["=", "<>", "<", "<=", ">", ">=", "BETWEEN"];
const FUNCTIONS = new Map(Object.entries(ARITIES));

export class Compiler extends Faults {
  readonly #cursor: Cursor;
  readonly #parameters: readonly AttributeValue[];

  /** There must be a parameter for each question mark. */
  constructor(cursor: Cursor, parameters: readonly AttributeValue[]) {
    super();
    this.#cursor = cursor;
    this.#parameters = parameters;
  }

  /** The statement's syntax is already checked, so the first fault is the one to report. */
  override note(_fault: Fault, message: string): void {
    throw invalid(message);
  }

  condition(node: Expression): Condition {
    if (node.kind === "AND" || node.kind === "OR" || node.kind === "NOT")
      return { kind: node.kind, conditions: node.operands.map((each) => this.condition(each)) };
    if (node.kind === "call") {
      if (!isTest(node)) throw this.#misused(node);
      return this.#test(node.name as Test, operandsOf(node));
    }
    if (node.kind === "IN") {
      const [first, list] = node.operands as [Expression, Expression];
      if ((list.kind !== "list" && list.kind !== "row" && list.kind !== "bag") || list.operands.length === 0)
        throw invalid("The IN operator needs a list with at least one element, such as IN [?, ?]");
      return this.#test("IN", [first, ...list.operands]);
    }
    if (!("operands" in node) || !COMPARISONS.includes(node.kind))
      throw invalid("WHERE clause must contain an expression that resolves to a boolean");
    const [first, second] = node.operands as [Expression, Expression];
    const truth = (node.kind === "=" || node.kind === "<>") && isTest(first) ? this.#value(second).BOOL : undefined;
    if (truth === undefined) return this.#test(node.kind as Test, node.operands);
    const condition = this.condition(first);
    return truth === (node.kind === "=") ? condition : { kind: "NOT", conditions: [condition] };
  }

  /** The action for `SET path = node`. */
  assignment(path: Path, node: Expression): UpdateAction {
    if (node.kind !== "call" || (node.name !== "set_add" && node.name !== "set_delete"))
      return { kind: "SET", path, term: this.#term(node) };
    const name = node.name.toUpperCase();
    if (node.operands.length !== 2) throw this.#errorAt(node, `${name} must have exactly two arguments`);
    const [target, members] = node.operands as [Expression, Expression];
    if (target.kind !== "path" || JSON.stringify(target.path) !== JSON.stringify(path))
      throw this.#errorAt(node, `The first argument to ${name} must equal the assignment value`);
    const value = this.#value(members);
    if (membersOf(value) === undefined)
      throw this.#errorAt(node, `The second argument to ${name} must be a value with type SET`);
    return { kind: node.name === "set_add" ? "ADD" : "DELETE", path, value };
  }

  item(node: Expression): TypedItem {
    if (node.kind !== "map") throw invalid("INSERT needs an item in braces, such as VALUE {'id': ?}");
    return parseItem(this.#map(node.operands, () => "root"));
  }

  #errorAt({ token }: Call, message: string): DynamoDbError {
    return invalid(`${message} ${this.#cursor.placeOf(token)}`);
  }

  #misused(call: Call): DynamoDbError {
    return FUNCTIONS.has(call.name)
      ? invalid(`The function is not allowed to be used this way in an expression; function: ${call.name}`)
      : this.#errorAt(call, `Unrecognized function: ${excerpt(call.name)}`);
  }

  #test(kind: Test, nodes: readonly Expression[]): Condition {
    const operands = nodes.map((each) => this.#operand(each));
    checkOperands(this, kind, operands);
    return { kind, operands };
  }

  #operand(node: Expression): Operand {
    if (node.kind !== "call" || node.name !== "size") return this.#leaf(node);
    const operands = operandsOf(node).map((each) => this.#operand(each));
    checkOperands(this, "size", operands);
    return { kind: "size", operands };
  }

  #term(node: Expression): Term {
    const kind = node.kind === "call" ? node.name : node.kind;
    if (!("operands" in node) || (kind !== "+" && kind !== "-" && kind !== "list_append" && kind !== "if_not_exists"))
      return this.#leaf(node);
    const operands = (node.kind === "call" ? operandsOf(node) : node.operands).map((each) => this.#term(each));
    if (kind !== "if_not_exists") this.checkTermTypes(kind, operands, kind === "list_append" ? "L" : "N");
    else if (operands[0]!.kind !== "path") this.noteMissingPath(kind);
    return { kind, operands };
  }

  #leaf(node: Expression): Leaf {
    return node.kind === "path" ? node : { kind: "value", value: this.#value(node) };
  }

  /** `parseValue` applies the rules for names, strings, sets and depth. */
  #value(node: Expression): AttributeValue {
    return parseValue(this.#literal(node, "root"));
  }

  /** `place` is the position within the value, as DynamoDB's messages give it. */
  #literal(node: Expression, place: string): AttributeValue {
    if (node.kind === "parameter") return this.#parameters[node.position]!;
    if (node.kind === "value") return node.value.N === undefined ? node.value : { N: numberAt(node.value.N, place) };
    if (node.kind === "map") return { M: this.#map(node.operands, (name) => `${place}.${name}`) };
    if (node.kind === "call") throw this.#misused(node);
    if (node.kind === "path")
      throw invalid(
        `Expected a value, but found the attribute name ${excerpt(node.path[0])}. Strings are in single quotes`,
      );
    if (node.kind === "row") throw unsupported("a list in parentheses in PartiQL, except after IN");
    if (node.kind !== "list" && node.kind !== "bag")
      throw invalid(`Unsupported operator in this place of the statement. Operator: ${node.kind}`);
    const values = node.operands.map((each, i) => this.#literal(each, `${place}[${i}]`));
    return node.kind === "list" ? { L: values } : setOf(values);
  }

  #map(entries: readonly Expression[], placeOf: (name: string) => string): TypedItem {
    const map = {};
    for (let i = 0; i < entries.length; i += 2) {
      const name = this.#literal(entries[i]!, "root").S;
      if (name === undefined) throw invalid("The keys of a map must be strings");
      if (Object.hasOwn(map, name)) throw invalid(`Duplicate key in a map: ${excerpt(name)}`);
      setAttribute(map, name, this.#literal(entries[i + 1]!, excerpt(placeOf(excerpt(name)))));
    }
    return map;
  }
}

const isTest = (node: Expression): boolean => node.kind === "call" && TESTS.includes(node.name);

function operandsOf({ name, operands }: Call): readonly Expression[] {
  if (operands.length === FUNCTIONS.get(name)) return operands;
  throw invalid(
    "Incorrect number of operands for operator or function; " +
      `operator or function: ${name}, number of operands: ${operands.length}`,
  );
}

function numberAt(text: string, place: string): string {
  try {
    return normalizeNumber(text);
  } catch (error) {
    throw error instanceof DynamoDbError ? invalid(`${error.message} under ${place}`) : error;
  }
}

function setOf(values: readonly AttributeValue[]): AttributeValue {
  if (values.length === 0) throw invalid("Empty bags are not supported");
  const type = typeOf(values[0]!);
  if ((type !== "S" && type !== "N" && type !== "B") || values.some((value) => typeOf(value) !== type))
    throw invalid("Unsupported data type in Bag. Its elements must be all strings, all numbers or all binary");
  return { [`${type}S`]: values.map((value) => value[type]) };
}
