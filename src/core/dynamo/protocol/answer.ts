/**
 * The responses of Dynamo's mechanisms to a node's callers. The `answer` effect carries each one to the host, with the
 * request id. `core/protocol/answer.ts` adds the responses of the other features.
 */

import type { ChangeRefusal } from "../membership/membership-change.ts";
import type { StatisticsSnapshot } from "../statistics/statistics.ts";
import type { NodeId } from "./identifiers.ts";
import type { ClientResult, PartitionSize } from "./message.ts";

export type DynamoAnswer =
  /** Answers `client-get` and `client-put`. */
  | { readonly kind: "reply"; readonly result: ClientResult }
  /** Answers `client-sizes` with the sizes that arrived in time. */
  | { readonly kind: "report-sizes"; readonly sizes: readonly PartitionSize[] }
  /** Answers `change-membership`. Without a `refusal`, the change is durable here and about to be gossiped. */
  | { readonly kind: "report-change"; readonly refusal: ChangeRefusal | undefined }
  /** Answers `set-bucket`. Without a `refusal`, the bucket's entry is durable here. */
  | { readonly kind: "bucket-set"; readonly refusal: BucketRefusal | undefined }
  /** Answers `client-statistics`. Both arrays are sorted by node. */
  | {
      readonly kind: "report-statistics";
      /** The members that answered, this node included. */
      readonly members: readonly { readonly node: NodeId; readonly statistics: StatisticsSnapshot }[];
      readonly silent: readonly NodeId[];
    };

/** Why `set-bucket` was rejected. Nothing was changed. */
export type BucketRefusal =
  | { readonly code: "not-ready" }
  | { readonly code: "overloaded" }
  /** `fault` is a message that describes the problem. */
  | { readonly code: "invalid"; readonly fault: string };
