/** The page for counters, sets and records. */

import type { Store } from "tabring";
import { add, counter, including, record, setOf } from "tabring/crdt";
import { type Card, cardsOf, idOf, times } from "../inputs.ts";
import { offer, oneByOne, until } from "./job.ts";
import { TABRING, finished, putCards, shownCards } from "./store.ts";

const votesIn = (store: Store) => store.bucket("votes", counter());
const cartsIn = (store: Store) => store.bucket("carts", setOf<string>());
const recordsIn = (store: Store) => store.bucket("cards", record<Card>());

offer(TABRING, {
  counter: {
    write: (store, size) => oneByOne(size, () => votesIn(store).update("tea", add(1))),
    read: async (store, size) => (await until(votesIn(store).live("tea"), (now) => (now?.total ?? 0) >= size))!.total,
    expected: (size) => size,
  },
  set: {
    write: (store, size) => oneByOne(size, (i) => cartsIn(store).update("ours", including(idOf(i)))),
    read: async (store, size) => [...(await until(cartsIn(store).live("ours"), (now) => now?.size === size))!].sort(),
    expected: (size) => times(size, idOf).sort(),
  },
  records: {
    prepare: (store, size) => putCards(recordsIn(store), size),
    write: (store, size) => oneByOne(size, (i) => recordsIn(store).update(idOf(i), finished)),
    read: (store, size) => shownCards(recordsIn(store), size, size),
    expected: (size) => cardsOf(size, size),
  },
});
