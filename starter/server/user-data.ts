/**
 * What becomes of a deleted user's data. The user leaves all groups. The amounts and times of the expenses stay without
 * a payer, so that the others' totals do not change, and the rest is erased. Both calls read all of the server's data.
 */

import { createHash } from "node:crypto";
import type { Bucket, Store } from "tabring";
import { files } from "tabring/files";
import { type DeletionPreview, EXPENSES } from "../shared/data.ts";
import type { Groups } from "./groups.ts";

/** No user can have this payer's name. */
const ANONYMOUS = { title: "Expense", payer: "a deleted account" };

export interface UserData {
  preview(user: string): Promise<DeletionPreview>;
  /** Each step is safe to repeat, so call this again if it rejects. */
  erase(user: string): Promise<void>;
}

export function userData(store: Store, groups: Groups): UserData {
  const expenses = store.bucket("expenses", EXPENSES);
  const receipts = files(store, "receipts");
  // The user's scopes would miss the groups that the user has left, or was leaving when the server crashed.
  const groupsOf = (user: string) => find(groups.bucket, ({ members }) => members.includes(user));
  const expensesOf = (user: string) => find(expenses, ({ payer }) => payer === user);
  return {
    async preview(user) {
      const { deleted } = await store.eraseUser({ user, dryRun: true });
      return {
        groups: (await groupsOf(user)).map(({ value }) => ({ name: value.name, isLast: value.members.length === 1 })),
        expenses: deleted.filter((name) => name.startsWith("expenses/")).length,
        receipts: deleted.filter((name) => name.startsWith("receipts/files/")).length,
      };
    },
    async erase(user) {
      for (const { key } of await groupsOf(user)) await groups.leave(user, key);
      for (const { key, value } of await expensesOf(user)) {
        // The copy's key follows from the original's, so a repeated call does not add a second copy.
        const id = `${key.split("/")[0]}/deleted/${createHash("sha256").update(key).digest("hex")}`;
        // A receipt that the server has written for a correction has no author, so `eraseUser` could miss it.
        if ((await receipts.versions(key)).some(({ author }) => author === undefined)) await receipts.delete(key);
        await expenses.put(id, { id, cents: value.cents, at: value.at, ...ANONYMOUS });
        await expenses.delete(key);
      }
      const { complete } = await store.eraseUser({ user });
      if (!complete) throw new Error("A server that may have the user's data is unreachable.");
    },
  };
}

async function find<Value>(bucket: Pick<Bucket<Value>, "list">, matches: (value: Value) => boolean) {
  const found = [];
  let after: string | undefined;
  do {
    const page = await bucket.list({ after, limit: 1_000 });
    if (page.complete === false) throw new Error("Too few servers are reachable to find the user's data.");
    found.push(...page.filter(({ value }) => matches(value)));
    after = page.at(-1)?.key;
  } while (after !== undefined);
  return found;
}
