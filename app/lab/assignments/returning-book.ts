/** The "Break it" task in which the paper's merge, the union, brings back a book that a shopper has removed. */

import type { LabWorld } from "../model/worlds/world.ts";
import { count, listed } from "../../shared/words.ts";
import { shortValue } from "../bench/node-tags.ts";
import { BOTH_HAVE, LAPTOP_HAS, PHONE_HAS } from "../carts/cart-story.ts";
import { observedOf, plainCart, quantitiesWords, titleOf, unionOf } from "../carts/cart-text.ts";
import { get, put, wait } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import type { Progress } from "./assignment.ts";
import { historyOf } from "./key-history.ts";
import { seeded, walkOf } from "./seeded.ts";

export const returningBook = seeded(
  {
    id: "returning-book",
    title: "Bring a removed book back",
    discuss: "What must a cart remember, so that a merge can tell “removed” from “never added”?",
  },
  ({ draws, options, names, key }) => {
    const [phone, laptop] = draws.some(walkOf(options, key).owners, 2) as [string, string];
    return {
      before: [put(laptop, key, BOTH_HAVE, "none"), wait(1_000)],
      panel: "carts",
      valueWords: (text) => {
        const cart = plainCart(text);
        return cart === undefined ? shortValue(text) : quantitiesWords(cart.items);
      },
      question:
        "The cart has Dune and Emma, and the shop merges siblings by their union. Shop on the phone and the laptop " +
        "until a read finds siblings whose union has a book that was removed.",
      task: {
        by: "doing",
        judge: (world) => judge(world, key),
        moves: [
          get(phone, key),
          get(laptop, key),
          wait(1_000),
          { do: "cut", side: [phone], other: names.filter((name) => name !== phone) },
          wait(3_000),
          put(phone, key, PHONE_HAS, "seen", { w: 1 }),
          put(laptop, key, LAPTOP_HAS, "seen"),
          wait(2_000),
          { do: "heal" },
          wait(20_000),
          get(laptop, key),
          wait(1_000),
        ],
        words:
          `Read the cart at ${nodeLabel(phone)} and ${nodeLabel(laptop)}, cut off ${nodeLabel(phone)}, remove a book ` +
          `there, add one at ${nodeLabel(laptop)}, heal, wait, and read`,
      },
      why:
        "One sibling lacks the book, and the other still has it. The union cannot tell whether the book was removed " +
        "from one or added to the other, so it keeps the book.",
    };
  },
  6,
);

function judge(world: LabWorld, key: string): Progress {
  const reads = historyOf(world, key).reads.filter(({ succeeded }) => succeeded);
  for (const { node, values } of reads) {
    const carts = values.filter((value) => value !== undefined);
    const wanted = observedOf(carts);
    const back = [...unionOf(carts).keys()].filter((book) => !wanted.has(book));
    if (carts.length > 1 && back.length > 0)
      return { done: true, summary: `The union of the siblings at ${node} has ${listed(back.map(titleOf))} again.` };
  }
  const found = reads.at(-1)?.values.length;
  return {
    done: false,
    summary: found === undefined ? "Nobody has read the cart yet." : `The last read found ${count(found, "version")}.`,
    hint:
      (found ?? 0) > 1
        ? "These siblings differ only by additions. One of them must lack a book that both shoppers had seen."
        : "Let both shoppers read the cart. Then one removes a book, while the other changes the cart without " +
          "seeing that. Read again where both changes have arrived.",
  };
}
