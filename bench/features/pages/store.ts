/** Runs in a page: opens Tabring with every default, and has the steps that the jobs of several pages share. */

import { type Bucket, type OpenStoreOptions, type Store, openStore } from "tabring";
import { directLinksOf } from "../../settled.ts";
import { type Card, entriesOf, writeCards } from "../inputs.ts";
import { type Library, until } from "./job.ts";

export const TABRING: Library<Store> = {
  connect: (server) => openStore(server as OpenStoreOptions),
  isLinked(store, tabs) {
    const { state, partitionsJoining, partitionsOwned } = store.status;
    const isMember = partitionsOwned > 0;
    return state === "online" && partitionsJoining === 0 && (!isMember || directLinksOf(store) >= tabs - 1);
  },
  saved: (store) => until(store.safety, ({ state }) => state === "safe"),
};

export const cardsIn = (store: Store): Bucket<Card> => store.bucket<Card>("cards");

export const putCards = (bucket: Bucket<Card>, size: number): Promise<void> =>
  writeCards(size, (cards) => bucket.putMany(entriesOf(cards)));

export const fill = (store: Store, size: number): Promise<void> => putCards(cardsIn(store), size);

export const finished = (card: Card | undefined): Card => ({ ...card!, done: true });

/** Resolves with the cards once the list has `size` of them, of which `done` are done. */
export async function shownCards(bucket: Bucket<Card>, size: number, done = 0): Promise<Card[]> {
  const entries = await until(
    bucket.live(),
    (all) => all.length === size && all.filter(({ value }) => value.done).length === done,
  );
  return entries.map(({ value }) => value);
}
