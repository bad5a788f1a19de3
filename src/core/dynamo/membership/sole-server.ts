/**
 * Tells whether one of two keeping servers stands for both in lists and exports. `server-pair.ts` decides that, and
 * records it in the view, so that all nodes learn of it and it survives a restart.
 */

import type { Key, Millis, NodeId } from "../protocol/identifiers.ts";
import { bucketOf } from "./buckets.ts";
import { type View, isKeeper, presentMembers } from "./membership.ts";

export function soleServerOf({ state }: View): NodeId | undefined {
  return state?.soleServer?.isAlone === true ? state.soleServer.setBy : undefined;
}

/** The time from which the sole server's history stands for both, or Infinity. */
export function soleHistoryFrom({ state }: View): Millis {
  return state?.soleServer?.historyFrom ?? Infinity;
}

/**
 * Whether a partition's holders are two servers, and the one that has continued alone was read. That server has every
 * write that both have acknowledged, and those that it has accepted since.
 */
export function hasReadSoleServer(view: View, holders: readonly NodeId[], isRead: (node: NodeId) => boolean): boolean {
  const sole = soleServerOf(view);
  if (sole === undefined || holders.length !== 2 || !holders.includes(sole) || !isRead(sole)) return false;
  return view.members.every((member) => isKeeper(member) || !holders.includes(member.node));
}

/** The R or W for a request that is safe to repeat and need not wait for the absent server; otherwise undefined. */
export function soleServerQuorum(view: View | undefined, key?: Key): 1 | undefined {
  // A quorum that the key's bucket sets is not lowered.
  const own = key && bucketOf(view?.buckets ?? [], key)?.properties;
  if ((own?.r ?? own?.w) !== undefined) return undefined;
  const servers = view === undefined ? [] : presentMembers(view).filter(isKeeper);
  return servers.length === 2 && servers.some(({ node }) => node === soleServerOf(view!)) ? 1 : undefined;
}
