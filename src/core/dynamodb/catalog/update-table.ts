/** UpdateTable. Indexes are derived from the items, so every change is complete when the reply is sent. */

import { DynamoDbError, invalid, invalidParameter } from "../errors.ts";
import type { WriteOperation } from "../operation.ts";
import { checkSpecification, withSpecification } from "../streams/specification.ts";
import { checkTableName, resourceName, tableName } from "../validation/members.ts";
import { type Infer, lacking, list, required, structure, validated } from "../validation/shape.ts";
import { descriptionOf } from "./description.ts";
import { GLOBAL_INDEX, GLOBAL_INDEXES_MAX, attributeDefinitions, checkUnique, checkUsed } from "./key-schema.ts";
import { checkIndexes, indexOf, keyAttributesOf, namesIn, repeatedIn } from "./key-schema.ts";
import { kmsKeyAfter } from "./recorded-settings.ts";
import { CAPACITY, TABLE_OPTIONS, capacityAfter, checkUnits } from "./table-options.ts";
import { type Capacity, type IndexSettings, type TypedSettings, namedTableIn, settingsRow, tableOf } from "./table.ts";

const INPUT = structure("UpdateTableInput", {
  AttributeDefinitions: attributeDefinitions,
  TableName: tableName,
  ...TABLE_OPTIONS,
  GlobalSecondaryIndexUpdates: list(
    structure("GlobalSecondaryIndexUpdate", {
      Update: structure("UpdateGlobalSecondaryIndexAction", { IndexName: required(resourceName), ...CAPACITY }),
      Create: structure("CreateGlobalSecondaryIndexAction", { ...GLOBAL_INDEX, ...CAPACITY }),
      Delete: structure("DeleteGlobalSecondaryIndexAction", { IndexName: required(resourceName) }),
    }),
  ),
  ReplicaUpdates: lacking("global tables (ReplicaUpdates)"),
  MultiRegionConsistency: lacking("global tables (MultiRegionConsistency)"),
  GlobalTableWitnessUpdates: lacking("global tables (GlobalTableWitnessUpdates)"),
  DisassociationProtectionEnabled: lacking("global tables (DisassociationProtectionEnabled)"),
  VectorIndexUpdates: lacking("vector indexes (VectorIndexUpdates)"),
});
type Input = NonNullable<Infer<typeof INPUT>>;

export const updateTable: WriteOperation = (request, context) => {
  const { view, index, wall } = context;
  const input = validated(INPUT, request, checkTableName);
  checkRequest(input);
  const before = namedTableIn(view, input.TableName).settings;
  const wasPerRequest = before.capacity.provisioned === undefined;
  const isPerRequest = input.BillingMode === undefined ? wasPerRequest : input.BillingMode === "PAY_PER_REQUEST";
  const capacity = capacityAfter(before.capacity, input, isPerRequest);
  const indexes = indexesAfter(before, input, isPerRequest);
  const [known, used] = [keyAttributesOf(before), keyAttributesOf({ key: before.key, indexes })];
  const definitions = input.AttributeDefinitions ?? [];
  for (const { AttributeName: name, AttributeType: type } of definitions)
    if (known.has(name) && known.get(name)!.type !== type)
      throw invalidParameter(
        `Attributes cannot be redefined. ${name} has the type ${known.get(name)!.type}, not ${type}`,
      );
  const updated: TypedSettings = {
    ...before,
    defined: [...new Set([...before.defined, ...namesIn(definitions)])].filter((name) => used.has(name)),
    indexes,
    capacity,
    perRequestAt: isPerRequest && !wasPerRequest ? wall : before.perRequestAt,
    isProtected: input.DeletionProtectionEnabled ?? before.isProtected,
    tableClass: input.TableClass ?? before.tableClass,
    kmsKey: kmsKeyAfter(before.kmsKey, input.SSESpecification),
    insights: before.insights?.filter((each) => !each.index || indexes.some(({ name }) => name === each.index)),
  };
  checkUsed(definitions, new Map([...known, ...used]));
  const { settings, rows } = withSpecification(updated, input.StreamSpecification, context);
  if (input.ProvisionedThroughput !== undefined && JSON.stringify(settings) === JSON.stringify(before))
    throw unchanged(capacity);
  const isNew = (name: string): boolean => !before.indexes.some((each) => each.name === name);
  const description = descriptionOf(tableOf(settings), view, "UPDATING", (name) =>
    isNew(name) ? "CREATING" : "ACTIVE",
  );
  return { rows: [settingsRow(settings, index), ...rows], response: { TableDescription: description } };
};

/** The checks that need no table. */
function checkRequest(input: Input): void {
  const { TableName: _name, AttributeDefinitions: _definitions, GlobalSecondaryIndexUpdates, ...options } = input;
  const updates = GlobalSecondaryIndexUpdates ?? [];
  checkSpecification(input.StreamSpecification, "update");
  if (updates.length === 0 && Object.values(options).every((option) => option === undefined))
    throw invalid(
      "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates or " +
        "SSESpecification or ReplicaUpdates is required",
    );
  if (input.BillingMode === "PROVISIONED" && input.ProvisionedThroughput === undefined)
    throw invalidParameter("ProvisionedThroughput must be specified when BillingMode is PROVISIONED");
  checkUnits(input);
  checkUnique(input.AttributeDefinitions ?? []);
  const actions = updates.map((update) => Object.values(update).filter((action) => action !== undefined));
  if (actions.some(({ length }) => length === 0))
    throw invalidParameter(
      "One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, " +
        "GlobalSecondaryIndexUpdate.Delete must not be null",
    );
  const repeated = repeatedIn(actions.flat().map((action) => action.IndexName));
  if (repeated !== undefined)
    throw invalidParameter(
      `Only one global secondary index update per index is allowed simultaneously. Index: ${repeated}`,
    );
  if (actions.some(({ length }) => length > 1))
    throw invalidParameter("Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object");
}

function indexesAfter(before: TypedSettings, input: Input, isPerRequest: boolean): IndexSettings[] {
  const updates = input.GlobalSecondaryIndexUpdates ?? [];
  if (updates.filter((each) => each.Update === undefined).length > 1)
    throw limitExceeded("Only 1 online index can be created or deleted simultaneously per table");
  for (const { Update, Delete } of updates) {
    const name = (Update ?? Delete)?.IndexName;
    if (name !== undefined && !before.indexes.some((index) => index.isGlobal && index.name === name))
      throw new DynamoDbError("ResourceNotFoundException", `Requested resource not found: Index: ${name} not found`);
    if (Update && (Update.ProvisionedThroughput ?? Update.OnDemandThroughput ?? Update.WarmThroughput) === undefined)
      throw invalidParameter(`The update of index ${name} must specify a throughput`);
  }
  const indexes = before.indexes
    .filter(({ name }) => !updates.some((each) => each.Delete?.IndexName === name))
    .map((index) => {
      const update = updates.find((each) => each.Update?.IndexName === index.name)?.Update ?? {};
      return { ...index, capacity: index.capacity && capacityAfter(index.capacity, update, isPerRequest, index.name) };
    });
  const created = updates.find((each) => each.Create !== undefined)?.Create;
  if (created === undefined) return indexes;
  if (indexes.some(({ name }) => name === created.IndexName))
    throw invalid(`Attempting to create an index which already exists: ${created.IndexName}`);
  if (indexes.filter((index) => index.isGlobal).length >= GLOBAL_INDEXES_MAX)
    throw limitExceeded(`The number of global secondary indexes exceeds the per-table limit of ${GLOBAL_INDEXES_MAX}`);
  if (input.AttributeDefinitions === undefined)
    throw invalidParameter(`AttributeDefinitions is not specified for index: ${created.IndexName}`);
  const added = indexOf(created, input.AttributeDefinitions);
  indexes.push({ ...added, capacity: capacityAfter({}, created, isPerRequest, added.name) });
  checkIndexes(indexes);
  return indexes;
}

const limitExceeded = (message: string): DynamoDbError =>
  new DynamoDbError("LimitExceededException", `Subscriber limit exceeded: ${message}`);

function unchanged({ provisioned }: Capacity): DynamoDbError {
  const [read, write] = ["Read", "Write"].map((kind, i) => {
    const [name, units] = [`${kind}CapacityUnits`, provisioned![i]];
    return `Current ${name} provisioned for the table: ${units}. Requested ${name}: ${units}.`;
  });
  return invalid(
    "The provisioned throughput for the table will not change. The requested value equals the current value. " +
      `${read} ${write} ` +
      "Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.",
  );
}
