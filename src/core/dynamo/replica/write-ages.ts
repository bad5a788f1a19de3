/**
 * Remembers when clients' writes reached this node, by both of its clocks. A get reports their ages, so that a page
 * can tell which versions are older than its call even if a device's clock is wrong (`client/values/call-order.ts`).
 *
 * Repairs and transfers are not recorded, because they can bring versions of any age.
 *
 * Limits: the last `writeAgesMax` writes, in memory only. Ages above AGE_MS_MAX are not reported.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import { type Key, type Millis, SIBLINGS_DECODED_MAX } from "../protocol/identifiers.ts";
import type { WriteAge } from "../protocol/message.ts";
import type { DvvSet } from "./dvvset.ts";

const AGE_MS_MAX: Millis = 30_000;

interface Time {
  readonly now: Millis;
  readonly wall?: Millis | undefined;
}

export function withAges<Reply extends object>(reply: Reply, ages: readonly WriteAge[]): Reply {
  return ages.length > 0 ? { ...reply, ages } : reply;
}

export class WriteAges {
  /** By operation id and key. */
  readonly #arrivedAt: BoundedMap<string, Time>;

  constructor(writesMax: number) {
    this.#arrivedAt = new BoundedMap(writesMax);
  }

  get memory(): unknown {
    return [...this.#arrivedAt];
  }

  onWrite(key: Key, before: DvvSet, after: DvvSet, { now, wall }: Time): void {
    for (const { operation } of after.siblings)
      if (!before.siblings.some((old) => old.operation === operation))
        this.#arrivedAt.set(operation + key, { now, wall });
  }

  /** `reported` has the ages at other replicas. All are passed on, because each comes from a different clock. */
  of(key: Key, { siblings }: DvvSet, now: Millis, reported: readonly WriteAge[] = []): WriteAge[] {
    const ages = siblings.flatMap(({ operation }) => {
      const others = reported.filter((other) => other.operation === operation);
      const arrival = this.#arrivedAt.get(operation + key);
      if (arrival === undefined || now - arrival.now > AGE_MS_MAX) return others;
      const arrivedAt = Math.max(0, Math.floor(arrival.wall ?? 0));
      return [{ operation, ageMs: Math.floor(now - arrival.now), arrivedAt }, ...others];
    });
    return ages.slice(0, SIBLINGS_DECODED_MAX);
  }
}
