/** All outputs of a node. They are the effects of Dynamo, except that `answer` may carry any feature's response. */

import type { DynamoEffect } from "../dynamo/protocol/effect.ts";
import type { RequestId } from "../dynamo/protocol/identifiers.ts";
import type { Answer } from "./answer.ts";

export type Effect =
  | Exclude<DynamoEffect, { kind: "answer" }>
  | { readonly kind: "answer"; readonly request: RequestId; readonly what: Answer };
