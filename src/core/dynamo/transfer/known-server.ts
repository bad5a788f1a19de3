/**
 * Answers `known-request`: whether this node has stored a version of the peer's entry. A new holder serves reads only
 * after such answers (`read-activation.ts`), and it asks right behind the entry. An eager node therefore answers when
 * the write of that entry has ended, which saves the peer from polling.
 *
 * Limits: one waiting request for each member.
 */

import type { ClusterMerge } from "../membership/cluster-merge.ts";
import type { Gossip } from "../membership/gossip.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import { memberOf, newer } from "../membership/membership.ts";
import type { Environment } from "../protocol/environment.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { KnownRequest } from "../protocol/message.ts";

type Membership = Pick<LocalMembership, "knows" | "unopened" | "size">;

export class KnownServer {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #merge: Pick<ClusterMerge, "apart">;
  readonly #gossip: Pick<Gossip, "onUnknown">;
  readonly #waiting = new Map<NodeId, KnownRequest>();

  constructor(
    env: Environment,
    membership: Membership,
    merge: Pick<ClusterMerge, "apart">,
    gossip: Pick<Gossip, "onUnknown">,
  ) {
    this.#env = env;
    this.#membership = membership;
    this.#merge = merge;
    this.#gossip = gossip;
  }

  get memory(): unknown {
    return this.#waiting;
  }

  onRequest(from: NodeId, request: KnownRequest): void {
    const { ring, config } = this.#env;
    const isKnown = this.#isKnown(from, request);
    const member = ring && memberOf(ring.view, from);
    if (config.isEager && !isKnown && member !== undefined && !newer(request, member)) this.#waiting.set(from, request);
    else this.#answer(from, request);
    if (!isKnown) this.#gossip.onUnknown(from, request);
  }

  /** A store has ended. If the view could not be written, the peers are told so, and ask again. */
  onStoreEnded(): void {
    for (const [peer, request] of this.#waiting) {
      if (this.#membership.size > 0 && !this.#isKnown(peer, request)) continue;
      this.#waiting.delete(peer);
      this.#answer(peer, request);
    }
  }

  /** Request ids are valid on one link only. */
  onPeerDown(peer: NodeId): void {
    this.#waiting.delete(peer);
  }

  #isKnown(peer: NodeId, { incarnation, version }: KnownRequest): boolean {
    return this.#membership.knows(peer, incarnation, version);
  }

  #answer(to: NodeId, asked: KnownRequest): void {
    const closed = new Set([...this.#membership.unopened.keys(), ...this.#merge.apart()]);
    const unopened = [...closed].sort((a, b) => a - b);
    const known = this.#isKnown(to, asked);
    this.#env.send(to, { kind: "known-reply", request: asked.request, known, unopened }, "background");
  }
}
