/** Deliberate bugs in log replicas, each with the scenario that catches it. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const LOST = "An acknowledged write is lost.";
const STUCK = "The tables are unavailable although a majority is up.";
const EMPTY = "A read finds none of the items.";
const FULL = "A small node's disk fills up.";

export const logReplicaMutants = mutantsIn<Mutant>({
  "core/tables/raft/log.ts": {
    "backfill-drops-later-entries": {
      trap: LOST,
      bug: "A log replica forgets the entries after its snapshot when that is installed.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-replaces-a-lost-voter",
      find: "this.isLogOnly && this.contains(at) ? this.entriesFrom(at.index + 1, Infinity) : []",
      replace: "[] as Entry[]",
    },
  },
  "core/tables/raft/replica.ts": {
    "log-replica-without-bound": {
      trap: FULL,
      bug: "A log replica is never full.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-at-its-bound",
      find: "this.log.weight >= this.host.logReplicaBytesMax",
      replace: "false",
    },
    "log-replica-drops-what-is-committed": {
      trap: LOST,
      bug: "A log replica drops committed entries that a full voter lacks.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-passes-on-its-entries",
      find: "this.log.dropUpTo(orders?.floor ?? 0);",
      replace: "this.log.dropUpTo(Infinity);",
    },
    "log-replica-never-campaigns": {
      trap: STUCK,
      bug: "A log replica that alone has the newest entries does not pass them on.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-passes-on-its-entries",
      find: "return log.isLogOnly && this.#couldWin &&",
      replace: "return false &&",
    },
  },
  "core/tables/raft/leader.ts": {
    "log-replica-serves": {
      trap: EMPTY,
      bug: "A log replica that has won an election serves requests.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-passes-on-its-entries",
      find: "if (log.isLogOnly) return this.#handOver();",
    },
    "log-replica-stays-leader": {
      trap: STUCK,
      bug: "A log replica that has won an election never hands over.",
      caughtBy: ["scenario", "log-replica"],
      scenario: "table-log-replica-passes-on-its-entries",
      find: "if (log.isLogOnly) return this.#handOver();",
      replace: "if (log.isLogOnly) return;",
    },
    "bound-blocks-reconfiguration": {
      trap: STUCK,
      bug: "A log replica at its bound gets no configuration entries either.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-at-its-bound",
      find: "return commitIndex < Math.max(config.index, this.#noOpIndex);",
      replace: "return false;",
    },
  },
  "core/tables/raft/reconfiguration.ts": {
    "new-voter-waits-for-its-copy": {
      trap: "Writes stay on too few disks until a whole copy has been made.",
      bug: "A new voter never begins as a log replica.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-replaces-a-lost-voter",
      find: "this.#hurry(nodes);",
    },
  },
  "core/tables/serving/requests.ts": {
    "log-replica-serves-eventual-reads": {
      trap: EMPTY,
      bug: "A log replica answers eventual reads from its empty rows.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-survives-a-crash",
      find: "log.hasRows && !replica.isDoubtful",
      replace: "log.takesEntries && !replica.isDoubtful",
    },
  },
  "core/tables/recovery/recovery.ts": {
    "recovery-from-a-log-replica": {
      trap: "A recovery loses all items, although a copy is reachable.",
      bug: "A survey reports a log replica as a copy.",
      caughtBy: ["scenario", "recovery"],
      scenario: "table-log-replica-is-no-copy",
      find: "const last = log.hasRows ?",
      replace: "const last = log.takesEntries ?",
    },
    "plan-ignores-a-gap": {
      trap: STUCK,
      bug: "A plan counts the vote of a log replica whose log no copy can continue.",
      caughtBy: ["scenario"],
      scenario: "table-log-replica-has-a-gap",
      find: " && !isAhead(reply)",
    },
  },
});
