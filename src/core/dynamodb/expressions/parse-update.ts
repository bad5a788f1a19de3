/**
 * Parses update expressions. Each section may appear once, in any order.
 *
 *     section = SET path "=" sum { "," … } | REMOVE path { "," … } | ( ADD | DELETE ) path value { "," … }
 *     sum     = operand [ ( "+" | "-" ) operand ] | "(" sum ")"
 *     operand = path | value | ( if_not_exists | list_append ) "(" operand "," operand ")" | "(" operand ")"
 */

import { type ValueType, typeOf } from "../values/attribute-value.ts";
import { type Grammar, Scanner, type Source } from "./scanner.ts";
import { type Term, type Update, type UpdateAction, pathsOf } from "./syntax-tree.ts";

type Section = UpdateAction["kind"];

const GRAMMAR: Grammar = {
  name: "an update",
  keywords: ["SET", "REMOVE", "ADD", "DELETE"],
  faults: ["parentheses", "reserved", "function", "section", "name", "value", "overlap", "conflict", "action"],
};
const FUNCTIONS = ["if_not_exists", "list_append"] as const;
/** The types that ADD and DELETE can refuse, as their error messages spell them. Both accept sets. */
const TYPE_NAMES: Partial<Record<ValueType, string>> = {
  S: "STRING",
  N: "NUMBER",
  B: "BINARY",
  BOOL: "BOOLEAN",
  NULL: "NULL",
  L: "LIST",
  M: "MAP",
};

export function parseUpdate(source: Source): Update {
  const scanner = new Scanner(source, GRAMMAR);
  const actions: UpdateAction[] = [];
  do {
    if (!GRAMMAR.keywords.includes(scanner.upper)) throw scanner.syntaxError();
    const kind = scanner.upper as Section;
    if (actions.some((earlier) => earlier.kind === kind))
      scanner.note("section", `The "${kind}" section can only be used once in an update expression;`);
    scanner.take();
    actions.push(...scanner.list(() => action(scanner, kind)));
  } while (scanner.token !== "");
  scanner.checkCollisions(pathsOf(actions));
  scanner.finish();
  return actions;
}

function action(scanner: Scanner, kind: Section): UpdateAction {
  const path = scanner.path();
  if (kind === "REMOVE") return { kind, path };
  if (kind === "SET") {
    scanner.expect("=");
    return { kind, path, term: sum(scanner) };
  }
  const value = scanner.value();
  const refused = kind === "ADD" && value.N !== undefined ? undefined : TYPE_NAMES[typeOf(value)];
  if (refused !== undefined)
    scanner.note(
      "action",
      `Incorrect operand type for operator or function; operator: ${kind}, operand type: ${refused}`,
    );
  return { kind, path, value };
}

function sum(scanner: Scanner): Term {
  const first = scanner.token === "(" ? scanner.group(() => sum(scanner)) : operand(scanner);
  const kind = scanner.token;
  // A sum cannot be an operand, even in parentheses.
  if ((kind !== "+" && kind !== "-") || first.kind === "+" || first.kind === "-") return first;
  scanner.acceptOperator(kind);
  const operands = [first, operand(scanner)];
  scanner.checkTermTypes(kind, operands, "N");
  return { kind, operands };
}

function operand(scanner: Scanner): Term {
  if (scanner.token === "(") return scanner.group(() => operand(scanner));
  const call = scanner.call(FUNCTIONS, () => operand(scanner));
  if (call?.kind === "list_append") {
    scanner.checkTermTypes(call.kind, call.operands, "L");
    if (call.operands.some(({ kind }) => kind === "list_append")) scanner.noteMisuse(call.kind);
  }
  if (call?.kind === "if_not_exists" && call.operands[0]!.kind !== "path") scanner.noteMissingPath(call.kind);
  return call ?? scanner.leaf();
}
