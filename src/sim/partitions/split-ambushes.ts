/** Watches the leaders' logs for the steps of splits and commits, and injects the faults that are aimed at them. */

import type { NodeId } from "../../core/protocol/identifiers.ts";
import type { Entry } from "../../core/tables/entry.ts";
import { CATALOG } from "../../core/tables/partitions/catalog.ts";
import { DESCRIPTOR, partitionIn } from "../../core/tables/partitions/descriptor.ts";
import { DECISIONS, INTENTS } from "../../core/tables/partitions/transaction-rows.ts";
import type { Replica } from "../../core/tables/replica.ts";
import { viewOf } from "../../core/tables/row-view.ts";
import type { Bank } from "./bank.ts";
import type { SplitAmbush } from "./split-plan.ts";
import type { Moment } from "./split-points.ts";

export class SplitAmbushes {
  readonly #bank: Bank;
  /** The last index of each leader after its previous step. */
  readonly #seenUpTo = new WeakMap<Replica, number>();
  readonly #groups = new Set([0]);
  readonly #passed = new Map<Moment, number>();

  constructor(bank: Bank) {
    this.#bank = bank;
  }

  onStep(node: NodeId): void {
    // The recorded build has no `groups`.
    for (const { replica } of this.#bank.simulator.tablesOf(node)?.groups?.values() ?? []) {
      if (this.#groups.size < this.#groups.add(replica.group).size) this.#onMoment(node, "group founded");
      if (replica.role === "leading") this.#onLeading(node, replica);
      else this.#seenUpTo.delete(replica);
    }
  }

  #onLeading(node: NodeId, replica: Replica): void {
    const { log } = replica;
    const seenUpTo = this.#seenUpTo.get(replica);
    if (seenUpTo === undefined && [...viewOf(log.rows).within(INTENTS)].length > 0)
      this.#bank.count("leader inherited locks");
    this.#seenUpTo.set(replica, log.last.index);
    for (let index = Math.max(seenUpTo ?? 0, log.commitIndex) + 1; index <= log.last.index; index++) {
      const entry = log.entry(index)!;
      const moment = momentOf(entry, replica);
      if (moment !== undefined) this.#onMoment(node, moment);
      if (entry.rows.length === 0 && entry.failed === 0 && entry.operation?.endsWith("2") === true)
        this.#bank.count("transaction aborted by a participant");
    }
  }

  #onMoment(node: NodeId, moment: Moment): void {
    const { simulator, plan, count } = this.#bank;
    const passed = this.#passed.get(moment) ?? 0;
    this.#passed.set(moment, passed + 1);
    count(moment);
    if (moment === "split logged") count(`split by ${plan.partitions.splitAtWrites === undefined ? "size" : "load"}`);
    for (const ambush of plan.ambushes)
      if (ambush.moment === moment && ambush.skipped === passed)
        simulator.after(ambush.afterMs, () => this.#strike(node, ambush));
  }

  #strike(leader: NodeId, { moment, kind, durationMs }: SplitAmbush): void {
    const { simulator, count, hasFaults } = this.#bank;
    if (!hasFaults) return;
    count(`ambush after ${moment}`);
    if (kind === "freeze") return simulator.freeze(leader, durationMs);
    if (kind === "cut-off") {
      simulator.partition([[leader]]);
      return simulator.after(durationMs, () => simulator.heal());
    }
    for (const node of simulator.running.filter(
      (each) => kind === "power-cut" || (each === leader) === (kind === "crash"),
    )) {
      simulator.crash(node);
      if (kind === "power-cut") simulator.diskOf(node).losePower(0);
      simulator.after(durationMs, () => simulator.restart(node));
    }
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
