/** Bugs in the cache, outbox, files, sign-outs and clocks. Most name a seed of the workload "application". */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (seed: number, ...caughtBy: Mutant["caughtBy"]) => ({
  caughtBy,
  combination: { workloads: "application", seed },
});

export const applicationMutants = mutantsIn<Mutant>({
  "core/dynamo/horizon/markers.ts": {
    "expired-tombstone-stays": {
      trap: "A queue's deleted entries fill the server.",
      bug: "Pruning drops spare entries, but never a whole record.",
      ...by(14, "forgotten"),
      find: "if (isTombstone && waiting.size === entries.length) return EMPTY;",
    },
  },
  "core/extensions/forgetting/sweep.ts": {
    "sweep-does-not-prune": {
      trap: "Deleted keys that nobody reads again stay for ever.",
      bug: "The sweep only marks, and leaves the pruning to reads and writes.",
      ...by(14, "forgotten"),
      find: "for (const { key } of stale) this.#replica.prune(key);",
    },
  },
  "core/dynamo/replica/replica.ts": {
    "stored-records-are-not-pruned": {
      trap: "A purge frees no space.",
      bug: "Only incoming records are pruned.",
      ...by(14, "forgotten"),
      find: "this.#prune(state);",
    },
  },
  "core/extensions/forgetting/fence.ts": {
    "keeper-yields-to-a-restored-one": {
      trap: "Restoring the second server brings deleted keys back on the first.",
      bug: "A keeper distrusts its own records when it meets a restored keeper whose generation is behind.",
      ...by(13, "no-resurrection"),
      find: "const isWitness = !this.#isKeeper && ",
      replace: "const isWitness = ",
    },
  },
  "client/offline/drafts.ts": {
    "unsent-write-counts-as-sent": {
      trap: "A write that was made offline is refused after a long absence.",
      bug: "An entry is stamped when it is made, even without a link.",
      ...by(6, "no-lost-write"),
      find: "isLinked ? this.#device.stamps.generation : UNSENT",
      replace: "this.#device.stamps.generation",
    },
  },
  "client/offline/outbox.ts": {
    "draft-stays-in-memory": {
      trap: "A write that the page has shown is lost in a reload on a silent link.",
      bug: "A write reaches the device's disk only when its call gives up on the network.",
      ...by(8, "no-lost-write", "unspread"),
      find: "else this.log.add(name, row, former !== undefined && this.isAnnounced(former));",
    },
  },
  "reconcile/redating.ts": {
    "redated-counter-keeps-its-old-entry": {
      trap: "A like that was given before the first link counts twice.",
      bug: "A counter's changes are copied to their new actor instead of being moved.",
      ...by(7, "once"),
      find: "Object.assign(entry, moved);",
      replace: "stored[1].push(moved);",
    },
    "redated-actor-listed-twice": {
      trap: "A record that two tabs edited before their first link can no longer be read.",
      bug: "An actor gets its new name although the value already has an entry of that name.",
      caughtBy: ["test"],
      test: { file: "reconcile/actor-ages.test.ts", title: "under its old and its new name counts it once" },
      find: "stored[1].find(([other]) => other === next);",
      replace: "undefined;",
    },
  },
  "client/bindings/records/record-schema.ts": {
    "siblings-merge-before-their-upgrade": {
      trap: "An old tab's 12 euros are read as 12 cents.",
      bug: "A sibling of an older version is merged field by field as it is.",
      caughtBy: ["test"],
      test: { file: "client/bindings/records/record-versions.test.ts", title: "between old tabs are all converted" },
      find: "upgrade === undefined ? stored : upgradedRecord(stored, upgrade)",
      replace: "stored",
    },
  },
  "client/offline/cluster-contact.ts": {
    "one-server-is-no-quorum": {
      trap: "With one server and guests, nothing is ever saved.",
      bug: "The outbox waits for W copies although only one node stores data.",
      ...by(1, "drained"),
      find: "Math.min(view.parameters.w, this.presentHolders)",
      replace: "view.parameters.w",
    },
  },
  "client/offline/file-sending.ts": {
    "manifest-overtakes-its-chunks": {
      trap: "A file is listed and counts as saved, but neither version can be read.",
      bug: "The manifest is sent without waiting for the chunks.",
      ...by(54, "files"),
      find: "await this.#sendAll(record, onSent, signal);\n    // A collector",
      replace: "this.#sendAll(record, onSent, signal).catch(() => undefined);\n    // A collector",
    },
  },
  "client/store/access/guest.ts": {
    "links-share-one-cache": {
      trap: "A pupil's link shows what a teacher's link has read.",
      bug: "All shared links of a browser use one cache and outbox, even before their rights are known.",
      ...by(9, "no-leak", "guest-rights"),
      find: "if (grant.person !== undefined) return disk;",
      replace: "if (grant.text !== undefined) return disk;",
      also: [
        {
          file: "client/store/access/guest.ts",
          find: "get mayUseDevice(): boolean {",
          replace: "get mayUseDevice(): boolean {\n    if (this.person) return true;",
        },
      ],
    },
  },
  "core/tables/recovery/cursor-tags.ts": {
    "cursor-outlives-its-history": {
      trap: "A page that slept through a restore shows a seat that belongs to somebody else.",
      bug: "A change cursor names only an index, which the restored server uses again.",
      caughtBy: ["test"],
      test: { file: "client/store/restored-server.test.ts", title: "are refused only if their history is lost" },
      find: "wall === undefined ? cursor :",
      replace: "cursor !== undefined || wall === undefined ? cursor :",
    },
  },
  "core/extensions/follow/follower.ts": {
    "listing-is-merged-with-the-lost-one": {
      trap: "A live list keeps showing writes that a restored server has lost.",
      bug: "A light client merges a restarted member's records into those that it had.",
      ...by(4, "convergence"),
      find: "following.forget();\n      following.listing",
      replace: "following.listing",
    },
  },
  "client/store/access/personal-data.ts": {
    "sign-out-discards-unsent-writes": {
      trap: "Signing out in a tunnel loses writes.",
      bug: "A sign-out always behaves as with `discardUnsent`.",
      ...by(4, "no-lost-write", "unspread"),
      find: "const { discardUnsent = false,",
      replace: "const discardUnsent = true;\n    const {",
    },
  },
  "host/driver/guarded-clock.ts": {
    "clock-jump-is-believed": {
      trap: "A clock that jumps ahead by a year deletes expiring items.",
      bug: "The wall clock follows the system's, although the jump was noticed.",
      caughtBy: ["test"],
      test: { file: "server/node/server-clock.test.ts", title: "a jump ahead while the server runs" },
      find: "return system - Math.max(0, this.#jump?.byMs ?? 0);",
      replace: "return system;",
    },
    "clock-jump-passes-as-downtime": {
      trap: "A server that boots with a wrong date deletes expiring items.",
      bug: "Any time since the last run is believed.",
      ...by(17, "expiry"),
      find: "persists || byMs > ABSENCE_MS_MAX ||",
      replace: "persists ||",
    },
    "measured-jump-stays-in-doubt": {
      trap: "A clock that jumps ahead locks every guest out.",
      bug: "A jump that the uptime has measured is treated like one that may be real time.",
      caughtBy: ["test"],
      test: { file: "server/node/server-clock.test.ts", title: "a jump ahead while the server runs" },
      find: "isMeasured && byMs > 0 ? 0 : Math.abs(byMs)",
      replace: "Math.abs(byMs)",
    },
  },
  "core/member-access.ts": {
    "clock-revives-a-grant": {
      trap: "An expired link works again after the server's clock has gone back.",
      bug: "Grants expire by the earlier of the two times.",
      ...by(9, "revocation"),
      find: "host.wall() + host.doubtMs()",
      replace: "host.wall()",
    },
  },
  "client/store/access/certain-time.ts": {
    "grant-is-dated-by-the-jump": {
      trap: "A grant for a day lasts a year.",
      bug: "A grant is dated by the system's clock, although that has jumped ahead.",
      caughtBy: ["test"],
      test: { file: "server/node/server-clock.test.ts", title: "a jump ahead while the server runs" },
      find: "if (jump === undefined || jump.doubtMs === 0) return wall;",
      replace: "if (jump === undefined || jump.doubtMs === 0) return wall + (jump?.byMs ?? 0);",
    },
  },
});
