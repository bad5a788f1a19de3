/** The settings of a restored typed table: those of its source, with the overrides of the request. */

import { isSameJson } from "../../tables/plain/operations.ts";
import { uuidOf } from "../catalog/create-table.ts";
import { GLOBAL_INDEX, LOCAL_INDEX, checkIndexes, indexOf, keyAttributesOf } from "../catalog/key-schema.ts";
import { kmsKeyAfter } from "../catalog/recorded-settings.ts";
import { CAPACITY, TABLE_OPTIONS, capacityAfter } from "../catalog/table-options.ts";
import type { IndexSettings, TypedSettings } from "../catalog/table.ts";
import { invalidParameter } from "../errors.ts";
import { resourceName } from "../validation/members.ts";
import { type Structure, lacking, list, required, structure } from "../validation/shape.ts";

export const RESTORE_TARGET = {
  TargetTableName: required(resourceName),
  BillingModeOverride: TABLE_OPTIONS.BillingMode,
  ProvisionedThroughputOverride: CAPACITY.ProvisionedThroughput,
  OnDemandThroughputOverride: CAPACITY.OnDemandThroughput,
  LocalSecondaryIndexOverride: list(structure("LocalSecondaryIndex", LOCAL_INDEX)),
  GlobalSecondaryIndexOverride: list(structure("GlobalSecondaryIndex", { ...GLOBAL_INDEX, ...CAPACITY })),
  SSESpecificationOverride: TABLE_OPTIONS.SSESpecification,
  VectorIndexOverride: lacking("vector indexes (VectorIndexOverride)"),
};
export type RestoreTarget = Structure<typeof RESTORE_TARGET>;

/** Tags, the time to live, deletion protection, the policy and Contributor Insights are not restored. */
export function restoredSettings(source: TypedSettings, input: RestoreTarget, wall: number): TypedSettings {
  const { TargetTableName: name, BillingModeOverride: mode, SSESpecificationOverride: encryption } = input;
  const isPerRequest = mode === undefined ? source.capacity.provisioned === undefined : mode === "PAY_PER_REQUEST";
  const throughput = {
    ProvisionedThroughput: input.ProvisionedThroughputOverride,
    OnDemandThroughput: input.OnDemandThroughputOverride,
  };
  const { format, key, tableClass } = source;
  const indexes = keptIndexes(source, input, isPerRequest);
  const used = keyAttributesOf({ key, indexes });
  return {
    format,
    name,
    id: uuidOf(`${name} ${source.id} ${wall}`),
    createdAt: wall,
    key,
    defined: source.defined.filter((attribute) => used.has(attribute)),
    indexes,
    capacity: capacityAfter(source.capacity, throughput, isPerRequest),
    perRequestAt: isPerRequest ? wall : undefined,
    tableClass,
    kmsKey: kmsKeyAfter(source.kmsKey, encryption),
    tags: [],
  };
}

function keptIndexes(source: TypedSettings, input: RestoreTarget, isPerRequest: boolean): IndexSettings[] {
  const { LocalSecondaryIndexOverride: locals, GlobalSecondaryIndexOverride: globals } = input;
  const attributes = [...keyAttributesOf(source).values()];
  const definitions = attributes.map(({ name, type }) => ({ AttributeName: name, AttributeType: type }));
  const named = [
    ...(locals ?? []).map((each) => indexOf(each, definitions, source.key)),
    ...(globals ?? []).map((each) => indexOf(each, definitions)),
  ];
  checkIndexes(named);
  for (const index of named)
    if (!source.indexes.some((each) => isSameJson(definitionOf(each), definitionOf(index))))
      throw invalidParameter(`Index ${index.name} does not match a secondary index of the source table`);
  return source.indexes.flatMap((index) => {
    const isNamed = ({ IndexName }: { IndexName: string }): boolean => IndexName === index.name;
    if ((index.isGlobal ? globals : locals)?.some(isNamed) === false) return [];
    const throughput = globals?.find(isNamed) ?? {};
    return {
      ...index,
      capacity: index.capacity && capacityAfter(index.capacity, throughput, isPerRequest, index.name),
    };
  });
}

const definitionOf = ({ capacity: _, included = [], ...index }: IndexSettings): string =>
  JSON.stringify({ ...index, included: [...included].sort() });
