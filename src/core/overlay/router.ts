/**
 * Carries a message to a live member without a link, through members that have links. Each node passes it to the
 * linked member whose place in the skip graph is nearest to the receiver's (`neighbours.ts`). While links are missing,
 * that may be a detour; the message lists its relays and visits none twice.
 *
 * A relay keeps nothing. So a routed message may be lost or overtaken, which all mechanisms of a node allow for. Each
 * link on the way drops late messages by its own epoch, and the receiver drops those for an earlier start.
 *
 * Limit: RELAYS_MAX relays.
 */

import type { Lane } from "../protocol/effect.ts";
import type { Environment } from "../protocol/environment.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { RoutableMessage, Routed } from "../protocol/message.ts";
import type { Liveness } from "./liveness.ts";
import { distance, placeOf } from "./neighbours.ts";

/** Far more than a message needs among 1,000 members, to leave room for detours. */
export const RELAYS_MAX = 24;

export interface RouterActions {
  /** Linked members that read routed messages. */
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

  /** False if no link leads on. */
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

  /** Whether a message for this node is from the sender's present start, and for this node's. */
  accepts({ sender, epoch }: Routed): boolean {
    const liveness = this.#liveness;
    // The message may be faster than the sender's announcement, and an answer needs that.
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
    return unvisited.find((node) => this.#node.isServer(node)) ?? nearest;
  }
}
