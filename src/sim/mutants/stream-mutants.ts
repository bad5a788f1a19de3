/** Deliberate bugs in DynamoDB's streams. Each names the scenario that catches it. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const MISSED = "A consumer silently misses a change.";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-stream-${name}` }) as const;

export const streamMutants = mutantsIn<Mutant>({
  "core/dynamodb/streams/recording.ts": {
    "records-of-one-entry-collide": {
      trap: MISSED,
      bug: "All records of a batch or transaction are numbered from the head that was stored before it.",
      ...by("across-a-failover"),
      find: "changed.get(name) ?? (settings && openStreamOf(view, settings))",
      replace: "settings && openStreamOf(view, settings)",
    },
    "record-without-a-change": {
      trap: "A consumer that writes back to its table never stops.",
      bug: "A put of an equal item has a record if its attributes are in another order.",
      ...by("across-a-failover"),
      find: "equalValues({ M: before }, { M: after })",
      replace: "false",
    },
  },
  "core/dynamodb/streams/reading.ts": {
    "lost-position-continues": {
      trap: MISSED,
      bug: "A position is identified by its count alone, which a recovered history uses again.",
      ...by("after-a-recovery"),
      find: "own?.tag !== tag",
      replace: "own === undefined",
    },
  },
  "core/tables/serving/sweeper.ts": {
    "expiry-without-a-record": {
      trap: MISSED,
      bug: "The leader deletes expired items without telling their streams.",
      ...by("across-a-failover"),
      find: "view.at(STREAM_MARK) === undefined",
      replace: "view !== undefined",
    },
  },
  "core/tables/serving/stream-upkeep.ts": {
    "failover-breaks-streams": {
      trap: "Every consumer has to scan its table after each election.",
      bug: "A new leader takes the writes of the marked term for changes without records.",
      ...by("across-a-failover"),
      find: "let index = unmarked[0] ?? 0;",
      replace: "let index = markedAt;",
    },
  },
});
