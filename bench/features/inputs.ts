/** The data of all cases. It is the same in every page and run, so a reader can compute what it must show. */

export type Card = {
  readonly id: string;
  readonly title: string;
  readonly note: string;
  readonly tags: readonly string[];
  readonly cents: number;
  readonly done: boolean;
};

/** The number of edits in the cases where only the data around them grows. */
export const EDITS = 30;
/** y-webrtc sends a transaction as one message, and a data channel takes at most 256 KiB. */
const CARDS_PER_CALL = 500;
const WORDS = "order tiles für die Küche renew lease 会議 notes café invoice #4711 ask Zoë about it 🎉 before".split(
  " ",
);

/** MurmurHash3's finalizer. Different numbers have different hashes. */
export function hashOf(number: number): number {
  const first = Math.imul(number ^ (number >>> 16), 0x85eb_ca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2_ae35);
  return (second ^ (second >>> 16)) >>> 0;
}

export const times = <Item>(length: number, itemOf: (i: number) => Item): Item[] =>
  Array.from({ length }, (_, i) => itemOf(i));

/** Ids are not in the order of their creation. */
export const idOf = (i: number): string => `c${hashOf(i + 1).toString(36)}`;

const wordsOf = (seed: number, most: number): string[] =>
  times(1 + (hashOf(seed) % most), (at) => WORDS[hashOf(64 * seed + at) % WORDS.length]!);

export const sentenceOf = (i: number): string => wordsOf(3 * i, 30).join(" ");

/** Between 90 and 330 bytes of JSON. */
export const cardOf = (i: number): Card => ({
  id: idOf(i),
  title: wordsOf(3 * i + 1, 6).join(" "),
  note: sentenceOf(i),
  tags: wordsOf(3 * i + 2, 3),
  cents: hashOf(i) % 50_000,
  done: false,
});

export const byId = <Item extends { readonly id: string }>(items: Iterable<Item>): Item[] =>
  [...items].sort((a, b) => (a.id < b.id ? -1 : 1));

/** The cards in the order of their ids, of which the first `done` that were created are done. */
export const cardsOf = (size: number, done = 0): Card[] => byId(times(size, (i) => ({ ...cardOf(i), done: i < done })));

/** Passes all cards to `write`, in several calls, of which each waits for the one before. */
export async function writeCards(size: number, write: (cards: Card[]) => unknown): Promise<void> {
  const cards = times(size, cardOf);
  while (cards.length > 0) await write(cards.splice(0, CARDS_PER_CALL));
}

export const entriesOf = (cards: readonly Card[]): [string, Card][] => cards.map((card) => [card.id, card]);

export const pointerAt = (x: number) => ({ name: "Zoë", x, y: hashOf(x) % 800 });
