/**
 * Remembers when clients' writes reached this node, by its monotonic clock. A get reports their ages, so that a page
 * can tell which versions are older than its call even if a device's clock is wrong (`values/call-order.ts`).
 *
 * Repairs and transfers are not recorded, because they can bring versions of any age.
 *
 * Limits: the last `writeAgesMax` writes, in memory only. Ages above AGE_MS_MAX are not reported.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { Key, Millis } from "../protocol/identifiers.ts";
import type { WriteAge } from "../protocol/message.ts";
import type { DvvSet } from "./dvvset.ts";

const AGE_MS_MAX: Millis = 30_000;

export function withAges<Reply extends object>(reply: Reply, ages: readonly WriteAge[]): Reply {
  return ages.length > 0 ? { ...reply, ages } : reply;
}

export class WriteAges {
  /** By operation id and key. */
  readonly #arrivedAt: BoundedMap<string, Millis>;

  constructor(writesMax: number) {
    this.#arrivedAt = new BoundedMap(writesMax);
  }

  get memory(): unknown {
    return [...this.#arrivedAt];
  }

  onWrite(key: Key, before: DvvSet, after: DvvSet, now: Millis): void {
    for (const { operation } of after.siblings)
      if (!before.siblings.some((old) => old.operation === operation)) this.#arrivedAt.set(operation + key, now);
  }

  /** `reported` has the ages at other replicas. The earliest arrival of a version counts. */
  of(key: Key, { siblings }: DvvSet, now: Millis, reported: readonly WriteAge[] = []): WriteAge[] {
    return siblings.flatMap(({ operation }) => {
      let ageMs = Math.floor(now - (this.#arrivedAt.get(operation + key) ?? Infinity));
      for (const other of reported) if (other.operation === operation) ageMs = Math.max(ageMs, other.ageMs);
      return ageMs >= 0 && ageMs <= AGE_MS_MAX ? { operation, ageMs } : [];
    });
  }
}
