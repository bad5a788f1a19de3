/**
 * Deliberate bugs in tables: the known pitfalls of leaders, leases and configuration changes, and bugs that the
 * simulator has found in this code. Each names the scenario or seed that catches it.
 */

import { type Mutant, mutantsIn } from "./mutants.ts";

const STALE = "A strong read returns a value that was overwritten before the read began.";
const LOST = "An acknowledged write is lost.";
const SOLD_TWICE = "The last ticket is sold twice.";
const STUCK = "The tables are unavailable although a quorum is reachable.";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-${name}` }) as const;

export const tableMutants = mutantsIn<Mutant>({
  "core/tables/recovery/bootstrap.ts": {
    "rival-founder-outvoted": {
      trap: SOLD_TWICE,
      bug: "A majority bootstraps a group although a reply names another founder that has not given up.",
      ...by("silent-founder-is-not-outvoted"),
      find: "if (this.#rivals().length > 0) founds = false;",
      replace: "",
    },
    "promise-not-inherited": {
      trap: SOLD_TWICE,
      bug: "A newcomer ignores a promise that a member passes on.",
      ...by("newcomers-inherit-a-promise"),
      find: "own === undefined && !host.hasDeparted(promised)",
      replace: "false",
    },
    "removed-founder-awaited": {
      trap: STUCK,
      bug: "A founder keeps waiting for a rival that was removed.",
      ...by("silent-founder-is-removed"),
      find: " && !host.hasDeparted(node)",
      replace: "",
    },
  },
  "core/tables/raft/election.ts": {
    "vote-not-flushed": {
      trap: "A voter votes twice in a term, and two leaders are elected.",
      bug: "A vote is sent before it is flushed.",
      ...by("voter-with-an-old-log"),
      find: 'replica.send(from, { type: "vote-reply"',
      replace: 'replica.sendNow(from, { type: "vote-reply"',
    },
    "older-log-elected": {
      trap: LOST,
      bug: "A voter votes for a candidate whose log is older than its own.",
      ...by("refuser-stands-itself"),
      find: " && !isBehind && ",
      replace: " && ",
    },
    "newer-log-does-not-stand": {
      trap: STUCK,
      bug: "A voter that rejects a candidate because its own log is newer does not campaign itself.",
      ...by("refuser-stands-itself"),
      find: "if (isBehind && !hasLeader) this.schedule(insists);",
    },
    "late-vote-ignored": {
      trap: "Voters with slow disks go through many terms without a leader.",
      bug: "A candidate ignores the votes that arrive after its next pre-vote has begun.",
      ...by("vote-arrives-during-the-next-pre-vote"),
      find: " && !isStillCandidate",
    },
    "old-disk-votes": {
      trap: LOST,
      bug: "A voter votes although it knows that its disk was rolled back.",
      ...by("disk-from-a-backup"),
      find: " && !replica.isDoubtful;",
      replace: ";",
    },
  },
  "core/tables/raft/leader.ts": {
    "old-term-counted": {
      trap: LOST,
      bug: "An entry of an earlier term is committed as soon as a quorum has it.",
      ...by("entry-of-an-earlier-term"),
      find: "index >= this.#noOpIndex && ",
    },
    "serves-before-first-entry": {
      trap: SOLD_TWICE,
      bug: "A new leader serves before it knows what its predecessor has committed.",
      ...by("new-leader-commits-first"),
      find: "else if (log.commitIndex < this.#noOpIndex) return;",
    },
    "serves-without-flushed-entries": {
      trap: STALE,
      bug: "The only voter, whose disk fails, serves reads without the entries whose commit it had not stored.",
      ...by("only-voter-cannot-write"),
      find: "log.commit(this.#noOpIndex - 1)",
      replace: "log.commit(0)",
    },
    "lease-from-the-answer": {
      trap: STALE,
      bug: "The lease begins when the reply to a round arrives.",
      ...by("late-answer-renews-no-lease"),
      find: "ackedRound = inFlight.round;",
      replace: "ackedRound = { number: inFlight.round.number, at: host.now, wall: host.wall };",
    },
    "lease-by-one-clock": {
      trap: STALE,
      bug: "The lease uses only the monotonic clock, which stands still during sleep.",
      ...by("leader-slept-an-hour"),
      find: ", Math.abs(wall - round.wall)",
    },
    "old-lease-not-awaited": {
      trap: STALE,
      bug: "A new leader serves without waiting for the old lease to expire.",
      ...by("new-leader-waits-for-the-lease"),
      find: " || host.now < this.#oldLeaseEndsAt",
    },
    "sleeps-with-one-behind": {
      trap: "A voter lacks a write until the next write arrives.",
      bug: "The leader sets no timer for an entry that was not acknowledged.",
      ...by("no-sleep-with-one-behind"),
      find: "...retries, ",
    },
    "expires-by-one-clock": {
      trap: "One wrong clock deletes all items that can expire.",
      bug: "Items expire by the leader's own clock.",
      ...by("clock-an-hour-ahead"),
      find: "walls.sort((a, b) => a - b)[(walls.length - 1) >> 1] ?? wall",
      replace: "wall",
    },
  },
  "core/tables/raft/replica.ts": {
    "quiet-for-ever-after-a-crash": {
      trap: STALE,
      bug: "After a restart, a voter reports that it has never acknowledged a leader.",
      ...by("new-leader-waits-for-the-lease"),
      find: "this.ackedAt = host.now;",
      replace: "this.ackedAt = -Infinity;",
    },
    "doubt-ends-with-the-era": {
      trap: LOST,
      bug: "A node trusts its old disk again when it enters a later era, in which it may have been a voter.",
      ...by("backup-from-an-earlier-era"),
      find: "this.log.clear(START, NO_CONFIG, NO_HISTORY);",
      replace: "this.log.clear(START, NO_CONFIG, NO_HISTORY);\nthis.isDoubtful = false;",
      // Without this patch, a status that lists the node as a voter would make it distrust its disk again.
      also: [{ file: "core/tables/raft/replica.ts", find: "if (this.#hasLostVoterState()) this.distrustDisk();" }],
    },
    "versions-begin-anew": {
      trap: "A condition on a version of the old era holds for another item of the new one.",
      bug: "A recovery continues the indexes directly after its last entry.",
      ...by("half-the-class-has-gone"),
      find: " + ERA_GAP",
    },
    "rumour-of-uncommitted-seats": {
      trap: "All nodes report a configuration that was never committed, and one keeps a stale replica.",
      bug: "A node reports the last configuration in its log, committed or not.",
      ...by("seats-that-were-never-committed"),
      find: "const { committedConfig } = this.log;",
      replace: "const committedConfig = this.log.config;",
      // Without this patch, the next leader's status would correct the reported configuration.
      also: [
        {
          file: "core/tables/raft/replica.ts",
          find: "!isAnnounced && this.#reportedConfig.index >= seatsIndex",
          replace: "false",
        },
      ],
    },
  },
  "core/tables/serving/serving.ts": {
    "refusal-before-commit": {
      trap: "A caller is refused because of a write that never happens.",
      bug: "A failed condition is reported before its entry is committed.",
      ...by("two-at-once"),
      find: "index <= log.commitIndex && !isRead(request)",
      replace: "(index <= log.commitIndex || log.entry(index)?.failed !== undefined) && !isRead(request)",
    },
    "retry-adds-twice": {
      trap: "A write is applied twice.",
      bug: "The leader does not check whether it already knows the operation id.",
      ...by("retry-counts-once"),
      find: "this.#deduplicate(turn) ??",
    },
  },
  "core/tables/serving/pending-entries.ts": {
    "condition-on-committed-state": {
      trap: SOLD_TWICE,
      bug: "A condition does not see uncommitted writes.",
      ...by("two-at-once"),
      find: "viewOf(log.rows, this.#latest)",
      replace: "viewOf(log.rows)",
    },
  },
  "core/tables/serving/reading.ts": {
    "read-before-commit": {
      trap: "A read shows a write that never happens.",
      bug: "A read also sees the entries that are not committed.",
      ...by("two-at-once"),
      find: "(address) => rows.get(address);",
      replace:
        "(address) => log.entriesFrom(log.commitIndex + 1, Infinity).flatMap((entry) => entry.rows)" +
        ".findLast((row) => row[0] === address) ?? rows.get(address);",
    },
    "changes-skip-a-row": {
      trap: "A change stream silently skips a change.",
      bug: "A cursor is read as pointing to the last row seen instead of the next one.",
      caughtBy: ["changes"],
      tableSeed: 17,
      find: "i < Number(skipped)",
      replace: "i <= Number(skipped)",
    },
  },
  "core/tables/serving/requests.ts": {
    "unanswered-try-forgotten": {
      trap: "A caller is told that nothing was written, but the write is applied later.",
      bug: "An attempt that is still in flight is assumed to have no effect.",
      caughtBy: ["refused"],
      tableSeed: 6,
      find: "(mayTakeEffect || open.size > 0)",
      replace: "mayTakeEffect",
    },
  },
  "core/tables/raft/reconfiguration.ts": {
    "new-seats-decide-alone": {
      trap: LOST,
      bug: "New voters replace the old ones in a single entry, without joint consensus.",
      ...by("three-seats-become-one"),
      find: ", old: log.config.now }",
      replace: " }",
    },
    "two-changes-at-once": {
      trap: LOST,
      bug: "A configuration entry is appended before the previous one is committed.",
      ...by("three-seats-become-one"),
      find: " || log.config.index > log.commitIndex",
    },
    "seat-before-full-copy": {
      trap: STUCK,
      bug: "Learners are promoted to voters before they have caught up.",
      ...by("newcomers-without-a-copy"),
      find: "awaited.every(({ node }) => leader.hasCaughtUp(node))",
      replace: "true",
    },
  },
  "core/tables/raft/stored-pages.ts": {
    "page-dirty-since-its-last-change": {
      trap: "A restarted replica has other rows than it acknowledged.",
      bug: "A changed page holds back only the last entry that changed it.",
      ...by("crash-between-pages"),
      find: "if (!this.#dirty.has(part)) this.#dirty.set",
      replace: "this.#dirty.set",
    },
    "staged-over-the-present-pages": {
      trap: "A restarted replica has other rows than it acknowledged.",
      bug: "An incoming snapshot overwrites the present pages before it is complete.",
      ...by("crash-during-a-snapshot"),
      find: "this.count + this.#staged.length}`, JSON",
      replace: "this.#staged.length}`, JSON",
    },
    "former-pages-survive-a-snapshot": {
      trap: "A restarted replica has other rows than it acknowledged.",
      bug: "Installing a large snapshot leaves the former pages on disk.",
      ...by("crash-during-a-snapshot"),
      find: "slot < this.count; slot++",
      replace: "slot < 0; slot++",
    },
  },
  "core/tables/raft/log.ts": {
    "replay-starts-at-the-newest-page": {
      trap: "A restarted replica has other rows than it acknowledged.",
      bug: "A restart replays only the entries after the page that was written last.",
      ...by("crash-between-pages"),
      find: "Math.max(this.#snapshot, this.base.index)",
      replace: "this.#pagesUpTo ?? this.#snapshot",
    },
    "copies-uncommitted-rows": {
      trap: "A replica shows a write that never happens.",
      bug: "A snapshot includes the leader's uncommitted entries.",
      ...by("copy-beside-a-write"),
      find: ", this.commitIndex - this.base.index);",
      replace: ");",
    },
    "applied-apart-from-rows": {
      trap: LOST,
      bug: "A restart treats all committed entries as applied, although the stored snapshot is older.",
      ...by("server-stops"),
      find: "this.commitIndex = this.#snapshot = saved.snapshot;",
      replace: "[this.commitIndex, this.#snapshot] = [saved.committed, saved.snapshot];",
    },
  },
  "core/tables/group.ts": {
    "former-leader-is-followed": {
      trap: STUCK,
      bug: "A former leader does not correct a voter that still forwards requests to it.",
      caughtBy: ["scenario"],
      scenario: "split-follower-of-a-former-leader",
      find: "if (isOverdue && votersOf(replica.knownSeats).includes(from)) replica.sendStatus(from);",
    },
    "trial-keeps-lower-term": {
      trap: STUCK,
      bug: "Pre-votes and their replies do not propagate a higher term.",
      ...by("entry-of-an-earlier-term"),
      find: "message.term > replica.term)",
      replace: 'message.term > replica.term && !("isTrial" in message && message.isTrial))',
    },
    "lost-dismissal-unnoticed": {
      trap: "Eventual reads at one node show the same stale items forever.",
      bug: "A replica that hears from no leader never checks that it still gets updates.",
      ...by("dismissal-lost"),
      find: "request !== undefined && isEventual(request)) this.#checkStillReplicated();",
      replace: "false) return;",
    },
    "leader-hidden-from-the-removed": {
      trap: "A removed node cannot hand in what a recovery has left behind, and never departs.",
      bug: "The leader sends its status only to members.",
      ...by("removed-node-hands-in"),
      find: "!message.isHolding && this.#host.hasDeparted(from)",
      replace: "false",
    },
    "former-leader-silent": {
      trap: "A node waits for a leader that has lost its state, and refuses a recovery.",
      bug: "A node with an untrusted disk does not send its status when it learns the era.",
      ...by("leader-forgets-its-term"),
      find: "leads || this.replica.isDoubtful",
      replace: "leads",
    },
    "old-era-answers": {
      trap: SOLD_TWICE,
      bug: "A leader keeps serving after it has learned of a recovery.",
      ...by("old-majority-hears-of-a-recovery"),
      find: "if (message.era > replica.era)",
      replace: "if (message.era > replica.era && replica.leads) return;\nif (message.era > replica.era)",
    },
  },
  "core/tables/recovery/recovery.ts": {
    "plan-names-the-last-entry": {
      trap: "A recovery loses writes from before the time that its plan reported.",
      bug: "The plan reports the time of the last entry, committed or not.",
      ...by("plan-names-an-honest-time"),
      find: "log.entry(log.commitIndex)?.wall",
      replace: "log.entry(log.last.index)?.wall",
    },
  },
});
