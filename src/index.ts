/**
 * The main entry point: `openStore`, the store's types, errors and codecs. Reconcilers that depend on other packages
 * have their own entry points.
 */

export type * from "./api.ts";
export { newCluster, openStore, parseSecret } from "./open/open-store.ts";
export { newSealKey } from "./store/access/secret.ts";
export { personOf } from "./store/access/store-access.ts";
export { InvalidClusterOptionsError } from "./store/open-options.ts";
export { ChannelLimitError } from "./store/channels.ts";
export { InvalidFaultError } from "./store/faults.ts";
export { DepartedError, MembershipChangeError } from "./store/membership/operator.ts";
export { SealError } from "./store/buckets/seal-error.ts";
export { mergeOf } from "./store/buckets/versions.ts";
export { DamagedInviteError, inviteLink, parseInvite } from "./open/invite.ts";
export { type LiveQuery, type LiveQueryOptions, liveQuery } from "./bindings/live-query.ts";
export { json } from "./store/json.ts";
export { InvalidArgumentError } from "./driver/arguments.ts";
export type { BucketProperties } from "./core/membership/buckets.ts";
export { type ClusterParameters, defaultParameters } from "./core/protocol/config.ts";
export type { Dot, Sibling } from "./core/replica/dvvset.ts";
export type {
  Balance,
  LatencySummary,
  MinuteStatistics,
  NodeBalance,
  OperationFigures,
  StatisticsFigures,
} from "./core/statistics/statistics.ts";
export type { RequestReport } from "./core/protocol/message.ts";
export type { ArchivePart } from "./wire/archive.ts";
export * from "./base/errors.ts";
export { SignalingError } from "./browser/signaling.ts";
export { forgetCluster } from "./open/forget-cluster.ts";
export { InsecureContextError, InvalidClusterError } from "./browser/page-checks.ts";
export { knownClusters } from "./browser/slots.ts";
