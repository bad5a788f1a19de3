/** The calls of a bank run inside a tab. Accounts and receipts share one partitioned table. */

import { addressOf, hashIn } from "../../../src/core/tables/rows/address.ts";
import type { Store, Table } from "../../../src/index.ts";
import { type Account, type Books, OPENING_CENTS, type Transfer } from "./ledger.ts";

const TABLE = "bank";
/** So small that a partition splits as soon as `max` allows it. */
const SPLIT_AT_BYTES = 1_024;
const PATIENT = { timeoutMs: 60_000 };

type Item = Account & { readonly applied?: number };

export type Attempt =
  | { readonly written: boolean; readonly accounts: readonly Account[]; readonly isAcrossGroups: boolean }
  | { readonly error: string; readonly mayTakeEffect: boolean };

export class BankPage {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  get #table(): Table<Item> {
    return this.#store.table<Item>(TABLE);
  }

  async allowPartitions(max: number): Promise<void> {
    const partitions = { splitAtBytes: SPLIT_AT_BYTES, max };
    await this.#store.setTable(TABLE, { partition: "name", partitionType: "string", partitions }, PATIENT);
  }

  async openAccounts(names: readonly string[]): Promise<void> {
    await this.allowPartitions(1);
    const puts = names.map((name) => ({ table: this.#table, put: { name, cents: OPENING_CENTS, moves: 0 } }));
    await this.#store.batch(puts, PATIENT);
  }

  async transfer({ id, from, to, cents }: Transfer): Promise<Attempt> {
    const table = this.#table;
    // Partitions never merge, so accounts that are apart before the call are also apart at its commit.
    const isAcrossGroups = this.#groupOf(from) !== this.#groupOf(to);
    try {
      const [payer, payee] = await this.#store.transact(
        [
          {
            table,
            update: { name: from },
            change: { add: { cents: -cents, moves: 1 } },
            if: { cents: { atLeast: cents } },
          },
          { table, update: { name: to }, change: { add: { cents, moves: 1 } } },
          { table, update: { name: id }, change: { add: { applied: 1 } } },
        ],
        { operation: id },
      );
      return { written: payer.written, accounts: [payer, payee].flatMap(({ item }) => item ?? []), isAcrossGroups };
    } catch (error) {
      const { message, mayTakeEffect = !message.includes("Nothing was changed") } = error as Error & {
        mayTakeEffect?: boolean;
      };
      return { error: String(error), mayTakeEffect };
    }
  }

  /** A strong read of one snapshot. */
  async read(names: readonly string[]): Promise<Account[]> {
    const table = this.#table;
    const found =
      names.length === 1
        ? [await table.get({ name: names[0]! })]
        : await this.#store.together(names.map((name) => ({ table, get: { name } })));
    return found.flatMap(({ item }) => item ?? []);
  }

  async books(): Promise<Books> {
    const all: Item[] = [];
    let after: string | undefined;
    do {
      const { items, next } = await this.#table.scan({ after, ...PATIENT });
      all.push(...items);
      after = next;
    } while (after !== undefined);
    return {
      accounts: all.filter(({ applied }) => applied === undefined),
      receipts: all.flatMap(({ name, applied }) => (applied === undefined ? [] : [[name, applied] as const])),
    };
  }

  #groupOf(name: string): number | undefined {
    const position = Number.parseInt(hashIn(addressOf(TABLE, [name])), 16) / 2 ** 32;
    return this.#store.status.tables?.partitions?.find(({ to }) => position < to)?.group;
  }
}
