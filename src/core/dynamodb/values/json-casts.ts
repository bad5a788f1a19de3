/** Checks the JSON types of a request's members, with the messages of DynamoDB's SerializationException. */

import { DynamoDbError } from "../errors.ts";

const QUOTED_LENGTH_MAX = 1_024;
const UNEXPECTED_OBJECT = "Start of structure or map found where not expected";
const MODEL = "com.amazonaws.dynamodb.v20120810";

export type JsonObject = Readonly<Record<string, unknown>>;

export const malformed = (message: string): DynamoDbError => new DynamoDbError("SerializationException", message);

/** Shortens input that an error message repeats, because replies are kept in the log. */
export const excerpt = (text: string): string =>
  text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}...` : text;

/** DynamoDB treats a member that is null as absent. */
export const isAbsent = (given: unknown): given is null | undefined => given === undefined || given === null;

function notConvertible(given: unknown, type: string): DynamoDbError {
  if (Array.isArray(given)) return malformed(`Unrecognized collection type class java.lang.${type}`);
  if (typeof given === "string") return malformed("Unexpected token received from parser");
  if (typeof given === "object" && given !== null) return malformed(UNEXPECTED_OBJECT);
  const token = typeof given !== "number" ? String(given).toUpperCase() : given % 1 === 0 ? "NUMBER" : "DECIMAL";
  return malformed(`${token}_VALUE cannot be converted to ${type}`);
}

export function asString(given: unknown): string {
  if (typeof given !== "string") throw notConvertible(given, "String");
  return given;
}

/** Like DynamoDB, it accepts the usual words for true and false too. */
export function asBoolean(given: unknown): boolean {
  if (typeof given === "string" && /^(?:true|yes|1|false|no|0)$/i.test(given)) return /^[ty1]/i.test(given);
  if (typeof given !== "boolean") throw notConvertible(given, "Boolean");
  return given;
}

/** Returns the base64 text, which is not validated here. */
export function asBlob(given: unknown): string {
  if (typeof given === "string") return given;
  if (Array.isArray(given)) throw malformed("Unrecognized collection type class java.nio.ByteBuffer");
  const isObject = typeof given === "object" && given !== null;
  throw malformed(isObject ? UNEXPECTED_OBJECT : "only base-64-encoded strings are convertible to bytes");
}

export function asList(given: unknown): readonly unknown[] {
  if (Array.isArray(given)) return given;
  throw malformed(typeof given === "object" ? UNEXPECTED_OBJECT : "Unexpected field type");
}

/** `valueType` is the name of the map's values in DynamoDB's API model. */
export function asMap(given: unknown, valueType: string): JsonObject {
  if (typeof given !== "object" || given === null) throw malformed("Unexpected field type");
  if (!Array.isArray(given)) return given as JsonObject;
  const isQualified = valueType.includes(".");
  const qualified = isQualified ? valueType : `${valueType === "String" ? "java.lang" : MODEL}.${valueType}`;
  throw malformed(`Unrecognized collection type java.util.Map<java.lang.String, ${qualified}>`);
}

/** For a structure in a list or a map. Null is a structure without members. */
export function asStructure(given: unknown, type: string): JsonObject {
  if (isAbsent(given)) return {};
  if (typeof given !== "object") throw malformed("Unexpected value type in payload");
  if (Array.isArray(given)) throw malformed(`Unrecognized collection type class ${MODEL}.${type}`);
  return given as JsonObject;
}
