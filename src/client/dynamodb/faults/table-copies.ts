/**
 * Copies of the tables, on which the injector runs the engine itself. They are read as for an export, so the replicas
 * need no code for faults, and a copy includes the writes of every client.
 *
 * Limits: reading a copy needs the leader. A stale copy holds all items of its tables in memory.
 */

import { type TypedTable, findTable, settingsAddressOf } from "../../../core/dynamodb/catalog/table.ts";
import { engine } from "../../../core/dynamodb/engine.ts";
import { DynamoDbError } from "../../../core/dynamodb/errors.ts";
import { tokenAddress } from "../../../core/dynamodb/items/request-tokens.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { SETTINGS, TYPED, tablePrefix } from "../../../core/tables/rows/address.ts";
import type { Row } from "../../../core/tables/rows/entry.ts";
import { viewOf } from "../../../core/tables/rows/row-view.ts";
import { Rows } from "../../../core/tables/rows/rows.ts";
import type { DynamoDbCall, DynamoDbReply } from "../../../core/tables/table-request.ts";
import { readRows } from "../../store/backup/table-export.ts";
import type { StoreHost } from "../../store/parts.ts";
import { isRead } from "../calls.ts";
import type { ItemRequest } from "./request-entries.ts";

const TIMEOUT_MS: Millis = 10_000;
/** A request with another name or with more tables is invalid, which the engine finds without their settings. */
const TABLE_NAME = /^[\w.-]{1,255}$/;
const TABLES_MAX = 100;
/** Other errors, such as a failed condition, depend on the stored items. */
const INVALID = /^\{"__type":"[^"#]*#(Validation|Serialization|ResourceNotFound|IdempotentParameterMismatch)Exception"/;

const pageOf = (rows: readonly Row[]) => ({ rows, outcomes: [], entries: [] });

async function rowsWithin(host: StoreHost, prefixes: readonly string[], signal?: AbortSignal): Promise<Row[]> {
  const read = (await readRows(host, TIMEOUT_MS, signal, prefixes)) ?? [];
  if (Array.isArray(read)) return read.filter(([address]) => prefixes.some((prefix) => address.startsWith(prefix)));
  throw new DynamoDbError(
    "ServiceUnavailable",
    `The tables cannot be read for a fault. ${read.why} Nothing was changed.`,
  );
}

/** The tables of one request as they are now, without their items. */
export class EmptyTables {
  readonly rows: Rows;
  readonly wall: Millis;

  private constructor(rows: readonly Row[], wall: Millis) {
    this.rows = new Rows(0, [pageOf(rows)]);
    this.wall = wall;
  }

  static async readFor(request: ItemRequest, host: StoreHost, signal?: AbortSignal): Promise<EmptyTables> {
    const names = new Set(request.entries.map(({ table }) => table).filter((name) => TABLE_NAME.test(name)));
    const addresses = [...names].slice(0, TABLES_MAX).map(settingsAddressOf);
    const token = request.input["ClientRequestToken"];
    if (typeof token === "string") addresses.push(tokenAddress(token));
    return new EmptyTables(await rowsWithin(host, addresses, signal), host.wall());
  }

  find(name: string): TypedTable | undefined {
    return findTable(this.rows, name);
  }

  /**
   * Evaluates the request without applying it. A fault must not hide that a request is "invalid", as splitting a batch
   * of 26 writes would. Nor may it cancel a "repeated" transaction, whose token says that it has been applied.
   */
  judge(request: ItemRequest): "valid" | "invalid" | "repeated" {
    const { rows, wall } = this;
    if (isRead(request)) return engine.read(request, { rows, wall }).isError ? "invalid" : "valid";
    const written = engine.write(request, { view: viewOf(rows), index: 1, wall });
    const { isError, body } = written.reply;
    // An update that is invalid for an absent item, such as `SET n = n + :one`, may be valid for the stored one.
    if (isError) return INVALID.test(body) && request.action !== "UpdateItem" ? "invalid" : "valid";
    const hasToken = typeof request.input["ClientRequestToken"] === "string";
    return hasToken && written.rows.length === 0 ? "repeated" : "valid";
  }
}

/** The items of one moment, as on a replica that has stopped applying writes. */
export class StaleCopy {
  readonly #rows: Rows;

  private constructor(rows: readonly Row[]) {
    this.#rows = new Rows(0, [pageOf(rows)]);
  }

  /** Without `table`, the copy has all typed tables. */
  static async read(host: StoreHost, table: string | undefined): Promise<StaleCopy> {
    if (table === undefined) return new StaleCopy(await rowsWithin(host, [tablePrefix(SETTINGS), TYPED]));
    const prefixes = TABLE_NAME.test(table) ? [settingsAddressOf(table), tablePrefix(TYPED + table)] : [];
    return new StaleCopy(await rowsWithin(host, prefixes));
  }

  /** Only items lag. The read sees the `current` settings of its `tables`, and so finds a new table or index. */
  answer(call: DynamoDbCall, tables: readonly string[], current: EmptyTables): DynamoDbReply {
    for (const name of tables) this.#updateSettings(current.find(name)!, current.rows.get(settingsAddressOf(name))!);
    return engine.read(call, { rows: this.#rows, wall: current.wall });
  }

  #updateSettings({ name, storedName, settings }: TypedTable, row: Row): void {
    const rows = this.#rows;
    // Loading the same settings again would discard the copy's indexes.
    if (rows.get(row[0])?.[1] === row[1]) return;
    // The items of a deleted table do not belong to a new table of the same name.
    const isSameTable = findTable(rows, name)?.settings.id === settings.id;
    const gone = isSameTable ? [] : [...viewOf(rows).within(tablePrefix(storedName))];
    rows.load(pageOf([...gone.map(([address]): Row => [address, null, 0, 0]), row]));
  }
}
