/** Collects the capacity units of a request, for `ConsumedCapacity` and for the meter that may throttle it. */

import { TYPED } from "../tables/rows/address.ts";
import type { Meter } from "../tables/capacity/meter.ts";
import type { Budget } from "../tables/table-request.ts";
import { nameIn } from "./catalog/arn.ts";

interface ChargedIndex {
  readonly name: string;
  readonly isGlobal: boolean;
}

interface Charge {
  readonly table: string;
  readonly index: ChargedIndex | undefined;
  readonly units: number;
}

/** Transactions repeat each figure under one of these names. */
type UnitsName = "ReadCapacityUnits" | "WriteCapacityUnits";

/** A local index shares the budget of its table. */
export function budgetOf(nameOrArn: string, kind: Budget["kind"], index?: ChargedIndex): Budget {
  return { table: TYPED + nameIn(nameOrArn), index: index?.isGlobal === true ? index.name : undefined, kind };
}

/** The units that one request consumes. */
export class ConsumedCapacity {
  /** Whether the units are reported or metered. If not, an operation need not measure its items. */
  readonly isWanted: boolean;
  readonly #isReported: boolean;
  readonly #readMeter: Meter | undefined;
  readonly #isDetailed: boolean;
  readonly #charges: Charge[] = [];

  /** `detail` is the request's `ReturnConsumedCapacity`. All units are also added to `readMeter`, as reads. */
  constructor(detail: string | undefined, readMeter?: Meter) {
    this.#isDetailed = detail === "INDEXES";
    this.#isReported = this.#isDetailed || detail === "TOTAL";
    this.#readMeter = readMeter;
    this.isWanted = this.#isReported || readMeter !== undefined;
  }

  /** `table` is the name or ARN as the request gave it. Without `index`, the units are charged to the table itself. */
  add(table: string, units: number, index?: ChargedIndex): this {
    if (units > 0) this.#readMeter?.add(budgetOf(table, "reads", index), units);
    if (this.#isReported) this.#charges.push({ table, index, units });
    return this;
  }

  /** The members to spread into the response of an operation on one table. */
  ofTable(): { ConsumedCapacity?: object | undefined } {
    return this.#isReported ? { ConsumedCapacity: this.ofTables().ConsumedCapacity?.[0] } : {};
  }

  /** The members to spread into the response of a batch or transaction. */
  ofTables(unitsName?: UnitsName): { ConsumedCapacity?: object[] } {
    if (!this.#isReported) return {};
    const tables = new Set(this.#charges.map(({ table }) => table));
    return { ConsumedCapacity: [...tables].map((table) => this.#report(table, unitsName)) };
  }

  #report(table: string, unitsName: UnitsName | undefined): object {
    const charges = this.#charges.filter((charge) => charge.table === table);
    const sum = (isCounted: (index: ChargedIndex | undefined) => boolean): object => {
      const total = charges.reduce((units, charge) => units + (isCounted(charge.index) ? charge.units : 0), 0);
      return { CapacityUnits: total, ...(unitsName !== undefined && { [unitsName]: total }) };
    };
    const byIndex = (isGlobal: boolean): object | undefined => {
      const names = charges.flatMap(({ index }) => (index?.isGlobal === isGlobal ? index.name : []));
      if (names.length === 0) return undefined;
      return Object.fromEntries([...new Set(names)].map((name) => [name, sum((index) => index?.name === name)]));
    };
    return {
      TableName: table,
      ...sum(() => true),
      ...(this.#isDetailed && {
        Table: sum((index) => index === undefined),
        LocalSecondaryIndexes: byIndex(false),
        GlobalSecondaryIndexes: byIndex(true),
      }),
    };
  }
}
