/**
 * Decides when a new holder of a partition starts serving reads. Its copy came from a single source, and some writers
 * may not know about the new holder yet, so the copy may lack acknowledged writes. States of a partition, in order:
 *
 *   telling     this node accepts writes and counts towards their quorums, though never alone, but serves no reads. It
 *               asks the other quorum members whether they have stored the fact that it holds the partition
 *   comparing   it compares trees with each member that has, and fetches what is missing
 *   open        both steps are complete with enough serving holders that every quorum includes one of them
 *
 * Until then, this node answers reads with "moved", which does not count towards a quorum. Limits: one request per peer
 * every ASK_MS, and one exchange per peer at a time.
 */

import type { Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import { isDormant, memberOf } from "../membership/membership.ts";
import type { KnownReply } from "../protocol/message.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import type { MerkleForest } from "../repair/merkle-forest.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";
import type { Environment } from "../protocol/environment.ts";
import { silentMs } from "../load/silence.ts";

const ASK_MS = 150;
/** Long enough for gossip to reveal a serving holder that other nodes know about and this node does not. */
const ORPHANED_MS = 20_000;
/** Shorter, because dormant holders were already waited for, and a wrong guess is corrected when they return. */
const ORPHANED_BY_DORMANCY_MS = 2_000;

interface Peer {
  /** The outstanding request, and the version of this node's entry that it asks about. */
  asked: { readonly request: RequestId; readonly version: number; readonly at: Millis } | undefined;
  /** Partitions that the peer held but was not serving reads for, as of its last reply. */
  unopened: ReadonlySet<Partition>;
  /** The latest version of this node's entry that the peer has stored. */
  known: number;
  /** The exchange in progress, with each partition's failure count at its start. */
  comparing: { readonly serial: number; readonly failures: ReadonlyMap<Partition, number> } | undefined;
  /** The partitions compared so far. A comparison is valid once all writes up to `store` are durable. */
  readonly compared: Map<Partition, { readonly store: number; readonly failures: number }>;
}

type Exchange = Pick<TreeExchange, "start">;
type Membership = Pick<LocalMembership, "unopened" | "opened">;

export class ReadActivation {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #exchange: Exchange;
  readonly #membership: Membership;
  readonly #peers = new Map<NodeId, Peer>();
  /** For each partition that no holder serves reads for, the time since when. */
  readonly #orphaned = new Map<Partition, Millis>();
  /** The incarnation of this node's entry. Entry versions restart with each incarnation. */
  #incarnation = 0;
  #serials = 0;

  constructor(env: Environment, forest: MerkleForest, exchange: Exchange, membership: Membership) {
    this.#env = env;
    this.#forest = forest;
    this.#exchange = exchange;
    this.#membership = membership;
  }

  /** The number of peers that were queried or compared with. */
  get size(): number {
    return this.#peers.size;
  }

  /** Partitions that cannot start serving reads yet, each with the unreachable members that it needs. */
  get waitsFor(): ReadonlyMap<Partition, readonly NodeId[]> {
    const waits = new Map<Partition, readonly NodeId[]>();
    for (const partition of this.#membership.unopened.keys()) {
      const { alreadyOpen, needed } = this.#comparisonsNeeded(partition);
      const silent = alreadyOpen.filter((node) => !this.#env.reachable(node) && !this.#isCompared(node, partition));
      if (alreadyOpen.length - silent.length < needed) waits.set(partition, silent);
    }
    return waits;
  }

  get memory(): unknown {
    return { peers: this.#peers, orphaned: this.#orphaned, incarnation: this.#incarnation, serials: this.#serials };
  }

  onRing(): void {
    const { ring, self, config, timers, now } = this.#env;
    if (this.#membership.unopened.size === 0) return;
    const version = ring && memberOf(ring.view, self)?.version;
    // The entry that announces new partitions is sent at the end of this step, and the questions follow it.
    const isAnnounced = [...this.#membership.unopened.values()].some((each) => each === version);
    if (config.isEager && isAnnounced) timers.set("opening", now);
    else this.#arm();
  }

  onTimer(): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    const unopened = this.#membership.unopened;
    if (own === undefined || unopened.size === 0) {
      this.#peers.clear();
      this.#orphaned.clear();
      return;
    }
    if (own.incarnation !== this.#incarnation) this.#peers.clear();
    this.#incarnation = own.incarnation;
    this.#openReady(unopened);
    for (const [node, partitions] of this.#byPeer(this.#membership.unopened)) {
      if (!this.#env.reachable(node)) continue;
      const peer = this.#peer(node);
      this.#compare(node, peer, partitions);
      // Ask again if the peer was not serving reads, since it may have started by now.
      const asks = [...partitions].some(
        ([partition, version]) => version <= own.version && (version > peer.known || peer.unopened.has(partition)),
      );
      if (asks) this.#query(node, peer, own);
    }
    this.#arm();
  }

  onReply(from: NodeId, { request, known, unopened }: KnownReply): void {
    const peer = this.#peers.get(from);
    const asked = peer?.asked;
    if (peer === undefined || asked?.request !== request) return;
    peer.asked = undefined;
    // Continue immediately only if the reply changed something. Otherwise this would poll as fast as the link allows.
    const hasChanged = asked.version > peer.known || unopened.length !== peer.unopened.size;
    peer.unopened = new Set(unopened);
    if (known) peer.known = Math.max(peer.known, asked.version);
    if (known && hasChanged) this.#env.timers.set("opening", this.#env.now);
  }

  onPeerDown(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer === undefined) return;
    peer.asked = undefined;
    peer.comparing = undefined;
  }

  /** Called when an exchange ends. If it settled, the peer's records are merged and durable here. */
  onExchanged(node: NodeId, serial: number, settled: boolean): void {
    const peer = this.#peers.get(node);
    const { comparing } = peer ?? {};
    if (peer === undefined || comparing?.serial !== serial) return;
    peer.comparing = undefined;
    const store = this.#forest.begun;
    if (!settled) return;
    for (const [partition, failures] of comparing.failures) peer.compared.set(partition, { store, failures });
    this.#env.timers.set("opening", this.#env.now);
  }

  #query(
    node: NodeId,
    peer: Peer,
    { incarnation, version }: { readonly incarnation: number; readonly version: number },
  ): void {
    const { now, config } = this.#env;
    if (peer.asked !== undefined && silentMs(this.#env, node, peer.asked.at) < config.transferTimeoutMs / 2) return;
    const request = this.#env.nextRequest();
    peer.asked = { request, version, at: now };
    this.#env.send(node, { kind: "known-request", request, incarnation, version }, "background");
  }

  /** Compares the partitions that the peer knows this node holds and that have not been compared with it yet. */
  #compare(node: NodeId, peer: Peer, partitions: ReadonlyMap<Partition, number>): void {
    if (peer.comparing !== undefined) return;
    const due = [...partitions].flatMap(([partition, version]) => {
      const compared = peer.compared.get(partition);
      const again = compared !== undefined && compared.failures !== this.#forest.failuresIn(partition);
      return version <= peer.known && (compared === undefined || again) ? [partition] : [];
    });
    if (due.length === 0) return;
    const serial = ++this.#serials;
    const failures = new Map(due.map((partition) => [partition, this.#forest.failuresIn(partition)]));
    peer.comparing = { serial, failures };
    if (!this.#exchange.start(node, due, "pull", { kind: "opening", serial })) peer.comparing = undefined;
  }

  #openReady(unopened: ReadonlyMap<Partition, number>): void {
    const open: Partition[] = [];
    for (const partition of unopened.keys()) {
      const { others, alreadyOpen, needed } = this.#comparisonsNeeded(partition);
      if (this.#awaitsMerging(partition, others)) continue;
      const through = alreadyOpen.filter((node) => this.#isCompared(node, partition)).length;
      const busy = others.some((node) => this.#peers.get(node)?.comparing?.failures.has(partition) === true);
      if ((this.#isOrphaned(partition, others, alreadyOpen) || through >= needed) && !busy) open.push(partition);
    }
    if (open.length === 0) return;
    for (const peer of this.#peers.values()) for (const partition of open) peer.compared.delete(partition);
    this.#membership.opened(open);
  }

  /**
   * Whether a holder that serves no reads may be an old holder: one that has returned from dormancy, or belongs to one
   * of two merged clusters (`cluster-merge.ts`). It may then have acknowledged writes that the serving holders lack.
   */
  get #mayHaveOldHolders(): boolean {
    const hasMerged = this.#env.ring?.view.state?.merge !== undefined;
    return hasMerged || this.#env.config.dormantAfterMs !== undefined;
  }

  /** Whether a reachable holder that may be an old one has yet to be compared with. */
  #awaitsMerging(partition: Partition, others: readonly NodeId[]): boolean {
    if (!this.#mayHaveOldHolders) return false;
    const closed = others.filter((node) => this.#peers.get(node)?.unopened.has(partition) === true);
    return closed.some((node) => this.#env.reachable(node) && !this.#isCompared(node, partition));
  }

  /**
   * Whether no holder serves reads, in which case the holders would wait for each other forever. The last serving
   * holder may have been removed, be dormant, or have restarted from a disk that predates its first read. Once this
   * node has compared with all holders, it has all the surviving data.
   */
  #isOrphaned(partition: Partition, others: readonly NodeId[], alreadyOpen: readonly NodeId[]): boolean {
    const { ring, now } = this.#env;
    const since = this.#orphaned.get(partition) ?? now;
    this.#orphaned.delete(partition);
    if (alreadyOpen.length > 0 || ring === undefined) return false;
    if (!others.every((node) => this.#env.reachable(node) && this.#isCompared(node, partition))) return false;
    const waitMs = ring.view.members.some(isDormant) ? ORPHANED_BY_DORMANCY_MS : ORPHANED_MS;
    if (now - since < waitMs) this.#orphaned.set(partition, since);
    return now - since >= waitMs;
  }

  /**
   * The quorum members that this copy can be compared with, and how many comparisons are needed.
   *
   * Only members that serve reads count, because several new holders that copied from each other could all lack the
   * same write. At most N - W members lack an acknowledged write, so N - W + 1 comparisons are enough, or all members
   * if there are fewer. Each compared member had every write that it acknowledged before it knew about this node, and
   * those writes are now here. For later writes, its replies inform the writer, and every reader, about this node.
   */
  #comparisonsNeeded(partition: Partition): {
    others: readonly NodeId[];
    alreadyOpen: readonly NodeId[];
    needed: number;
  } {
    const { ring, self } = this.#env;
    const others = (ring?.preferenceList(partition).counted ?? []).filter((node) => node !== self);
    const { n = 1, r = 1, w = 1 } = ring?.view.parameters ?? {};
    // A member that has not replied yet is assumed to serve reads. So is a possible old holder that became unreachable
    // before it was compared with.
    const isMissed = (node: NodeId): boolean =>
      this.#mayHaveOldHolders && !this.#env.reachable(node) && !this.#isCompared(node, partition);
    const alreadyOpen = others.filter((node) => !this.#isUnopenedAt(node, partition) || isMissed(node));
    const missed = n - Math.min(r, w, n);
    const needed = others.length === 0 ? 0 : Math.max(1, Math.min(missed + 1, alreadyOpen.length));
    return { others, alreadyOpen, needed };
  }

  /**
   * Whether the peer has said that it serves no reads of the partition, while it knew that this node holds it. After an
   * earlier reply it may have begun to serve, and acknowledged writes without telling the writers about this node.
   */
  #isUnopenedAt(node: NodeId, partition: Partition): boolean {
    const peer = this.#peers.get(node);
    return peer?.unopened.has(partition) === true && this.#membership.unopened.get(partition)! <= peer.known;
  }

  #isCompared(node: NodeId, partition: Partition): boolean {
    const compared = this.#peers.get(node)?.compared.get(partition);
    if (compared === undefined || compared.failures !== this.#forest.failuresIn(partition)) return false;
    // While a leaf is suspect, its digest may include a record that never reached the disk.
    return this.#forest.settledUpTo(compared.store) && !this.#forest.isDoubtful(partition);
  }

  /** For each other quorum member, its partitions that this node does not serve reads for yet. */
  #byPeer(unopened: ReadonlyMap<Partition, number>): Map<NodeId, Map<Partition, number>> {
    const byPeer = new Map<NodeId, Map<Partition, number>>();
    for (const [partition, version] of unopened)
      for (const node of this.#env.ring?.preferenceList(partition).counted ?? [])
        if (node !== this.#env.self)
          (byPeer.get(node) ?? byPeer.set(node, new Map()).get(node)!).set(partition, version);
    return byPeer;
  }

  #peer(node: NodeId): Peer {
    const peer = this.#peers.get(node) ?? {
      asked: undefined,
      unopened: new Set<Partition>(),
      known: 0,
      comparing: undefined,
      compared: new Map(),
    };
    this.#peers.set(node, peer);
    return peer;
  }

  #arm(): void {
    if (!this.#env.timers.has("opening")) this.#env.timers.set("opening", this.#env.now + ASK_MS);
  }
}
