/**
 * A shopper's current cart (the "hand"): the values last read or written at the shopper's node, according to the trace.
 *
 * The world keeps the context of each caller's last get and put of a key (`PutContext`), so the next put at that node
 * replaces exactly these values.
 */

import type { Millis, NodeId, OperationId, RequestId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { PutContext } from "../model/worlds/actions.ts";
import { type LabNode, type TraceRecord, type LabWorld, isServing } from "../model/worlds/world.ts";

export interface InHand {
  /** Empty if the shopper found nothing or deleted the cart. */
  readonly texts: readonly string[];
  /** `nothing`: the shopper has not read yet. */
  readonly how: "nothing" | "read" | "written";
  readonly context: PutContext;
  /** Whether the shopper waits for an answer. */
  readonly waits: boolean;
  /** How the last request failed; undefined if it succeeded. */
  readonly failed: string | undefined;
}

export function inHandAt(trace: readonly TraceRecord[], node: NodeId, key: string): InHand {
  const written = new Map<RequestId, string | undefined>();
  const open = new Set<RequestId>();
  let hand: Omit<InHand, "waits"> = { texts: [], how: "nothing", context: "none", failed: undefined };
  for (const record of trace) {
    const { request, event } = record;
    if (record.node !== node || record.key !== key || request === undefined) continue;
    if (event.what === "asked") {
      open.add(request);
      if (event.write !== undefined) written.set(request, event.write.value);
    } else if (event.what === "answered") {
      open.delete(request);
      if (event.outcome !== "ok") hand = { ...hand, failed: event.outcome };
      else if (written.has(request)) {
        const text = written.get(request);
        hand = { texts: text === undefined ? [] : [text], how: "written", context: "own", failed: undefined };
      } else {
        const texts = event.values.filter((value) => value !== undefined);
        hand = { texts, how: "read", context: "seen", failed: undefined };
      }
    }
  }
  return { ...hand, waits: open.size > 0 };
}

export interface Written {
  readonly at: Millis;
  readonly operation: OperationId;
}

/**
 * When each value of a key was written, by the wall clock of the writer's node, and by which operation. Read
 * from what the disks stored.
 */
export function writesOf(trace: readonly TraceRecord[], key: string): ReadonlyMap<string, Written> {
  const decoder = new TextDecoder();
  const writes = new Map<string, Written>();
  const known = new Set<OperationId>();
  for (const { key: of, event } of trace) {
    if (of !== key || event.what !== "stored") continue;
    for (const { operation, at, value } of event.set?.siblings ?? []) {
      if (value === null || known.has(operation)) continue;
      known.add(operation);
      writes.set(decoder.decode(value), { at, operation });
    }
  }
  return writes;
}

/** Needs at least one write. */
function latest<Each extends Written>(writes: readonly Each[]): Each {
  return writes.reduce((a, b) => (b.at > a.at || (b.at === a.at && b.operation > a.operation) ? b : a));
}

/** The text that "last write wins" keeps; undefined if none of them was stored. */
export function latestOf(texts: readonly string[], writes: ReadonlyMap<string, Written>): string | undefined {
  const stored = [...writes].flatMap(([text, write]) => (texts.includes(text) ? [{ ...write, text }] : []));
  return stored.length === 0 ? undefined : latest(stored).text;
}

/** How many replies to wait for: the usual number, or fewer if this node reaches fewer nodes, including itself. */
export function quorumAt(usual: number, node: NodeId, nodes: readonly LabNode[], cuts: LabWorld["cuts"]): number {
  const cutOff = new Set(cuts.flatMap(({ from, to }) => (from === node ? [to] : to === node ? [from] : [])));
  const reached = nodes.filter((each) => each.id === node || (isServing(each) && !cutOff.has(each.id)));
  return Math.max(1, Math.min(usual, reached.length));
}
