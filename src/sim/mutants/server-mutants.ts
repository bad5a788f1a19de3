/** Deliberate bugs in the votes of three servers and in the verification of tables. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const LOST = "An acknowledged write is lost.";
const STUCK = "The tables are unavailable although a majority is up.";
const WRONG = "A read returns an item that nobody wrote.";

export const serverMutants = mutantsIn<Mutant>({
  "core/tables/raft/reconfiguration.ts": {
    "absent-server-loses-its-vote": {
      trap: STUCK,
      bug: "A group of three servers shrinks to one voter when one is down.",
      caughtBy: ["test"],
      test: { file: "sim/servers/server-votes.test.ts", title: "a killed server keeps its vote" },
      find: "if (servers.length < 3) return undefined;",
      replace: "if (servers.length < 4) return undefined;",
    },
    "first-write-on-one-disk": {
      trap: LOST,
      bug: "The founder acknowledges writes before the other servers vote.",
      caughtBy: ["test"],
      test: {
        file: "sim/servers/server-votes.test.ts",
        title: "a server that is down when the first table is created",
      },
      find: "return voters !== undefined &&",
      replace: "return false &&",
    },
    "no-vote-reserved-beside-a-log-replica": {
      trap: STUCK,
      bug: "A full server that is down gets no vote beside a log replica.",
      caughtBy: ["test"],
      test: {
        file: "sim/servers/server-votes.test.ts",
        title: "a server that is down when the first table is created",
      },
      find: "[...kept, ...reserved].filter(isFull)",
      replace: "kept",
    },
  },
  "core/tables/raft/election.ts": {
    "rivals-both-back-off": {
      trap: STUCK,
      bug: "A server refuses a rival's pre-vote and does not repeat its own.",
      caughtBy: ["test"],
      test: { file: "sim/servers/server-votes.test.ts", title: "servers that lose their leader one after the other" },
      find: "isPreVote && isRival &&",
      replace: "false &&",
    },
    "returning-leader-delays-the-election": {
      trap: STUCK,
      bug: "A server acknowledges the old leader between its pre-vote and its vote.",
      caughtBy: ["test"],
      test: { file: "sim/servers/server-votes.test.ts", title: "an old leader that returns between" },
      find: "return this.#granted?.term === term &&",
      replace: "return false &&",
    },
  },
  "core/tables/raft/replica.ts": {
    "reserved-voter-distrusts-its-disk": {
      trap: STUCK,
      bug: "A server that got its vote while it was down believes that it has lost its log.",
      caughtBy: ["test"],
      test: {
        file: "sim/servers/server-votes.test.ts",
        title: "a server that is down when the first table is created",
      },
      find: " || seats.reserved?.includes(host.self)",
      replace: "",
    },
    "outvoted-follower-keeps-its-rows": {
      trap: WRONG,
      bug: "A follower ignores that a majority has other rows.",
      caughtBy: ["test"],
      test: { file: "client/store/tables/table-verification.test.ts", title: "wrong rows are reported, and replaced" },
      find: "difference !== 0 && isOutvoted === true",
      replace: "false",
    },
  },
  "core/tables/raft/leader.ts": {
    "log-replica-withholds-the-checkpoint": {
      trap: STUCK,
      bug: "A log replica sends no snapshot to a server that has never had the rows.",
      caughtBy: ["test"],
      test: {
        file: "sim/servers/server-votes.test.ts",
        title: "a server that is down when the first table is created",
      },
      find: "checkpointIn(log)",
      replace: "undefined",
    },
    "log-replica-trims-beside-one-copy": {
      trap: LOST,
      bug: "A log replica drops entries that only the leader has.",
      caughtBy: ["test"],
      test: { file: "sim/servers/server-votes.test.ts", title: "a log replica keeps the writes while" },
      find: "return voters.length === 2 &&",
      replace: "return false &&",
    },
    "outvoted-leader-keeps-its-rows": {
      trap: WRONG,
      bug: "The leader takes its own rows for the right ones.",
      caughtBy: ["test"],
      test: {
        file: "client/store/tables/table-verification.test.ts",
        title: "until the third returns and outvotes the leader",
      },
      find: "return wrong.some(({ node }) => node === host.self);",
      replace: "return false;",
    },
  },
  "core/tables/raft/row-comparison.ts": {
    "one-copy-outvotes-another": {
      trap: LOST,
      bug: "The only voter replaces a copy that differs from its own.",
      caughtBy: ["test"],
      test: {
        file: "client/store/tables/table-verification.test.ts",
        title: "the only voter does not outvote a second server",
      },
      find: ".length >= 2",
      replace: ".length >= 1",
    },
  },
  "core/tables/raft/log.ts": {
    "damaged-page-is-not-rewritten": {
      trap: WRONG,
      bug: "A page that the scrub has found wrong stays on the disk.",
      caughtBy: ["test"],
      test: {
        file: "client/store/tables/table-verification.test.ts",
        title: "a running server finds what its disk has lost",
      },
      find: "this.#pages.rewrite(number, this.rows);",
      replace: "",
    },
  },
});
