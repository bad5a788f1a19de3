/** The binary envelope of access messages. `core/extensions/access/access-message.ts` describes the JSON inside. */

import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import type { AccessMessage } from "../../core/dynamo/protocol/message.ts";
import { message, text } from "./fields.ts";

export const accessMessage = message<AccessMessage>("access-message", {
  text: text("an access message", 0, MESSAGE_BYTES_MAX),
});
