/**
 * Measures how the latest ring update spread (paper, section 4.8.1), from the first node that saw it to the last, in
 * milliseconds, gossip rounds and messages. View changes (members, claims or buckets) at most two rounds apart count as
 * one wave of updates, even if they are independent.
 *
 * Limits: only covers what is in the trace. To tell whether all nodes now agree, compare their ring digests instead.
 */

import { defaultConfig } from "../../core/protocol/config.ts";
import type { Millis, NodeId } from "../../core/protocol/identifiers.ts";
import type { TraceRecord } from "../worlds/world.ts";

const ROUND_MS = defaultConfig.gossipMs;
const GOSSIP: ReadonlySet<string> = new Set(["gossip-digest", "gossip-versions", "gossip-news", "gossip-entry"]);

export interface NewsSpread {
  /** The first node whose view changed. */
  readonly from: NodeId;
  readonly beganAt: Millis;
  readonly endedAt: Millis;
  /** The nodes whose view changed, ordered by the time of each node's last change in this wave. */
  readonly nodes: readonly NodeId[];
  /** The duration in gossip rounds, rounded up; 0 if all views changed at the same instant. */
  readonly rounds: number;
  /** The number of gossip messages sent during the wave, by all nodes and about any topic. */
  readonly messages: number;
}

/** Measures the latest wave of view changes. Returns undefined if no view has changed since the trace began. */
export function newsSpread(trace: readonly TraceRecord[]): NewsSpread | undefined {
  const nodes: NodeId[] = [];
  let [beganAt, endedAt]: (Millis | undefined)[] = [];
  let from: NodeId | undefined;
  let [messages, since] = [0, 0];
  for (let i = trace.length - 1; i >= 0; i--) {
    const { at, node, event } = trace[i]!;
    if (beganAt !== undefined && beganAt - at > 2 * ROUND_MS) break;
    if (event.what === "sent" && GOSSIP.has(event.kind) && endedAt !== undefined) since++;
    if (event.what !== "note" || event.note !== "view" || node === undefined) continue;
    endedAt ??= at;
    beganAt = at;
    from = node;
    messages += since;
    since = 0;
    if (!nodes.includes(node)) nodes.unshift(node);
  }
  if (from === undefined || beganAt === undefined || endedAt === undefined) return undefined;
  return { from, beganAt, endedAt, nodes, rounds: Math.ceil((endedAt - beganAt) / ROUND_MS), messages };
}
