/** The tour: from one node with one key to a hint that is delivered. Each step adds one element to the drawing. */

import { type LabOptions, defaultLabOptions } from "../model/worlds/options.ts";
import type { Drawing } from "../bench/node-tags.ts";
import type { Move } from "../lessons/lesson.ts";

interface Step extends Drawing {
  /** The button that leads to this step. */
  readonly button: string;
  readonly moves: readonly Move[];
  readonly title: string;
  readonly says: string;
}

export const TOUR_KEY = "carts/ada";
export const TOUR_OPTIONS: LabOptions = { ...defaultLabOptions, nodes: defaultLabOptions.nodes.slice(0, 1) };

const settled = (move: Move, forMs = 10_000): Move[] => [move, { do: "wait", forMs }];
const write = (value: string) => settled({ do: "put", node: "a", key: TOUR_KEY, value, context: "own" }, 1_000);
const join = (name: string) => settled({ do: "join", name, capacity: 1, zone: name, via: "a", light: false });

export const STEPS: readonly Step[] = [
  {
    button: "",
    moves: write("1 book"),
    title: "One node, one cart",
    says:
      "Amazon’s Dynamo spreads data over many computers, called nodes. In Tabring, a node is a browser tab. " +
      "Node A stores Ada’s cart under a name, its key.",
    without: "ring",
    pointer: { words: "a node", at: "a" },
  },
  {
    button: "Add a book",
    moves: write("2 books"),
    title: "Saved, but only once",
    says: "That was a write. There is only one copy, so if A crashes, nobody can reach the cart.",
    without: "ring",
    pointer: { words: "the only copy", at: "a" },
  },
  {
    button: "Add two nodes",
    moves: [...join("b"), ...join("c")],
    title: "Three copies",
    says: "The moving shapes were messages. B and C joined the cluster, and each fetched a copy of the cart.",
    without: "ring",
    pointer: { words: "a copy (replica)", at: "b" },
  },
  {
    button: "Add another book",
    moves: write("3 books"),
    title: "Two of three are enough",
    says:
      "A sent the cart to B and C, and waited for the first reply. Two copies are enough to confirm a write: a " +
      "quorum.",
    without: "ring",
    pointer: { words: "the coordinator", at: "a" },
  },
  {
    button: "Grow to five nodes",
    moves: [...join("d"), ...join("e")],
    title: "Five nodes, still three copies",
    says:
      "The nodes share the keys by consistent hashing. Each key falls into one partition of this ring, and each " +
      "partition belongs to a node.",
    without: "owners",
    pointer: { words: "the cart’s key" },
  },
  {
    button: "Why these three?",
    moves: [],
    title: "The first three, clockwise",
    says:
      "Follow the ring clockwise from the key. The first three nodes that you meet are its owners, and " +
      "the others are fallbacks. This order is the key’s preference list.",
    pointer: { words: "first owner", at: "c" },
  },
  {
    button: "Crash C",
    moves: settled({ do: "crash", node: "c" }, 15_000),
    title: "One owner is down",
    says: "C no longer answers. Can Ada still shop?",
    pointer: { words: "crashed", at: "c" },
  },
  {
    button: "Add a book",
    moves: write("4 books"),
    title: "A fallback takes the write",
    says: "The write succeeded. E keeps the new cart as a hint for C, and waits for C to return.",
    pointer: { words: "fallback", at: "e" },
  },
  {
    button: "Restart C",
    moves: settled({ do: "restart", node: "c" }),
    title: "Nothing was lost",
    says:
      "E has delivered the cart to C, which is called hinted handoff. Select a node to experiment, or go on to " +
      "the lessons.",
    pointer: { words: "up to date", at: "c" },
  },
];
