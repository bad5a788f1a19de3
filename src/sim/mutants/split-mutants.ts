/** Deliberate bugs in splits and in commits across groups; see `mutants.ts`. Each names a scenario that catches it. */

import { type Mutant, mutantsIn } from "./mutants.ts";

export const splitMutants = mutantsIn<Mutant>({
  "core/tables/partitions/catalog-sync.ts": {
    "lost-reservation-stays": {
      trap: "A partition that was recovered from nothing never splits again.",
      bug: "Its reports rank below the reservations of its lost era.",
      caughtBy: ["scenario", "convergence"],
      scenario: "split-reserved-by-a-lost-era",
      find: ", ...lost.map((each) => `${each.order}+`)",
    },
    "narrowed-range-drops-writes": {
      trap: "After both sides of a network partition have recovered, acknowledged writes are neither kept nor listed.",
      bug: "A group deletes the items that another history's split has taken from it, without handing them in.",
      caughtBy: ["scenario", "recovery"],
      scenario: "split-on-the-other-side",
      find: "if (before !== undefined && route.to < before.to) {",
      replace: "if (before !== undefined && route.to < before.from) {",
    },
    "recovered-home-accepts-retries": {
      trap: "A retry after a recovery is applied twice in the other groups.",
      bug: "A recovered partition takes an operation that it has lost for a new one.",
      caughtBy: ["scenario"],
      scenario: "commit-lost-by-a-recovery",
      find: "if (partitionIn(log.rows)?.era !== era)",
      replace: "if (false)",
    },
  },
  "core/tables/partitions/stalled-locks.ts": {
    "stalled-lock-is-ignored": {
      trap: "On a full disk, a read shows half of a transaction.",
      bug: "A read passes a lock without asking whether its transaction is committed.",
      caughtBy: ["scenario"],
      scenario: "commit-stalls-on-a-failing-disk",
      find: "isAnswered: this.#open.length === 0",
      replace: "isAnswered: true",
    },
  },
  "core/tables/serving/serving.ts": {
    "step-is-answered-before-it-is-copied": {
      trap: "After one of two servers is restored, the accounts no longer add up.",
      bug: "The only voter of a partition replies to a step of a transaction before any copy has it.",
      caughtBy: ["scenario"],
      scenario: "commit-waits-for-a-copy",
      find: "if (isStepOfTransaction(request) && !this.#leader.isCopied(index)) continue;",
    },
  },
  "core/tables/partitions/receipts.ts": {
    "half-applied-is-not-named": {
      trap: "After a recovery the accounts no longer add up, and `leftBehind()` is empty.",
      bug: "A recovered group does not ask the others to compare their receipts.",
      caughtBy: ["scenario", "recovery"],
      scenario: "commit-lost-by-a-recovery",
      find: "if (isAudit === true) return [AUDIT.row({}, index)];",
    },
    "late-audit-sees-nothing": {
      trap: "A half-applied transaction is not listed if its other partition is recovered much later.",
      bug: "A recovered group does not record which indexes it has lost.",
      caughtBy: ["scenario"],
      scenario: "commit-lost-before-a-late-audit",
      find: "this.#recordGap();",
    },
    "audit-is-throttled": {
      trap: "A half-applied transaction in a table with a small capacity is never listed.",
      bug: "The audit's reads use the table's capacity.",
      caughtBy: ["scenario"],
      scenario: "commit-lost-in-a-throttled-table",
      find: "get, { isFree: true });",
      replace: "get);",
    },
  },
  "core/tables/partitions/gate.ts": {
    "split-freezes-nothing": {
      trap: "A write during a split is lost.",
      bug: "Writes to the moving side are not held back.",
      caughtBy: ["scenario"],
      scenario: "split-holds-back-a-write",
      find: "return frozenFrom !== undefined && scope.some((address) => hashIn(address) >= frozenFrom);",
      replace: "return false;",
    },
    "split-admits-new-locks": {
      trap: "A transaction during a split is half applied.",
      bug: "Intents are not held back during a split.",
      caughtBy: ["scenario"],
      scenario: "split-holds-back-a-transaction",
      find: "return frozenFrom !== undefined || now < this.#priorityUntil;",
      replace: "return now < this.#priorityUntil;",
    },
    "write-ignores-locks": {
      trap: "A transaction overwrites a concurrent write.",
      bug: "Only reads and transactions wait for locks.",
      caughtBy: ["scenario"],
      scenario: "commit-holds-back-a-write",
      find: "if (scope.some((address) => locks.has(address)))",
      replace: 'if ((request.kind === "get" || isPrepare(request)) && scope.some((address) => locks.has(address)))',
    },
    "read-ignores-locks": {
      trap: "A committed transaction appears group by group.",
      bug: "Strong reads do not wait for locks.",
      caughtBy: ["scenario"],
      scenario: "commit-loses-its-coordinator",
      find: "if (scope.some((address) => locks.has(address)))",
      replace: 'if (request.kind !== "get" && scope.some((address) => locks.has(address)))',
    },
    "commit-after-abort": {
      trap: "A slow transaction is half applied.",
      bug: "The home group commits an attempt that it has aborted.",
      caughtBy: ["scenario"],
      scenario: "commit-arrives-after-its-abort",
      find: "    if (abort !== undefined && pending.indexOf(abort) !== undefined) return ELSEWHERE;\n",
    },
    "export-ignores-locks": {
      trap: "An export has half of a transaction.",
      bug: "A snapshot is taken while intents are open.",
      caughtBy: ["scenario"],
      scenario: "commit-holds-back-an-export",
      find: "(intents > 0 || (this.#pending.weight > 0 && !isFailing))",
      replace: "this.#pending.weight > 0",
    },
    "partition-forgets-silently": {
      trap: "A late retry is applied twice.",
      bug: "A partition assumes that it remembers every operation.",
      caughtBy: ["scenario"],
      scenario: "split-table-forgets-an-operation",
      find: "return this.#splitter === undefined || since === Infinity ? since : localSince(this.#stamps, since);",
      replace: "return this.#splitter === undefined ? since : Infinity;",
    },
  },
  "core/tables/partitions/groups.ts": {
    "recovery-skips-unlisted-groups": {
      trap: "After a recovery, a transaction stays open forever, and left-behind items are never listed.",
      bug: "A recovery considers only the groups in the catalog.",
      caughtBy: ["scenario"],
      scenario: "split-lost-by-a-recovery",
      find: "[...this.all.keys(), ...this.routes!",
      replace: "[...this.inUse.map(({ replica }) => replica.group), ...this.routes!",
    },
    "abandoned-group-ignores-surveys": {
      trap: "A plan asks for a recovery that is always refused, and the items of a lost split are never listed.",
      bug: "A voter that has deleted an abandoned group does not tell the other copies that it no longer leads.",
      caughtBy: ["scenario"],
      scenario: "split-abandoned-by-its-only-voter",
      find: 'if (message.type === "survey" && !this.all.has(message.group)) this.#denyLeading(message);',
    },
  },
  "core/tables/partitions/descriptor.ts": {
    "outdated-route-served": {
      trap: "An item is read from a group that no longer has it.",
      bug: "A group does not compare the route with its range.",
      caughtBy: ["scenario"],
      scenario: "split-outlives-an-old-route",
      find: "route?.to === descriptor.to && route.version",
      replace: "route?.version",
    },
  },
  "core/tables/partitions/splitter.ts": {
    "idle-partition-retries-its-split": {
      trap: "An idle cluster copies a partition at an arbitrary later time.",
      bug: "A failed split is tried again at any wake-up of the leader.",
      caughtBy: ["scenario", "quiet"],
      scenario: "split-retry-waits-for-a-request",
      find: " || this.sampler.isIdle",
    },
    "split-moves-locked-items": {
      trap: "A prepared write stays in the parent.",
      bug: "A split does not wait for open intents.",
      caughtBy: ["scenario"],
      scenario: "split-waits-for-a-lock",
      find:
        "yield { at: host.now + DRAIN_MS, until: () => this.#open.intents === 0 };\n" +
        "    if (this.#open.intents > 0) return false;\n",
    },
    "parent-keeps-moved-items": {
      trap: "Scans and exports have an item twice.",
      bug: "The moved side is not deleted.",
      caughtBy: ["scenario"],
      scenario: "split-moves-half-of-the-items",
      find: "const moved = descriptor === undefined ?",
      replace: "const moved = descriptor !== null ?",
    },
  },
  "core/tables/partitions/split-seeds.ts": {
    "child-forgets-operations": {
      trap: "A retry after a split is applied twice.",
      bug: "The new group inherits no operation ids.",
      caughtBy: ["scenario"],
      scenario: "split-passes-on-operation-ids",
      find: "    ...page,\n",
      replace: "    ...page,\n    outcomes: [],\n    digests: [],\n",
    },
  },
  "core/tables/partitions/catalog.ts": {
    "abandoned-group-deleted-unread": {
      trap: "A restored server makes every node delete a partition that has served.",
      bug: "A group whose split was given up is deleted, whatever it has.",
      caughtBy: ["scenario"],
      scenario: "split-catalog-restored-to-a-reservation",
      find: "servedIn === undefined || servedIn === entry.handedIn",
      replace: "true",
    },
    "abandoned-split-kept": {
      trap: "An interrupted split leaves a group behind.",
      bug: "Reservations are never retired.",
      caughtBy: ["scenario"],
      scenario: "split-loses-its-leader",
      find: "each.parent === parent && each.order < order",
      replace: "each.parent === 0 && parent === 0 && each.order < order",
    },
  },
  "core/tables/partitions/open-transactions.ts": {
    "new-leader-forgets-locks": {
      trap: "Prepared items are overwritten after an election.",
      bug: "A new leader does not load the open intents.",
      caughtBy: ["scenario"],
      scenario: "commit-outlives-the-participants-leader",
      find: "...pending.view.within(INTENTS), ",
    },
    "participant-aborts-alone": {
      trap: "A committed transaction is half applied.",
      bug: "A participant aborts whatever the home group replies.",
      caughtBy: ["scenario"],
      scenario: "commit-found-by-its-participant",
      find: "!isFailed(outcome) && outcome.failed === undefined",
      replace: "false",
    },
    "decision-deleted-early": {
      trap: "A committed transaction is half applied.",
      bug: "The home group deletes its decision and its receipt without waiting for the participants.",
      caughtBy: ["scenario"],
      scenario: "commit-loses-its-coordinator",
      find: "for (let groups = participantsIn(row);",
      replace:
        "this.#pending.append({ rows: [[RECEIPTS + id, null, log.last.index + 1, 0]] });\n" +
        "for (let groups: number[] = [];",
    },
  },
  "core/tables/partitions/two-phase-commit.ts": {
    "doubtful-commit-aborted": {
      trap: "A transaction that timed out is half applied.",
      bug: "The coordinator aborts although the home group may have committed.",
      caughtBy: ["scenario"],
      scenario: "commit-whose-reply-is-late",
      find: "if (!mayTakeEffect(decided)) abort();",
      replace: "abort();",
    },
    "participant-vote-ignored": {
      trap: "A transaction is applied although a condition failed.",
      bug: "The coordinator drops the votes.",
      caughtBy: ["scenario"],
      scenario: "commit-with-a-failed-condition",
      find: 'vote = combined(vote, result, request.kind === "batch");',
      replace: "vote = {};",
    },
  },
  "core/tables/partitions/merged-changes.ts": {
    "feed-skips-to-the-split": {
      trap: "A slow feed misses changes.",
      bug: "The position in a new group always begins at its split.",
      caughtBy: ["scenario"],
      scenario: "split-behind-a-slow-feed",
      find: "Number(index) > target.bornAt ?",
      replace: "index !== undefined ?",
    },
  },
  "core/tables/partitions/merged-pages.ts": {
    "merged-page-skips-an-item": {
      trap: "A scan misses items.",
      bug: "A full page continues after the first item that did not fit.",
      caughtBy: ["scenario"],
      scenario: "split-moves-half-of-the-items",
      find: "next: entries[i - 1]!.cursor",
      replace: "next: cursor",
    },
  },
});
