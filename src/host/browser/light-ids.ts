/**
 * A signaling room lists only ids, and may contain one member among dozens of light clients. Light client ids therefore
 * have a fixed suffix, so that a new node can tell which peers are worth connecting to.
 */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";

const SUFFIX = "c11e57c11e57";

/** Turns a random id into a light client id. */
export function lightId(randomId: string): NodeId {
  return (randomId.slice(SUFFIX.length) + SUFFIX) as NodeId;
}

/** Guests link only to members, because no other node has a gate. */
export function mayLink(a: NodeId, b: NodeId): boolean {
  return isGuestId(a) ? mayBeMember(b) : !isGuestId(b) || mayBeMember(a);
}

export function mayBeMember(node: NodeId): boolean {
  return !node.endsWith(SUFFIX) && !isGuestId(node);
}

/** The nodes to connect to first: members, if any are present. Only members greet light clients, and nobody guests. */
export function worthGreeting(self: NodeId, present: NodeId[]): NodeId[] {
  const members = present.filter(mayBeMember);
  return members.length > 0 || !mayBeMember(self) ? members : present.filter((node) => !isGuestId(node));
}
