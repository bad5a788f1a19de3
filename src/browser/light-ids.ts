/**
 * A signaling room lists only ids, and may contain one member among dozens of light clients. Light client ids therefore
 * have a fixed suffix, so that a new node can tell which peers are worth connecting to. Light clients of older builds
 * lack the suffix.
 */

import type { NodeId } from "../core/protocol/identifiers.ts";

const SUFFIX = "c11e57c11e57";

/** Turns a random id into a light client id. */
export function lightId(randomId: string): NodeId {
  return (randomId.slice(SUFFIX.length) + SUFFIX) as NodeId;
}

/** The nodes to connect to first: members, if any are present. Light clients never greet each other. */
export function worthGreeting(self: NodeId, present: NodeId[]): NodeId[] {
  const members = present.filter((node) => !node.endsWith(SUFFIX));
  return members.length > 0 || self.endsWith(SUFFIX) ? members : present;
}
