/** Finds the limit that the settings of a plain or typed table put on one of its budgets. */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { CAPACITY, END, TYPED, tablePrefix } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { settingsAddress } from "../plain/item.ts";
import { partitionIn } from "../partitions/descriptor.ts";
import type { Rows } from "../rows/rows.ts";
import type { Budget, TableCapacity } from "../table-request.ts";
import { capacityAddress, capacityIn } from "./capacity-setting.ts";

const BURST_SECONDS = 300;
const GROWTH_SECONDS = 1_800;
/** The rates that DynamoDB gives a new on-demand table. */
export const ON_DEMAND: TableCapacity = { mode: "on-demand", reads: 12_000, writes: 4_000 };

export interface Limit {
  /** Changes whenever the limit is set anew. */
  readonly id: string;
  /** The version of the row that holds the setting. */
  readonly version: number;
  /** Units per second for the whole table. For an on-demand table, the rate before any growth. */
  readonly rate: number;
  readonly rateMax: number;
  readonly burstSeconds: number;
  readonly isPerPartition: boolean;
  /** Defined for an on-demand table. */
  readonly growthMs: Millis | undefined;
}

/** The part of a typed table's settings row (`core/dynamodb/catalog/table.ts`) that concerns capacity. */
interface TypedSettings {
  readonly id?: string;
  readonly name?: string;
  readonly capacity?: Partial<Record<"provisioned" | "onDemand" | "warm", readonly (number | null)[]>>;
  readonly indexes?: readonly TypedSettings[];
}

/** A cache, because every request needs its limits. */
const limitsByRow = new WeakMap<Row, Map<string, Limit>>();

export const nameOf = ({ table, index = "", kind }: Budget): string => `${table}/${index}/${kind}`;

/** Whether any plain table has a capacity. If none has, this check is all that a request pays. */
export const hasPlainLimits = (rows: Rows): boolean =>
  rows.between(tablePrefix(CAPACITY), tablePrefix(CAPACITY) + END).next().done !== true;

export const partitionCount = (rows: Rows): number => Math.max(1, partitionIn(rows)?.count ?? 1);

/** The rate of the bucket from which a replica with these rows draws, before any growth on demand. */
export const rateOf = (limit: Limit, rows: Rows): number =>
  limit.rate / (limit.isPerPartition ? partitionCount(rows) : 1);

export function limitOf(budget: Budget, rows: Rows): Limit | undefined {
  const isTyped = budget.table.startsWith(TYPED);
  const row = rows.get((isTyped ? settingsAddress : capacityAddress)(budget.table));
  if (row === undefined) return undefined;
  const limits = limitsByRow.get(row) ?? new Map<string, Limit>();
  const limit = limits.get(nameOf(budget)) ?? (isTyped ? typedLimit : plainLimit)(budget, row);
  if (limit !== undefined) limitsByRow.set(row, limits.set(nameOf(budget), limit));
  return limit;
}

function plainLimit({ kind, index }: Budget, row: Row): Limit | undefined {
  const capacity = capacityIn(row);
  if (capacity === undefined || capacity === "unlimited" || index !== undefined) return undefined;
  return limitFrom(capacity === "on-demand" ? ON_DEMAND : capacity, kind, row);
}

function typedLimit({ kind, index }: Budget, row: Row): Limit | undefined {
  const table = JSON.parse(row[1]!) as TypedSettings;
  const { capacity } = (index === undefined ? table : table.indexes?.find(({ name }) => name === index)) ?? {};
  if (capacity === undefined) return undefined;
  const [provisioned = 0, ceiling = 0, warm = 0] = [capacity.provisioned, capacity.onDemand, capacity.warm].map(
    (units) => units?.[kind === "reads" ? 0 : 1] ?? 0,
  );
  const rateMax = ceiling > 0 ? ceiling : Infinity;
  const rate = provisioned || Math.min(rateMax, Math.max(warm, ON_DEMAND[kind]));
  const mode = provisioned > 0 ? "provisioned" : "on-demand";
  // The row's version would not do as an id, because a new tag changes it too.
  return { ...limitFrom({ mode, reads: rate, writes: rate }, kind, row), rateMax, id: `${table.id} ${mode} ${rate}` };
}

function limitFrom(capacity: TableCapacity, kind: Budget["kind"], [, , version]: Row): Limit {
  const isOnDemand = capacity.mode === "on-demand";
  return {
    id: String(version),
    version,
    rate: capacity[kind],
    rateMax: Infinity,
    burstSeconds: capacity.burstSeconds ?? (isOnDemand ? 1 : BURST_SECONDS),
    isPerPartition: capacity.allocation === "per-partition",
    growthMs: isOnDemand ? 1_000 * (capacity.growthSeconds ?? GROWTH_SECONDS) : undefined,
  };
}
