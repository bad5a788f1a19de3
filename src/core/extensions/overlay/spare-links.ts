/**
 * Manages links other than those to neighbours: links to members that this node often routes messages to, and links
 * opened by joining nodes and other members. States of a spare link:
 *
 *   open     closed after being idle for IDLE_MS, or earlier if the node needs the slot
 *   closing  the peer was asked to close it (`unlink`), so that neither end mistakes the other for absent
 *
 * The transport silently refuses links beyond its limit, so a node closes links before it reaches that limit.
 *
 * Limits: a node dials only while it has fewer than ON_DEMAND_MAX spare links.
 */

import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import { hasDeparted, memberOf } from "../../dynamo/membership/membership.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { Message } from "../../dynamo/protocol/message.ts";
import { linkBudget } from "./neighbours.ts";

const ON_DEMAND_MAX = 16;
/** A link costs far more than a routed message, so one is opened only after this many messages within DEMAND_MS. */
const DEMAND = 16;
const DEMAND_MS = 5_000;
const IDLE_MS = 60_000;
const CLOSING_MS = 1_000;
/** How long a joining node gets to learn the view and link to its own neighbours. */
const NEWCOMER_MS = 5_000;
/** How long a surplus light client gets to learn about other members. */
const LIGHT_MS = 1_000;
/** How long surplus departed members get to hand over their data before they must make room. */
const DEPARTED_MS = 10_000;

/** These messages go to whichever peers are linked, so they do not justify keeping a link. */
const HOUSEKEEPING = /^(gossip|load|probe|channel|liveness|routed|unlink)/;

interface Link {
  readonly upAt: Millis;
  usedAt: Millis;
  closingSince: Millis | undefined;
}

type Detector = Pick<FailureDetector, "isLight" | "reachable" | "turnAway">;

export class SpareLinks {
  readonly #env: Environment;
  readonly #detector: Detector;
  /** All connected links, including those to neighbours and light clients. */
  readonly #links = new Map<NodeId, Link>();
  /** The number of messages routed to each member since `#countedSince`. */
  readonly #demand = new Map<NodeId, number>();
  #countedSince: Millis = 0;
  /** Peers that asked to unlink, with the time until which they are not dialled. */
  readonly #declined = new Map<NodeId, Millis>();
  /** Since when departed members have taken more than their share of the link slots. */
  #crowdedSince: Millis | undefined;

  constructor(env: Environment, detector: Detector) {
    this.#env = env;
    this.#detector = detector;
  }

  get size(): number {
    return this.#links.size;
  }

  get memory(): unknown {
    return [this.#demand, this.#declined, [...this.#links].filter(([, link]) => link.closingSince !== undefined)];
  }

  isClosing(peer: NodeId): boolean {
    return this.#links.get(peer)?.closingSince !== undefined;
  }

  hasDeclined(peer: NodeId): boolean {
    return this.#declined.has(peer);
  }

  onConnected(peer: NodeId): void {
    const { now } = this.#env;
    this.#links.set(peer, { upAt: now, usedAt: now, closingSince: undefined });
    this.#declined.delete(peer);
  }

  onLost(peer: NodeId): void {
    this.#links.delete(peer);
  }

  onSent(peer: NodeId, { kind }: Message): void {
    if (HOUSEKEEPING.test(kind)) return;
    const link = this.#links.get(peer);
    if (link !== undefined) link.usedAt = this.#env.now;
    else this.#demand.set(peer, (this.#demand.get(peer) ?? 0) + 1);
  }

  /** `isMesh`: the ring is small, so this node dials every member, even one that has declined. */
  onUnlink(peer: NodeId, isMesh: boolean): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    link.closingSince = this.#env.now;
    this.#declined.set(peer, this.#env.now + IDLE_MS);
    // A departed member that redialled immediately would take back the slot that the peer has just freed.
    if (isMesh && this.#hasDeparted(this.#env.self)) this.#detector.turnAway(peer, IDLE_MS);
    this.#close(peer);
  }

  /** Closes and dials spare links. `isSpare` is false for neighbours, and `isLive` is false for joining nodes. */
  tend(isSpare: (peer: NodeId) => boolean, isLive: (peer: NodeId) => boolean): void {
    const { now, config } = this.#env;
    const open = this.#open();
    const spare = open.filter(([peer]) => !this.#detector.isLight(peer) && isSpare(peer));
    let surplus = open.length - linkBudget(config.linksMax);
    for (const [peer, link] of spare.sort(([, a], [, b]) => a.usedAt - b.usedAt)) {
      const isIdle = now - link.usedAt >= IDLE_MS;
      // `unlink` cannot be sent before the peer's first message. If the link were closed without it, the peer would
      // report this node as absent and redial, possibly forever.
      const canBeAsked = isLive(peer) && this.#detector.reachable(peer);
      const mustYield = surplus > 0 && (canBeAsked || now - link.upAt >= NEWCOMER_MS);
      if (!isIdle && !mustYield) continue;
      surplus--;
      this.#unlink(peer, link, isIdle ? "idle" : "full");
    }
    this.#dial(Math.min(-surplus, ON_DEMAND_MAX - spare.length));
  }

  /** Disconnects the newest light clients if they leave too few link slots for members. Also applies to small rings. */
  shedLights(): void {
    const { now } = this.#env;
    const allowed = this.#allowed();
    if (this.#links.size <= allowed) return;
    const open = this.#open();
    const lights = open.filter(([peer, { upAt }]) => this.#detector.isLight(peer) && now - upAt >= LIGHT_MS);
    for (const [peer] of lights.reverse().slice(0, Math.max(0, open.length - allowed))) {
      this.#env.note({ what: "unlinked", peer, why: "full" });
      this.#close(peer);
    }
  }

  /**
   * Keeps room for `members` in a small ring. Departed members do not count towards the ring's size, but they link to
   * every member until their data is handed over, and may be waiting for the very member that they lock out. All nodes
   * keep those with the lowest ids, because a hand-over needs links to all owners of a partition at the same time.
   */
  shedDeparted(members: readonly NodeId[]): void {
    const { now } = this.#env;
    const allowed = this.#allowed();
    const links = this.size > allowed ? [...this.#links].filter(([peer]) => !this.#detector.isLight(peer)) : [];
    const surplus = links.length - allowed;
    const isDue = now - (this.#crowdedSince ?? now) >= DEPARTED_MS;
    this.#crowdedSince = surplus > 0 ? (this.#crowdedSince ?? now) : undefined;
    if (!isDue) return;
    if (surplus > 0) {
      const departed = links.filter(([peer]) => this.#hasDeparted(peer)).sort(([a], [b]) => (a < b ? 1 : -1));
      for (const [peer, link] of departed.slice(0, surplus))
        if (link.closingSince === undefined) this.#unlink(peer, link, "full");
    } else {
      // Members that were refused have backed off, so they would lose the race for the free slots.
      for (const peer of members)
        if (!this.#links.has(peer)) this.#env.emit({ kind: "connect", peer, ifPresent: true });
    }
  }

  /** Closes links whose `unlink` has timed out, and expires entries of `#declined`. */
  expire(): void {
    const { now } = this.#env;
    for (const [peer, { closingSince }] of this.#links)
      if (closingSince !== undefined && now - closingSince >= CLOSING_MS) this.#close(peer);
    for (const [peer, until] of this.#declined) if (now >= until) this.#declined.delete(peer);
  }

  #dial(places: number): void {
    const { now } = this.#env;
    if (now - this.#countedSince < DEMAND_MS) return;
    this.#countedSince = now;
    const wanted = [...this.#demand].filter(([peer, count]) => count >= DEMAND && !this.hasDeclined(peer));
    this.#demand.clear();
    for (const [peer] of wanted.sort(([, a], [, b]) => b - a).slice(0, Math.max(0, places)))
      this.#env.emit({ kind: "connect", peer, ifPresent: true });
  }

  /** The number of links beyond which light clients and departed members must make room. */
  #allowed(): number {
    const { linksMax } = this.#env.config;
    return (linksMax + linkBudget(linksMax)) >> 1;
  }

  #hasDeparted(node: NodeId): boolean {
    const { ring } = this.#env;
    const member = ring && memberOf(ring.view, node);
    return member !== undefined && hasDeparted(member);
  }

  #unlink(peer: NodeId, link: Link, why: "idle" | "full"): void {
    this.#env.note({ what: "unlinked", peer, why });
    const isAsked = this.#env.send(peer, { kind: "unlink" }, "foreground");
    link.closingSince = this.#env.now;
    if (!isAsked) this.#close(peer);
  }

  #open(): [NodeId, Link][] {
    return [...this.#links].filter(([, { closingSince }]) => closingSince === undefined);
  }

  #close(peer: NodeId): void {
    this.#detector.turnAway(peer);
    this.#links.delete(peer);
  }
}
