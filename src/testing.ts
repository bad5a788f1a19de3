/** `tabring/testing`: runs a whole cluster in one process, for testing applications. */

export {
  type TestCluster,
  type TestClusterChecks,
  type TestClusterServers,
  type TestClusterTimes,
  testCluster,
} from "./testing/test-cluster.ts";
export type { DynamoDbFault, InjectedFault } from "./client/dynamodb/faults/fault-options.ts";
export { type AddedFault, type DynamoDbFaults, dynamodbFaults } from "./testing/dynamodb-faults.ts";
