/** The node of the recorded build of release 0.2.0, for seeds whose network and disks use the current decoders. */

import type { NodeOptions } from "../../core/node.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Happening } from "../../core/protocol/event.ts";
import { encodeMessage } from "../../host/wire/codec.ts";
import { encodeMeta } from "../../host/wire/record.ts";
import type { SimulatedNode } from "../world/simulator-options.ts";
import * as recorded from "./version-3.js";

/**
 * The node decodes its messages and its stored view again with its own decoder. That decoder reads a dormant member as
 * leaving, whereas the node would take the current decoder's "dormant" for a member that has left.
 */
export function makeVersion3Node(options: NodeOptions): SimulatedNode {
  const node = new recorded.DynamoNode({
    ...options,
    meta: options.meta && recorded.decodeMeta(encodeMeta(options.meta)),
  });
  const stepAll = node.stepAll!.bind(node);
  // The recorded `step` calls `stepAll` too.
  node.stepAll = (events, ...rest): Effect[] => stepAll(events.map(decodedAgain), ...rest);
  return node;
}

function decodedAgain(event: Happening): Happening {
  if (event.kind !== "message-received") return event;
  return { ...event, message: recorded.decodeMessage(encodeMessage(event.message, event.epoch, 3)).message };
}
