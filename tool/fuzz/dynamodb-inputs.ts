/** Generates DynamoDB's values and expressions. Most are valid, and some are at or beyond a limit. */

import type { Prng } from "../../src/base/prng.ts";
import { mutateText, oneOf } from "./mutations.ts";

export type Members = Record<string, unknown>;

const ATTRIBUTES = ["n", "s", "l", "m", "ss", "g", "pk", "sk", "__proto__", "constructor"];
const NUMBERS = ["0", "1", "2", "-1.50", "1e-7", "1e-130", "9.9e125", "9".repeat(38)];
const TOKENS = String.raw`( ) , . [ ] [0] = <> < + - # : #0 :0 a size( list_append( NOT AND OR IN SET ADD`.split(" ");
const COMPARISONS = ["EQ", "NE", "LT", "GE", "IN", "BETWEEN", "NULL", "NOT_CONTAINS", "BEGINS_WITH"];

export const some = <T>(prng: Prng, countMax: number, element: (i: number) => T): T[] =>
  Array.from({ length: prng.between(1, countMax) }, (_, i) => element(i));

/** The large values are small for DynamoDB, and up to 45 times larger as JSON. */
export function someValue(prng: Prng, depth = 2): Members {
  if (prng.chance(0.001))
    return oneOf<Members>(
      prng,
      () => ({ S: prng.pick(["x", "\0", '"'])!.repeat(prng.pick([100_000, 340_000, 409_500])!) }),
      () => ({ L: Array(prng.pick([1_000, 15_000, 20_000])).fill({ N: "1e125" }) }),
      () => Array.from({ length: prng.between(29, 32) }).reduce<Members>((inner) => ({ L: [inner] }), { N: "1" }),
    );
  const child = (): Members => (depth === 0 ? { NULL: true } : someValue(prng, depth - 1));
  return oneOf<Members>(
    prng,
    () => ({ N: prng.pick(NUMBERS) }),
    () => ({ S: prng.pick(["", "a", "ab", "\0", "🦊"]) }),
    () => prng.pick([{ B: "" }, { B: "AP8=" }, { BOOL: true }, { SS: ["a"] }, { NS: ["1", "2"] }, { BS: ["AA=="] }])!,
    () => ({ L: some(prng, 3, child) }),
    () => ({ M: byAttribute(prng, child) }),
  );
}

const byAttribute = (prng: Prng, entry: () => unknown): Members =>
  Object.fromEntries(some(prng, 3, (): [string, unknown] => [prng.pick(ATTRIBUTES)!, entry()]));

export const someKey = (prng: Prng): Members => ({
  pk: { S: prng.chance(0.03) ? "\0".repeat(2_048) : prng.pick(["a", "b"]) },
  sk: { N: prng.pick(NUMBERS) },
});

export const someItem = (prng: Prng): Members => ({
  n: { N: prng.pick(NUMBERS) },
  s: { S: "ab" },
  l: { L: some(prng, 3, () => someValue(prng)) },
  m: { M: byAttribute(prng, () => someValue(prng)) },
  ss: { SS: ["a", "b"] },
  ...(prng.chance(0.7) && { g: { B: prng.pick(["AA==", "AP8="]) } }),
  ...someKey(prng),
});

/** Writes the expressions of one request, and collects their placeholders. */
class ExpressionWriter {
  readonly names: Members = {};
  readonly values: Members = {};
  readonly #prng: Prng;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  #name(): string {
    const name = this.#prng.pick(ATTRIBUTES)!;
    if (!name.includes("o")) return name;
    this.names[`#${name}`] = name;
    return `#${name}`;
  }

  #value(value: unknown = someValue(this.#prng)): string {
    const key = `:${Object.keys(this.values).length}`;
    this.values[key] = value;
    return key;
  }

  #number = (): string => this.#value({ N: this.#prng.pick(NUMBERS) });

  #path = (): string =>
    oneOf(
      this.#prng,
      () => this.#name(),
      () => `m.${this.#name()}`,
      () => `l[${this.#prng.pick([0, 1, 2, 2 ** 31 - 1])}]${this.#prng.pick(["", "", "[0]", ".n"])}`,
    );

  #operand = (): string => (this.#prng.chance(0.5) ? this.#path() : this.#value());

  condition(depth = 3): string {
    const prng = this.#prng;
    if (depth > 0 && prng.chance(0.4)) {
      const parts = some(prng, 3, () => this.condition(depth - 1));
      return parts.length === 1 ? `NOT ${parts[0]}` : `(${parts.join(prng.pick([" AND ", " or "]))})`;
    }
    return oneOf(
      prng,
      () => `${this.#path()} ${prng.pick(["=", "<>", "<>"])} ${this.#operand()}`,
      () => `size(${this.#path()}) ${prng.pick(["<", ">="])} ${this.#number()}`,
      () => `${this.#path()} BETWEEN ${this.#number()} AND ${this.#path()}`,
      () => `${this.#path()} IN (${some(prng, 3, this.#operand).join()})`,
      () => `attribute_${prng.pick(["", "not_"])}exists(${this.#path()})`,
      () => `attribute_type(${this.#path()}, ${this.#value({ S: "L" })})`,
      () => `${prng.pick(["contains", "contains", "begins_with"])}(${this.#path()}, ${this.#operand()})`,
    );
  }

  keyCondition(isOfIndex: boolean): string {
    const prng = this.#prng;
    const partition = isOfIndex ? `g = ${this.#value({ B: "AA==" })}` : `pk = ${this.#value(someKey(prng)["pk"])}`;
    return oneOf(
      prng,
      () => partition,
      () => `${partition} AND sk ${prng.pick(["=", "<", ">="])} ${this.#number()}`,
      () => `(sk BETWEEN ${this.#number()} AND ${this.#number()}) and ${partition}`,
    );
  }

  update(): string {
    const prng = this.#prng;
    const list = (depth: number): string =>
      depth === 0 ? "l" : `if_not_exists(x,list_append(${list(depth - 1)},${list(depth - 1)}))`;
    const assignment = (): string =>
      `${this.#path()} = ${oneOf(
        prng,
        this.#operand,
        () => `(if_not_exists(n, ${this.#number()}) ${prng.pick(["+", "-"])} ${this.#number()})`,
        () => list(prng.pick([1, 1, 2, 6])!),
      )}`;
    const sections = [
      () => `SET ${some(prng, 2, assignment).join()}`,
      () => `remove ${some(prng, 2, this.#path).join()}`,
      () => `ADD ${prng.chance(0.5) ? `n ${this.#number()}` : `${this.#path()} ${this.#value({ SS: ["c"] })}`}`,
      () => `DELETE ss ${this.#value({ SS: ["a", "b"] })}`,
    ];
    const first = prng.below(sections.length);
    return some(prng, 2, (i) => sections[(first + i) % sections.length]!()).join(" ");
  }

  projection(): string {
    return some(this.#prng, 3, this.#path).join(", ");
  }
}

export type ExpressionKind = "KeyCondition" | "Condition" | "Filter" | "Update" | "Projection";

/** The members of a request that has these kinds of expression. `rate` is the share of texts that are mutated. */
export function someExpressions(prng: Prng, kinds: readonly ExpressionKind[], rate: number): Members {
  const writer = new ExpressionWriter(prng);
  const members: Members = {};
  for (const kind of kinds) {
    if (kind !== "KeyCondition" && kind !== "Update" && prng.chance(0.3)) continue;
    if (kind === "KeyCondition" && prng.chance(0.3)) members["IndexName"] = "global";
    const text = {
      KeyCondition: () => writer.keyCondition("IndexName" in members),
      Condition: () => writer.condition(),
      Filter: () => writer.condition(),
      Update: () => writer.update(),
      Projection: () => writer.projection(),
    }[kind]();
    members[`${kind}Expression`] = prng.chance(rate) ? mutateExpression(prng, text) : text;
  }
  if (Object.keys(writer.names).length > 0) members["ExpressionAttributeNames"] = writer.names;
  if (Object.keys(writer.values).length > 0) members["ExpressionAttributeValues"] = writer.values;
  return members;
}

/** Repetitions stay below the limit on length, so that they reach the parser. */
function mutateExpression(prng: Prng, text: string): string {
  if (prng.chance(0.2)) return mutateText(prng, text);
  const tokens = text.match(/[#:]?\w+|\S/g)!;
  const [start, length] = [prng.below(tokens.length), prng.below(6)];
  const piece = prng.chance(0.5) ? prng.pick(TOKENS)! : tokens.slice(start, start + length).join(" ");
  const count = prng.chance(0.7) ? prng.below(3) : prng.between(1, Math.ceil(3_000 / (piece.length + 1)));
  tokens.splice(start, prng.pick([0, 1, length])!, `${piece} `.repeat(count));
  return tokens.join(" ") + (piece.endsWith("(") ? ")".repeat(count) : "");
}

/** The legacy parameters that stand for these kinds of expression. */
export function someLegacyParameters(prng: Prng, kinds: readonly ExpressionKind[]): Members {
  const comparison = (): Members => {
    const operator = prng.pick(COMPARISONS)!;
    const length = { NULL: 0, BETWEEN: 2 }[operator] ?? 1;
    const value = (): Members => (prng.chance(0.8) ? { S: "ab" } : someValue(prng));
    return { ComparisonOperator: operator, AttributeValueList: Array.from({ length }, value) };
  };
  const expectation = (): Members =>
    oneOf(
      prng,
      comparison,
      () => ({ Exists: false }),
      () => ({ Value: { S: "ab" } }),
    );
  const change = (): Members => ({ Action: prng.pick(["PUT", "PUT", "ADD", "DELETE"]), Value: someValue(prng) });
  const parameters = {
    KeyCondition: () => ({ KeyConditions: { pk: { ComparisonOperator: "EQ", AttributeValueList: [{ S: "a" }] } } }),
    Condition: () => ({ Expected: byAttribute(prng, expectation), ConditionalOperator: prng.pick(["OR", null, null]) }),
    Filter: () => ({ [kinds.includes("KeyCondition") ? "QueryFilter" : "ScanFilter"]: byAttribute(prng, comparison) }),
    Update: () => ({ AttributeUpdates: byAttribute(prng, change) }),
    Projection: () => ({ AttributesToGet: some(prng, 3, () => prng.pick(ATTRIBUTES)) }),
  };
  return Object.assign({}, ...kinds.map((kind) => parameters[kind]())) as Members;
}
