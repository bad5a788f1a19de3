/** Tells from the replies of a window's sources whether it is complete, and if not, whether waiting may help. */

import { isKeeper, memberOf } from "../../dynamo/membership/membership.ts";
import type { Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";
import type { Coverage } from "./coverage.ts";
import { partitionsOf } from "./follow-sources.ts";
import type { Following, Source, State } from "./following.ts";

/** How long a source may be silent. It doubles each time it expires, because a disk may really be that slow. */
export const REPLY_TIMEOUT_MS: Millis = 5_000;
/** How long a freshly started node needs to link to the other members, and a new member to start serving reads. */
const LINKS_MS: Millis = 2_000;

/** The part of a node's environment that is read here. */
interface Surroundings {
  readonly self: NodeId;
  readonly now: Millis;
  readonly ring: Ring | undefined;
  reachable(node: NodeId): boolean;
}

export function canQuery(env: Surroundings, node: NodeId): boolean {
  return node === env.self || env.reachable(node);
}

/** A light client passes no `coverage`, because one member must serve its whole window. */
export function stateOf(env: Surroundings, following: Following, coverage: Coverage | undefined): State {
  const { sources, unsettledAt } = following;
  const { ring, self, now } = env;
  if (ring === undefined) return { complete: false, waits: true, answered: false };
  const all = [...sources.values()];
  const isAsking = [...sources].some(([node, { serves, isFull }]) => !serves && !isFull && canQuery(env, node));
  const isWaiting = isAsking || now - unsettledAt < LINKS_MS;
  const serves = (node: NodeId, partition: Partition) => sources.get(node)?.serves?.has(partition) === true;
  let complete: boolean;
  let { unreached } = following;
  if (coverage === undefined) {
    const partitions = partitionsOf(ring, following);
    complete = [...sources.keys()].some((node) => partitions.every((partition) => serves(node, partition)));
  } else {
    const lacking = coverage.lacking(ring, following);
    const own = sources.get(self);
    const hasOwn =
      own?.asked === undefined || (own.log ?? own.serves) !== undefined || now - unsettledAt >= REPLY_TIMEOUT_MS;
    complete = lacking === undefined && hasOwn;
    unreached = lacking ?? [];
  }
  const answered = all.some(({ log, serves: served }) => (log ?? served) !== undefined);
  if (complete) {
    const zone = memberOf(ring.view, self)?.zone;
    // A source that can never serve the window is not awaited.
    const isHeardElsewhere = ([node, source]: [NodeId, Source]): boolean => {
      const member = (source.serves !== undefined || source.isFull) && memberOf(ring.view, node);
      return typeof member === "object" && (member.zone !== zone || isKeeper(member));
    };
    const lacksOtherDevice = coverage !== undefined && ![...sources].some(isHeardElsewhere);
    return { complete, waits: false, answered, ...(lacksOtherDevice && { lacksOtherDevice }) };
  }
  if (isWaiting) return { complete, waits: true, answered };
  return { complete, waits: false, answered, unreached, limited: all.some(({ isFull }) => isFull) };
}
