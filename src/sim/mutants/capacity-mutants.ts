/** Deliberate bugs in the admission control of tables. Each names the scenario that catches it. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const UNTRUE = "A caller is told that an applied write was throttled.";
const EXCEEDS = "A table admits more than its capacity.";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-${name}` }) as const;

export const capacityMutants = mutantsIn<Mutant>({
  "core/tables/serving/serving.ts": {
    "retry-is-throttled": {
      trap: UNTRUE,
      bug: "The leader checks the capacity before it looks for the operation id.",
      ...by("throttling-is-no-outcome"),
      find: "this.#deduplicate(turn) ??",
      replace: "this.#meter(turn) ?? this.#deduplicate(turn) ??",
    },
    "throttling-is-logged": {
      trap: "A throttled write can never be retried.",
      bug: "The leader logs throttling like any other rejection.",
      ...by("throttling-is-no-outcome"),
      find: "return early && this.#refuse(turn, early);",
      replace:
        "if (early === undefined) return undefined;\n" +
        "const { operation } = turn.request;\n" +
        "turn.served.index = this.#pending.append({ rows: [], operation, failure: early.failure });\n" +
        'return "wait";',
    },
    "former-leader-throttles": {
      trap: UNTRUE,
      bug: "A leader throttles a write without proof that it still leads.",
      ...by("former-leader-throttles-no-retry"),
      find: "(leader.votesOfLease() ?? leader.votesOfRound(round)) === undefined",
      replace: "false",
    },
  },
  "core/tables/capacity/token-buckets.ts": {
    "every-leader-grants-a-burst": {
      trap: EXCEEDS,
      bug: "A new leader begins with a full bucket.",
      ...by("burst-is-spent-once"),
      find: "version > this.#elected.index",
      replace: "true",
    },
    "debt-is-forgiven": {
      trap: EXCEEDS,
      bug: "The bucket ignores what a large request cost beyond its replica's tokens.",
      ...by("burst-is-spent-once"),
      find: "saved + returned",
      replace: "saved + Math.max(0, returned)",
    },
  },
});
