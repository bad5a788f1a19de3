/**
 * Describes each kind of request to tables, once. Other files ask the functions below instead of listing kinds.
 *
 * A new kind does not compile until it has a row here. Its `effect` then demands its evaluation in `serving/reading.ts`
 * or `serving/writing.ts`. Those are separate because a store loads this file even if its node evaluates nothing.
 */

import { hash52 } from "../../base/hash52.ts";
import { digestOf } from "./plain/operations.ts";
import type { Item, RequestOf, TableRequest } from "./table-request.ts";

/** A plain table that a request reads or writes, and the item if the request names one. */
export interface Touched {
  readonly table: string;
  readonly item?: Item;
}

interface Description<Request> {
  /**
   * A "read" is answered from committed rows. A "poll" is a read that may wait for changes. A "write" appends an entry
   * to the log. A "control" request is answered by `serving/requests.ts` without either.
   */
  readonly effect: "read" | "poll" | "write" | "control";
  /**
   * How the request reaches items, which decides its cost in capacity units: "keys" pays for each item that it names,
   * "page" for its whole page, and "dynamodb" what the DynamoDB engine counts. "other" requests are free.
   */
  readonly access: "keys" | "page" | "dynamodb" | "other";
  /** What a guest's rights must cover; see `guests/guest-rights.ts`. */
  readonly guests: "items" | "partition-key" | "table" | "never";
  /** The plain tables and items by which the request is routed to partitions. */
  readonly touches?: (request: Request) => readonly Touched[];
  /** Equal for a write and its retry. Required if the application may choose the operation id, and so reuse it. */
  readonly digest?: (request: Request) => number;
  /** Whether the request needs the DynamoDB engine although it is no call of DynamoDB's API. */
  readonly needsEngine?: (request: Request) => boolean;
}

type Kind = TableRequest["kind"];
type Descriptions = { readonly [Each in Kind]: Description<RequestOf<Each>> };

const wholeTable = ({ table }: { readonly table: string }): Touched[] => [{ table }];
/** The traits of the requests that manage tables. */
const ADMINISTRATIVE = { access: "other", guests: "never" } as const;

const KINDS = {
  get: {
    effect: "read",
    access: "keys",
    guests: "items",
    touches: ({ keys }) => keys.map(({ table, key }) => ({ table, item: key })),
  },
  query: {
    effect: "read",
    access: "page",
    guests: "partition-key",
    touches: wholeTable,
  },
  // Rules are not filters, and these two requests return the items of every partition key.
  scan: { effect: "read", access: "page", guests: "table", touches: wholeTable },
  changes: { effect: "poll", access: "other", guests: "table", touches: wholeTable },
  write: {
    effect: "write",
    access: "keys",
    guests: "items",
    touches: ({ writes }) => writes,
    digest: ({ writes }) => digestOf(writes),
  },
  batch: {
    effect: "write",
    access: "keys",
    guests: "items",
    touches: ({ writes }) => writes,
    digest: ({ kind, writes }) => hash52(`${kind} ${digestOf(writes)}`),
  },

  "dynamodb-read": { effect: "read", access: "dynamodb", guests: "never" },
  "dynamodb-write": {
    effect: "write",
    access: "dynamodb",
    guests: "never",
    digest: ({ action, body }) => hash52(`${action} ${body}`),
  },

  tables: { effect: "read", ...ADMINISTRATIVE },
  define: { effect: "write", ...ADMINISTRATIVE },
  drop: {
    effect: "write",
    ...ADMINISTRATIVE,
    digest: ({ kind, table, index }) => hash52(JSON.stringify([kind, table, index])),
  },

  export: { effect: "read", ...ADMINISTRATIVE },
  "restore-tables": {
    effect: "write",
    ...ADMINISTRATIVE,
    needsEngine: ({ tables }) => tables.some(({ typed }) => typed),
  },
  "restore-items": {
    effect: "write",
    ...ADMINISTRATIVE,
    touches: ({ target }) => (target.typed ? [] : [{ table: target.name }]),
    needsEngine: ({ target }) => target.typed,
  },
  stage: { effect: "write", ...ADMINISTRATIVE, needsEngine: ({ target }) => target.typed },
  archive: { effect: "control", ...ADMINISTRATIVE },

  catalog: { effect: "read", ...ADMINISTRATIVE },
  partition: { effect: "write", ...ADMINISTRATIVE },
  draw: { effect: "control", ...ADMINISTRATIVE },
  "set-votes": { effect: "write", ...ADMINISTRATIVE },
  resign: { effect: "control", ...ADMINISTRATIVE },

  "plan-recovery": { effect: "control", ...ADMINISTRATIVE },
  recover: { effect: "write", ...ADMINISTRATIVE },
  "left-behind": { effect: "read", ...ADMINISTRATIVE },
  "hand-in": { effect: "write", ...ADMINISTRATIVE },
} as const satisfies Descriptions;

/** The requests whose description has these traits. */
export type RequestWith<Traits> = RequestOf<
  { [Each in Kind]: (typeof KINDS)[Each] extends Traits ? Each : never }[Kind]
>;
export type ReadRequest = RequestWith<{ effect: "read" | "poll" }>;
export type WriteRequest = RequestWith<{ effect: "write" }>;
/** A transaction or a batch. */
export type WritesRequest = RequestWith<{ effect: "write"; access: "keys" }>;

type EventualRead = Extract<ReadRequest, { isEventual: boolean }> & { readonly isEventual: true };

const describe = ({ kind }: TableRequest) => KINDS[kind] as Description<TableRequest>;

/** Tests a trait of the request's kind, and narrows the request to the kinds that share it. */
export function has<Trait extends "effect" | "access" | "guests", Value extends Description<never>[Trait]>(
  request: TableRequest,
  trait: Trait,
  value: Value,
): request is RequestWith<Record<Trait, Value>> {
  return (describe(request)[trait] as string) === value;
}

export const isPoll = (request: TableRequest) => has(request, "effect", "poll");
export const isRead = (request: TableRequest): request is ReadRequest =>
  has(request, "effect", "read") || isPoll(request);
export const isWrite = (request: TableRequest) => has(request, "effect", "write");
export const writesItems = (request: TableRequest): request is WritesRequest =>
  isWrite(request) && has(request, "access", "keys");
export const isPage = (request: TableRequest) => has(request, "access", "page");
export const isDynamoDbCall = (request: TableRequest) => has(request, "access", "dynamodb");

export const needsEngine = (request: TableRequest): boolean =>
  isDynamoDbCall(request) || describe(request).needsEngine?.(request) === true;

export const touchedBy = (request: TableRequest): readonly Touched[] => describe(request).touches?.(request) ?? [];

/** Whether the leader must check the items that a guest writes; see `guests/item-checks.ts`. */
export const isChecked = (request: TableRequest): request is WritesRequest =>
  writesItems(request) && request.writer !== undefined;

/** Never 0, which stands for an unknown digest. Undefined if the application never chooses the operation id. */
export function digestOfRequest(request: TableRequest): number | undefined {
  const digest = describe(request).digest?.(request);
  return digest === 0 ? 1 : digest;
}

// The fields below mean the same in every kind that has them.

/** Whether any replica may answer from its own rows. */
export const isEventual = (request: TableRequest): request is EventualRead =>
  isRead(request) && "isEventual" in request && request.isEventual;

/** The id by which the leader recognizes a retry of the write. */
export const operationIdOf = (request: TableRequest): string | undefined =>
  "operation" in request ? request.operation : undefined;

/** An index that was committed before the write was first sent. */
export const sinceOf = (request: TableRequest): number | undefined =>
  isWrite(request) && "since" in request ? request.since : undefined;

/** Whether the caller must be told that a request without a reply may have taken effect. */
export const mayBeInDoubt = (request: TableRequest): boolean =>
  operationIdOf(request) !== undefined || request.kind === "recover";
