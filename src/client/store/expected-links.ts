/**
 * Tells the members to which a first link is still being made from those that are unreachable. A node hears of a
 * newcomer by gossip before it has a link to it, and busy tabs need seconds for a handshake. The failure detector calls
 * such a member "down", but nothing is wrong with it. Only the status uses this distinction.
 */

import type { NodeStatus } from "../../core/node.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { StoreParts } from "./parts.ts";

/** A frozen tab stays on the signaling server's list, and so does a member that no link can reach. */
export const FIRST_LINK_MS = 10_000;

export class ExpectedLinks {
  readonly #changed: () => void;
  /** When each member that has not been heard yet was first known. */
  #knownSince = new Map<NodeId, Millis>();
  #cancelReview: (() => void) | undefined;

  /** `changed` is called when the time for a link has run out, because the node has no event for that. */
  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** The members that this node has never heard, has known only briefly, and that the signaling server lists. */
  members(node: NodeStatus | undefined, { clock, transport }: StoreParts): ReadonlySet<NodeId> {
    const now = clock.now();
    const heard = new Set(node?.peers.flatMap((peer) => (peer.heardMsAgo === undefined ? [] : peer.node)));
    const unheard = node?.view?.members.filter((member) => member.node !== node.id && !heard.has(member.node)) ?? [];
    this.#knownSince = new Map(unheard.map((member) => [member.node, this.#knownSince.get(member.node) ?? now]));
    const listed = unheard.length === 0 ? [] : (transport.running ?? transport.present ?? []);
    const expected = [...this.#knownSince].filter(([id, since]) => now - since < FIRST_LINK_MS && listed.includes(id));
    this.stop();
    const earliest = Math.min(...expected.map(([, since]) => since));
    this.#cancelReview = expected.length === 0 ? undefined : clock.after(earliest + FIRST_LINK_MS - now, this.#changed);
    return new Set(expected.map(([id]) => id));
  }

  stop(): void {
    this.#cancelReview?.();
  }
}
