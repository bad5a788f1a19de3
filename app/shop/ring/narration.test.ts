import { expect, test } from "vitest";
import { narrate } from "./narration.ts";

test("the sentence about a write names every node that took a hint", () => {
  const hints = { A: [], E: ["C"], D: ["B"] };
  const { sentence } = narrate(
    { kind: "write", operation: "1", coordinator: "A", answered: ["A", "D"], needed: 2, outcome: "met" },
    {
      self: "A",
      labelOf: (node) => node,
      owners: ["A", "B", "C"],
      shareOf: () => 0.2,
      arrivalsOf: (operation) => Object.entries(hints).map(([node, hintFor]) => ({ node, operation, hintFor })),
    },
  );
  expect(sentence).toContain("from D; the fallback E took a hint for C; the fallback D took a hint for B.");
});
