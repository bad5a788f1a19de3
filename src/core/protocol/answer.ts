/** All responses of a node to its callers: those of Dynamo, and those of tables and the extensions. */

import type { DynamoAnswer } from "../dynamo/protocol/answer.ts";
import type { AccessChangeResult } from "../extensions/access/guest-protocol.ts";
import type { Gathered } from "../extensions/backup/partition-read.ts";
import type { Followed } from "../extensions/follow/followed.ts";
import type { TableResult } from "../tables/table-request.ts";

export type Answer =
  | DynamoAnswer
  /** Answers `client-table`. */
  | { readonly kind: "table-result"; readonly result: TableResult }
  /** Answers `client-gather` and each `client-gather-more`. The last answer is "done" or "failed". */
  | { readonly kind: "gathered"; readonly what: Gathered }
  /** Answers `client-follow` and each `client-follow-more`, as soon as there is an update. */
  | { readonly kind: "followed"; readonly what: Followed }
  /** Answers `client-copy`. */
  | { readonly kind: "copied"; readonly isStored: boolean }
  /** Answers `change-access`. */
  | { readonly kind: "access-changed"; readonly result: AccessChangeResult };

export type AnswerOf<Kind extends Answer["kind"]> = Extract<Answer, { kind: Kind }>;

/** The answer to `change-access` at a light client, or at a member that has not loaded the code for guests. */
export const NO_ACCESS: Answer = { kind: "access-changed", result: { outcome: "failed", code: "not-ready" } };

/** The answer to a table request at a node that has not loaded the code for tables. */
export const NO_TABLES: Answer = {
  kind: "table-result",
  result: { outcome: "failed", failure: { code: "not-ready" } },
};
