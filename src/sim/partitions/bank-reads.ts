/** The bank's reads. Each records what it saw for `bank-judge.ts`, and returns whether it was served. */

import { INTENTS, intentIn } from "../../core/tables/partitions/transaction-rows.ts";
import { parseAddress } from "../../core/tables/rows/address.ts";
import { viewOf } from "../../core/tables/rows/row-view.ts";
import type { FoundItem, Item, TableRequest, TableReport, TableResult } from "../../core/tables/table-request.ts";
import { type Invariant, InvariantViolation } from "../checkers/invariant.ts";
import { outcomeOf } from "../tables/table-transcript.ts";
import type { Simulator } from "../world/simulator.ts";
import { type Account, type Feed, stateOf, tableOf } from "./bank-history.ts";
import { type Bank, CASH, type Caller, INDEX, accountOf, addressOfAccount, keyOf } from "./bank.ts";
import { leadersIn } from "./groups-at-rest.ts";

const KEYS_MAX = 32;
const PAGES_MAX = 200;

type Found = readonly (readonly [Account, FoundItem])[];

const itemIn = ({ text = "{}" }: FoundItem): Item => JSON.parse(text) as Item;
const foundIn = (table: string, items: readonly FoundItem[]): Found =>
  items.map((item) => [accountOf(table, itemIn(item)), item]);

function check(bank: Bank, holds: boolean, invariant: Invariant, message: string): void {
  if (!holds && bank.isJudged) throw new InvariantViolation(invariant, message);
}

/** Whether the account is locked at a leader whose disk fails. The manual admits that its version may change. */
function isStalled(simulator: Simulator, account: Account): boolean {
  const address = addressOfAccount(account);
  return [...leadersIn(simulator).values()].some(
    ({ disk, log }) =>
      disk.isFailing &&
      [...viewOf(log.rows).within(INTENTS)].some((row) =>
        intentIn(row)?.items.some((item) => item.address === address),
      ),
  );
}

/** Records one moment of these accounts. Those that were not found count as absent. */
function record(bank: Bank, what: string, startedAt: number, accounts: readonly Account[], found: Found): void {
  const { history, simulator } = bank;
  const items = new Map(found);
  check(bank, items.size === found.length, "pages", `${what} returned an item twice`);
  if (!bank.isJudged) return;
  const states = accounts
    .map((account) => stateOf(account, items.get(account) ?? { version: 0 }))
    .map((state) => (isStalled(simulator, state.account) ? { ...state, version: undefined } : state));
  const name = `${what} ${history.readings.length} (at ${Math.floor(simulator.now)} ms)`;
  history.readings.push({ name, startedAt, endedAt: history.tick(), states });
  bank.count(`${what} checked`);
}

export function* get(bank: Bank): Caller<boolean> {
  const { prng, history, plan } = bank;
  const accounts = bank.someAccounts(prng.pick([1, 1, 1, 2, 4, plan.paddingBytes > 0 ? 4 : KEYS_MAX])!);
  const isEventual = accounts.length === 1 && prng.chance(0.2);
  const startedAt = isEventual ? 0 : history.tick();
  const keys = accounts.map((account) => ({ table: tableOf(account), key: keyOf(account) }));
  const result = yield* bank.ask({ kind: "get", keys, isEventual });
  if (result?.outcome !== "read") return false;
  const found: Found = result.items.map((item, i) => [accounts[i]!, item]);
  record(bank, "get", startedAt, accounts, found);
  return true;
}

export function* query(bank: Bank): Caller<boolean> {
  const account = bank.prng.pick(bank.accounts)!;
  const [table, { owner }, startedAt] = [tableOf(account), keyOf(account), bank.history.tick()];
  const options = { isReverse: false, limit: 10, isEventual: false };
  const result = yield* bank.ask({ kind: "query", table, partition: owner, ...options });
  if (result?.outcome !== "read") return false;
  const accounts = bank.accountsOf(table).filter((each) => keyOf(each).owner === owner);
  record(bank, "query", startedAt, accounts, foundIn(table, result.items));
  return true;
}

/** Reads a table or one key of its index, page by page. Each item may be of a different moment. */
export function* scan(bank: Bank, table = bank.prng.pick(bank.tables)!): Caller<boolean> {
  const { prng, history } = bank;
  const [limit, isReverse, isEventual] = [prng.pick([2, 5, 100])!, prng.chance(0.5), prng.chance(0.2)];
  const index = table !== CASH && prng.chance(0.5) ? INDEX : undefined;
  const branch = index !== undefined && prng.chance(0.7) ? prng.below(2) : undefined;
  const range =
    branch === undefined ? ({ kind: "scan" } as const) : ({ kind: "query", partition: branch, isReverse } as const);
  const startedAt = isEventual ? 0 : history.tick();
  const items: FoundItem[] = [];
  for (let pages = 0, after: string | undefined; pages === 0 || after !== undefined; pages++) {
    const page: TableResult | undefined = yield* bank.ask({ ...range, table, index, limit, after, isEventual });
    if (page?.outcome !== "read") return false;
    check(bank, page.items.length <= limit && pages < PAGES_MAX, "pages", `a scan of ${table} exceeds its limit`);
    items.push(...page.items);
    after = page.next;
  }
  const found = foundIn(table, items);
  const owners = found.map(([account]) => keyOf(account).owner);
  const sorted = isReverse ? [...owners].sort().reverse() : [...owners].sort();
  check(bank, branch === undefined || sorted.join() === owners.join(), "pages", `an index returned ${owners.join()}`);
  for (const account of bank.accountsOf(table).filter((each) => (branch ?? keyOf(each).number) === keyOf(each).number))
    record(bank, index === undefined ? "scan" : "index", startedAt, [account], found);
  return true;
}

const momentOf = ({ by, era, term, index }: TableReport): string => [by, era, term, index].join();

/** Follows the procedure of `client/store/backup/table-export.ts`. */
export function* exportAll(bank: Bank): Caller<boolean> {
  const [id, startedAt] = [bank.prng.hex(16), bank.history.tick()];
  const first = yield* bank.ask({ kind: "export", id, from: 0 });
  if (first?.outcome !== "rows" || first.snapshots === undefined) return false;
  const found: Found[number][] = [];
  let isWhole = true;
  for (const report of first.snapshots.reports) {
    const request: TableRequest = { kind: "export", id: first.snapshots.id, group: report.group ?? 0 };
    for (let from: number | undefined = 0; isWhole && from !== undefined;) {
      const page: TableResult | undefined = yield* bank.ask({ ...request, from });
      isWhole = page?.outcome === "rows" && momentOf(page.report) === momentOf(report);
      if (page?.outcome !== "rows") break;
      for (const [address, text, version] of page.rows) {
        const { table, key } = parseAddress(address);
        if (bank.tables.includes(table) && String(key[0]).startsWith(bank.prefix))
          found.push([[table, ...key].join("/"), { text: text!, version }]);
      }
      from = page.next;
    }
    if (isWhole) yield* bank.ask(request);
  }
  if (!isWhole) return false;
  record(bank, "export", startedAt, bank.accounts, found);
  const sum = found.reduce((cents, [, item]) => cents + Number(itemIn(item)["cents"]), 0);
  check(bank, sum === 0, "serializable", `the accounts of an export add up to ${sum} cents instead of 0`);
  bank.count("sum checked");
  return true;
}

/** Reads one feed through changing nodes, and sometimes continues from the middle of a page. */
export class FeedReader {
  readonly #bank: Bank;
  readonly #table: string;
  #open: { readonly feed: Feed; cursor: string } | undefined;

  constructor(bank: Bank) {
    this.#bank = bank;
    this.#table = bank.prng.pick(bank.plan.tables)!;
  }

  /** Returns true if there were no changes. */
  *read(): Caller<boolean> {
    const [bank, table, open] = [this.#bank, this.#table, this.#open];
    if (open === undefined) return yield* this.#begin();
    const result = yield* bank.ask({ kind: "changes", table, since: open.cursor });
    if (outcomeOf(result) === "changes-gone") {
      check(bank, bank.plan.paddingBytes > 0, "changes", `the feed of ${table} ended although the logs are short`);
      this.#open = undefined;
    }
    if (result?.outcome !== "changes" || !bank.isJudged) return false;
    const isCut = bank.hasFaults && result.changes.length > 0 && bank.prng.chance(0.3);
    const taken = result.changes.slice(0, isCut ? bank.prng.between(1, result.changes.length) : undefined);
    open.feed.changes.push(
      ...taken
        .map((change) => stateOf(accountOf(table, change.key), change))
        .filter(({ account }) => bank.accounts.includes(account)),
    );
    open.cursor = isCut ? taken.at(-1)!.cursor : result.cursor;
    return taken.length === 0;
  }

  /** Call this after the last write. */
  *finish(): Caller {
    yield* this.#bank.insist(() => this.read());
    this.#open!.feed.isComplete = true;
    this.#bank.count("feed checked");
  }

  *#begin(): Caller<boolean> {
    const [{ history, prng }, table] = [this.#bank, this.#table];
    const startedAt = history.tick();
    const result = yield* this.#bank.ask(
      prng.chance(0.5) ? { kind: "changes", table } : { kind: "scan", table, limit: 1, isEventual: false },
    );
    if (result === undefined || !("cursor" in result)) return false;
    const feed = { table, startedAt, endedAt: history.tick(), changes: [], isComplete: false };
    history.feeds.push(feed);
    this.#open = { feed, cursor: result.cursor! };
    return false;
  }
}
