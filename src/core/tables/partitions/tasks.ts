/**
 * Sequential procedures that send requests to several groups. The core has no promises, so they are generators, which
 * their owner resumes in each step.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { GroupHost } from "../group-host.ts";
import { SILENCE_MS, linksOf } from "../raft/slow-links.ts";
import type { TableRequest, TableFailure, TableResult } from "../table-request.ts";

/** A task continues once `until` returns true, or at the time `at`. */
interface Wait {
  readonly until?: () => boolean;
  readonly at?: Millis;
}

export type Task<Result = void> = Generator<Wait, Result, void>;
export type ResultOf<Name> = Extract<TableResult, { outcome: Name | "failed" }>;
export type Failed = ResultOf<"failed">;
export type Request = readonly [group: number, request: TableRequest];

/** The timeout of a request for which no caller is waiting. */
export const BACKGROUND_MS = 5_000;

export const failed = (failure: TableFailure): Failed => ({ outcome: "failed", failure });
export const isFailed = (result: TableResult): result is Failed => result.outcome === "failed";
export const ELSEWHERE = failed({ code: "elsewhere", mayTakeEffect: false });

export class Tasks {
  readonly #waiting = new Map<Task<unknown>, Wait>();

  get size(): number {
    return this.#waiting.size;
  }

  get wakeAt(): Millis {
    let first = Infinity;
    for (const { at = Infinity } of this.#waiting.values()) first = Math.min(first, at);
    return first;
  }

  /** The task begins at the next call of `advance`. */
  start(task: Task<unknown>): void {
    this.#waiting.set(task, { at: 0 });
  }

  advance(now: Millis): void {
    // One task may fulfil the condition of another, so repeat until all of them wait.
    for (let hasRun = true; hasRun;) {
      hasRun = false;
      for (const [task, { at = Infinity, until }] of this.#waiting) {
        if (now < at && until?.() !== true) continue;
        hasRun = true;
        const next = task.next();
        if (next.done === true) this.#waiting.delete(task);
        else this.#waiting.set(task, next.value);
      }
    }
  }
}

/** A task's deadline, which moves while slow links make progress, so that its later steps still have time. */
export const extended = (host: GroupHost, deadline: Millis): Millis =>
  Math.max(deadline, linksOf(host).movedAt + SILENCE_MS);

/** Waits until the condition holds, or the extended deadline has passed. */
export function* waitFor(host: GroupHost, until: () => boolean, deadline: Millis): Task {
  do yield { at: extended(host, deadline), until };
  while (!until() && host.now < extended(host, deadline));
}

/** Sends the requests in parallel. The kind of a request decides the kind of its result, which `Name` states. */
export function* callAll<Name>(
  host: GroupHost,
  requests: readonly Request[],
  deadline?: Millis,
): Task<ResultOf<Name>[]> {
  const results: ResultOf<Name>[] = [];
  const timeoutMs = deadline === undefined ? BACKGROUND_MS : Math.max(0, extended(host, deadline) - host.now);
  let open = requests.length;
  for (const [i, [group, request]] of requests.entries())
    host.call!(group, request, timeoutMs, (result) => {
      results[i] = result as ResultOf<Name>;
      open--;
    });
  yield { until: () => open === 0 };
  return results;
}

export function* call<Name>(
  host: GroupHost,
  group: number,
  request: TableRequest,
  deadline?: Millis,
): Task<ResultOf<Name>> {
  return (yield* callAll<Name>(host, [[group, request]], deadline))[0]!;
}

/** Returns the first failure, or all results if there is none. */
export function allOrFailure<Result extends TableResult>(results: Result[]): Exclude<Result, Failed>[] | Failed {
  return (results as TableResult[]).find(isFailed) ?? (results as Exclude<Result, Failed>[]);
}

/** A random id in the form of an operation id. */
export function randomId(host: GroupHost): string {
  const word = (): string =>
    host
      .random(2 ** 32)
      .toString(16)
      .padStart(8, "0");
  return word() + word() + word() + word();
}
