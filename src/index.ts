/**
 * The public package: `openStore`, the types of a store, errors and codecs. Reconcilers that need other packages
 * have their own entry points.
 */

export type * from "./api.ts";
export { newCluster, openStore, parseSecret } from "./open-store.ts";
export { InvalidClusterOptionsError } from "./open-options.ts";
export { ChannelLimitError } from "./store-channels.ts";
export { InvalidFaultError } from "./store-faults.ts";
export { DepartedError, MembershipChangeError } from "./operator.ts";
export { mergeOf } from "./buckets/versions.ts";
export { DamagedInviteError, inviteLink, parseInvite } from "./invite.ts";
export { json } from "./json.ts";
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
export { forgetCluster } from "./forget-cluster.ts";
export { InsecureContextError, InvalidClusterError, knownClusters } from "./browser/identity.ts";
