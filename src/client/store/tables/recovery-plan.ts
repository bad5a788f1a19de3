/** Builds the public recovery plan, with a summary of the possible data loss, and validates a plan passed back in. */

import type { RecoveryPlan } from "../../api.ts";
import { InvalidTableRequestError } from "../../../base/errors.ts";
import type { RecoveryPlan as RecoveryFacts, Seat } from "../../../core/tables/table-request.ts";
import { FLAG, type Kinds, NUMBER, TEXT, kind, parseArgument } from "../../../host/driver/arguments.ts";
import { NOTHING, WHOLE } from "./table-arguments.ts";
import { voteMessage } from "./table-errors.ts";

const isVoter = (seat: Partial<Seat> | null | undefined): boolean =>
  typeof seat?.node === "string" && Number.isInteger(seat.votes);
const VOTERS = kind("an array of voters", (given) => Array.isArray(given) && given.every(isVoter));
const GROUP_FACTS: Kinds<Omit<RecoveryFacts, "groups" | "logReplicas">> = {
  needed: WHOLE,
  reached: VOTERS,
  missing: VOTERS,
  isNeeded: FLAG,
  era: TEXT,
  source: TEXT,
  lastIndex: WHOLE,
  lastWallMs: NUMBER,
  isLastLeader: FLAG,
  isDoubtful: FLAG,
};
const isGroupPlan = (plan: Record<string, unknown> | null | undefined): boolean =>
  Object.entries({ ...GROUP_FACTS, group: WHOLE }).every(([name, fits]) => fits.own(plan?.[name], {}) !== undefined);
const FACTS: Kinds<Omit<RecoveryFacts, "logReplicas">> = {
  ...GROUP_FACTS,
  groups: kind("an array of plans", (given) => Array.isArray(given) && given.every(isGroupPlan)),
};

export function recoveryPlan(facts: RecoveryFacts): RecoveryPlan {
  const [mayLose, loss] = lossOf(facts);
  const summary = [...scopeOf(facts), voteMessage(facts), loss].join(" ");
  return { ...facts, change: { kind: "recover" }, mayLose, summary, refusal: facts.isNeeded ? undefined : notNeeded() };
}

/** Throws if the argument is not a valid plan, or if the plan says that no recovery is needed. */
export function factsOf(plan: Readonly<Record<string, unknown>>): RecoveryFacts {
  const needed = Object.entries(FACTS).filter(([name]) => name !== "groups" || plan[name] !== undefined);
  const taken = needed.map(([name, fits]) => [
    name,
    parseArgument(`The \`${name}\` of the plan`, plan[name], fits, NOTHING),
  ]);
  const facts = Object.fromEntries(taken) as RecoveryFacts;
  if (!facts.isNeeded) throw notNeeded();
  return facts;
}

/**
 * Narrows an accepted plan to what is still needed according to `current`, a plan that has just been made. Throws if a
 * recovery would now continue from a different copy, because that is not the loss that the caller has accepted.
 */
export function stillNeeded(accepted: RecoveryFacts, current: RecoveryFacts): RecoveryFacts {
  const needed = groupsOf(accepted).filter(({ group, era, source, lastIndex, lastWallMs }) => {
    const now = groupsOf(current).find((plan) => plan.group === group && plan.isNeeded);
    if (now?.era === era && now.source !== source && (now.lastIndex !== lastIndex || now.lastWallMs > lastWallMs))
      throw new InvalidTableRequestError(
        `The newest reachable copy of the tables is no longer the one in the plan. ${NOTHING} Create a new plan.`,
      );
    return now !== undefined;
  });
  // A plan that is no longer needed is still sent. Only its source knows whether this very plan has been committed
  // before, in which case the call succeeds.
  const isNeeded = needed.length > 0;
  if (accepted.groups === undefined) return { ...accepted, isNeeded };
  return { ...accepted, groups: isNeeded ? needed : accepted.groups.map((plan) => ({ ...plan, isNeeded })) };
}

function groupsOf(facts: RecoveryFacts): NonNullable<RecoveryFacts["groups"]> {
  return facts.groups ?? [{ ...facts, group: 0 }];
}

function scopeOf({ groups }: RecoveryFacts): string[] {
  if (groups === undefined) return [];
  return [
    `The tables are partitioned, and ${groups.length} of their groups need${groups.length === 1 ? "s" : ""} recovery.`,
    "A transaction across groups can stay half applied if one of them loses writes.",
    "`leftBehind` then lists its items.",
    "The following applies to the items of the group that may lose most.",
  ];
}

function notNeeded(): Error {
  return new InvalidTableRequestError("The tables do not need recovery. Nothing was changed. Keep using them.");
}

function lossOf(facts: RecoveryFacts): [RecoveryPlan["mayLose"], string] {
  if (!facts.isNeeded) return ["nothing", "No recovery is needed."];
  const later = "If the missing voters return, `leftBehind` lists the items that only they have.";
  if (facts.lastIndex === 0)
    return ["everything", `No copy of the tables can be reached. A recovery loses all tables and items. ${later}`];
  const from = `A recovery continues from the copy on ${facts.source.slice(0, 6)}`;
  if (facts.isDoubtful)
    return ["anything", `${from}, which was corrupted or rolled back: any write may be lost. ${later}`];
  if (facts.isLastLeader)
    return [
      "unless-they-went-on",
      `${from}, the last leader: nothing is lost, unless the missing voters accepted more writes. ${later}`,
    ];
  const time = new Date(facts.lastWallMs).toLocaleString();
  return ["after-last-entry", `${from}: writes acknowledged after ${time} may be lost. ${later}`];
}
