import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TextHistory } from "./text-history.ts";

const START = JSON.stringify(Array.from({ length: 2_000 }, (_, n) => `item ${n}`));

test("each text is read as it was added, in any order", async () => {
  const edit = fc.tuple(fc.nat(START.length), fc.nat(300), fc.string({ unit: "binary" }));
  const property = fc.property(fc.array(fc.array(edit, { maxLength: 4 })), (changes) => {
    const history = new TextHistory();
    let text = START;
    const added = changes.map((edits) => {
      for (const [at, length, inserted] of edits) text = text.slice(0, at) + inserted + text.slice(at + length);
      return [text, history.add(text)] as const;
    });
    return [...added, ...added.toReversed()].every(([given, read]) => read() === given);
  });
  await fc.assert(property, { numRuns: 30 });
});

test("a text that changes at both ends takes little memory", () => {
  const history = new TextHistory();
  for (let n = 0; n < 100; n++) history.add(`${n}${START}${n}`);
  expect(history.bytes).toBeLessThan(8 * START.length);
});
