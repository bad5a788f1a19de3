/**
 * Gossip: how every node learns which nodes are members, which partitions they hold, which tokens they own and how
 * buckets are set (paper, section 4.8). The messages of a round, in order:
 *
 *   digest     one number. A peer with the same digest does not reply, so an idle cluster sends next to nothing
 *   versions   the peer's versions of all entries
 *   news       the entries that are newer here, and the names of those wanted in return
 *   news       the wanted entries
 *
 * Any message may be lost, doubled or late: merging allows for it, and the next round starts again. Limits: MEMBERS_MAX
 * and BUCKETS_MAX entries; one round each `gossipMs`, and one burst each EAGER_MS after changes.
 */

import { type BucketEntry, MERGE_MARK, mergeBuckets, nextMergeMark } from "./buckets.ts";
import { parametersDifference } from "../protocol/config.ts";
import type { FailureDetector } from "./failure-detector.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import type { GossipDigest, GossipNews, GossipVersions } from "../protocol/message.ts";
import { memberOf, newer, newest, stays } from "./membership.ts";
import { newsFor, versionsOf } from "./view-server.ts";
import type { Environment } from "../protocol/environment.ts";

/** How many peers hear of a change at once. */
const EAGER_PEERS = 3;
/** Changes within this time are announced together. */
const EAGER_MS = 50;
/** The share of rounds that go to a seed. Two halves of a cluster that no longer know each other meet there again. */
const SEED_CHANCE = 0.1;
/** Beyond this many links, a new one to a known member starts no round; see `onPeerUp`. */
const GREETED_MAX = 16;

export interface GossipActions {
  /** Seeds that can be reached now. */
  seeds(): readonly NodeId[];
}

type Membership = Pick<LocalMembership, "learn">;
type Detector = Pick<FailureDetector, "up">;

export class Gossip {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #detector: Detector;
  readonly #node: GossipActions;

  constructor(env: Environment, membership: Membership, detector: Detector, actions: GossipActions) {
    this.#env = env;
    this.#membership = membership;
    this.#detector = detector;
    this.#node = actions;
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

  /** The view has changed here: a few peers hear of it soon. */
  onChange(): void {
    if (!this.#env.timers.has("gossip-soon")) this.#env.timers.set("gossip-soon", this.#env.now + EAGER_MS);
  }

  onSoonTimer(): void {
    for (const peer of this.#env.random.shuffled(this.#detector.up()).slice(0, EAGER_PEERS)) this.greet(peer);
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
    const news = newsFor(message, { ...view, buckets });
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
