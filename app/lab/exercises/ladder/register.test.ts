import { expect, test } from "vitest";
import { Prng } from "../../../../src/base/prng.ts";
import type { Observed, Operation } from "../format.ts";
import register from "./register.ts";

type Access = ReturnType<typeof register.requests>[number];
type Call = Operation<Access>;

function call(node: string, type: Access["type"], value: string | null, sent: number, replied?: number): Call {
  const body: Access = type === "read" ? { type } : { type, value: value! };
  const reply = replied === undefined ? undefined : { atMs: 0, steadyMs: 0, order: replied, result: value };
  return { id: "", node, body, isFinal: false, sent: { atMs: 0, steadyMs: 0, order: sent }, reply };
}

/** Checks after each reply, as the simulator does. */
function failureOf(calls: readonly Call[]): string | undefined {
  for (const order of calls.flatMap(({ reply }) => reply?.order ?? []).sort((a, b) => a - b)) {
    const operations = calls
      .filter(({ sent }) => sent.order < order)
      .map((each) => (each.reply && each.reply.order > order ? { ...each, reply: undefined } : each));
    const observed: Partial<Observed<Access>> = {
      operations,
      answered: operations.find(({ reply }) => reply?.order === order),
    };
    const violation = register.check(observed as Observed<Access>);
    if (violation !== undefined) return violation.says;
  }
  return undefined;
}

/** The definition itself: tries every order that respects real time. */
function hasOrder(left: readonly Call[], value: unknown = null): boolean {
  if (left.every(({ reply }) => reply === undefined)) return true;
  return left.some((next, i) => {
    if (left.some(({ reply }) => reply !== undefined && reply.order < next.sent.order)) return false;
    if (next.body.type === "write") return hasOrder(left.toSpliced(i, 1), next.body.value);
    return next.reply?.result === value && hasOrder(left.toSpliced(i, 1), value);
  });
}

test("the checker agrees with a search of all orders on 5,000 random histories with repeated values", () => {
  const random = Prng.fromNumber(1);
  const verdicts = Array.from({ length: 5_000 }, () => {
    const length = random.between(2, 9);
    const jittered = Array.from({ length: 2 * length }, (_, i) => i + 6 * (random.uint32() / 2 ** 32));
    const written: string[] = [];
    const calls = Array.from({ length }, (_, i) => {
      const [sent, replied] = jittered.slice(2 * i, 2 * i + 2).sort((a, b) => a - b) as [number, number];
      const type = random.chance(0.45) ? "write" : "read";
      if (type === "write") written.push(`v${random.below(3)}`);
      const value = type === "write" ? written.at(-1)! : random.pick([null, "v0", ...written, ...written].slice(-6))!;
      return call("A", type, value, sent, random.chance(0.2) ? undefined : replied);
    });
    const isAccepted = failureOf(calls) === undefined;
    if (isAccepted !== hasOrder(calls)) expect.fail(JSON.stringify(calls));
    return isAccepted;
  });
  for (const verdict of [true, false])
    expect(verdicts.filter((each) => each === verdict).length).toBeGreaterThan(1_000);
});

test.each([
  [
    [call("A", "write", "x", 0), call("B", "read", "x", 1, 2), call("C", "read", null, 3, 4)],
    'B’s read returned "x", but C’s later read returned the older null.',
  ],
  [
    [call("A", "write", "x", 0, 1), call("B", "write", "y", 2, 3), call("C", "read", "x", 4, 5)],
    'B’s write of "y" had finished, but C’s later read returned the older "x" ' +
      '(A’s write of "x" ended before B’s write of "y" began).',
  ],
  [
    [call("A", "read", "x", 0, 1), call("B", "write", "x", 2, 3)],
    'A’s read returned "x", which no client had written.',
  ],
])("failure %# names the operations that conflict", (calls, says) => {
  expect(failureOf(calls)).toBe(says);
});
