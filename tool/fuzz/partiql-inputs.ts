/** Generates PartiQL requests for the table of `dynamodb-targets.ts`. Most are valid, and some are damaged. */

import type { Prng } from "../../src/base/prng.ts";
import { type Members, some, someValue } from "./dynamodb-inputs.ts";
import { mutateText, oneOf } from "./mutations.ts";

const PATHS = ["n", "s", "l", "l[0]", "m.n", "m['__proto__']", "ss", "g", "sk", "__proto__", '"constructor"'];
const LITERALS = ["1", "-1.50", "9.9e125", "'ab'", "''", "NULL", "[1, ['a']]", "{'__proto__': {'polluted': 1}}"];
const TOKENS = `( ) [ ] { } << >> , . : ; ? ' " -- /* - * = NOT AND OR IN IS SET FROM WHERE size(`.split(" ");

function someStatement(prng: Prng, isWrite: boolean): Members {
  const path = (): string => prng.pick(PATHS)!;
  const value = (): string => (prng.chance(0.2) ? "?" : prng.pick(LITERALS)!);
  const number = (): string => prng.pick(["0", "1", "2", "-1.5"])!;
  const key = (): string => `pk = '${prng.pick(["a", "b"])}' AND sk = ${number()}`;
  const condition = (depth = 2): string =>
    depth > 0 && prng.chance(0.4)
      ? `(${condition(depth - 1)} ${prng.pick(["AND", "OR", "AND NOT"])} ${condition(depth - 1)})`
      : oneOf(
          prng,
          () => `${path()} ${prng.pick(["=", "<>"])} ${value()}`,
          () => `${prng.pick(["sk", "n", "size(l)"])} ${prng.pick(["<", ">=", "BETWEEN -2 AND"])} ${number()}`,
          () => `${prng.pick(["sk", "n"])} IN [${some(prng, 3, number).join()}]`,
          () => `${path()} IS ${prng.pick(["MISSING", "NOT MISSING", "NULL"])}`,
          () => `${prng.pick(["contains", "begins_with"])}(${path()}, 'a')`,
        );
  const action = (): string =>
    oneOf(
      prng,
      () => `SET ${path()} = ${prng.pick([value, path])!()}`,
      () => `SET ${prng.pick(["n = n + n", "l = list_append(l, l)", "ss = set_delete(ss, <<'a', 'b'>>)"])}`,
      () => `REMOVE ${path()}`,
    );
  const where = (): string => `WHERE ${key()}${prng.chance(0.5) ? ` AND ${condition()}` : ""}`;
  const from = (): string => `SELECT ${prng.pick(["*", "*", path()])} FROM things`;
  const index = (): string => prng.pick(["", "", ".local", '."global"'])!;
  let text = isWrite
    ? oneOf(
        prng,
        () => `INSERT INTO things VALUE {'pk': 'c', 'sk': ${number()}, '__proto__': ${value()}}`,
        () => `UPDATE things ${some(prng, 2, action).join(" ")} ${where()}${prng.pick(["", " RETURNING ALL NEW *"])}`,
        () => `DELETE FROM things ${where()}`,
        () => `EXISTS(${from()} ${where()})`,
      )
    : oneOf(
        prng,
        () => `${from()} ${where()}`,
        () => `${from()}${index()} WHERE ${condition()}`,
        () => `${from()}${index()} WHERE pk IN ['a', 'b'] AND ${condition()} ORDER BY pk DESC`,
      );
  if (prng.chance(0.1)) text = mutateText(prng, text);
  if (prng.chance(0.1)) {
    const at = prng.below(text.length);
    text = text.slice(0, at) + ` ${prng.pick(TOKENS)} `.repeat(prng.pick([1, 1, 300, 1_000])!) + text.slice(at);
  }
  const parameters = (text.slice(0, 500).match(/\?/g) ?? []).map(() => someValue(prng));
  return { Statement: text, Parameters: parameters.length === 0 ? undefined : parameters };
}

export function somePartiQlRequest(prng: Prng): [action: string, request: Members] {
  const isWrite = prng.chance(0.5);
  const several = (): Members[] => some(prng, 3, () => someStatement(prng, isWrite !== prng.chance(0.03)));
  const capacity = { ReturnConsumedCapacity: prng.pick(["INDEXES", undefined]) };
  if (prng.chance(0.6))
    return ["ExecuteStatement", { ...capacity, ...someStatement(prng, isWrite), Limit: prng.pick([1, 2, undefined]) }];
  return prng.chance(0.5)
    ? ["BatchExecuteStatement", { ...capacity, Statements: several() }]
    : ["ExecuteTransaction", { ...capacity, TransactStatements: several(), ClientRequestToken: `${prng.below(9)}` }];
}
