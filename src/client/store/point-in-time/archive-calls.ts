/**
 * Runs jobs on the archives of the cluster's servers, from any node. A job can take minutes, so the caller starts it
 * and then polls for its result. The time limit applies to each poll.
 */

import type { RequestOptions } from "../../api.ts";
import { TableRestoreError } from "../../../base/errors.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { DynamoDbCall } from "../../../core/tables/table-request.ts";
import type { TableSender } from "../tables/table-sender.ts";
import { type Span, union } from "./spans.ts";

const POLL_MS_MAX = 250;

export type Job =
  /** `table` is the name as it appears in addresses. */
  | { readonly type: "spans"; readonly table: string }
  | {
      readonly type: "restore";
      readonly from: string;
      readonly to: string;
      readonly at: Millis;
      readonly keepExpired: boolean;
    }
  | ({ readonly type: "dynamodb" } & DynamoDbCall);

export type JobResult<Value = unknown> = { readonly value: Value } | Pick<TableRestoreError, "reason" | "message">;

/** Another server may succeed after these failures. The one that says most about the request comes first. */
const LOCAL_REASONS: readonly TableRestoreError["reason"][] = ["corrupt", "unavailable", "not-covered", "no-history"];

export const OUTCOME_UNKNOWN =
  "A restore or backup that had begun is either complete or absent, never partial. Check which, and retry.";

export class ArchiveCalls {
  readonly #sender: TableSender;
  readonly #id: string;
  readonly #options: RequestOptions;

  /** A server runs the job of one `id` once. */
  constructor(sender: TableSender, id: string, options: RequestOptions) {
    this.#sender = sender;
    this.#id = id;
    this.#options = options;
  }

  /** Tries one server after another. */
  async onAny<Value>(job: Job): Promise<Value> {
    const failures = [];
    for (const server of await this.#servers()) {
      const result = await this.#run<Value>(server, job);
      if ("value" in result || !LOCAL_REASONS.includes(result.reason)) return valueOf(result);
      failures.push(result);
    }
    return valueOf<Value>(
      failures.sort((a, b) => LOCAL_REASONS.indexOf(a.reason) - LOCAL_REASONS.indexOf(b.reason))[0]!,
    );
  }

  async onAll<Value>(job: Job): Promise<JobResult<Value>[]> {
    return Promise.all((await this.#servers()).map((server) => this.#run<Value>(server, job)));
  }

  /** The moments that the reachable servers can restore. */
  async spansOf(table: string): Promise<Span[]> {
    const results = await this.onAll<Span[]>({ type: "spans", table });
    const spans = union(results.flatMap((result) => ("value" in result ? result.value : [])));
    // "No history" is the answer only if every server says so.
    return spans.length > 0 ? spans : results.flatMap(valueOf);
  }

  async #servers(): Promise<NodeId[]> {
    const { body } = await this.#sender.ask<"archive">({ kind: "archive", id: this.#id }, this.#options);
    const servers = JSON.parse(body!) as NodeId[];
    if (servers.length > 0) return servers;
    throw new TableRestoreError(
      "no-server",
      "The history and the backups of tables are kept by a server, and this cluster has none that supports them. " +
        "Nothing was changed. Start a server, or use `export`.",
    );
  }

  async #run<Value>(server: NodeId, job: Job): Promise<JobResult<Value>> {
    const [sender, options] = [this.#sender, this.#options];
    for (let polls = 0; ; polls++) {
      const ask = {
        kind: "archive",
        server,
        id: this.#id,
        job: polls === 0 ? JSON.stringify(job) : undefined,
      } as const;
      const result = await sender.send(ask, options.signal, sender.endOf(options));
      if (result.outcome !== "archive") {
        const message = `The server ${server.slice(0, 6)} did not answer. ${OUTCOME_UNKNOWN}`;
        return { reason: polls === 0 ? "unavailable" : "interrupted", message };
      }
      if (result.body !== undefined) return JSON.parse(result.body) as JobResult<Value>;
      await sender.pause(Math.min(POLL_MS_MAX, 10 * (polls + 1)));
    }
  }
}

export function valueOf<Value>(result: JobResult<Value>): Value {
  if ("value" in result) return result.value;
  throw new TableRestoreError(result.reason, result.message);
}
