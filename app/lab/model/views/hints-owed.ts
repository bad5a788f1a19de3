/**
 * Derives the stored hints from the trace: which node holds which write for which target, since when, and how often it
 * has tried to deliver the write (paper, section 4.6).
 *
 * A hint with no attempts has not been sent to its target yet. After an attempt, the hint remains until the target
 * acknowledges it.
 *
 * Limits: hints stored before the trace began are missing, so the nodes' own counts may be higher.
 */

import type { Key, Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabNode, TraceRecord } from "../worlds/world.ts";

export interface OwedHint {
  readonly keeper: NodeId;
  readonly target: NodeId;
  readonly key: Key;
  /** The node has continuously held a hint for this key and target since this time. */
  readonly keptAt: Millis;
  /** The number of delivery attempts since `keptAt`, and the time of the last one. */
  readonly tries: number;
  readonly triedAt: Millis | undefined;
}

/** Returns hints in the order they were stored. `nodes` is used to exclude hints on lost disks. */
export function hintsOwed(trace: readonly TraceRecord[], nodes: readonly LabNode[]): readonly OwedHint[] {
  const owed = new Map<string, OwedHint>();
  for (const { at, node, key, event } of trace) {
    if (node === undefined || key === undefined) continue;
    if (event.what === "stored" && event.store === "hints" && event.target !== undefined) {
      const place = `${node} ${event.target} ${key}`;
      if (event.set === undefined) owed.delete(place);
      else if (!owed.has(place))
        owed.set(place, { keeper: node, target: event.target, key, keptAt: at, tries: 0, triedAt: undefined });
    } else if (event.what === "sent" && event.role === "handoff") {
      const place = `${node} ${event.peer} ${key}`;
      const hint = owed.get(place);
      if (hint !== undefined) owed.set(place, { ...hint, tries: hint.tries + 1, triedAt: at });
    }
  }
  const lost = new Set(nodes.flatMap(({ id, state }) => (state === "wiped" || state === "gone" ? [id] : [])));
  return [...owed.values()].filter(({ keeper }) => !lost.has(keeper));
}
