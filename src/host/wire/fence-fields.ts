/** The binary encoding of what keeps members that were away from bringing back deleted values. */

import { GAPS_MAX, type SavedFence, type Span, type Witness } from "../../core/dynamo/horizon/saved-fence.ts";
import type { Stamp } from "../../core/extensions/forgetting/stamp.ts";
import { MEMBERS_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type { SyncReply, SyncRequest } from "../../core/dynamo/protocol/message.ts";
import { boolean, list, message, optional, struct, uint } from "./fields.ts";
import { NODE_BYTES, dvvSet, key, nodeId, request } from "./values.ts";

const KEYS_MAX = 4_096;
const generation = uint("a generation");
const position = uint("a position in a node's stores");
const span = struct<Span>({ from: position, to: position });

export const stamp = struct<Stamp>({ synced: generation, floor: generation, position });

export const syncRequest = message<SyncRequest>("sync-request", {
  request,
  begun: generation,
  witnessed: optional("whether positions were witnessed", span),
  keys: list("keys", KEYS_MAX, 2, key),
});

export const syncReply = message<SyncReply>("sync-reply", {
  request,
  begun: generation,
  remembers: boolean("whether the positions are remembered"),
  sets: list("records", KEYS_MAX, 2, dvvSet),
});

const witness = struct<Witness>({ keeper: nodeId, from: position, to: position });

const savedFence = struct<SavedFence>({
  synced: generation,
  position,
  confirmed: position,
  witnesses: list("witnesses", MEMBERS_MAX, NODE_BYTES + 2, witness),
  alone: optional("whether the node wrote alone", struct({ from: position, incarnation: uint("an incarnation") })),
  gaps: list("gaps", GAPS_MAX, 2, span),
});

export const optionalFence = optional("whether the cluster forgets", savedFence);
export const generationAges = list("the ages of generations", 1_024, 2, struct({ generation, ageMs: uint("an age") }));
