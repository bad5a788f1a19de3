/** For tests: a collection of shared expenses, whose keys start with their group. */

import { createCollection } from "@tanstack/db";
import { onTestFinished } from "vitest";
import { z } from "zod";
import type { Store } from "../../../api.ts";
import { type TabringCollectionConfig, tabringCollectionOptions } from "../../../../tanstack-db.ts";

export const Expense = z.strictObject({
  group: z.string(),
  id: z.string(),
  amount: z.number(),
  title: z.string().default("tea"),
  note: z.string().optional(),
});
export type Expense = z.output<typeof Expense>;
export type Config = Partial<TabringCollectionConfig<Expense>>;

export const ROLE = { write: ["expenses/{scope}/"] };

export function expense(key: string, amount = 1): Expense {
  const [group, id] = key.split("/") as [string, string];
  return { group, id, amount, title: "tea" };
}

export const ofScopes = ({ status }: Store): string[] => status.guest!.scopes.map((scope) => `${scope}/`);

export function expensesOf(store: NonNullable<Config["store"]>, config: Config = {}) {
  const collection = createCollection(
    tabringCollectionOptions({
      store,
      bucket: "expenses",
      schema: Expense,
      getKey: ({ group, id }) => `${group}/${id}`,
      ...config,
    }),
  );
  onTestFinished(() => collection.cleanup());
  return collection;
}

export type Expenses = ReturnType<typeof expensesOf>;

export async function loaded(store: Store, config?: Config): Promise<Expenses> {
  const collection = expensesOf(store, config);
  await collection.preload();
  return collection;
}

export const amounts = (collection: Expenses): Record<string, number> =>
  Object.fromEntries([...collection.keys()].toSorted().map((key) => [key, collection.get(key)!.amount]));

export const saved = (transaction: { when(state: "settled"): Promise<unknown> }) => transaction.when("settled");

/** Records each different state that the collection's listeners can see. */
export function statesOf(collection: Expenses): Record<string, number>[] {
  const states = [amounts(collection)];
  const subscription = collection.subscribeChanges(
    () => {
      const now = amounts(collection);
      if (JSON.stringify(now) !== JSON.stringify(states.at(-1))) states.push(now);
    },
    { includeInitialState: true },
  );
  onTestFinished(() => subscription.unsubscribe());
  return states;
}
