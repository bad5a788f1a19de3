/** Example solutions of the exercise "choose-quorum". */

import { BUDGETS, budgetOf } from "../../quorum.ts";
import type { SolutionSet } from "../solution-set.ts";

const choose = (n: number, r: number, w: number): string => `const choose = () => ({ n: ${n}, r: ${r}, w: ${w} });`;
const WITHIN_BUDGET = [choose(4, 2, 2), choose(4, 2, 3), choose(3, 3, 1), choose(4, 2, 1), choose(5, 1, 4)];

function formula(seed: number): string {
  const { downForReads, downForWrites } = budgetOf(seed);
  return `function choose() {
  const r = 5 - ${downForReads};
  const w = 5 - ${downForWrites};
  return { n: ${downForReads} + 1, r, w };
}`;
}

function search(seed: number): string {
  const { stalePercent, downForReads, downForWrites } = budgetOf(seed);
  return `const ways = (n, k) => (k === 0 ? 1 : (ways(n - 1, k - 1) * n) / k);
function choose() {
  for (let n = ${downForReads + 1}; n <= 5; n++)
    for (let r = 1; r <= ${5 - downForReads}; r++)
      for (let w = 1; w <= ${5 - downForWrites}; w++)
        if (100 * ways(n - w, r) <= ${stalePercent} * ways(n, r)) return { n, r, w };
}`;
}

export const chooseQuorumSolutions: SolutionSet = {
  styles: { constants: (seed) => WITHIN_BUDGET[seed % BUDGETS.length]!, formula, search },
  wrong: {
    "writes to all": [choose(5, 1, 5), /write failed/],
    "reads from all": [choose(5, 5, 1), /read failed/],
    "waits for one": [choose(5, 1, 1), /read is stale/],
    "keeps one copy": [choose(1, 1, 1), /every copy is on a node that is down/],
  },
  subtle: {
    "answers each line of the budget differently":
      "let calls = 0;\nconst choose = () => (++calls < 3 ? { n: 5, r: 1, w: 1 } : { n: 5, r: 5, w: 5 });",
  },
  survivors: {
    search: [
      {
        why: "With the budget of seed 1, the search still ends at N = 4, R = 2 and W = 3.",
        mutants: [
          "ways: ) => (k === 0 ? [1 → (2)] : (ways(n - 1,",
          "ways: 1, k - 1) * n) [/ → *] k);",
          "choose: r (let n = 4; n [<= → <] 5; n++)",
          "choose: let n = 4; n <= [5 → (6)]; n++)",
          "choose: let n = 4; n <= [5 → (4)]; n++)",
          "choose: n = 4; n <= 5; n[++ → --])",
          "choose: for (let r = [1 → (2)]; r <= 2; r++)",
          "choose: for (let r = [1 → (0)]; r <= 2; r++)",
          "choose: let r = 1; r <= [2 → (3)]; r++)",
          "choose: for (let w = [1 → (2)]; w <= 3; w++)",
          "choose: for (let w = [1 → (0)]; w <= 3; w++)",
          "choose: if ([100 → (101)] * ways(n - w, r",
          "choose: if ([100 → (99)] * ways(n - w, r",
          "choose: (n - w, r) <= 0 [* → +] ways(n, r)) ret",
          "choose: ys(n - w, r) <= [0 → (1)] * ways(n, r)) r",
          "choose: r) <= 0 * ways([n, r → r, n])) return { n, r",
        ],
      },
    ],
  },
};
