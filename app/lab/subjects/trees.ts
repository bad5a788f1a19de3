/** Two nodes' Merkle trees, opened along the path to one key, and what their latest comparison has sent. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { type TreeDescent, treeDescent } from "../model/views/tree-descent.ts";
import { count } from "../../shared/words.ts";
import { node } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import { latestRequest } from "./latest-request.ts";
import type { Subject, SubjectOf } from "./subject.ts";

export interface TreesSubject extends Subject, TreeDescent {
  readonly names: readonly [asker: string, peer: string];
}

export const treesOf =
  (asker: string, peer: string): SubjectOf =>
  (world, { key, phase }): TreesSubject => {
    // A comparison that began before the latest write says nothing about the trees as they are now.
    const since = phase === "asking" ? Infinity : (latestRequest(world)?.at ?? 0);
    const descent = treeDescent(world, node(world, asker).id, node(world, peer).id, key as Key, since);
    const [left, right] = descent.levels[0]![0]!.digests;
    const says =
      `${nodeLabel(asker)} and ${nodeLabel(peer)} each have a tree of hashes over ${descent.keys} keys, with 8 ` +
      `children under each hash. Their roots are ${left === right ? "equal" : "different"}. So far they have sent ` +
      `${count(descent.hashesSent, "hash", "hashes")} and ${count(descent.recordsSent, "record")}.`;
    return { of: "Trees", says, names: [asker, peer], ...descent };
  };
