/**
 * A tree of all entries that any node has ever had in its log, with each era's last committed entry. It checks:
 * - `same-log`: entries with the same index and term are equal and have equal predecessors (Raft's Log Matching
 *   property), and the rows are the result of applying the entries
 * - `committed-stays`: no two nodes commit different entries at one index (State Machine Safety)
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { parseAddress } from "../../core/tables/rows/address.ts";
import type { Entry, LogPosition } from "../../core/tables/rows/entry.ts";
import type { IndexedConfiguration } from "../../core/tables/group-message.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { type HistoryChecker, type Moment, momentAt } from "./history-judge.ts";
import type { OtherTables } from "./other-tables.ts";
import { stateOf } from "./stored-state.ts";
import { type ModelItem, afterChanges, nameOfItem } from "./table-model.ts";
import { type UnfinishedDrops, dropsAfter, dropsIn } from "./unfinished-drops.ts";

export interface Logged extends Moment, LogPosition {
  readonly before: Logged | undefined;
  /** The latest configuration up to this entry. */
  readonly seats: IndexedConfiguration;
  /** Undefined at the beginning of an era. */
  readonly entry: Entry | undefined;
  /** When the entry was appended, in virtual time. */
  readonly madeAt: Millis;
  readonly drops: UnfinishedDrops;
}

/** Whether the log that ends with `last` has this entry. */
export const contains = (last: Logged | undefined, entry: Logged): boolean => momentAt(last, entry.index) === entry;

export class LogTree {
  /** The last committed entry of each era. */
  readonly committed = new Map<string, Logged>();
  readonly #history: HistoryChecker;
  readonly #others: OtherTables;
  readonly #logged = new Map<string, Logged>();
  /** The entry objects in the nodes' memory that have already been compared. */
  readonly #compared = new WeakSet<Entry>();

  constructor(checker: HistoryChecker, others: OtherTables) {
    this.#others = others;
    this.#history = checker;
  }

  at(era: string, { index, term }: LogPosition): Logged | undefined {
    return this.#logged.get(`${era} ${term} ${index}`);
  }

  /** `before` is the last entry that the era inherited, if it has every entry up to that one. */
  beginEra({ era, log }: Replica, before: Logged | undefined, now: Millis): void {
    const { base, config: seats } = log;
    const rows = this.#others.hideIn(log.rows.all());
    const step = afterChanges(stateOf(rows), []);
    const first: Logged = { ...step, ...base, before, seats, entry: undefined, madeAt: now, drops: dropsIn(rows) };
    this.#logged.set(`${era} ${base.term} ${base.index}`, first);
    this.committed.set(era, first);
    this.#history.commit(era, first);
  }

  /** Compares the entries that the node has gained since the last call. Returns those that no node had before. */
  read({ era, log }: Replica, name: string, now: Millis): Logged[] {
    let index = log.last.index;
    while (index > log.base.index && !this.#compared.has(log.entry(index)!)) index--;
    const made: Logged[] = [];
    let before = this.at(era, { index, term: log.termAt(index)! });
    if (before === undefined)
      throw new InvariantViolation("same-log", `entry ${index} in the log of ${name} was not created by any leader`);
    for (let entry = log.entry(++index); entry !== undefined; entry = log.entry(++index)) {
      let logged = this.at(era, { index, term: entry.term });
      if (logged === undefined) made.push((logged = this.#add(era, before, entry, now)));
      else if (logged.before !== before || textOf(logged.entry!) !== textOf(entry))
        throw new InvariantViolation(
          "same-log",
          `the log of ${name} diverges at or before entry ${index} of term ${entry.term}`,
        );
      this.#compared.add(entry);
      before = logged;
    }
    return made;
  }

  forgetTerm(era: string, term: number): void {
    for (const place of this.#logged.keys()) if (place.startsWith(`${era} ${term} `)) this.#logged.delete(place);
  }

  /** Records that a node considers this entry committed. Returns the entries that no node had committed before. */
  commit(era: string, entry: Logged, name: string): Logged[] {
    const last = this.committed.get(era)!;
    if (contains(last, entry)) return [];
    if (!contains(entry, last))
      throw new InvariantViolation(
        "committed-stays",
        `${name} commits ${placeText(entry)}, which conflicts with the previously committed ${placeText(last)}`,
      );
    const fresh: Logged[] = [];
    for (let at = entry; at !== last; at = at.before!) fresh.unshift(at);
    for (const each of fresh) this.#history.commit(era, each);
    this.committed.set(era, entry);
    return fresh;
  }

  #add(era: string, before: Logged, entry: Entry, madeAt: Millis): Logged {
    const { term } = entry;
    const { state } = before;
    const index = before.index + 1;
    const isOfOthers = this.#others.exist && entry.operation !== undefined && !this.#history.knows(entry.operation);
    if (isOfOthers) this.#others.checkEntry(entry, index);
    const operation = isOfOthers ? undefined : entry.operation;
    const rows = isOfOthers ? [] : this.#others.hideIn(entry.rows);
    // Without an operation, only expiry changes the model, which has dropped a table's items together with the table.
    const expired = (operation === undefined ? rows : []).flatMap(([address]): ModelItem[] => {
      const { table, key } = parseAddress(address);
      return state.items.has(nameOfItem(table, key)) ? [{ table, key, version: index, item: undefined }] : [];
    });
    const moment =
      operation === undefined ? afterChanges(state, expired) : this.#history.apply(before, index, operation, entry);
    const drops = dropsAfter(before.drops, state, { ...entry, rows }, index);
    const seats = entry.seats === undefined ? before.seats : { ...entry.seats, index };
    const logged = { ...moment, index, term, before, seats, entry, madeAt, drops };
    this.#logged.set(`${era} ${term} ${index}`, logged);
    return logged;
  }
}

export const placeText = ({ index, term }: LogPosition): string => `entry ${index} of term ${term}`;

function textOf({ wall, rows, seats, operation, failed, failure }: Entry): string {
  return JSON.stringify([wall, rows, seats?.now, seats?.old, operation, failed, failure?.code]);
}
