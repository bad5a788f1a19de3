/** The tables and the shorthand that the tests of the operations on items use. */

import { arnOf } from "../catalog/arn.ts";
import { LocalEngine, attributeDefinitions, keySchema } from "./local-engine.ts";

export const ARN = arnOf("stock");

export type Members = Readonly<Record<string, unknown>>;

/** Turns strings and numbers into typed values, and leaves values that are typed already. */
export const typed = (item: Members): Members =>
  Object.fromEntries(
    Object.entries(item).map(([name, value]) => [
      name,
      typeof value === "string" ? { S: value } : typeof value === "number" ? { N: String(value) } : value,
    ]),
  );

/** "stock" has the key `id`. "orders" has `customer` and `at`, a local index on `total` and a global one on `state`. */
export function shop(): LocalEngine {
  const db = new LocalEngine();
  db.createTable("stock", { id: "S" });
  const keys = { customer: "S", at: "N" };
  db.createTable("orders", keys, {
    AttributeDefinitions: attributeDefinitions({ ...keys, total: "N", state: "S" }),
    LocalSecondaryIndexes: [
      { IndexName: "byTotal", KeySchema: keySchema("customer", "total"), Projection: { ProjectionType: "KEYS_ONLY" } },
    ],
    GlobalSecondaryIndexes: [
      { IndexName: "byState", KeySchema: keySchema("state"), Projection: { ProjectionType: "ALL" } },
    ],
  });
  return db;
}
