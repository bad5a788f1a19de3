/** Deliberate bugs that show only where two features meet. Each names the scenario or the seed that catches it. */

import { type Mutant, mutantsIn } from "./mutants.ts";

export const combinedMutants = mutantsIn<Mutant>({
  "core/tables/group.ts": {
    "new-group-distrusts-a-restored-disk": {
      trap: "After a server is restored from a backup, each split makes half of a table unavailable.",
      bug: "A group that was created after the restore takes the old disk for its own.",
      caughtBy: ["scenario"],
      scenario: "split-after-a-restored-backup",
      find: "this.#divergence!.ignoreRollback();",
      replace: ";",
    },
  },
  "core/tables/recovery/recovery.ts": {
    "plan-ignores-the-logs-configuration": {
      trap: "No leader is ever elected, and the plan says that the tables need no recovery.",
      bug: "A copy counts as a possible leader although the configuration in its log has no quorum.",
      caughtBy: ["scenario", "convergence"],
      scenario: "table-voter-with-an-older-configuration",
      find: " || lacksQuorum",
    },
    "outdated-voter-can-lead": {
      trap: "No leader is ever elected after a restore, and the plan says that the tables need no recovery.",
      bug: "A voter counts as a possible leader although its log lacks a committed configuration.",
      caughtBy: ["scenario", "served"],
      scenario: "table-restored-voters-lack-a-configuration",
      find: "!candidates.every(isOutdated)",
      replace: "candidates.length > 0",
    },
    "dismissed-voter-votes-for-any-log": {
      trap: "No leader is ever elected after a restore, and the plan says that the tables need no recovery.",
      bug: "The plan counts the vote of a dismissed voter that is ahead of every candidate.",
      caughtBy: ["scenario", "recovery"],
      scenario: "table-dismissed-voter-refuses-its-vote",
      find: " ?? reply.dismissedAt",
    },
    "outsider-can-lead": {
      trap: "The tables stay unavailable after a restore, and the plan says that they need no recovery.",
      bug: "A copy counts as a possible leader although its own log gives it no vote.",
      caughtBy: ["scenario"],
      scenario: "table-restored-follower-needs-a-recovery",
      find: " && isOutsider !== true",
    },
    "voter-without-a-log-can-lead": {
      trap: "A partition stays unavailable after a restore, and the plan says that it needs no recovery.",
      bug: "Any copy counts as a possible leader, even one without a vote.",
      caughtBy: ["scenario"],
      scenario: "split-group-lost-with-a-restored-disk",
      find: "hasCandidate = !candidates.every(isOutdated);",
      replace: "hasCandidate = sound.length > 0;",
    },
  },
  "core/tables/partitions/two-phase-commit.ts": {
    "participant-gets-no-guards": {
      trap: "A guest locks items outside its partition keys.",
      bug: "The coordinator leaves the guest's guards to the home group.",
      caughtBy: ["guest-rights"],
      combination: { workloads: "guests,splits", seed: 11 },
      find: "const guards = request.guards?.filter((_, position) => positions.includes(position));",
      replace: "const guards = undefined;",
    },
    "home-gets-no-guards": {
      trap: "A guest writes another person's item, in a transaction with one of its own.",
      bug: "The coordinator takes the guest's guards as checked once the participants have prepared.",
      caughtBy: ["guest-rights", "no-leak"],
      combination: { workloads: "guests,splits", seed: 11 },
      find: "const commit = { ...request, route:",
      replace: "const commit = { ...request, guards: undefined, route:",
    },
    "throttled-participant-is-skipped": {
      trap: "A transaction on a table with a capacity is half applied.",
      bug: "A participant that is throttled counts as prepared.",
      caughtBy: ["serializable", "no-lost-write"],
      combination: { workloads: "splits", seed: 3 },
      find: "else if (REJECTIONS.includes(",
      replace: 'else if (result.failure.code === "throttled") continue;\n    else if (REJECTIONS.includes(',
    },
  },
});
