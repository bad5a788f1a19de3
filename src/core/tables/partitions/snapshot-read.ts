/**
 * Reads items of several groups as of one moment. It first tries to do so without writing to any log, by reading them
 * repeatedly (the "double collect" of Afek et al., Atomic Snapshots of Shared Memory, 1993). If a group's items are the
 * same in two rounds, they were so at every moment between. A strong read waits for locks, so none of these reads sees
 * half of a transaction.
 *
 * If the items of two groups keep changing, they are read by a transaction of checks, which locks them for a moment.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { withUnitsOf } from "../capacity/units.ts";
import { bytesIn, withCost } from "../guests/costs.ts";
import type { GroupHost } from "../group-host.ts";
import type { FoundItem, TableRequest } from "../table-request.ts";
import { type Target, routed } from "./routes.ts";
import {
  ELSEWHERE,
  type Failed,
  type ResultOf,
  type Task,
  allOrFailure,
  callAll,
  isFailed,
  randomId,
} from "./tasks.ts";
import { transact } from "./two-phase-commit.ts";

const ROUNDS = 3;

type GetRequest = Extract<TableRequest, { kind: "get" }>;
type Division = readonly (readonly [Target, readonly number[]])[];
type Share = Exclude<ResultOf<"read">, Failed>;

export const checksOf = ({ keys }: GetRequest) =>
  keys.map(({ table, key }) => ({ table, kind: "check", item: key }) as const);

/** `since` is an index that group 0 has committed. */
export function* readSnapshot(
  host: GroupHost,
  request: GetRequest,
  division: Division,
  since: number,
  deadline: Millis,
): Task<ResultOf<"read">> {
  const rounds: Share[][] = [];
  const costed = (result: ResultOf<"read">, written = 0) =>
    withCost(result, { read: rounds.flat().reduce((sum, share) => sum + bytesIn(share), 0), written });
  const found = (items: readonly FoundItem[], { report }: Pick<Share, "report">) =>
    ({ outcome: "read", items, report: withUnitsOf(report, rounds.flat()) }) as const;
  while (rounds.length < ROUNDS) {
    const round = yield* readRound(host, request, division, rounds.length > 0, deadline);
    if (!Array.isArray(round)) return costed(round);
    rounds.push(round);
    const snapshot = snapshotIn(rounds);
    if (snapshot === undefined) continue;
    const items: FoundItem[] = [];
    for (const [i, [, positions]] of division.entries())
      for (const [k, position] of positions.entries()) items[position] = snapshot[i]!.items[k]!;
    return costed(found(items, snapshot.at(-1)!));
  }
  const checks = {
    kind: "write",
    writes: checksOf(request),
    guards: request.guards,
    operation: randomId(host),
    since,
  } as const;
  const paid = division.map(
    ([each, positions]) => [{ ...each, route: { ...each.route, isFree: true } }, positions] as const,
  );
  const result = yield* transact(host, checks, paid, deadline);
  if (isFailed(result)) return costed(result);
  return result.items.length === 0 ? ELSEWHERE : costed(found(result.items, result), bytesIn(result));
}

/**
 * Only the first round is charged, or its debt would throttle the next. Groups with a capacity are then read one after
 * another, by table and by group. Otherwise two throttled groups could take turns forever, each spending its tokens on
 * an attempt that the other rejects.
 */
function* readRound(
  host: GroupHost,
  request: GetRequest,
  division: Division,
  isFree: boolean,
  deadline: Millis,
): Task<Share[] | Failed> {
  const tablesOf = ([, positions]: Division[number]) => positions.map((position) => request.keys[position]!.table);
  const unlimited = new Set(isFree ? division.flatMap(tablesOf) : []);
  const found = new Map<Division[number], Share>();
  while (found.size < division.length) {
    const unread = division.filter((share) => !found.has(share));
    const [next] = [...new Set(unread.flatMap(tablesOf))].filter((table) => !unlimited.has(table)).sort();
    const shares = next === undefined ? unread : [unread.find((share) => tablesOf(share).includes(next))!];
    const admitted = [...new Set([...found.keys()].flatMap(tablesOf))];
    const requests = shares.map(([target, positions]) => {
      const keys = positions.map((position) => request.keys[position]!);
      const guards = request.guards?.filter((_, position) => positions.includes(position));
      return routed(target, { kind: "get", keys, guards, isEventual: false }, { isFree, admitted });
    });
    const results = allOrFailure(yield* callAll<"read">(host, requests, deadline));
    if (!Array.isArray(results)) return results;
    for (const [i, share] of shares.entries()) {
      found.set(share, results[i]!);
      if (results[i]!.report.units === undefined) for (const table of tablesOf(share)) unlimited.add(table);
    }
  }
  return division.map((share) => found.get(share)!);
}

/** One group may have changed, if it was also read between two equal readings of all the others. */
function snapshotIn(rounds: readonly (readonly Share[])[]): readonly Share[] | undefined {
  const [last, middle, first] = [rounds.at(-1)!, rounds.at(-2), rounds.at(-3)];
  const changedSince = (earlier: readonly Share[]) =>
    last.filter((share, i) => !isUnchanged(earlier[i]!, share)).length;
  if (middle !== undefined && changedSince(middle) === 0) return last;
  return first !== undefined && changedSince(first) <= 1 ? middle : undefined;
}

/** An absent item has no version, and may have existed in between unless its group has committed nothing. */
function isUnchanged(a: Share, b: Share): boolean {
  if (a.report.era !== b.report.era) return false;
  // A server that was restored between the two reads uses indexes again.
  if (a.items.some(({ text }, i) => text !== b.items[i]!.text)) return false;
  return (
    a.report.index === b.report.index ||
    a.items.every(({ version }, i) => version > 0 && version === b.items[i]!.version)
  );
}
