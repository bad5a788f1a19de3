/**
 * Measures how the latest ring update spread (paper, section 4.8.1): who told whom, in how many rounds, milliseconds
 * and messages. View changes (members, claims or buckets) at most WAVE_GAP_MS apart count as one wave, even if they are
 * independent, and each node's first change in the wave is when it heard the news.
 *
 * A round is one step from node to node. It is not a period of `gossipMs`, because nodes pass fresh news on at once.
 *
 * Limits: only covers what is in the trace. To tell whether all nodes now agree, compare their ring digests instead.
 */

import { defaultConfig } from "../../../../src/core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { TraceRecord } from "../worlds/world.ts";

const WAVE_GAP_MS = 2 * defaultConfig.gossipMs;

interface Heard {
  readonly node: NodeId;
  /** Undefined if the news began at this node, or came from a node that had it before the wave. */
  readonly teller: NodeId | undefined;
  /** One more than the teller's round, or 0 without a teller. */
  readonly round: number;
}

export interface NewsSpread {
  /** The first node whose view changed. */
  readonly from: NodeId;
  readonly beganAt: Millis;
  /** When the last node heard. */
  readonly endedAt: Millis;
  /** In the order in which the nodes heard. */
  readonly heard: readonly Heard[];
  readonly rounds: number;
  /** The number of gossip messages sent until the last node heard, by all nodes and about any topic. */
  readonly messages: number;
}

const isChange = ({ event }: TraceRecord): boolean => event.what === "note" && event.note === "view";

/** Measures the latest wave of view changes. Returns undefined if no view has changed since the trace began. */
export function newsSpread(trace: readonly TraceRecord[]): NewsSpread | undefined {
  let first = trace.map(isChange).lastIndexOf(true);
  if (first < 0) return undefined;
  for (let i = first; i >= 0 && trace[first]!.at - trace[i]!.at <= WAVE_GAP_MS; i--) if (isChange(trace[i]!)) first = i;

  const beganAt = trace[first]!.at;
  const heard = new Map<NodeId, Heard>();
  const tellers = new Map<NodeId, Heard | undefined>();
  let [endedAt, messages, sent] = [beganAt, 0, 0];
  for (const record of trace.slice(first)) {
    const { at, node, event } = record;
    if (event.what === "sent" && event.kind.startsWith("gossip-")) sent++;
    if (node === undefined || heard.has(node)) continue;
    if (event.what === "received" && (event.kind === "gossip-news" || event.kind === "gossip-entry"))
      tellers.set(node, heard.get(event.peer));
    if (!isChange(record)) continue;
    const teller = tellers.get(node);
    heard.set(node, { node, teller: teller?.node, round: teller === undefined ? 0 : teller.round + 1 });
    [endedAt, messages] = [at, sent];
  }
  const all = [...heard.values()];
  const rounds = Math.max(...all.map(({ round }) => round));
  return { from: all[0]!.node, beganAt, endedAt, heard: all, rounds, messages };
}
