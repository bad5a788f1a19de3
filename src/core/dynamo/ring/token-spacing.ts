/**
 * In placement 3, any N consecutive tokens should belong to distinct nodes. Then the first N nodes of a walk are N
 * consecutive tokens, each node is in N preference lists per token, and equal token counts mean equal load. Otherwise
 * the walk skips tokens, and the load is uneven even if the counts are equal.
 *
 * A *crowd* is a violation of this spacing: two tokens of one node that are fewer than N positions apart. Violations
 * are avoidable if there are more than N nodes and none has more than 1/N of the tokens. `dealSpaced` reassigns all
 * tokens without any violation; `repairSpacing` removes violations while moving few tokens.
 *
 * Limits: `repairSpacing` examines at most SWAPS_LOOKED_AT swaps, which takes a fraction of a second. It may leave one
 * or two violations if nodes have nearly 1/N of the tokens each.
 */

import type { NodeId } from "../protocol/identifiers.ts";

const SWAPS_LOOKED_AT = 2 ** 20;
/**
 * A token that was just moved takes part in no swap without gain for this many rounds, to avoid cycles (tabu search).
 */
const REST_SWAPS = 10;

/** How many tokens of `node` are closer than `n` to `position`, not counting the one at `except`. */
export function crowdsAt<Node>(owners: ArrayLike<Node>, position: number, node: Node, n: number, except = -1): number {
  const total = owners.length;
  let crowds = 0;
  for (let d = 1; d < n; d++) {
    const ahead = position + d < total ? position + d : position + d - total;
    const behind = position < d ? position - d + total : position - d;
    if (ahead !== except && owners[ahead] === node) crowds++;
    if (behind !== ahead && behind !== except && owners[behind] === node) crowds++;
  }
  return crowds;
}

/** How many pairs of tokens of one node are closer than `n`. */
export function crowds(owners: readonly NodeId[], n: number): number {
  return owners.reduce((sum, node, position) => sum + crowdsAt(owners, position, node, n), 0) / 2;
}

/** True if `node` has no other token closer than `n` to `position`. */
export function spaced(owners: readonly NodeId[], node: NodeId, position: number, n: number): boolean {
  return crowdsAt(owners, position, node, n) === 0;
}

/** For each token, the first `n` distinct nodes from there on; fewer if there are fewer. */
export function listsOf(owners: readonly NodeId[], n: number): NodeId[][] {
  const size = Math.min(n, new Set(owners).size);
  return owners.map((_, first) => {
    const list: NodeId[] = [];
    for (let step = 0; list.length < size; step++) {
      const node = owners[(first + step) % owners.length]!;
      if (!list.includes(node)) list.push(node);
    }
    return list;
  });
}

/** How many copies of partitions nodes other than `joiner` need when the preference lists change like this. */
export function copiesForOthers(before: readonly NodeId[][], after: readonly NodeId[][], joiner: NodeId): number {
  const gained = (list: readonly NodeId[], p: number) =>
    list.filter((node) => node !== joiner && !before[p]!.includes(node)).length;
  return after.reduce((sum, list, p) => sum + gained(list, p), 0);
}

/**
 * Assigns all tokens without a spacing violation. Returns undefined if that is impossible, because a node has more than
 * 1/n of the tokens.
 *
 * The ring is divided into as many contiguous groups as the largest node has tokens, larger groups first. Nodes are
 * taken in descending order of token count, and fill the first position of each group, then the second position of
 * each, and so on. No node gets two tokens in one group, and when a node wraps from one position to the next, nearly a
 * whole turn of the ring lies in between.
 */
export function dealSpaced(targets: ReadonlyMap<NodeId, number>, total: number, n: number): NodeId[] | undefined {
  const nodes = [...targets].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1));
  const groups = nodes[0]?.[1] ?? 0;
  if (groups === 0 || groups > Math.floor(total / n)) return undefined;
  const size = Math.floor(total / groups);
  const larger = total % groups;
  const owners = new Array<NodeId>(total);
  let group = 0;
  let place = 0;
  for (const [node, count] of nodes) {
    for (let i = 0; i < count; i++) {
      owners[group * size + Math.min(group, larger) + place] = node;
      if (++group < groups) continue;
      group = 0;
      place++;
    }
  }
  return owners;
}

/**
 * Swaps tokens of `dealt` to remove spacing violations. `joiner` is the node whose join turned `before` into `dealt`.
 *
 * The search prefers swaps that remove violations, cheapest first. If there is none, it makes a neutral swap that may
 * enable others. It returns the assignment with the fewest violations among those in which nodes other than `joiner`
 * need at most `copiesMax` copies, or no more copies than with `dealt`.
 */
export function repairSpacing(
  before: readonly NodeId[],
  dealt: readonly NodeId[],
  joiner: NodeId,
  n: number,
  copiesMax: number,
): readonly NodeId[] {
  let left = crowds(dealt, n);
  if (left === 0) return dealt;
  const total = dealt.length;
  const names = [...new Set([...before, ...dealt])];
  const numbers = new Map(names.map((name, i) => [name, i]));
  const was = before.map((name) => numbers.get(name)!);
  const owners = Int32Array.from(dealt, (name) => numbers.get(name)!);
  const newcomer = numbers.get(joiner);
  const named = () => Array.from(owners, (owner) => names[owner]!);

  const lists = listsOf(before, n);
  const copies = (deal: readonly NodeId[]) => copiesForOthers(lists, listsOf(deal, n), joiner);
  const copiesAllowed = Math.max(copiesMax, copies(dealt));
  let best = { crowds: left, deal: dealt };

  /** 1 if the new owner of this token would need a copy that it did not have; otherwise 0. */
  const strange = (owner: number, position: number) => (owner === newcomer || owner === was[position] ? 0 : 1);
  const restsUntil = new Int32Array(total);
  let position = 0;
  for (let round = 0; round < SWAPS_LOOKED_AT / total && left > 0; round++) {
    while (crowdsAt(owners, position, owners[position]!, n) === 0) position = (position + 1) % total;
    const own = owners[position]!;
    const here = crowdsAt(owners, position, own, n);
    let chosen:
      | { readonly other: number; readonly gain: number; readonly cost: number; readonly far: number }
      | undefined;
    for (let other = 0; other < total; other++) {
      const its = owners[other]!;
      if (its === own) continue;
      const most = here + crowdsAt(owners, other, its, n) - crowdsAt(owners, position, its, n, other);
      if (most < (chosen?.gain ?? 0)) continue;
      const gain = most - crowdsAt(owners, other, own, n, position);
      if (gain < 0 || (gain === 0 && Math.max(restsUntil[other]!, restsUntil[position]!) > round)) continue;
      if (chosen !== undefined && gain < chosen.gain) continue;
      const cost = strange(its, position) + strange(own, other) - strange(own, position) - strange(its, other);
      const apart = Math.abs(position - other);
      const far = Math.min(apart, total - apart);
      if (
        chosen === undefined ||
        gain > chosen.gain ||
        cost < chosen.cost ||
        (cost === chosen.cost && far < chosen.far)
      )
        chosen = { other, gain, cost, far };
    }
    if (chosen !== undefined) {
      owners[position] = owners[chosen.other]!;
      owners[chosen.other] = own;
      left -= chosen.gain;
      restsUntil[position] = restsUntil[chosen.other] = round + REST_SWAPS;
      if (left < best.crowds) {
        const deal = named();
        if (copies(deal) <= copiesAllowed) best = { crowds: left, deal };
      }
    }
    if (chosen === undefined || chosen.gain === 0) position = (position + 1) % total;
  }
  return best.deal;
}
