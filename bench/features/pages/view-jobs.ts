/** Jobs on a rendered list of cards, whichever framework renders it. They judge by the document. */

import type { Store } from "tabring";
import { type Card, EDITS, cardsOf, idOf, times } from "../inputs.ts";
import { type Job, inTurn, until } from "./job.ts";
import { cardsIn, fill, finished } from "./store.ts";

export const labelOf = (card: Card | undefined): string => (card ? `${card.done ? "☑" : "☐"} ${card.title}` : "");

/** `render` shows an `li` with the card's id and label for each card. Meanwhile another tab edits the cards. */
export function editedView(render: (store: Store, target: Element, ids: readonly string[]) => unknown): Job<Store> {
  return {
    prepare: fill,
    write: (store) => inTurn(EDITS, (i) => cardsIn(store).update(idOf(i), finished)),
    read(store, size) {
      const target = document.body.appendChild(document.createElement("ul"));
      const ids = cardsOf(size).map(({ id }) => id);
      const changes = { subtree: true, childList: true, characterData: true };
      const labels = () => Array.from(target.children, ({ textContent }) => textContent);
      const isDone = (i: number) => document.getElementById(idOf(i))?.textContent.startsWith("☑") === true;
      const shown = until(
        { subscribe: (listener) => new MutationObserver(listener).observe(target, changes) },
        () => times(EDITS, isDone).every(Boolean) && target.querySelector("li:empty") === null,
      );
      render(store, target, ids);
      return shown.then(labels);
    },
    expected: (size) => cardsOf(size, EDITS).map(labelOf),
  };
}
