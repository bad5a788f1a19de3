/** The loss of a majority, the operator who recovers from it, and what must hold even then. */

import { addressOf } from "../../core/tables/address.ts";
import { foundIn } from "../../core/tables/entry.ts";
import { covers, partitionIn } from "../../core/tables/partitions/descriptor.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { TRIALS, stateOf, tableOf } from "./bank-history.ts";
import { type Bank, type Caller, keyOf } from "./bank.ts";
import { leadersIn } from "./groups-at-rest.ts";

/** The founder stays, because the nodes that have not joined yet know no other way into the cluster. */
export function loseHalf(bank: Bank): void {
  const { simulator, plan, prng } = bank;
  const lost = simulator.nodes.slice(1);
  while (lost.length > Math.ceil(simulator.nodes.length / 2)) lost.splice(prng.below(lost.length), 1);
  bank.isJudged = false;
  if (plan.recovery?.kind === "cut-off") simulator.partition([lost]);
  else for (const node of lost) simulator.wipe(node, `${simulator.nameOf(node)}b`);
}

/** Returns true if no group needs a recovery. */
export function* recoverIfNeeded(bank: Bank): Caller<boolean> {
  const planned = yield* bank.ask({ kind: "plan-recovery" });
  if (planned?.outcome !== "plan") return false;
  const { plan } = planned;
  if (!plan.isNeeded) return true;
  if ((yield* bank.ask({ kind: "recover", plan }))?.outcome === "written")
    for (const { group } of plan.groups ?? []) bank.count(group === 0 ? "catalog recovered" : "partition recovered");
  return false;
}

/** A group that is still in the era of the first replies must have every write that was acknowledged in it. */
export function checkUnrecoveredGroups({ simulator, history, firstEra }: Bank): void {
  const leaders = leadersIn(simulator);
  const partitions = [...leaders.values()].filter(({ group }) => group !== 0);
  for (const { name, legs, applied } of history.transfers.values())
    for (const [i, { account, cents }] of legs.entries()) {
      if (applied?.[i] !== true || cents === undefined || tableOf(account) === TRIALS) continue;
      const address = addressOf(tableOf(account), Object.values(keyOf(account)));
      const { era, log } = partitions.find((each) => covers(partitionIn(each.log.rows)!, address)) ?? leaders.get(0)!;
      if (era === firstEra && !stateOf(account, foundIn(log.rows.get(address))).transfers.includes(name))
        throw new InvariantViolation("recovery", `${account} has lost ${name}, although its group was not recovered`);
    }
}
