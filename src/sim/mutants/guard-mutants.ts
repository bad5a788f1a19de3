/** Each of these mutants removes a guard against an edge case that seeds rarely or never reach. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (file: string, title: string) => ({ caughtBy: ["test"], test: { file, title } }) as const;

export const guardMutants = mutantsIn<Mutant>({
  "core/extensions/access/guest-requests.ts": {
    "unread-key-is-missing-for-a-check": {
      trap: "A valid write is refused because its check could not read another key.",
      bug: "A failed read counts as a key without a value.",
      caughtBy: ["scenario"],
      scenario: "guest-check-reads-another-key",
      find: "lacking !== undefined) return this.#answer(request, NOT_READY);",
      replace: 'lacking !== undefined) return this.#refuse(request, "invalid");',
    },
    "unreadable-key-is-checked-as-new": {
      trap: "A guest takes over another person's key.",
      bug: "A bucket's check runs although the key could not be read.",
      caughtBy: ["scenario"],
      scenario: "guest-check-of-an-unreadable-key",
      find: "take it over.\n    if (request.isUnread)",
      replace: "take it over.\n    if (false)",
    },
  },
  "client/store/access/user-calls.ts": {
    "scope-change-is-not-flushed": {
      trap: "A user regains a removed scope after a power failure.",
      bug: "A change of scopes does not wait for a strict commit.",
      ...by("client/store/access/user-calls.test.ts", "the removal of a scope is flushed"),
      find: "    dw: 1,\n",
    },
  },
  "core/dynamo/horizon/old-writes.ts": {
    "old-delete-is-always-accepted": {
      trap: "A repeated delete hides a later value.",
      bug: "A delete from before the floor is accepted even if the key has a value.",
      ...by("core/dynamo/horizon/old-writes.test.ts", "a delete from before the floor is refused"),
      find: " && values.length === 0",
    },
  },
  "client/offline/open-pages.ts": {
    "frozen-tab-gives-others-up": {
      trap: "A tab that wakes up takes the updates of a running tab, which then become conflicts.",
      bug: "The time to answer also runs while the asking page is frozen.",
      ...by("client/offline/open-pages.test.ts", "asks again"),
      find: " || this.#isLate ?",
      replace: " ?",
    },
  },
  "core/dynamodb/streams/recording.ts": {
    "stream-records-expire-out-of-order": {
      trap: "A stream has a gap.",
      bug: "A record's expiry follows the leader's clock even if that has gone back.",
      ...by("core/dynamodb/streams/streams.test.ts", "a record does not expire before an earlier one"),
      find: "Math.max(before.expiresAt, wall + KEPT_MS)",
      replace: "wall + KEPT_MS",
    },
  },
});
