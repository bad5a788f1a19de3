/**
 * One fault that a test has added: which entries it selects, and what it has injected so far.
 *
 * Limit: the last INJECTED_MAX injections are listed.
 */

import { hash52 } from "../../../base/hash52.ts";
import { Prng } from "../../../base/prng.ts";
import { type DynamoDbFault, type InjectedFault, operationsOf } from "./fault-options.ts";
import type { ItemRequest, RequestEntry } from "./request-entries.ts";
import type { StaleCopy } from "./table-copies.ts";

const INJECTED_MAX = 10_000;

export class RunningFault {
  readonly options: DynamoDbFault;
  /** Oldest first. */
  readonly injected: InjectedFault[] = [];
  /** For a lag that is active. */
  copy: StaleCopy | undefined;
  /** The reads that `copy` has answered. */
  staleReads = 0;
  readonly #operations: readonly string[];
  /** Each fault has its own, so that adding another fault does not shift its choices. */
  readonly #random: Prng;
  #isStopped = false;
  #timesLeft: number;
  #requests = 0;

  constructor(options: DynamoDbFault) {
    const { kind, table = "", seed = 0, times = Infinity } = options;
    this.options = options;
    this.#operations = operationsOf(options);
    // Tests give several faults one seed, and those should not all choose the same requests.
    this.#random = Prng.fromNumber(hash52(`${seed} ${kind} ${table}`));
    this.#timesLeft = times;
  }

  get isActive(): boolean {
    return !this.#isStopped && this.#timesLeft > 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.copy = undefined;
  }

  /** Whether this fault could affect the entry. */
  matches({ action, form }: ItemRequest, entry: RequestEntry): boolean {
    const { kind, table = entry.table, index = entry.index } = this.options;
    if (!this.isActive || !this.#operations.includes(action)) return false;
    if (table !== entry.table || index !== entry.index) return false;
    if (kind === "lag") return entry.access === "eventual-read";
    if (kind === "conflict") return entry.access === "write" || form === "transaction";
    return kind !== "lost-reply" || entry.access === "write";
  }

  /**
   * Decides whether the request is affected, and if so uses up one of the fault's `times`. `open` has the positions of
   * the entries that no other fault has taken. The caller must pass the result to `record` or call `giveBack`.
   */
  choose(request: ItemRequest, open: readonly number[]): InjectedFault | undefined {
    const { kind, probability = 1 } = this.options;
    const matching = open.filter((at) => this.matches(request, request.entries[at]!));
    // DynamoDB processes at least one entry of a batch that succeeds, so a caller who repeats the rest makes progress.
    const countMax = kind === "unprocessed" ? Math.min(matching.length, open.length - 1) : matching.length;
    if (countMax < 1) return undefined;
    this.#requests++;
    if (!this.#random.chance(probability)) return undefined;
    this.#timesLeft--;
    const count = kind === "unprocessed" ? this.#random.between(1, countMax) : kind === "conflict" ? 1 : countMax;
    const chosen = this.#random.shuffled(matching).slice(0, count);
    const positions = matching.filter((at) => chosen.includes(at));
    const tables = [...new Set(positions.map((at) => request.entries[at]!.table))];
    return { request: this.#requests, operation: request.action, tables, positions };
  }

  record(injection: InjectedFault): void {
    if (this.injected.push(injection) > INJECTED_MAX) this.injected.shift();
  }

  /** For a chosen request that could not be affected after all. */
  giveBack(): void {
    this.#timesLeft++;
  }
}
