/** Bugs that keep members from becoming equal, or make a read too confident. Most name the judge of days. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (title: string) => ({ caughtBy: ["test"], test: { file: "sim/stores/days/days.test.ts", title } }) as const;
const BELOW = by("below the budget, members that meet become equal, and no confident read lacks a write");
const BEYOND = by("beyond the budget, the data is spread, and no confident read lacks a write");

export const daysMutants = mutantsIn<Mutant>({
  "core/extensions/copies/copies.ts": {
    "only-held-partitions-are-fetched": {
      trap: "A device that missed yesterday never gets the changes that are on the other screen.",
      bug: "A round fetches only the partitions that this member holds.",
      ...BELOW,
      find: "this.pull.start(node, wanted);",
      replace: "this.pull.start(node, wanted.filter((partition) => holds(own, partition)));",
    },
  },
  "core/extensions/copies/copy-budget.ts": {
    "copies-outlast-the-budget": {
      trap: "Every phone stores all data of a large cluster.",
      bug: "A member whose records exceed the budget stops fetching copies, but keeps those that it has.",
      ...BEYOND,
      find: 'this.#state === "exceeds" || view === undefined',
      replace: "view === undefined",
    },
  },
  "core/extensions/copies/witness.ts": {
    "silence-counts-as-heard": {
      trap: "A device writes behind a dead link and closes, and the others call their lists complete.",
      bug: "A member counts as heard until just after its loss is noticed, instead of until its last message.",
      ...BELOW,
      find: "this.#env.now - silentMs + this.#offsetMs",
      replace: "this.#env.now + 3_000 + this.#offsetMs",
    },
  },
  "client/offline/awaited-members.ts": {
    "lone-visit-is-overlooked": {
      trap: "A key that another device wrote alone reads as missing, with `reached: true`.",
      bug: "An absent member is not awaited if the ring has ever had its writes.",
      ...BELOW,
      find: "const isUnheard = !covers(heard, visitors.get(node), visits.since);",
      replace: "const isUnheard = heard === undefined;",
    },
  },
  "client/offline/device-links.ts": {
    "partner-is-awaited-for-ever": {
      trap: "An application whose partners have left for good is never live again.",
      bug: "The week is counted in the wrong unit.",
      ...BELOW,
      find: "LEFT_MS: Millis = 7 * 86_400_000",
      replace: "LEFT_MS: Millis = 7_000 * 86_400_000",
    },
  },
  "host/driver/hand-in.ts": {
    "closed-tab-is-not-merged": {
      trap: "Tomorrow's tab shows a live list without what the browser's other tab wrote last.",
      bug: "A closed tab's disk is marked as merged without being read.",
      caughtBy: ["test"],
      test: { file: "client/store/hand-in.test.ts", title: "is ready once it has the later writes" },
      find: "await this.#merge(tab);",
    },
  },
});
