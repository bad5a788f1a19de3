import type { Bucket } from "tabring";
import { record } from "tabring/crdt";
import * as z from "zod/mini";

export const COLUMNS = ["To do", "Doing", "Done"] as const;
export type Column = (typeof COLUMNS)[number];

const schema = z.object({
  title: z.string(),
  notes: z.string(),
  // A record merges its fields one by one. The place is one field, so that two concurrent moves never mix.
  place: z.object({ column: z.enum(COLUMNS), position: z.string() }),
});
export type Card = z.infer<typeof schema>;
export type Cards = Bucket<Card>;
export const CARD_OPTIONS = { ...record<Card>(), schema };

/** The library for dragging needs an `id`, which is the card's key. */
export interface Item {
  readonly id: string;
  readonly card: Card;
  readonly revived: true | undefined;
}

/** Pages on plain http have no `crypto.randomUUID`. */
export const newKey = (): string => crypto.getRandomValues(new Uint32Array(3)).join("-");
