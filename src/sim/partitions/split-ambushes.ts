/** Watches the leaders' logs for the steps of splits and commits, and injects the faults that are aimed at them. */

import { isDormant } from "../../core/dynamo/membership/membership.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Entry } from "../../core/tables/rows/entry.ts";
import { CATALOG } from "../../core/tables/partitions/catalog.ts";
import { DESCRIPTOR, partitionIn } from "../../core/tables/partitions/descriptor.ts";
import { DECISIONS, INTENTS } from "../../core/tables/partitions/transaction-rows.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import { viewOf } from "../../core/tables/rows/row-view.ts";
import type { Testbed } from "../workload.ts";
import { BANK_TABLES, type Bank, CASH } from "./bank.ts";
import type { SplitAmbush } from "./split-plan.ts";
import type { Moment } from "./split-points.ts";

export class SplitAmbushes {
  readonly #testbed: Testbed;
  readonly #bank: Bank;
  /** The last index of each leader after its previous step. */
  readonly #seenUpTo = new WeakMap<Replica, number>();
  readonly #groups = new Set([0]);
  readonly #passed = new Map<Moment, number>();

  constructor(testbed: Testbed, bank: Bank) {
    this.#testbed = testbed;
    this.#bank = bank;
  }

  onStep(node: NodeId): void {
    for (const { replica } of this.#bank.simulator.tablesOf(node)?.groups.values() ?? []) {
      if (this.#groups.size < this.#groups.add(replica.group).size) this.#onMoment(node, "group founded");
      if (replica.role === "leading") this.#onLeading(node, replica);
      else this.#seenUpTo.delete(replica);
    }
  }

  #onLeading(node: NodeId, replica: Replica): void {
    const { log } = replica;
    // A new group has no committed descriptor yet.
    const table = partitionIn(log.rows)?.table ?? CASH;
    const seenUpTo = this.#seenUpTo.get(replica);
    if (seenUpTo === undefined && [...viewOf(log.rows).within(INTENTS)].length > 0)
      this.#bank.count("leader inherited locks");
    this.#seenUpTo.set(replica, log.last.index);
    for (let index = Math.max(seenUpTo ?? 0, log.commitIndex) + 1; index <= log.last.index; index++) {
      const entry = log.entry(index)!;
      const moment = momentOf(entry, replica);
      if (moment !== undefined) this.#onMoment(node, moment);
      if (moment === "split logged" && !BANK_TABLES.includes(table)) this.#bank.count("split of a guests' table");
      if (entry.rows.length === 0 && entry.failed === 0 && entry.operation?.endsWith("2") === true)
        this.#bank.count("transaction aborted by a participant");
    }
  }

  #onMoment(node: NodeId, moment: Moment): void {
    const { simulator, plan, count } = this.#bank;
    const passed = this.#passed.get(moment) ?? 0;
    this.#passed.set(moment, passed + 1);
    count(moment);
    if (moment === "split logged") {
      count(`split by ${plan.partitions.splitAtWrites === undefined ? "size" : "load"}`);
      if (plan.capacity !== undefined) count("split with a capacity");
      if (simulator.viewOf(node)?.members.some(isDormant) === true) count("split with a dormant member");
    }
    for (const ambush of plan.ambushes)
      if (ambush.moment === moment && ambush.skipped === passed)
        simulator.after(ambush.afterMs, () => this.#strike(node, ambush));
  }

  #strike(leader: NodeId, { moment, kind, durationMs }: SplitAmbush): void {
    const { simulator, injector, ledger, plan, count } = this.#testbed;
    if (!this.#bank.hasFaults || simulator.now < plan.cluster.workloadFrom) return;
    count(`ambush after ${moment}`);
    if (kind === "freeze") return simulator.freeze(leader, durationMs);
    if (kind === "cut-off") return this.#isolate(leader, durationMs);
    if (kind.includes("restore")) {
      const nodes = kind === "restore of all" ? simulator.running : [leader];
      const backups = nodes.map((node) => [node, injector.backUp(node)] as const);
      // Peers that have seen a start after the backup can tell the node that its disk was rolled back.
      if (this.#bank.prng.chance(0.5))
        for (const node of nodes.filter((each) => simulator.stateOf(each) === "running")) {
          simulator.crash(node);
          simulator.restart(node);
        }
      return this.#later(durationMs, () => {
        count(`fault ${kind}`);
        for (const [node, backup] of backups) injector.restore(node, backup, 50);
        // While it is isolated, the restored node accepts writes before it meets a newer replica.
        if (kind === "isolated restore") this.#isolate(leader, durationMs);
      });
    }
    const nodes = simulator.running.filter((each) => kind === "power-cut" || (each === leader) === (kind === "crash"));
    for (const node of nodes) simulator.crash(node);
    if (kind === "power-cut") ledger.budget.losePower(nodes, 0, count);
    this.#later(durationMs, () => nodes.forEach((node) => injector.mayStart(node) && simulator.restart(node)));
  }

  #isolate(node: NodeId, durationMs: Millis): void {
    const { simulator } = this.#testbed;
    simulator.partition([[node]]);
    this.#later(durationMs, () => simulator.heal());
  }

  /** Skips the call once the faults have ended, because the run then decides which nodes return. */
  #later(delayMs: Millis, run: () => void): void {
    this.#testbed.simulator.after(delayMs, () => this.#bank.hasFaults && run());
  }
}

function momentOf({ rows }: Entry, { log }: Replica): Moment | undefined {
  for (const row of rows) {
    const [address, text] = row;
    if (address === CATALOG.address) return "catalog changed";
    if (address.startsWith(INTENTS)) return text === null ? "transaction finished" : "transaction prepared";
    if (address.startsWith(DECISIONS) && text !== null) return "transaction decided";
    const descriptor = address === DESCRIPTOR.address ? DESCRIPTOR.of(row) : undefined;
    if (descriptor?.isSealed === true) return "group sealed";
    if (descriptor !== undefined && descriptor.to !== partitionIn(log.rows)?.to) return "split logged";
  }
  return undefined;
}
