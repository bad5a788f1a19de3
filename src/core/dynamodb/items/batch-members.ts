/** `RequestItems`, the map from tables to their part of a batch. DynamoDB words its faults in a way of their own. */

import { nameIn } from "../catalog/arn.ts";
import { invalid } from "../errors.ts";
import { resourceName } from "../validation/members.ts";
import { type Findings, type Shape, map, required, violate } from "../validation/shape.ts";

const NAME_CONSTRAINTS =
  "Member must have length less than or equal to 255, Member must have length greater than or equal to 3, " +
  "Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+";

/** `type` is the name of the values' type in DynamoDB's API model. */
export function requestItems<T>(type: string, ofTable: Shape<T | undefined>): Shape<ReadonlyMap<string, T>> {
  const shape = required(map(type, ofTable));
  return (value, path, findings) => {
    const tables = shape(value, path, findings) as ReadonlyMap<string, T> | undefined;
    const ofNames: Findings = { violations: [] };
    for (const name of tables?.keys() ?? []) resourceName(nameIn(name), path, ofNames);
    if (ofNames.violations.length > 0)
      violate(findings, value, path, `Map keys must satisfy constraint: [${NAME_CONSTRAINTS}]`);
    return tables!;
  };
}

export function checkCount(action: string, counts: readonly number[], countMax: number): void {
  if (counts.length === 0) throw invalid(`The requestItems parameter is required for ${action}`);
  if (counts.reduce((sum, count) => sum + count) > countMax)
    throw invalid(`Too many items requested for the ${action} call`);
}

/** Each string identifies one item. */
export function checkDistinct(items: readonly string[]): void {
  if (new Set(items).size < items.length) throw invalid("Provided list of item keys contains duplicates");
}
