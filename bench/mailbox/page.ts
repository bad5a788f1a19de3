/** A board of cards, which `run.ts` fills, edits and opens. */

import { type OpenStoreOptions, openStore } from "../../src/index.ts";

const options = JSON.parse(new URLSearchParams(location.search).get("options")!) as OpenStoreOptions;
const store = await openStore(options);
const cards = store.bucket<{ title: string; column: string; edit: number }>("cards");
const list = cards.live();
const cardOf = (i: number, edit: number) => ({
  title: `Card ${i}: book a room and print flyers`,
  column: "todo",
  edit,
});

/** Resolves with the time since the navigation. */
function when(live: { subscribe(listener: () => void): () => void }, isDone: () => boolean): Promise<number> {
  return new Promise((resolve) => {
    const stop = live.subscribe(() => void (isDone() && (resolve(performance.now()), queueMicrotask(() => stop()))));
  });
}

const safe = () => when(store.safety, () => store.safety.current.state === "safe");
list.subscribe(() => undefined);

const board = {
  safe,
  shown: (count: number) => when(list, () => list.current.length === count),
  live: () => when(list, () => list.state === "live"),
  /** Edits each card once. Resolves with the time that the calls took. */
  async editAll(count: number, edit: number): Promise<number> {
    const startedAt = performance.now();
    await cards.putMany(Array.from({ length: count }, (_, i) => [`c${i}`, cardOf(i, edit)] as const));
    return performance.now() - startedAt;
  },
  /** Resolves with the time from one edit until the page calls it safe. */
  async editOne(i: number): Promise<number> {
    const startedAt = performance.now();
    await cards.put(`c${i}`, cardOf(i, 0));
    return (await safe()) - startedAt;
  },
};

export type Board = typeof board;
Object.assign(globalThis, { board });
