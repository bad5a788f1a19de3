/**
 * Lets the rest of the node treat every live member as linked, although a browser allows only a limited number of
 * links. The paper assumes a full mesh. A small ring is a full mesh here too, and the overlay then does almost nothing.
 * In a ring with more members than `linkBudget`, the overlay is *routing*:
 *
 * - the node keeps links to its neighbours (`neighbours.ts`), plus some spare links (`spare-links.ts`)
 * - neighbours gossip who is running (`liveness.ts`), so an unlinked member is not mistaken for being down
 * - messages to an unlinked member are forwarded by other members (`router.ts`)
 *
 * When the ring shrinks again, the node keeps routing until it is linked to every live member.
 */

import { ofOneStart } from "../../dynamo/membership/epochs.ts";
import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import { isServer, memberOf, presentMembers } from "../../dynamo/membership/membership.ts";
import type { Lane } from "../../dynamo/protocol/effect.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Epoch, Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { LivenessNews, Message, Routed } from "../../dynamo/protocol/message.ts";
import { isRoutable } from "../../dynamo/protocol/message.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";
import type { Liveness, LivenessActions } from "./liveness.ts";
import { type GraphNeighbours, coOwners, graphNeighbours, linkBudget, placeOf } from "./neighbours.ts";
import type { Router, RouterActions } from "./router.ts";
import type { SpareLinks } from "./spare-links.ts";

/** An unlinked live graph neighbour is probed indirectly after PROBE_AFTER_MS, and reported after REPORT_AFTER_MS. */
const PROBE_AFTER_MS = 1_500;
const REPORT_AFTER_MS = 5_000;
/** A longer gap between ticks means that this node was paused, so the excess does not count against others. */
const TICK_MS_MAX = 1_000;
/**
 * Members not known to be live are dialled round-robin, so that disconnected groups of live members find each other.
 */
const SOUGHT_PER_TICK = 2;

export interface Routes {
  readonly liveness: Liveness;
  readonly router: Router;
}

export interface OverlayActions {
  /** Called when the node first starts routing, so that a small ring pays nothing for the feature. */
  makeRoutes(actions: LivenessActions & RouterActions): Routes;
  /** Called when a member becomes reachable without a direct link. */
  routed(peer: NodeId): void;
  /** Called when a member without a direct link becomes unreachable. */
  down(peer: NodeId): void;
}

type Detector = Pick<FailureDetector, "reachable" | "up" | "isLight" | "epochOf">;

export class Overlay {
  readonly #env: Environment;
  readonly #detector: Detector;
  readonly #node: OverlayActions;
  readonly #spare: SpareLinks;
  #routes: Routes | undefined;
  #isRouting = false;
  /** The ring has too many members for a full mesh. */
  #isLarge = false;
  #ring: Ring | undefined;
  /** The other members that currently participate in the ring. */
  #members: readonly NodeId[] = [];
  /** Caches, reset to undefined when they must be recomputed. */
  #coOwners: readonly NodeId[] | undefined;
  #graph: GraphNeighbours | undefined;
  #kept: ReadonlySet<NodeId> | undefined;
  /** How long each live graph neighbour has been unlinked and silent. */
  #silences = new Map<NodeId, Millis>();
  #tickedAt: Millis = 0;
  #sought = 0;
  #isCrowded = false;

  constructor(env: Environment, detector: Detector, spare: SpareLinks, actions: OverlayActions) {
    this.#env = env;
    this.#detector = detector;
    this.#node = actions;
    this.#spare = spare;
  }

  get isRouting(): boolean {
    return this.#isRouting;
  }

  get size(): number {
    return this.#routes?.liveness.size ?? 0;
  }

  /** Link timestamps are omitted. They only determine when a link is closed, and would make every state unique. */
  get memory(): unknown {
    if (this.#routes === undefined) return undefined;
    const { memory } = this.#routes.liveness;
    return [memory, this.#spare.memory, this.#isRouting, this.#silences, this.#tickedAt, this.#sought, this.#isCrowded];
  }

  /** The members that gossip reports as live, linked or not. Empty unless the node is routing. */
  live(): NodeId[] {
    return this.#routes?.liveness.live().map(({ node }) => node) ?? [];
  }

  /** The epoch of the member's current run if gossip reports it as live, otherwise 0. */
  epochOf(peer: NodeId): Epoch {
    return this.#routes?.liveness.epochOf(peer) ?? 0;
  }

  /** Whether messages to the peer are routed through other members. */
  routes(peer: NodeId): boolean {
    return this.epochOf(peer) > 0 && !this.#isLinked(peer);
  }

  /** Valid only while routing. */
  isCoOwner(node: NodeId): boolean {
    return this.#coOwnersNow().includes(node);
  }

  /** See `Environment.watches`. */
  watches(node: NodeId): boolean {
    if (!this.#hasLimit() || this.#keptNow().has(node)) return true;
    return this.#graphNow().covers(placeOf(node));
  }

  /** The members to which this node wants a permanent link. */
  wanted(): readonly NodeId[] {
    this.onRing();
    return this.#hasLimit() ? [...this.#keptNow()].filter((node) => !this.#spare.hasDeclined(node)) : this.#members;
  }

  /** Sends a message to a peer for which `routes` is true. */
  send(to: NodeId, message: Message, lane: Lane): boolean {
    return isRoutable(message) && this.#routes!.router.send(to, message, lane);
  }

  onSent(to: NodeId, message: Message): void {
    if (this.#isRouting) this.#spare.onSent(to, message);
  }

  onRing(): void {
    const { ring, self } = this.#env;
    if (ring === undefined || ring === this.#ring) return;
    this.#ring = ring;
    const present = presentMembers(ring.view);
    this.#members = present.flatMap(({ node }) => (node === self ? [] : [node]));
    // This depends on the view alone. A removed node has one more peer than the members do, and if it routed while they
    // did not, they would drop the data that it hands over.
    this.#isLarge = present.length - 1 > linkBudget(this.#env.config.linksMax);
    this.#coOwners = this.#kept = undefined;
    if (this.#isRouting || !this.#isLarge) return;
    this.#isRouting = true;
    this.#tickedAt = this.#env.now;
    this.#sought = this.#env.random.below(this.#members.length);
    this.#routes ??= this.#makeRoutes();
    this.#env.note({ what: "routing", isOn: true });
    for (const peer of this.#links()) this.#routes.liveness.compareWith(peer);
  }

  onConnected(peer: NodeId): void {
    this.#spare.onConnected(peer);
  }

  onLost(peer: NodeId): void {
    this.#spare.onLost(peer);
  }

  /** Called when the link to a member becomes responsive. */
  onLinkUp(peer: NodeId): void {
    if (this.#isRouting) this.#routes!.liveness.compareWith(peer);
  }

  /** Called when the link to a peer is lost or suspect. `notify` fails the work that is waiting for the peer. */
  onLinkDown(peer: NodeId, notify: () => void): void {
    if (!this.#isRouting) return notify();
    const { liveness } = this.#routes!;
    const wasLive = liveness.epochOf(peer) > 0;
    // A node with no links cannot know who is absent. Reporting now would later spread false reports about running
    // members.
    if (this.#links().length === 0) liveness.clear();
    else if (!this.#spare.isClosing(peer)) liveness.report(peer);
    // If the member has just changed from live to absent, `down` was already called.
    if (wasLive && liveness.epochOf(peer) === 0) return;
    notify();
    if (wasLive) this.#node.routed(peer);
  }

  onLiveness(from: NodeId, news: LivenessNews): void {
    if (this.#isRouting && !this.#detector.isLight(from)) this.#routes!.liveness.onNews(from, news);
  }

  onUnlink(from: NodeId): void {
    this.#spare.onUnlink(from, !this.#isLarge);
  }

  /** Forwards a routed message, or returns true if it is addressed to this node and valid. */
  onRouted(from: NodeId, routed: Routed): boolean {
    const { self, config } = this.#env;
    const { to, sender, message } = routed;
    if (this.#detector.isLight(from)) return false;
    if (to !== self) {
      if (this.#isRouting) this.#routes!.router.relay(routed);
      // This node may have stopped routing before the sender did, so forward over a direct link. Skip that if reaping
      // is on, because its proof assumes that a node that is not routing relays nothing.
      else if (config.reapAfterMs === Infinity) this.#env.send(to, { ...routed, relays: [self] }, routed.lane);
      return false;
    }
    // The link may learn of the sender's restart before gossip does, and the reply would be sent over that link.
    const linkEpoch = this.#detector.epochOf(sender.node);
    const isOfThisStart = linkEpoch === undefined || ofOneStart(linkEpoch, sender.epoch);
    const isValid = this.#isRouting && isOfThisStart && this.#routes!.router.accepts(routed);
    if (isValid) this.#silences.delete(sender.node);
    else this.#env.note({ what: "late-dropped", from: sender.node, message: message.kind });
    return isValid;
  }

  onFloodTimer(): void {
    this.#routes?.liveness.onFloodTimer();
  }

  /** Call it before each tick of the failure detector. */
  onTick(): void {
    this.onRing();
    this.#spare.expire();
    if (this.#isRouting) this.#tickRouting(this.#routes!.liveness);
    if (isServer(this.#env.config)) return;
    this.#spare.shedLights();
    if (!this.#isLarge) this.#spare.shedDeparted(this.#members);
  }

  #tickRouting(liveness: Liveness): void {
    liveness.onTick();
    this.#evaluate(liveness);
    if (this.#hasLimit()) {
      const kept = this.#keptNow();
      this.#spare.tend(
        (peer) => !kept.has(peer),
        (peer) => liveness.epochOf(peer) > 0,
      );
      this.#seek(liveness);
    } else if (!this.#isLarge && this.#members.every((node) => !this.routes(node))) {
      this.#isRouting = false;
      liveness.clear();
      this.#env.note({ what: "routing", isOn: false });
    }
  }

  /** Detects members that stopped while they had no link that could break, or whose neighbours stopped with them. */
  #evaluate(liveness: Liveness): void {
    const { now } = this.#env;
    const awakeMs = Math.min(TICK_MS_MAX, now - this.#tickedAt);
    this.#tickedAt = now;
    const unlinked = this.#graphNow().nodes.filter((node) => this.routes(node));
    const before = this.#silences;
    this.#silences = new Map(unlinked.map((node) => [node, (before.get(node) ?? 0) + awakeMs]));
    for (const [node, silentMs] of this.#silences) {
      if (silentMs >= REPORT_AFTER_MS) liveness.report(node);
      else if (silentMs >= PROBE_AFTER_MS)
        this.#env.send(node, { kind: "probe", sequence: 0, target: node }, "foreground");
    }
  }

  #seek(liveness: Liveness): void {
    if (this.#spare.size >= linkBudget(this.#env.config.linksMax)) return;
    const members = this.#members;
    for (let looked = 0, dialled = 0; looked < members.length && dialled < SOUGHT_PER_TICK; looked++) {
      const peer = members[(this.#sought = (this.#sought + 1) % members.length)]!;
      if (liveness.epochOf(peer) > 0 || this.#detector.reachable(peer)) continue;
      this.#env.emit({ kind: "connect", peer, ifPresent: true });
      dialled++;
    }
  }

  #makeRoutes(): Routes {
    const changed = (what: "member-live" | "member-absent", peer: NodeId, notify: "routed" | "down"): void => {
      this.#graph = this.#kept = undefined;
      this.#env.note({ what, peer });
      if (!this.#detector.reachable(peer)) this.#node[notify](peer);
    };
    return this.#node.makeRoutes({
      links: () => this.#links(),
      isServer: (node) => this.#isServer(node),
      live: (peer) => changed("member-live", peer, "routed"),
      absent: (peer) => changed("member-absent", peer, "down"),
    });
  }

  #coOwnersNow(): readonly NodeId[] {
    return (this.#coOwners ??= coOwners(this.#ring!, this.#env.self));
  }

  #graphNow(): GraphNeighbours {
    return (this.#graph ??= graphNeighbours(placeOf(this.#env.self), this.#routes!.liveness.live()));
  }

  /** The neighbours to stay linked to, most important first, truncated to the link budget. */
  #keptNow(): ReadonlySet<NodeId> {
    if (this.#kept !== undefined) return this.#kept;
    const { self, config } = this.#env;
    const ring = this.#ring!;
    const budget = linkBudget(config.linksMax);
    const graph = this.#graphNow();
    const others = presentMembers(ring.view).filter(({ node }) => node !== self);
    const servers = others.filter(isServer).map(({ node }) => node);
    const needed = new Set([...servers, ...graph.nodes, ...this.#coOwnersNow()]);
    if (needed.size > budget && !this.#isCrowded) this.#env.note({ what: "too-many-neighbours", count: needed.size });
    this.#isCrowded ||= needed.size > budget;
    // If most members are offline, link to all of the few that are running.
    const live = this.live();
    if (3 * live.length <= budget) for (const node of live) needed.add(node);
    return (this.#kept = new Set([...needed].slice(0, budget)));
  }

  /** Whether this node has to ration its links. A server is linked to every tab. */
  #hasLimit(): boolean {
    return this.#isRouting && this.#isLarge && !isServer(this.#env.config);
  }

  #isServer(node: NodeId): boolean {
    const member = memberOf(this.#ring!.view, node);
    return member !== undefined && isServer(member);
  }

  #isLinked(peer: NodeId): boolean {
    return this.#detector.reachable(peer) && !this.#spare.isClosing(peer);
  }

  #links(): NodeId[] {
    return this.#detector.up().filter((peer) => !this.#spare.isClosing(peer));
  }
}
