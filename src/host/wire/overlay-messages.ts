/** The binary encoding of the overlay's messages, used in rings that are too large for a full mesh. */

import { ENTRIES_MAX } from "../../core/extensions/overlay/liveness.ts";
import { RELAYS_MAX } from "../../core/extensions/overlay/router.ts";
import type {
  LivenessEntry,
  LivenessNews,
  RoutableMessage,
  Routed,
  StillWorking,
  Unlink,
} from "../../core/dynamo/protocol/message.ts";
import { type Field, choice, list, message, optional, struct, uint, uint32 } from "./fields.ts";
import { NODE_BYTES, nodeId } from "./values.ts";

const entry = struct<LivenessEntry>({
  node: nodeId,
  version: uint("the version of a liveness entry"),
  epoch: uint("the epoch of a member's start"),
});

export const liveness = message<LivenessNews>("liveness", {
  entries: list("liveness entries", ENTRIES_MAX, NODE_BYTES + 2, entry),
  digest: optional("whether there is a digest", uint32("the digest of the liveness entries")),
});

export const routed = (inner: Field<RoutableMessage>): Field<Routed> =>
  message<Routed>("routed", {
    to: nodeId,
    epoch: uint("the epoch of the receiver's start"),
    sender: entry,
    relays: list("relays", RELAYS_MAX, NODE_BYTES, nodeId),
    lane: choice("a lane", ["foreground", "background"]),
    message: inner,
  });

export const unlink = message<Unlink>("unlink", {});

export const stillWorking = message<StillWorking>("still-working", {});
