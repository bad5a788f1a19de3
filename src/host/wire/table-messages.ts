/** The binary envelope of table messages. `core/tables/group-message.ts` validates the JSON inside. */

import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { TABLE_TOPICS, type TableMessage } from "../../core/dynamo/protocol/message.ts";
import { choice, message, text } from "./fields.ts";

export const tableMessage = message<TableMessage>("table-message", {
  topic: choice("a topic", TABLE_TOPICS),
  text: text("a message of tables", 0, MESSAGE_BYTES_MAX),
});
