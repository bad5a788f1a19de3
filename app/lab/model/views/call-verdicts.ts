/**
 * Checks the calls for one key for stale results, using the trace. Buckets and tables use the same checker: a result is
 * stale if a write that was acknowledged before the call began is newer than every value in the result. One write is
 * newer than another if it began after the other was acknowledged.
 *
 * Limits: values are compared as strings. If the same string was written twice, the later write counts, so that a
 * result is never wrongly reported as stale.
 */

import type { Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type CallAction, isWriteCall } from "../worlds/actions.ts";
import type { CallAnswer, TraceRecord } from "../worlds/world.ts";

export type Verdict = "waits" | "answers" | "old" | "refuses";

export interface JudgedCall {
  readonly act: CallAction;
  readonly node: NodeId;
  /** The number of the trace record at which the call began. */
  readonly record: number;
  readonly verdict: Verdict;
  readonly answer: CallAnswer | undefined;
  readonly tookMs: Millis | undefined;
}

/** A write to the key. `began` and `acknowledged` are trace record numbers, used as logical times. */
interface Write {
  readonly value: string | undefined;
  readonly began: number;
  acknowledged: number;
}

/** Returns the calls for the key, earliest first. */
export function callsIn(trace: readonly TraceRecord[], key: string): readonly JudgedCall[] {
  const records = trace.filter((record) => record.key === key);
  // Bucket writes are keyed by request id, because the Key panel also writes to the bucket without a call. Table writes
  // are keyed by call number.
  const writes = { bucket: new Map<number, Write>(), table: new Map<number, Write>() };
  const begun = new Map<number, TraceRecord>();
  const calls = new Map<number, JudgedCall>();
  const acknowledge = (write: Write | undefined, number: number): void => void (write && (write.acknowledged = number));
  for (const record of records) {
    const { event, number, node, request = 0 } = record;
    const open = { began: number, acknowledged: Infinity };
    if (event.what === "asked" && event.write !== undefined)
      writes.bucket.set(request, { value: event.write.value, ...open });
    else if (event.what === "answered" && event.outcome === "ok") acknowledge(writes.bucket.get(request), number);
    else if (event.what === "called") {
      const { act, call } = event;
      if (act.store === "table" && isWriteCall(act)) writes.table.set(call, { value: act.value, ...open });
      begun.set(call, record);
      calls.set(call, { act, node: node!, record: number, verdict: "waits", answer: undefined, tookMs: undefined });
    } else if (event.what === "call-answered" && begun.has(event.call)) {
      const { act, call, outcome, values } = event;
      const first = begun.get(call)!;
      if (outcome === "written") acknowledge(writes.table.get(call), number);
      if (outcome === "taken") writes.table.delete(call);
      // An unconditional write does not depend on what it read, and a write that a table accepts returns no values.
      const isOld = act.how !== "write" && missesWrite(values, [...writes[act.store].values()], first.number);
      const verdict = outcome === "refused" ? "refuses" : isOld ? "old" : "answers";
      calls.set(call, { ...calls.get(call)!, verdict, answer: event, tookMs: record.at - first.at });
    }
  }
  return [...calls.values()];
}

function missesWrite(found: readonly (string | undefined)[], writes: readonly Write[], began: number): boolean {
  // A value whose write has been dropped from the trace is older than every write still in the trace.
  const acknowledged = found.map((value) => writes.filter((write) => write.value === value).at(-1)?.acknowledged ?? 0);
  const latest = Math.max(0, ...acknowledged);
  return writes.some(
    (write) => write.acknowledged < began && write.began > latest && (found.length > 0 || write.value !== undefined),
  );
}
