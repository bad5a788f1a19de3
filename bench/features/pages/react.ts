/** The page for `tabring/react`. Each baseline is the same component, with a `live` and `useState` for the hook. */

import { type FunctionComponent, createElement, memo, useEffect, useState } from "react";
import { createRoot } from "react-dom/client";
import type { Entry, Live, Store } from "tabring";
import { TabringProvider, useList, useValue } from "tabring/react";
import type { Card } from "../inputs.ts";
import { offer } from "./job.ts";
import { TABRING, cardsIn } from "./store.ts";
import { editedView, labelOf } from "./view-jobs.ts";

function useBare<Value>(live: Live<Value>): Value | undefined {
  const [value, setValue] = useState<Value>();
  useEffect(() => live.subscribe(setValue), [live]);
  return value;
}

const Row = memo(({ id, card }: { id: string; card: Card | undefined }) => createElement("li", { id }, labelOf(card)));

const mounted = (View: FunctionComponent<{ store: Store; ids: readonly string[] }>) =>
  editedView((store, target, ids) =>
    createRoot(target).render(createElement(TabringProvider, { store }, createElement(View, { store, ids }))),
  );

const list = (useEntries: (store: Store) => readonly Entry<Card>[]) =>
  mounted(({ store }) => useEntries(store).map(({ key, value }) => createElement(Row, { key, id: key, card: value })));

function cells(useCard: (store: Store, id: string) => Card | undefined) {
  const Cell = ({ store, id }: { store: Store; id: string }) => createElement(Row, { id, card: useCard(store, id) });
  return mounted(({ store, ids }) => ids.map((id) => createElement(Cell, { key: id, store, id })));
}

offer(TABRING, {
  list: list(() => useList<Card>("cards")),
  bareList: list((store) => useBare(cardsIn(store).live()) ?? []),
  cells: cells((_, id) => useValue<Card>("cards", id)[0]),
  bareCells: cells((store, id) => useBare(cardsIn(store).live(id))),
});
