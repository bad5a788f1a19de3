/**
 * Validates and restores the tables of an archive. `core/tables/plain/restoring.ts` decides what happens to each
 * table and item.
 *
 * Limits: all items are in memory at once. One request is in flight, so that other writers get their turn, and so that
 * uncommitted entries do not count against the size limit.
 */

import type { RestoreOptions, SkippedItem, TableRestoreReport } from "../../api.ts";
import {
  DamagedArchiveError,
  InvalidTableRequestError,
  NoMajorityError,
  TablesFullError,
} from "../../../base/errors.ts";
import { typeIn } from "../../../core/tables/rows/address.ts";
import type { DynamoDbEngine } from "../../../core/tables/serving/dynamodb-engine.ts";
import { batchesOf, rowWeight } from "../../../core/tables/rows/entry.ts";
import { Refused, quoted } from "../../../core/tables/rows/refused.ts";
import type { RestoredTable } from "../../../core/tables/plain/restored-table.ts";
import { type ItemOutcome, type TableOutcome, restore, restoredTable } from "../../../core/tables/plain/restoring.ts";
import { viewOf } from "../../../core/tables/rows/row-view.ts";
import { Rows } from "../../../core/tables/rows/rows.ts";
import { sizeLimitOf } from "../../../core/tables/raft/public-terms.ts";
import type {
  ArchivedTable,
  KeyType,
  TableRequest,
  TableFailure,
  TableSettings,
} from "../../../core/tables/table-request.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { onDemand } from "../../../host/driver/on-demand.ts";
import type { TableContents } from "../../../host/wire/archive.ts";
import type { ErasedData } from "./erased-users.ts";
import type { StoreHost } from "../parts.ts";
import { diskFault, tableError, voteMessage } from "../tables/table-errors.ts";
import { type Outcome, TableSender } from "../tables/table-sender.ts";

const dynamoDbCode = onDemand("DynamoDB's requests", () => import("../../../core/dynamodb/engine.ts"));

const REQUEST_WEIGHT = 262_144;
/** Only hundreds of tables with very many tags and indexes need a second request. */
const SETTINGS_WEIGHT = 2_097_152;
/** How long one request waits for missing voters. */
const REQUEST_TIMEOUT_MS = 30_000;
const SKIPPED_MAX = 10_000;
const NOTHING = "Nothing was restored.";
const REPEAT = "The restore is incomplete, and is safe to run again.";

type Engine = DynamoDbEngine | undefined;

/** A table whose settings and items are valid. */
export interface CheckedTable {
  readonly archived: ArchivedTable;
  readonly items: readonly string[];
  readonly engine: Engine;
}

/** @throws DamagedArchiveError unless a cluster could have these tables. */
export async function checkTables(tables: readonly TableContents[]): Promise<CheckedTable[]> {
  const engine = tables.some(({ typed }) => typed) ? (await dynamoDbCode()).engine : undefined;
  let subject = "its tables are";
  try {
    if (outcomesOnEmpty(tables, engine).some(({ state }) => state !== "absent"))
      throw new Refused("Two tables have the same name");
    return tables.map(({ items, ...archived }) => {
      const table = restoredTable(archived, engine);
      const addresses = new Set<string>();
      for (const [i, item] of items.entries()) {
        subject = `item ${i + 1} of the table ${quoted(archived.name)} is`;
        if (addresses.add(table.itemOf(item).address).size <= i) throw new Refused("An earlier item has the same key");
      }
      const heldTypes = archived.typed ? undefined : heldTypesOf([...addresses]);
      return { archived: { ...archived, heldTypes }, items, engine };
    });
  } catch (error) {
    throw error instanceof Refused ? new DamagedArchiveError(`${subject} invalid. ${faultOf(error)}`) : error;
  }
}

/** Evaluates the creation of the tables as the leader of a cluster without tables would. */
function outcomesOnEmpty(tables: readonly ArchivedTable[], engine: Engine): TableOutcome[] {
  const request = { kind: "restore-tables", tables, operation: "", since: 0 } as const;
  const { rows } = restore(request, { view: viewOf(new Rows(0)), index: 1, wall: 0, engine });
  return JSON.parse(rows.at(-1)![1]!) as TableOutcome[];
}

const faultOf = ({ failure }: Refused): string => (failure.code === "invalid" ? failure.fault : failure.code);

function heldTypesOf(addresses: readonly string[]): KeyType[] {
  // Without a sort key, the second type means nothing and is ignored.
  return (addresses.length === 0 ? [] : [0, 1]).map((place) => {
    const type = typeIn(addresses[0]!, place);
    return addresses.every((address) => typeIn(address, place) === type) ? type : "mixed";
  });
}

export class TableRestore {
  readonly #sender: TableSender;
  readonly #options: RestoreOptions;
  readonly #tables: readonly CheckedTable[];
  readonly #outcomes: TableOutcome[] = [];

  constructor(host: StoreHost, tables: readonly CheckedTable[], options: RestoreOptions) {
    const { table, into } = options;
    this.#sender = new TableSender(host);
    this.#options = options;
    this.#tables = table === undefined || into === undefined ? tables : tables.map((each) => renamed(each, into));
  }

  get itemCount(): number {
    return this.#tables.reduce((sum, { items }) => sum + items.length, 0);
  }

  /** Creates the tables that do not exist. Throws, and creates none, if one exists with other keys. */
  async createTables(): Promise<void> {
    const all = this.#tables.map(({ archived }) => archived);
    for (const tables of batchesOf(all, ({ settings }) => settings.length, SETTINGS_WEIGHT)) {
      const state = this.#outcomes.length === 0 ? NOTHING : REPEAT;
      this.#outcomes.push(
        ...(await this.#write<TableOutcome>((id) => ({ kind: "restore-tables", tables, ...id }), state)),
      );
    }
  }

  /** `onProgress` gets the number of items that have been processed. */
  async restoreItems(
    onProgress: (items: number) => void,
    erased: ErasedData | undefined,
  ): Promise<TableRestoreReport[]> {
    const reports: TableRestoreReport[] = [];
    let [done, named] = [0, 0];
    for (const [at, { archived: target, items: all, engine }] of this.#tables.entries()) {
      const { state, isEmpty } = this.#outcomes[at]!;
      const table: RestoredTable = restoredTable(target, engine);
      // Tables keep no tombstones, so an absent item counts as deleted unless the whole table was empty.
      const policy = {
        replaces: this.#options.existing === "replace",
        adds: this.#options.deleted !== "keep" || isEmpty,
      };
      const counts = { written: 0, unchanged: 0, changed: 0, deleted: 0, expired: 0 };
      const skipped: SkippedItem[] = [];
      // Guests cannot use the tables of the DynamoDB API.
      const isErased = (item: string): boolean =>
        erased !== undefined &&
        !target.typed &&
        erased.hasItem(this.#options.table ?? target.name, table.itemOf(item).key[partition]);
      const { partition } = JSON.parse(target.typed ? "{}" : target.settings) as TableSettings;
      const wanted = all.filter((item) => !isErased(item));
      const left = all.length - wanted.length;
      if (left > 0) onProgress((done += left));
      for (const items of batchesOf(wanted, (text) => rowWeight(["", text, 0, 0]), REQUEST_WEIGHT)) {
        const sofar = `It stopped at the table "${target.name}", after ${done} of ${this.itemCount} items.`;
        const requestOf = (id: OperationId): TableRequest => ({
          kind: "restore-items",
          target,
          items,
          ...policy,
          ...id,
        });
        for (const [i, outcome] of (await this.#write<ItemOutcome>(requestOf, `${REPEAT} ${sofar}`)).entries()) {
          counts[outcome]++;
          if (outcome !== "written" && outcome !== "unchanged" && named++ < SKIPPED_MAX)
            skipped.push({ key: table.itemOf(items[i]!).key, reason: outcome });
        }
        onProgress((done += items.length));
      }
      const { written, unchanged, ...keptBecause } = { ...counts, ...(left > 0 && { erased: left }) };
      const settings = ({ absent: "created", same: "unchanged", other: "kept" } as const)[state];
      const [{ name, typed }, kept] = [target, all.length - written - unchanged];
      reports.push({ name, typed, settings, items: all.length, written, unchanged, kept, keptBecause, skipped });
    }
    return reports;
  }

  /** Returns the outcomes in the reply. `state` says what has been restored if this request changes nothing. */
  async #write<Each>(requestOf: (id: OperationId) => TableRequest, state: string): Promise<Each[]> {
    const [sender, { signal }] = [this.#sender, this.#options];
    const end = sender.endOf({}, REQUEST_TIMEOUT_MS);
    let begun = sender.operations.begin(undefined);
    for (let isInDoubt = false; ;) {
      signal?.throwIfAborted();
      const request = requestOf({ operation: begun.operation, since: begun.since });
      const result = await sender.send(request, signal, end);
      const failure = result.outcome === "failed" ? result.failure : undefined;
      const reply = failure === undefined ? (result as Outcome<"written">).items[0]?.text : undefined;
      if (reply !== undefined) return JSON.parse(reply) as Each[];
      isInDoubt ||= failure === undefined || ("mayTakeEffect" in failure && failure.mayTakeEffect);
      if (failure === undefined || failure.code === "forgotten") {
        // The outcome is no longer known. A new request finds whatever the first one wrote unchanged.
        if (failure !== undefined) sender.operations.onCommitted(failure.index);
        begun = sender.operations.begin(undefined);
        continue;
      }
      const isPassing = failure.code === "no-majority" || failure.code === "overloaded";
      if (isPassing) await sender.pause();
      if (!isPassing || end.leftMs <= 0)
        throw restoreError(failure, request, isInDoubt && state === NOTHING ? REPEAT : state);
    }
  }
}

type OperationId = { readonly operation: string; readonly since: number };

function renamed(table: CheckedTable, name: string): CheckedTable {
  const archived = { ...table.archived, name };
  try {
    restoredTable(archived, table.engine);
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    throw new InvalidArgumentError(`The option \`into\` is invalid. ${faultOf(error)}. ${NOTHING}`);
  }
  return { ...table, archived };
}

/** The usual errors of tables say that nothing was changed, which is not true in the middle of a restore. */
function restoreError(failure: TableFailure, request: TableRequest, state: string): Error {
  const without = "or restore without the tables";
  switch (failure.code) {
    case "full":
      return new TablesFullError(
        `The archive's items do not fit: all tables together are limited to ` +
          `${sizeLimitOf(failure).size}. ` +
          `${state} Delete items, drop tables, or restore one table at a time. ${sizeLimitOf(failure).advice}`,
      );
    case "invalid":
      return new InvalidTableRequestError(
        `${failure.fault}. ${state}` +
          (request.kind === "restore-tables" ? ` Drop a table, restore one under another name, ${without}.` : ""),
      );
    case "no-majority": {
      const disk = failure.failedDisk && diskFault(failure.failedDisk);
      const happened = disk?.happened ?? `The tables did not answer in time. ${voteMessage(failure)}`;
      const advice = disk ? `${disk.advice} and retry` : "Retry when they are available";
      return new NoMajorityError(`${happened} ${state} ${advice}, ${without}.`, { ...failure, operation: undefined });
    }
    default:
      return tableError(failure, request);
  }
}
