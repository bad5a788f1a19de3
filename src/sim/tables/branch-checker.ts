/**
 * Checks what must still hold when a voter's disk is restored, so that an era can have several histories (branches). It
 * identifies entries by index, term and the leader's wall clock, and checks `nothing-overwritten`:
 * - a log never continues with an entry from another branch
 * - when a node drops or replaces its replica, every write that it had committed is either in the history that it now
 *   follows or among the items that it will hand in
 */

import { leftItems, parsed } from "../../core/tables/group-message.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { CAPACITY, INDEXES, KEY_TYPES, SETTINGS, TYPED, parseAddress } from "../../core/tables/rows/address.ts";
import { isDropMarker } from "../../core/tables/plain/drop.ts";
import type { Entry, LogPosition, Row } from "../../core/tables/rows/entry.ts";
import { CATALOG } from "../../core/tables/partitions/catalog.ts";
import { AUDIT } from "../../core/tables/partitions/receipts.ts";
import { isBookkeeping } from "../../core/tables/partitions/transaction-rows.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import type { Rows } from "../../core/tables/rows/rows.ts";
import { isOfStream } from "../../core/tables/rows/stream-rows.ts";
import type { LeftItem } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { momentAt } from "./history-judge.ts";
import { subjectOf } from "./stored-state.ts";
import { storedPart } from "./table-model.ts";

interface Link {
  readonly index: number;
  readonly before: Link | undefined;
  /** Undefined at the beginning of an era. */
  readonly entry: Entry | undefined;
}

/** The state of a running replica after its last step. */
interface Seen {
  readonly replica: Replica;
  readonly era: string;
  readonly rows: Rows;
  readonly last: Link;
  readonly committed: number;
}

export function leftItemsOf({ left }: { readonly left: readonly string[] }): LeftItem[] {
  return left.flatMap((page) => parsed(leftItems, page) ?? []);
}

export class BranchChecker {
  /** Keyed by era, term and index. Each branch may have its own entry at that position. */
  readonly #links = new Map<string, Link[]>();
  readonly #ofEntry = new WeakMap<Entry, Link>();
  readonly #seen = new Map<NodeId, Seen>();

  /**
   * `hasBegunEra` means that the replica bootstrapped or recovered its era in this step. `heard` returns the eras of
   * the step's messages, because a batch of them can lead the replica through one era into another.
   */
  onStep(node: NodeId, name: string, replica: Replica, hasBegunEra: boolean, heard: () => string[]): void {
    const { era, log } = replica;
    const seen = this.#seen.get(node)?.replica === replica ? this.#seen.get(node) : undefined;
    if (hasBegunEra) this.#at(era, log.base).push({ index: log.base.index, before: seen?.last, entry: undefined });
    // Skip a replica that started from corrupt rows, which prove nothing.
    const isChecked = log.hasRows && (!replica.isDoubtful || seen !== undefined);
    const last = isChecked ? this.#read(name, replica) : undefined;
    if (seen !== undefined && seen.rows !== log.rows) this.#checkDrop(name, seen, last, heard());
    if (last === undefined) this.#seen.delete(node);
    else this.#seen.set(node, { replica, era, rows: log.rows, last, committed: log.commitIndex });
  }

  /** Returns the log's last entry; undefined if the log is empty and several branches share its base position. */
  #read(name: string, { era, log }: Replica): Link | undefined {
    let index = log.last.index;
    while (index > log.base.index && !this.#ofEntry.has(log.entry(index)!)) index--;
    const bases = this.#at(era, log.base);
    let before =
      index > log.base.index ? this.#ofEntry.get(log.entry(index)!) : bases.length === 1 ? bases[0] : undefined;
    for (let entry = log.entry(++index); entry !== undefined; entry = log.entry(++index)) {
      const links = this.#at(era, { index, term: entry.term });
      const link = links.find((each) => each.entry?.wall === entry.wall) ?? { index, before, entry };
      if (!links.includes(link)) links.push(link);
      else if (before !== undefined && link.before !== before)
        throw new InvariantViolation("nothing-overwritten", `${name} has taken entry ${index} from another branch`);
      this.#ofEntry.set(entry, (before = link));
    }
    return before;
  }

  #checkDrop(
    name: string,
    { replica, era, last, committed }: Seen,
    now: Link | undefined,
    heard: readonly string[],
  ): void {
    const { log } = replica;
    const left = leftItemsOf(replica);
    const current = now ? [now] : era === replica.era ? this.#at(era, log.base) : this.#beginningsOf(replica.era);
    const passed = heard.filter((each) => each > era && each < replica.era);
    const followed = [...current, ...passed.flatMap((each) => this.#beginningsOf(each))];
    const isLeft = (row: Row): boolean => left.some((item) => standsFor(item, row));
    const isKept = (link: Link): boolean => followed.some((each) => momentAt(each, link.index) === link);
    const checked = new Set<string>();
    // The items of a table that was dropped later need not be listed. The drop itself is.
    const dropped = new Set<string>();
    for (let link: Link | undefined = last; link?.entry !== undefined && !isKept(link); link = link.before)
      for (const row of link.entry.rows) {
        const [address, text, version] = row;
        if (version !== link.index) continue;
        if (isDropMarker(row)) dropped.add(subjectOf(row));
        if (link.index > committed || checked.has(address)) continue;
        checked.add(address);
        // A delete is remembered only while its entry is in the log.
        if (text === null || isDropMarker(row) || link.entry.operation === undefined) continue;
        // The catalog, and the records of two-phase commits and their audits, are not application data.
        if (address === CATALOG.address || address === AUDIT.address || isBookkeeping(row)) continue;
        // A record only repeats the change of its item, which is listed.
        if (isOfStream(row)) continue;
        if (!dropped.has(parseAddress(address).table) && !isLeft(row))
          throw new InvariantViolation(
            "nothing-overwritten",
            `${name} has dropped the write of ${JSON.stringify(address)} in entry ${link.index}`,
          );
      }
  }

  #beginningsOf(era: string): Link[] {
    return [...this.#links].flatMap(([key, links]) => (key.startsWith(`${era} 0 `) ? links : []));
  }

  #at(era: string, { index, term }: LogPosition): Link[] {
    const key = `${era} ${term} ${index}`;
    if (!this.#links.has(key)) this.#links.set(key, []);
    return this.#links.get(key)!;
  }
}

/** Whether this left-behind item reports the row. One item reports all the rows that define a table. */
function standsFor(left: LeftItem, row: Row): boolean {
  const { table, key } = parseAddress(row[0]);
  const prefix = left.typed === true ? TYPED : "";
  if ([SETTINGS, KEY_TYPES, INDEXES, CAPACITY].includes(table))
    return left.table === SETTINGS && prefix + left.key.join() === subjectOf(row);
  if (prefix + left.table !== table) return false;
  // The key of a typed item is listed as strings, and its sort key is a number.
  const parts = left.key.map((part, place) =>
    prefix === "" ? part : storedPart(table, place === 0 ? part : Number(part)),
  );
  return parts.join() === key.join() || left.key.join() === key.join();
}
