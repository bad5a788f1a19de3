/**
 * Plans token swaps that take load off a hot or slow node (paper, section 6.2: nodes move on the ring to shed or take
 * on keys). A swap exchanges the owners of two tokens, so each node keeps the number of tokens that its capacity
 * entitles it to. Planning is a pure function of the view and the demand per partition. It applies only to placement 3;
 * in placements 1 and 2, tokens are chosen randomly once and never move.
 *
 * Every owner of a partition serves all of its requests, so a node's load is the total demand for its partitions. Its
 * fair share is proportional to its capacity, halved if the node is slow. A node above IMBALANCED times its share is
 * hot. Each step greedily picks the swap of one of the hottest node's tokens that best evens out the load.
 *
 * Limits: SWAPS_MAX swaps; CANDIDATES_MAX candidates.
 */

import type { NodeId, Partition } from "../protocol/identifiers.ts";
import { type Claim, type View, stays } from "../membership/membership.ts";
import { crowdsAt } from "../ring/token-spacing.ts";

/** A node above this multiple of its fair share is hot (paper, section 6.2: out of balance by more than 15 percent). */
const IMBALANCED = 1.15;
const SLOW_SHARE = 0.5;
const SWAPS_MAX = 64;
const CANDIDATES_MAX = 2 ** 17;
/** A swap that reduces the imbalance by less than this fraction is not worth the data transfer. */
const GAIN_MIN = 0.02;

/** The tokens at the starts of these two partitions exchange owners. */
export type TokenSwap = readonly [Partition, Partition];

export interface LoadPlan {
  /** To be applied in this order. */
  readonly swaps: readonly TokenSwap[];
  /** The load of each node before and after, in the unit of the demand. */
  readonly load: readonly { readonly node: NodeId; readonly before: number; readonly after: number }[];
}

/** The claims after the swaps. */
export function claimsAfterSwaps(claims: readonly Claim[], swaps: readonly TokenSwap[]): readonly Claim[] {
  const owners = claims.map(({ owner }) => owner);
  for (const [a, b] of swaps) [owners[a], owners[b]] = [owners[b]!, owners[a]!];
  return claims.map((claim, i) =>
    claim.owner === owners[i] ? claim : { owner: owners[i]!, version: claim.version + 1 },
  );
}

/** True if every swap refers to existing tokens and there are at most SWAPS_MAX swaps. */
export function areSwaps(claims: readonly Claim[], swaps: readonly TokenSwap[]): boolean {
  return swaps.length <= SWAPS_MAX && swaps.flat().every((token) => claims[token] !== undefined);
}

/** `demand` is the number of requests per partition over some period. `slow` is the set of nodes that reply late. */
export function planForLoad(view: View, demand: readonly number[], slow: ReadonlySet<NodeId>): LoadPlan {
  const takers = view.members.filter((member) => stays(member) && member.capacity > 0);
  const known = new Set(takers.map((member) => member.node));
  // Plan nothing until a departed node's tokens are reassigned, or in placements whose random tokens never move.
  if (view.parameters.placement !== 3 || view.claims.some(({ owner }) => !known.has(owner)))
    return { swaps: [], load: [] };
  const weights = takers.map(({ node, capacity }) => capacity * (slow.has(node) ? SLOW_SHARE : 1));
  const assignment = new Assignment(view, takers, weights, demand);
  const before = assignment.load;
  const swaps: TokenSwap[] = [];
  let budget = CANDIDATES_MAX;
  while (swaps.length < SWAPS_MAX && budget > 0) {
    const hottest = assignment.hottest();
    if (hottest === undefined) break;
    let best: { readonly swap: TokenSwap; readonly unevenness: number } | undefined;
    for (const own of assignment.tokensOf(hottest)) {
      for (let other = 0; other < view.claims.length && budget > 0; other++) {
        if (!assignment.maySwap(own, other)) continue;
        budget--;
        const unevenness = assignment.unevennessAfter(own, other);
        if (unevenness < (best?.unevenness ?? assignment.unevenness * (1 - GAIN_MIN)))
          best = { swap: [own, other], unevenness };
      }
    }
    if (best === undefined) break;
    assignment.swap(...best.swap);
    swaps.push(best.swap);
  }
  const after = assignment.load;
  return { swaps, load: takers.map(({ node }, i) => ({ node, before: before[i]!, after: after[i]! })) };
}

/** An assignment of tokens to nodes, with the resulting load on each. Nodes and zones are represented as indexes. */
class Assignment {
  readonly #owners: Int32Array;
  readonly #zones: readonly number[];
  readonly #weights: readonly number[];
  readonly #demand: readonly number[];
  readonly #n: number;
  /** The maximum number of zones and nodes that a walk along the ring can find. */
  readonly #zonesMet: number;
  readonly #nodesMet: number;
  /** For each partition, its owners and the number of tokens that the walk visited. */
  readonly #lists: { readonly owners: readonly number[]; readonly steps: number }[];
  #load: Float64Array;
  readonly #evenness: number;
  #stepsMax: number;

  constructor(
    view: View,
    takers: readonly { readonly node: NodeId; readonly zone: string }[],
    weights: readonly number[],
    demand: readonly number[],
  ) {
    const numbers = new Map(takers.map(({ node }, i) => [node, i]));
    const zones = [...new Set(takers.map(({ zone }) => zone))];
    this.#owners = Int32Array.from(view.claims, ({ owner }) => numbers.get(owner)!);
    this.#zones = takers.map(({ zone }) => zones.indexOf(zone));
    this.#weights = weights;
    this.#demand = demand;
    const met = [...new Set(this.#owners)];
    this.#nodesMet = Math.min(view.parameters.n, met.length);
    this.#zonesMet = Math.min(view.parameters.n, new Set(met.map((node) => this.#zones[node])).size);
    this.#n = view.parameters.n;
    this.#lists = view.claims.map((_, partition) => this.#walk(partition));
    this.#load = new Float64Array(takers.length);
    for (const [partition, { owners }] of this.#lists.entries())
      for (const node of owners) this.#load[node]! += this.#demandFor(partition);
    this.#evenness = sum(this.#load) ** 2 / sum(weights);
    this.#stepsMax = Math.max(...this.#lists.map(({ steps }) => steps));
  }

  get load(): readonly number[] {
    return [...this.#load];
  }

  /** The sum of load² / weight over all nodes, minus its value for a perfectly fair assignment. */
  get unevenness(): number {
    return this.#unevennessOf(this.#load);
  }

  /** The node furthest above its fair share. Undefined if no node is hot. */
  hottest(): number | undefined {
    const fair = sum(this.#load) / sum(this.#weights);
    const ratio = (node: number): number => this.#load[node]! / this.#weights[node]!;
    let hottest = 0;
    this.#weights.forEach((_, node) => {
      if (ratio(node) > ratio(hottest)) hottest = node;
    });
    return fair > 0 && ratio(hottest) > IMBALANCED * fair ? hottest : undefined;
  }

  tokensOf(node: number): number[] {
    return [...this.#owners.keys()].filter((place) => this.#owners[place] === node);
  }

  /** True if the tokens have different owners and the swap does not worsen their spacing (`token-spacing.ts`). */
  maySwap(a: number, b: number): boolean {
    const owners = this.#owners;
    const own = owners[a]!;
    const its = owners[b]!;
    if (own === its) return false;
    const before = crowdsAt(owners, a, own, this.#n) + crowdsAt(owners, b, its, this.#n);
    return crowdsAt(owners, a, its, this.#n, b) + crowdsAt(owners, b, own, this.#n, a) <= before;
  }

  /** The imbalance after swapping `a` and `b`. Infinity if any node would be hotter than the hottest is now. */
  unevennessAfter(a: number, b: number): number {
    const load = this.#loadAfter(a, b);
    const most = (loads: Float64Array): number =>
      loads.reduce((max, one, i) => Math.max(max, one / this.#weights[i]!), 0);
    return most(load) > most(this.#load) ? Infinity : this.#unevennessOf(load);
  }

  swap(a: number, b: number): void {
    this.#load = this.#loadAfter(a, b);
    const touched = this.#touchedBy(a, b);
    this.#exchange(a, b);
    for (const partition of touched) this.#lists[partition] = this.#walk(partition);
    this.#stepsMax = Math.max(...this.#lists.map(({ steps }) => steps));
  }

  #loadAfter(a: number, b: number): Float64Array {
    const load = this.#load.slice();
    const touched = this.#touchedBy(a, b);
    this.#exchange(a, b);
    for (const partition of touched) {
      const asked = this.#demandFor(partition);
      for (const node of this.#lists[partition]!.owners) load[node]! -= asked;
      for (const node of this.#walk(partition).owners) load[node]! += asked;
    }
    this.#exchange(a, b);
    return load;
  }

  #unevennessOf(load: Float64Array): number {
    return load.reduce((sum, one, i) => sum + (one * one) / this.#weights[i]!, -this.#evenness);
  }

  #demandFor(partition: Partition): number {
    return this.#demand[partition] ?? 0;
  }

  #exchange(a: number, b: number): void {
    const owner = this.#owners[a]!;
    this.#owners[a] = this.#owners[b]!;
    this.#owners[b] = owner;
  }

  /** The partitions whose walk along the ring visits token `a` or `b`. */
  #touchedBy(a: number, b: number): ReadonlySet<number> {
    const total = this.#owners.length;
    const touched = new Set<number>();
    for (const token of [a, b])
      for (let back = 0; back < this.#stepsMax; back++) {
        const partition = (token - back + total) % total;
        if (back < this.#lists[partition]!.steps) touched.add(partition);
      }
    return touched;
  }

  /**
   * Like the walk in `ring.ts`, but continues until it has found as many zones as possible, so no swap loses a zone.
   */
  #walk(partition: Partition): { readonly owners: readonly number[]; readonly steps: number } {
    const total = this.#owners.length;
    const met: number[] = [];
    const owners: number[] = [];
    const zones: number[] = [];
    let steps = 0;
    while (steps < total && (owners.length < this.#zonesMet || met.length < this.#nodesMet)) {
      const node = this.#owners[(partition + steps++) % total]!;
      if (met.includes(node)) continue;
      met.push(node);
      const zone = this.#zones[node]!;
      if (owners.length >= this.#zonesMet || zones.includes(zone)) continue;
      zones.push(zone);
      owners.push(node);
    }
    for (const node of met) if (owners.length < this.#nodesMet && !owners.includes(node)) owners.push(node);
    return { owners, steps };
  }
}

function sum(values: Iterable<number>): number {
  return [...values].reduce((all, value) => all + value, 0);
}
