import { expect, test } from "vitest";
import type { DynamoDbError } from "../errors.ts";
import type { Request } from "../operation.ts";
import { attributeMap, tableName } from "./members.ts";
import { boolean, integer, lacking, list, oneOf, required, structure, validated } from "./shape.ts";

const INPUT = structure("ExampleInput", {
  TableName: tableName,
  Limit: integer({ min: 1 }),
  Parts: list(structure("Part", { Kind: required(oneOf("A", "B")) })),
  Key: attributeMap,
  IsOn: boolean,
  Replicas: lacking("replicas"),
});

function errorOf(request: Request): string {
  try {
    validated(INPUT, request);
    return "no error";
  } catch (error) {
    const { type, message } = error as DynamoDbError;
    return `${type}: ${message}`;
  }
}

test("a valid request is returned without its null members", () => {
  const request = { TableName: "books", Limit: 2.5, IsOn: "false", Parts: null, Replicas: null, Other: null };
  expect(validated(INPUT, request)).toEqual({ TableName: "books", Limit: 2, IsOn: false });
});

test("all violated constraints are listed in one error, up to ten", () => {
  expect(errorOf({ Limit: 0, Parts: [{ Kind: "A" }, { Kind: "C" }] }).split(/: (?=Value)|; /)).toEqual([
    "ValidationException: 3 validation errors detected",
    "Value null at 'tableName' failed to satisfy constraint: Member must not be null",
    "Value '0' at 'limit' failed to satisfy constraint: Member must have value greater than or equal to 1",
    "Value 'C' at 'parts.2.member.kind' failed to satisfy constraint: Member must satisfy enum value set: [A, B]",
  ]);
  expect(errorOf({ TableName: "books", Parts: Array(20).fill(null) })).toContain(" 10 validation errors");
});

test("a wrong JSON type is reported before any constraint, even inside a key", () => {
  expect(errorOf({ Limit: "1" })).toBe("SerializationException: STRING_VALUE cannot be converted to Integer");
  expect(errorOf({ Key: { id: { S: 1 } } })).toBe("SerializationException: NUMBER_VALUE cannot be converted to String");
  expect(errorOf({ Key: { id: {} } })).toContain("at 'tableName'");
});

test("a member that Tabring lacks or does not know is refused by name", () => {
  expect(errorOf({ TableName: "books", Replicas: [] })).toContain("does not support replicas");
  expect(errorOf({ TableName: "books", Parts: [{ Kind: "A", constructor: 1 }] })).toContain('"constructor" of Part');
});

test("an error quotes only the start of a long value", () => {
  expect(errorOf({ TableName: "x".repeat(100_000) }).length).toBeLessThan(2_000);
});
