/**
 * Requests that succeed even when other nodes are unreachable (`offline: "keep"`). They try the usual quorum first. If
 * too few nodes reply, a read returns what is available, and a write is stored on the available nodes, at least one.
 * That lowers `r` and `w` only: a call still rejects if it misses its `pr`, `pw` or `dw`.
 *
 * These requests wait for a node that has just opened, because the first request often arrives before the node has
 * joined its cluster. They also wait and retry while the node is overloaded, which adds no disk load.
 */

import {
  AccessError,
  NotReadyError,
  OverloadedError,
  QuorumError,
  TimedOutError,
  TooManySiblingsError,
} from "../../base/errors.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { PROGRESS_EVERY_MS } from "../../core/dynamo/protocol/link-progress.ts";
import type { ClientWrite, RequestReport } from "../../core/dynamo/protocol/message.ts";
import { type Clocks, Deadline, wholeMs } from "../../host/driver/time-limit.ts";
import type { Acknowledged, Got, ReadOptions, RequestHost, SendOptions, Timed } from "./request-host.ts";

export type { RequestHost };

/** How much silence to bear while waiting for the quorum, before accepting fewer nodes. */
const QUORUM_MS: Millis = 2_000;
/** The default timeout of a call. A new node needs several seconds to join its cluster. */
export const REQUEST_MS: Millis = 15_000;
const NOT_READY_PAUSE_MS: Millis = 50;
const POLL_MS: Millis = 20;
export const OVERLOADED_PAUSE_MS: Millis = 250;

/** `reached` is false if fewer nodes replied than the quorum requires. */
export type Kept<Result> = Result & { readonly reached: boolean; readonly local?: true };

/** The deadline of a call with these options. A caller's `timeoutMs` is real time; the default counts only silence. */
export function endOf(host: Clocks, { endsAt, timeoutMs }: SendOptions, defaultMs = REQUEST_MS): Deadline {
  return endsAt ?? new Deadline(host, timeoutMs ?? Infinity, timeoutMs === undefined ? defaultMs : Infinity);
}

/** Whether a request failed only because nodes are unavailable. A full disk does not count: callers must see it. */
export function isAbsence(error: unknown): boolean {
  // No member that can check a guest's write is reachable.
  if (error instanceof AccessError) return error.reason === "unchecked";
  if (!(error instanceof QuorumError)) return error instanceof NotReadyError;
  const { operation, silent, refused } = error;
  // A node that cannot serve a read says nothing about the replicas that are out of reach.
  return refused.length === 0 || (operation === "get" && silent.some((node) => !refused.includes(node)));
}

/**
 * Whether a read may replace what the device has cached. If fallbacks filled its quorum, it can have missed a write
 * that the device has already read, because most of the owners did not answer.
 */
export function isComplete({ reached, report }: Pick<Kept<Got>, "reached" | "report">): boolean {
  const { ownersAnswered, needed, counted } = report;
  return reached && (ownersAnswered >= needed || 2 * ownersAnswered > counted);
}

/** The report of a request to which no node replied. */
export function unanswered(host: Pick<RequestHost, "self">): RequestReport {
  const counts = { counted: 0, ownersNeeded: 0, ownersAnswered: 0, strictNeeded: 0, strictAnswered: 0, inMemory: 0 };
  const nodes = { answered: [], silent: [], refused: [], hintedFor: [] };
  return { coordinator: host.self(), needed: 1, ...counts, ...nodes, elapsedMs: 0 };
}

/** Waits for `ms`, or until the signal aborts. */
export function pause(host: Pick<RequestHost, "after">, ms: Millis, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = (): void => {
      cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const cancel = host.after(ms, end);
    signal?.addEventListener("abort", end);
  });
}

/** Waits while the condition holds, but for at most `msMax`. */
export async function pauseWhile(
  host: Pick<RequestHost, "after" | "now">,
  condition: () => boolean,
  msMax: Millis,
  signal?: AbortSignal,
): Promise<void> {
  const until = host.now() + msMax;
  while (condition() && host.now() < until && signal?.aborted !== true)
    await pause(host, Math.min(POLL_MS, until - host.now()), signal);
}

/** The pause before the next attempt of a request that met an overload. */
export function retryPauseMs({ retryMs }: Timed, { leftMs }: Deadline): Millis {
  return Math.max(OVERLOADED_PAUSE_MS, Math.min(retryMs?.() ?? 0, leftMs / 2));
}

type Host = Pick<RequestHost, "now" | "after" | "silence" | "closed">;

/**
 * `hasFallback` means that the device's cache or outbox can serve the request. The request then gives up on
 * unresponsive nodes after QUORUM_MS instead of at its deadline. Only a read whose result goes to the application
 * passes `needsOwners`. The others merely prepare a write or check the cache, so they may do without `pr`.
 */
export function keptGet(
  host: Host & Pick<RequestHost, "read">,
  key: Key,
  { needsOwners = false, ...options }: ReadOptions & { readonly needsOwners?: boolean },
  hasFallback = false,
): Promise<Kept<Got>> {
  const fewer = needsOwners ? { r: 1 } : { r: 1, pr: 0 };
  return kept(host, options, hasFallback, (endsAt, missed) =>
    host.read(key, { ...options, endsAt, ...(missed !== undefined && fewer) }),
  );
}

export function keptPut(
  host: RequestHost,
  key: Key,
  write: ClientWrite,
  options: SendOptions,
  hasFallback = false,
): Promise<Kept<Acknowledged>> {
  // Without a dot, the rejection of a second attempt would not show whether the first has taken effect.
  const isRisky = write.siblingsMax === 1 && write.actor === undefined;
  const attempt = async (endsAt: Deadline, missed: QuorumError | undefined) => {
    const timed = { ...options, endsAt };
    if (missed === undefined) return host.send(key, write, timed);
    const fewer = { ...write, spansDevices: undefined, w: 1 };
    if (missed.answered.length === 0 || write.actor !== undefined)
      return host.send(key, fewer, timed).catch((error: unknown) => {
        throw isRisky && error instanceof TooManySiblingsError ? missed : error;
      });
    try {
      // A node has already stored the write under its own dot. If it has been replaced since, do not write it again.
      return await host.send(key, { ...fewer, siblingsMax: 0 }, timed);
    } catch (error) {
      if (!(error instanceof TooManySiblingsError)) throw error;
      if (missed.ownersAnswered < missed.ownersNeeded || missed.strictAnswered < missed.strictNeeded) throw missed;
      const { set, report } = await host.read(key, { r: 1, pr: 0, endsAt });
      return { clock: write.context, siblings: set.siblings.length, report };
    }
  };
  return kept(host, options, hasFallback, attempt, isRisky ? Infinity : QUORUM_MS);
}

async function kept<Result>(
  host: Host,
  options: SendOptions,
  hasFallback: boolean,
  attempt: (endsAt: Deadline, missed: QuorumError | undefined) => Promise<Result>,
  quorumMs = QUORUM_MS,
): Promise<Kept<Result>> {
  const deadline = endOf(host, options);
  const readyBy = hasFallback ? deadline.orSilence(QUORUM_MS) : deadline;
  let missed: QuorumError | undefined;
  for (;;) {
    const leftMs = wholeMs(deadline.leftMs);
    const attemptMs = Math.min(missed === undefined ? leftMs / 2 : leftMs, missed && !hasFallback ? leftMs : quorumMs);
    const endsAt = deadline.orSilence(attemptMs);
    try {
      return { ...(await attempt(endsAt, missed)), reached: missed === undefined };
    } catch (error) {
      // An attempt that found too few owners was not sent, but the one before it may have been.
      if (error instanceof QuorumError && !error.mayTakeEffect && missed?.mayTakeEffect === true) throw missed;
      // A slow link has used up the caller's time. Another attempt would only queue a second copy behind the first.
      if (error instanceof QuorumError && deadline.limitMs < 1 && attemptMs > PROGRESS_EVERY_MS) throw error;
      // The attempt has waited for another write of the key, and was not sent. It had only a part of the call's time.
      if (error instanceof TimedOutError && deadline.leftMs >= 1 && !host.closed.aborted) continue;
      if (error instanceof TimedOutError) throw missed ?? error;
      if (error instanceof QuorumError && missed === undefined) missed = error;
      else if (error instanceof NotReadyError && !host.closed.aborted && NOT_READY_PAUSE_MS < readyBy.leftMs)
        await pause(host, NOT_READY_PAUSE_MS);
      else if (!(error instanceof OverloadedError)) throw error;
      else if (!host.closed.aborted && OVERLOADED_PAUSE_MS < deadline.leftMs)
        await pause(host, retryPauseMs(options, deadline), options.retryMs && options.signal);
      // An OverloadedError promises that nothing was started, which is untrue after a first attempt.
      else throw missed ?? error;
    }
  }
}
