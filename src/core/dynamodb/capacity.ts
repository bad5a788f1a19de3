/** Counts capacity units as DynamoDB does, for `ConsumedCapacity`. Nothing is throttled. */

const READ_UNIT_BYTES = 4_096;
const WRITE_UNIT_BYTES = 1_024;

/** Reading nothing costs as much as reading one byte. */
export const readUnits = (bytes: number, isConsistent: boolean): number =>
  Math.max(1, Math.ceil(bytes / READ_UNIT_BYTES)) / (isConsistent ? 1 : 2);

export const writeUnits = (bytes: number): number => Math.max(1, Math.ceil(bytes / WRITE_UNIT_BYTES));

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

/** The units that one request consumes. */
export class ConsumedCapacity {
  /** Whether the response reports capacity. If not, an operation need not measure its items. */
  readonly isWanted: boolean;
  readonly #isDetailed: boolean;
  readonly #charges: Charge[] = [];

  /** `detail` is the request's `ReturnConsumedCapacity`. */
  constructor(detail: string | undefined) {
    this.#isDetailed = detail === "INDEXES";
    this.isWanted = this.#isDetailed || detail === "TOTAL";
  }

  /** `table` is the name or ARN as the request gave it. Without `index`, the units are charged to the table itself. */
  add(table: string, units: number, index?: ChargedIndex): this {
    if (this.isWanted) this.#charges.push({ table, index, units });
    return this;
  }

  /** The members to spread into the response of an operation on one table. */
  ofTable(): { ConsumedCapacity?: object | undefined } {
    return this.isWanted ? { ConsumedCapacity: this.ofTables().ConsumedCapacity?.[0] } : {};
  }

  /** The members to spread into the response of a batch or transaction. */
  ofTables(unitsName?: UnitsName): { ConsumedCapacity?: object[] } {
    if (!this.isWanted) return {};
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
