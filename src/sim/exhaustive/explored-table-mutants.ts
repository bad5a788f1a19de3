/** Deliberate bugs in tables, each with the world of `explored-table-worlds.ts` that must catch it. */

import { mutantsIn } from "../mutants/mutants.ts";
import type { ExploredMutant } from "./explored-mutants.ts";

const STALE = "A strong read returns a value that was overwritten before the read began.";
const LOST = "An acknowledged write is lost.";
const SOLD_TWICE = "The last ticket is sold twice.";

export const exploredTableMutants = mutantsIn<ExploredMutant>({
  "core/tables/raft/election.ts": {
    "elected-though-behind": {
      world: "table-two-writers-and-crash",
      trap: LOST,
      bug: "A voter votes for a candidate whose log is older than its own.",
      caughtBy: ["committed-stays"],
      find: "const isBehind = isNewer(log.last, last);",
      replace: "const isBehind = false;",
    },
    "only-copies-campaign": {
      world: "table-log-replica-and-crash",
      trap: "The tables are unavailable although a majority is up.",
      bug: "A log replica refuses its vote to a lagging voter, but does not campaign either.",
      caughtBy: ["served"],
      find: "(replica.mayLead || replica.mayRelay)",
      replace: "replica.mayLead",
    },
    "votes-for-its-rival-too": {
      world: "table-two-stand",
      trap: SOLD_TWICE,
      bug: "A voter votes twice in one term.",
      caughtBy: ["one-leader"],
      find: "(replica.vote ?? from) === from",
      replace: "true",
    },
    "lease-awaited-without-margin": {
      world: "table-lease-in-steps",
      trap: STALE,
      bug: "A new leader waits only one lease duration, although the old leader's clock may be slower.",
      caughtBy: ["linearizable"],
      find: "LEASES_WAITED * host.leaseMs",
      replace: "host.leaseMs",
    },
  },
  "core/tables/raft/leader.ts": {
    "lease-without-the-wall-clock": {
      world: "table-lease",
      trap: STALE,
      bug: "The lease uses only the monotonic clock, which stands still during sleep.",
      caughtBy: ["linearizable"],
      find: "Math.max(now - round.at, Math.abs(wall - round.wall))",
      replace: "now - round.at",
    },
    "lease-without-the-monotonic-clock": {
      world: "table-lease",
      trap: STALE,
      bug: "The lease uses only the wall clock, which may be set back.",
      caughtBy: ["linearizable"],
      find: "Math.max(now - round.at, Math.abs(wall - round.wall))",
      replace: "Math.abs(wall - round.wall)",
    },
    "lease-from-a-late-answer": {
      world: "table-lease-and-late-answer",
      trap: STALE,
      bug: "The lease begins when the reply arrives, not when the round was sent.",
      caughtBy: ["linearizable"],
      find: "follower.ackedRound = inFlight.round;",
      replace: "follower.ackedRound = { ...inFlight.round, at: host.now, wall: host.wall };",
    },
  },
  "core/tables/serving/serving.ts": {
    "read-by-an-earlier-round": {
      world: "table-read-by-round",
      trap: STALE,
      bug: "A read accepts a round that began before it.",
      caughtBy: ["linearizable"],
      find: "leader.votesOfRound(served.round)",
      replace: "leader.votesOfRound(served.round - 1)",
    },
  },
  "core/tables/serving/pending-entries.ts": {
    "decided-without-pending-writes": {
      world: "table-slow-disks",
      trap: SOLD_TWICE,
      bug: "A condition sees only what is committed.",
      caughtBy: ["linearizable"],
      find: "viewOf(log.rows, this.#latest)",
      replace: "viewOf(log.rows)",
    },
    "finished-twice-by-the-next-leader": {
      world: "table-write-and-crash",
      trap: "A write is applied twice.",
      bug: "A leader knows only the operations of its own term.",
      caughtBy: ["linearizable"],
      find: " ?? this.#replica.log.rows.outcomeOf(operation)?.[1]",
    },
  },
  "core/tables/raft/replica.ts": {
    "acknowledged-from-memory": {
      world: "table-slow-disks",
      trap: LOST,
      bug: "Replies to other nodes are sent before what they promise is flushed.",
      caughtBy: ["durable-before-ack"],
      find: "if (!this.disk.holds(to, message)) this.deliver(to, message);",
      replace: "if (to !== this.host.self || !this.disk.holds(to, message)) this.deliver(to, message);",
    },
    "old-era-dropped-silently": {
      world: "table-old-majority-returns",
      trap: LOST,
      bug: "A node that learns of a recovery drops what only the earlier era had.",
      caughtBy: ["recovery"],
      find: "(log, this.era, Math.min(agreed, sharedUpTo(this.era, era)));",
      replace: "(log, this.era, Infinity);",
    },
  },
  "core/tables/raft/quorum.ts": {
    "old-seats-not-asked": {
      world: "table-one-seat-to-three-and-crash",
      trap: SOLD_TWICE,
      bug: "During joint consensus, the new voters decide without the old ones.",
      caughtBy: ["durable-before-ack", "one-leader"],
      find: "const ofOld = old && countOf(old, agrees);",
      replace: "const ofOld = old && countOf(now, agrees);",
    },
  },
  "core/tables/raft/log.ts": {
    "copy-ends-at-the-last-entry": {
      world: "table-copy-beside-writes",
      trap: "A replica treats entries as committed that may still be replaced.",
      bug: "A snapshot also has the entries that are not committed.",
      caughtBy: ["durable-before-ack", "linearizable"],
      find: "this.#entries.slice(0, this.commitIndex - this.base.index)",
      replace: "this.#entries.slice(0)",
    },
  },
  "core/tables/recovery/bootstrap.ts": {
    "founded-by-any-reply": {
      world: "table-two-found",
      trap: SOLD_TWICE,
      bug: "A founder counts every reply as a promise, and does not give way to a rival.",
      caughtBy: ["one-leader"],
      find: "(node) => this.#supports(node)",
      replace: "(node) => this.#replies.get(node) !== undefined",
      also: [
        {
          file: "core/tables/recovery/bootstrap.ts",
          find: "promised === host.self && rival < host.self",
          replace: "false",
        },
        { file: "core/tables/recovery/bootstrap.ts", find: "this.#rivals().length > 0", replace: "false" },
      ],
    },
  },
});
