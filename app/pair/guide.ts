/**
 * Chooses the guide's next step towards "the removed book came back". The step is derived from what the nodes hold and
 * from the links that are cut, so it stays true whatever the visitor has done in between.
 */

import type { Cart } from "../../src/reconcile/cart.ts";
import { listed } from "../shared/words.ts";
import { BOOKS, type Book, type ClusterState, type Merge, TITLES } from "./cluster-state.ts";
import { booksIn, isSettled, returningBooks, versionsAt } from "./cluster-state.ts";
import { LINKS, NODES, type NodeName, endsOf, linksOf, sidesOf } from "./network.ts";
import type { Action } from "./page-cluster.ts";

export const STAGES = ["Cut", "Remove", "Add", "Heal", "Merge"] as const;

export interface Offer {
  readonly label: string;
  readonly action: Action;
}

export interface Step {
  /** The last two are the outcomes of a merge. */
  readonly stage: (typeof STAGES)[number] | "came-back" | "stayed-removed";
  readonly title: string;
  readonly text: string;
  /** Undefined when the story has ended. */
  readonly next: Offer | undefined;
  readonly alternative?: Offer;
}

/** A group of nodes that can exchange writes, and the one version that they agree on. */
interface Side {
  readonly nodes: readonly NodeName[];
  readonly cart: Cart;
}

const titlesOf = (books: readonly Book[]): string => listed(books.map((book) => TITLES[book]));
const add = (node: NodeName, book: Book): Offer => ({
  label: `Add ${TITLES[book]} at ${node}`,
  action: { kind: "add", node, book },
});
const remove = (node: NodeName, book: Book): Offer => ({
  label: `Remove ${TITLES[book]} at ${node}`,
  action: { kind: "remove", node, book },
});
const cutOff = (node: NodeName): Offer => ({ label: `Cut ${node} off`, action: { kind: "cut", links: linksOf(node) } });
const HEAL: Offer = { label: "Heal the network", action: { kind: "heal", links: LINKS } };

const FIRST_STEP: Step = {
  stage: "Cut",
  title: "One cart, three copies",
  text: "Each node stores a copy of one shopping cart and sends changes to the others. What if the network fails?",
  next: cutOff("C"),
};

export function stepOf(state: ClusterState): Step {
  if (!state.isReady) return FIRST_STEP;
  const sides = sidesOf(state.cuts).map((nodes) => ({ nodes, versions: versionsAt(state, nodes) }));
  const conflict = sides.find(({ versions }) => versions.length > 1);
  if (conflict !== undefined) return conflictStep(conflict.nodes[0]!, conflict.versions, isSettled(state));
  if (state.merge !== undefined && returningBooks(state.merge.versions).length > 0) return outcomeStep(state.merge);
  if (sides.length === 1) return connectedStep(state, sides[0]!.versions[0]!);
  const agreed = sides.map(({ nodes, versions }) => ({ nodes, cart: versions[0]! }));
  return partitionedStep(agreed, versionsAt(state));
}

function connectedStep({ cuts, merge }: ClusterState, cart: Cart): Step {
  if (cart.items.size === 0) {
    const text = "Add a book at any node, and watch the write travel to the other two.";
    return { stage: "Cut", title: "The cart is empty", text, next: add("A", "emma") };
  }
  if (cuts[0] !== undefined) {
    const [a, b] = endsOf(cuts[0]);
    const third = NODES.find((node) => node !== a && node !== b)!;
    const text = `${a} and ${b} have no link, but writes still pass through ${third}. It takes a second cut.`;
    return { stage: "Cut", title: "One cut is not enough", text, next: cutOff(b) };
  }
  if (merge === undefined) return FIRST_STEP;
  const text = "No removed book came back this time. For that, one side must remove a book that the other side keeps.";
  return { ...FIRST_STEP, title: "The versions are merged", text };
}

function partitionedStep(sides: readonly Side[], versions: readonly Cart[]): Step {
  if (returningBooks(versions).length > 0) {
    const text = "Two nodes have each accepted a write that the other has not seen, so neither cart is the newer one.";
    return { stage: "Heal", title: "The carts have diverged", text, next: HEAL };
  }
  // A side that has missed a removal must write too. Otherwise its version is just older, and is overwritten.
  for (const { nodes, cart } of sides) {
    const [missed] = returningBooks([cart, ...versions]);
    if (missed === undefined) continue;
    const node = nodes[0]!;
    const absent = BOOKS.find((book) => !cart.items.has(book));
    const spare = BOOKS.find((book) => book !== missed)!;
    return {
      stage: "Add",
      title: `${node} still has ${TITLES[missed]}`,
      text: `The removal cannot cross the cut, so ${node} does not know of it. Now change the cart on that side too.`,
      next: absent === undefined ? remove(node, spare) : add(node, absent),
    };
  }
  const lone = sides.at(-1)!;
  const title = sides.length === NODES.length ? "Every node is cut off" : `${lone.nodes[0]!} is cut off`;
  const shared = booksIn(lone.cart).find((book) =>
    sides.some((side) => side !== lone && hasSameCopy(side, lone, book)),
  );
  if (shared === undefined) {
    const text = "A book can only come back if both sides had it before one removed it. Heal the network to share one.";
    return { stage: "Cut", title, text, next: HEAL };
  }
  const text = "Dynamo keeps accepting writes on both sides of a network partition, so a shopper is never turned away.";
  return { stage: "Remove", title, text, next: remove(lone.nodes[0]!, shared) };
}

/** A book that two sides have added independently is not the same copy: removing one leaves the other. */
function hasSameCopy(a: Side, b: Side, book: Book): boolean {
  return JSON.stringify(a.cart.observed.copies.get(book)) === JSON.stringify(b.cart.observed.copies.get(book));
}

function conflictStep(node: NodeName, versions: readonly Cart[], hasArrived: boolean): Step {
  return {
    stage: "Merge",
    title: hasArrived ? `${versions.length === 2 ? "Two" : "Several"} versions of one cart` : "The writes are crossing",
    text: "Each vector clock has a write that the other lacks, so Dynamo keeps the versions as siblings to be merged.",
    next: { label: "Merge as the paper does", action: { kind: "merge", node, rule: "union" } },
    alternative: { label: "Merge, respecting removals", action: { kind: "merge", node, rule: "observed-remove" } },
  };
}

function outcomeStep(merge: Merge): Step {
  const books = returningBooks(merge.versions);
  const isOne = books.length === 1;
  if (merge.rule === "union")
    return {
      stage: "came-back",
      title: `The removed ${isOne ? "book" : "books"} came back`,
      text:
        `The paper’s merge keeps the books of all versions. It cannot tell “removed” from “not added yet”, so ` +
        `${titlesOf(books)} ${isOne ? "is" : "are"} back. Amazon preferred that to losing an addition.`,
      next: { label: "Redo it, respecting removals", action: { kind: "merge-again", merge } },
    };
  return {
    stage: "stayed-removed",
    title: `${titlesOf(books)} ${isOne ? "stays" : "stay"} removed`,
    text:
      "This merge also records which additions each version had seen (an observed-remove set). A book that was seen " +
      "and is now missing must have been removed.",
    next: undefined,
  };
}
