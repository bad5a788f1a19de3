/** A recovery plan as callers get it, with its price in words, and as they give it back. */

import type { RecoveryPlan } from "../../api.ts";
import { InvalidTableRequestError } from "../../base/errors.ts";
import type { RecoveryPlan as RecoveryFacts, Seat } from "../../core/tables/table-request.ts";
import { FLAG, type Kinds, NUMBER, TEXT, kind, parseArgument } from "../../driver/arguments.ts";
import { NOTHING, WHOLE } from "./table-arguments.ts";
import { voteWords } from "./table-errors.ts";

const isSeat = (seat: Partial<Seat> | null | undefined): boolean =>
  typeof seat?.node === "string" && Number.isInteger(seat.votes);
const SEATS = kind("a list of seats", (given) => Array.isArray(given) && given.every(isSeat));
const FACTS: Kinds<RecoveryFacts> = {
  needed: WHOLE,
  reached: SEATS,
  missing: SEATS,
  isNeeded: FLAG,
  era: TEXT,
  source: TEXT,
  lastIndex: WHOLE,
  lastWallMs: NUMBER,
  isLastLeader: FLAG,
  isDoubtful: FLAG,
};

export function recoveryPlan(facts: RecoveryFacts): RecoveryPlan {
  const [mayLose, price] = priceOf(facts);
  const summary = `${voteWords(facts)} ${price}`;
  return { ...facts, change: { kind: "recover" }, mayLose, summary, refusal: facts.isNeeded ? undefined : notNeeded() };
}

/** Throws if the plan is none, or says that no recovery is needed. */
export function factsOf(plan: Readonly<Record<string, unknown>>): RecoveryFacts {
  const taken = Object.entries(FACTS).map(([name, fits]) => [
    name,
    parseArgument(`The \`${name}\` of the plan`, plan[name], fits, NOTHING),
  ]);
  const facts = Object.fromEntries(taken) as RecoveryFacts;
  if (!facts.isNeeded) throw notNeeded();
  return facts;
}

function notNeeded(): Error {
  return new InvalidTableRequestError("The tables need no recovery. Nothing was changed. Use them as they are.");
}

function priceOf(facts: RecoveryFacts): [RecoveryPlan["mayLose"], string] {
  if (!facts.isNeeded) return ["nothing", "No recovery is needed."];
  const later = "If the missing come back, what only they have is listed as left behind.";
  if (facts.lastIndex === 0)
    return ["everything", `No copy of the tables can be reached. A recovery loses all tables and items. ${later}`];
  const from = `A recovery goes on from the copy on ${facts.source.slice(0, 6)}`;
  if (facts.isDoubtful)
    return ["anything", `${from}, which was damaged or went back in time: any write may be lost. ${later}`];
  if (facts.isLastLeader)
    return ["unless-they-went-on", `${from}, the last leader: nothing is lost, unless the missing went on. ${later}`];
  const time = new Date(facts.lastWallMs).toLocaleString();
  return ["after-last-entry", `${from}: writes that were answered after ${time} may be lost. ${later}`];
}
