/**
 * Routes a message to an unlinked live member through other members. Each node forwards it to the linked member whose
 * position in the skip graph is closest to the recipient's (`neighbours.ts`). While links are missing this may be a
 * detour, so the message lists its relays and never visits one twice.
 *
 * Relays keep no state, so a routed message may be lost or reordered, which every part of the node tolerates. Each link
 * on the path drops stale messages by its own epoch, and the recipient drops messages addressed to an earlier run.
 *
 * Limit: RELAYS_MAX relays.
 */

import { memberOf } from "../../dynamo/membership/membership.ts";
import type { Lane } from "../../dynamo/protocol/effect.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { RoutableMessage, Routed } from "../../dynamo/protocol/message.ts";
import type { Liveness } from "./liveness.ts";
import { distance, placeOf } from "./neighbours.ts";

/** Far more than a message needs among 1,000 members, to leave room for detours. */
export const RELAYS_MAX = 24;

export interface RouterActions {
  /** The linked members. */
  links(): readonly NodeId[];
  isServer(node: NodeId): boolean;
}

export class Router {
  readonly #env: Environment;
  readonly #liveness: Liveness;
  readonly #node: RouterActions;

  constructor(env: Environment, liveness: Liveness, actions: RouterActions) {
    this.#env = env;
    this.#liveness = liveness;
    this.#node = actions;
  }

  /** Returns false if there is no next hop. */
  send(to: NodeId, message: RoutableMessage, lane: Lane): boolean {
    const liveness = this.#liveness;
    const epoch = liveness.epochOf(to);
    return this.#pass({ kind: "routed", to, epoch, sender: liveness.own, relays: [], lane, message });
  }

  relay(routed: Routed): void {
    const { to, relays, message } = routed;
    if (relays.length >= RELAYS_MAX || !this.#pass({ ...routed, relays: [...relays, this.#env.self] }))
      this.#env.note({ what: "no-route", to, message: message.kind });
  }

  /**
   * Whether a message for this node comes from the sender's current run and is addressed to this node's current run.
   */
  accepts({ sender, epoch }: Routed): boolean {
    const liveness = this.#liveness;
    // The message may overtake the sender's announcement, which is needed to route the reply.
    liveness.merge([sender], undefined);
    return epoch === liveness.own.epoch && sender.epoch > 0 && sender.epoch === liveness.epochOf(sender.node);
  }

  #pass(routed: Routed): boolean {
    const next = this.#next(routed);
    return next !== undefined && this.#env.send(next, routed, routed.lane);
  }

  #next({ to, sender, relays }: Routed): NodeId | undefined {
    const links = this.#node.links();
    if (links.includes(to)) return to;
    if (this.#liveness.isKnownAbsent(to)) return undefined;
    const target = placeOf(to);
    const unvisited = links.filter((node) => node !== sender.node && !relays.includes(node));
    let nearest: NodeId | undefined;
    let least = Infinity;
    for (const node of unvisited) {
      const place = this.#liveness.placeOf(node);
      if (place === undefined || distance(place, target) >= least) continue;
      nearest = node;
      least = distance(place, target);
    }
    if (least < distance(placeOf(this.#env.self), target)) return nearest;
    // A server has a link to every tab, so it is the shortest detour.
    const detour = unvisited.find((node) => this.#node.isServer(node)) ?? nearest;
    // Right after a start, none of the linked peers has announced itself yet. Any member among them can take the
    // message further, but an unknown peer may turn out to be a light client.
    return detour ?? unvisited.find((node) => memberOf(this.#env.ring!.view, node) !== undefined);
  }
}
