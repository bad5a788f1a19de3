/** All outputs of a node. They are the effects of Dynamo, except that `answer` may carry any feature's response. */

import type { DynamoEffect } from "../dynamo/protocol/effect.ts";
import type { RequestId } from "../dynamo/protocol/identifiers.ts";
import type { Answer } from "./answer.ts";

// The published path `tabring/src/core/effect` is this module, and has always provided these types.
export type {
  CaughtUp,
  GenerationAge,
  Lane,
  NodeMeta,
  ReadRecord,
  RecordRead,
  RecordStore,
  ScannedRecord,
  StoredRecord,
  Write,
} from "../dynamo/protocol/effect.ts";
export type { AdmissionReason, ForgettingObstacle, NodePhase, Note, ReapObstacle } from "../dynamo/protocol/note.ts";

export type Effect =
  | Exclude<DynamoEffect, { kind: "answer" }>
  | { readonly kind: "answer"; readonly request: RequestId; readonly what: Answer };
