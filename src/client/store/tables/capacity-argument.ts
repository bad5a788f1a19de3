/** Validates the `capacity` setting of `setTable`. */

import {
  CAPACITY_SECONDS_MAX,
  CAPACITY_UNITS_MAX,
  type TableCapacity,
  type TableSettings,
} from "../../../core/tables/table-request.ts";
import {
  InvalidArgumentError,
  type Kinds,
  isPlain,
  kind,
  oneOf,
  parseArgument,
  parseOptions,
} from "../../../host/driver/arguments.ts";

const upTo = (max: number) =>
  kind(
    `a whole number from 1 to ${max}`,
    (given) => Number.isInteger(given) && Number(given) >= 1 && Number(given) <= max,
  );

const UNITS = upTo(CAPACITY_UNITS_MAX);
const FIELDS: Kinds<TableCapacity> = {
  reads: UNITS,
  writes: UNITS,
  mode: oneOf("provisioned", "on-demand"),
  burstSeconds: upTo(CAPACITY_SECONDS_MAX),
  growthSeconds: upTo(CAPACITY_SECONDS_MAX),
  allocation: oneOf("global", "per-partition"),
};
const CAPACITY = kind('`{ reads, writes }`, "on-demand" or "unlimited"', isPlain);

/** `safe` is the sentence of an error message that says what is safe. */
export function capacityOf(given: unknown, safe: string): TableSettings["capacity"] {
  if (given === undefined || given === "on-demand" || given === "unlimited") return given;
  parseArgument("The setting `capacity` of a table", given, CAPACITY, safe);
  const capacity = parseOptions("a table's capacity", given, FIELDS, safe, "refused");
  for (const name of ["reads", "writes"] as const)
    parseArgument(`\`${name}\` in a table's capacity`, capacity[name], UNITS, safe);
  if (capacity.mode !== "on-demand" && capacity.growthSeconds !== undefined)
    throw new InvalidArgumentError(`Only an on-demand table has \`growthSeconds\`. ${safe} Add \`mode: "on-demand"\`.`);
  if (capacity.mode === "on-demand" && capacity.allocation === "per-partition")
    throw new InvalidArgumentError(
      `On-demand capacity cannot be allocated per partition. ${safe} Omit \`allocation\`.`,
    );
  return capacity;
}
