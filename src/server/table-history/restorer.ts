/** Writes a table's image into a new table, by the steps of `core/tables/point-in-time/staged-restore.ts`. */

import { toHex } from "../../base/bytes.ts";
import { TableRestoreError } from "../../base/errors.ts";
import { SETTINGS, TYPED, parseAddress } from "../../core/tables/rows/address.ts";
import type { Row } from "../../core/tables/rows/entry.ts";
import { isRestoreMarker, jobIn } from "../../core/tables/point-in-time/restore-marker.ts";
import type { Rows } from "../../core/tables/rows/rows.ts";
import type { ArchivedTable, TableRequest } from "../../core/tables/table-request.ts";
import type { StoreHost } from "../../client/store/parts.ts";
import { OUTCOME_UNKNOWN } from "../../client/store/point-in-time/archive-calls.ts";
import { tableError } from "../../client/store/tables/table-errors.ts";
import { TableSender } from "../../client/store/tables/table-sender.ts";
import { type TableImage, itemsOf } from "./table-image.ts";

/** Long enough for several elections. */
const STEP_MS = 20_000;

type Step = Extract<TableRequest, { kind: "stage" }>["step"];

export class Restorer {
  readonly sender: TableSender;
  readonly #host: StoreHost;
  /** The jobs that are running or being aborted. */
  readonly #active = new Set<string>();

  constructor(host: StoreHost) {
    this.#host = host;
    this.sender = new TableSender(host);
  }

  /** Returns the number of items. */
  async restore(target: ArchivedTable, pages: TableImage["pages"], keeps: (row: Row) => boolean): Promise<number> {
    const { node, random } = this.#host.parts();
    const job = node + toHex(random(16));
    let steps = 0;
    const run = async (step: Step, items?: string[]): Promise<void> => {
      if (await this.#send(step, job, target, steps++, items)) return;
      const table = `The table "${target.name}"`;
      if (step !== "begin")
        throw new TableRestoreError("failed", `${table} was not restored: a drop or a recovery cancelled it. Retry.`);
      const message = `${table} already exists, or is being restored. Nothing was changed. Choose another name.`;
      throw new TableRestoreError("exists", message);
    };
    this.#active.add(job);
    try {
      await run("begin");
      let count = 0;
      for await (const page of pages) {
        const items = page.filter(keeps).map(([, text]) => text!);
        if (items.length > 0) await run("items", items);
        count += items.length;
      }
      await run("finish");
      return count;
    } catch (error) {
      await this.#send("abort", job, target).catch(() => void this.#abortPatiently(job, target));
      throw error;
    } finally {
      this.#active.delete(job);
    }
  }

  /** Drops what this server's interrupted restores have left. Returns whether it has any unfinished restore. */
  abortOrphans(rows: Rows): boolean {
    const { node } = this.#host.parts();
    const markers = itemsOf(rows, SETTINGS).filter((row) => isRestoreMarker(row) && jobIn(row).startsWith(node));
    for (const marker of markers) {
      const [job, stored] = [jobIn(marker), String(parseAddress(marker[0]).key[0])];
      if (this.#active.has(job)) continue;
      this.#active.add(job);
      const target = { name: stored.replace(TYPED, ""), typed: stored.startsWith(TYPED), settings: "" };
      void this.#abortPatiently(job, target).then(() => this.#active.delete(job));
    }
    return markers.length > 0;
  }

  /** Waits for a leader until the store closes, because in idle tables no commit would prompt another attempt. */
  async #abortPatiently(job: string, target: ArchivedTable): Promise<void> {
    for (;;)
      try {
        await this.sender.pause();
        await this.#send("abort", job, target);
        return;
      } catch (error) {
        if (!(error instanceof TableRestoreError) || error.reason !== "interrupted") return;
      }
  }

  /** Returns whether the step was applied. */
  async #send(step: Step, job: string, target: ArchivedTable, number = 0, items: string[] = []): Promise<boolean> {
    const { random } = this.#host.parts();
    const request = { kind: "stage", step, number, job, target, items, operation: toHex(random(16)) } as const;
    for (const end = this.sender.endOf({}, STEP_MS); end.leftMs > 0; await this.sender.pause()) {
      const result = await this.sender.send(request, undefined, end);
      if (result.outcome === "written") return result.failed === undefined;
      if (result.outcome === "failed" && !["no-majority", "not-ready", "overloaded"].includes(result.failure.code))
        throw new TableRestoreError(
          "failed",
          `The table was not restored. ${tableError(result.failure, request).message}`,
        );
    }
    throw new TableRestoreError("interrupted", `The server reached no leader of the tables. ${OUTCOME_UNKNOWN}`);
  }
}
