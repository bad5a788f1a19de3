/**
 * Lets the mechanisms of a node treat every live member as linked, although a browser allows only so many links. The
 * paper links every node to every other; so does a small ring here, and the overlay then does next to nothing. In a
 * ring with more members than `linkBudget` it is *routing*:
 *
 * - the node keeps links to its neighbours (`neighbours.ts`), and some spare ones (`spare-links.ts`)
 * - neighbours tell everybody who is running (`liveness.ts`), so a member without a link is not taken for down
 * - messages to such a member are passed on by others (`router.ts`)
 *
 * When the ring becomes small again, the node goes on routing until it has a link to every live member.
 */

import { isServer } from "../membership/acquaintance.ts";
import { ofOneStart } from "../membership/epochs.ts";
import type { FailureDetector } from "../membership/failure-detector.ts";
import { memberOf, presentMembers } from "../membership/membership.ts";
import type { Lane } from "../protocol/effect.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Epoch, Millis, NodeId } from "../protocol/identifiers.ts";
import type { LivenessNews, Message, Routed } from "../protocol/message.ts";
import { isRoutable, reads } from "../protocol/protocol-versions.ts";
import type { Ring } from "../ring/ring.ts";
import type { Liveness, LivenessActions } from "./liveness.ts";
import { type GraphNeighbours, coOwners, graphNeighbours, linkBudget, placeOf } from "./neighbours.ts";
import type { Router, RouterActions } from "./router.ts";
import type { SpareLinks } from "./spare-links.ts";

/** A live graph neighbour without a link is probed through others after this time, and reported after the second. */
const PROBE_AFTER_MS = 1_500;
const REPORT_AFTER_MS = 5_000;
/** A longer time between two ticks was this node's own pause, and is not held against others. */
const TICK_MS_MAX = 1_000;
/** Members that are not known to be live are dialled in turn, so that separate groups of live members meet. */
const SOUGHT_PER_TICK = 2;

export interface Routes {
  readonly liveness: Liveness;
  readonly router: Router;
}

export interface OverlayActions {
  /** Called when the node first routes, so that a small ring pays nothing for it. */
  makeRoutes(actions: LivenessActions & RouterActions): Routes;
  /** The member can be reached now, without a link. */
  routed(peer: NodeId): void;
  /** The member had no link, and can no longer be reached. */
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
  #ring: Ring | undefined;
  /** The other members that have a part in the ring. */
  #members: readonly NodeId[] = [];
  /** These are undefined when they must be computed again. */
  #coOwners: readonly NodeId[] | undefined;
  #graph: GraphNeighbours | undefined;
  #kept: ReadonlySet<NodeId> | undefined;
  /** For how long each live graph neighbour has been without a link and silent. */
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

  /** The times of links are left out. They decide only when a link is closed, and would make every state unique. */
  get memory(): unknown {
    if (this.#routes === undefined) return undefined;
    const { memory } = this.#routes.liveness;
    return [memory, this.#spare.memory, this.#isRouting, this.#silences, this.#tickedAt, this.#sought, this.#isCrowded];
  }

  /** The members that are live by gossip, linked or not. None unless the node is routing. */
  live(): NodeId[] {
    return this.#routes?.liveness.live().map(({ node }) => node) ?? [];
  }

  /** The epoch of a member's start if it is live by gossip, else 0. */
  epochOf(peer: NodeId): Epoch {
    return this.#routes?.liveness.epochOf(peer) ?? 0;
  }

  /** Whether messages to the peer go through others. */
  routes(peer: NodeId): boolean {
    return this.epochOf(peer) > 0 && !this.#isLinked(peer);
  }

  /** Only while routing. */
  isCoOwner(node: NodeId): boolean {
    return this.#coOwnersNow().includes(node);
  }

  /** See `Environment.watches`. */
  watches(node: NodeId): boolean {
    if (!this.#hasLimit() || this.#keptNow().has(node)) return true;
    return this.#graphNow().covers(placeOf(node)) && this.#env.reads(node, "routed");
  }

  /** The members to which this node wants a permanent link. */
  wanted(): readonly NodeId[] {
    this.onRing();
    return this.#hasLimit() ? [...this.#keptNow()].filter((node) => !this.#spare.hasDeclined(node)) : this.#members;
  }

  /** Sends a message to a peer that `routes`. */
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
    this.#members = presentMembers(ring.view).flatMap(({ node }) => (node === self ? [] : [node]));
    this.#coOwners = this.#kept = undefined;
    if (this.#isRouting || !this.#isLarge()) return;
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

  /** The link to a member answers. */
  onLinkUp(peer: NodeId): void {
    if (this.#isRouting && this.#env.reads(peer, "liveness")) this.#routes!.liveness.compareWith(peer);
  }

  /** The link to a peer is lost or suspect. `tell` ends the work that waits for it. */
  onLinkDown(peer: NodeId, tell: () => void): void {
    if (!this.#isRouting) return tell();
    const { liveness } = this.#routes!;
    const wasLive = liveness.epochOf(peer) > 0;
    // A node without links cannot tell who is absent. It would later spread reports about running members.
    if (this.#links().length === 0) liveness.clear();
    else if (!this.#spare.isClosing(peer)) liveness.report(peer);
    // For a member that was live and is absent now, `down` has been called.
    if (wasLive && liveness.epochOf(peer) === 0) return;
    tell();
    if (wasLive) this.#node.routed(peer);
  }

  onLiveness(from: NodeId, news: LivenessNews): void {
    if (this.#isRouting && !this.#detector.isLight(from)) this.#routes!.liveness.onNews(from, news);
  }

  onUnlink(from: NodeId): void {
    this.#spare.onUnlink(from);
  }

  /** Passes the message on, or returns true if it is for this node and valid. */
  onRouted(from: NodeId, routed: Routed): boolean {
    const { self, config } = this.#env;
    const { to, sender, message } = routed;
    if (this.#detector.isLight(from)) return false;
    if (to !== self) {
      if (this.#isRouting) this.#routes!.router.relay(routed);
      // This node may have stopped routing before the sender. The proof of reaping assumes that it relays nothing.
      else if (config.reapAfterMs === Infinity && this.#env.reads(to, "routed"))
        this.#env.send(to, { ...routed, relays: [self] }, routed.lane);
      return false;
    }
    // A link can know of the sender's restart before gossip does, and the answer would go over that link.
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
    if (!isServer(this.#env.config)) this.#spare.shedLights();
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
    } else if (!this.#isLarge() && this.#members.every((node) => !this.routes(node))) {
      this.#isRouting = false;
      liveness.clear();
      this.#env.note({ what: "routing", isOn: false });
    }
  }

  /** Finds members that ended while they had no link that could break, or whose neighbours ended with them. */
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
      // A link to an older build is of no use for finding others.
      if (liveness.epochOf(peer) > 0 || this.#detector.reachable(peer) || !this.#env.reads(peer, "routed")) continue;
      this.#env.emit({ kind: "connect", peer, ifPresent: true });
      dialled++;
    }
  }

  #makeRoutes(): Routes {
    const changed = (what: "member-live" | "member-absent", peer: NodeId, tell: "routed" | "down"): void => {
      this.#graph = this.#kept = undefined;
      this.#env.note({ what, peer });
      if (!this.#detector.reachable(peer)) this.#node[tell](peer);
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

  /** The neighbours, the most important ones first, as far as the budget goes. */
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
    // An older build takes no part in the graph, so only a link shows whether it is running.
    for (const { node, protocolMax } of others)
      if (!reads(protocolMax, "routed") && graph.covers(placeOf(node))) needed.add(node);
    // If most members are closed, the few that run can all be linked.
    const live = this.live();
    if (3 * live.length <= budget) for (const node of live) needed.add(node);
    return (this.#kept = new Set([...needed].slice(0, budget)));
  }

  #isLarge(): boolean {
    return this.#members.length > linkBudget(this.#env.config.linksMax);
  }

  /** Whether this node has to choose its links. A server has one to every tab. */
  #hasLimit(): boolean {
    return this.#isRouting && this.#isLarge() && !isServer(this.#env.config);
  }

  #isServer(node: NodeId): boolean {
    const member = memberOf(this.#ring!.view, node);
    return member !== undefined && isServer(member);
  }

  #isLinked(peer: NodeId): boolean {
    return this.#detector.reachable(peer) && !this.#spare.isClosing(peer);
  }

  #links(): NodeId[] {
    return this.#detector.up().filter((peer) => !this.#spare.isClosing(peer) && this.#env.reads(peer, "routed"));
  }
}
