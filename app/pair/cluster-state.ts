/** What the page `#/try` knows about its three nodes at one moment, and what follows from it. */

import { type DvvSet, EMPTY, equal, sync } from "../../src/core/replica/dvvset.ts";
import { type Cart, decodeCart, reconciledQuantities } from "../../src/reconcile/cart.ts";
import { type Flight, type Link, NODES, type NodeName, sidesOf } from "./network.ts";

export const CART_KEY = "carts/demo";

/** The books on offer, by item id. */
export const TITLES = { emma: "Emma", ulysses: "Ulysses", walden: "Walden" } as const;
export type Book = keyof typeof TITLES;
export const BOOKS = Object.keys(TITLES) as Book[];

export type MergeRule = "union" | "observed-remove";

export interface Merge {
  readonly node: NodeName;
  readonly rule: MergeRule;
  /** The conflicting versions that were merged. */
  readonly versions: readonly Cart[];
}

export interface ClusterState {
  /** False until all three nodes hold the first version of the cart. */
  readonly isReady: boolean;
  /** The cart's record on each node's disk. */
  readonly records: Readonly<Record<NodeName, DvvSet>>;
  /** For each node, the nodes for which it stores a hint. */
  readonly hints: Readonly<Record<NodeName, readonly NodeName[]>>;
  /** The first owner of each partition of the ring. */
  readonly owners: readonly NodeName[];
  readonly cuts: readonly Link[];
  readonly flights: readonly Flight[];
  /** Set if the visitor's last action was a merge. */
  readonly merge: Merge | undefined;
}

export const STARTING: ClusterState = {
  isReady: false,
  records: { A: EMPTY, B: EMPTY, C: EMPTY },
  hints: { A: [], B: [], C: [] },
  owners: [],
  cuts: [],
  flights: [],
  merge: undefined,
};

/** The versions that these nodes will hold once they have exchanged their records, oldest first. */
export function versionsAt({ records }: ClusterState, nodes: readonly NodeName[] = NODES): Cart[] {
  const { siblings } = nodes.map((node) => records[node]).reduce(sync);
  return [...siblings].sort((a, b) => a.at - b.at).map(({ value }) => decodeCart(value!));
}

/** Whether all nodes that can exchange writes hold the same record. */
export function isSettled({ records, cuts }: ClusterState): boolean {
  return sidesOf(cuts).every((side) => side.every((node) => equal(records[node], records[side[0]!])));
}

export function booksIn(cart: Cart): Book[] {
  return BOOKS.filter((book) => cart.items.has(book));
}

/** The books that one version has removed, but that the union of the versions contains. */
export function returningBooks(versions: readonly Cart[]): Book[] {
  const kept = reconciledQuantities(versions, "observed-remove");
  return BOOKS.filter((book) => !kept.has(book) && versions.some((cart) => cart.items.has(book)));
}
