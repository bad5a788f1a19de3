/** Repeats the changes of `access-log.ts` after a restore, while users cannot reach the server. It is safe to rerun. */

import type { Store } from "tabring";
import { nameOf } from "../shared/data.ts";
import type { AccessChange } from "./access-log.ts";
import { accountsOf, readAccount } from "./account-table.ts";
import { startGroups } from "./groups.ts";
import { newToken } from "./token.ts";
import { userData } from "./user-data.ts";

export async function repeatChanges(store: Store, changes: readonly AccessChange[]): Promise<void> {
  const [accounts, groups] = [await accountsOf(store), startGroups(store)];
  for (const change of changes) {
    const { user } = change;
    if ("group" in change) {
      await (change.kind === "new-link" ? groups.renew(change.group) : groups.repeatRemoval(user, change.group));
      continue;
    }
    const { account } = (await readAccount(store, nameOf(user))) ?? {};
    // The backup may be older than the account, and may have another user with its name.
    const isRestored = account?.user === user;
    if (change.kind === "deletion") {
      await userData(store, groups).erase(user);
      if (isRestored) await accounts.delete({ name: account.name });
    } else {
      await store.endSessions(user);
      if (!isRestored) continue;
      await accounts.put({ ...account, stamp: newToken() });
      console.warn(`${account.name} is signed out, but has the earlier password again. Ask this user to change it.`);
    }
  }
}
