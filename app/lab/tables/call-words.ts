/** Describes a call, and the response from the bucket or table, in plain language. */

import type { Seat, TableReport } from "../../../src/core/tables/table-request.ts";
import { type CallAction, isWriteCall } from "../model/worlds/actions.ts";
import type { CallAnswer } from "../model/worlds/world.ts";
import { listed } from "../../shared/words.ts";
import { shortValue } from "../bench/node-tags.ts";

const REFUSALS: Readonly<Record<string, string>> = {
  quorum: "too few nodes answered",
  ended: "the node crashed",
};

const PROOFS: Readonly<Record<TableReport["proof"], string>> = {
  log: "after a majority had stored it",
  lease: "alone, under its lease",
  round: "after a majority had confirmed that it leads",
  copy: "from its own copy",
};

export function valuesWords(values: readonly (string | undefined)[]): string {
  return listed(values.flatMap((value) => (value === undefined ? [] : [`“${shortValue(value)}”`]))) || "nothing";
}

export function votesOf(seats: readonly Seat[]): number {
  return seats.reduce((sum, { votes }) => sum + votes, 0);
}

/** Completes the sentence "… asks the table to". */
export function callWords(act: CallAction): string {
  if (!isWriteCall(act)) return act.how === "read" ? "read" : "read any copy";
  return `write ${valuesWords([act.value])}${act.how === "write" ? "" : " if the key is empty"}`;
}

export function answerWords(act: CallAction, answer: CallAnswer): string {
  const { outcome, values, why = "", votes, mayTakeEffect } = answer;
  const wasEmpty = act.how === "write-if-absent" ? "The key was empty, so " : "";
  if (outcome === "written") return `${wasEmpty}${valuesWords([act.value])} is written.`;
  if (outcome === "taken") return `Not written: ${valuesWords(values)} was there first.`;
  if (outcome === "read") return `Found ${valuesWords(values)}.`;
  const reached = votesOf(votes?.reached ?? []);
  const reason =
    votes === undefined
      ? (REFUSALS[why] ?? `of the error “${why}”`)
      : reached < votes.needed
        ? `it reached ${reached} of the ${votes.needed} votes that it needs`
        : "no leader answered in time";
  const mayStillCome = isWriteCall(act) && (mayTakeEffect ?? (act.store === "bucket" || why === "ended"));
  return `Refused, because ${reason}.${mayStillCome ? " It may still take effect." : ""}`;
}

/** Completes the sentence "Node A answered …". */
export function proofWords({ proof }: TableReport): string {
  return PROOFS[proof];
}
