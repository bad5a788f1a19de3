/** A keeping server like the starter's. The arguments are its port, its data folder and, as JSON, an invite. */

import { check, startServer } from "../../src/server/store-server.ts";
import type { Grant, Invite } from "../../src/client/api.ts";
import { record } from "../../src/crdt.ts";
import { forEach } from "../closed-loop.ts";
import { range } from "../items.ts";
import { Expense, groupName, newExpense, userName } from "./expense.ts";
import { serveParent } from "./serve-parent.ts";

const EXPENSES = { ...record<Expense>(), schema: Expense };

const [port, dataFolder, invite] = process.argv.slice(2);
const expenses = check({
  ...EXPENSES,
  allow: ({ key, value, writer }) => value === undefined || (value.id === key && writer.isUser(value.payer)),
});
const server = await startServer({
  port: Number(port),
  dataFolder: dataFolder!,
  capacity: 1,
  checks: { expenses },
  invite: invite === undefined ? undefined : (JSON.parse(invite) as Invite),
  onNotice: (text) => console.error(`  server: ${text}`),
});
const { store } = server;
await store.ready();

let made: (readonly [string, Expense])[] = [];

const calls = {
  invite: () => server.invite,
  activeServers: () => store.nodes().filter(({ state }) => state === "active").length,
  /** Takes the groups of each user, and returns each user's grant. */
  async signUp(groups: number[][], hasQuota: boolean) {
    await store.setRole("user", {
      read: ["expenses/{scope}/"],
      write: ["expenses/{scope}/{self}/", "notes/{self}/"],
      checked: ["expenses"],
      limits: { bytesPerSecond: 1_000_000, ...(hasQuota && { storedBytes: 200_000_000 }) },
    });
    const grants: Grant[] = [];
    await forEach(range(0, groups.length), 32, async (user) => {
      if (groups[user]!.length > 0) await store.addScopes(userName(user), groups[user]!.map(groupName));
      grants[user] = await store.grant({ role: "user", user: userName(user), expiresMs: 3_600_000 });
    });
    return grants;
  },
  /** Making the rows is the application's work, so it is a call of its own. */
  makeExpenses(groups: number[], rows: number) {
    const values = groups.flatMap((group) => range(0, rows).map(() => newExpense(groupName(group))));
    made = values.map((value) => [value.id, value] as const);
  },
  async importExpenses() {
    await store.bucket("expenses", EXPENSES).putMany(made.splice(0));
  },
  /** Skips the persons who have their notes from an earlier run. */
  addNotes: (persons: string[], rows: number) =>
    forEach(range(0, persons.length), 2, async (i) => {
      const put = (row: number) => store.put(`notes/${persons[i]}/${row}`, Buffer.from(`"${".".repeat(98)}"`));
      if ((await store.get(`notes/${persons[i]}/0`)).siblings.length > 0) return;
      await forEach(range(1, rows), 250, put);
      await put(0);
    }),
  async changeNotes(persons: string[], text: string) {
    await store.bucket<string>("notes").putMany(persons.map((person) => [`${person}/0`, text] as const));
  },
};
export type TabringCalls = typeof calls;

serveParent(Number(server.address.port), calls);
