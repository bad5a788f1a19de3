/** Chooses the nodes for the shop's ring. */

import type { NodeInfo, PreferenceEntry } from "../../../src/client/api.ts";
import { SHOWN_MAX } from "./ring-layout.ts";

export interface ShownNode {
  readonly info: NodeInfo;
  /** Undefined for a node that stores no data. */
  readonly role: PreferenceEntry["role"] | undefined;
}

/** In a large cluster, this tab, the owners and the `wanted` nodes are chosen before any others. */
export function shownNodes(
  nodes: readonly NodeInfo[],
  list: readonly PreferenceEntry[],
  wanted: readonly string[],
): readonly ShownNode[] {
  const all = nodes.map((info) => ({ info, role: list.find(({ node }) => node === info.node)?.role }));
  const urgency = ({ info, role }: ShownNode): number =>
    info.self ? 3 : role === "owner" || role === "joining" ? 2 : Number(wanted.includes(info.node));
  const chosen = [...all].sort((a, b) => urgency(b) - urgency(a)).slice(0, SHOWN_MAX);
  return all.filter((one) => chosen.includes(one));
}
