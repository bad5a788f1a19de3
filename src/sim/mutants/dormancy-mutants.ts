/** Deliberate bugs in how members become dormant, are forgotten, and return. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string) => ({ caughtBy: ["scenario", "dormancy"], scenario }) as const;

const STALE = "A member that returns answers reads from its old copy.";

export const dormancyMutants = mutantsIn<Mutant>({
  "core/dynamo/membership/dormancy.ts": {
    "dormant-at-once": {
      trap: "Every reload moves data.",
      bug: "The chosen time is ignored.",
      ...by("dormant-and-back"),
      find: "return absence.silentMs >= chosenMs + turnMs;",
      replace: "return absence.silentMs >= turnMs;",
    },
    "offline-tab-judges": {
      trap: "A tab that comes back online unsettles the whole ring.",
      bug: "A node declares others dormant although it reaches nobody.",
      ...by("offline-tab-judges-nobody"),
      find: "!present.some(isServer) || reached.some(isServer) || 2 * reached.length > present.length",
      replace: "true",
    },
    "witnesses-ignored": {
      trap: "One broken link takes a member out of the ring again and again.",
      bug: "A witness that still hears the member does not stop the verdict.",
      ...by("offline-tab-judges-nobody"),
      find: "if (alive && absence !== undefined) {",
      replace: "if (alive && absence === undefined) {",
    },
    "keeper-never-waits": {
      trap: "A short absence moves data instead of leaving hints.",
      bug: "A keeper declares every absent member dormant within seconds.",
      ...by("newcomer-after-visitors"),
      find: "hasTabs && this.#arrivalAt < since ?",
      replace: "hasTabs && this.#arrivalAt < since && false ?",
    },
    "dormant-never-sought": {
      trap: "The two sides of a healed partition stay apart for ever.",
      bug: "Dormant members are not dialled although no server could introduce them.",
      ...by("dormant-on-both-sides"),
      find: ".slice(0, SOUGHT_MAX)",
      replace: ".slice(0, 0)",
    },
  },
  "core/dynamo/membership/gossip.ts": {
    "restart-hides-dormancy": {
      trap: STALE,
      bug: "A member whose restart has replaced its dormant entry is not told of that entry.",
      ...by("dormant-tabs-of-a-keeper"),
      find: "own === undefined ? [] : replacedUnseen(own, members)",
      replace: "own === undefined ? [] : replacedUnseen(own, [])",
    },
  },
  "core/dynamo/membership/local-membership.ts": {
    "forgotten-unaware": {
      trap: STALE,
      bug: "A member that was forgotten returns as if it had never been away.",
      ...by("forgotten-and-back"),
      find: ": mayBeForgotten(view, others)",
      replace: ": mayBeForgotten(view, [])",
    },
  },
  "core/dynamo/requests/request-quorum.ts": {
    "owners-shrink-with-the-ring": {
      trap: "A put with pw=2 is acknowledged by one node.",
      bug: "Dormant members do not count for the number of owners that a caller may insist on.",
      ...by("dormant-tabs-of-a-keeper"),
      find: "owners + dormant,",
      replace: "owners + 0 * dormant,",
    },
  },
  "core/dynamo/transfer/transfer.ts": {
    "waits-for-dormant-holders": {
      trap: "A newcomer never finishes joining.",
      bug: "A partition whose holders are all dormant is awaited for ever.",
      ...by("newcomer-without-holders"),
      find: "view !== undefined && lacksAMember(view) &&",
      replace: 'view?.members.some(({ departure }) => departure?.standing === "removed") === true &&',
    },
  },
  "core/extensions/tombstones/reaping.ts": {
    "reaped-without-the-dormant": {
      trap: "A deleted value returns with a dormant member.",
      bug: "Dormant members are left out of the proof.",
      ...by("dormant-keeps-tombstones"),
      find: "const remaining = remainingMembers(ring.view);",
      replace: "const remaining = remainingMembers(ring.view).filter((member) => !isDormant(member));",
    },
  },
  "core/tables/tables.ts": {
    "dormant-founders-ignored": {
      trap: "A seat is sold twice.",
      bug: "The tables take dormant members for departed ones, and are founded a second time.",
      ...by("table-dormant-founders"),
      find: ".filter((member) => !hasDeparted(member))",
      replace: ".filter((member) => member.departure === undefined)",
    },
  },
});
