/**
 * A server's archive of tables. It records their history, and runs the jobs of `archive-calls.ts`. Pages never load it.
 *
 * Limits: RUNNING_MAX jobs run at once, and the results of the last JOBS_MAX are remembered.
 */

import type { TableRestored } from "../../client/api.ts";
import { BoundedMap } from "../../base/bounded-map.ts";
import { TableRestoreError } from "../../base/errors.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { TYPED } from "../../core/tables/rows/address.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import type { Rows } from "../../core/tables/rows/rows.ts";
import { completeSettings } from "../../core/tables/plain/table-list.ts";
import type { ArchivePort } from "../../host/driver/tables-watch.ts";
import { INTERNALS, type StoreInternals } from "../../client/store/internals.ts";
import { type Job, type JobResult, OUTCOME_UNKNOWN } from "../../client/store/point-in-time/archive-calls.ts";
import { CorruptFile } from "./archive-files.ts";
import { BackupOperations } from "./backup-operations.ts";
import { type ArchiveParts, Recorder } from "./recorder.ts";
import { Restorer } from "./restorer.ts";
import type { TableImage } from "./table-image.ts";

const RUNNING_MAX = 32;
const JOBS_MAX = 1_024;
const SYNC_MS = 8_000;
const SYNC_POLL_MS = 20;

export class TableArchive implements ArchivePort {
  readonly #parts: ArchiveParts;
  readonly #recorder: Recorder;
  readonly #backups: BackupOperations;
  readonly #running = new Set<string>();
  /** Oldest first. */
  readonly #results = new BoundedMap<string, string>(JOBS_MAX);
  #restorer: Restorer | undefined;
  #replica: Replica | undefined;
  /** The log position of the last search for interrupted restores, and whether to search at the next commit. */
  #searched = { term: -1, index: 0, isDue: true };
  #isStopped = false;

  private constructor(parts: ArchiveParts) {
    this.#parts = parts;
    this.#recorder = new Recorder(parts);
    this.#backups = new BackupOperations(parts, {
      currentRows: () => this.#currentRows(),
      imageAt: (table, at) => this.#imageAt(table, at),
      restore: (...given) => this.#restorer!.restore(...given),
    });
  }

  static async open(parts: ArchiveParts): Promise<TableArchive> {
    const archive = new TableArchive(parts);
    await archive.#backups.load();
    await archive.#recorder.load();
    return archive;
  }

  /** `store` has this archive as its `tableArchive`. */
  attach(store: { readonly [INTERNALS]: StoreInternals }): void {
    this.#restorer = new Restorer(store[INTERNALS][0]);
  }

  observe(replica: Replica): void {
    this.#recorder.observe((this.#replica = replica));
    const { rows, commitIndex: index } = replica.log;
    if (this.#restorer === undefined || this.#isStopped || index === this.#searched.index) return;
    const term = replica.log.termAt(index) ?? 0;
    if (!this.#searched.isDue && term === this.#searched.term) return;
    // A server that has just started learns only from a leader which of its entries are committed.
    this.#searched = { term, index, isDue: this.#restorer.abortOrphans(rows) || !replica.reachesLeader };
  }

  poll(id: string, job: string | undefined): string | undefined {
    if (this.#results.has(id)) return this.#results.get(id);
    if (this.#isStopped || (job === undefined && !this.#running.has(id)))
      return textOf({ reason: "interrupted", message: `The server was stopped. ${OUTCOME_UNKNOWN}` });
    if (this.#running.has(id)) return undefined;
    if (this.#running.size >= RUNNING_MAX || this.#restorer === undefined)
      return textOf({ reason: "unavailable", message: "The server is busy. Nothing was changed. Retry later." });
    this.#running.add(id);
    void this.#run(id, job!);
    return undefined;
  }

  /** Ends the waiting of callers, so that a long restore does not delay the server's shutdown. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Call this while the data folder is still locked. Running restores end when the store closes. */
  async close(): Promise<void> {
    this.stop();
    await Promise.allSettled([this.#recorder.close(), ...this.#backups.writing]);
  }

  async #run(id: string, job: string): Promise<void> {
    // This leaves the node's step, and lets the millisecond in which the caller made the request end.
    await this.#restorer!.sender.pause(2);
    this.#recorder.readers++;
    const result = await this.#evaluate(job).then(
      (value) => ({ value }),
      (error: unknown) => this.#failureOf(error),
    );
    this.#recorder.readers--;
    this.#searched.isDue = true;
    this.#running.delete(id);
    this.#results.set(id, textOf(result));
  }

  async #evaluate(text: string): Promise<unknown> {
    const job = JSON.parse(text) as Job;
    if (job.type === "dynamodb") return this.#backups.answer(job);
    if (job.type === "restore") return this.#restore(job);
    await this.#recordUpToNow();
    return this.#recorder.spansOf(job.table);
  }

  #failureOf(error: unknown): JobResult {
    if (error instanceof TableRestoreError) return { reason: error.reason, message: error.message };
    if (!(error instanceof CorruptFile))
      return { reason: "interrupted", message: `The server failed (${String(error)}). ${OUTCOME_UNKNOWN}` };
    const message = `${error.message}. No table was created. Check the disk, and choose another moment or backup.`;
    this.#parts.notice(message);
    void this.#recorder.flush();
    return { reason: "corrupt", message };
  }

  async #restore({ from, to, at, keepExpired }: Extract<Job, { type: "restore" }>): Promise<TableRestored> {
    const image = await this.#imageAt(from, at);
    const settings = { ...completeSettings(from, image.settings), ...(keepExpired && { expires: undefined }) };
    const target = { name: to, typed: false, settings: JSON.stringify(settings) };
    const clock = keepExpired ? at : Math.max(at, this.#parts.clock.wall());
    let expired = 0;
    const items = await this.#restorer!.restore(target, image.pages, ([, , , expiresAt]) => {
      if (expiresAt > at && expiresAt <= clock) expired++;
      return expiresAt === 0 || expiresAt > clock;
    });
    return { items, expired };
  }

  async #imageAt(table: string, at: Millis): Promise<TableImage> {
    await this.#recordUpToNow();
    const segment = this.#recorder.segmentAt(table, at);
    if (segment !== undefined) return segment.imageAt(at);
    const [name, spans] = [table.replace(TYPED, ""), this.#recorder.spansOf(table)];
    if (spans.length === 0) {
      const advice = "Check the name, and that its history is turned on.";
      throw new TableRestoreError("no-history", `No history of "${name}" is kept. Nothing was changed. ${advice}`);
    }
    const [before, after] = [spans.findLast(([, end]) => end <= at)?.[1], spans.find(([start]) => start > at)?.[0]];
    const where =
      before === undefined ? "before the start of" : after === undefined ? "after the end of" : "in a gap in";
    const nearest = [before && before - 1, after].filter((each) => each !== undefined).map(dateOf);
    throw new TableRestoreError(
      "not-covered",
      `${dateOf(at)} is ${where} the history of "${name}". Nothing was changed. The nearest restorable moment is ` +
        `${nearest.join(" or ")}.`,
    );
  }

  /** Without a leader, the history simply ends at the last entry that this server has. */
  async #recordUpToNow(): Promise<void> {
    await this.#currentRows().catch(() => {});
    await this.#recorder.flush();
  }

  /** Commits an entry that changes nothing, and waits for it. Its time proves that no earlier write is missing here. */
  async #currentRows(): Promise<Rows> {
    const { sender } = this.#restorer!;
    const end = sender.endOf({ timeoutMs: SYNC_MS });
    const written = await sender
      .write<"written">({}, end, (id) => ({ kind: "restore-tables", tables: [], ...id }))
      .catch(() => undefined);
    while (written !== undefined && end.leftMs > 0 && !this.#isStopped) {
      const { log, era, isDoubtful } = this.#replica!;
      if (!log.hasRows || isDoubtful) break;
      if (era === written.report.era && log.commitIndex >= written.report.index) return log.rows;
      await sender.pause(SYNC_POLL_MS);
    }
    const message = "The server has no current copy of the tables. Nothing was changed. Retry when they have a leader.";
    throw new TableRestoreError("unavailable", message);
  }
}

const textOf = (result: JobResult): string => JSON.stringify(result);
const dateOf = (at: Millis): string => new Date(at).toISOString();
