/** The page for TanStack DB. Each job runs on Tabring's collection, and on TanStack's own in memory. */

import { type Collection, createCollection, createLiveQueryCollection, localOnlyCollectionOptions } from "@tanstack/db";
import type { Store } from "tabring";
import { tabringCollectionOptions } from "tabring/tanstack-db";
import { type Card, EDITS, byId, cardsOf, idOf, writeCards } from "../inputs.ts";
import { type Job, inTurn, offer } from "./job.ts";
import { TABRING } from "./store.ts";

const getKey = ({ id }: Card): string => id;

function jobsOn(create: (store: Store) => Collection<Card, string>): Record<"insert" | "update", Job<Store>> {
  let cards: Collection<Card, string>;
  let shown: { readonly toArray: readonly Card[] };
  const open = (store: Store): Promise<unknown> => {
    cards = create(store);
    const query = (shown = createLiveQueryCollection((q) => q.from({ card: cards })));
    // TanStack DB empties a query that has had no listener for five seconds.
    query.subscribeChanges(() => undefined);
    return query.preload();
  };
  const insert = (size: number) => writeCards(size, (rows) => cards.insert(rows).when("settled"));
  const finish = (i: number) => cards.update(idOf(i), (card) => void Object.assign(card, { done: true }));
  // Rows also have virtual fields, such as `$synced`.
  const rows = () =>
    byId(shown.toArray.map(({ id, title, note, tags, cents, done }) => ({ id, title, note, tags, cents, done })));
  return {
    insert: { prepare: open, read: (_, size) => insert(size).then(rows), expected: cardsOf },
    update: {
      prepare: (store, size) => open(store).then(() => insert(size)),
      read: () => inTurn(EDITS, (i) => finish(i).when("settled")).then(rows),
      expected: (size) => cardsOf(size, EDITS),
    },
  };
}

const local = jobsOn(() => createCollection(localOnlyCollectionOptions({ getKey })));

offer(TABRING, {
  ...jobsOn((store) => createCollection(tabringCollectionOptions({ store, bucket: "cards", getKey }))),
  localInsert: local.insert,
  localUpdate: local.update,
});
