/** Example solutions of the exercise "compare-clocks". */

import { compareClocks } from "../../clocks.ts";
import { type SolutionSet, edited } from "../solution-set.ts";

const FLAGS = `function compare(a, b) {
  const nodes = Object.keys({ ...a, ...b });
  const ahead = nodes.some((node) => (a[node] ?? 0) > (b[node] ?? 0));
  const behind = nodes.some((node) => (a[node] ?? 0) < (b[node] ?? 0));
  if (ahead && behind) return "concurrent";
  return ahead ? "after" : behind ? "before" : "equal";
}`;

const INCLUSION = `function includes(big, small) {
  for (const [node, count] of Object.entries(small)) {
    if (count > (big[node] || 0)) return false;
  }
  return true;
}
function compare(a, b) {
  if (includes(a, b)) return includes(b, a) ? "equal" : "after";
  return includes(b, a) ? "before" : "concurrent";
}`;

const DIFFERENCES = `function compare(a, b) {
  const difference = { ...a };
  for (const node in b) difference[node] = (difference[node] ?? 0) - b[node];
  const high = Math.max(0, ...Object.values(difference));
  const low = Math.min(0, ...Object.values(difference));
  if (high === low) return "equal";
  if (low === 0) return "after";
  return high === 0 ? "before" : "concurrent";
}`;

const flags = (piece: string, replacement: string): string => edited(FLAGS, piece, replacement);
const first = (statement: string): string => flags("  const nodes", `  ${statement}\n  const nodes`);
const counts = (read: string): string => FLAGS.replace(/\((\w)\[node\] \?\? 0\)/g, read);

export const compareClocksSolutions: SolutionSet = {
  styles: { flags: FLAGS, inclusion: INCLUSION, differences: DIFFERENCES },
  wrong: {
    "compares the totals": [compareClocks.starter, /must be "concurrent"/],
    "looks only at the first clock's nodes": [flags("{ ...a, ...b }", "a"), /must be "(before|concurrent)"/],
    "never says concurrent": [flags('"concurrent"', '"after"'), /must be "concurrent"/],
    "depends on the order of entries": [
      flags('"equal"', 'JSON.stringify(a) === JSON.stringify(b) ? "equal" : "concurrent"'),
      /must be "equal"/,
    ],
    "compares counts as text": [counts("String($1[node] ?? 0)"), /\d\d/],
  },
  subtle: {
    "takes an entry of 0 for a write": counts("($1[node] ?? -1)"),
    "cuts counts to 32 bits": counts("($1[node] | 0)"),
    "cuts counts to a byte": counts("($1[node] & 255)"),
    "knows six nodes": flags("Object.keys({ ...a, ...b })", '[..."ABCDEF"]'),
    "looks at ten entries": flags("...b })", "...b }).slice(0, 10)"),
    "calls clocks without a common node concurrent": first(
      'if (!Object.keys(a).some((node) => node in b)) return "concurrent";',
    ),
    "puts an empty clock before everything": first('if (Object.keys(a).length === 0) return "before";'),
    "pairs the entries by position if the nodes are the same": first(
      "const [x, y] = [a, b].map((clock) => Object.keys(clock).sort().join());" +
        "if (x === y) [a, b] = [Object.values(a), Object.values(b)];",
    ),
  },
  survivors: {
    flags: [
      {
        why: "Like 0, neither undefined nor -1 is greater than any count.",
        mutants: [
          "compare: some((node) => ([a[node] ?? 0 → a[node]]) > (b[node] ??",
          "compare: => (a[node] ?? [0 → (-1)]) > (b[node] ??",
          "compare: [node] ?? 0) < ([b[node] ?? 0 → b[node]]));",
          "compare: ) < (b[node] ?? [0 → (-1)]));",
        ],
      },
    ],
    differences: [
      {
        why: "The order of the arguments does not matter.",
        mutants: [
          "compare: high = Math.max([0, ...Objec…(difference) → ...Object.v…fference), 0]);",
          "compare: low = Math.min([0, ...Objec…(difference) → ...Object.v…fference), 0]);",
        ],
      },
    ],
  },
};
