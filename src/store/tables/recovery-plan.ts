/** Builds the public recovery plan, with a summary of the possible data loss, and validates a plan passed back in. */

import type { RecoveryPlan } from "../../api.ts";
import { InvalidTableRequestError } from "../../base/errors.ts";
import type { RecoveryPlan as RecoveryFacts, Seat } from "../../core/tables/table-request.ts";
import { FLAG, type Kinds, NUMBER, TEXT, kind, parseArgument } from "../../driver/arguments.ts";
import { NOTHING, WHOLE } from "./table-arguments.ts";
import { voteMessage } from "./table-errors.ts";

const isVoter = (seat: Partial<Seat> | null | undefined): boolean =>
  typeof seat?.node === "string" && Number.isInteger(seat.votes);
const VOTERS = kind("an array of voters", (given) => Array.isArray(given) && given.every(isVoter));
const FACTS: Kinds<RecoveryFacts> = {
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
  groups: kind("an array of plans", (given) => Array.isArray(given)),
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

function scopeOf({ groups }: RecoveryFacts): string[] {
  if (groups === undefined) return [];
  return [
    `The tables are partitioned, and ${groups.length} of their groups need${groups.length === 1 ? "s" : ""} recovery.`,
    "A transaction across groups can stay half applied if one of them loses writes.",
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
