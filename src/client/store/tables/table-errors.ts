/** Converts the failure of a table request into an error for the caller, including its message. */

import { unreachable } from "../../../base/assert.ts";
import {
  ChangesGoneError,
  InvalidTableRequestError,
  NoMajorityError,
  NoTableError,
  NotReadyError,
  OperationReusedError,
  OutcomeUnknownError,
  OverloadedError,
  TablesFullError,
  ThrottledError,
} from "../../../base/errors.ts";
import { operationIdOf, writesItems } from "../../../core/tables/request-kinds.ts";
import { sizeLimitOf } from "../../../core/tables/raft/public-terms.ts";
import type { FailedDisk, Seat, TableRequest, TableFailure, VoteCount } from "../../../core/tables/table-request.ts";
import type { GuestHost } from "../access/guest-host.ts";
import { denialError, refusedAfter } from "./table-denials.ts";

const NOTHING = "Nothing was changed.";

const votesOf = (seats: readonly Seat[]): number => seats.reduce((sum, { votes }) => sum + votes, 0);

/** For example "The tables need 2 of 3 votes, and this node reaches 1. Missing: 4f2a9c, 77b0e1." */
export function voteMessage(
  { needed, reached, missing }: VoteCount,
  who = "The tables need",
  by = "this node",
): string {
  const all = votesOf(reached) + votesOf(missing);
  if (all === 0) return "No node that can serve the tables was reached.";
  const names = missing.map(({ node, votes }) => node.slice(0, 6) + (votes === 1 ? "" : ` (${votes} votes)`));
  const count = `${who} ${needed} of ${all} vote${all === 1 ? "" : "s"}, and ${by} reaches ${votesOf(reached)}.`;
  return names.length === 0 ? count : `${count} Missing: ${names.join(", ")}.`;
}

/** Says which voter cannot write, and what to do about it, without a full stop. */
export function diskFault({ node, isFull }: FailedDisk): { readonly happened: string; readonly advice: string } {
  const name = node.slice(0, 6);
  const state = isFull ? `The disk of the server ${name} is full` : `The disk of ${name} is full or failing`;
  return { happened: `${state}, so the tables cannot store anything there.`, advice: "Free disk space" };
}

export function tableError(failure: TableFailure, request: TableRequest, guest?: GuestHost): Error {
  switch (failure.code) {
    case "denied":
      return refusedAfter(failure, denialError(guest!, request, failure.denial));
    case "no-majority":
      if (guest?.ended !== undefined) return refusedAfter(failure, guest.ended);
      // A guest's request never bootstraps the group, so no leader exists that could answer "no-table".
      if (guest !== undefined && !failure.hasTables && !failure.mayTakeEffect && failure.countedBy !== undefined)
        return new NoTableError(
          `The members that this guest reached know of no tables. ${NOTHING} Call \`setTable\` at a member first.`,
        );
      return noMajority(failure, request);
    case "forgotten":
      return new OutcomeUnknownError(
        "This retry is too old: the tables no longer remember whether its first attempt was applied. " +
          "It was not applied again. Read the item, and repeat the write with a new `operation` only if it is missing.",
        operationIdOf(request)!,
      );
    case "invalid":
      if (failure.isReused === true) return new OperationReusedError(operationIdOf(request)!);
      return new InvalidTableRequestError(`${failure.fault}. ${NOTHING} ${adviceFor(request)}`);
    case "no-table":
      if (failure.isTyped === true)
        return new NoTableError(
          `The table "${failure.table}" was created through the DynamoDB API, and only that API can read, write or ` +
            `delete it. ${NOTHING} Use the AWS SDK with \`tabring/dynamodb\`.`,
        );
      return new NoTableError(
        `There is no table "${failure.table}". ${NOTHING} Check the name, or create it with \`setTable\` first.`,
      );
    case "throttled":
      return throttled(failure, operationIdOf(request));
    case "full":
      return new TablesFullError(
        `The tables have reached their size limit of ${sizeLimitOf(failure).size}. ` +
          `${NOTHING} Delete items, or keep large values in a bucket. ${sizeLimitOf(failure).advice}`,
      );
    case "changes-gone":
      return new ChangesGoneError(
        "The log no longer has the changes after this cursor: they are too old, the tables were recovered or " +
          "restored since, or this table was dropped. Read the items again with `query` or `scan`, and continue from " +
          "the `cursor` of the first page.",
      );
    // Routers retry "elsewhere" themselves, so it never reaches a caller.
    case "elsewhere":
    case "overloaded":
      return new OverloadedError();
    case "not-ready":
      return new NotReadyError(`This node has not joined its cluster yet. ${NOTHING} Wait for \`ready()\`.`);
    default:
      return unreachable(failure);
  }
}

function throttled(failure: TableFailure & { code: "throttled" }, operation: string | undefined): ThrottledError {
  const { budget, rate, retryAfterMs, mayTakeEffect } = failure;
  const limit = `${Number(rate.toFixed(2))} unit${rate === 1 ? "" : "s"} a second`;
  const retry = mayTakeEffect
    ? `Another attempt of this write may still take effect. Retry with \`operation: "${operation}"\``
    : `${NOTHING} Retry`;
  return new ThrottledError(
    `The ${budget.kind} of the table "${budget.table}" exceed the available capacity of ${limit}. ${retry} in ` +
      `${retryAfterMs} ms, or raise the table's \`capacity\`.`,
    { table: budget.table, retryAfterMs, mayTakeEffect, operation },
  );
}

function adviceFor({ kind }: TableRequest): string {
  if (kind === "recover") return "Create a new plan.";
  return kind === "define" ? "Keep the table's existing settings, or choose another name." : "Correct the request.";
}

function noMajority(failure: TableFailure & { code: "no-majority" }, request: TableRequest): NoMajorityError {
  const { needed, reached, missing, mayTakeEffect, hasTables, countedBy } = failure;
  const operation = writesItems(request) || request.kind === "drop" ? request.operation : undefined;
  const isEnough = reached.length > 0 && votesOf(reached) >= needed;
  const who = hasTables ? undefined : "No tables are known yet. Finding or creating them needs";
  const disk = failure.failedDisk && diskFault(failure.failedDisk);
  const happened = isEnough
    ? "The tables did not respond within the time limit, although enough voters are connected. They may be electing " +
      "a leader, be overloaded, or wait for a slow or locked disk."
    : voteMessage(failure, who, countedBy && `the contacted node, ${countedBy.slice(0, 6)},`);
  const safe = mayTakeEffect ? "The request may still take effect; acknowledged writes are safe." : NOTHING;
  const retry = mayTakeEffect && operation !== undefined ? `Retry with \`operation: "${operation}"\`` : "Retry";
  const otherwise = hasTables
    ? 'If they are gone permanently, see `plan({ kind: "recover" })`.'
    : "They may already have tables. If they are gone permanently, remove them, or see " +
      '`plan({ kind: "recover" })`.';
  const advice =
    isEnough || missing.length === 0 ? `${retry}.` : `${retry} when the missing nodes are back. ${otherwise}`;
  const facts = { needed, reached, missing, mayTakeEffect, operation };
  if (disk !== undefined && isEnough)
    return new NoMajorityError(`${disk.happened} ${safe} ${disk.advice}, then r${retry.slice(1)}.`, facts);
  return new NoMajorityError(`${happened} ${safe} ${advice}`, facts);
}
