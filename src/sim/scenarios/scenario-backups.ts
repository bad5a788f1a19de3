/** Implements the commands `export` and `restore` of a scenario, for plain tables. */

import { parseAddress, tablePrefix } from "../../core/tables/rows/address.ts";
import type { Row } from "../../core/tables/rows/entry.ts";
import { viewOf } from "../../core/tables/rows/row-view.ts";
import { Rows } from "../../core/tables/rows/rows.ts";
import { completeSettings } from "../../core/tables/plain/table-list.ts";
import type { Item, TableRequest, TableReport } from "../../core/tables/table-request.ts";
import type { Reply } from "../tables/table-requests.ts";
import { formatItem } from "../tables/table-transcript.ts";

interface BackupCaller {
  send(request: TableRequest): Reply | undefined;
  operation(): { readonly operation: string; readonly since: number };
}

export class ScenarioBackups {
  /** The rows of the last export so far. */
  #rows: Row[] = [];
  #id = "";
  #next: number | undefined;

  run([verb, word = "", option]: readonly string[], caller: BackupCaller): void {
    if (verb === "export") this.#export(caller, word);
    else this.#restore(caller, word, option === "replace");
  }

  /** Reads the first page of a new export, or with "rest" all further pages of the last one. */
  #export(caller: BackupCaller, word: string): void {
    if (word !== "rest") [this.#rows, this.#id, this.#next] = [[], caller.operation().operation, 0];
    do {
      const page = caller.send({ kind: "export", id: this.#id, from: this.#next });
      if (page?.outcome !== "rows") return;
      if (page.snapshots !== undefined) return this.#readSnapshots(caller, page.snapshots);
      this.#rows.push(...page.rows);
      this.#next = page.next;
    } while (word === "rest" && this.#next !== undefined);
  }

  /** With partitioned tables, the first reply has no rows, and names a snapshot in each group instead. */
  #readSnapshots(caller: BackupCaller, { id, reports }: { id: string; reports: readonly TableReport[] }): void {
    for (const { group = 0 } of reports)
      for (let from: number | undefined = 0; from !== undefined;) {
        const page = caller.send({ kind: "export", id, group, from });
        if (page?.outcome !== "rows") return;
        this.#rows.push(...page.rows);
        from = page.next;
      }
  }

  #restore(caller: BackupCaller, name: string, replaces: boolean): void {
    const view = viewOf(new Rows(0, [{ rows: this.#rows, outcomes: [], entries: [] }]));
    const target = { name, typed: false, settings: JSON.stringify(completeSettings(name, view)) };
    const items = [...view.within(tablePrefix(name))].map(([, text]) => text!);
    if (caller.send({ kind: "restore-tables", tables: [target], ...caller.operation() })?.outcome === "written")
      caller.send({ kind: "restore-items", target, items, adds: true, replaces, ...caller.operation() });
  }

  exported(table: string): string {
    const rows = this.#rows.filter(([address]) => parseAddress(address).table === table);
    return rows.map(([, text]) => formatItem(JSON.parse(text!) as Item)).join(", ") || "nothing";
  }
}
