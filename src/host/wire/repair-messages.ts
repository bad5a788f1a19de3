/**
 * The binary encoding of the anti-entropy messages (Merkle trees and logs of recent writes), and of the messages with
 * which members agree to drop tombstones.
 */

import { HASH52_END } from "../../base/hash52.ts";
import type { CaughtUp } from "../../core/dynamo/protocol/effect.ts";
import { MEMBERS_MAX, PARTITIONS_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type {
  FetchReply,
  FetchRequest,
  LeafReply,
  LeafRequest,
  ReapDrop,
  ReapProofReply,
  ReapProofRequest,
  ReapWatchReply,
  ReapWatchRequest,
  RecentReply,
  RecentRequest,
  TreeReply,
  TreeRequest,
} from "../../core/dynamo/protocol/message.ts";
import { DEPTH, FANOUT, LEAVES_MAX } from "../../core/dynamo/repair/merkle-forest.ts";
import type { LoggedChange } from "../../core/dynamo/repair/write-log.ts";
import {
  flag,
  ascends,
  boolean,
  checked,
  choice,
  exactly,
  type Field,
  hex,
  list,
  message,
  optional,
  paged,
  type PlainField,
  struct,
  text,
  uint,
  when,
} from "./fields.ts";
import { readUint, writeUint } from "./primitives.ts";
import {
  address,
  digest,
  inNodeOrder,
  key,
  LOG_ID_BYTES,
  logId,
  NODE_BYTES,
  nodeId,
  partitions,
  position,
  recordDigests,
  records,
  request,
} from "./values.ts";

// Merkle trees

/** The maximum number of records in one leaf reply, and of keys in one fetch request. */
const LISTED_RECORDS_MAX = 4_096;

const level = uint("a level of a tree", 0, DEPTH - 1);
const index = uint("the index of a tree node");
/** Tree nodes of one level in ascending order of index, no more than there can be partitions. */
function treeNodes<T extends { readonly index: number }>(
  bytesEach: number,
  node: Field<T>,
): Field<readonly T[], { readonly level: number }> {
  return checked(list("tree nodes", PARTITIONS_MAX, bytesEach, node), (nodes, whole: { readonly level: number }) => {
    if (!ascends(nodes, (each) => each.index)) return "the tree nodes are not in order";
    const last = nodes.at(-1)?.index ?? 0;
    return last < PARTITIONS_MAX * FANOUT ** whole.level ? undefined : `level ${whole.level} has no tree node ${last}`;
  });
}

export const treeRequest = message<TreeRequest>("tree-request", {
  request,
  level,
  nodes: treeNodes(2, struct<TreeRequest["nodes"][number]>({ index, digest })),
});

/** The child's digest + 1, or 0 while something under the child is not durable yet. */
const child: PlainField<number | undefined> = {
  write: (encoder, sum) => writeUint(encoder, sum === undefined ? 0 : sum + 1),
  read(decoder) {
    const next = readUint(decoder, "a digest", 0, HASH52_END);
    return next === 0 ? undefined : next - 1;
  },
};
export const treeReply = message<TreeReply>("tree-reply", {
  request,
  level,
  refused: partitions,
  differing: treeNodes(1 + FANOUT, struct<TreeReply["differing"][number]>({ index, children: exactly(FANOUT, child) })),
});

export const leafRequest = message<LeafRequest>("leaf-request", {
  request,
  leaf: uint("a leaf", 0, LEAVES_MAX - 1),
  after: address,
});

const isListed = ({ outcome }: Pick<LeafReply, "outcome">): boolean => outcome === "listed";
export const leafReply = message<LeafReply>("leaf-reply", {
  request,
  outcome: choice("the outcome of a listing", ["listed", "refused"]),
  records: when(isListed, paged(LISTED_RECORDS_MAX, recordDigests("listed records", LISTED_RECORDS_MAX)), []),
  next: when(isListed, optional("whether there is a next page", address), undefined),
});

const knownValues = struct<NonNullable<FetchRequest["known"]>>({
  salt: hex("a salt", 16),
  hashes: list("hashes", LISTED_RECORDS_MAX, 16, hex("a hash", 16)),
});

export const fetchRequest = message<FetchRequest>("fetch-request", {
  request,
  keys: list("keys", LISTED_RECORDS_MAX, 2, key),
  known: optional("whether values are known", knownValues),
});

export const fetchReply = message<FetchReply>("fetch-reply", {
  request,
  records: records(LISTED_RECORDS_MAX),
  answered: uint("the keys answered", 0, LISTED_RECORDS_MAX),
});

// Logs of recent writes

/** The maximum number of keys in one page of a log. */
const LOGGED_CHANGES_MAX = 4_096;
const change = struct<LoggedChange>({ key, digest: uint("a digest", 1, HASH52_END - 1) });

/** Log positions in ascending order, each with the partitions that it applies to. */
const since: Field<CaughtUp["since"]> = checked(
  list("positions", PARTITIONS_MAX, 3, struct<CaughtUp["since"][number]>({ position, partitions })),
  (positions) => {
    if (!ascends(positions, (each) => each.position)) return "the positions are not in order";
    if (positions.some((each) => each.partitions.length === 0)) return "a position has no partitions";
    const listed = positions.flatMap((each) => each.partitions);
    return new Set(listed).size < listed.length ? "a partition has two positions" : undefined;
  },
);

export const recentRequest = message<RecentRequest>("recent-request", {
  request,
  log: optional("whether a log is asked", logId),
  since: when(({ log }) => log !== undefined, since, []),
});

export const recentReply = message<RecentReply>("recent-reply", {
  request,
  log: logId,
  uncovered: partitions,
  changes: paged(LOGGED_CHANGES_MAX, list("changes", LOGGED_CHANGES_MAX, 3, change)),
  upTo: position,
  more: boolean("whether there are more"),
});

/** How far a node has read its peers' logs, sorted by peer. record.ts stores this on disk. */
export const caughtUp = inNodeOrder(
  list("logs", MEMBERS_MAX, NODE_BYTES + LOG_ID_BYTES + 1, struct<CaughtUp>({ peer: nodeId, log: logId, since })),
  ({ peer }) => peer,
);

// Reaping

/** The maximum number of records in one round. */
const REAPED_MAX = 64;
const reaped = recordDigests("records to be reaped", REAPED_MAX);
const quiet = checked(
  list("places of records", REAPED_MAX, 1, uint("the place of a record", 0, REAPED_MAX - 1)),
  (places) => (ascends(places, (place) => place) ? undefined : "the places of records are not in order"),
);
const watch = checked(text("the name of a watch", 0, 16), (name) =>
  /^(?:[0-9a-f]{16})?$/.test(name) ? undefined : "the name of a watch is invalid",
);

export const reapWatchRequest = message<ReapWatchRequest>("reap-watch-request", {
  request,
  members: uint("a digest of members", 0, HASH52_END - 1),
  records: reaped,
});
export const reapWatchReply = message<ReapWatchReply>("reap-watch-reply", {
  request,
  watch,
  isNotReaping: flag("whether a node does not reap"),
  quiet,
});
export const reapProofRequest = message<ReapProofRequest>("reap-proof-request", { request, watch });
export const reapProofReply = message<ReapProofReply>("reap-proof-reply", { request, quiet });
export const reapDrop = message<ReapDrop>("reap-drop", { watch, records: reaped });
