/** Deliberate bugs in users' scopes and sessions; see `mutants.ts`. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const GROUPS = { caughtBy: ["scenario"], scenario: "guest-joins-and-leaves" } as const;

export const userMutants = mutantsIn<Mutant>({
  "core/extensions/access/guest-sessions.ts": {
    "user-admitted-before-its-record": {
      trap: "A page's outbox is refused, and an ended session is served, for the first moments of a link.",
      bug: "A session does not wait for the user's record.",
      ...GROUPS,
      find: "mustWait(user, pass, verdict)",
      replace: "false",
    },
    "scopes-fixed-at-admission": {
      trap: "A removed user keeps receiving its group's data.",
      bug: "An admitted session ignores changes of the record.",
      ...GROUPS,
      find: "(before?.record ?? NO_RECORD) === record",
      replace: "true",
    },
    "ended-session-goes-on": {
      trap: "A stolen grant works after the user's sessions were ended.",
      bug: "Sessions ignore the end.",
      ...GROUPS,
      find: "hasEnded(record, pass.issuedAt ?? 0)",
      replace: "false",
    },
  },
  "core/extensions/access/linked-users.ts": {
    "user-read-only-once": {
      trap: "A change of scopes needs a reload.",
      bug: "The member stops taking updates once it has the record.",
      ...GROUPS,
      find: "this.#follower.more(request);",
      replace: "if (!followed.complete) this.#follower.more(request);",
    },
  },
  "core/extensions/access/user-record.ts": {
    "removal-undone-by-a-sibling": {
      trap: "A removed user is back after a partition has healed.",
      bug: "A scope that any sibling has is kept.",
      ...GROUPS,
      find: "known.reduce(later)",
      replace: "known.find(({ isIn }) => isIn) ?? known.reduce(later)",
    },
  },
  "core/extensions/access/guest-follows.ts": {
    "ended-lease-goes-unnoticed": {
      trap: "A list misses changes for twenty seconds after its scope was removed and added again.",
      bug: "A user is not told that a lease has ended.",
      ...GROUPS,
      find: "if (stale.length > 0)",
      replace: "if (stale.length < 0)",
    },
  },
  "core/extensions/access/access-list.ts": {
    "grant-from-before-a-restore-is-admitted": {
      trap: "After a restore, a page writes as a person whose data its user never sees again.",
      bug: "The mark in a grant's id is not checked.",
      caughtBy: ["test"],
      test: { file: "client/store/backup/restore-persons.test.ts", title: "signed in before the restore" },
      find: "grant !== markedId(grant, source, person)",
      replace: "false",
    },
  },
  "core/extensions/access/own-standing.ts": {
    "lost-scopes-stay-lost": {
      trap: "A page never learns of a group that it has joined.",
      bug: "An abridged standing is completed with any earlier scopes.",
      ...GROUPS,
      find: " && known.stored?.digest === told.stored?.digest",
    },
  },
});
