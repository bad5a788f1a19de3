/**
 * Delays the time to live, for tests of programs that must ignore expired items: DynamoDB may keep those for days. The
 * delay also counts from an item's last write, because a fixture may have expired long before it is put.
 *
 * Limits: the times of writes are kept in at most SPANS_MAX + 1 spans, so an item may stay a little longer. Only the
 * node that led a write knows its time, and only until that node restarts.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { DynamoDbEngine } from "../../tables/serving/dynamodb-engine.ts";

const SPANS_MAX = 1_000;

/** With a delay of Infinity, nothing expires. */
export function withTtlDelay(engine: DynamoDbEngine, delayMs: Millis): DynamoDbEngine {
  if (delayMs === 0) return engine;
  if (delayMs === Infinity) return { ...engine, expired: () => [] };
  /** Oldest first. The writes from `index` up to the next span were made before `endsAt`. */
  const spans: { readonly index: number; readonly endsAt: Millis }[] = [];
  const dropOld = (clock: Millis): void => {
    while (spans.length > 0 && spans[0]!.endsAt + delayMs <= clock) spans.shift();
  };
  return {
    ...engine,
    write(call, context) {
      const { index, wall } = context;
      dropOld(wall);
      if (wall >= (spans.at(-1)?.endsAt ?? 0)) spans.push({ index, endsAt: wall + delayMs / SPANS_MAX });
      return engine.write(call, context);
    },
    expired(rows, clock, countMax) {
      dropOld(clock);
      const firstRecent = spans[0]?.index ?? Infinity;
      const addresses = engine.expired(rows, Math.max(0, clock - delayMs));
      return addresses.filter((address) => rows.get(address)![2] < firstRecent).slice(0, countMax);
    },
  };
}
