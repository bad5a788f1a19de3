/** The club's data, shared by the page, the report and the tests. */

import type { Role, Store } from "tabring";
import { record } from "tabring/crdt";
import { z } from "zod";

export const COLUMNS = ["To do", "Doing", "Done"] as const;
export const TRIP = { name: "Saturday's trip", places: [1, 2, 3, 4] };

const Card = z.object({ title: z.string().trim().min(1).max(200), column: z.enum(COLUMNS) });
const Place = z.object({ trip: z.string(), place: z.number(), name: z.string().min(1).max(40) });
export type Card = z.infer<typeof Card>;

/** A record merges by field, so one person's rename does not undo another's move. */
export const cardsOf = (store: Store) => store.bucket("cards", { ...record<Card>(), schema: Card });

/** A table orders all writes, so two people cannot take the same place. */
export const placesOf = (store: Store) => store.table("places", { schema: Place });
export const createPlaces = (store: Store) => store.setTable("places", { partition: "trip", sort: "place" });

export const READER: Role = { read: ["cards/", "photos/"], tables: { read: ["places"] }, presence: [""] };
