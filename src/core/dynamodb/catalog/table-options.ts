/** The members that CreateTable and UpdateTable share, apart from keys and indexes. */

import { invalid, invalidParameter } from "../errors.ts";
import { streamSpecification } from "../streams/specification.ts";
import { type Structure, boolean, integer, lacking, oneOf, required, structure } from "../validation/shape.ts";
import { encryption } from "./recorded-settings.ts";
import type { Capacity, Units } from "./table.ts";

export const UNITS_MAX = 1_000_000_000_000;

const units = integer({ min: 1 }, "Long");
/** -1 removes a limit. */
const unitsMax = integer({ min: -1 }, "Long");

/** The throughput of a table or of a global index. */
export const CAPACITY = {
  ProvisionedThroughput: structure("ProvisionedThroughput", {
    WriteCapacityUnits: required(units),
    ReadCapacityUnits: required(units),
  }),
  OnDemandThroughput: structure("OnDemandThroughput", {
    MaxReadRequestUnits: unitsMax,
    MaxWriteRequestUnits: unitsMax,
  }),
  WarmThroughput: structure("WarmThroughput", { ReadUnitsPerSecond: units, WriteUnitsPerSecond: units }),
};

export const TABLE_OPTIONS = {
  BillingMode: oneOf("PROVISIONED", "PAY_PER_REQUEST"),
  ...CAPACITY,
  TableClass: oneOf("STANDARD", "STANDARD_INFREQUENT_ACCESS"),
  DeletionProtectionEnabled: boolean,
  StreamSpecification: streamSpecification,
  SSESpecification: encryption,
  GlobalTableSettingsReplicationMode: lacking("global tables (GlobalTableSettingsReplicationMode)"),
};

/** The capacity of a table, or of the global index `indexName`, after a request. */
export function capacityAfter(
  before: Capacity,
  input: Partial<Structure<typeof CAPACITY>>,
  isPerRequest: boolean,
  indexName?: string,
): Capacity {
  const { ProvisionedThroughput: given, OnDemandThroughput: limits, WarmThroughput: warmed } = input;
  if (isPerRequest && given !== undefined)
    throw invalidParameter(
      indexName === undefined
        ? "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST"
        : `ProvisionedThroughput should not be specified for index: ${indexName} when BillingMode is PAY_PER_REQUEST`,
    );
  if (!isPerRequest && (given ?? before.provisioned) === undefined)
    throw invalidParameter(
      indexName === undefined
        ? "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED"
        : `ProvisionedThroughput must be specified for index: ${indexName}`,
    );
  if (!isPerRequest && limits !== undefined)
    throw invalidParameter("OnDemandThroughput cannot be specified when BillingMode is PROVISIONED");
  checkUnits(input);
  const warm = merged(before.warm, warmed?.ReadUnitsPerSecond, warmed?.WriteUnitsPerSecond);
  return isPerRequest
    ? { onDemand: merged(before.onDemand, limits?.MaxReadRequestUnits, limits?.MaxWriteRequestUnits), warm }
    : { provisioned: merged(before.provisioned, given?.ReadCapacityUnits, given?.WriteCapacityUnits), warm };
}

export function checkUnits({ ProvisionedThroughput: given }: Partial<Structure<typeof CAPACITY>>): void {
  for (const name of ["ReadCapacityUnits", "WriteCapacityUnits"] as const)
    if (given !== undefined && given[name] > UNITS_MAX)
      throw invalid(`Given value ${given[name]} for ${name} is out of bounds`);
}

function merged(before: Units | undefined, read: number | undefined, write: number | undefined): Units | undefined {
  return (read ?? write) === undefined ? before : [read ?? before?.[0] ?? null, write ?? before?.[1] ?? null];
}
