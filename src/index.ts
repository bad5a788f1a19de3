/**
 * The main entry point: `openStore`, the store's types, errors and codecs. Reconcilers that depend on other packages
 * have their own entry points.
 */

export type * from "./client/api.ts";
export { newCluster, openStore, parseSecret } from "./client/open/open-store.ts";
export { newSealKey } from "./client/store/access/secret.ts";
export { personOf } from "./client/store/access/store-access.ts";
export { InvalidClusterOptionsError } from "./client/store/open-options.ts";
export { ChannelLimitError } from "./client/store/channels.ts";
export { InvalidFaultError } from "./client/store/faults.ts";
export { DepartedError, MembershipChangeError } from "./client/store/membership/operator.ts";
export { SealError } from "./client/store/buckets/seal-error.ts";
export { mergeOf } from "./client/store/buckets/versions.ts";
export { DamagedInviteError, inviteLink, parseInvite } from "./client/open/invite.ts";
export { type LiveQuery, type LiveQueryOptions, liveQuery } from "./client/bindings/live-query.ts";
export { exportJson, importJson } from "./client/json/json-calls.ts";
export { json } from "./client/store/json.ts";
export { InvalidArgumentError } from "./host/driver/arguments.ts";
export type { BucketProperties } from "./core/dynamo/membership/buckets.ts";
export { type ClusterParameters, defaultParameters } from "./core/dynamo/protocol/config.ts";
export type { Dot, Sibling } from "./core/dynamo/replica/dvvset.ts";
export type {
  Balance,
  LatencySummary,
  MinuteStatistics,
  NodeBalance,
  OperationFigures,
  StatisticsFigures,
} from "./core/dynamo/statistics/statistics.ts";
export type { RequestReport } from "./core/dynamo/protocol/message.ts";
export type { ArchivePart } from "./host/wire/archive.ts";
export * from "./base/errors.ts";
export { SignalingError } from "./host/browser/signaling.ts";
export { type ForgetOptions, type Forgotten, forgetCluster } from "./client/open/forget-cluster.ts";
export { InsecureContextError, InvalidClusterError } from "./host/browser/page-checks.ts";
export { knownClusters, renameCluster } from "./client/open/known-clusters.ts";
