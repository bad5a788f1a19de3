/** The model's versions are log indexes. This reads the bumps in all logs, and translates what callers send and get. */

import type { Log } from "../../core/tables/raft/log.ts";
import { isBump } from "../../core/tables/recovery/item-versions.ts";
import type { FoundItem, TableRequest, TableResult } from "../../core/tables/table-request.ts";

export class Bumps {
  /** The index of each bump, by its version. */
  readonly #indexes = new Map<number, number>();

  /** Call this when a leader has been elected. */
  read(log: Log): void {
    for (let index = log.last.index; index > log.base.index && log.termAt(index) === log.last.term; index--)
      for (const [, text] of log.entry(index)!.rows.filter(isBump)) this.#indexes.set(Number(text), index);
  }

  inAsk(ask: TableRequest): TableRequest {
    if (this.#indexes.size === 0 || !("writes" in ask)) return ask;
    const writes = ask.writes.map((write) =>
      write.version ? { ...write, version: this.#indexOf(write.version) } : write,
    );
    return { ...ask, writes };
  }

  inResult(result: TableResult): TableResult {
    const indexed = <Found extends FoundItem>(found: Found) => ({ ...found, version: this.#indexOf(found.version) });
    if (result.outcome === "changes") return { ...result, changes: result.changes.map(indexed) };
    return result.outcome === "read" || result.outcome === "written"
      ? { ...result, items: result.items.map(indexed) }
      : result;
  }

  #indexOf(version: number): number {
    const first = Math.max(0, ...[...this.#indexes.keys()].filter((each) => each <= version));
    return version - first + (this.#indexes.get(first) ?? 0);
  }
}
