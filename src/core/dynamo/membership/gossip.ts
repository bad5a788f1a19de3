/**
 * Gossip tells every node which nodes are members, which partitions they hold, which tokens they own and how buckets
 * are configured (paper, section 4.8). No node keeps a central list. Each regularly reconciles its view with one random
 * peer, so a change reaches all of n nodes after about log n rounds. The messages of a round, in order:
 *
 *   digest    one number. A peer with the same digest does not reply, so an idle cluster sends almost nothing
 *   versions  the peer's versions of all entries
 *   news      the entries that are newer at this node, and the ids of those that it wants in return
 *   news      the wanted entries
 *
 * Most view changes are members that start or stop holding partitions. Such a member sends its entry to each of its
 * peers in one message, which they need not propagate. After any other change, a node immediately starts a few rounds.
 *
 * An eager node (`Config.isEager`) sends its own changes without delay. As a newcomer, it dials every member and gives
 * each its whole view, so the members need not tell each other of a newcomer that they are linked to.
 *
 * A digest also asks a peer outside the view what it is: a node answers with gossip, and a light client with
 * `light-hello`. The digest is repeated until one of them arrives.
 *
 * Any message may be lost, duplicated or delayed. Merging tolerates this, and the next round starts afresh. Limits:
 * MEMBERS_MAX and BUCKETS_MAX entries; one round every `gossipMs`, and one more with an unidentified peer; one burst
 * per EAGER_MS after changes; one round per EAGER_MS with peers whose messages show a different ring; for a newcomer,
 * EAGER_PEERS more rounds every `gossipMs`, until the electors have confirmed it.
 */

import { mergeBuckets } from "./buckets.ts";
import { mergeState, nextMerge } from "./cluster-state.ts";
import { parametersDifference } from "../protocol/config.ts";
import { replacedUnseen } from "./dormant-entries.ts";
import type { FailureDetector } from "./failure-detector.ts";
import type { Millis, NodeId, RingDigest } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import type { GossipDigest, GossipEntry, GossipNews, GossipVersions } from "../protocol/message.ts";
import {
  type EntryVersion,
  type Member,
  type View,
  isDormant,
  memberOf,
  newer,
  newest,
  presentMembers,
  stays,
} from "./membership.ts";
import { updatesFor, versionsOf } from "./view-server.ts";
import type { Environment } from "../protocol/environment.ts";

/** How many peers a burst of rounds contacts after a change. */
const EAGER_PEERS = 3;
/** Changes within this time are announced together. */
const EAGER_MS = 50;
/** The fraction of rounds that go to a seed, where two halves of a cluster that have lost contact meet again. */
const SEED_CHANCE = 0.1;
/** With more links than this, a new link to a known member starts no round; see `onPeerUp`. */
const GREETED_MAX = 16;
/** The minimum time between two rounds with the same peer that are triggered by a differing ring. */
const GREET_AGAIN_MS = 250;

const NO_NEWS = {
  kind: "gossip-news",
  claims: undefined,
  buckets: undefined,
  wanted: [],
  wantsClaims: false,
  wantsBuckets: false,
} as const;

export interface GossipActions {
  /** Seeds that can be reached now. */
  seeds(): readonly NodeId[];
}

type Membership = Pick<LocalMembership, "learn" | "learnInMemory" | "storeNow" | "awaitedElectors" | "onConfirmed">;
type Detector = Pick<FailureDetector, "up">;

export class Gossip {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #detector: Detector;
  readonly #node: GossipActions;
  /** The view at the last `onChange`. */
  #view: View | undefined;
  /** What the next burst has to do: send this node's entry to all peers, and start rounds with a few. */
  readonly #nextBurst = { entry: false, rounds: false };
  /** The peers that are queued for a round, each with the ring digest of its last message. */
  readonly #differing = new Map<NodeId, RingDigest | undefined>();
  readonly #greetedAt = new Map<NodeId, Millis>();
  /** The peers outside the view that have sent gossip, which a light client never does. */
  readonly #newcomers = new Set<NodeId>();
  /** The peers that were unidentified at the last periodic round. */
  #unidentified: readonly NodeId[] = [];

  constructor(env: Environment, membership: Membership, detector: Detector, actions: GossipActions) {
    this.#env = env;
    this.#membership = membership;
    this.#detector = detector;
    this.#node = actions;
  }

  /** The number of peers that have had, or are queued for, a round because their ring differed. */
  get size(): number {
    return new Set([...this.#greetedAt.keys(), ...this.#differing.keys()]).size;
  }

  get memory(): unknown {
    const newcomers = [...this.#newcomers].filter((peer) => !this.#isInView(peer));
    return [this.#nextBurst, this.#differing, this.#greetedAt, newcomers, this.#unidentified];
  }

  /** Whether the peer is certainly not a light client, because it is in the view or has sent gossip. */
  isNode(peer: NodeId): boolean {
    return this.#isInView(peer) || this.#newcomers.has(peer);
  }

  #isInView(peer: NodeId): boolean {
    const { ring } = this.#env;
    return ring !== undefined && memberOf(ring.view, peer) !== undefined;
  }

  #onGossipFrom(peer: NodeId): void {
    if (!this.#isInView(peer)) this.#newcomers.add(peer);
  }

  /**
   * Greets a peer that has stayed unidentified for a whole period, because its `light-hello` or its gossip was probably
   * lost. The periodic round would also reach the peer, but only after about as many periods as there are links.
   */
  #greetUnidentified(): void {
    const up = this.#detector.up();
    for (const peer of this.#newcomers) if (!up.includes(peer) || this.#isInView(peer)) this.#newcomers.delete(peer);
    const before = this.#unidentified;
    this.#unidentified = this.#env.ring === undefined ? [] : up.filter((peer) => !this.isNode(peer));
    const overdue = this.#unidentified.filter((peer) => before.includes(peer));
    if (overdue.length > 0) this.greet(this.#env.random.pick(overdue)!);
  }

  /**
   * Before a newcomer may help to found the tables, it must have compared views with earlier members, the electors
   * (`acquaintance.ts`). An empty digest never matches, so they always reply.
   */
  #askElectors(): void {
    const electors = this.#membership.awaitedElectors.filter((node) => this.#env.reachable(node));
    for (const node of this.#env.random.shuffled(electors).slice(0, EAGER_PEERS))
      this.#env.send(node, { kind: "gossip-digest", ring: undefined }, "foreground");
  }

  /** A member confirms this node if its versions list this node, and this node has the member's latest entry. */
  #checkConfirmation(from: NodeId, versions: GossipVersions["members"]): void {
    const known = this.#env.ring && memberOf(this.#env.ring.view, from);
    const own = versions.find(({ node }) => node === from);
    if (known === undefined || own === undefined || newer(own, known)) return;
    if (versions.some(({ node }) => node === this.#env.self)) this.#membership.onConfirmed(from);
  }

  onTimer(): void {
    this.#env.timers.set("gossip", this.#env.now + this.#env.config.gossipMs);
    this.#greetUnidentified();
    this.#askElectors();
    const seeds = this.#node.seeds();
    const peer =
      seeds.length > 0 && this.#env.random.chance(SEED_CHANCE)
        ? this.#env.random.pick(seeds)
        : this.#env.random.pick(this.#detector.up());
    if (peer !== undefined && this.#env.rests?.(peer, this.#env.now - this.#env.config.gossipMs) === true) return;
    if (peer !== undefined) this.greet(peer);
    // With a larger fan-out, updates spread in fewer rounds but take more messages.
    if (this.#env.config.gossipFanOut === 1) return;
    const others = this.#detector.up().filter((other) => other !== peer);
    for (const other of this.#env.random.shuffled(others).slice(0, this.#env.config.gossipFanOut - 1))
      this.greet(other);
  }

  /** The view may have changed. Schedules a burst to tell peers, unless the change's author tells them itself. */
  onChange(): void {
    const { ring, self, timers, now, config } = this.#env;
    const before = this.#view;
    if (ring === undefined || ring.view === before) return;
    const view = (this.#view = ring.view);
    const due = this.#nextBurst;
    if (before === undefined) for (const peer of this.#detector.up()) this.#introduceTo(peer);
    let hasIntroduction = false;
    let isOwn = false;
    for (const member of view.members) {
      const old = before && memberOf(before, member.node);
      if (old === member) continue;
      if (old === undefined && before !== undefined && this.#introducesItself(member)) hasIntroduction = true;
      else if (!isUpdate(old, member)) due.rounds = true;
      else if (member.node === self) due.entry = isOwn = true;
      // In a ring with routing, the member has sent its entry only to its neighbours.
      else if (this.#env.isRouting === true) due.rounds = true;
      else due.rounds ||= !this.#env.reachable(member.node);
    }
    due.rounds ||= (view.claims !== before?.claims && !hasIntroduction) || view.buckets !== before?.buckets;
    due.rounds ||= view.state !== before?.state;
    // A new holder waits for its peers to store its entry. Nobody waits for other changes, so they are batched.
    if (config.isEager && isOwn && holdsMore(memberOf(before!, self)!, memberOf(view, self)!)) this.onSoonTimer();
    else if ((due.entry || due.rounds) && !timers.has("gossip-soon")) timers.set("gossip-soon", now + EAGER_MS);
  }

  /** Whether a new member reaches the other members by itself. If it fails to, the periodic rounds do. */
  #introducesItself(member: Member): boolean {
    const { config, isRouting, ring } = this.#env;
    return (
      config.isEager && isRouting !== true && isSmall(ring!.view) && stays(member) && this.#env.reachable(member.node)
    );
  }

  /** A newcomer sends a member its view, in place of the four messages of a round. False if that does not apply. */
  #introduceTo(peer: NodeId): boolean {
    const { config, ring, self } = this.#env;
    if (!config.isEager || ring === undefined || !isSmall(ring.view)) return false;
    const own = memberOf(ring.view, self);
    const member = memberOf(ring.view, peer);
    const isNew = own !== undefined && own.incarnation === 1 && own.acquaintance === "newcomer";
    if (!isNew || member === undefined || !stays(member)) return false;
    this.#send(peer, { ...NO_NEWS, ...ring.view });
    return true;
  }

  onSoonTimer(): void {
    const { entry, rounds } = this.#nextBurst;
    this.#nextBurst.entry = this.#nextBurst.rounds = false;
    const peers = this.#detector.up();
    const untold = entry ? this.#sendEntry(peers) : peers;
    if (entry || rounds) for (const peer of this.#env.random.shuffled(untold).slice(0, EAGER_PEERS)) this.greet(peer);
  }

  /** Returns the peers that need a full round instead: unknown nodes, which may be light clients. */
  #sendEntry(peers: readonly NodeId[]): NodeId[] {
    const { view } = this.#env.ring!;
    const members = view.members.filter(({ node }) => node === this.#env.self);
    const entry = { kind: "gossip-entry", parameters: view.parameters, members, known: versionsOf(view) } as const;
    const untold: NodeId[] = [];
    for (const peer of peers)
      if (memberOf(view, peer) !== undefined) this.#env.send(peer, entry, "foreground");
      else untold.push(peer);
    return untold;
  }

  /**
   * The entry is merged only if this node has the rest of the sender's view. A former owner stops holding a partition
   * because the new owners hold it, and a view with only the first fact would have too few holders.
   */
  onEntry(from: NodeId, { parameters, members, known }: GossipEntry): void {
    const view = this.#env.ring?.view;
    const old = view && memberOf(view, from);
    const member = members.find(({ node }) => node === from);
    if (view === undefined || old === undefined || member === undefined) return this.#sendVersions(from);
    // Start a full round, which tells the member that it was declared dormant.
    if (isDormant(old)) return this.#sendVersions(from);
    const { claims, buckets } = versionsOf(view);
    const hasRest =
      parametersDifference(view.parameters, parameters) === undefined &&
      known.claims === claims &&
      known.buckets === buckets &&
      known.members.every((entry) => {
        const here = memberOf(view, entry.node);
        return here !== undefined && (entry.node === from || !newer(entry, here));
      });
    // A new holder serves reads only when its peers have stored its entry (`read-activation.ts`).
    if (!hasRest) this.#sendVersions(from);
    else if (holdsMore(old, member) || !isUpdate(old, member))
      this.#membership.learn(undefined, [member], undefined, []);
    else this.#membership.learnInMemory(member);
    this.#checkConfirmation(from, known.members);
  }

  /**
   * A message from the peer shows a different ring. Under load this happens for many peers at once, and the first round
   * usually brings what all of them know, so the rounds are queued and run one at a time.
   */
  onDiffering(peer: NodeId, digest: RingDigest | undefined): void {
    if (this.#env.now - (this.#greetedAt.get(peer) ?? -Infinity) < GREET_AGAIN_MS) return;
    this.#differing.set(peer, digest);
    if (!this.#env.timers.has("gossip-next")) this.onNextTimer();
  }

  /** The peer is waiting for this node to store this version of its entry. Fetch the entry, or store it sooner. */
  onUnknown(peer: NodeId, version: EntryVersion): void {
    const known = this.#env.ring && memberOf(this.#env.ring.view, peer);
    if (known === undefined || newer(version, known)) this.onDiffering(peer, undefined);
    else this.#membership.storeNow();
  }

  onNextTimer(): void {
    const { now, ring, timers } = this.#env;
    for (const [peer, digest] of this.#differing) {
      this.#differing.delete(peer);
      if (digest !== undefined && digest === ring?.digest) continue;
      this.#greetedAt.set(peer, now);
      this.#env.note({ what: "rings-differ", peer });
      this.greet(peer);
      timers.set("gossip-next", now + EAGER_MS);
      return;
    }
  }

  /** A light client's request can overtake its hello, and so may have queued a round that it must not get. */
  onLightHello(peer: NodeId): void {
    this.#differing.delete(peer);
  }

  onPeerDown(peer: NodeId): void {
    this.#greetedAt.delete(peer);
    this.#differing.delete(peer);
  }

  /**
   * A round lists all members, so a round on every new link would make startup quadratic in their number, and the first
   * links already bring all updates. An unknown or departing peer always gets a round, because it may hear from no
   * other node.
   */
  onPeerUp(peer: NodeId): void {
    const { ring } = this.#env;
    const member = ring && memberOf(ring.view, peer);
    if (this.#introduceTo(peer)) return;
    if (member === undefined || !stays(member) || this.#detector.up().length <= GREETED_MAX) this.greet(peer);
  }

  /** Starts a round with the peer. */
  greet(peer: NodeId): void {
    this.#env.send(peer, { kind: "gossip-digest", ring: this.#env.ring?.digest }, "foreground");
  }

  onDigest(from: NodeId, message: GossipDigest): void {
    this.#onGossipFrom(from);
    const { ring } = this.#env;
    if (ring?.digest !== message.ring) this.#sendVersions(from);
    else if (this.#isInView(from)) this.#membership.onConfirmed(from);
  }

  onVersions(from: NodeId, message: GossipVersions): void {
    this.#onGossipFrom(from);
    const { ring } = this.#env;
    if (ring === undefined) {
      if (message.claims !== undefined) this.#sendVersions(from);
      return;
    }
    this.#checkConfirmation(from, message.members);
    const { view } = ring;
    const wanted = message.members.flatMap((entry) => {
      const known = memberOf(view, entry.node);
      return known === undefined || newer(entry, known) ? [entry.node] : [];
    });
    // A cluster's first member stays in its view permanently, so views with no common member are of two clusters.
    const apart = message.members.length > 0 && message.members.every(({ node }) => memberOf(view, node) === undefined);
    const state = apart ? mergeState(view.state, nextMerge(view.state, this.#env.self)) : view.state;
    const news = updatesFor(message, { ...view, state });
    const wantsClaims = news.claims !== undefined && message.claims !== undefined;
    const wantsBuckets = news.buckets !== undefined && message.buckets !== undefined;
    if (news.members.length + wanted.length > 0 || news.claims !== undefined || news.buckets !== undefined)
      this.#send(from, { kind: "gossip-news", ...news, wanted, wantsClaims, wantsBuckets });
  }

  onNews(from: NodeId, message: GossipNews): void {
    this.#onGossipFrom(from);
    const { members, claims, parameters, buckets = [], state } = message;
    const whole = claims?.length === parameters.partitions;
    const own = this.#env.ring?.view;
    // Cluster parameters never change after creation, so a view with different parameters is not merged.
    const difference = parametersDifference(own?.parameters ?? this.#env.config.expects, parameters);
    if (difference !== undefined) {
      this.#env.note({ what: "parameters-differ", peer: from, difference });
      return;
    }
    const complete = whole
      ? { parameters, members: newest(members), claims, buckets: mergeBuckets([], buckets), ...(state && { state }) }
      : undefined;
    this.#membership.learn(complete, members, claims, buckets, state);
    for (const entry of own === undefined ? [] : replacedUnseen(own, members))
      this.#send(entry.node, { ...NO_NEWS, parameters, members: [entry] });
    const view = this.#env.ring?.view;
    if (view === undefined || (message.wanted.length === 0 && !message.wantsClaims && !message.wantsBuckets)) return;
    this.#send(from, {
      kind: "gossip-news",
      parameters: view.parameters,
      members: message.wanted.flatMap((node) => memberOf(view, node) ?? []),
      claims: message.wantsClaims ? view.claims : undefined,
      buckets: message.wantsBuckets ? view.buckets : undefined,
      state: message.wantsBuckets ? view.state : undefined,
      wanted: [],
      wantsClaims: false,
      wantsBuckets: false,
    });
  }

  /** A node without a view sends no versions, and gets the complete view in return. */
  #sendVersions(to: NodeId): void {
    this.#env.send(to, { kind: "gossip-versions", ...versionsOf(this.#env.ring?.view) }, "foreground");
  }

  #send(to: NodeId, news: GossipNews): void {
    this.#env.send(to, news, "foreground");
  }
}

/** Whether a newcomer can afford to dial every member at once, and to send each its view. */
export function isSmall(view: View): boolean {
  return presentMembers(view).length <= GREETED_MAX;
}

function holdsMore(old: Member, member: Member): boolean {
  return member.holders.some((bits, i) => (bits & ~old.holders[i]!) !== 0);
}

/** True if the member has only updated its entry, as opposed to joining, restarting or departing. */
function isUpdate(old: Member | undefined, member: Member): boolean {
  return old?.incarnation === member.incarnation && stays(old) && stays(member);
}
