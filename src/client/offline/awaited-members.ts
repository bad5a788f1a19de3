/**
 * Names the members that may have data which the reachable ones lack, in a cluster without a keeping server. Any device
 * may have been online alone and have written. The signaling server knows when each was last online, and the view knows
 * up to when the ring has had its writes (`core/extensions/copies/witness.ts`). A member is **awaited** if its visit is
 * the later of the two. Writes that a device has made without any connection are unknown to all.
 *
 * The functions are pure, and `doubt.ts` gathers their facts. All times are the signaling server's.
 */

import type { Heard } from "../../core/dynamo/membership/cluster-state.ts";
import {
  type Member,
  type View,
  isDormant,
  memberOf,
  presentMembers,
  remainingMembers,
} from "../../core/dynamo/membership/membership.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Visits } from "../../host/wire/known-visits.ts";
import type { Visitor } from "../../host/wire/visit-log.ts";
import { LEFT_MS } from "./device-links.ts";

/** How long a member that has entered the room may take to link and to compare its records. */
const ARRIVING_MS: Millis = 10_000;
/** How long the server goes on listing a dead socket, and how long the news of a departure may take to spread. */
const LEAVING_MS: Millis = 60_000;

export interface DoubtFacts {
  readonly self: NodeId;
  readonly view: View;
  readonly visits: Visits | "unknown";
  /** The reachable members. One is "routed" if it has no link to this node, so that only others can compare with it. */
  readonly reached: ReadonlyMap<NodeId, "in-step" | "linked" | "routed">;
  /** The members that this node has seen dormant, or has awaited in their absence, and is not in step with since. */
  readonly apart: ReadonlySet<NodeId>;
  /** See `MailboxContact.unsettled`. */
  readonly unsettled?: readonly { readonly node: NodeId; readonly at: Millis }[];
  /** Whether the node is on this device, or has shown that it has no data of this cluster. */
  readonly isIgnored: (node: NodeId) => boolean;
}

export interface Awaited {
  /** Sorted. */
  readonly nodes: readonly NodeId[];
  /** Those of them that this page has seen fall silent within LEAVING_MS. The ring has all their earlier writes. */
  readonly silent: ReadonlySet<NodeId>;
  /** The time after which the same facts may give another result. */
  readonly validMs: Millis;
}

export const heardOf = (view: View, node: NodeId): Heard | undefined =>
  view.state?.heard?.find((entry) => entry.node === node);

/** Whether the record covers the member's latest visit that has ended. Without one, that was before `since`. */
export function covers(heard: Heard | undefined, visitor: Visitor | undefined, since: Millis): boolean {
  if (heard === undefined) return false;
  // A closing tab's socket ends after its links. A visit that begins later is another one, however short it is.
  return (visitor?.leftAt ?? since) <= heard.until || (heard.isFinal && (visitor?.cameAt ?? Infinity) < heard.until);
}

export function awaitedOf(facts: DoubtFacts): Awaited {
  const { self, view, reached, apart, isIgnored } = facts;
  const partners = remainingMembers(view).filter(
    ({ node, capacity }) => capacity > 0 && node !== self && !isIgnored(node),
  );
  // Whoever comes online links to the others, so a group learns of visitors even while the server is down.
  const isBlind =
    facts.visits === "unknown" || (facts.visits.isLost && !partners.some(({ node }) => reached.has(node)));
  const visits = isBlind ? undefined : facts.visits;
  const visitors = new Map(visits?.visitors.map((visitor) => [visitor.node, visitor]));
  const ownArrival = visitors.get(self)?.arrivedAt ?? -Infinity;
  const hasReplica = (memberOf(view, self)?.capacity ?? 0) > 0;
  const isRingWhole = presentMembers(view).every(
    ({ node, capacity }) => !capacity || node === self || reached.has(node),
  );
  let validMs = Infinity;

  const isBefore = (at: Millis): boolean => {
    if (at > visits!.time) validMs = Math.min(validMs, at - visits!.time);
    return at > visits!.time;
  };

  const hasUnheardVisit = (node: NodeId): boolean =>
    typeof visitors.get(node)?.leftAt === "number" && !covers(heardOf(view, node), visitors.get(node), visits!.since);

  /** Whether the member may have merged a closed tab of its browser since it was last heard, and so has its writes. */
  const hasHeritage = ({ node, zone }: Member): boolean =>
    partners.some((tab) => {
      const { until = -Infinity, isFinal = false } = (tab.zone === zone && heardOf(view, tab.node)) || {};
      const isMerged = isFinal && until > (visitors.get(tab.node)?.leftAt ?? -Infinity);
      return isMerged && until > (heardOf(view, node)?.until ?? -Infinity);
    });

  /** Whether a quorum's reply includes whatever the member has. */
  const takesPart = (member: Member): boolean => {
    const { node } = member;
    if (reached.get(node) === "in-step") return true;
    if (isDormant(member)) return false;
    if (hasReplica)
      return (
        reached.get(node) === "routed" ||
        (isRingWhole && !apart.has(node) && !hasUnheardVisit(node) && !hasHeritage(member))
      );
    // A node without a replica compares nothing, and gets the view late.
    const { arrivedAt = null, leftAt = null } = visitors.get(node) ?? {};
    return visits === undefined || arrivedAt !== null || isBefore((leftAt ?? visits.since) + LEAVING_MS);
  };

  const silent = new Set<NodeId>();
  const mayHaveMore = (node: NodeId, member?: Member): boolean => {
    if (visits === undefined) return true;
    const { arrivedAt = null, leftAt = null } = visitors.get(node) ?? {};
    const heard = heardOf(view, node);
    const until = heard?.until ?? -Infinity;
    const isUnheard = !covers(heard, visitors.get(node), visits.since);
    if (arrivedAt === null) {
      // A server that restarts daily would otherwise never let the week pass.
      const lastContact = member !== undefined && isDormant(member) ? member.departure!.at : Infinity;
      return isUnheard && isBefore((leftAt ?? Math.min(visits.since, lastContact)) + LEFT_MS);
    }
    // The socket of a member that has said farewell may end late. One that has only fallen silent may be writing.
    if (until > arrivedAt) {
      const isRecent = isBefore(until + LEAVING_MS);
      if (isRecent && ownArrival < until) silent.add(node);
      return !(heard!.isFinal && isRecent);
    }
    // A member that has come after this node has had no time alone, so only its earlier visits count.
    const isArriving = arrivedAt >= ownArrival && isBefore(arrivedAt + ARRIVING_MS);
    return (
      !isArriving ||
      (isUnheard && (leftAt !== null || apart.has(node))) ||
      (member !== undefined && hasHeritage(member))
    );
  };

  // A page may have founded the cluster anew, because all who have it were away. In an older cluster, an unknown
  // visitor has joined through a member, which is then awaited itself.
  const mayBeOlder = ({ arrivedAt, leftAt }: Visitor): boolean =>
    partners.length === 0 || (view.state?.heard === undefined && arrivedAt === null && leftAt! < ownArrival);
  // One that has joined through the mailbox is known only to the server until its first deposit.
  const joiners = (visits === undefined ? [] : (facts.unsettled ?? [])).filter(
    ({ node, at }) => (heardOf(view, node)?.until ?? -Infinity) < at && isBefore(at + LEFT_MS),
  );
  const strangers = new Set([...[...visitors.values()].filter(mayBeOlder), ...joiners].map(({ node }) => node));
  const unknown = [...strangers].filter((node) => node !== self && !memberOf(view, node));
  const nodes = [
    ...partners.filter((member) => !takesPart(member) && mayHaveMore(member.node, member)).map(({ node }) => node),
    ...unknown.filter((node) => !isIgnored(node) && mayHaveMore(node)),
  ];
  return { nodes: nodes.sort(), silent, validMs };
}

/**
 * The records with which a node passes on what it remembers from before a restart of the server. Without them, every
 * absent member would be awaited by the pages that open later.
 */
export function bridgedHeard(view: View, { since, serverSince = since, visitors }: Visits): Heard[] {
  return (view.state?.heard ?? []).flatMap((heard) => {
    const { node, until } = heard;
    const visitor = visitors.find((each) => each.node === node);
    return until < serverSince && covers(heard, visitor, since) ? { node, until: serverSince, isFinal: false } : [];
  });
}
