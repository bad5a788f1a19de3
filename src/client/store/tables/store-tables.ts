/**
 * The part of the table API that every page loads. Each call copies its arguments, and loads the lazy chunk that
 * validates and sends them (`table-calls.ts`). Calls keep their order while the chunk loads.
 */

import type { Store } from "../../api.ts";
import { TABLE_NAME } from "../../../core/tables/table-request.ts";
import { MILLIS, isPlain, kind, parseArgument, parseOptions } from "../../../host/driver/arguments.ts";
import { onDemand } from "../../../host/driver/on-demand.ts";
import { loadedWithin } from "../../../host/driver/time-limit.ts";
import { deepCopy } from "../../values/copies.ts";
import { Conversions } from "../conversions.ts";
import type { StoreHost } from "../parts.ts";
import { SCHEMA_OPTIONS, type SchemaValidator, validatorOf } from "../schema.ts";
import type { TableCalls } from "./table-calls.ts";

const tableCode = onDemand("tables", () => import("./table-calls.ts"));

const NAME = kind(
  `a string that matches ${TABLE_NAME}`,
  (given) => typeof given === "string" && TABLE_NAME.test(given),
);
/** The position of the options argument in each call. */
const OPTIONS_AT: Partial<Record<keyof TableCalls, number>> = {
  ...{ leftBehind: 0, planRecovery: 0, tables: 0, transact: 1, together: 1, recover: 1, batch: 1, dropTable: 1 },
  ...{ scan: 1, dropIndex: 2, restoreTable: 2, tableHistory: 1 },
  ...{ setTable: 2, get: 2, put: 2, delete: 2, query: 2, update: 3 },
};

export class StoreTables {
  /** A handle without a schema for each table that the application has named. The inspector lists the names. */
  readonly opened = new Map<string, unknown>();
  /** The key attributes of the tables whose items a schema has converted; see `TableHandle.owner`. */
  readonly keyNames = new Map<string, readonly string[]>();
  readonly #conversions = new Conversions();
  readonly #host: StoreHost;
  readonly #over: AbortSignal;
  readonly #onNewerValue: () => void;
  #calls: Promise<TableCalls> | undefined;

  constructor(host: StoreHost, over: AbortSignal, onNewerValue: () => void) {
    this.#onNewerValue = onNewerValue;
    this.#host = host;
    this.#over = over;
  }

  async call<Result>(name: keyof TableCalls, ...given: unknown[]): Promise<Result> {
    const own = deepCopy(given);
    this.#calls ??= tableCode().then(
      (code) => new code.TableCalls(this.#host, this.#over, this),
      (error: unknown) => {
        this.#calls = undefined;
        throw error;
      },
    );
    // The timeout includes loading the chunk. An invalid timeout is left in place for validation to reject.
    const options = own[OPTIONS_AT[name] ?? -1];
    const timeoutMs = isPlain(options) ? (MILLIS.own(options["timeoutMs"], options) as number | undefined) : undefined;
    const [calls, leftMs] = await loadedWithin(this.#host.parts().clock, timeoutMs, this.#calls);
    if (leftMs !== undefined) Object.assign(options as object, { timeoutMs: leftMs });
    return (calls[name] as (...own: unknown[]) => Result)(...own);
  }

  table(name: string, given?: unknown): ReturnType<Store["table"]> {
    parseArgument("The name of a table", name, NAME, "Nothing was sent.");
    // `names.map(store.table)` passes the index as the second argument.
    const options = parseOptions("table", typeof given === "number" ? undefined : given, SCHEMA_OPTIONS);
    const validator = validatorOf(options, this.#onNewerValue, true, this.#conversions);
    if (!this.opened.has(name)) this.opened.set(name, new StoreTable(name, this));
    return (validator ? new StoreTable(name, this, validator) : this.opened.get(name)) as never;
  }
}

/** A class rather than a plain object, so that `deepCopy` keeps a table's identity when it copies a transaction. */
class StoreTable {
  readonly name: string;
  readonly owner: StoreTables;
  readonly validator: SchemaValidator | undefined;

  constructor(name: string, owner: StoreTables, validator?: SchemaValidator) {
    this.validator = validator;
    this.name = name;
    this.owner = owner;
    for (const call of ["get", "put", "update", "delete", "query", "scan"] as const)
      Object.assign(this, { [call]: (...given: unknown[]) => owner.call(call, this, ...given) });
  }

  changes(options: unknown): AsyncIterable<unknown> {
    // Start now, so that the feed includes the writes that follow this call. Any error is thrown in the loop.
    const begun = this.owner.call<AsyncIterable<unknown>>("changes", this, options);
    begun.catch(() => undefined);
    return (async function* () {
      yield* await begun;
    })();
  }
}
