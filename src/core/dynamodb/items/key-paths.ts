/** What the paths of an update or a projection may do with the key attributes of a table and its indexes. */

import type { TypedTable } from "../catalog/table.ts";
import { invalid, invalidParameter } from "../errors.ts";
import { type Path, type Term, type Update, pathsOf } from "../expressions/syntax-tree.ts";
import { type ValueType, typeOf } from "../values/attribute-value.ts";

export function checkScalarKeys(table: TypedTable, paths: readonly Path[] = []): void {
  for (const [attribute, step] of paths) {
    if (step === undefined) continue;
    const schema = [table, ...table.indexes].find(({ keys }) => keys.some(({ name }) => name === attribute));
    if (schema === undefined) continue;
    const key = `${schema === table ? "Key" : "IndexKey"}: ${attribute}`;
    throw invalid(`Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: ${key}`);
  }
}

/** These checks need no item, so DynamoDB makes them before it evaluates the condition. */
export function checkUpdatedKeys(table: TypedTable, update: Update): void {
  const paths = pathsOf(update);
  for (const { name } of table.keys)
    if (paths.some((path) => path[0] === name))
      throw invalidParameter(`Cannot update attribute ${name}. This attribute is part of the key`);
  for (const index of table.indexes)
    for (const { name, type } of index.keys) {
      const actual = assignedType(update, name);
      if (actual === undefined || actual === type) continue;
      const types = `Expected: ${type} Actual: ${actual}`;
      throw invalidParameter(`Type mismatch for Index Key ${name} ${types} IndexName: ${index.name}`);
    }
  checkScalarKeys(table, [...paths, ...update.flatMap((action) => ("term" in action ? pathsIn(action.term) : []))]);
}

const pathsIn = (term: Term): Path[] =>
  term.kind === "path" ? [term.path] : term.kind === "value" ? [] : term.operands.flatMap(pathsIn);

/** The type that the update gives a top-level attribute, if the request alone determines it. */
function assignedType(update: Update, name: string): ValueType | undefined {
  const action = update.find(({ path }) => path.length === 1 && path[0] === name);
  if (action === undefined || action.kind === "REMOVE") return undefined;
  if (action.kind !== "SET") return typeOf(action.value);
  const { term } = action;
  if (term.kind === "value") return typeOf(term.value);
  return term.kind === "+" || term.kind === "-" ? "N" : term.kind === "list_append" ? "L" : undefined;
}
