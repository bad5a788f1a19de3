/**
 * Deliberate bugs in tables: the known traps of leaders, leases and changes of seats, and those that the simulator has
 * found here. Each names the scenario or the seed that catches it.
 */

import { type Mutant, mutantsIn } from "./mutants.ts";

const STALE = "A strong read shows what was replaced before it began.";
const LOST = "A write that was answered is lost.";
const SOLD_TWICE = "The last ticket is sold twice.";
const STUCK = "The tables stand still, although a majority of the votes is there.";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-${name}` }) as const;

export const tableMutants = mutantsIn<Mutant>({
  "core/tables/election.ts": {
    "vote-not-flushed": {
      trap: "A seat votes twice in a term, and two leaders are elected.",
      bug: "A vote leaves before it is on the disk.",
      ...by("voter-with-an-old-log"),
      find: 'replica.send(from, { type: "vote-reply"',
      replace: 'replica.sendNow(from, { type: "vote-reply"',
    },
    "older-log-elected": {
      trap: LOST,
      bug: "A seat votes for one whose log is older than its own.",
      ...by("refuser-stands-itself"),
      find: " && !isBehind && ",
      replace: " && ",
    },
    "newer-log-does-not-stand": {
      trap: STUCK,
      bug: "A seat that refuses its vote because its log is newer does not ask for votes itself.",
      ...by("refuser-stands-itself"),
      find: "if (isBehind && !hasLeader) this.want(insists);",
    },
    "old-disk-votes": {
      trap: LOST,
      bug: "A seat votes although it knows that its disk went back in time.",
      ...by("disk-from-a-backup"),
      find: " && !replica.isDoubtful;",
      replace: ";",
    },
  },
  "core/tables/leader.ts": {
    "old-term-counted": {
      trap: LOST,
      bug: "An entry of an earlier term is committed as soon as most seats have it.",
      ...by("entry-of-an-earlier-term"),
      find: "index >= this.#firstIndex && ",
    },
    "serves-before-first-entry": {
      trap: SOLD_TWICE,
      bug: "A new leader serves before it knows what its predecessor has committed.",
      ...by("new-leader-commits-first"),
      find: " || log.committed < this.#firstIndex",
    },
    "lease-from-the-answer": {
      trap: STALE,
      bug: "The lease begins when the answer to a round arrives.",
      ...by("late-answer-renews-no-lease"),
      find: "answered = flight.round;",
      replace: "answered = { number: flight.round.number, at: host.now, wall: host.wall };",
    },
    "lease-by-one-clock": {
      trap: STALE,
      bug: "The lease ends by the monotonic clock alone, which stands still in sleep.",
      ...by("leader-slept-an-hour"),
      find: ", Math.abs(wall - round.wall)",
    },
    "old-lease-not-awaited": {
      trap: STALE,
      bug: "A new leader serves at once.",
      ...by("new-leader-waits-for-the-lease"),
      find: " || host.now < this.#leaseOverAt",
    },
    "sleeps-with-one-behind": {
      trap: "A seat lacks a write until somebody writes again.",
      bug: "The leader sets no timer for an entry that was not acknowledged.",
      ...by("no-sleep-with-one-behind"),
      find: "...flights, ",
    },
    "expires-by-one-clock": {
      trap: "One wrong clock deletes all items that can expire.",
      bug: "Items expire by the leader's own clock.",
      ...by("clock-an-hour-ahead"),
      find: "walls.sort((a, b) => a - b)[(walls.length - 1) >> 1] ?? wall",
      replace: "wall",
    },
  },
  "core/tables/replica.ts": {
    "quiet-for-ever-after-a-crash": {
      trap: STALE,
      bug: "A seat that has restarted says that it has never answered a leader.",
      ...by("new-leader-waits-for-the-lease"),
      find: "this.answeredAt = host.now;",
      replace: "this.answeredAt = -Infinity;",
    },
    "doubt-ends-with-the-era": {
      trap: LOST,
      bug: "A node trusts its old disk again when it enters a later era, in which it may have had a seat.",
      ...by("backup-from-an-earlier-era"),
      find: "this.log.clear(START, NO_SEATS, NO_HISTORY);",
      replace: "this.log.clear(START, NO_SEATS, NO_HISTORY);\nthis.isDoubtful = false;",
      // News of its seat would make the node doubt again.
      also: [{ file: "core/tables/replica.ts", find: "if (this.#hasLostSeat()) this.doubt();" }],
    },
    "versions-begin-anew": {
      trap: "A condition on a version of the old era holds for another item of the new one.",
      bug: "A recovery counts on from the last entry that it has.",
      ...by("half-the-class-has-gone"),
      find: " + ERA_GAP",
    },
    "rumour-of-uncommitted-seats": {
      trap: "All nodes name seats that never came to be, and a node keeps rows that nobody updates.",
      bug: "A node tells others of the last seats in its log, committed or not.",
      ...by("seats-that-were-never-committed"),
      find: "const { committedSeats } = this.log;",
      replace: "const committedSeats = this.log.seats;",
      // The next leader's news would correct the rumour.
      also: [
        { file: "core/tables/replica.ts", find: "!wasTold && this.#rumour.index >= seatsIndex", replace: "false" },
      ],
    },
  },
  "core/tables/serving.ts": {
    "refusal-before-commit": {
      trap: "A caller is refused because of a write that never happens.",
      bug: "A condition that fails is answered at once.",
      ...by("two-at-once"),
      find: "index <= log.committed && !isRead(ask)",
      replace: "(index <= log.committed || log.entry(index)?.failed !== undefined) && !isRead(ask)",
    },
    "condition-on-committed-state": {
      trap: SOLD_TWICE,
      bug: "A condition does not see the writes that are still under way.",
      ...by("two-at-once"),
      find: "viewOf(log.rows, this.#latest)",
      replace: "viewOf(log.rows)",
    },
    "retry-adds-twice": {
      trap: "A write counts twice.",
      bug: "The leader does not look whether it knows the operation.",
      ...by("retry-counts-once"),
      find: "if (known !== undefined) return known;",
    },
  },
  "core/tables/reading.ts": {
    "read-before-commit": {
      trap: "A read shows a write that never happens.",
      bug: "A read also sees the entries that are not committed.",
      ...by("two-at-once"),
      find: "(address) => rows.get(address);",
      replace:
        "(address) => log.entriesFrom(log.committed + 1, Infinity).flatMap((entry) => entry.rows)" +
        ".findLast((row) => row[0] === address) ?? rows.get(address);",
    },
    "changes-skip-a-row": {
      trap: "A stream of changes has a gap, and says nothing.",
      bug: "A cursor is taken for the last row that was seen, not for the next one.",
      caughtBy: ["changes"],
      tableSeed: 5,
      find: "i < Number(skipped)",
      replace: "i <= Number(skipped)",
    },
  },
  "core/tables/requests.ts": {
    "unanswered-try-forgotten": {
      trap: "A caller is told that nothing was written, and then it is.",
      bug: "A try that is still under way does not count as one that may take effect.",
      caughtBy: ["refused"],
      tableSeed: 6,
      find: "(mayTakeEffect || open.size > 0)",
      replace: "mayTakeEffect",
    },
  },
  "core/tables/reseating.ts": {
    "new-seats-decide-alone": {
      trap: LOST,
      bug: "New seats replace the old ones by a single entry.",
      ...by("three-seats-become-one"),
      find: ", old: log.seats.now }",
      replace: " }",
    },
    "two-changes-at-once": {
      trap: LOST,
      bug: "The next entry with seats is appended before the last one is committed.",
      ...by("three-seats-become-one"),
      find: " || log.seats.index > log.committed",
    },
    "seat-before-full-copy": {
      trap: STUCK,
      bug: "Newcomers get their seats before they have the rows.",
      ...by("newcomers-without-a-copy"),
      find: "seats.every(({ node }) => leader.hasCaughtUp(node))",
      replace: "true",
    },
  },
  "core/tables/log.ts": {
    "copies-uncommitted-rows": {
      trap: "A copy shows a write that never happens.",
      bug: "A copy has all entries of the leader's log.",
      ...by("copy-beside-a-write"),
      find: ", this.committed - this.base.index);",
      replace: ");",
    },
    "applied-apart-from-rows": {
      trap: LOST,
      bug: "A start takes all committed entries for applied, although the rows on the disk are older.",
      ...by("server-stops"),
      find: "this.committed = this.#snapshot = saved.snapshot;",
      replace: "[this.committed, this.#snapshot] = [saved.committed, saved.snapshot];",
    },
  },
  "core/tables/group.ts": {
    "trial-keeps-lower-term": {
      trap: STUCK,
      bug: "Trials and their replies do not pass on a higher term.",
      ...by("entry-of-an-earlier-term"),
      find: "message.term > replica.term)",
      replace: 'message.term > replica.term && !("isTrial" in message && message.isTrial))',
    },
    "lost-dismissal-unnoticed": {
      trap: "Eventual reads at one node show the same old items for ever.",
      bug: "A copy that hears nothing never asks whether it is still kept up to date.",
      ...by("dismissal-lost"),
      find: "ask.isEventual) this.#remind();",
      replace: "ask.isEventual) return;",
    },
    "leader-hidden-from-the-removed": {
      trap: "A removed node cannot hand in what a recovery has left behind, and never departs.",
      bug: "The leader makes itself known to members only.",
      ...by("removed-node-hands-in"),
      find: "!message.isHolding && this.#host.hasDeparted(from)",
      replace: "false",
    },
    "former-leader-silent": {
      trap: "A node waits for a leader that has lost its state, and refuses a recovery.",
      bug: "A node that doubts its disk does not greet the others when it learns the era.",
      ...by("leader-forgets-its-term"),
      find: "leads || this.replica.isDoubtful",
      replace: "leads",
    },
    "old-era-answers": {
      trap: SOLD_TWICE,
      bug: "A leader goes on although it has heard of a recovery.",
      ...by("old-majority-hears-of-a-recovery"),
      find: "if (message.era > replica.era)",
      replace: "if (message.era > replica.era && replica.leads) return;\nif (message.era > replica.era)",
    },
  },
  "core/tables/recovery.ts": {
    "plan-names-the-last-entry": {
      trap: "A recovery loses writes from before the time that its plan has named.",
      bug: "The plan names the time of the last entry, committed or not.",
      ...by("plan-names-an-honest-time"),
      find: "log.entry(log.committed)?.wall",
      replace: "log.entry(log.last.index)?.wall",
    },
  },
});
