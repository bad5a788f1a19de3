/** A request's ExpressionAttributeNames and ExpressionAttributeValues, and which of them its expressions use. */

import { DynamoDbError, invalid } from "../errors.ts";
import type { Request } from "../operation.ts";
import type { AttributeValue } from "../values/attribute-value.ts";
import { asMap, asString, excerpt, isAbsent } from "../values/json-casts.ts";
import { faultOfName, parseValue } from "../values/parse-value.ts";
import { valueBytes } from "../values/size.ts";
import { PLACEHOLDER_BYTES_MAX, SUBSTITUTIONS_BYTES_MAX } from "./limits.ts";

const NAMES = "ExpressionAttributeNames";
const VALUES = "ExpressionAttributeValues";

export class Placeholders {
  readonly #names: ReadonlyMap<string, string>;
  readonly #values: ReadonlyMap<string, AttributeValue>;
  readonly #used = new Set<string>();
  #bytes = 0;

  constructor(request: Request) {
    this.#names = this.#parse(request, NAMES, /^#\w+$/, parseName, (name) => valueBytes({ S: name }));
    this.#values = this.#parse(request, VALUES, /^:\w+$/, parseValue, valueBytes);
  }

  name(placeholder: string): string | undefined {
    this.#used.add(placeholder);
    return this.#names.get(placeholder);
  }

  value(placeholder: string): AttributeValue | undefined {
    this.#used.add(placeholder);
    return this.#values.get(placeholder);
  }

  /** Call this after all expressions are parsed, when every placeholder that they use is known to be defined. */
  checkAllUsed(): void {
    if (this.#used.size === this.#names.size + this.#values.size) return;
    this.#checkUsed(NAMES, this.#names);
    this.#checkUsed(VALUES, this.#values);
  }

  #checkUsed(member: string, defined: ReadonlyMap<string, unknown>): void {
    const unused = [...defined.keys()].filter((key) => !this.#used.has(key));
    if (unused.length > 0)
      throw invalid(`Value provided in ${member} unused in expressions: keys: {${excerpt(unused.join(", "))}}`);
  }

  #parse<T>(
    request: Request,
    member: string,
    syntax: RegExp,
    parse: (given: unknown) => T,
    bytesOf: (parsed: T) => number,
  ): Map<string, T> {
    const parsed = new Map<string, T>();
    if (isAbsent(request[member])) return parsed;
    const given = asMap(request[member], member === NAMES ? "String" : "AttributeValue");
    const keys = Object.keys(given);
    if (keys.length === 0) throw invalid(`${member} must not be empty`);
    for (const key of keys) {
      if (key.length > PLACEHOLDER_BYTES_MAX)
        throw invalid(
          `${member} contains invalid key: The expression attribute map contains a key that is too long; ` +
            `size of key: ${key.length}`,
        );
      if (!syntax.test(key)) throw invalid(`${member} contains invalid key: Syntax error; key: "${key}"`);
    }
    for (const key of keys) {
      try {
        parsed.set(key, parse(given[key]));
      } catch (error) {
        if (!(error instanceof DynamoDbError) || error.type !== "ValidationException") throw error;
        throw invalid(`${member} contains invalid value: ${error.message} for key ${key}`);
      }
      if ((this.#bytes += key.length + bytesOf(parsed.get(key)!)) > SUBSTITUTIONS_BYTES_MAX)
        throw invalid(`${NAMES} and ${VALUES} have exceeded the maximum allowed size`);
    }
    return parsed;
  }
}

function parseName(given: unknown): string {
  const name = asString(given ?? "");
  const fault = faultOfName(name);
  if (fault !== undefined) throw invalid(fault);
  return name;
}
