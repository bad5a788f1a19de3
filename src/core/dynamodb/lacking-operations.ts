/** The operations that DynamoDB has and Tabring lacks, so that a request for one is refused by name. */

import { DynamoDbError, unsupported } from "./errors.ts";
import { excerpt } from "./values/json-casts.ts";

const FEATURES: Readonly<Record<string, string>> = {
  "Kinesis streams":
    "EnableKinesisStreamingDestination DisableKinesisStreamingDestination UpdateKinesisStreamingDestination",
  "exports to S3": "ExportTableToPointInTime DescribeExport ListExports",
  "imports from S3": "ImportTable DescribeImport ListImports",
  "bulk operations": "StartBulkPutItems CancelBulkOperation DescribeBulkOperation ListBulkOperations",
  "global tables":
    "CreateGlobalTable UpdateGlobalTable DescribeGlobalTable ListGlobalTables DescribeGlobalTableSettings " +
    "UpdateGlobalTableSettings DescribeTableReplicaAutoScaling UpdateTableReplicaAutoScaling",
  "vector indexes": "SearchVectors",
  // Only the endpoint knows its address, so it answers this operation itself.
  "endpoint discovery": "DescribeEndpoints",
};

export function missingOperationError(action: string): DynamoDbError {
  const feature = Object.keys(FEATURES).find((each) => FEATURES[each]!.split(" ").includes(action));
  return feature === undefined
    ? new DynamoDbError("UnknownOperationException", `Unknown operation: ${excerpt(action)}`)
    : unsupported(`${feature} (the operation ${action})`);
}
