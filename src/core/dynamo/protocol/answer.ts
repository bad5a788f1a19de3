/** A node's responses to its callers. The `answer` effect carries each one to the host, with the request id. */

import type { AccessChangeResult } from "../../extensions/access/guest-protocol.ts";
import type { Gathered } from "../../extensions/backup/partition-read.ts";
import type { Followed } from "../../extensions/follow/followed.ts";
import type { ChangeRefusal } from "../membership/membership-change.ts";
import type { StatisticsSnapshot } from "../statistics/statistics.ts";
import type { TableResult } from "../../tables/table-request.ts";
import type { NodeId } from "./identifiers.ts";
import type { ClientResult, PartitionSize } from "./message.ts";

export type Answer =
  /** Answers `client-get` and `client-put`. */
  | { readonly kind: "reply"; readonly result: ClientResult }
  /** Answers `client-table`. */
  | { readonly kind: "table-result"; readonly result: TableResult }
  /** Answers `client-sizes` with the sizes that arrived in time. */
  | { readonly kind: "report-sizes"; readonly sizes: readonly PartitionSize[] }
  /** Answers `change-membership`. Without a `refusal`, the change is durable here and about to be gossiped. */
  | { readonly kind: "report-change"; readonly refusal: ChangeRefusal | undefined }
  /** Answers `client-gather` and each `client-gather-more`. The last answer is "done" or "failed". */
  | { readonly kind: "gathered"; readonly what: Gathered }
  /** Answers `client-follow` and each `client-follow-more`, as soon as there is an update. */
  | { readonly kind: "followed"; readonly what: Followed }
  /** Answers `set-bucket`. Without a `refusal`, the bucket's entry is durable here. */
  | { readonly kind: "bucket-set"; readonly refusal: BucketRefusal | undefined }
  /** Answers `change-access`. */
  | { readonly kind: "access-changed"; readonly result: AccessChangeResult }
  /** Answers `client-statistics`. Both arrays are sorted by node. */
  | {
      readonly kind: "report-statistics";
      /** The members that answered, this node included. */
      readonly members: readonly { readonly node: NodeId; readonly statistics: StatisticsSnapshot }[];
      readonly silent: readonly NodeId[];
    };

export type AnswerOf<Kind extends Answer["kind"]> = Extract<Answer, { kind: Kind }>;

/** Why `set-bucket` was rejected. Nothing was changed. */
export type BucketRefusal =
  | { readonly code: "not-ready" }
  | { readonly code: "overloaded" }
  /** `fault` is a message that describes the problem. */
  | { readonly code: "invalid"; readonly fault: string };

/** The answer to `change-access` at a light client, or at a member that has not loaded the code for guests. */
export const NO_ACCESS: Answer = { kind: "access-changed", result: { outcome: "failed", code: "not-ready" } };

/** The answer to a table request at a node that has not loaded the code for tables. */
export const NO_TABLES: Answer = {
  kind: "table-result",
  result: { outcome: "failed", failure: { code: "not-ready" } },
};
