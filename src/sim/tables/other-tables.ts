/**
 * Hides the tables of other workloads from the model. Their entries and rows share the log of group 0, so Raft's
 * invariants still cover them, but only their own workload knows what they should contain.
 */

import { INDEXES, SETTINGS, parseAddress } from "../../core/tables/rows/address.ts";
import type { Entry, Row } from "../../core/tables/rows/entry.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { hasItems, subjectOf } from "./stored-state.ts";
import { type Reply, tablesOf } from "./table-requests.ts";

export class OtherTables {
  readonly #names: readonly string[];

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  get exist(): boolean {
    return this.#names.length > 0;
  }

  isAskedBy(ask: TableRequest): boolean {
    return this.exist && (ask.kind === "export" || tablesOf(ask).some((table) => this.#names.includes(table)));
  }

  /** The rows of the model's tables, with their settings. */
  hideIn(rows: readonly Row[]): readonly Row[] {
    if (!this.exist) return rows;
    return rows.filter((row) => {
      const { table } = parseAddress(row[0]);
      const subject = table === SETTINGS || table === INDEXES ? subjectOf(row) : table;
      return hasItems(subject) && !this.#names.includes(subject);
    });
  }

  hideInList(reply: Reply): Reply {
    if (reply.outcome !== "tables") return reply;
    return { ...reply, tables: reply.tables.filter(({ name }) => !this.#names.includes(name)) };
  }

  /** An entry that no caller of the model has asked for must leave the model's tables alone. */
  checkEntry({ rows }: Entry, index: number): void {
    const [row] = this.hideIn(rows.filter(([, , version]) => version === index));
    if (row !== undefined)
      throw new InvariantViolation(
        "linearizable",
        `entry ${index} matches no request, but writes ${JSON.stringify(row[0])}`,
      );
  }
}
