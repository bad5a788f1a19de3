/** Deliberate bugs in the lending of actors (`core/dynamo/replica/lent-actors.ts`); see `mutants.ts`. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string) => ({ caughtBy: ["scenario"], scenario }) as const;

export const lendingMutants = mutantsIn<Mutant>({
  "core/dynamo/replica/lent-actors.ts": {
    "lent-actor-never-returns": {
      trap: "A script that runs every minute grows a clock without end.",
      bug: "Every loan has a new actor.",
      ...by("scripts-borrow-an-actor"),
      find: "this.#pools.get(name) ?? []",
      replace: "[] as Dot[]",
    },
  },
  "core/dynamo/replica/replica.ts": {
    "lent-dot-skips-others": {
      trap: "A value disappears although no write has seen it.",
      bug: "A coordinator mints a lent dot without knowing the dots before it.",
      ...by("lent-dot-follows-an-unknown-one"),
      find: "if (skipsDots(all, write)) return",
      replace: "if (skipsDots(all, write) && false) return",
    },
  },
  "core/dynamo/requests/forwarding.ts": {
    "late-loan-accepted": {
      trap: "A value that was replaced returns.",
      bug: "A put takes a lent dot although another coordinator has been sent its own.",
      ...by("loan-arrives-late"),
      find: "if (forwarded.attempts > 1 && result.outcome",
      replace: "if (forwarded.attempts > Infinity && result.outcome",
    },
  },
  "core/dynamo/requests/put-coordinator.ts": {
    "borrower-uploads-twice": {
      trap: "A large value crosses a slow line twice.",
      bug: "The lender does not keep the value.",
      ...by("scripts-borrow-an-actor"),
      find: "        this.#held.hold(put.key, put.write);\n",
    },
  },
});
