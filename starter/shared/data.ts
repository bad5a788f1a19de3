/** The application's data, as both the page and the server see it. */

import { record } from "tabring/crdt";
import type { Files } from "tabring/files";
import { z } from "zod";

// Zod would otherwise try `eval`, which the page's Content-Security-Policy forbids.
z.config({ jitless: true });

/** A user's id is `name~random`, so a page can show a name without looking it up. */
export const nameOf = (user: string): string => user.split("~")[0]!;

/** The bucket "groups" has one of these for each group's id. Only the server writes it. */
export interface Group {
  readonly name: string;
  /** User ids, in the order in which they joined. The first one may remove the others. */
  readonly members: readonly string[];
  /** Whoever has this code can join. */
  readonly invitation: string;
  /** How often the invitation has been replaced. The starter of Tabring 0.4.0 did not set this. */
  readonly renewals?: number;
}

export const Expense = z.object({
  /** The expense's key, `group/person/random`, and also the name of its receipt. */
  id: z.string(),
  title: z.string().trim().min(1).max(100),
  cents: z.int().min(1).max(100_000_000),
  /** A user's id. */
  payer: z.string(),
  at: z.int(),
});
export type Expense = z.infer<typeof Expense>;

/** The options of the bucket "expenses". A record merges by field, so a new title does not undo a new amount. */
export const EXPENSES = { ...record<Expense>(), schema: Expense };

export const RECEIPT_GONE = "Another device has replaced this receipt.";

/** Ends a conflict between receipts, because a put replaces all versions. False if the version no longer exists. */
export async function keepReceipt(receipts: Files, id: string, version: string): Promise<boolean> {
  const file = await receipts.get(id, { version });
  if (file !== undefined) await receipts.put(id, file);
  return file !== undefined;
}

/** What the deletion of an account would remove. */
export interface DeletionPreview {
  readonly groups: readonly { readonly name: string; readonly isLast: boolean }[];
  readonly expenses: number;
  readonly receipts: number;
}

/** Returns a cookie's value from `document.cookie` or a Cookie header. */
export function cookieOf(cookies: string | undefined, name: string): string | undefined {
  return new RegExp(`(?:^|; )${name}=([^;]+)`).exec(cookies ?? "")?.[1];
}
