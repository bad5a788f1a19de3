/** The loss of a majority, the operator who recovers from it, and what must hold even after a loss of writes. */

import { LEFT_BEHIND, addressOf, tablePrefix } from "../../core/tables/rows/address.ts";
import { foundIn } from "../../core/tables/rows/entry.ts";
import { type Descriptor, covers, partitionIn } from "../../core/tables/partitions/descriptor.ts";
import { viewOf } from "../../core/tables/rows/row-view.ts";
import type { LeftItem, RecoveryPlan } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { type Account, TRIALS, stateOf, tableOf } from "./bank-history.ts";
import { judgeBank } from "./bank-judge.ts";
import { type Bank, type Caller, addressOfAccount } from "./bank.ts";
import { holderOfAbandoned, leadersIn, uncommittedSplits } from "./groups-at-rest.ts";

/** The founder stays, because the nodes that have not joined yet know no other way into the cluster. */
export function loseHalf(bank: Bank): void {
  const { simulator, plan, prng } = bank;
  const lost = simulator.nodes.slice(1);
  while (lost.length > Math.ceil(simulator.nodes.length / 2)) lost.splice(prng.below(lost.length), 1);
  if (plan.recovery?.kind === "cut-off") simulator.partition([lost]);
  else for (const node of lost) simulator.wipe(node, `${simulator.nameOf(node)}b`);
}

/** Returns true if no group needs a recovery. */
export function* recoverIfNeeded(bank: Bank): Caller<boolean> {
  // As the manual says, only the plan of a node with a copy shows a group that a restored catalog has given up.
  const at = holderOfAbandoned(bank.simulator);
  const planned = yield* bank.ask({ kind: "plan-recovery" }, at);
  if (planned?.outcome !== "plan") return false;
  const { plan } = planned;
  if (!plan.isNeeded) return true;
  if ((yield* bank.ask({ kind: "recover", plan }, at))?.outcome === "written")
    for (const { group } of plan.groups ?? []) bank.count(group === 0 ? "catalog recovered" : "partition recovered");
  return false;
}

/** A transfer that an account is known to have. */
type Entry = readonly [account: Account, transfer: string];

/** Follows the events that may lose a bank's writes, and checks that the other writes stay. */
export class BankLosses {
  readonly #bank: Bank;
  /**
   * What callers had read before the first backup. An acknowledgement is not enough, because a backup can catch a
   * participant before it has learned a decision that the home then forgets.
   */
  #readBeforeBackup: readonly Entry[] | undefined;
  #hasRestore = false;
  #hasRecovery = false;
  /** A recovery commits its source's last entries. If one is a split, the new group has the era from before. */
  readonly #splitByRecovery: Descriptor[] = [];

  constructor(bank: Bank) {
    this.#bank = bank;
  }

  /** Judges the history so far. */
  stopJudging(): void {
    if (this.#bank.isJudged) judgeBank(this.#bank.history, false);
    this.#bank.isJudged = false;
  }

  onBackup(): void {
    this.#readBeforeBackup ??= this.#bank.history.readings.flatMap(({ states }) =>
      states.flatMap(({ account, transfers }) => transfers.slice(-1).map((name): Entry => [account, name])),
    );
  }

  onRestore(): void {
    this.#hasRestore = true;
    this.stopJudging();
  }

  onRecovery({ groups = [] }: RecoveryPlan): void {
    for (const { source, group } of groups)
      this.#splitByRecovery.push(...uncommittedSplits(this.#bank.simulator, source, group));
    this.#hasRecovery = true;
    this.stopJudging();
  }

  /** A group that no operator has recovered must have every write, or every write from before a restored backup. */
  check(): void {
    const { simulator, firstEra, count, plan } = this.#bank;
    // The manual admits that a retry can be applied twice after a restore, or while the old voters still serve.
    const isRash = plan.recovery?.kind === "cut-off" || plan.hasRashOperator;
    const mayRepeat = this.#hasRestore || (this.#hasRecovery && isRash);
    const leaders = leadersIn(simulator);
    const partitions = [...leaders.values()].filter(({ group }) => group !== 0);
    const find = (account: Account) => {
      const address = addressOfAccount(account);
      const holder = partitions.find((each) => covers(partitionIn(each.log.rows)!, address)) ?? leaders.get(0)!;
      const { group, era, log } = holder;
      return { group, era, transfers: stateOf(account, foundIn(log.rows.get(address)), mayRepeat).transfers };
    };
    const leftRows = [...viewOf(leaders.get(0)!.log.rows).within(tablePrefix(LEFT_BEHIND))];
    const left = leftRows.map(([, text]) => JSON.parse(text!) as LeftItem);
    const isListed = (account: Account, name: string): boolean =>
      left.some(({ table, key, item }) => addressOf(table, key) === addressOfAccount(account) && name in (item ?? {}));
    const due = this.#hasRestore ? this.#readBeforeBackup! : this.#acknowledged();
    for (const [account, name] of due.filter(([each]) => tableOf(each) !== TRIALS)) {
      const { era, transfers } = find(account);
      if (this.#hasRecovery && era !== firstEra) continue;
      if (this.#splitByRecovery.some((range) => covers(range, addressOfAccount(account)))) continue;
      // The catalog's lost history may have given the range to another group, which has then handed in its items.
      if (this.#hasRecovery && leaders.get(0)!.era !== firstEra && isListed(account, name)) continue;
      if (this.#hasRestore) count("write from before a backup checked");
      if (!transfers.includes(name))
        throw new InvariantViolation("recovery", `${account} has lost ${name}, although its group was not recovered`);
    }
    // A restored voter can lose its last writes without any new era, which the manual admits.
    if (this.#hasRestore) return;
    // A corrupt page loses items, but not the operation ids that an audit looks for, which the manual admits too.
    if (this.#hasRecovery && simulator.running.some((node) => simulator.diskOf(node).hasLostTablePage)) return;
    const named = left.map(({ table, key }) => addressOf(table, key));
    for (const { name, legs, isBatch, isOneEntry } of this.#bank.history.transfers.values()) {
      const written = legs.filter(
        ({ account, cents }) => !isBatch && cents !== undefined && tableOf(account) !== TRIALS,
      );
      const lacking = written.filter(({ account }) => !find(account).transfers.includes(name));
      // One group needs no receipt. If its disk is lost, a later split may have saved a part, which the manual admits.
      const isSplit = new Set(written.map(({ account }) => find(account).group)).size > 1;
      if (isOneEntry === true && isSplit && this.#hasRecovery && plan.recovery?.kind !== "cut-off") continue;
      for (const { account } of lacking.length < written.length ? lacking : [])
        if (!named.includes(addressOfAccount(account)))
          throw new InvariantViolation("recovery", `${name} is half applied, but nothing names ${account}`);
    }
  }

  #acknowledged(): Entry[] {
    return [...this.#bank.history.transfers.values()].flatMap(({ name, legs, applied }) =>
      legs.flatMap(({ account, cents }, i): Entry[] =>
        applied?.[i] === true && cents !== undefined ? [[account, name]] : [],
      ),
    );
  }
}
