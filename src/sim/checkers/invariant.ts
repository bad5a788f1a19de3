/**
 * What the checkers check. A checker that finds a broken invariant throws an `InvariantViolation`, which ends the run.
 */

export type Invariant =
  // Every acknowledged put is at every owner, or was replaced by a put that had seen it
  // (convergence-checker.ts).
  | "no-lost-write"
  // A record covers a dot only if it contains that put, or one that had seen it (record-checker.ts).
  | "no-vanishing"
  // Every value was put by a client, every dot was minted, and no sibling replaces another one
  // (record-checker.ts).
  | "no-fabrication"
  // No dot ever stands for two puts (record-checker.ts).
  | "unique-dots"
  // When a put is acknowledged, it is on as many disks as promised. A copy that a node reports as strict is
  // flushed, and so is every copy that allows the sender to drop its own (durability-checker.ts).
  | "durable-before-ack"
  // The copy that nobody waits for is flushed within 100 ms (shortcut-checker.ts).
  | "flushed-soon"
  // A replica answers "same" only if it has the version that the coordinator has named (shortcut-checker.ts).
  | "same"
  // No node drops a record or hint while too few copies of an acknowledged put would remain (durability-checker.ts).
  | "copies-kept"
  // A record on disk never loses knowledge, except of versions that no disk holds any longer
  // (durability-checker.ts).
  | "disk-monotonic"
  // What an acknowledged put or delete has replaced never returns. A tombstone is reaped only when no disk holds
  // a value that it covers (record-checker.ts, durability-checker.ts).
  | "no-resurrection"
  // All owners end up with identical records, all nodes with the same ring, and no hint waits for a living node
  // (convergence-checker.ts).
  | "convergence"
  // A healthy core answers every request without the other nodes (healthy-core.ts).
  | "served"
  // If R + W > N and all owners are up, a read after the acknowledgement shows the put (workload.ts).
  | "read-your-writes"
  // A departed node leaves nothing on its disk, and an accepted departure stays in force (fault-injector.ts).
  // Only a majority removes a member that is silent for too long (removal-checker.ts).
  | "departure"
  // Members become dormant by the rules, and nodes that stay connected go on without them (dormancy-checker.ts).
  | "dormancy"
  // If R + W > N, a read of R holders that begins after W holders acknowledged a put shows that put; the same
  // holds for owners (quorum-checker.ts). A stand-in that was asked early counts late (hedging-checker.ts).
  | "strict-quorum"
  // Requests go to nodes that hold the key, and light clients never act as members (routing-checker.ts).
  | "routing"
  // In a ring beyond the link limit, routes have no loops, newcomers find a place, and absent members are known
  // (link-checker.ts).
  | "links"
  // No node is sent a message that its build cannot read (mixed-versions.ts).
  | "protocol"
  // Every partition has a holder, and no failure moves data (placement-checker.ts). A node that claims to hold a
  // partition has its records; at rest no record lies outside its owners (copy-checker.ts).
  | "placement"
  // A cluster with nothing to do does not use its disks and sends few messages (idle-checker.ts).
  | "quiet"
  // Background work yields to client requests, but is never starved (throttling-checker.ts).
  | "admission"
  // No node is suspected before others were asked about it (throttling-checker.ts).
  | "accusation"
  // A node waits before it repeats a write that its disk refused (throttling-checker.ts).
  | "insistence"
  // A node that claims to have caught up with the log of another has what was logged (catch-up-checker.ts).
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
  // Whoever follows keys learns of every change in the end (follow-checker.ts).
  | "follow"
  // Each answer about one item of a table, or about several, fits one order of all requests; an operation counts
  // once; a write that was refused has no effect; a stream of changes has no gap (history-judge.ts).
  | "linearizable"
  | "serializable"
  | "once"
  | "refused"
  | "changes"
  // Logs of the tables agree, and what is committed stays so (log-tree.ts).
  | "same-log"
  | "committed-stays"
  // A term has one leader; whoever could be elected has all that is committed; items expire by more than one clock; a
  // recovery loses no more than its plan has named (group-checker.ts).
  | "one-leader"
  | "nothing-overwritten"
  | "seats-meet"
  | "expiry"
  | "recovery"
  // Maps and queues stay within their limits (limits-checker.ts), and hedged reads within their budget
  // (hedging-checker.ts).
  | "bounded"
  // Each request is answered once (answer-checker.ts) and in time, and `step` never throws (host.ts).
  | "answered";

/** An invariant does not hold. The run ends here. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
  readonly invariant: Invariant;
  constructor(invariant: Invariant, message: string) {
    super(`${invariant}: ${message}`);
    this.invariant = invariant;
  }
}
