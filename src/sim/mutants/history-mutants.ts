/** Deliberate bugs in the handling of restored disks, late bootstraps, old retries and servers that stop. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const SOLD_TWICE = "A seat is sold twice, without any warning.";
const VANISHES = "An acknowledged write vanishes without being listed as left behind.";
const STUCK = "The tables are unavailable although a server is up.";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-${name}` }) as const;

export const historyMutants = mutantsIn<Mutant>({
  "core/tables/raft/term-history.ts": {
    "terms-compared-by-number": {
      trap: SOLD_TWICE,
      bug: "Two terms with the same number and first index count as the same.",
      ...by("restored-server-sells-again"),
      find: "a.every((part, i) => part === b?.[i])",
      replace: "a[0] === b?.[0] && a[1] === b[1]",
    },
    "missing-commit-unnoticed": {
      trap: VANISHES,
      bug: "A leader that lacks a committed entry is followed unless it has reused a term.",
      ...by("restored-from-a-running-server"),
      find: "firstDifference(follower, leader).index <= committed",
      replace: "false",
    },
  },
  "core/tables/raft/leader.ts": {
    "sole-voter-sends-ahead": {
      trap: VANISHES,
      bug: "The only voter sends entries before they are committed.",
      ...by("restored-just-after-a-sale"),
      find: "? log.commitIndex : log.last.index",
      replace: "? log.last.index : log.last.index",
    },
  },
  "core/tables/recovery/left-behind.ts": {
    "untold-commit-dropped": {
      trap: VANISHES,
      bug: "A branch consists only of the entries that its node knows to be committed.",
      ...by("restored-before-the-commit-was-told"),
      find: "index <= log.last.index",
      replace: "index <= log.commitIndex",
    },
  },
  "core/tables/recovery/divergence.ts": {
    "restored-leader-always-wins": {
      trap: "A fresh restore replaces the newer copy.",
      bug: "The leader's branch wins regardless of what the other branch has.",
      ...by("restored-server-sells-again"),
      find: "branch.isDoubtful || items > branch.items",
      replace: "true",
    },
    "winner-waits-for-a-rival-vote": {
      trap: "The tables stop after a restored leader has yielded.",
      bug: "The winning branch waits for an election that needs the vote of the losing branch.",
      ...by("restored-follower-blocks-the-vote"),
      find: " && !this.#refusesVote(node)",
    },
    "forgotten-tab-always-wins": {
      trap: "A tab that returns undoes all that was written since a restore.",
      bug: "The leader yields to any other branch.",
      ...by("restored-server-has-gone-on"),
      find: " || items > branch.items",
    },
  },
  "core/tables/group.ts": {
    "serves-while-disputed": {
      trap: "A restored server sells a seat again although it has just met the first sale.",
      bug: "The leader serves before the contradicting replica has replied.",
      ...by("restored-server-meets-a-newer-copy"),
      find: "leader.isDisputed || ",
    },
    "era-entered-without-its-origin": {
      trap: VANISHES,
      bug: "A node without a log enters an era without its origin, and so cannot tell the origin to others.",
      ...by("era-reported-by-a-node-without-a-copy"),
      find: "continuesParent(message.era) &&",
      replace: "replica.log.takesEntries && continuesParent(message.era) &&",
    },
    "serves-after-going-back": {
      trap: SOLD_TWICE,
      bug: "The only voter keeps serving although gossip has shown that its disk was rolled back.",
      ...by("restored-server-meets-no-copy"),
      find: " || this.#divergence!.isPausing",
    },
  },
  "core/tables/raft/replica.ts": {
    "surplus-by-index-alone": {
      trap: VANISHES,
      bug: "A node assumes that a new era has all of the node's entries up to the index at which the era began.",
      ...by("restored-server-has-gone-on"),
      find: "Math.min(agreed, sharedUpTo(this.era, era))",
      replace: "sharedUpTo(this.era, era)",
    },
    "lost-seat-unnoticed": {
      trap: "The tables stop, and the plan says that no recovery is needed.",
      bug: "A node that is listed as a voter but has no replica still trusts its disk.",
      ...by("restored-from-before-the-tables"),
      find: "if (this.#hasLostVoterState()) this.distrustDisk();",
    },
  },
  "core/tables/recovery/bootstrap.ts": {
    "newcomers-elect-a-founder": {
      trap: SOLD_TWICE,
      bug: "Any majority of the members may create tables.",
      ...by("newcomers-found-no-second-group"),
      find: 'acquaintance !== "newcomer"',
      replace: "true",
    },
    "bootstrap-ignores-silence": {
      trap: SOLD_TWICE,
      bug: "A new server bootstraps a group after one second although no member has replied.",
      ...by("created-while-a-server-joins"),
      find: "const SILENT_ATTEMPTS_MAX = 5;",
      replace: "const SILENT_ATTEMPTS_MAX = 1;",
    },
    "founded-against-gossip": {
      trap: SOLD_TWICE,
      bug: "A member that has missed every status message bootstraps a group although gossip says that one exists.",
      ...by("greetings-of-a-group-are-lost"),
      find: 'acquaintance === "knows-tables"',
      replace: "false",
    },
  },
  "core/dynamo/membership/acquaintance.ts": {
    "acquainted-by-one-member": {
      trap: SOLD_TWICE,
      bug: "A newcomer is acquainted as soon as any elector has confirmed it.",
      ...by("new-server-founds-no-second-group"),
      find: "confirmed > electors.length",
      replace: "confirmed > 0",
    },
  },
  "core/dynamo/membership/gossip.ts": {
    "confirmed-without-being-listed": {
      trap: SOLD_TWICE,
      bug: "An elector that does not know of a newcomer counts as having confirmed it.",
      ...by("server-unknown-to-the-founder"),
      find: "versions.some(({ node }) => node === this.#env.self)",
      replace: "true",
    },
    "confirmed-by-an-outdated-entry": {
      trap: SOLD_TWICE,
      bug: "A newcomer counts an elector whose current entry it has not received.",
      ...by("newcomers-lack-the-news-of-an-elector"),
      find: " || newer(own, known)",
      replace: "",
    },
  },
  "core/tables/serving/serving.ts": {
    "forgotten-retry-applied": {
      trap: "A write is applied twice.",
      bug: "A retry of a forgotten operation is treated as a new write.",
      ...by("retry-after-its-outcome-is-forgotten"),
      find: "this.#rejectForgotten(turn) ??",
    },
    "reused-id-gets-the-first-answer": {
      trap: "A write is acknowledged and stored nowhere.",
      bug: "The leader does not compare a request with the first one that used its operation id.",
      ...by("operation-id-used-twice"),
      find: "first !== 0 && first !== digest",
      replace: "false",
    },
  },
  "core/tables/rows/rows.ts": {
    "snapshot-without-digests": {
      trap: "A write is acknowledged and stored nowhere.",
      bug: "A snapshot drops the digests of its operations.",
      ...by("operation-id-used-twice"),
      find: "digests: run.map(({ digest }) => digest),",
    },
  },
  "core/tables/raft/voter-selection.ts": {
    "tabs-vote-beside-servers": {
      trap: STUCK,
      bug: 'The rule "servers" is ignored.',
      ...by("only-servers-vote"),
      find: 'rule === "servers" && servers.length > 0',
      replace: "false",
    },
    "one-browser-outvotes-the-server": {
      trap: STUCK,
      bug: "Three tabs vote alongside a server although they are in one zone.",
      ...by("one-browser-holds-no-majority"),
      find: "tabs[0]!.zone !== tabs[1]!.zone",
      replace: "true",
    },
  },
  "core/tables/serving/internal-requests.ts": {
    "rule-not-switched": {
      trap: "The option `tableVotes` has no effect on existing tables.",
      bug: "A server never sends its `tableVotes` option to the leader.",
      ...by("operator-switches-the-votes"),
      find: "this.#rule = replica.host.tableVotes;",
    },
  },
  "core/tables/serving/resignation.ts": {
    "vote-stops-with-its-server": {
      trap: STUCK,
      bug: "A server that stops keeps its vote although another server is available.",
      ...by("first-of-two-servers-stops"),
      find: "spares.add(host.self);",
    },
  },
});
