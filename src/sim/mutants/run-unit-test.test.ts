import { expect, test } from "vitest";
import { mutantNamed, runTest } from "./run-mutated.ts";

const mutant = mutantNamed("last-minute-forgets-late");
const unit = mutant.test!;

test("a unit test catches its mutant and passes without it", async () => {
  expect((await runTest(mutant, unit)).failed).toMatchObject([{ invariant: "test" }]);
  expect(await runTest(undefined, unit)).toEqual({ seeds: 1, failed: [] });
});

test("a missing test is not a catch", async () => {
  await expect(runTest(mutant, { ...unit, title: "no such title" })).rejects.toThrow('"no such title" is missing');
});

test("a patch that does not compile or load is not a catch", async () => {
  await expect(runTest({ ...mutant, replace: "if (" }, unit)).rejects.toThrow("Transform failed");
  const throwing = { ...mutant, find: "export class", replace: 'throw new Error("at load");\nexport class' };
  await expect(runTest(throwing, unit)).rejects.toThrow(/^no test .* ran: at load/);
});
