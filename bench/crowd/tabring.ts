/** Tabring in the crowd benchmark: keeping servers, and guests with a login each. */

import { join } from "node:path";
import { record } from "../../src/crdt.ts";
import { openGuest } from "./open-guest.ts";
import { range } from "../items.ts";
import { type Expense, GROUP_SIZE, groupName, groupOf, newExpense, userName } from "./expense.ts";
import { untilAll } from "./job.ts";
import { ServerProcess } from "./server-process.ts";
import type { CrowdSystem, Setup } from "./system.ts";
import type { TabringCalls } from "./tabring-server.ts";

type Server = ServerProcess<TabringCalls>;

export const EXPENSES = record<Expense>();

export async function startServers(folder: string, count: number): Promise<[Server, ...Server[]]> {
  const first: Server = new ServerProcess("tabring-server", join(folder, "0"));
  await first.start();
  const invite = JSON.stringify(await first.call("invite"));
  const others = range(1, count).map((i): Server => new ServerProcess("tabring-server", join(folder, `${i}`), invite));
  for (const server of others) await server.start();
  const hasJoined = async (server: Server) => (await server.call("activeServers")) === count;
  await untilAll([first, ...others], hasJoined, "servers have not joined");
  return [first, ...others];
}

export async function tabring({ folder, guests, rows }: Setup, hasQuota = true): Promise<CrowdSystem> {
  const [server] = await startServers(folder, 1);
  const groups = range(0, guests).map((user) => [groupOf(user)]);
  const grants = await server.call("signUp", groups, hasQuota);
  await server.call("makeExpenses", range(0, guests / GROUP_SIZE), rows);
  await server.call("importExpenses");
  return {
    title: hasQuota ? "Tabring" : "Tabring without a quota",
    server,
    async join(user, socket) {
      const { store, person } = await openGuest(grants[user]!, socket);
      const group = groupName(groupOf(user));
      const bucket = store.bucket("expenses", EXPENSES);
      const list = bucket.live({ prefix: `${group}/` });
      list.subscribe(() => {});
      return {
        rows: () => (list.state === "live" ? list.current.length : undefined),
        add() {
          const expense = newExpense(group, userName(user), person);
          return bucket.put(expense.id, expense);
        },
      };
    },
  };
}
