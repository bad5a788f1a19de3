/**
 * Compares the three placement strategies for the nodes of one cluster (paper, section 6.2 and figure 8): who would own
 * each partition, how even the load is, what adding a node would move, and how much metadata each node needs. It uses
 * the same functions as real nodes and has no side effects.
 *
 * The cluster's own placement uses the current view. For the other two, the same nodes join one by one, with tokens
 * generated from a seed. Sizes are comparable: where placement 3 has Q tokens for S nodes, placements 1 and 2 have Q/S
 * per unit of capacity, on SLOTS_FOR_A_TOKEN times as many slots, so that rounding to slots does not make the ranges
 * more even (`core/ring/placement.ts`).
 *
 * Limits: SLOTS_MAX partitions. In placements 1 and 2, a real new node would generate different tokens.
 */

import { Prng } from "../../base/prng.ts";
import { partitionOf, positionOf } from "../../core/ring/address.ts";
import type { ClusterParameters, PlacementStrategy } from "../../core/protocol/config.ts";
import type { Key, NodeId, Partition } from "../../core/protocol/identifiers.ts";
import { type View, stays } from "../../core/membership/membership.ts";
import { type Plan, planOf } from "../../core/membership/membership-plan.ts";
import { Ring, tokenCounts } from "../../core/ring/ring.ts";
import { metadataBytes } from "../../paper/figures/balance.ts";
import { standingView } from "../worlds/preformed-view.ts";
import type { StoredKey } from "../worlds/world.ts";

export const PLACEMENTS = [1, 2, 3] as const;
export const SLOTS_FOR_A_TOKEN = 16;
export const SLOTS_MAX = 1_024;
/** As in the paper, a node is out of balance if its load differs from its fair share by more than this fraction. */
export const BALANCE_RULE = 0.15;
/** The seed for a joining node's tokens. `world.planAt` uses the same seed, so both show the same plan. */
const NEWCOMER_SEED = 1;
const EVEN_KEYS_MAX = 100_000;

export interface NodeShare {
  readonly node: NodeId;
  readonly tokens: number;
  /**
   * The share of the ring for which the node is first on the preference list. The sum over all nodes is 1.
   */
  readonly first: number;
  /** The share of all copies that the node owns. The sum over all nodes is 1. */
  readonly held: number;
  /** The share that the node would own if copies were distributed in proportion to capacity. */
  readonly fair: number;
}

export interface NewcomerMoves {
  readonly plan: Plan;
  /** The numbers of partitions, keys and bytes that must be copied. A key counts once for each copy. */
  readonly copies: number;
  readonly keys: number;
  readonly bytes: number;
  /** The number of partition copies that go to existing nodes instead of the new node. */
  readonly forOthers: number;
}

export interface ComparedPlacement {
  readonly placement: PlacementStrategy;
  readonly parameters: ClusterParameters;
  /** Whether this is the placement that the cluster currently uses. */
  readonly isPresent: boolean;
  /** For each partition, the first node on its preference list. */
  readonly firsts: readonly NodeId[];
  /** Each node's share of the ring, in the order of the view's members. */
  readonly shares: readonly NodeShare[];
  /** How far the most loaded node is above its fair share; 0.2 means 20% above. */
  readonly worst: number;
  /** The paper's load balancing efficiency: mean load divided by highest load, weighted by capacity. At best 1. */
  readonly efficiency: number;
  /** The number of nodes that are out of balance according to BALANCE_RULE. */
  readonly outOfBalance: number;
  readonly newcomer: NewcomerMoves;
  /**
   * The placement metadata that every node stores and gossips: tokens (1, 2) or claims (3), and their size on the wire.
   */
  readonly entries: number;
  readonly metadataBytes: number;
}

export interface Compared {
  /** The membership view of any one node in the cluster. */
  readonly view: View;
  readonly keys: readonly StoredKey[];
  readonly newcomer: { readonly capacity: number; readonly zone: string };
  /** The seed from which the tokens of placements 1 and 2 are generated. */
  readonly seed: number;
}

/** Returns one result per placement, or an empty array if no node in the view has capacity. */
export function comparePlacements(compared: Compared): ComparedPlacement[] {
  const { view } = compared;
  if (!view.members.some((member) => stays(member) && member.capacity > 0)) return [];
  return PLACEMENTS.map((placement) => {
    const isPresent = view.parameters.placement === placement;
    return lookedAt(isPresent ? view : viewWith(view, placement, compared.seed), isPresent, compared);
  });
}

/** The parameters that a cluster of the same nodes would have with the given placement. */
export function parametersWith({ parameters, members }: View, placement: PlacementStrategy): ClusterParameters {
  if (parameters.placement === placement) return parameters;
  const capacity = members.reduce((sum, member) => sum + (stays(member) ? member.capacity : 0), 0);
  const isDrawn = parameters.placement !== 3;
  if (isDrawn && placement !== 3) return { ...parameters, placement };
  if (placement === 3)
    return { ...parameters, placement, tokensPerNode: 0, partitions: powerOfTwo(parameters.tokensPerNode * capacity) };
  const tokensPerNode = Math.max(1, Math.round(parameters.partitions / Math.max(1, capacity)));
  const slots = Math.max(parameters.partitions, SLOTS_FOR_A_TOKEN * tokensPerNode * capacity);
  return { ...parameters, placement, tokensPerNode, partitions: powerOfTwo(slots) };
}

/** Generates `count` keys of `bytes` bytes each, distributed over the ring like ordinary keys. */
export function evenKeys(count: number, bytes: number): StoredKey[] {
  const length = Math.min(EVEN_KEYS_MAX, count);
  return Array.from({ length }, (_, i) => ({ key: `keys/${i}` as Key, bytes }));
}

/** Merges the key lists of several disks. Each key appears once, with its largest size on any disk. */
export function keysOf(disks: readonly (readonly StoredKey[])[]): StoredKey[] {
  const bytes = new Map<Key, number>();
  for (const disk of disks)
    for (const stored of disk) bytes.set(stored.key, Math.max(stored.bytes, bytes.get(stored.key) ?? 0));
  return [...bytes].map(([key, most]) => ({ key, bytes: most }));
}

function viewWith(view: View, placement: PlacementStrategy, seed: number): View {
  const nodes = view.members.filter(stays).map(({ node, capacity, zone }) => ({ node, capacity, zone }));
  return standingView(parametersWith(view, placement), nodes, Prng.fromNumber(seed));
}

function lookedAt(view: View, isPresent: boolean, { keys, newcomer }: Compared): ComparedPlacement {
  const { parameters } = view;
  const ring = new Ring(view);
  const lists = view.claims.map((_, partition) => ring.preferenceList(partition).owners);
  const firsts = lists.map((owners) => owners[0]!);
  const copies = lists.reduce((sum, owners) => sum + owners.length, 0);
  const members = view.members.filter(stays);
  const capacity = members.reduce((sum, member) => sum + member.capacity, 0);
  const tokens = tokenCounts(view);
  const [first, held] = [timesOf(firsts), timesOf(lists.flat())];
  const shares = members.map((member) => ({
    node: member.node,
    tokens: tokens.get(member.node) ?? 0,
    first: (first.get(member.node) ?? 0) / firsts.length,
    held: (held.get(member.node) ?? 0) / copies,
    fair: member.capacity / capacity,
  }));
  const ratios = shares.flatMap((share) => (share.fair > 0 ? [share.held / share.fair] : []));
  const most = Math.max(...ratios);
  return {
    placement: parameters.placement,
    parameters,
    isPresent,
    firsts,
    shares,
    worst: most - 1,
    efficiency: 1 / most,
    outOfBalance: ratios.filter((ratio) => Math.abs(ratio - 1) > BALANCE_RULE).length,
    newcomer: movesOf(view, keys, newcomer),
    entries:
      parameters.placement === 3 ? parameters.partitions : [...tokens.values()].reduce((sum, each) => sum + each, 0),
    metadataBytes: metadataBytes(view),
  };
}

function movesOf(view: View, keys: readonly StoredKey[], newcomer: Compared["newcomer"]): NewcomerMoves {
  const plan = planOf(view, { kind: "join", ...newcomer }, Prng.fromNumber(NEWCOMER_SEED));
  const inPartition = new Map<Partition, { keys: number; bytes: number }>();
  for (const { key, bytes } of keys) {
    const partition = partitionOf(positionOf(key), view.claims.length);
    const sum = inPartition.get(partition) ?? { keys: 0, bytes: 0 };
    inPartition.set(partition, { keys: sum.keys + 1, bytes: sum.bytes + bytes });
  }
  const here = new Set(view.members.map((member) => member.node));
  let [moved, bytes, forOthers] = [0, 0, 0];
  for (const { partition, to } of plan.moves) {
    const sum = inPartition.get(partition);
    moved += sum?.keys ?? 0;
    bytes += sum?.bytes ?? 0;
    if (here.has(to)) forOthers++;
  }
  return { plan, copies: plan.moves.length, keys: moved, bytes, forOthers };
}

function timesOf(nodes: readonly NodeId[]): Map<NodeId, number> {
  const times = new Map<NodeId, number>();
  for (const node of nodes) times.set(node, (times.get(node) ?? 0) + 1);
  return times;
}

/** The next power of two, at most SLOTS_MAX. */
function powerOfTwo(atLeast: number): number {
  return Math.min(SLOTS_MAX, 2 ** Math.ceil(Math.log2(Math.max(1, atLeast))));
}
