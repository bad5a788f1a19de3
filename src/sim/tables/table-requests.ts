/**
 * The requests that the model understands. A request to a typed table has the same form as one to a plain table, so
 * one workload and one model serve both. `typed-requests.ts` turns it into DynamoDB's JSON.
 */

import type {
  IndexSettings,
  TableRequest,
  TableFailure,
  TableReport,
  TableResult,
} from "../../core/tables/table-request.ts";

type RequestOf<Kind extends TableRequest["kind"]> = Extract<TableRequest, { kind: Kind }>;

interface Operation {
  readonly table: string;
  readonly operation: string;
}

/** For a typed table, "define" is CreateTable, which fails if the table exists. */
export type WriteRequest =
  | (RequestOf<"define"> & { readonly hasStream?: boolean })
  | RequestOf<"write" | "batch" | "drop">
  | ({ readonly kind: "add-index"; readonly index: string; readonly settings: IndexSettings } & Operation)
  | ({ readonly kind: "set-ttl"; readonly attribute: string; readonly isEnabled: boolean } & Operation);

/** DynamoDB's key conditions name their attributes, so a typed query has the `keys` that its caller expects. */
export type PageRequest = (RequestOf<"query"> & { readonly keys?: IndexSettings | undefined }) | RequestOf<"scan">;

/** With `isTyped`, the request is ListTables. */
export type ListRequest = RequestOf<"tables"> & { readonly isTyped?: boolean };

export type ReadRequest = RequestOf<"get"> | PageRequest | ListRequest;

export type Request = WriteRequest | ReadRequest | TableRequest;

/**
 * The result of a request, with DynamoDB's reply translated. Unlike other failures, DynamoDB's errors have a report.
 * "bare" is the reply to a retry whose log entry has been compacted.
 */
export type Reply =
  | TableResult
  | { readonly outcome: "failed"; readonly failure: TableFailure; readonly report: TableReport }
  | { readonly outcome: "bare"; readonly isError: boolean; readonly report: TableReport };

export const isWrite = (request: Request): request is WriteRequest =>
  "operation" in request && request.kind !== "dynamodb-write";

export const isRead = (request: Request): request is ReadRequest =>
  "isEventual" in request && request.kind !== "dynamodb-read";

/** The tables that the request names. */
export function tablesOf(request: Request): string[] {
  if (request.kind === "get") return request.keys.map(({ table }) => table);
  if ("writes" in request) return request.writes.map(({ table }) => table);
  return "table" in request ? [request.table] : [];
}
