/**
 * Requests that do not fail because other nodes are away. They ask for the usual quorum first. If fewer nodes answer, a
 * read returns what there is, and a write is kept on as many nodes as there are, at least one. Both attempts of a write
 * have one operation id, so the store counts them once.
 *
 * A node that has just opened is waited for, because its first request often comes before it has met its cluster.
 */

import type { Context, GetOptions, GetResult, PutOptions, PutResult } from "../api.ts";
import { NotReadyError, QuorumError } from "../base/errors.ts";
import type { Millis } from "../core/protocol/identifiers.ts";

/** How long to wait for the quorum before what there is will do. */
const QUORUM_MS: Millis = 2_000;
/** The time limit of a request that names none. A newcomer needs some seconds to meet its cluster. */
const REQUEST_MS: Millis = 15_000;
const NOT_READY_PAUSE_MS: Millis = 50;

export interface RequestHost {
  get(key: string, options: GetOptions): Promise<GetResult>;
  /** `value` is null for a delete. With `at`, the write is dated so, and not by this node's clock. */
  put(key: string, value: Uint8Array | null, options: PutOptions, at?: Millis): Promise<PutResult>;
  now(): Millis;
  /** By the clock on the wall, which dates writes. */
  wall(): Millis;
  pause(ms: Millis): Promise<void>;
  /** False once the store is closed for good. */
  isOpen(): boolean;
}

export interface KeptWrite {
  readonly value: Uint8Array | null;
  readonly context: Context | undefined;
  readonly operation: string;
  readonly at?: Millis | undefined;
}

/** `reached` is false if fewer nodes have answered than were asked for. */
export async function keptGet(
  host: RequestHost,
  key: string,
  options: GetOptions,
): Promise<GetResult & { readonly reached: boolean }> {
  const attempt = (timeoutMs: Millis, fewer: boolean) =>
    host.get(key, { ...options, timeoutMs, ...(fewer && { r: 1, pr: 0 }) });
  const { result, reached } = await kept(host, options, attempt);
  return { ...result, reached };
}

export async function keptPut(
  host: RequestHost,
  key: string,
  { value, context, operation, at }: KeptWrite,
  options: PutOptions,
): Promise<PutResult> {
  const { result } = await kept(host, options, (timeoutMs, fewer) =>
    host.put(key, value, { ...options, context, operation, timeoutMs, ...(fewer && { w: 1, pw: 0, dw: 0 }) }, at),
  );
  return result;
}

async function kept<Result>(
  host: RequestHost,
  { timeoutMs = REQUEST_MS }: { readonly timeoutMs?: Millis },
  attempt: (timeoutMs: Millis, fewer: boolean) => Promise<Result>,
): Promise<{ readonly result: Result; readonly reached: boolean }> {
  const deadline = host.now() + timeoutMs;
  let fewer = false;
  for (;;) {
    const leftMs = Math.max(1, deadline - host.now());
    try {
      return { result: await attempt(fewer ? leftMs : Math.min(QUORUM_MS, leftMs), fewer), reached: !fewer };
    } catch (error) {
      if (error instanceof QuorumError && !fewer) fewer = true;
      else if (error instanceof NotReadyError && host.isOpen() && host.now() < deadline)
        await host.pause(NOT_READY_PAUSE_MS);
      else throw error;
    }
  }
}
