/**
 * Requests that do not fail because other nodes are away. They ask for the usual quorum first. If fewer nodes answer, a
 * read returns what there is, and a write is kept on as many nodes as there are, at least one.
 *
 * They wait for a node that has just opened, because the first request often comes before it has met its cluster.
 * They also wait while it is overloaded, which costs the disks nothing.
 */

import type { GetOptions, GetResult, PutOptions, PutResult } from "../api.ts";
import { NotReadyError, OverloadedError, QuorumError, TooManySiblingsError } from "../base/errors.ts";
import type { Key, Millis, NodeId } from "../core/protocol/identifiers.ts";
import { encodeContext } from "../wire/context.ts";

/** How long to wait for the quorum before fewer nodes will do. */
const QUORUM_MS: Millis = 2_000;
/** The time limit of a request that names none. A newcomer needs some seconds to meet its cluster. */
const REQUEST_MS: Millis = 15_000;
const NOT_READY_PAUSE_MS: Millis = 50;
const OVERLOADED_PAUSE_MS: Millis = 250;

/** What only the store itself says about a write; see `ClientWrite`. */
export interface WriteTerms {
  readonly at: Millis;
  readonly siblingsMax?: number | undefined;
}

/** The checked options of a write, with what the store itself adds to them. */
export interface WriteOptions extends PutOptions {
  /** The time when the value expires, in place of `expiresMs`. */
  readonly deadline?: Millis | undefined;
  /** The caller has chosen `operation`, so it may have been used for a different write. */
  readonly isCallersId?: boolean;
}

/** Its requests take options that are checked already. */
export interface RequestHost {
  get(key: string, options: GetOptions): Promise<GetResult>;
  /** `value` is null for a delete. The store keeps these very bytes. */
  put(key: string, value: Uint8Array | null, options: WriteOptions, terms: WriteTerms): Promise<PutResult>;
  self(): NodeId;
  now(): Millis;
  /** The wall clock, which dates writes. */
  wall(): Millis;
  /** Returns a function that cancels the call. */
  after(ms: Millis, callback: () => void): () => void;
  /** Aborts once the store is closed for good. */
  readonly closed: AbortSignal;
}

/** `reached` is false if fewer nodes have answered than were asked for. */
export type Kept<Result> = Result & { readonly reached: boolean };

/** Waits so long, or until the signal aborts. */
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

export function keptGet(host: RequestHost, key: Key, options: GetOptions): Promise<Kept<GetResult>> {
  return kept(host, options, (timeoutMs, missed) =>
    host.get(key, { ...options, timeoutMs, ...(missed !== undefined && { r: 1, pr: 0 }) }),
  );
}

/** `options` must name the operation, so that both attempts are one write. */
export function keptPut(
  host: RequestHost,
  key: Key,
  value: Uint8Array | null,
  options: WriteOptions,
  terms: WriteTerms,
): Promise<Kept<PutResult>> {
  return kept(host, options, async (timeoutMs, missed) => {
    if (missed === undefined) return host.put(key, value, { ...options, timeoutMs }, terms);
    const fewer = { ...options, timeoutMs, w: 1, pw: 0, dw: Math.min(1, options.dw ?? 0) };
    if (missed.answered.length === 0) return host.put(key, value, fewer, { at: terms.at });
    try {
      // A node has stored it. If it was replaced since then, it must not be written anew.
      return await host.put(key, value, fewer, { at: terms.at, siblingsMax: 0 });
    } catch (error) {
      if (!(error instanceof TooManySiblingsError)) throw error;
      const { siblings, report } = await host.get(key, { r: 1, pr: 0, timeoutMs });
      const context = options.context ?? encodeContext({ key, clock: [], first: host.self() });
      return { context, siblings: siblings.length, report };
    }
  });
}

async function kept<Result>(
  host: RequestHost,
  { timeoutMs = REQUEST_MS }: { readonly timeoutMs?: Millis },
  attempt: (timeoutMs: Millis, missed: QuorumError | undefined) => Promise<Result>,
): Promise<Kept<Result>> {
  const deadline = host.now() + timeoutMs;
  let missed: QuorumError | undefined;
  for (;;) {
    const leftMs = Math.max(1, deadline - host.now());
    try {
      const result = await attempt(Math.ceil(missed === undefined ? Math.min(QUORUM_MS, leftMs / 2) : leftMs), missed);
      return { ...result, reached: missed === undefined };
    } catch (error) {
      if (error instanceof QuorumError && missed === undefined) missed = error;
      else if (error instanceof NotReadyError && !host.closed.aborted && host.now() < deadline)
        await pause(host, NOT_READY_PAUSE_MS);
      else if (!(error instanceof OverloadedError)) throw error;
      else if (!host.closed.aborted && host.now() + OVERLOADED_PAUSE_MS < deadline)
        await pause(host, OVERLOADED_PAUSE_MS);
      // An OverloadedError says that nothing was begun, which is not so after a first attempt.
      else throw missed ?? error;
    }
  }
}
