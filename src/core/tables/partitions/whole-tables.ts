/** The requests that concern every group: exports, restores and recoveries. */

import { hash52 } from "../../../base/hash52.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { GroupHost } from "../group-host.ts";
import { deepItem, parsed } from "../group-message.ts";
import type { RecoveryPlan, RequestOf, TableReport, TableRequest, TableResult } from "../table-request.ts";
import { MAIN, Routes, routed } from "./routes.ts";
import {
  BACKGROUND_MS,
  ELSEWHERE,
  type Failed,
  type Request,
  type ResultOf,
  type Task,
  allOrFailure,
  call,
  callAll,
  isFailed,
  randomId,
} from "./tasks.ts";
import { withEffect } from "./two-phase-commit.ts";

/** A request for this very group, whatever its range. In group 0, the route keeps it from being routed again. */
export const directTo = (group: number, request: TableRequest): Request =>
  group === 0 ? routed(MAIN, request) : [group, request];

/**
 * Takes a snapshot of each group while all of them hold back writes, so that the snapshots are one moment. The groups
 * are held in locking order, like the items of a transaction.
 */
export function* takeSnapshots(
  host: GroupHost,
  { prefixes }: RequestOf<"export">,
  routes: Routes,
  deadline: Millis,
): Task<ResultOf<"rows">> {
  const id = randomId(host);
  const reports: TableReport[] = [];
  let failure: Failed | undefined;
  for (const target of [...routes.all, MAIN]) {
    const taken = yield* call<"rows">(
      host,
      ...routed(target, { kind: "export", id, from: 0, ...(prefixes && { prefixes }) }),
      deadline,
    );
    if (isFailed(taken)) failure = taken;
    else reports.push(taken.report);
    if (failure !== undefined) break;
  }
  const held = routes.all.slice(0, reports.length + 1);
  const release = { kind: "partition", step: { type: "release", id }, operation: id } as const;
  const releases = yield* callAll<"written">(
    host,
    held.map((target) => routed(target, release)),
    deadline,
  );
  // A table that was created in the meantime would be in the snapshot of group 0, but without its items.
  const after = failure ?? (yield* call<"rows">(host, 0, { kind: "catalog", isEventual: false }, deadline));
  const wasHeld = (result: ResultOf<"written">, i: number): boolean =>
    !isFailed(result) && result.failed === undefined && result.report.term === reports[i]?.term;
  if (!isFailed(after) && new Routes(after.rows).digest === routes.digest && releases.every(wasHeld))
    return { outcome: "rows", rows: [], report: reports.at(-1)!, snapshots: { id, reports } };
  for (const { group } of [...held, MAIN])
    host.call!(...directTo(group, { kind: "export", id }), BACKGROUND_MS, () => undefined);
  return isFailed(after) ? after : ELSEWHERE;
}

/** Sends each group its items. Repeating this is harmless, because a restore skips the items that are equal. */
export function* restoreItems(
  host: GroupHost,
  request: RequestOf<"restore-items">,
  routes: Routes,
  deadline: Millis,
): Task<TableResult> {
  const division = routes.divide(
    request.items.map((text) => ({ table: request.target.name, item: parsed(deepItem, text) ?? {} })),
  );
  const requests = division.map(([target, positions]) => {
    // After a split the shares differ, and a group must not answer with the outcomes of another share.
    const operation =
      hash52(JSON.stringify([request.operation, positions]))
        .toString(16)
        .padStart(14, "0") + request.operation.slice(14);
    return routed(target, { ...request, operation, items: positions.map((position) => request.items[position]!) });
  });
  const results = allOrFailure(yield* callAll<"written">(host, requests, deadline));
  if (!Array.isArray(results)) return results.failure.code === "no-majority" ? withEffect(results, true) : results;
  const outcomes: unknown[] = [];
  for (const [i, result] of results.entries()) {
    if (result.items[0]?.text === undefined) return result;
    const own = JSON.parse(result.items[0].text) as unknown[];
    for (const [k, position] of division[i]![1].entries()) outcomes[position] = own[k];
  }
  return { ...results[0]!, items: [{ version: 0, text: JSON.stringify(outcomes) }] };
}

/** Higher if the recovery may lose more. */
const riskOf = ({ lastIndex, isDoubtful, isLastLeader }: RecoveryPlan): number =>
  lastIndex === 0 ? 3 : isDoubtful ? 2 : Number(!isLastLeader);

/** The plan of the group that may lose most, with the plans of all groups that need a recovery. */
export function* planRecovery(host: GroupHost, numbers: readonly number[], deadline: Millis): Task<ResultOf<"plan">> {
  const requests = numbers.map((group) => directTo(group, { kind: "plan-recovery" }));
  const results = allOrFailure(yield* callAll<"plan">(host, requests, deadline));
  if (!Array.isArray(results)) return results;
  const groups = results.map(({ plan }, i) => ({ ...plan, group: numbers[i]! })).filter(({ isNeeded }) => isNeeded);
  const [worst] = [...groups].sort((a, b) => riskOf(b) - riskOf(a) || a.lastWallMs - b.lastWallMs);
  if (worst === undefined) return results[0]!;
  const { group: _, ...plan } = worst;
  return { outcome: "plan", plan: { ...plan, groups } };
}

export function* recover(host: GroupHost, { groups = [] }: RecoveryPlan, deadline: Millis): Task<TableResult> {
  const requests = groups.map(({ group, ...plan }) => directTo(group, { kind: "recover", plan }));
  const results = yield* callAll<"written">(host, requests, deadline);
  const failure = results.find(isFailed);
  if (results.every(isFailed))
    return failure ?? { outcome: "failed", failure: { code: "invalid", fault: "The tables need no recovery" } };
  // Some groups are recovered, so the caller must not be told that nothing has changed.
  const code = failure?.failure.code;
  return failure === undefined
    ? results[0]!
    : withEffect(code === "invalid" ? { ...failure, failure: { code: "not-ready" } } : failure, true);
}
