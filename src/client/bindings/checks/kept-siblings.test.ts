/** Tests what the check of a plain bucket is shown when a guest's put leaves siblings in place. */

import { expect, test } from "vitest";
import { utf8Encode } from "../../../base/bytes.ts";
import { type ValueChecks, checkPut } from "../../../core/extensions/access/value-checks.ts";
import type { Actor, Key, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../../core/dynamo/protocol/message.ts";
import { withDeadline } from "../../../core/dynamo/replica/deadline.ts";
import { EMPTY } from "../../../core/dynamo/replica/dvvset.ts";
import { mint } from "../../../core/dynamo/replica/mint.ts";
import { COMMON } from "../../values/version-order.ts";
import { changesOf } from "./changes.ts";
import { valueReading } from "./readings.ts";

const version = (n: number) => ({
  value: utf8Encode(`${n}`),
  context: [],
  operation: `${n}`.repeat(32) as OperationId,
  actor: `${n}`.repeat(48) as Actor,
  at: n,
  w: undefined,
});
const covering = (...numbers: number[]) => numbers.map((n) => ({ actor: version(n).actor, counter: 1 }));
const UPDATE: ClientWrite = { ...version(3), context: covering(2), siblingsMax: 1, spared: [version(1).operation] };

/** Checks a put of a key with the siblings 1 and 2, by a rule that refuses everything. */
function refused(write: ClientWrite, newest: Partial<ClientWrite> = {}) {
  const stored = [version(1), { ...version(2), ...newest }];
  const before = stored.reduce((set, each) => mint(set, each, each.actor!, 0).set, EMPTY);
  const previous: unknown[] = [];
  const checks: ValueChecks = {
    names: ["counts"],
    issuesOf(checked) {
      for (const change of changesOf(checked, valueReading({}), true)) previous.push(change.previous);
      return "refused";
    },
  };
  const verdict = checkPut(checks, "counts/a" as Key, write, before, { writer: undefined as never, wall: 10 });
  return { previous: new Set(previous), verdict };
}

test("an update that leaves a hidden sibling is checked against the shown value only", () => {
  expect(refused(UPDATE).previous).toEqual(new Set([2]));
  expect(refused({ ...UPDATE, context: [] }).previous).toEqual(new Set([2]));
});

test.each<[string, Partial<ClientWrite>, Partial<ClientWrite>]>([
  ["replaces it", { context: covering(1, 2) }, {}],
  ["is a delete", { value: null }, {}],
  ["is dated before it", { at: 0 }, {}],
  ["sorts before it as an initial value", { operation: COMMON.padEnd(32, "3") as OperationId }, {}],
  ["would hide it for longer", {}, { value: withDeadline(version(2).value, 1_000) }],
])("a put is also checked against the older sibling if the put %s", (_, change, newest) => {
  expect(refused({ ...UPDATE, ...change }, newest).previous).toEqual(new Set([1, 2]));
});

test("a refused update has lost a race only if it leaves a sibling that it does not spare", () => {
  expect(refused(UPDATE).verdict).toEqual({ issues: "refused" });
  expect(refused({ ...UPDATE, context: [] }).verdict).toMatchObject({ write: { siblingsMax: 0 } });
});
