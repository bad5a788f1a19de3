/**
 * Assigns tokens in placement 3 (paper, section 6.2): which tokens a joining node takes, who gets the tokens of
 * departed nodes, and how uneven counts after concurrent joins are corrected. All functions are pure, and map a view to
 * new claims.
 *
 * A node's *share* of the tokens is proportional to its capacity. With more than N nodes, it is capped at 15/16 of 1/N
 * of all tokens. No node can hold a partition twice, so more tokens would only cause spacing violations
 * (`token-spacing.ts`).
 *
 * Guarantees after sequential joins: each count is within one token of the share, or slightly more if shares are only a
 * few tokens. With more than N nodes, N consecutive tokens belong to distinct nodes, except in one or two places if
 * several nodes are near the cap. Other nodes copy at most a quarter as much as the new node, or one token if its share
 * is only a few tokens.
 */

import type { NodeId } from "../protocol/identifiers.ts";
import { type Claim, NOBODY, type View, isDormant, isKeeper, stays } from "../membership/membership.ts";
import { tokenCounts } from "./ring.ts";
import { crowds, crowdsAt, dealSpaced, repairSpacing, spaced } from "./token-spacing.ts";

/** For each partition copy that the new node makes, the other nodes together may make this many. */
const COPIES_FOR_OTHERS = 0.25;
/** A node with a full 1/N of the tokens would leave no room to space the tokens of other nodes. */
const ROOM = 15 / 16;
/** The tolerance for comparing fractional counts. */
const ROUNDING = 1e-9;

interface Taker {
  readonly node: NodeId;
  readonly capacity: number;
}

/**
 * Each member's exact, fractional share of `total` tokens. Shares are proportional to capacity, and capped as described
 * above if there are more than `n` members. Members of capacity 0 are omitted.
 */
export function tokenShares(members: readonly Taker[], total: number, n = Infinity): Map<NodeId, number> {
  const shares = new Map<NodeId, number>();
  let open = members.filter((member) => member.capacity > 0);
  // With n = 1 there are no spacing violations.
  const bounded = n > 1 && open.length > n;
  const most = bounded ? Math.max(Math.ceil(total / (n + 1)), Math.floor((ROOM * total) / n)) : total;
  let left = total;
  for (;;) {
    const capacity = open.reduce((sum, member) => sum + member.capacity, 0);
    const share = (member: Taker) => (left * member.capacity) / capacity;
    const over = open.filter((member) => share(member) > most);
    if (over.length === 0) {
      for (const member of open) shares.set(member.node, share(member));
      return shares;
    }
    for (const { node } of over) shares.set(node, most);
    left -= over.length * most;
    open = open.filter((member) => !over.includes(member));
  }
}

/** The shares rounded to whole tokens: the largest fractions are rounded up, ties go to the lower node id. */
export function tokenTargets(members: readonly Taker[], total: number, n = Infinity): Map<NodeId, number> {
  const shares = [...tokenShares(members, total, n)].map(([node, exact]) => {
    return { node, whole: Math.floor(exact), rest: exact - Math.floor(exact) };
  });
  let left = total - shares.reduce((sum, share) => sum + share.whole, 0);
  shares.sort((a, b) => b.rest - a.rest || (a.node < b.node ? -1 : 1));
  return new Map(shares.map((share) => [share.node, share.whole + (left-- > 0 ? 1 : 0)]));
}

function changed(view: View, owners: readonly NodeId[]): Claim[] {
  return view.claims.map((claim, i) =>
    claim.owner === owners[i] ? claim : { owner: owners[i]!, version: claim.version + 1 },
  );
}

/** The claims after `joiner`, which is a member in `view` already, has taken its share. */
export function claimsAfterJoin(view: View, joiner: NodeId): Claim[] {
  const { n } = view.parameters;
  const total = view.claims.length;
  const takers = view.members.filter(stays);
  const targets = tokenTargets(takers, total, n);
  if ((targets.get(joiner) ?? 0) === 0) return [...view.claims];
  if (targets.size <= n) return changed(view, dealInTurn(targets, total, n));
  const shares = tokenShares(takers, total, n);
  const before = view.claims.map((claim) => claim.owner);

  // Usually it is enough to take the tokens that other nodes have in excess of their targets.
  const now = tokenCounts(view);
  const kept = [...targets].map(([node, target]) => [
    node,
    node === joiner ? target : Math.min(target, now.get(node)!),
  ]);
  const plain = steal(before, new Map(kept as [NodeId, number][]), joiner, n);
  if (isEven(plain, shares) && crowds(plain, n) === 0) return changed(view, plain);

  const counts = countsAfterJoin(view, joiner, shares);
  const copiesMax = Math.floor(COPIES_FOR_OTHERS * n * counts.get(joiner)!);
  const repaired = repairSpacing(before, steal(before, counts, joiner, n), joiner, n, copiesMax);
  const good = targets.size > n + 1 || (isEven(repaired, shares) && crowds(repaired, n) === 0);
  // With N + 1 nodes, the other N hold everything, so reassigning all tokens causes no extra copies.
  return changed(view, good ? repaired : (dealSpaced(targets, total, n) ?? repaired));
}

/**
 * The claims after the tokens of departed and leaving nodes have gone to the nodes furthest below their share; the same
 * array if there are no such tokens. All nodes with the same view compute the same claims, so any of them may publish
 * the result. If at most N nodes remain, all tokens are reassigned, because each node holds everything anyway.
 */
export function claimsAfterDepartures(view: View): readonly Claim[] {
  const { n } = view.parameters;
  const total = view.claims.length;
  const members = new Map(view.members.map((member) => [member.node, member]));
  const takers = view.members.filter(stays);
  // Servers that keep data own every key even without tokens. If only they remain, their own network may be down, so
  // dormant tabs keep their tokens and have nothing to copy when they return.
  const areKeepersAlone = takers.every((member) => member.capacity === 0 || isKeeper(member));
  const isOrphan = (owner: NodeId) => {
    const member = members.get(owner);
    // An owner without an entry is new, unless the view has forgotten members.
    if (member === undefined) return members.has(NOBODY);
    return !stays(member) && !(isDormant(member) && areKeepersAlone);
  };
  if (!view.claims.some(({ owner }) => isOrphan(owner))) return view.claims;
  const targets = tokenTargets(takers, total, n);
  if (targets.size === 0) return view.claims;
  if (targets.size <= n) return changed(view, dealInTurn(targets, total, n));
  const shares = tokenShares(takers, total, n);
  const owners = view.claims.map((claim) => claim.owner);
  const counts = tokenCounts(view);
  const lacks = (node: NodeId) => shares.get(node)! - (counts.get(node) ?? 0);
  const nodes = [...shares.keys()].sort();
  const most = (among: readonly NodeId[]) =>
    among.reduce<NodeId | undefined>(
      (best, node) => (best === undefined || lacks(node) > lacks(best) + ROUNDING ? node : best),
      undefined,
    );
  owners.forEach((owner, place) => {
    if (!isOrphan(owner)) return;
    const apart = nodes.filter((node) => spaced(owners, node, place, n));
    const taker = most(apart.filter((node) => lacks(node) > ROUNDING)) ?? most(nodes)!;
    owners[place] = taker;
    counts.set(taker, (counts.get(taker) ?? 0) + 1);
  });
  // For the last tokens, spacing may rule out the nodes furthest below their share. Compensate by moving a token from a
  // node that received one too many elsewhere.
  const dealt = view.claims.flatMap(({ owner }, place) => (isOrphan(owner) ? [place] : []));
  for (;;) {
    const short = most(nodes)!;
    if (lacks(short) < 1 - ROUNDING) break;
    const place = dealt
      .filter(
        (at) =>
          lacks(owners[at]!) < lacks(short) - 1 - ROUNDING &&
          crowdsAt(owners, at, short, n) <= crowdsAt(owners, at, owners[at]!, n),
      )
      .reduce<number | undefined>(
        (best, at) => (best === undefined || lacks(owners[at]!) < lacks(owners[best]!) - ROUNDING ? at : best),
        undefined,
      );
    if (place === undefined) break;
    counts.set(owners[place]!, counts.get(owners[place]!)! - 1);
    counts.set(short, (counts.get(short) ?? 0) + 1);
    owners[place] = short;
  }
  return changed(view, owners);
}

/** True if every node has its share, rounded up or down. */
function isEven(owners: readonly NodeId[], shares: ReadonlyMap<NodeId, number>): boolean {
  const counts = new Map<NodeId, number>();
  for (const owner of owners) counts.set(owner, (counts.get(owner) ?? 0) + 1);
  return [...new Set([...owners, ...shares.keys()])].every(
    (node) => Math.abs((counts.get(node) ?? 0) - (shares.get(node) ?? 0)) < 1,
  );
}

/**
 * How many tokens each node should have. The new node takes from the node that is furthest above its share. Any node
 * that is still off by a whole token then gives or receives one.
 */
function countsAfterJoin(view: View, joiner: NodeId, shares: ReadonlyMap<NodeId, number>): Map<NodeId, number> {
  const own = shares.get(joiner)!;
  const plans = [Math.floor(own), Math.ceil(own)].filter((count) => count > 0).map(planFor);
  return plans.reduce((a, b) =>
    b.gifts < a.gifts || (b.gifts === a.gifts && Math.abs(b.own - own) < Math.abs(a.own - own)) ? b : a,
  ).counts;

  function planFor(count: number) {
    const counts = tokenCounts(view);
    const before = counts.get(joiner) ?? 0;
    counts.delete(joiner);
    const over = (node: NodeId) => counts.get(node)! - (shares.get(node) ?? 0);
    const add = (node: NodeId, tokens: number) => counts.set(node, counts.get(node)! + tokens);
    const nodes = [...counts.keys()].sort();
    const most = () => nodes.reduce((best, node) => (over(node) > over(best) + ROUNDING ? node : best));
    const least = () =>
      nodes
        .filter((node) => shares.has(node))
        .reduce((best, node) => (over(node) < over(best) - ROUNDING ? node : best));
    for (let i = before; i < count; i++) add(most(), -1);
    let gifts = 0;
    for (; gifts < Math.max(1, COPIES_FOR_OTHERS * count); gifts++) {
      const from = most();
      const to = least();
      if (over(from) < 1 - ROUNDING && over(to) > ROUNDING - 1) break;
      add(from, -1);
      add(to, 1);
    }
    counts.set(joiner, count);
    return { counts, gifts, own: count };
  }
}

/** Reassigns all tokens, each to the node furthest behind its share that does not own one of the last few tokens. */
function dealInTurn(targets: ReadonlyMap<NodeId, number>, total: number, n: number): NodeId[] {
  const dealt = new Map<NodeId, number>();
  const owners: NodeId[] = [];
  const nodes = [...targets.keys()].sort();
  const apart = Math.min(nodes.length, n) - 1;
  for (let i = 0; i < total; i++) {
    const recent = owners.slice(Math.max(0, i - apart));
    const behind = (node: NodeId) => (targets.get(node)! * (i + 1)) / total - (dealt.get(node) ?? 0);
    const open = nodes.filter((node) => (dealt.get(node) ?? 0) < targets.get(node)!);
    const free = open.filter((node) => !recent.includes(node));
    const next = (free.length > 0 ? free : open).reduce((best, node) =>
      behind(node) > behind(best) + 1e-9 ? node : best,
    );
    owners.push(next);
    dealt.set(next, (dealt.get(next) ?? 0) + 1);
  }
  return owners;
}

/** Moves tokens until all nodes have these counts. The new node's tokens are spread evenly and taken from surpluses. */
function steal(before: readonly NodeId[], counts: ReadonlyMap<NodeId, number>, joiner: NodeId, n: number): NodeId[] {
  const owners = before.slice();
  const total = owners.length;
  const surplus = new Map<NodeId, number>();
  for (const owner of owners) surplus.set(owner, (surplus.get(owner) ?? 0) + 1);
  for (const [node, count] of counts) surplus.set(node, (surplus.get(node) ?? 0) - count);

  const take = (position: number, taker: NodeId): void => {
    const owner = owners[position]!;
    surplus.set(owner, surplus.get(owner)! - 1);
    surplus.set(taker, surplus.get(taker)! + 1);
    owners[position] = taker;
  };
  const best = (candidates: readonly number[]): number | undefined =>
    candidates
      .filter((position) => surplus.get(owners[position]!)! > 0)
      .reduce<number | undefined>(
        (chosen, position) =>
          chosen === undefined || surplus.get(owners[position]!)! > surplus.get(owners[chosen]!)! ? position : chosen,
        undefined,
      );

  // First near the ideal places, then wherever the spacing allows, then anywhere.
  const places = -surplus.get(joiner)!;
  const stride = total / Math.max(1, places);
  const slack = Math.max(0, Math.floor((stride - n) / 2));
  for (let k = 0; k < places; k++) {
    const ideal = Math.floor(k * stride);
    const near: number[] = [];
    for (let d = -slack; d <= slack; d++) near.push((ideal + d + total) % total);
    const position = best(near.filter((place) => spaced(owners, joiner, place, n)));
    if (position !== undefined) take(position, joiner);
  }
  const everywhere = owners.map((_, i) => i);
  for (const taker of [joiner, ...counts.keys()]) {
    while (surplus.get(taker)! < 0) {
      const position = best(everywhere.filter((place) => spaced(owners, taker, place, n))) ?? best(everywhere);
      if (position === undefined) break;
      take(position, taker);
    }
  }
  return owners;
}

/**
 * The claims after `giver` has given away its surplus; the same array if there is none. Only the giver may publish
 * them. It gives tokens away if it has more than its share rounded up, or if it is furthest above its share while
 * another node has less than its share rounded down.
 *
 * This corrects the uneven counts left by concurrent joins, which do not know of each other. It leaves the spacing
 * to later joins, so eager nodes use `claimsAfterDisplacement` for all but the last tokens.
 */
export function claimsAfterGiving(view: View, giver: NodeId): readonly Claim[] {
  const share = tokenShares(view.members.filter(stays), view.claims.length, view.parameters.n);
  if (share.size === 0) return view.claims;
  const counts = tokenCounts(view);
  const owners = view.claims.map((claim) => claim.owner);
  const over = (node: NodeId) => (counts.get(node) ?? 0) - (share.get(node) ?? 0);
  let given = false;
  for (;;) {
    const nodes = [...counts.keys()].filter((node) => share.has(node) || counts.get(node)! > 0).sort();
    const most = nodes.reduce((best, node) => (over(node) > over(best) ? node : best));
    const least = nodes
      .filter((node) => share.has(node))
      .reduce((best, node) => (over(node) < over(best) ? node : best));
    const tooMany = over(giver) > 0 && counts.get(giver)! > Math.ceil(share.get(giver) ?? 0);
    // While dormant tabs keep their tokens, all servers may be short, and would pass one token around forever.
    const tooFew = giver === most && over(giver) > 0 && counts.get(least)! < Math.floor(share.get(least)!);
    if (least === giver || !(tooMany || tooFew)) break;
    const own = owners.flatMap((owner, i) => (owner === giver ? [i] : []));
    const place =
      own.find((i) => !spaced(owners, giver, i, view.parameters.n) && spaced(owners, least, i, view.parameters.n)) ??
      own.find((i) => spaced(owners, least, i, view.parameters.n)) ??
      own[0]!;
    owners[place] = least;
    counts.set(giver, counts.get(giver)! - 1);
    counts.set(least, counts.get(least)! + 1);
    given = true;
  }
  return given ? changed(view, owners) : view.claims;
}

/**
 * The members that lack two or more tokens of their share, by id. Nodes that join at the same time choose the same
 * tokens, and only one of them gets each. A keeping server is left out, because it owns every key without tokens.
 */
export function displacedMembers(view: View): NodeId[] {
  if (view.parameters.placement !== 3) return [];
  const members = view.members.filter(stays);
  const shares = tokenShares(members, view.claims.length, view.parameters.n);
  const counts = tokenCounts(view);
  const isDisplaced = (node: NodeId): boolean => counts.get(node)! + 1 < Math.floor(shares.get(node) ?? 0);
  return members.flatMap((member) => (!isKeeper(member) && isDisplaced(member.node) ? member.node : [])).sort();
}

/**
 * The claims as if the displaced members had joined one after another. The same array if there are none, or if some
 * would still lack tokens, because repeating that could move tokens back and forth forever.
 */
export function claimsAfterDisplacement(view: View): readonly Claim[] {
  const waiting = displacedMembers(view);
  let { claims } = view;
  for (let joiner = waiting.shift(); joiner !== undefined; joiner = waiting.shift()) {
    const members = view.members.filter(({ node }) => !waiting.includes(node));
    claims = claimsAfterJoin({ ...view, members, claims }, joiner);
  }
  if (claims === view.claims || displacedMembers({ ...view, claims }).length > 0) return view.claims;
  return changed(
    view,
    claims.map(({ owner }) => owner),
  );
}
