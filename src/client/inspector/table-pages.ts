/**
 * Lists tables and reads pages of their items. All reads are eventual, so any replica serves them, even without a
 * majority.
 */

import type { Store, TableInfo } from "../api.ts";
import { NoTableError } from "../../base/errors.ts";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import { type KeyPart, TABLE_NAME, type TableRequest, type TableResult } from "../../core/tables/table-request.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { hasHeardOfTables, mayHaveTables } from "../store/backup/table-signs.ts";
import { knownRefusal } from "../store/tables/table-denials.ts";
import { tableError } from "../store/tables/table-errors.ts";
import { type ListPage, PAGE_ENTRIES, internalsOf } from "./inspected-store.ts";

export interface ItemEntry {
  /** The partition key and the sort key. Undefined for a guest, which cannot read the table's settings. */
  readonly key?: readonly unknown[] | undefined;
  /** The item as JSON. */
  readonly text: string;
  /** Undefined in a typed table. */
  readonly version?: number;
}

export interface ItemQuery {
  readonly table: string;
  /** Needed only if a plain table and a typed table have this name. */
  readonly typed?: boolean | undefined;
  readonly partition?: KeyPart | undefined;
  readonly after?: string | undefined;
}

/** `settings` are the table's, as JSON, if they can be read. */
type ItemPage = ListPage<ItemEntry, string> & { readonly settings?: string | undefined };

const UNLISTED = "These are the tables that this page has opened or that its role names. Enter the name of any other.";

/** With `gaps`, the tables are only those that this node knows by name. */
export async function listTables(
  store: Store,
  signal: AbortSignal,
): Promise<{ readonly tables: readonly TableInfo[]; readonly gaps: readonly string[] }> {
  const [host, , opened] = internalsOf(store);
  const guest = host.guest();
  let why = "A guest cannot list tables.";
  try {
    if (guest === undefined)
      return { tables: mayHaveTables(host) ? await store.tables({ reads: "eventual", signal }) : [], gaps: [] };
  } catch (error) {
    signal.throwIfAborted();
    why = error instanceof Error ? error.message : String(error);
  }
  const patterns = guest?.rights?.allowed("read-table") ?? [];
  const names = new Set([...opened.keys(), ...patterns.map((pattern) => pattern.split("/")[0]!)]);
  const valid = [...names].filter((name) => TABLE_NAME.test(name)).sort();
  return { tables: valid.map((name) => ({ name, typed: false })), gaps: [why, UNLISTED] };
}

/** Reads the items with one partition key, or else all items. */
export async function readItems(store: Store, query: ItemQuery, signal: AbortSignal): Promise<ItemPage> {
  const [host] = internalsOf(store);
  const { table, partition, after } = query;
  host.assertOpen();
  const { tables, gaps } = await listTables(store, signal);
  const info = tables.find(({ name, typed }) => name === table && typed === (query.typed ?? typed));
  if (info?.typed === true) return readTyped(store, query, signal);
  if (!TABLE_NAME.test(table))
    throw new InvalidArgumentError('The name of a table has 1 to 64 letters, digits, "_", "." and "-".');
  if (gaps.length === 0 && info === undefined) throw new NoTableError(`There is no table "${table}".`);
  // In a cluster without tables, a member's read would create their Raft group for good. A guest's creates nothing.
  if (gaps.length > 0 && host.guest() === undefined && !hasHeardOfTables(host)) throw new Error(gaps[0]);
  const paging = { table, after, limit: PAGE_ENTRIES, isEventual: true };
  const { items, next } = await ask<"read">(
    store,
    partition === undefined ? { kind: "scan", ...paging } : { kind: "query", ...paging, partition, isReverse: false },
    signal,
  );
  const settings = info?.settings;
  const names = settings && [settings.partition, ...(settings.sort === undefined ? [] : [settings.sort])];
  const entries = items.map(({ text = "", version }) => {
    const item = JSON.parse(text) as Record<string, unknown>;
    return { key: names?.map((name) => item[name]), text, version };
  });
  const isStale = store.status.tables?.available === false;
  const stale = isStale ? ["No majority is reachable, so items may be out of date."] : [];
  return { entries, next, gaps: stale, settings: JSON.stringify(settings) };
}

type TypedItem = Record<string, Record<string, unknown>>;
interface TypedDescription {
  readonly KeySchema: readonly { readonly AttributeName: string }[];
  readonly AttributeDefinitions: readonly { readonly AttributeName: string; readonly AttributeType: string }[];
}

async function readTyped(store: Store, { table, partition, after }: ItemQuery, signal: AbortSignal): Promise<ItemPage> {
  const call = async <Response>(action: string, request: object): Promise<Response> => {
    const body = JSON.stringify({ TableName: table, ...request });
    const reply = await ask<"dynamodb">(
      store,
      { kind: "dynamodb-read", action, body, isEventual: true, atLeast: 0 },
      signal,
    );
    const response = JSON.parse(reply.body!) as Response & { readonly message?: string };
    if (reply.isError) throw new Error(response.message);
    return response;
  };
  const { KeySchema, AttributeDefinitions } = (await call<{ Table: TypedDescription }>("DescribeTable", {})).Table;
  const names = KeySchema.map(({ AttributeName }) => AttributeName);
  const type = AttributeDefinitions.find(({ AttributeName }) => AttributeName === names[0])!.AttributeType;
  const { Items, LastEvaluatedKey } = await call<{ Items: TypedItem[]; LastEvaluatedKey?: TypedItem }>(
    partition === undefined ? "Scan" : "Query",
    {
      Limit: PAGE_ENTRIES,
      ExclusiveStartKey: after && (JSON.parse(after) as unknown),
      ...(partition !== undefined && {
        KeyConditionExpression: "#key = :key",
        ExpressionAttributeNames: { "#key": names[0] },
        ExpressionAttributeValues: { ":key": { [type]: String(partition) } },
      }),
    },
  );
  const entries = Items.map((item) => ({ key: names.map((name) => item[name]), text: JSON.stringify(item) }));
  const next = LastEvaluatedKey && JSON.stringify(LastEvaluatedKey);
  return { entries, next, settings: JSON.stringify({ KeySchema, AttributeDefinitions }) };
}

/** Bypasses the application's table handles, whose results have neither the stored text nor versions. */
async function ask<Name extends TableResult["outcome"]>(store: Store, request: TableRequest, signal: AbortSignal) {
  const [host] = internalsOf(store);
  const guest = host.guest();
  const refusal = guest && knownRefusal(guest, request);
  if (refusal !== undefined) throw refusal;
  const result = await host.driver().table(request, defaultConfig.requestTimeoutMs, signal, Infinity);
  if (result.outcome === "failed") throw tableError(result.failure, request, guest);
  return result as Extract<TableResult, { outcome: Name }>;
}
