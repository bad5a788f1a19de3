/**
 * Coordinates a transaction or batch whose items are in several groups. It keeps nothing on disk: if this node
 * disappears, the groups finish or abort the transaction themselves (`open-transactions.ts`).
 *
 * The groups are locked one after the other, in an order that all coordinators share, so transactions wait for each
 * other without deadlocks.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { withUnitsOf } from "../capacity/units.ts";
import type { GroupHost } from "../group-host.ts";
import type { RowView } from "../rows/row-view.ts";
import { linksOf } from "../raft/slow-links.ts";
import type { WritesRequest } from "../request-kinds.ts";
import type { FoundItem, TableResult } from "../table-request.ts";
import { checkShares } from "./invariants.ts";
import type { LoggedStep, Share, Transaction } from "./partition-request.ts";
import { type Target, addressIn } from "./routes.ts";
import {
  BACKGROUND_MS,
  ELSEWHERE,
  type Failed,
  type ResultOf,
  type Task,
  call,
  callAll,
  failed,
  isFailed,
  randomId,
} from "./tasks.ts";
import { type Verdict, combined, commits, finishRequest, operationOf } from "./transaction-rows.ts";

/** The failures that evaluating a write can have. The home group logs all of them but "throttled". */
const REJECTIONS = ["invalid", "full", "no-table", "throttled"];

const isInvalid = ({ failure }: Failed): boolean => failure.code === "denied" && failure.denial.why === "invalid";

export const mayTakeEffect = ({ failure }: Failed): boolean => "mayTakeEffect" in failure && failure.mayTakeEffect;

/** Returns the failure with this `mayTakeEffect`. One that always promises "nothing was written" is replaced. */
export function withEffect({ failure }: Failed, isPossible: boolean): Failed {
  if ("mayTakeEffect" in failure) return failed({ ...failure, mayTakeEffect: isPossible });
  if (!isPossible || failure.code === "invalid" || failure.code === "full") return failed(failure);
  return failed({ code: "no-majority", mayTakeEffect: true, hasTables: true, needed: 1, reached: [], missing: [] });
}

/** `view` has the settings of the partitioned tables. Without it, the transaction only reads. */
export function* transact(
  host: GroupHost,
  request: WritesRequest & { readonly since: number },
  division: readonly (readonly [Target, readonly number[]])[],
  deadline: Millis,
  view?: RowView,
): Task<ResultOf<"written">> {
  const shares = division.map(([{ group }, positions]) => ({ group, positions }));
  checkShares(shares, request.writes.length);
  const transaction: Transaction = { id: randomId(host), shares, isRead: view === undefined };
  const asked: Share[] = [];
  const abort = (): void => {
    for (const { group } of asked)
      host.call!(group, finishRequest(transaction.id, false), BACKGROUND_MS, () => undefined);
  };
  let vote: Verdict = {};
  let admitted: string[] = [];
  const prepared: TableResult[] = [];
  const receipt = { addresses: [] as string[], steps: [] as LoggedStep[] };
  for (const [{ group, route }, positions] of division.slice(0, -1)) {
    asked.push({ group, positions });
    const writes = positions.map((position) => request.writes[position]!);
    const guards = request.guards?.filter((_, position) => positions.includes(position));
    const operation = operationOf(transaction.id, "prepare");
    const prepare = { ...request, writes, guards, operation, route: { ...route, transaction, admitted } };
    let result = yield* keepingLocks(host, prepared, call<"written">(host, group, prepare, deadline));
    admitted = [...new Set([...admitted, ...writes.map(({ table }) => table)])];
    prepared.push(result);
    const changed = writes.filter(({ kind }) => kind !== "check");
    if (view !== undefined && request.kind === "write" && !isFailed(result) && changed.length > 0) {
      receipt.addresses.push(...changed.flatMap(({ table, item }) => addressIn(view, table, item) ?? []));
      receipt.steps.push({ group, operation, index: result.report.index, isPrepare: true });
    }
    // A repeated request whose entry has been compacted does not say which writes were refused.
    if (!isFailed(result) && request.kind === "batch" && result.refused === undefined) result = ELSEWHERE;
    if (!isFailed(result)) vote = combined(vote, result, request.kind === "batch");
    else if (REJECTIONS.includes(result.failure.code) || isInvalid(result)) {
      // The home group is asked all the same: an earlier attempt may have been applied, and have caused the rejection.
      vote = { failure: result.failure };
      break;
    } else {
      abort();
      return withEffect(result, false);
    }
  }
  const [home] = division.at(-1)!;
  const more = receipt.steps.length > 0 && { receipt };
  const commit = { ...request, route: { ...home.route, transaction, vote, admitted, ...more } };
  const decided = yield* keepingLocks(host, prepared, call<"written">(host, home.group, commit, deadline));
  if (isFailed(decided)) {
    if (!mayTakeEffect(decided)) abort();
    return decided;
  }
  // The operation was applied within one group before a split, or its entry has been compacted. In the second case it
  // may be this very attempt, so the participants must ask the home group.
  if (decided.transaction === undefined) {
    if (decided.items.length > 0) abort();
    return decided;
  }
  if (decided.transaction.id !== transaction.id) abort();
  return yield* finish(host, { ...decided, report: withUnitsOf(decided.report, [...prepared, decided]) }, deadline);
}

/** Runs a step. While it waits for a slow link, the prepared groups are told that their coordinator is still there. */
function* keepingLocks<Result>(host: GroupHost, prepared: readonly TableResult[], step: Task<Result>): Task<Result> {
  const links = linksOf(host);
  for (let next = step.next(); ; next = step.next()) {
    if (next.done === true) return next.value;
    const { until } = next.value;
    while (!until!()) {
      const { movedAt } = links;
      yield { until: () => until!() || links.movedAt > movedAt };
      if (links.movedAt > movedAt) for (const each of prepared) if ("report" in each) links.keepWaiting(each.report.by);
    }
  }
}

/** Tells the participants of the deciding attempt its outcome, and collects their items for the reply. */
function* finish(host: GroupHost, decided: Exclude<ResultOf<"written">, Failed>, deadline: Millis) {
  const { transaction, receipt, ...result } = decided;
  const { id, shares } = transaction!;
  const request = finishRequest(id, commits(decided), receipt);
  const replies = yield* callAll<"written">(
    host,
    shares.slice(0, -1).map(({ group }) => [group, request]),
    deadline,
  );
  const items: FoundItem[] = [];
  let isWhole = true;
  for (const [i, reply] of [...replies, decided].entries()) {
    const { group, positions } = shares[i]!;
    if (isFailed(reply) && !host.partitions!.isRetired(group)) return withEffect(reply, true);
    if (isFailed(reply) || reply.items.length < positions.length) isWhole = false;
    else for (const [k, position] of positions.entries()) items[position] = reply.items[k]!;
  }
  return { ...result, items: isWhole ? items : [] };
}
