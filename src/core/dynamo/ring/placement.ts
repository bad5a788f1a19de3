/**
 * Placements define where the nodes' tokens are, and where the walk around the ring begins for each partition (paper,
 * section 6.2). The paper's three strategies are pure functions of the gossiped view, so nodes with the same view agree
 * on every walk:
 *
 *   1  T random tokens per node, with ranges between tokens. Each node is responsible for the range between the
 *      previous token and its own.
 *   2  Q equal partitions and T random tokens per node. The tokens only assign the partitions: the walk begins at the
 *      end of the partition.
 *   3  Q equal partitions and Q/S tokens per node. Each partition has one token, at its beginning; `token-claims.ts`
 *      assigns these tokens to nodes.
 *
 * In placements 1 and 2 a node generates T times its capacity in tokens, once. Changing its capacity later does not
 * change its tokens.
 */

import { unreachable } from "../../../base/assert.ts";
import type { ClusterParameters } from "../protocol/config.ts";
import { type NodeId, type Partition, TOKENS_MAX } from "../protocol/identifiers.ts";
import { type Member, type View, stays } from "../membership/membership.ts";

/** The number of possible token positions in placement 2. */
export const TOKEN_PLACES = 2 ** 32;

/** The tokens on the ring. A node that has left or is leaving has none, even if the claims still name it. */
export interface Placement {
  /** The number of tokens that each node has on the ring. */
  readonly tokens: ReadonlyMap<NodeId, number>;
  /** The distinct nodes on a clockwise walk from the partition, at most `nodesMax`. */
  walk(partition: Partition, nodesMax?: number): NodeId[];
}

export function placementOf(view: View): Placement {
  const { placement, partitions } = view.parameters;
  switch (placement) {
    case 1:
      return new RandomTokens(view.members, (partition) => partition);
    case 2:
      return new RandomTokens(
        view.members,
        (partition) => (((partition + 1) % partitions) * TOKEN_PLACES) / partitions,
      );
    case 3:
      return new ClaimedTokens(view);
    default:
      return unreachable(placement);
  }
}

/** Placement 3: the walk begins at the partition's own token. It includes owners whose entry has not arrived yet. */
class ClaimedTokens implements Placement {
  readonly tokens: ReadonlyMap<NodeId, number>;
  readonly #owners: readonly (NodeId | undefined)[];

  constructor({ claims, members }: View) {
    const going = new Set(members.filter((member) => !stays(member)).map((member) => member.node));
    this.#owners = claims.map(({ owner }) => (going.has(owner) ? undefined : owner));
    this.tokens = counted(this.#owners);
  }

  walk(partition: Partition, nodesMax = Infinity): NodeId[] {
    return walkFrom(this.#owners, partition, Math.min(nodesMax, this.tokens.size));
  }
}

/**
 * Placements 1 and 2: the walk begins at the first token at or after the partition's position.
 *
 * A node always holds, copies and compares whole partitions. In placement 1, a token is therefore at the end of a
 * partition, and a range consists of whole partitions. This differs from the paper, where a token can be anywhere:
 * ranges cannot be smaller than a partition, and they are almost equal if there are nearly as many tokens as
 * partitions. The slow parts of the paper's strategy 1 also disappear: a join moves whole partitions, no node scans its
 * store for the keys of a split range, and no Merkle tree is rebuilt. Choose Q well above S * T to see the paper's
 * behaviour.
 */
class RandomTokens implements Placement {
  readonly tokens: ReadonlyMap<NodeId, number>;
  readonly #owners: readonly NodeId[];
  readonly #places: readonly number[];
  readonly #placeOf: (partition: Partition) => number;

  constructor(members: readonly Member[], placeOf: (partition: Partition) => number) {
    const having = members.filter((member) => member.tokens.length > 0 && stays(member));
    // A node without capacity has tokens only if it created the cluster. They count only while no other node has any.
    const willing = having.filter((member) => member.capacity > 0);
    const all = (willing.length > 0 ? willing : having).flatMap(({ node, tokens }) =>
      tokens.map((place) => ({ place, node })),
    );
    // If two nodes concurrently picked the same position, the stable sort keeps the lower id first, as in the view.
    all.sort((a, b) => a.place - b.place);
    this.#owners = all.map((token) => token.node);
    this.#places = all.map((token) => token.place);
    this.#placeOf = placeOf;
    this.tokens = counted(this.#owners);
  }

  walk(partition: Partition, nodesMax = Infinity): NodeId[] {
    const first = firstFrom(this.#places, this.#placeOf(partition));
    return walkFrom(this.#owners, first, Math.min(nodesMax, this.tokens.size));
  }
}

function counted(owners: readonly (NodeId | undefined)[]): Map<NodeId, number> {
  const counts = new Map<NodeId, number>();
  for (const owner of owners) if (owner !== undefined) counts.set(owner, (counts.get(owner) ?? 0) + 1);
  return counts;
}

/** The first `nodes` distinct nodes clockwise from a token. Skips tokens without an owner. */
function walkFrom(owners: readonly (NodeId | undefined)[], first: number, nodes: number): NodeId[] {
  const met = new Set<NodeId>();
  for (let step = 0; met.size < nodes; step++) {
    const owner = owners[(first + step) % owners.length];
    if (owner !== undefined) met.add(owner);
  }
  return [...met];
}

/** The index of the first of the ascending `places` that is at least `from`; `places.length` if there is none. */
function firstFrom(places: readonly number[], from: number): number {
  let low = 0;
  let high = places.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (places[middle]! < from) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Validates a member's tokens. Returns an error message, or undefined if they are valid. */
export function validateTokens(
  tokens: readonly number[],
  { placement, partitions }: ClusterParameters,
): string | undefined {
  if (placement === 3 && tokens.length > 0) return "a member has tokens of its own in placement 3";
  if (tokens.length > TOKENS_MAX) return `a member has ${tokens.length} tokens, over the limit of ${TOKENS_MAX}`;
  const places = placement === 1 ? partitions : TOKEN_PLACES;
  for (const [i, token] of tokens.entries()) {
    if (!(Number.isInteger(token) && token >= 0 && token < places)) return `token ${token} is outside the ring`;
    if (i > 0 && token <= tokens[i - 1]!) return "a member's tokens are unsorted or duplicated";
  }
  return undefined;
}
