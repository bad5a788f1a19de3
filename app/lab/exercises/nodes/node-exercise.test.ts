import { expect, test } from "vitest";
import { check } from "../check.ts";
import { nodeExercise } from "./node-exercise.ts";

const PLAIN = { title: "", task: [], starter: "", faults: [], requests: () => [{ type: "a" }], check: () => undefined };
const checkWith = async (fields: object, body = "reply(r, null);") =>
  check(nodeExercise({ ...PLAIN, ...fields }), `function onRequest(r) { ${body} }`, 1, undefined, { effort: 0.002 });
const expecting = (accepts: unknown) => ({ expected: () => ({ words: "a list", test: accepts }) });
const mistyped = (): never => {
  throw new ReferenceError("lsit is not defined");
};

test.each([
  ["throws", (list: unknown[]) => list.length > 0, /needs a list.*given null.*exercise's test threw TypeError/],
  ["returns undefined", (list: unknown[] | null) => list?.every(Boolean), /needs a list.*given null/],
])("a reply is not accepted if its test %s", async (_, accepts, words) => {
  expect(await checkWith(expecting(accepts))).toMatchObject({
    outcome: "failed",
    summary: expect.stringMatching(words) as unknown,
  });
});

test.each([
  [{ check: () => ({ promise: "", says: "", about: ["A"] }) }, /`about` is an array/],
  [expecting(undefined), /`expected` must return/],
  [expecting(() => Promise.resolve(false)), /must not be async/],
  [expecting(mistyped), /`expected\(\).test` threw ReferenceError/],
  [{ functions: { enter: { signature: "()", says: "", run: mistyped } } }, /`functions.enter.run` threw/],
  [{ functions: { enter: { signature: "enter()", says: "" } } }, /without the name/],
  [{ finalRequests: () => [{ type: "a" }] }, /`finalRequests` must return/],
  [{ finalRequests: () => [{ node: "Z", body: { type: "a" } }] }, /`finalRequests` must return/],
])("a mistake of the exercise is not held against the solution (%#)", async (fields, words) => {
  await expect(checkWith(fields, "try { reply(r, null); enter(); } catch {}")).rejects.toMatchObject({
    code: "bad-exercise",
    message: expect.stringMatching(words) as unknown,
  });
});
