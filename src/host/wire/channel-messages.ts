/** The binary encoding of channel messages. */

import { CHANNEL_BYTES_MAX } from "../../base/limits.ts";
import { KEY_BYTES_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type { ChannelMessage } from "../../core/dynamo/protocol/message.ts";
import { message, optional, text, uint } from "./fields.ts";
import { nodeId, nodeIds } from "./values.ts";

export const channelMessage = message<ChannelMessage>("channel-message", {
  author: nodeId,
  stream: uint("a stream"),
  sequence: uint("a sequence number"),
  to: optional("whether it is for some nodes only", nodeIds("receivers")),
  covered: nodeIds("covered nodes"),
  channel: text("a channel's name", 0, KEY_BYTES_MAX),
  text: text("a channel's message", 0, CHANNEL_BYTES_MAX),
});
