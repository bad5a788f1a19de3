/**
 * Spreads load levels by gossip (paper, section 6.2). A node counts its requests, announces how busy it is and which
 * peers reply late, and forwards the announcements of others. States of an update:
 *
 *   made     this node's load level or its list of slow peers changed; at most once every CHANGE_MS
 *   spread   each node that has the update sends it to one random peer per gossip round, a limited number of times
 *   known    the update is no longer gossiped; a member that comes up is sent all entries once
 *
 * The levels are used only for plans shown to operators. They are never stored and do not change the view. A node
 * without an entry has negligible load. Limits: one entry per member; ENTRIES_PER_MESSAGE per message; one message per
 * round.
 */

import type { NodeId, Partition } from "../protocol/identifiers.ts";
import { type LoadEntry, LoadMeter, SLOW_NAMED_MAX, levelOf } from "./load.ts";
import { memberOf, stays } from "../membership/membership.ts";
import type { LoadNews } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import type { FailureDetector } from "../membership/failure-detector.ts";
import type { LocalMembership } from "../membership/local-membership.ts";

const CHANGE_MS = 10_000;
const SENDS_MIN = 3;
const ENTRIES_PER_MESSAGE = 256;
/** The stamps of one incarnation lie within a range of this size. */
const STAMPS_PER_INCARNATION = 2 ** 20;

type Detector = Pick<FailureDetector, "up">;
type Membership = Pick<LocalMembership, "incarnation">;

export class LoadGossip {
  readonly #env: Environment;
  readonly #detector: Detector;
  readonly #membership: Membership;
  readonly #meter = new LoadMeter();
  readonly #entries = new Map<NodeId, LoadEntry>();
  /** Peers that have been sent all entries since they came up. */
  readonly #greeted = new Set<NodeId>();
  /** How many more times each node's entry will be gossiped. */
  readonly #sendsLeft = new Map<NodeId, number>();
  #changesAt = 0;

  constructor(env: Environment, detector: Detector, membership: Membership) {
    this.#env = env;
    this.#detector = detector;
    this.#membership = membership;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Each member's report of its own load, sorted by node. */
  get entries(): readonly LoadEntry[] {
    return [...this.#entries.values()].sort((a, b) => (a.node < b.node ? -1 : 1));
  }

  /** Members that at least half of the other reachable members report as slow. */
  get slow(): readonly NodeId[] {
    const { ring, self } = this.#env;
    if (this.#entries.size === 0) return [];
    const members = (ring?.view.members ?? []).filter(stays).map((member) => member.node);
    const voters = new Set(members.filter((node) => node === self || this.#env.reachable(node)));
    const votes = new Map<NodeId, number>();
    for (const voter of voters)
      for (const node of this.#entries.get(voter)?.slow ?? [])
        if (node !== voter) votes.set(node, (votes.get(node) ?? 0) + 1);
    const others = (node: NodeId): number => voters.size - (voters.has(node) ? 1 : 0);
    return members.filter((node) => 2 * (votes.get(node) ?? 0) >= Math.max(1, others(node)));
  }

  get memory(): unknown {
    return { entries: this.#entries, news: this.#sendsLeft, greeted: this.#greeted, changesAt: this.#changesAt };
  }

  /** This node served a request for this partition. */
  onServed(partition: Partition): void {
    if (this.#isOn) this.#meter.count(partition, this.#env.now);
  }

  /** How many requests this node served for the partition in about the last minute. */
  servedPerMinute(partition: Partition): number {
    return Math.round(this.#meter.perMinute(partition, this.#env.now));
  }

  /** Called in each round of gossip. */
  onRound(): void {
    if (!this.#isOn || this.#env.ring === undefined) return;
    this.#updateOwnEntry();
    if (this.#entries.size === 0) return;
    const { view } = this.#env.ring;
    const peers = this.#detector.up().filter((peer) => memberOf(view, peer) !== undefined);
    const stranger = peers.find((peer) => !this.#greeted.has(peer));
    if (stranger !== undefined) {
      this.#greeted.add(stranger);
      this.#sendEntries(stranger, [...this.#entries.keys()].slice(0, ENTRIES_PER_MESSAGE));
      return;
    }
    if (this.#sendsLeft.size === 0) return;
    const peer = this.#env.random.pick(peers);
    if (peer === undefined) return;
    const nodes = [...this.#sendsLeft.keys()].slice(0, ENTRIES_PER_MESSAGE);
    if (!this.#sendEntries(peer, nodes)) return;
    for (const node of nodes) {
      const left = this.#sendsLeft.get(node)! - 1;
      if (left > 0) this.#sendsLeft.set(node, left);
      else this.#sendsLeft.delete(node);
    }
  }

  onPeerDown(peer: NodeId): void {
    this.#greeted.delete(peer);
  }

  onNews({ entries }: LoadNews): void {
    const { ring, self } = this.#env;
    if (!this.#isOn || ring === undefined) return;
    for (const entry of entries) {
      const member = memberOf(ring.view, entry.node);
      if (member === undefined || !stays(member)) continue;
      if (entry.stamp <= (this.#entries.get(entry.node)?.stamp ?? 0)) continue;
      // A newer entry about this node comes from an earlier run, so the disk has been rolled back since. Override the
      // entry with a higher stamp.
      const own = this.#entries.get(self) ?? { node: self, level: 0, slow: [] };
      this.#learn(entry.node === self ? { ...own, stamp: entry.stamp + 1 } : entry);
    }
  }

  get #isOn(): boolean {
    return this.#env.config.loadFromPerSecond < Number.POSITIVE_INFINITY;
  }

  #updateOwnEntry(): void {
    const { now, self, ring, config } = this.#env;
    if (now < this.#changesAt || ring === undefined) return;
    for (const node of this.#entries.keys()) {
      const member = memberOf(ring.view, node);
      if (member !== undefined && stays(member)) continue;
      this.#entries.delete(node);
      this.#sendsLeft.delete(node);
    }
    const before = this.#entries.get(self);
    const level = levelOf(this.#meter.perSecond(now), config.loadFromPerSecond, before?.level);
    const slow = ring.view.members
      .filter((member) => stays(member) && member.node !== self && this.#env.slow(member.node))
      .map((member) => member.node)
      .slice(0, SLOW_NAMED_MAX);
    if (level === (before?.level ?? 0) && slow.join() === (before?.slow ?? []).join()) return;
    this.#changesAt = now + CHANGE_MS;
    const stamp = Math.max(before?.stamp ?? 0, this.#membership.incarnation * STAMPS_PER_INCARNATION) + 1;
    this.#learn({ node: self, stamp, level, slow });
    this.#env.note({ what: "load", level, slow });
  }

  /**
   * Stores an entry and schedules its gossip. The count grows with log(cluster size), so that it reaches every member.
   */
  #learn(entry: LoadEntry): void {
    this.#entries.set(entry.node, entry);
    const members = this.#env.ring?.view.members.length ?? 1;
    let times = SENDS_MIN;
    for (let reached = 1; reached < members; reached *= 2) times += 2;
    this.#sendsLeft.set(entry.node, times);
  }

  #sendEntries(peer: NodeId, nodes: readonly NodeId[]): boolean {
    const entries = nodes.flatMap((node) => this.#entries.get(node) ?? []).sort((a, b) => (a.node < b.node ? -1 : 1));
    return this.#env.send(peer, { kind: "load-news", entries }, "background");
  }
}
