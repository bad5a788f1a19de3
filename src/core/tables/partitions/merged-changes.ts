/**
 * The change feed of a partitioned table. Its cursor holds one position for each group. A group that was split off
 * later continues its parent's log, so its position follows from the parent's.
 *
 * Limits: one long poll for each group and position.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { GroupHost } from "../group-host.ts";
import { type ItemChanged, type TableRequest, cursorAt } from "../table-request.ts";
import { type Target, routed } from "./routes.ts";
import { ELSEWHERE, type Failed, type ResultOf, type Task, allOrFailure, callAll, failed } from "./tasks.ts";

/** Each group's own cursor. An empty one stands for the moment at which the feed starts. */
export type Positions = Map<number, string>;

/** How long the result of a poll waits for the feed's next request. */
const KEPT_MS = 5_000;
/** Below the share that a leader waits, so that the reply reaches a light client in time even if its clock is fast. */
const WAIT_SHARE = 0.6;
const POSITION = /^(\d{1,16})=(?:([\d.a-f]*)(:\d{1,16}:\d{1,6}))?$/;

/** Has the form `group=era:index:row,…`, without an era that equals the previous one. */
export function cursorOf(positions: Positions): string {
  let previous = "";
  const parts = [...positions].map(([group, cursor]) => {
    const [era = ""] = cursor.split(":");
    const rest = era === previous ? cursor.slice(era.length) : cursor;
    previous = era || previous;
    return `${group}=${rest}`;
  });
  return parts.join();
}

function positionsIn(cursor: string): Positions | undefined {
  const positions: Positions = new Map();
  let previous = "";
  for (const part of cursor.split(",")) {
    const [, group, era = "", rest] = POSITION.exec(part) ?? [];
    if (group === undefined) return undefined;
    previous = era || previous;
    positions.set(Number(group), rest === undefined ? "" : previous + rest);
  }
  return positions;
}

function positionOf(target: Target | undefined, targets: readonly Target[], given: Positions): string | undefined {
  if (target === undefined || given.has(target.group)) return target && given.get(target.group);
  const inherited = positionOf(
    targets.find(({ group }) => group === target.parent),
    targets,
    given,
  );
  const [era = "", index] = inherited?.split(":") ?? [];
  return Number(index) > target.bornAt ? cursorAt(era, target.bornAt + 1) : inherited;
}

interface Poll {
  readonly deadline: Millis;
  result?: ResultOf<"changes">;
  endedAt: Millis;
}

export class MergedChanges {
  readonly #host: GroupHost;
  /** A request ends when one group has changes. The polls of the others continue, and serve the next request. */
  readonly #polls = new Map<string, Poll>();

  constructor(host: GroupHost) {
    this.#host = host;
  }

  /** `isFresh` means that `targets` are from a catalog that was read for this request. */
  *read(
    request: Extract<TableRequest, { kind: "changes" }>,
    targets: readonly Target[],
    deadline: Millis,
    isFresh: boolean,
  ): Task<ResultOf<"changes">> {
    const host = this.#host;
    const { since } = request;
    const given = since === undefined ? new Map(targets.map(({ group }) => [group, ""])) : positionsIn(since);
    if (given === undefined) return unusable(since!);
    const positions: Positions = new Map();
    for (const target of targets) {
      const position = positionOf(target, targets, given);
      if (position !== undefined) positions.set(target.group, position);
    }
    if (positions.size < targets.length || [...given.keys()].some((group) => !positions.has(group)))
      return isFresh ? failed({ code: "changes-gone" }) : ELSEWHERE;
    const starting = targets.filter(({ group }) => positions.get(group) === "");
    if (starting.length > 0) {
      const requests = starting.map((target) => routed(target, { ...request, since: undefined }));
      const starts = allOrFailure(yield* callAll<"changes">(host, requests, deadline));
      if (!Array.isArray(starts)) return starts;
      for (const [i, { cursor }] of starts.entries()) positions.set(starting[i]!.group, cursor);
      return { outcome: "changes", changes: [], cursor: cursorOf(positions) };
    }
    for (const [key, { endedAt }] of this.#polls) if (host.now > endedAt + KEPT_MS) this.#polls.delete(key);
    for (const at = host.now + WAIT_SHARE * (deadline - host.now); ;) {
      const polls = targets.map((target) =>
        this.#poll(target, { ...request, since: positions.get(target.group) }, deadline),
      );
      yield { at, until: () => polls.some(({ poll }) => poll.result !== undefined) };
      // The earliest result goes first, so that a busy group cannot starve the others.
      const { group, key, poll } = polls.reduce((a, b) => (b.poll.endedAt < a.poll.endedAt ? b : a));
      const { result } = poll;
      let changes: ItemChanged[] = [];
      if (result !== undefined && this.#polls.get(key) === poll) this.#polls.delete(key);
      if (result?.outcome === "changes") {
        changes = result.changes.map((each) => ({ ...each, cursor: cursorOf(positions.set(group, each.cursor)) }));
        positions.set(group, result.cursor);
      }
      // The poll of an earlier request may have failed, or found nothing, before this request began.
      if (result?.outcome === "failed" && poll.deadline >= deadline) return result;
      if (changes.length > 0 || host.now >= at) return { outcome: "changes", changes, cursor: cursorOf(positions) };
    }
  }

  #poll(target: Target, request: TableRequest, deadline: Millis) {
    const host = this.#host;
    const call = routed(target, request);
    const key = JSON.stringify(call);
    const poll = this.#polls.get(key) ?? { deadline, endedAt: Infinity };
    if (!this.#polls.has(key))
      host.call!(...call, deadline - host.now, (result) => Object.assign(poll, { result, endedAt: host.now }));
    this.#polls.set(key, poll);
    return { group: target.group, key, poll };
  }
}

/** A cursor with a single position is from an earlier table of this name that was not partitioned. */
function unusable(since: string): Failed {
  if (POSITION.test(`0=${since}`) && since !== "") return failed({ code: "changes-gone" });
  return failed({ code: "invalid", fault: "`since` must be the cursor of a previous change" });
}
