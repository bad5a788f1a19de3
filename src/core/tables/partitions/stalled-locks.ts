/**
 * Lets reads pass the locks of a group whose only voter cannot write. Such locks stay until the disk works again, so
 * each read asks the home groups instead. An undecided transaction is ordered after the read. A committed one is
 * finished in the uncommitted log, and the read sees its items.
 *
 * Limits: one task for each waiting read, and one copy of the list of rows.
 *
 * The `version` of an item that was read this way may change if the server restarts before the disk works again. An
 * export does not pass the locks.
 */

import type { Decision, PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import { viewOf } from "../rows/row-view.ts";
import { Rows } from "../rows/rows.ts";
import type { TableRequest } from "../table-request.ts";
import type { PartitionStep } from "./partition-request.ts";
import { type Task, type Tasks, callAll, isFailed } from "./tasks.ts";
import { INTENTS, intentIn, operationOf, resolveRequest } from "./transaction-rows.ts";

const RETRY_MS = 500;

export class StalledLocks {
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  readonly #tasks: Tasks;
  readonly #decisionOf: (step: PartitionStep) => Decision;
  /** The commit index at which each read has asked the home groups, and whether all have answered. */
  readonly #asked = new WeakMap<TableRequest, { readonly index: number; isAnswered: boolean }>();
  #copy: { readonly id: string; readonly rows: Rows } | undefined;

  constructor(replica: Replica, pending: PendingEntries, tasks: Tasks, decisionOf: (step: PartitionStep) => Decision) {
    this.#replica = replica;
    this.#pending = pending;
    this.#tasks = tasks;
    this.#decisionOf = decisionOf;
  }

  /** The committed rows, with the items of the transactions that only this group has still to store. */
  get rows(): Rows {
    const { log, disk } = this.#replica;
    const finished = (disk.isFailing ? this.#intents : [])
      .flatMap(({ items }) => items)
      .map(({ address }) => this.#pending.rows.get(address))
      .filter((row) => row !== undefined);
    const id = `${log.commitIndex} ${finished.length}`;
    if (finished.length === 0) this.#copy = undefined;
    else if (this.#copy?.id !== id)
      this.#copy = { id, rows: new Rows(0, [{ rows: [...log.rows.all(), ...finished], outcomes: [], entries: [] }]) };
    return this.#copy?.rows ?? log.rows;
  }

  /** Whether the read may be served from `rows` in this step. */
  mayPass(read: TableRequest): boolean {
    const index = this.#replica.log.commitIndex;
    const asked = this.#asked.get(read);
    if (asked?.index === index) return asked.isAnswered;
    const asking = { index, isAnswered: this.#open.length === 0 };
    this.#asked.set(read, asking);
    if (!asking.isAnswered) this.#tasks.start(this.#askHomes(read, asking));
    return asking.isAnswered;
  }

  /** An uncommitted intent does not count: its coordinator has had no reply, so nothing is decided. */
  get #intents() {
    return [...viewOf(this.#replica.log.rows).within(INTENTS)].flatMap((row) => {
      const intent = intentIn(row);
      return intent === undefined ? [] : { ...intent, id: row[0].slice(INTENTS.length) };
    });
  }

  get #open() {
    return this.#intents.filter(({ id }) => !this.#pending.rows.has(INTENTS + id));
  }

  *#askHomes(read: TableRequest, asking: { isAnswered: boolean }): Task {
    const { host } = this.#replica;
    const open = this.#open;
    const outcomes = yield* callAll<"written">(
      host,
      open.map(({ id, home, since }) => [home, resolveRequest(id, since, true)]),
    );
    for (const [i, { id }] of open.entries()) {
      const [outcome, operation] = [outcomes[i]!, operationOf(id, "finish")];
      if (isFailed(outcome) || outcome.failed !== undefined || this.#pending.indexOf(operation) !== undefined) continue;
      const step = { type: "finish", id, commits: true, receipt: outcome.items[0]?.text } as const;
      this.#pending.append({ ...this.#decisionOf(step), operation });
    }
    asking.isAnswered = !outcomes.some(isFailed);
    if (asking.isAnswered) return;
    yield { at: host.now + RETRY_MS };
    this.#asked.delete(read);
  }
}
