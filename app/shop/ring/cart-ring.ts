/** The cart's place on the ring, as this tab's node sees it. */

import type { PreferenceEntry } from "../../../src/client/api.ts";
import { ownersFromKey } from "../../lab/model/views/first-owners.ts";
import { NODE_COLOURS } from "../../components/node-marks.ts";
import { tabMark, tabName } from "../../components/tab-marks.ts";
import { nodeLabel } from "../../lab/node-label.ts";
import type { ClusterState } from "../../state/cluster.svelte.ts";

export interface CartRing {
  readonly key: string | undefined;
  readonly list: readonly PreferenceEntry[];
  readonly owners: readonly string[];
  /** Each partition's token owner, beginning at the key. */
  readonly firsts: readonly string[];
  readonly shareOf: (node: string) => number;
}

export const labelOf = (node: string): string => nodeLabel(tabName(node));
export const colourOf = (node: string): string => NODE_COLOURS[tabMark(node).mark]!;

export function cartRing(cluster: ClusterState, key: string | undefined): CartRing {
  // A stopped node has no current information about the others.
  const list = key === undefined || cluster.stopped ? [] : cluster.preferenceList(key);
  const tokens = list.length === 0 ? [] : cluster.store!.ring().owners;
  const firsts = tokens.length === 0 ? [] : ownersFromKey(tokens, key!);
  return {
    key,
    list,
    owners: list.flatMap(({ node, role }) => (role === "owner" || role === "joining" ? node : [])),
    firsts,
    shareOf: (node) => firsts.filter((first) => first === node).length / (firsts.length || 1),
  };
}
