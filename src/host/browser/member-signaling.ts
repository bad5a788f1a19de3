/**
 * Signaling through other members, used when the server is down or does not know the peer. Sends this node's signals,
 * receives signals addressed to it, and forwards the rest: directly if the target is a neighbour, otherwise for one
 * more hop through other neighbours. A guest sends and receives its own signals, and never carries those of others.
 *
 * Limits: two intermediate members, and 16 neighbours per hop. For each neighbour, 50 signals per second are forwarded,
 * after a burst of 200. The last 4,096 signals are remembered in order to drop duplicates.
 */

import { TokenBucket } from "../../base/token-bucket.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";
import { encodeRoute, HOPS_MAX, ROUTE_PAYLOAD_BYTES_MAX, type Route, type Session } from "../wire/link-payload.ts";

const NEIGHBOURS_MAX = 16;
const PASSED_PER_SECOND = 50;
const PASSED_BURST = 200;
/** A signal from or to a guest counts once for every started block of this size. */
const GUEST_SIGNAL_CHARACTERS = 1_024;
const SEEN_MAX = 4_096;

export interface MemberSignalingOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: (count: number) => Uint8Array;
  /** Members with a link that is up. */
  neighbours(): NodeId[];
  /** Whether this guest is linked to this node, and admitted by it. */
  isAdmitted(guest: NodeId): boolean;
  send(neighbour: NodeId, message: Uint8Array): void;
  /** A signal for this node has arrived from the neighbour `via`. */
  arrived(route: Route, via: NodeId): void;
}

export class MemberSignaling {
  readonly #options: MemberSignalingOptions;
  readonly #buckets = new Map<NodeId, TokenBucket>();
  readonly #seen = new Set<string>();

  constructor(options: MemberSignalingOptions) {
    this.#options = options;
  }

  /** Sends through `via` if it is still a neighbour, otherwise through several. Returns false if nothing was sent. */
  send(
    to: NodeId,
    session: Session,
    sequence: number,
    payload: string,
    via: NodeId | undefined,
    hops = HOPS_MAX,
  ): boolean {
    if (payload.length > ROUTE_PAYLOAD_BYTES_MAX) return false;
    const route: Route = { to, from: this.#options.self, session, sequence, hops, payload };
    const neighbours = this.#options.neighbours();
    const targets = via !== undefined && neighbours.includes(via) ? [via] : this.#some(neighbours);
    for (const target of targets) this.#options.send(target, encodeRoute(route));
    return targets.length > 0;
  }

  receive(route: Route, via: NodeId): void {
    const { self } = this.#options;
    if (isGuestId(via) && !this.#chargeGuest(via, route)) return;
    if (route.from === self || !this.#isNew(route)) return;
    if (route.to === self) return this.#options.arrived(route, via);
    if (route.hops === 0 || isGuestId(self)) return;
    if (this.#options.isAdmitted(route.to)) {
      // The guest pays for the replies to its signals, so that it cannot use up a member's allowance.
      if (this.#chargeGuest(route.to, route)) this.#options.send(route.to, encodeRoute({ ...route, hops: 0 }));
      return;
    }
    if (isGuestId(route.to)) return;
    if (!isGuestId(via) && !this.#bucketOf(via).tryTake(1, this.#options.clock.now())) return;
    const neighbours = this.#options.neighbours().filter((node) => node !== via && node !== route.from);
    const targets = neighbours.includes(route.to) ? [route.to] : route.hops > 1 ? this.#some(neighbours) : [];
    for (const target of targets) this.#options.send(target, encodeRoute({ ...route, hops: route.hops - 1 }));
  }

  /** The link to this neighbour has ended. */
  forget(neighbour: NodeId): void {
    this.#buckets.delete(neighbour);
  }

  /** Picks a random subset, so that a retry reaches different neighbours. */
  #some(neighbours: readonly NodeId[]): NodeId[] {
    const rest = [...neighbours];
    const chosen: NodeId[] = [];
    for (const chance of this.#options.random(Math.min(NEIGHBOURS_MAX, rest.length)))
      chosen.push(...rest.splice(chance % rest.length, 1));
    return chosen;
  }

  #isNew(route: Route): boolean {
    const name = `${route.from} ${route.session} ${route.sequence}`;
    if (this.#seen.has(name)) return false;
    this.#seen.add(name);
    if (this.#seen.size > SEEN_MAX) for (const oldest of this.#seen) return this.#seen.delete(oldest);
    return true;
  }

  #chargeGuest(guest: NodeId, { payload }: Route): boolean {
    const cost = Math.ceil(payload.length / GUEST_SIGNAL_CHARACTERS);
    return this.#options.isAdmitted(guest) && this.#bucketOf(guest).tryTake(cost, this.#options.clock.now());
  }

  #bucketOf(neighbour: NodeId): TokenBucket {
    let bucket = this.#buckets.get(neighbour);
    if (bucket === undefined) {
      bucket = new TokenBucket(PASSED_PER_SECOND, PASSED_BURST, this.#options.clock.now());
      this.#buckets.set(neighbour, bucket);
    }
    return bucket;
  }
}
