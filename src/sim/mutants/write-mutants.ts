/** Bugs in the write path of a page. With `--mutant`, the workload "edits" shows what its judge makes of them. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (name: string, title: string) =>
  ({ caughtBy: ["test"], test: { file: `client/offline/${name}.test.ts`, title } }) as const;

export const writeMutants = mutantsIn<Mutant>({
  "client/offline/kept-requests.ts": {
    "retry-drops-its-condition": {
      trap: "A pause of the server loses the appends of connected users.",
      bug: "A write that is sent again with a lower quorum is no longer conditional.",
      ...by("updates", "appends count at a round trip of"),
      find: "spansDevices: undefined, w: 1 }",
      replace: "spansDevices: undefined, w: 1, siblingsMax: undefined }",
    },
  },
  "client/store/buckets/update.ts": {
    "update-erases-siblings": {
      trap: "The next append erases an edit that a reload has left as a conflict.",
      bug: "An update replaces all versions, although its function was given one.",
      ...by("updates", "hides no edit, and outlasts later updates"),
      find: "clockWithout(found.clock, hidden)",
      replace: "found.clock",
    },
    "unknown-key-counts-as-empty": {
      trap: "A phone that never read a record hides its fields.",
      bug: "An update of a key that the device does not know is an ordinary write.",
      ...by("guesses", "gets only the changed field if the page is still open"),
      find: 'found.standing === "guessed" || (found.standing === "unknown" && change[CHANGE_IS_BLIND] !== true)',
      replace: "false",
    },
  },
  "client/store/buckets/repeated-change.ts": {
    "function-reads-a-cleared-field": {
      trap: "An empty item is stored in place of what the user typed.",
      bug: "Every function is taken to be pure.",
      ...by("updates", "stores what the user had typed"),
      find: "if (again === mine.text) return",
      replace: "return",
    },
  },
  "client/store/buckets/put.ts": {
    "put-takes-its-context-late": {
      trap: "A waiting put erases a newer write of another user.",
      bug: "A put replaces what the page has shown by the time that it is sent.",
      ...by("rapid-writes", "keeps a value that was written after its call"),
      find: "|| known.clock;",
      replace: "|| joinClocks(known.clock, host.seen.of(address)?.clock ?? []);",
      also: [{ file: "client/store/buckets/put.ts", find: 'isFinal: reads === "never"', replace: "isFinal: false" }],
    },
    "delete-erases-hidden-values": {
      trap: "A page deletes the value that it has read, and with it one that it never got.",
      bug: "A delete replaces all that is stored, although the page has read only the shown value.",
      caughtBy: ["test"],
      test: { file: "client/store/buckets/live-conflicts.test.ts", title: "replaces a hidden value only if" },
      find: "clockWithout(existed, hidden)",
      replace: "existed",
    },
    "put-ignores-ages": {
      trap: "A delete from a phone whose clock is ahead erases a write that was made just after it.",
      bug: "Dates alone decide which of the versions that a read finds are older than the call.",
      ...by("wrong-clocks", "replaces only the writes from before its"),
      find: "(ageOf(report, one) ?? 0) > elapsedMs",
      replace: "one.at < this.#called.wall",
    },
    "late-put-trusts-its-clock": {
      trap: "A phone whose clock is ahead erases a write that was made while its link was silent.",
      bug: "A put of an unread key replaces every version that has an age, however late it finds it.",
      ...by("rapid-writes", "although its clock is ahead"),
      find: "elapsedSince(this.#called, host)",
      replace: "0",
    },
  },
  "client/offline/stale-rows.ts": {
    "stale-result-is-shown": {
      trap: "A reloaded page hides the edits that others have made meanwhile.",
      bug: "A conflict ranks by its date, like any other write.",
      ...by("updates", "hides no edit, and outlasts later updates"),
      find: "isCommon(row) ? row.operation",
      replace: "true ? row.operation",
    },
    "late-delete-trusts-its-clock": {
      trap: "A phone whose clock is ahead deletes a record that was written later.",
      bug: "A delete of an unknown key removes the versions that are dated before it, however late it arrives.",
      ...by("guesses", "survives, with a report"),
      find: "!isEarlier(one)",
      replace: "one.at > row.at",
    },
  },
  "client/offline/merged-rows.ts": {
    "merge-leaves-no-witness": {
      trap: "Two tabs of a guest both merge the update of a closed page, and an item appears twice.",
      bug: "A merged result relies on its context, from which members remove the dots that they do not know.",
      ...by("merged-rows", "count once, and a later one too"),
      find: "mergedDots, person);",
      replace: "[], person);",
    },
  },
  "client/offline/batches.ts": {
    "refused-steps-stay-merged": {
      trap: "Two votes that a check accepts one by one are both refused.",
      bug: "A batch is never split.",
      ...by("rapid-writes", "all pass"),
      find: "row.order <= (answers.stepsUntil ?? -Infinity)",
      replace: "false",
    },
  },
  "client/offline/dated-rows.ts": {
    "later-edits-share-a-doubt": {
      trap: "Edits that were never sent are refused as too old.",
      bug: "An entry replaces an earlier one that may have been sent.",
      ...by("rapid-writes", "takes no later edit with it"),
      find: "return old.since !== UNSENT && row.since === UNSENT",
      replace: "return false && row.since === UNSENT",
    },
  },
  "client/offline/restore-retries.ts": {
    "returning-write-is-tried-once": {
      trap: "A comment that returns before its issue stays refused.",
      bug: "A write that was refused after a restore is not sent again.",
      ...by("returning-writes", "returns after its issue"),
      find: "if (due.length === 0) return;",
      replace: "if (due.length >= 0) return;",
    },
  },
  "client/offline/lost-writes.ts": {
    "steps-do-not-return": {
      trap: "After a restore, a check sees only the last state of a key, and refuses it.",
      bug: "A lost write returns without the earlier writes to its key.",
      ...by("returning-writes", "gets the steps of several visits"),
      find: "this.#lostSteps(receipt, real, steps)",
      replace: "this.#lostSteps(receipt, real, [])",
    },
    "forgetting-passes-for-a-restore": {
      trap: "A restart brings back a deleted value.",
      bug: "Every write without a trace counts as lost.",
      ...by("lost-writes", "brings nothing back"),
      find: 'this.#mayBeForgotten(receipt) ? "unknown" : "lost"',
      replace: '"lost"',
    },
    "witness-is-ignored": {
      trap: "A device that returns late brings back what another has deleted.",
      bug: "A lost write is sent although a returned one had replaced it.",
      ...by("lost-writes", "holds against a write that returns later"),
      find: "!isWitnessed(got?.set.clock ?? [], dotOf(receipt))",
      replace: "true",
    },
    "rollback-is-ignored": {
      trap: "Devices undo a deliberate rollback.",
      bug: "Receipts from before a rollback are kept.",
      ...by("lost-writes", "a rollback holds"),
      find: "const { latest, rolledBack } = this.starts",
      replace: "const [latest, rolledBack] = [this.starts.latest, 0]",
    },
  },
  "client/store/buckets/conflicts.ts": {
    "conflict-is-not-announced": {
      trap: "An item vanishes from a page, and nothing tells the application.",
      bug: "The event `conflict` never fires.",
      caughtBy: ["test"],
      test: { file: "client/store/buckets/conflicts.test.ts", title: "a hidden put is announced once" },
      find: "queueMicrotask(() => this.#tell(listener, reader, key, decided, seen));",
      replace: "continue;",
    },
  },
  "client/offline/departure.ts": {
    "offline-device-accepts-its-update": {
      trap: "One update from a tab that was offline hides the others' acknowledged edits.",
      bug: "An offline device sends its updates to its own replicas.",
      ...by("devices", "an update runs again if it is made"),
      find: 'if (contact === "offline") return "wait";',
      replace: 'if (contact === "offline") return "any-node";',
    },
  },
  "client/offline/cluster-contact.ts": {
    "tabs-acknowledge-each-other": {
      trap: 'An offline laptop with two tabs says "Saved."',
      bug: "Any node counts as another device.",
      ...by("devices", "no kind of write is saved"),
      find: "nodes.some((node) => !this.links.isHere(node))",
      replace: "nodes.length > 0",
    },
    "client-waits-for-its-own-links": {
      trap: "An outbox never drains behind a firewall.",
      bug: "A light client counts its own links, although its server can reach the quorum.",
      ...by("sender", "gets the quorum for a stored write"),
      find: "Math.max(reachable, this.presentHolders)",
      replace: "reachable",
    },
  },
});
