/**
 * Follows a real comparison of two Merkle trees (paper, section 4.7) through the messages that the nodes sent: which
 * hashes were compared, and how many hashes and records crossed the network.
 *
 * Limits: opens the trees only along the path to one key. Only flights that the world still retains are counted.
 */

import type { Key, Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../../../src/core/dynamo/protocol/message.ts";
import { DEPTH, type Digest, FANOUT, MerkleForest, leafOf } from "../../../../src/core/dynamo/repair/merkle-forest.ts";
import { partitionOf, positionOf } from "../../../../src/core/dynamo/ring/address.ts";
import { textOf } from "../trace/tracer.ts";
import type { LabWorld } from "../worlds/world.ts";

interface TreeHash {
  /** What the asker and its peer have now. */
  readonly digests: readonly Digest[];
  readonly isOnPath: boolean;
  /** What the comparison found, once it has got this far. */
  readonly verdict: "equal" | "differs" | undefined;
}

interface TreeMessage {
  /** The id of the flight. */
  readonly id: number;
  /** The level that the message is about. DEPTH + 1 stands for the records in a leaf. */
  readonly level: number;
  readonly hashes: number;
  readonly records: number;
}

export interface TreeDescent {
  /** The root, and then the children of the hash on the path, level by level. */
  readonly levels: readonly (readonly TreeHash[])[];
  /** The records in the key's leaf, with the values at both nodes. */
  readonly records: readonly { readonly key: Key; readonly values: readonly string[] }[];
  /** The number of keys in the asker's tree. */
  readonly keys: number;
  readonly messages: readonly TreeMessage[];
  readonly hashesSent: number;
  readonly recordsSent: number;
}

/** Undefined for a message that is no part of a comparison. */
function contentOf(message: Message): (Omit<TreeMessage, "id"> & { readonly isReply: boolean }) | undefined {
  const below = { level: DEPTH + 1, hashes: 0, records: 0, isReply: message.kind.endsWith("-reply") };
  if (message.kind === "tree-request") return { ...below, level: message.level, hashes: message.nodes.length };
  if (message.kind === "tree-reply") {
    const hashes = message.differing.flatMap(({ children }) => children).length;
    return { ...below, level: message.level + Number(hashes > 0), hashes };
  }
  if (message.kind === "leaf-reply") return { ...below, hashes: message.records.length };
  if (message.kind === "fetch-reply") return { ...below, records: message.records.length };
  if (message.kind === "replica-put" && message.purpose === "repair") return { ...below, records: 1 };
  return message.kind === "leaf-request" || message.kind === "fetch-request" ? below : undefined;
}

/** Describes the first comparison that `asker` began with `peer` at or after `since`. Both must have their disks. */
export function treeDescent(world: LabWorld, asker: NodeId, peer: NodeId, key: Key, since: Millis): TreeDescent {
  const partitions = Math.max(...world.nodes.map(({ id }) => world.listsAt(id).length), 1);
  const trees = [asker, peer].map((id) => world.treeOf(id, partitionOf(positionOf(key), partitions))!);
  const forests = trees.map(({ leaves }) => {
    const forest = new MerkleForest();
    for (const { leaf, digest } of leaves) forest.set(leaf, digest);
    return forest;
  });
  const verdicts = new Map<string, TreeHash["verdict"]>();
  const messages: TreeMessage[] = [];
  for (const { id, from, to, endedAt } of world.flights.filter(({ sentAt }) => sentAt >= since)) {
    const { message } = world.letterOf(id) ?? {};
    const content = message && contentOf(message);
    // The peer may be running a comparison of its own, whose messages go the other way.
    if (!content || from !== (content.isReply ? peer : asker) || to !== (content.isReply ? asker : peer)) continue;
    const isFirst = message.kind === "tree-request" && message.level === 0;
    if (isFirst && messages.length > 0) break;
    if (isFirst || messages.length > 0) messages.push({ id, ...content });
    if (message.kind !== "tree-reply" || endedAt === undefined || messages.length === 0) continue;
    if (message.level === 0) verdicts.set("root", message.differing.length > 0 ? "differs" : "equal");
    for (const { index, children } of message.differing)
      children.forEach((digest, i) => {
        const [level, child] = [message.level + 1, index * FANOUT + i];
        verdicts.set(`${level} ${child}`, digest === forests[0]!.digest(level, child) ? "equal" : "differs");
      });
  }

  const leaf = leafOf(positionOf(key), partitions);
  const levels = Array.from({ length: DEPTH + 1 }, (_, level) => {
    const onPath = Math.floor(leaf / FANOUT ** (DEPTH - level));
    const indexes = level === 0 ? [onPath] : Array.from({ length: FANOUT }, (_, i) => onPath - (onPath % FANOUT) + i);
    return indexes.map((index) => ({
      digests: forests.map((forest) => forest.digest(level, index)),
      isOnPath: index === onPath,
      verdict: verdicts.get(level === 0 ? "root" : `${level} ${index}`),
    }));
  });
  const records = trees[0]!.records
    .filter((record) => leafOf(positionOf(record.key), partitions) === leaf)
    .map((record) => ({
      key: record.key,
      values: trees.map((tree) => {
        const { siblings = [] } = tree.records.find((each) => each.key === record.key)?.set ?? {};
        return siblings.map(({ value }) => textOf(value)).join(" + ");
      }),
    }));
  const total = (of: "hashes" | "records"): number => messages.reduce((sum, message) => sum + message[of], 0);
  const keys = trees[0]!.records.length;
  return { levels, records, keys, messages, hashesSent: total("hashes"), recordsSent: total("records") };
}
