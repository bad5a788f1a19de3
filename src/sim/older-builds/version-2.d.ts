/** What the recorded build of version 2 has for a test; see `version-1.d.ts`. */

import type { Epoch } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";

export * from "./version-1.js";
export function encodeMessage(message: Message, epoch: Epoch, protocol?: number): Uint8Array;
