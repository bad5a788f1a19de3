/**
 * The way of an update: a conditional put whose writer computes it again if it is rejected.
 *
 * A keeping server checks and accepts an update alone. Among tabs, two devices check it, in the order of the preference
 * list. The first node is the key's **orderer**, and holds back the key's other updates until the second has answered
 * (`update-queue.ts`). Three things follow:
 *
 * 1. Any two pairs of three holders share a node, so of two updates of one value only one succeeds, even while their
 *    writers disagree about who is up. With more holders, that needs both writers to reach one of the first two.
 * 2. A node waits only for later nodes of the list, so no two nodes wait for each other.
 * 3. A device whose link has silently died cannot accept its own update.
 */

import { isKeeper, memberOf, remainingMembers } from "../membership/membership.ts";
import type { Config } from "../protocol/config.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";
import type { PreferenceList, Ring } from "../ring/ring.ts";
import type { ForwardedPut, ForwardedRequest } from "./forwarded-request.ts";

/** The part of a node's environment that these rules read. */
interface Surroundings {
  readonly self: NodeId;
  readonly config: Config;
  readonly ring: Ring | undefined;
  listOf(key: Key): PreferenceList | undefined;
  reachable(node: NodeId): boolean;
  mayStore(key: Key): boolean;
}

/** A cluster's only keeping server, if it should coordinate this write in place of this node. */
export function soleServerFor(env: Surroundings, write: ClientWrite): NodeId | undefined {
  if (write.spared === undefined || env.ring === undefined) return undefined;
  const [server, second] = remainingMembers(env.ring.view).flatMap((member) => (isKeeper(member) ? member.node : []));
  return server !== undefined && second === undefined && server !== env.self && env.reachable(server)
    ? server
    : undefined;
}

/** Whether the request is an update that has not been sent to its orderer yet. */
export function needsOrderer(what: ForwardedRequest): boolean {
  if (what.kind === "get") return false;
  const { siblingsMax, actor, lendAbove, checks, spared, needsOtherDevice } = what.write;
  // Without a dot that is final, two coordinators would create two versions.
  if (actor === undefined || (lendAbove !== undefined && needsOtherDevice === undefined)) return false;
  return siblingsMax === 1 && checks === undefined && (spared ?? needsOtherDevice) !== undefined;
}

/** The key's orderer, followed by the nodes that take its place if it is silent. */
export function orderersOf(env: Surroundings, key: Key): NodeId[] {
  const { holders, others } = candidatesOf(env, key);
  const line = holders.length > 0 ? holders : others;
  const hasPartner = (node: NodeId, at: number) =>
    line.slice(at + 1).some((it) => zoneOf(env, it) !== zoneOf(env, node));
  return line.filter((node, at) => at === 0 || hasPartner(node, at));
}

/**
 * The nodes to which this node passes the update after its own check, in order. Undefined if this node accepts the
 * update, and empty if no node may. `from` has sent it here.
 */
export function nextCheckersOf(env: Surroundings, { key, write }: ForwardedPut, from: NodeId): NodeId[] | undefined {
  const { self, config } = env;
  if (write.checks === undefined || write.checks > 1 || isKeeper(config) || env.ring === undefined) return undefined;
  const { holders, others } = candidatesOf(env, key);
  const line = [...holders, ...others];
  const isLater = (node: NodeId) => line.indexOf(node) > line.indexOf(self);
  const isElsewhere = (node: NodeId) => zoneOf(env, node) !== config.zone;
  // An actor starts with its writer's id. A light client has no zone, and needs another device only if it shares a
  // browser with members, which may be this one.
  const writer = zoneOf(env, write.actor?.slice(0, self.length) as NodeId);
  const isOwn = write.needsOtherDevice === true && (writer ?? (write.checks === 0 && config.zone)) === config.zone;
  // Skipping the writer's device saves a third check. But among more holders, two pairs might then share no node.
  const maySkip = env.listOf(key)!.counted.length <= 3;
  if (write.checks === 0) {
    // Only a holder can test the condition, so no fallback stands in for one that is merely slow.
    const pool = (holders.some(isElsewhere) ? holders : others).filter(isElsewhere);
    // A put can outlast its sender's link in the queue. This node is then as isolated as for an update of its own.
    if (pool.length === 0)
      return isOwn || (writer !== undefined && write.needsOtherDevice && !env.reachable(from)) ? [] : undefined;
    // Only earlier nodes are left if the writer lacks a link to them. A timeout then ends any mutual wait.
    const next = pool.some(isLater) ? pool.filter(isLater) : pool;
    const rank = (node: NodeId) => Number(maySkip && zoneOf(env, node) === writer);
    return next.sort((a, b) => rank(a) - rank(b));
  }
  const isThird = (node: NodeId) => isElsewhere(node) && zoneOf(env, node) !== zoneOf(env, from);
  // The orderer takes the other holders for absent, but they may have a newer value, or a put that it has given up on.
  const unasked = holders.filter((node) => node !== self && zoneOf(env, node) !== zoneOf(env, from));
  const rank = (node: NodeId) => Number(line.indexOf(node) < line.indexOf(from));
  if (!(holders.includes(self) && env.mayStore(key)) && unasked.length > 0)
    return unasked.sort((a, b) => rank(a) - rank(b));
  // If the writer's link died just after its own device had accepted, two other devices would go on without the update.
  // If the orderer may skip, it has already asked a third device that has a holder, which is silent.
  const isNew = (node: NodeId) => holders.every((holder) => zoneOf(env, holder) !== zoneOf(env, node));
  const thirds = isOwn ? line.filter((node) => isThird(node) && isLater(node) && (!maySkip || isNew(node))) : [];
  return thirds.length > 0 ? thirds : undefined;
}

/** The reachable nodes in the order in which they check the key's updates. */
function candidatesOf(env: Surroundings, key: Key): { holders: NodeId[]; others: NodeId[] } {
  const { counted = [], joining = [], fallbacks = [] } = env.listOf(key) ?? {};
  const rank = (node: NodeId) => Number(!isKeeper(memberOf(env.ring!.view, node)!));
  return {
    holders: counted.filter((node) => env.reachable(node)).sort((a, b) => rank(a) - rank(b)),
    others: [...joining, ...fallbacks].filter((node) => env.reachable(node)),
  };
}

function zoneOf({ ring }: Surroundings, node: NodeId): string | undefined {
  return ring && memberOf(ring.view, node)?.zone;
}
