/**
 * The invariants of splits and two-phase commit, which `README.md` lists. A leader checks them as it appends entries,
 * in production too: the entry that breaks one would otherwise lose a write or expose half of a transaction.
 */

import { assert } from "../../../base/assert.ts";
import { hashIn, tablePrefix } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import type { Rows } from "../rows/rows.ts";
import { type Descriptor, covers, itemsFrom } from "./descriptor.ts";
import type { Partition, Share } from "./partition-request.ts";
import { DECISIONS, INTENTS, intentIn, operationOf } from "./transaction-rows.ts";

/** A leader's state just before an entry. */
export interface GroupState {
  /** Undefined in group 0. */
  readonly descriptor: Descriptor | undefined;
  readonly locks: ReadonlySet<string>;
  /** During a split, the first hash of the side that is being copied. */
  readonly frozenFrom: string | undefined;
  hasOperation(operation: string): boolean;
}

/** Checks the rows of the entry at `index`, which a request has caused. */
export function checkEntry(rows: readonly Row[], index: number, state: GroupState): void {
  // The entry that finishes a transaction writes the very items that its intent has locked.
  if (rows.some(([address, text]) => text === null && address.startsWith(INTENTS))) return;
  const { descriptor, locks, frozenFrom } = state;
  for (const row of rows) {
    const [address, , version] = row;
    if (version !== index) continue;
    if (address.startsWith(INTENTS)) checkIntent(row, state);
    else if (address.startsWith(DECISIONS)) {
      const abort = operationOf(address.slice(DECISIONS.length), "resolve");
      assert(!state.hasOperation(abort), "a home must not commit a transaction that it has declared aborted");
    } else if (descriptor !== undefined && address.startsWith(tablePrefix(descriptor.table))) {
      assert(covers(descriptor, address), "a partition must write only within its range");
      assert(!locks.has(address), "only its transaction may write a locked item");
      assert(frozenFrom === undefined || hashIn(address) < frozenFrom, "a side that is being copied must not change");
    }
  }
}

function checkIntent(row: Row, state: GroupState): void {
  const { descriptor, locks, frozenFrom } = state;
  assert(
    descriptor !== undefined,
    "group 0 must hold no locks, because it is the home of every transaction that it joins",
  );
  assert(frozenFrom === undefined, "a partition must take no locks during a split");
  const finish = operationOf(row[0].slice(INTENTS.length), "finish");
  assert(!state.hasOperation(finish), "a participant must not prepare a transaction that it has finished");
  for (const { address } of intentIn(row)!.items) {
    assert(covers(descriptor, address), "a partition must lock only within its range");
    assert(!locks.has(address), "an item must not be locked by two transactions");
  }
}

/** Checks a parent just before the entry that commits its split. The child was copied from its rows at `bornAt`. */
export function checkSplit(parent: Descriptor, { from, bornAt }: Partition, rows: Rows, intents: number): void {
  assert(parent.from < from && from < parent.to, "a split must leave both partitions a range");
  assert(intents === 0, "a split must not move locked items");
  for (const [, , version] of itemsFrom(rows, parent.table, from))
    assert(version <= bornAt, "the child of a split must have the latest version of each of its items");
}

/** Checks how a coordinator has divided a transaction of `count` items. */
export function checkShares(shares: readonly Share[], count: number): void {
  const groups = shares.map(({ group }) => group);
  assert(new Set(groups).size === groups.length, "a group must have one share of a transaction");
  assert(!groups.slice(0, -1).includes(0), "group 0 must be the home of its transactions");
  const positions = shares.flatMap((share) => share.positions);
  assert(positions.length === count && new Set(positions).size === count, "each item must be in exactly one share");
}

/** Checks a table's partitions as the catalog lists them. */
export function checkPartitions(partitions: readonly Partition[]): void {
  const isOrdered = partitions.every(({ from }, i) => i === 0 || partitions[i - 1]!.from < from);
  assert(isOrdered, "the ranges of a table's partitions must be in order and must not overlap");
  assert(new Set(partitions.map(({ group }) => group)).size === partitions.length, "a group must serve one range");
}
