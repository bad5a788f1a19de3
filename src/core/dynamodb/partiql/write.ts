/** Turns INSERT, UPDATE, DELETE and EXISTS into the write of one item, which is then evaluated like any other. */

import type { TypedTable } from "../catalog/table.ts";
import { invalid } from "../errors.ts";
import { type Condition, pathsOf } from "../expressions/syntax-tree.ts";
import { type ItemWrite, type PlacedWrite, checkItemSize, placeWrite } from "../items/item-write.ts";
import { checkScalarKeys } from "../items/key-paths.ts";
import { attributeOf } from "../values/attribute-value.ts";
import type { WriteStatement } from "./statement.ts";
import { checkKeyType, keyIn } from "./where-keys.ts";

export function placeStatement(statement: WriteStatement, table: TypedTable, returnsItem: boolean): PlacedWrite {
  return placeWrite(
    { kind: statement.kind, tableName: statement.table, returnsItem, ...partsOf(statement, table) },
    table,
  );
}

function partsOf(statement: WriteStatement, table: TypedTable): Omit<ItemWrite, "kind" | "tableName"> {
  if (statement.kind === "Put") {
    for (const key of table.keys) {
      const value = attributeOf(statement.item, key.name);
      if (value === undefined) throw invalid(`Key attribute should be present in the item: Key ${key.name}`);
      checkKeyType(key, value);
    }
    return { target: checkItemSize(statement.item), isInsert: true };
  }
  const { kind, where, update } = statement;
  checkScalarKeys(table, where && pathsOf(where));
  const target = keyIn(where, table);
  if (where === undefined || target === undefined)
    throw invalid("Where clause does not contain a mandatory equality on all key attributes");
  // The clause compares the key, so it is false for an item that does not exist. That fails an UPDATE, not a DELETE.
  if (kind !== "Delete") return { target, update, condition: where };
  const isAbsent: Condition = {
    kind: "attribute_not_exists",
    operands: [{ kind: "path", path: [table.keys[0]!.name] }],
  };
  return { target, condition: { kind: "OR", conditions: [isAbsent, where] } };
}
