/**
 * The on-disk encoding of a node's own state, in the envelope of `record.ts`. Earlier formats are converted when they
 * are read (`earlier-meta.ts`). A node stores its state at every start, so that one write completes the migration.
 */

import { NewerFormatError } from "../../base/errors.ts";
import type { NodeMeta, SavedCopies } from "../../core/dynamo/protocol/effect.ts";
import { earlierMeta } from "./earlier-meta.ts";
import { generationAges, optionalFence } from "./fence-fields.ts";
import { boolean, flag, optional, struct, uint } from "./fields.ts";
import { decodeGuarded, encodeGuarded } from "./record.ts";
import { caughtUp } from "./repair-messages.ts";
import { partitions } from "./values.ts";
import { view } from "./view-fields.ts";

const META_FORMAT = 6;

const nodeMeta = struct<NodeMeta>({
  incarnation: uint("the incarnation", 1),
  view: optional("whether there is a view", view),
  unopened: partitions,
  caughtUp: optional("whether the node has read logs", caughtUp),
  buffering: flag("whether writes are acknowledged from memory"),
  ages: optional("whether generations have ages", generationAges),
  fence: optionalFence,
  copies: optional(
    "whether the records have been measured",
    struct<SavedCopies>({ bytes: uint("a size"), fits: boolean("whether the data fits") }),
  ),
});

/** Encodes `meta` into a new buffer. */
export function encodeMeta(meta: NodeMeta): Uint8Array {
  return encodeGuarded<NodeMeta>(meta, nodeMeta, META_FORMAT);
}

/** @throws NewerFormatError, or MalformedMessageError with the code "damaged" for any other invalid input. */
export function decodeMeta(bytes: Uint8Array): NodeMeta {
  const format = bytes[0] || 1;
  if (format > META_FORMAT) throw new NewerFormatError("state of this node", format, META_FORMAT);
  return decodeGuarded<NodeMeta>(
    bytes,
    "state of this node",
    format === META_FORMAT ? nodeMeta : earlierMeta(format),
    format,
  );
}
