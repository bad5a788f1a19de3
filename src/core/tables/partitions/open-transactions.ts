/**
 * The intents and decisions that a leader's group holds. It tells which items are locked, and completes the
 * transactions whose coordinator has disappeared.
 *
 * Limits: one task for each open transaction.
 */

import type { Row } from "../rows/entry.ts";
import type { PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import { linksOf } from "../raft/slow-links.ts";
import { type Task, type Tasks, call, callAll, isFailed } from "./tasks.ts";
import {
  DECISIONS,
  INTENTS,
  type Intent,
  RECEIPTS,
  finishRequest,
  intentIn,
  participantsIn,
  resolveRequest,
} from "./transaction-rows.ts";

/** How long a transaction is left to its coordinator. */
const PATIENCE_MS = 2_000;
const RETRY_MS = 1_000;

export class OpenTransactions {
  /** The locked addresses. A lock lasts from when its intent is appended until its removal is committed. */
  readonly locks = new Set<string>();
  /** The number of intents, and of decisions that a participant may still need. */
  intents = 0;
  decisions = 0;
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  readonly #tasks: Tasks;
  readonly #isCopied: (index: number) => boolean;

  /** All entries of earlier leaders must be committed. */
  constructor(replica: Replica, pending: PendingEntries, tasks: Tasks, isCopied: (index: number) => boolean) {
    this.#isCopied = isCopied;
    this.#replica = replica;
    this.#pending = pending;
    this.#tasks = tasks;
    this.onAppended([...pending.view.within(INTENTS), ...pending.view.within(DECISIONS)]);
  }

  onAppended(rows: readonly Row[]): void {
    for (const row of rows) {
      const [address, text] = row;
      const intent = text !== null && address.startsWith(INTENTS) ? intentIn(row) : undefined;
      if (intent !== undefined) {
        this.intents++;
        for (const item of intent.items) this.locks.add(item.address);
        this.#tasks.start(this.#unlock(address, intent));
        this.#tasks.start(this.#resolve(address, intent));
      } else if (text !== null && address.startsWith(DECISIONS)) {
        this.decisions++;
        this.#tasks.start(this.#deliver(row));
      }
    }
  }

  #isGone(address: string): boolean {
    return !this.#pending.rows.has(address) && this.#replica.log.rows.get(address) === undefined;
  }

  *#unlock(address: string, { items }: Intent): Task {
    yield { until: () => this.#isGone(address) };
    for (const item of items) this.locks.delete(item.address);
    this.intents--;
  }

  /** Asks the home group for the outcome. Until that group answers, the items must stay locked. */
  *#resolve(address: string, { home, since }: Intent): Task {
    const { host } = this.#replica;
    const id = address.slice(INTENTS.length);
    for (let waitMs = PATIENCE_MS; ; waitMs = RETRY_MS) {
      const wasPending = this.#pending.rows.has(address);
      yield { at: host.now + waitMs, until: () => this.#isGone(address) };
      if (this.#isGone(address)) return;
      // Asking aborts an undecided transaction, whose intent or next step may still be crossing a slow link.
      const { movedAt, toldAt } = linksOf(host);
      if (host.now - Math.max(toldAt, wasPending ? movedAt : -Infinity) < PATIENCE_MS) continue;
      const outcome = yield* call<"written">(host, home, resolveRequest(id, since));
      // A group is retired only after it has delivered all its decisions.
      if (isFailed(outcome) && !host.partitions!.isRetired(home)) continue;
      const commits = !isFailed(outcome) && outcome.failed === undefined;
      yield* call(host, host.groupNumber!, finishRequest(id, commits, commits ? outcome.items[0]?.text : undefined));
    }
  }

  /** Deletes the decision once every participant has confirmed that it has applied its share. */
  *#deliver(row: Row): Task {
    const { host, log } = this.#replica;
    const id = row[0].slice(DECISIONS.length);
    const request = finishRequest(id, true, this.#pending.view.at(RECEIPTS + id)?.[1] ?? undefined);
    yield { until: () => log.commitIndex >= row[2] };
    for (let groups = participantsIn(row); groups.length > 0;) {
      yield { at: host.now + RETRY_MS };
      if (!this.#isCopied(row[2])) continue;
      const results = yield* callAll(
        host,
        groups.map((group) => [group, request]),
      );
      groups = groups.filter((group, i) => isFailed(results[i]!) && !host.partitions!.isRetired(group));
    }
    this.#pending.append({ rows: [[row[0], null, log.last.index + 1, 0]] });
    this.decisions--;
  }
}
