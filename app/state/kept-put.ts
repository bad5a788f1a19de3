/**
 * A put that succeeds even when most of the cluster is unreachable. It first waits for the cluster's W. If fewer nodes
 * reply, it retries the same operation and accepts a single durable copy. Both attempts share an operation id, so every
 * replica treats them as one write.
 */

import type { Context, GetOptions, GetResult, PutResult, Store, StoreStatus } from "../../src/client/api.ts";
import { QuorumError } from "../../src/base/errors.ts";

export interface Kept {
  readonly result: PutResult;
  /** False if fewer than w nodes acknowledged the write. One copy is stored, and replicates when the others return. */
  readonly confirmed: boolean;
}

export interface KeptPutOptions {
  readonly context: Context | undefined;
  readonly operation: string;
  /** The timeout for each of the two attempts. */
  readonly timeoutMs: number;
  /** By default, the cluster's own w. */
  readonly w?: number | undefined;
}

export async function keptPut(
  store: Pick<Store, "put" | "status">,
  key: string,
  value: Uint8Array,
  options: KeptPutOptions,
): Promise<Kept> {
  const { context, operation, timeoutMs, w } = options;
  const common = { context, operation, timeoutMs };
  if (enoughAnswer(store.status, w ?? store.status.parameters?.w ?? 1)) {
    try {
      return { result: await store.put(key, value, w === undefined ? common : { ...common, w }), confirmed: true };
    } catch (error) {
      if (!(error instanceof QuorumError)) throw error;
    }
  }
  return { result: await store.put(key, value, { ...common, w: 1 }), confirmed: false };
}

/** Reads with the cluster's R, and falls back to R = 1 if fewer nodes reply. */
export async function keptGet(
  store: Pick<Store, "get" | "status">,
  key: string,
  options: GetOptions,
): Promise<GetResult> {
  if (enoughAnswer(store.status, store.status.parameters?.r ?? 1)) {
    try {
      return await store.get(key, options);
    } catch (error) {
      if (!(error instanceof QuorumError)) throw error;
    }
  }
  return store.get(key, { ...options, r: 1 });
}

/** False if only fallback nodes replied to a read. They have recent writes, but not the earlier data. */
export function isFromOwner({ report }: Pick<GetResult, "report">): boolean {
  return report.silent.length < report.counted;
}

/**
 * False if fewer than `replicas` nodes are reachable, in which case waiting for them is pointless. In a cluster with
 * fewer members than that, all members are enough.
 */
export function enoughAnswer(status: StoreStatus, replicas: number): boolean {
  return status.reachable >= Math.min(replicas, status.members);
}
