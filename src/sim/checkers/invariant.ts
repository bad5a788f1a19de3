/**
 * The invariants of the simulator. A checker that finds one broken throws an `InvariantViolation`, which ends the run.
 * Where an invariant rests on an estimate, a random seed only reports a small miss (`cost-models.ts`).
 */

export type Invariant =
  // Every acknowledged put is at every owner, or was replaced by a put that had seen it
  // (convergence-checker.ts).
  | "no-lost-write"
  // A record covers a dot only if it contains that put, or one that had seen it (record-checker.ts).
  | "no-vanishing"
  // Every value was put by a client, every dot was minted, and no sibling supersedes another sibling
  // (record-checker.ts).
  | "no-fabrication"
  // No dot ever identifies two different puts (record-checker.ts).
  | "unique-dots"
  // When a put is acknowledged, it is on as many disks as promised. A copy that a node reports as strict is
  // flushed, and so is every copy that allows the sender to drop its own (durability-checker.ts).
  | "durable-before-ack"
  // A copy that the coordinator does not wait for is flushed within 100 ms (shortcut-checker.ts).
  | "flushed-soon"
  // A replica replies "same" only if it has the version that the coordinator named (shortcut-checker.ts).
  | "same"
  // No node drops a record or hint while too few copies of an acknowledged put would remain (durability-checker.ts).
  | "copies-kept"
  // A record on disk never loses causal history, except for versions that are no longer on any disk
  // (durability-checker.ts).
  | "disk-monotonic"
  // A value replaced by an acknowledged put or delete never reappears. A tombstone is reaped only when no disk holds a
  // value that it covers (record-checker.ts, durability-checker.ts).
  | "no-resurrection"
  // A purge leaves no tombstone on a server (testing/application/forgetting.ts).
  | "forgotten"
  // Eventually all owners have identical records, all nodes have the same ring, and no hint for a live node is
  // undelivered (convergence-checker.ts). All replicas of an idle table group are equal (table-workload.ts).
  | "convergence"
  // A healthy core answers every request without the other nodes (healthy-core.ts).
  | "served"
  // If R + W > N and all owners are up, a read after the acknowledgement shows the put (workload.ts).
  | "read-your-writes"
  // A departed node leaves nothing on its disk, and an accepted departure is never undone (fault-injector.ts). Removing
  // a member that has been silent for too long needs a majority (removal-checker.ts).
  | "departure"
  // Members become dormant only when allowed, and connected nodes continue without them (dormancy-checker.ts).
  | "dormancy"
  // If R + W > N, a read of R holders that begins after W holders acknowledged a put returns that put; the same is true
  // for owners (quorum-checker.ts). The reply to a hedged read from a fallback counts only after a delay
  // (hedging-checker.ts).
  | "strict-quorum"
  // Requests go to nodes that hold the key, and light clients never act as members (routing-checker.ts).
  | "routing"
  // In a ring larger than the link limit, routes have no loops, new nodes get a link, and absent members are detected
  // (link-checker.ts).
  | "links"
  // Every partition has a holder, and failures move no data (placement-checker.ts). A node that claims to hold a
  // partition has its records, and in a settled cluster only owners store a record (copy-checker.ts).
  | "placement"
  // An idle cluster does not use its disks and sends few messages (idle-checker.ts).
  | "quiet"
  // Background work yields to client requests, but is never starved (throttling-checker.ts).
  | "admission"
  // A node suspects a peer only after probing it indirectly through other nodes (throttling-checker.ts).
  | "accusation"
  // A node backs off before it retries a write that its disk rejected (throttling-checker.ts).
  | "insistence"
  // A node that claims to have caught up with a peer's log has the logged writes (catch-up-checker.ts).
  | "catch-up"
  // A message addressed to an earlier epoch is dropped, and a restarted node gets no answers to old requests
  // (answer-checker.ts).
  | "late-frame"
  // The statistics of a node match what its clients saw (statistics-checker.ts).
  | "statistics"
  // An export contains everything that was acknowledged before it, and nothing else (backup-checker.ts).
  | "archive"
  // A point-in-time read finds what was current at that moment, where history covers it (backup-checker.ts).
  | "look-back"
  // A member's sums of what guests store match its disk, and no person exceeds its quota (quota-checker.ts).
  | "quota"
  // A follower eventually receives every change to the keys that it follows (follow-checker.ts).
  | "follow"
  // All results for one table item, or for several, are consistent with a single order of the requests. An operation is
  // applied once, a rejected write has no effect, and a change stream has no gaps (history-judge.ts).
  | "linearizable"
  | "serializable"
  | "once"
  | "refused"
  | "changes"
  // A page of a query or scan, with or without an index, is the filtered and sorted table (history-judge.ts).
  | "pages"
  // Nothing of a dropped table remains, and every drop is finished (unfinished-drops.ts, table-workload.ts).
  | "dropped"
  // The replicated logs of the tables agree, and committed entries stay committed (log-tree.ts).
  | "same-log"
  | "committed-stays"
  // A term has one leader, and any node that could be elected has all committed entries, even after a power failure.
  // Item expiry relies on more than one clock, and a recovery loses no more than its plan stated (group-checker.ts).
  // Terms count within an era, and a sole voter may reuse one that its full disk never stored.
  | "one-leader"
  // When a replica is dropped or replaced, each of its committed writes is kept or handed over.
  | "nothing-overwritten"
  | "seats-meet"
  // A log replica serves no read, keeps to its bound, and drops only entries that every full voter has.
  | "log-replica"
  | "expiry"
  | "recovery"
  // A guest is sent nothing outside its rights (delivery-checker.ts).
  | "no-leak"
  // Every stored version, table item and delivered channel message was allowed. Versions and messages name their real
  // author (author-checker.ts).
  | "guest-rights"
  // A guest's false context, timestamp or operation id does not affect other writers (author-checker.ts).
  | "guest-claims"
  // A guest changes no view, role or voter (list-checker.ts, forged-messages.ts).
  | "members-only"
  // A member serves no guest whose access it knows to be revoked or expired, also after a restart
  // (admission-checker.ts, list-checker.ts).
  | "revocation"
  // No allowed request is denied, and every key stays readable and writable (delivery-checker.ts, final-requests.ts).
  | "guest-served"
  // A page shows its own write at once, and its `unspread` is 0 only when its writes have left the device. After the
  // faults, every outbox drains (`src/sim/stores/application`).
  | "shown"
  | "unspread"
  | "drained"
  // No edit disappears, as judged from the public calls and their results (`src/sim/stores/edits`).
  | "edits"
  // A value that was computed from a guess never hides the real value (`src/sim/stores/application`).
  | "no-guess"
  // A read that claims to be complete has every write that has reached a second device, or that a device has stored
  // while it was online alone (`src/sim/stores/days`).
  | "confident"
  // A page says "safe" only while another device or the mailbox has its stored writes (`src/sim/stores/days`).
  | "safe"
  // Every value is read in the schema of its reader's release. An old page that cannot read a record has
  // `status.outdated` (`src/sim/stores/application`).
  | "schemas"
  // A file that is listed, or that a page has shown, can be read (`src/sim/stores/application`).
  | "files"
  // The bytes sent stay within a small multiple of the bytes that had to move, and a link that is only slow is never
  // given up (traffic-checker.ts).
  | "traffic"
  | "only-slow"
  // Maps and queues stay within their limits (limits-checker.ts), and hedged reads within their budget
  // (hedging-checker.ts).
  | "bounded"
  // Each request is answered once (answer-checker.ts) and in time, and `step` never throws (host.ts).
  | "answered";

/** Thrown when an invariant does not hold. It ends the run. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
  readonly invariant: Invariant;
  constructor(invariant: Invariant, message: string) {
    super(`${invariant}: ${message}`);
    this.invariant = invariant;
  }
}

/** The invariant name reported if the simulator or a checker itself threw, which says nothing about the nodes. */
export const HARNESS = "harness";
