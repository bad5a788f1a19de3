/**
 * The hints on the disks, from the trace: which node keeps which write for which target, since when, and how
 * often it tried to deliver it (paper, section 4.6).
 *
 * A hint without tries has not been sent to its target yet. After a try the hint remains until the target
 * acknowledges it.
 *
 * Limits: those of the trace. Hints from before it began are missing, so the nodes may count more.
 */

import type { Key, Millis, NodeId } from "../../core/protocol/identifiers.ts";
import type { LabNode, TraceRecord } from "../worlds/world.ts";

export interface OwedHint {
  readonly keeper: NodeId;
  readonly target: NodeId;
  readonly key: Key;
  /** The keeper has had a hint for this key and target since then, without a gap. */
  readonly keptAt: Millis;
  /** How often it has been sent to the target since then, and when last. */
  readonly tries: number;
  readonly triedAt: Millis | undefined;
}

/** In the order in which they were stored. `nodes` shows which disks are gone, with their hints. */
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
