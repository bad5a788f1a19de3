/** The jobs of buckets, counters, sets, records and presence, as a page writes them with Yjs's own types. */

import type { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import { sum } from "../../figures.ts";
import { type Card, byId, cardOf, cardsOf, idOf, pointerAt, times, writeCards } from "../inputs.ts";
import { DOCUMENT_JOBS, observed } from "./document-jobs.ts";
import { type Job, inTurn, oneByOne, until } from "./job.ts";

interface Room {
  readonly doc: Y.Doc;
  readonly awareness: Awareness;
}

const setAll = (doc: Y.Doc, size: number, valueOf: (card: Card) => unknown): Promise<void> =>
  writeCards(size, (cards) => doc.transact(() => cards.forEach((card) => doc.getMap().set(card.id, valueOf(card)))));

/** Counting a `Y.Map` takes linear time, so this waits for the key that is written last. */
async function shownCards({ doc }: Room, size: number): Promise<Card[]> {
  const cards = doc.getMap<Card>();
  await observed(cards, () => cards.has(idOf(size - 1)));
  return byId(cards.values());
}

export const Y_WEBRTC_JOBS: Readonly<Record<string, Job<Room>>> = {
  ...DOCUMENT_JOBS,
  fill: { write: ({ doc }, size) => setAll(doc, size, (card) => card), read: shownCards, expected: cardsOf },
  puts: {
    write: ({ doc }, size) => inTurn(size, (i) => doc.getMap().set(idOf(i), cardOf(i))),
    read: shownCards,
    expected: cardsOf,
  },
  counter: {
    write: ({ doc }, size) => oneByOne(size, (i) => doc.getMap().set(String(doc.clientID), i + 1)),
    async read({ doc }, size) {
      const total = (): number => sum([...doc.getMap<number>().values()]);
      await observed(doc.getMap(), () => total() >= size);
      return total();
    },
    expected: (size) => size,
  },
  set: {
    write: ({ doc }, size) => oneByOne(size, (i) => doc.getMap().set(idOf(i), true)),
    async read({ doc }, size) {
      await observed(doc.getMap(), () => doc.getMap().has(idOf(size - 1)));
      return [...doc.getMap().keys()].sort();
    },
    expected: (size) => times(size, idOf).sort(),
  },
  records: {
    prepare: ({ doc }, size) => setAll(doc, size, (card) => new Y.Map(Object.entries(card))),
    write: ({ doc }, size) => oneByOne(size, (i) => doc.getMap<Y.Map<unknown>>().get(idOf(i))!.set("done", true)),
    async read({ doc }, size) {
      const records = doc.getMap<Y.Map<unknown>>();
      await observed(records, () => records.get(idOf(size - 1))?.get("done") === true);
      return byId([...records.values()].map((fields) => fields.toJSON() as Card));
    },
    expected: (size) => cardsOf(size, size),
  },
  moves: {
    write: ({ awareness }, size) => oneByOne(size, (i) => awareness.setLocalState(pointerAt(i + 1))),
    async read({ awareness }, size) {
      const last = () => [...awareness.getStates().values()].find((state) => state["x"] === size);
      await until({ subscribe: (listener) => awareness.on("change", listener) }, () => last() !== undefined);
      return last();
    },
    expected: pointerAt,
  },
};
