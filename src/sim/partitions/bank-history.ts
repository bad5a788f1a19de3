/**
 * What the bank's callers have asked and seen. A transfer adds an attribute with its own name to each account that it
 * writes, so every state of an account lists the transfers that led to it, in order (as in Elle's list-append test).
 * Times are ticks of one counter, because many things happen in the same millisecond.
 */

import type { FoundItem, Item } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";

/** `table/owner/number` */
export type Account = string;

/** The table that is dropped and created again, with or without partitions. Its accounts never hold money. */
export const TRIALS = "trials";
export const tableOf = (account: Account): string => account.slice(0, account.indexOf("/"));

interface Interval {
  readonly startedAt: number;
  readonly endedAt: number;
}

export interface Leg {
  readonly account: Account;
  /** Undefined if the leg only checks its condition. */
  readonly cents: number | undefined;
  /** The condition: the account exists, and has at least this balance. */
  readonly atLeast?: number | undefined;
}

export interface Transfer extends Interval {
  readonly name: string;
  readonly legs: readonly Leg[];
  readonly isBatch: boolean;
  /** The first reply that told the outcome; Infinity without one. */
  endedAt: number;
  /** For each leg, whether the caller was told that it was applied. Undefined while that is in doubt. */
  applied: readonly boolean[] | undefined;
  /** Whether a reply gave all written accounts one version, as a single group does. */
  isOneEntry?: boolean;
}

export interface AccountState {
  readonly account: Account;
  readonly transfers: readonly string[];
  readonly cents: number;
  /** Undefined if it may have been read from an entry that a failing disk could not store; see `stalled-locks.ts`. */
  readonly version: number | undefined;
}

/** The states of some accounts at one moment of the interval. An eventual read starts at 0. */
interface Reading extends Interval {
  /** That of the transfer, if the states are its reply. */
  readonly name: string;
  readonly states: readonly AccountState[];
}

/** The interval is that of the request for the first cursor. */
export interface Feed extends Interval {
  readonly table: string;
  readonly changes: AccountState[];
  /** Whether it was read to its end after the last write. */
  isComplete: boolean;
}

export class BankHistory {
  readonly transfers = new Map<string, Transfer>();
  readonly readings: Reading[] = [];
  readonly feeds: Feed[] = [];
  readonly drops: { readonly startedAt: number; endedAt: number }[] = [];
  #ticks = 0;

  tick(): number {
    return ++this.#ticks;
  }
}

export function stateOf(account: Account, { text = "{}", version }: FoundItem, mayRepeat = false): AccountState {
  const item = JSON.parse(text) as Item;
  const transfers = Object.keys(item).filter((name) => name.startsWith("T"));
  const repeated = transfers.find((name) => item[name] !== 1);
  if (repeated !== undefined && !mayRepeat)
    throw new InvariantViolation("once", `${repeated} was applied to ${account} twice`);
  return { account, transfers, cents: Number(item["cents"] ?? 0), version };
}

export const meets = (state: Pick<AccountState, "transfers" | "cents">, { atLeast }: Leg): boolean =>
  atLeast === undefined || (state.transfers.length > 0 && state.cents >= atLeast);
