/** What the page `#/try` knows about its three nodes at one moment, and what follows from it. */

import { type Clock, type DvvSet, EMPTY, equal, sync } from "../../src/core/dynamo/replica/dvvset.ts";
import { type Cart, decodeCart, reconciledQuantities } from "../../src/reconcile/cart.ts";
import { type Flight, type Link, NODES, type NodeName, nameOf, sidesOf } from "./network.ts";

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
  /** The vector clock of each version, by operation. A record keeps only the join of its versions' clocks. */
  readonly clocks: ReadonlyMap<string, Clock>;
  readonly cuts: readonly Link[];
  readonly flights: readonly Flight[];
  /** Set if the visitor's last action was a merge. */
  readonly merge: Merge | undefined;
}

export const STARTING: ClusterState = {
  isReady: false,
  records: { A: EMPTY, B: EMPTY, C: EMPTY },
  hints: { A: [], B: [], C: [] },
  clocks: new Map(),
  cuts: [],
  flights: [],
  merge: undefined,
};

/** The versions that these nodes will hold once they have exchanged their records, oldest first. */
export function versionsAt({ records }: ClusterState, nodes: readonly NodeName[] = NODES): Cart[] {
  const { siblings } = nodes.map((node) => records[node]).reduce(sync);
  return [...siblings].sort((a, b) => a.at - b.at).map(({ value }) => decodeCart(value!));
}

/** The vector clocks of a node's versions, in the order of `versionsAt`, such as "[A:2 C:1]". */
export function clocksAt({ records, clocks }: ClusterState, node: NodeName): string[] {
  return [...records[node].siblings]
    .sort((a, b) => a.at - b.at)
    .map(({ operation, dots }) => clocks.get(operation) ?? dots)
    .map((clock) => `[${clock.map(({ actor, counter }) => `${nameOf(actor)}:${counter}`).join(" ")}]`);
}

/** Adds the clock of a new version. Every write here follows a read, so its node first stores it without siblings. */
export function withClockOf({ clocks, records }: ClusterState, { clock, siblings }: DvvSet): ClusterState["clocks"] {
  const held = new Set<string>(Object.values(records).flatMap((set) => set.siblings.map((one) => one.operation)));
  const kept = new Map([...clocks].filter(([operation]) => held.has(operation)));
  const [only, second] = siblings;
  return only === undefined || second !== undefined || kept.has(only.operation)
    ? kept
    : kept.set(only.operation, clock);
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
