/**
 * Gossip: how every node learns which nodes are members, which partitions they hold, which tokens they own and how
 * buckets are set (paper, section 4.8). The messages of a round, in order:
 *
 *   digest     one number. A peer with the same digest does not reply, so an idle cluster sends next to nothing
 *   versions   the peer's versions of all entries
 *   news       the entries that are newer here, and the names of those wanted in return
 *   news       the wanted entries
 *
 * Most changes of a view are members that begin or cease to hold partitions. Such a member sends its entry to each of
 * its peers in one message, and they need not pass it on. After any other change a node starts a few rounds at once.
 *
 * Any message may be lost, doubled or late: merging allows for it, and the next round starts again. Limits: MEMBERS_MAX
 * and BUCKETS_MAX entries; one round each `gossipMs`; one burst each EAGER_MS after changes; one round each EAGER_MS
 * with peers whose messages show another ring.
 */

import { type BucketEntry, MERGE_MARK, mergeBuckets, nextMergeMark } from "./buckets.ts";
import { parametersDifference } from "../protocol/config.ts";
import { replacedUnseen } from "./dormant-entries.ts";
import type { FailureDetector } from "./failure-detector.ts";
import type { Millis, NodeId, RingDigest } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import type { GossipDigest, GossipEntry, GossipNews, GossipVersions } from "../protocol/message.ts";
import { type EntryVersion, type Member, type View, isDormant, memberOf, newer, newest, stays } from "./membership.ts";
import { updatesFor, versionsOf } from "./view-server.ts";
import type { Environment } from "../protocol/environment.ts";

/** How many peers hear of a change at once. */
const EAGER_PEERS = 3;
/** Changes within this time are announced together. */
const EAGER_MS = 50;
/** The share of rounds that go to a seed. Two halves of a cluster that no longer know each other meet there again. */
const SEED_CHANCE = 0.1;
/** Beyond this many links, a new one to a known member starts no round; see `onPeerUp`. */
const GREETED_MAX = 16;
/** The least time between two rounds with the same peer because its ring differs. */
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

type Membership = Pick<LocalMembership, "learn" | "learnInMemory" | "storeNow">;
type Detector = Pick<FailureDetector, "up">;

export class Gossip {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #detector: Detector;
  readonly #node: GossipActions;
  /** The view at the last `onChange`. */
  #view: View | undefined;
  /** What the next burst has to do: send this node's entry to all peers, and start rounds with a few. */
  readonly #due = { entry: false, rounds: false };
  /** Peers that wait for a round, with the digest that their last message had. */
  readonly #differing = new Map<NodeId, RingDigest | undefined>();
  readonly #greetedAt = new Map<NodeId, Millis>();

  constructor(env: Environment, membership: Membership, detector: Detector, actions: GossipActions) {
    this.#env = env;
    this.#membership = membership;
    this.#detector = detector;
    this.#node = actions;
  }

  /** Peers that had a round because their rings differed, or wait for one. */
  get size(): number {
    return new Set([...this.#greetedAt.keys(), ...this.#differing.keys()]).size;
  }

  get memory(): unknown {
    return [this.#due, this.#differing, this.#greetedAt];
  }

  onTimer(): void {
    this.#env.timers.set("gossip", this.#env.now + this.#env.config.gossipMs);
    const seeds = this.#node.seeds();
    const peer =
      seeds.length > 0 && this.#env.random.chance(SEED_CHANCE)
        ? this.#env.random.pick(seeds)
        : this.#env.random.pick(this.#detector.up());
    if (peer !== undefined) this.greet(peer);
    // With more peers a round, news needs fewer rounds but more messages.
    if (this.#env.config.gossipFanOut === 1) return;
    const others = this.#detector.up().filter((other) => other !== peer);
    for (const other of this.#env.random.shuffled(others).slice(0, this.#env.config.gossipFanOut - 1))
      this.greet(other);
  }

  /** The view may have changed here: peers hear of it soon, unless the author of the change tells them itself. */
  onChange(): void {
    const { ring, self, timers, now } = this.#env;
    const before = this.#view;
    if (ring === undefined || ring.view === before) return;
    const view = (this.#view = ring.view);
    const due = this.#due;
    due.rounds ||= view.claims !== before?.claims || view.buckets !== before.buckets;
    for (const member of view.members) {
      const old = before && memberOf(before, member.node);
      if (old === member) continue;
      if (!isUpdate(old, member)) due.rounds = true;
      else if (member.node === self) due.entry = true;
      // In a ring that routes, the member has told only its neighbours.
      else if (this.#env.isRouting === true) due.rounds = true;
      else due.rounds ||= !this.#env.reachable(member.node) || !this.#env.reads(member.node, "gossip-entry");
    }
    if ((due.entry || due.rounds) && !timers.has("gossip-soon")) timers.set("gossip-soon", now + EAGER_MS);
  }

  onSoonTimer(): void {
    const { entry, rounds } = this.#due;
    this.#due.entry = this.#due.rounds = false;
    const peers = this.#detector.up();
    const untold = entry ? this.#sendEntry(peers) : peers;
    if (entry || rounds) for (const peer of this.#env.random.shuffled(untold).slice(0, EAGER_PEERS)) this.greet(peer);
  }

  /** Returns the peers that need a round instead: older builds, and strangers, which may be light clients. */
  #sendEntry(peers: readonly NodeId[]): NodeId[] {
    const { view } = this.#env.ring!;
    const members = view.members.filter(({ node }) => node === this.#env.self);
    const entry = { kind: "gossip-entry", parameters: view.parameters, members, known: versionsOf(view) } as const;
    const untold: NodeId[] = [];
    for (const peer of peers)
      if (memberOf(view, peer) !== undefined && this.#env.reads(peer, "gossip-entry"))
        this.#env.send(peer, entry, "foreground");
      else untold.push(peer);
    return untold;
  }

  /**
   * The entry is merged only if this node has all the rest of the sender's view. A former owner says that it no longer
   * holds a partition because the new owners do, and a view with only the first fact would have too few holders.
   */
  onEntry(from: NodeId, { parameters, members, known }: GossipEntry): void {
    const view = this.#env.ring?.view;
    const old = view && memberOf(view, from);
    const member = members.find(({ node }) => node === from);
    if (view === undefined || old === undefined || member === undefined) return this.#sendVersions(from);
    // A whole round tells the member that it was dormant.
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
    const holdsMore = member.holders.some((bits, i) => (bits & ~old.holders[i]!) !== 0);
    if (!hasRest) this.#sendVersions(from);
    else if (holdsMore || !isUpdate(old, member)) this.#membership.learn(undefined, [member], undefined, []);
    else this.#membership.learnInMemory(member);
  }

  /**
   * A message of the peer shows another ring. Under load that is true of many peers at once, and the first round
   * usually brings what all of them know. So they take turns.
   */
  onDiffering(peer: NodeId, digest: RingDigest | undefined): void {
    if (this.#env.now - (this.#greetedAt.get(peer) ?? -Infinity) < GREET_AGAIN_MS) return;
    this.#differing.set(peer, digest);
    if (!this.#env.timers.has("gossip-next")) this.onNextTimer();
  }

  /** The peer waits until this node has stored this version of its entry. It may only need more time for that. */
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

  onPeerDown(peer: NodeId): void {
    this.#greetedAt.delete(peer);
    this.#differing.delete(peer);
  }

  /**
   * A round lists all members, so one on each link would make a start cost the square of their number. The first links
   * bring the same news. A peer that is unknown or departs is always greeted: it may hear from nobody else.
   */
  onPeerUp(peer: NodeId): void {
    const { ring } = this.#env;
    const member = ring && memberOf(ring.view, peer);
    if (member === undefined || !stays(member) || this.#detector.up().length <= GREETED_MAX) this.greet(peer);
  }

  /** Starts a round with the peer. */
  greet(peer: NodeId): void {
    this.#env.send(peer, { kind: "gossip-digest", ring: this.#env.ring?.digest }, "foreground");
  }

  onDigest(from: NodeId, message: GossipDigest): void {
    const { ring } = this.#env;
    if (ring?.digest === message.ring) return;
    this.#sendVersions(from);
  }

  onVersions(from: NodeId, message: GossipVersions): void {
    const { ring } = this.#env;
    if (ring === undefined) {
      if (message.claims !== undefined) this.#sendVersions(from);
      return;
    }
    const { view } = ring;
    const wanted = message.members.flatMap((entry) => {
      const known = memberOf(view, entry.node);
      return known === undefined || newer(entry, known) ? [entry.node] : [];
    });
    // The founder of a cluster stays in its view for good, so two views without a common member are from two clusters.
    const apart = message.members.length > 0 && message.members.every(({ node }) => memberOf(view, node) === undefined);
    const buckets = apart ? mergeBuckets(view.buckets, [nextMergeMark(view.buckets, this.#env.self)]) : view.buckets;
    const news = updatesFor(message, { ...view, buckets });
    const wantsClaims = news.claims !== undefined && message.claims !== undefined;
    const wantsBuckets = news.buckets !== undefined && message.buckets !== undefined;
    if (news.members.length + wanted.length > 0 || news.claims !== undefined || news.buckets !== undefined)
      this.#send(from, { kind: "gossip-news", ...news, wanted, wantsClaims, wantsBuckets });
  }

  onNews(from: NodeId, message: GossipNews): void {
    const { members, claims, parameters } = message;
    const buckets = this.#wholeEntries(from, message.buckets ?? []);
    const whole = claims?.length === parameters.partitions;
    const own = this.#env.ring?.view;
    // All members of a cluster have had the same parameters since it was founded. A view with others is not merged.
    const difference = parametersDifference(own?.parameters ?? this.#env.config.expects, parameters);
    if (difference !== undefined) {
      this.#env.note({ what: "parameters-differ", peer: from, difference });
      return;
    }
    const complete = whole
      ? { parameters, members: newest(members), claims, buckets: mergeBuckets([], buckets) }
      : undefined;
    this.#membership.learn(complete, members, claims, buckets);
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
      wanted: [],
      wantsClaims: false,
      wantsBuckets: false,
    });
  }

  /**
   * A peer that reads only version 1 does not know all properties of the buckets that newer builds set. Its
   * entries for these are left out here, because the newer builds send them themselves.
   */
  #wholeEntries(from: NodeId, buckets: readonly BucketEntry[]): readonly BucketEntry[] {
    if (this.#env.reads(from, "recent-request")) return buckets;
    return buckets.filter(({ name, setBy }) => name === MERGE_MARK || !this.#env.reads(setBy, "recent-request"));
  }

  /** A node that has met no member sends an empty list, and gets the complete view. */
  #sendVersions(to: NodeId): void {
    this.#env.send(to, { kind: "gossip-versions", ...versionsOf(this.#env.ring?.view) }, "foreground");
  }

  #send(to: NodeId, news: GossipNews): void {
    this.#env.send(to, news, "foreground");
  }
}

/** True if the member has changed its entry while it runs and stays: it has not joined, restarted or departed. */
function isUpdate(old: Member | undefined, member: Member): boolean {
  return old?.incarnation === member.incarnation && stays(old) && stays(member);
}
