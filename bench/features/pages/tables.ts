/** The page for tables. The server has created the table "cards", whose partition key is `board`. */

import { type Store, liveQuery } from "tabring";
import { type Card, cardOf, cardsOf, writeCards } from "../inputs.ts";
import { inTurn, offer, until } from "./job.ts";
import { TABRING } from "./store.ts";

const itemOf = (card: Card) => ({ ...card, board: "launch" });
const read = (store: Store, size: number) => until(liveQuery(store, "cards", "launch"), (all) => all.length === size);
const expected = (size: number) => cardsOf(size).map(itemOf);

offer(TABRING, {
  fill: {
    write: (store, size) =>
      writeCards(size, (cards) =>
        store.batch(cards.map((card) => ({ table: store.table("cards"), put: itemOf(card) }))),
      ),
    read,
    expected,
  },
  puts: { write: (store, size) => inTurn(size, (i) => store.table("cards").put(itemOf(cardOf(i)))), read, expected },
});
