/**
 * Detects callers that reuse an operation id for two different writes to one key. Three checks work together:
 *
 * 1. This store remembers what it has written under each id.
 * 2. Before the store first uses an id, it reads the key, because the coordinator may have missed the earlier write.
 * 3. The coordinator compares the put with its own record (`core/dynamo/replica/mint.ts`). The put is sent to the key's
 * first
 *    owner, so that two simultaneous puts have the same coordinator.
 *
 * Limits: USES_MAX ids, evicted oldest first. The last UPDATES_MAX updates can be replayed.
 */

import type { BucketPutResult, PutOptions } from "../../api.ts";
import { BoundedMap } from "../../../base/bounded-map.ts";
import { crc32 } from "../../../base/crc32.ts";
import { OperationReusedError, QuorumError } from "../../../base/errors.ts";
import { defaultConfig } from "../../../core/dynamo/protocol/config.ts";
import { type Key, type Millis, type NodeId, SINGLE_USE } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite, RequestReport } from "../../../core/dynamo/protocol/message.ts";
import { deadlineOf, withoutDeadline } from "../../../core/dynamo/replica/deadline.ts";
import type { Clock, DvvSet, Sibling } from "../../../core/dynamo/replica/dvvset.ts";
import { CLOCKS_DIFFER_MS } from "../../../core/dynamo/replica/write-clock.ts";
import { type Clocks, Deadline, within } from "../../../host/driver/time-limit.ts";
import { expiring } from "../../values/expiry.ts";
import { endOf } from "../../offline/kept-requests.ts";
import type { RequestHost } from "../../offline/request-host.ts";
import type { OperationIds } from "../../values/operation-ids.ts";

const USES_MAX = 10_000;
const UPDATES_MAX = 64;
/** The read before a put takes at most this long, and at most a quarter of the put's time. */
const READ_MS: Millis = 1_000;
/** A put with less time than this could not fail over to another coordinator if the first owner does not reply. */
const DETOUR_MS: Millis = 2_000;
/** How much the expiry times of two attempts may differ if both were computed from this store's clock. */
const OWN_CLOCK_MS: Millis = 1_000;

/** The properties by which two writes with the same id are compared. */
export interface Use {
  /** The call, and a fingerprint of its value or its change. */
  readonly what: string;
  readonly at: Millis;
  readonly expiresAt?: Millis | undefined;
  readonly context?: Clock;
}

export interface Put {
  readonly key: Key;
  readonly write: ClientWrite;
  readonly prefer: NodeId | undefined;
  readonly timeoutMs: Millis | Deadline | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The last attempt of an update. */
export interface UpdateAttempt {
  /** Whether `change` is known to produce a different value from the state that the attempt read. */
  readonly differs: (change: never) => boolean;
  readonly bytes: Uint8Array;
  /** Set once the attempt was acknowledged. */
  result?: BucketPutResult;
}

/** A bucket's put or delete that has succeeded. */
export interface Written {
  readonly use: Use;
  /** The clock of its result, which every record that has replaced it descends from. */
  readonly clock: Clock;
}

export interface OperationHost extends Clocks {
  ids(): OperationIds;
  firstOwner(key: Key): NodeId;
  read(key: Key, endsAt: Deadline, signal: AbortSignal | undefined): Promise<{ set: DvvSet; report: RequestReport }>;
}

/** Throws if any of these versions was written under the caller's id by a kind of call other than `call`. */
export function refuseOtherCalls(
  ids: OperationIds,
  call: "put" | "create" | "update",
  operation: string,
  versions: readonly Pick<Sibling, "operation">[],
): void {
  const starts = Object.entries({ put: operation, create: ids.common(operation), update: ids.family(operation) });
  if (starts.some(([kind, start]) => kind !== call && versions.some((one) => one.operation.startsWith(start))))
    throw new OperationReusedError(operation);
}

export function fingerprintOf(value: Uint8Array): string {
  return `${value.length} ${crc32(value)}`;
}

export function useNow(
  host: Pick<RequestHost, "wall" | "expiry">,
  what: string,
  { expiresMs = Infinity }: Pick<PutOptions, "expiresMs">,
): Use {
  const at = host.wall();
  return { what, at, ...expiring(at + host.expiry.behindMs() + expiresMs) };
}

function useOf({ value, at }: Pick<Sibling, "value" | "at">): Use {
  const what = value === null ? "delete" : `put ${fingerprintOf(withoutDeadline(value))}`;
  return { what, at, ...expiring(deadlineOf(value)) };
}

/** A retry either repeats `expiresMs`, which moves the expiry time, or shortens it to keep the same expiry time. */
export function isRetry(first: Use, second: Use, toleranceMs: Millis = OWN_CLOCK_MS): boolean {
  if (first.what !== second.what) return false;
  if (first.expiresAt === undefined || second.expiresAt === undefined) return first.expiresAt === second.expiresAt;
  const movedMs = second.expiresAt - first.expiresAt;
  return Math.min(Math.abs(movedMs), Math.abs(movedMs - (second.at - first.at))) <= toleranceMs;
}

export class OperationUses {
  readonly #host: OperationHost;
  /** By id and key. */
  readonly #uses = new BoundedMap<string, Use>(USES_MAX);
  readonly #updates = new BoundedMap<string, UpdateAttempt>(UPDATES_MAX);
  readonly #puts = new BoundedMap<string, Written>(USES_MAX);
  /** For each key with a put that is waiting for its read: settles when the key's last queued put has been sent. */
  readonly #unsent = new Map<Key, Promise<unknown>>();

  constructor(host: OperationHost) {
    this.#host = host;
  }

  /** Throws if this store has used the id for a different write of the key. Returns whether the write is a retry. */
  check(key: Key, operation: string, use: Use): boolean {
    const first = this.#uses.get(operation + key);
    if (first !== undefined && !isRetry(first, use)) throw new OperationReusedError(operation);
    return first !== undefined;
  }

  /** Waits for a write, and remembers its id unless it is certain that nothing was written. */
  async record<Result>(key: Key, operation: string, use: Use, writing: Promise<Result>): Promise<Result> {
    try {
      const result = await writing;
      if (result !== undefined) this.#uses.set(operation + key, use);
      return result;
    } catch (error) {
      if (error instanceof QuorumError && error.mayTakeEffect) this.#uses.set(operation + key, use);
      throw error;
    }
  }

  /** The context of this store's earlier put or delete with the id. */
  contextOf(key: Key, operation: string): Clock | undefined {
    return this.#uses.get(operation + key)?.context;
  }

  putOf(key: Key, operation: string): Written | undefined {
    return this.#puts.get(operation + key);
  }

  onPut(key: Key, operation: string, written: Written): void {
    this.#puts.set(operation + key, written);
  }

  updateOf(key: Key, operation: string): UpdateAttempt | undefined {
    return this.#updates.get(operation + key);
  }

  onUpdate(key: Key, operation: string, attempt: UpdateAttempt): void {
    this.#updates.set(operation + key, attempt);
  }

  /** Sends a put or a delete, after the checks if its id `mayBeReused`. Puts of one key keep their order. */
  send<Result>(put: Put, mayBeReused: boolean, sendNow: (put: Put) => Promise<Result>): Promise<Result> {
    const { key, write } = put;
    if (!mayBeReused || write.siblingsMax === 0 || write.operation.endsWith(SINGLE_USE))
      return this.#inOrder(put, undefined, sendNow);
    const use = { ...useOf(write), context: write.context };
    const checked = this.check(key, write.operation, use) ? undefined : this.#readFirst(put, use);
    return this.record(key, write.operation, use, this.#inOrder(put, checked, sendNow));
  }

  #inOrder<Result>(
    put: Put,
    checked: Promise<Put> | undefined,
    sendNow: (put: Put) => Promise<Result>,
  ): Promise<Result> {
    const before = this.#unsent.get(put.key);
    if (before === undefined && checked === undefined) return sendNow(put);
    const endsAt = this.#endOf(put);
    const waiting = within(this.#host, endsAt, Promise.allSettled([before, checked]), "an earlier write of the key");
    // Wrap the reply promise, so that the next put waits only until this put is sent, not until it is answered.
    const sent = waiting.then(async () => ({
      answer: sendNow({ ...((await checked) ?? put), timeoutMs: endsAt }),
    }));
    const turn = Promise.allSettled([before, sent]).then(() => {
      if (this.#unsent.get(put.key) === turn) this.#unsent.delete(put.key);
    });
    this.#unsent.set(put.key, turn);
    return sent.then(({ answer }) => answer);
  }

  #endOf({ timeoutMs }: Put): Deadline {
    return timeoutMs instanceof Deadline ? timeoutMs : endOf(this.#host, { timeoutMs }, defaultConfig.requestTimeoutMs);
  }

  /** Returns the put to send. A failed read does not block the put, so that writes stay available. */
  async #readFirst(put: Put, use: Use): Promise<Put> {
    const { key, write, signal } = put;
    const endsAt = this.#endOf(put);
    const timeoutMs = Math.ceil(endsAt.leftMs);
    const readBy = endsAt.part((ms) => Math.ceil(ms / 4)).orSilence(READ_MS);
    // The node lets a read outlast its time limit while a slow link makes progress, or its own timers are late.
    const reading = within(this.#host, readBy, this.#host.read(key, readBy, signal), "a read of the key");
    const got = await reading.catch(() => undefined);
    if (got === undefined) return put;
    refuseOtherCalls(this.#host.ids(), "put", write.operation, got.set.siblings);
    const first = got.set.siblings.find(({ operation }) => operation === write.operation);
    if (first !== undefined && !isRetry(useOf(first), use, CLOCKS_DIFFER_MS))
      throw new OperationReusedError(write.operation);
    const owner = this.#host.firstOwner(key);
    return timeoutMs >= DETOUR_MS || got.report.answered.includes(owner) ? { ...put, prefer: owner } : put;
  }
}
