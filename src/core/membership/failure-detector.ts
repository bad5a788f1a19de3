/**
 * Failure detection: this node's own opinion of which peers answer, from their messages and from pings (paper, section
 * 4.8.3; SWIM; Lifeguard). It decides where requests go, never which nodes are members. States of a peer, in order:
 *
 *   down      there is no link, or the peer has not greeted on it yet
 *   up        it has greeted, and no ping is overdue
 *   doubted   a ping is unanswered for three quarters of `suspectAfterMs`: up to `indirectProbes` others are asked
 *             whether they hear the peer, which is still treated as up
 *   suspect   it is still silent after `suspectAfterMs`, and the others have had time to reply: new requests avoid it
 *   down      it is still silent after `downAfterMs`: the link is closed and dialled again
 *
 * Limits: one state for each member or linked peer; `linksMax` links to members; `lightPeersMax` light clients.
 */

import { EPOCHS_PER_INCARNATION } from "./epochs.ts";
import type { Epoch, Millis, NodeId } from "../protocol/identifiers.ts";
import { memberOf } from "./membership.ts";
import type { Message, Ping, Pong, Probe, ProbeReply } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import { PROTOCOL, type ProtocolRange } from "../protocol/protocol-versions.ts";

/**
 * Up to this many linked peers are each pinged after `pingMs` of silence. Of more, each may be silent for half of
 * `pingMs` times their number, so that an idle node sends about one ping in `pingMs` however many they are: a request
 * that waits causes a ping at once. While a peer is overdue, a tick pings this many more.
 */
const PINGED_ALL = 8;
const HEALTH_MAX = 4;
/** How long the nodes that are asked about a peer may take to reply. */
const ANSWER_MS = 1_000;
/** Others are asked after this share of `suspectAfterMs`, so that their replies arrive in time. */
const DOUBTED = 0.75;
const HIDDEN_PATIENCE = 2;
/** See `onClockJump`. */
const JUMPS_MAX = 3;
/** A light client that is silent for this long is pinged. That is late, because nothing waits for it. */
const LIGHT_SILENCE_MS = 15_000;
/** How long a surplus light client stays linked, so that it can learn of the members and ask another one. */
const TOO_MANY_MS = 1_000;

export type Reachability = "up" | "suspect" | "down";

interface Peer {
  readonly node: NodeId;
  linked: boolean;
  /** The newest protocol version that the peer reads, according to the greeting of this link. */
  reads: number;
  /** A light client: it is no member, so this node does not gossip with it, ask it about others or dial it. */
  light: boolean;
  /** When it connected as one light client too many. */
  tooManySince: Millis | undefined;
  state: Reachability;
  /** The epoch by which the peer wants to be addressed; 0 until it has greeted. */
  theirEpoch: Epoch;
  /**
   * The epoch by which this node wants to be addressed. It changes when the link is made or given up, when this
   * node's clock jumps, and when epochs are renewed.
   */
  ourEpoch: Epoch;
  /** Messages that are addressed to an earlier epoch are dropped. */
  oldestEpoch: Epoch;
  heardAt: Millis;
  wasHeard: boolean;
  /** When the first ping was sent that no sign of life has followed. */
  overdueSince: Millis | undefined;
  pingedAt: Millis;
  /** How many nodes were asked about the peer since it fell silent, when, and how many of them have replied. */
  asked: number;
  askedAt: Millis;
  answers: number;
  /** Another node hears it, so only the link to it is bad: a gray failure. */
  gray: boolean;
  /** Jumps of this node's clock since it last heard the peer. */
  jumps: number;
  redialAt: Millis;
  redialWaitMs: Millis;
}

export interface DetectorActions {
  up(peer: NodeId): void;
  /** The peer is suspected or lost: it will probably not answer what it was asked. */
  down(peer: NodeId): void;
  /** All peers use their new epochs: nothing that was sent before `renewEpochs` is accepted any longer. */
  renewed(): void;
  /** Members to which this node wants a link. */
  wanted(): readonly NodeId[];
}

export class FailureDetector {
  readonly #env: Environment;
  readonly #node: DetectorActions;
  readonly #peers = new Map<NodeId, Peer>();
  #lastEpoch: Epoch;
  #sequence = 0;
  #health = 0;
  #renewing = false;
  #tickDueAt: Millis | undefined;

  constructor(env: Environment, incarnation: number, actions: DetectorActions) {
    this.#env = env;
    this.#node = actions;
    // A random start: if the disk returns to an older state, and the incarnation with it, no epoch is used twice.
    this.#lastEpoch = incarnation * EPOCHS_PER_INCARNATION + env.random.below(EPOCHS_PER_INCARNATION / 2);
  }

  reachable(node: NodeId): boolean {
    return node === this.#env.self || this.#peers.get(node)?.state === "up";
  }

  /** The epoch by which to address the peer; undefined unless it is linked and has greeted. A suspect has one, too. */
  epochOf(node: NodeId): Epoch | undefined {
    const peer = this.#peers.get(node);
    return peer?.linked === true && peer.theirEpoch > 0 ? peer.theirEpoch : undefined;
  }

  peers(): readonly { readonly node: NodeId; readonly reachability: Reachability; readonly linked: boolean }[] {
    return [...this.#peers.values()].map(({ node, state, linked }) => ({ node, reachability: state, linked }));
  }

  /** How long the peer has been silent. If it has never said anything: since this node first knew of it. */
  silentMs(node: NodeId): Millis {
    return this.#env.now - (this.#peers.get(node)?.heardAt ?? this.#env.now);
  }

  /** How long ago the peer was last heard; undefined if it has said nothing since this node started. */
  heardMsAgo(node: NodeId): Millis | undefined {
    return this.#peers.get(node)?.wasHeard === true ? this.silentMs(node) : undefined;
  }

  /** Drops what is known of unlinked peers other than these, so that past visitors cost no memory. */
  keepOnly(isKept: (node: NodeId) => boolean): void {
    for (const { node, linked } of this.#peers.values()) if (!linked && !isKept(node)) this.#peers.delete(node);
  }

  /** The newest protocol version that a linked peer reads. */
  readsOf(node: NodeId): number | undefined {
    const peer = this.#peers.get(node);
    return peer?.linked === true ? peer.reads : undefined;
  }

  /** Peers that answer, without light clients. */
  up(): NodeId[] {
    return [...this.#peers.values()].filter((peer) => peer.state === "up" && !peer.light).map((peer) => peer.node);
  }

  isLight(node: NodeId): boolean {
    return this.#peers.get(node)?.light === true;
  }

  /** Linked light clients. */
  get lights(): number {
    return [...this.#peers.values()].filter((peer) => peer.light && peer.linked).length;
  }

  get size(): number {
    return this.#peers.size;
  }

  get memory(): unknown {
    return [this.#peers, this.#lastEpoch, this.#sequence, this.#health, this.#renewing, this.#tickDueAt];
  }

  /** `protocol` is what the greeting of the link said. */
  onConnected(node: NodeId, protocol: ProtocolRange = PROTOCOL): void {
    const peer = this.#peer(node);
    if (peer.linked) this.#lose(peer);
    peer.linked = true;
    peer.reads = protocol.max;
    peer.light = false;
    peer.tooManySince = undefined;
    peer.theirEpoch = 0;
    peer.ourEpoch = peer.oldestEpoch = this.#nextEpoch();
    trust(peer);
    this.#ping(peer);
  }

  onLost(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer?.linked !== true) return;
    this.#lose(peer);
    peer.redialAt = this.#env.now + peer.redialWaitMs;
    // A light client comes back under another id.
    if (peer.light) this.#peers.delete(node);
  }

  /** The peer says that it is a light client. A surplus one is turned away after TOO_MANY_MS. */
  onLightHello(from: NodeId): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true || peer.light) return;
    if (this.lights >= this.#env.config.lightPeersMax) peer.tooManySince = this.#env.now;
    peer.light = true;
    this.#env.note({ what: "light-client", peer: from });
  }

  /** Closes the link to an unwanted peer, and does not dial it again for at least `forMs`. */
  turnAway(node: NodeId, forMs: Millis = 0): void {
    const peer = this.#peers.get(node);
    if (peer?.linked !== true) return;
    this.#giveUp(peer);
    peer.redialAt = Math.max(peer.redialAt, this.#env.now + forMs);
  }

  /** Every message passes here first. True if other parts take it: it is neither late nor a ping or pong. */
  passes(from: NodeId, epoch: Epoch, message: Message): message is Exclude<Message, Ping | Pong> {
    if (message.kind === "ping") this.onPing(from, epoch, message);
    else if (message.kind === "pong") this.onPong(from, epoch, message);
    else if (!this.accepts(from, epoch)) this.#env.note({ what: "late-dropped", from, message: message.kind });
    else {
      this.heard(from);
      return true;
    }
    return false;
  }

  /**
   * True when the message is addressed to a current epoch of this node. A healed network partition or a
   * thawed tab delivers messages that are many seconds old; those are addressed to an earlier one. Pings and
   * pongs are accepted in any epoch.
   */
  accepts(from: NodeId, epoch: Epoch): boolean {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true || epoch < peer.oldestEpoch || epoch > peer.ourEpoch) return false;
    this.#used(peer, epoch);
    return true;
  }

  /** Every accepted message is a sign of life. */
  heard(from: NodeId): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true) return;
    peer.heardAt = this.#env.now;
    peer.wasHeard = true;
    trust(peer);
    if (peer.theirEpoch > 0 && peer.state !== "up") {
      peer.state = "up";
      peer.redialWaitMs = this.#env.config.redialMs;
      this.#env.note({ what: "peer-up", peer: from });
      this.#node.up(from);
    }
  }

  onPing(from: NodeId, epoch: Epoch, message: Ping): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true) return;
    this.#used(peer, epoch);
    this.#adopt(peer, message.epoch);
    this.#emit(peer, { kind: "pong", sequence: message.sequence, epoch: peer.ourEpoch });
    this.heard(from);
  }

  onPong(from: NodeId, epoch: Epoch, message: Pong): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true) return;
    // The peer has adopted an epoch from before this node's disk was restored. Only a new link makes it forget that.
    if (epoch > peer.ourEpoch) return this.#giveUp(peer);
    this.#used(peer, epoch);
    this.#adopt(peer, message.epoch);
    if (this.#health > 0) this.#health--;
    this.heard(from);
  }

  onProbe(from: NodeId, { sequence, target }: Probe): void {
    const { self, now, config } = this.#env;
    const peer = this.#peers.get(target);
    const isHeard = peer !== undefined && now - peer.heardAt < config.suspectAfterMs;
    // Among many peers, silence means nothing until a ping has had time for its answer.
    const isTrusted = peer !== undefined && now - (peer.overdueSince ?? now) < config.pingMs / 2;
    const alive = target === self || (peer?.state === "up" && (isHeard || isTrusted));
    this.#env.send(from, { kind: "probe-reply", sequence, target, alive }, "foreground");
    if (!isHeard) this.onOverdue(target);
  }

  onProbeReply(message: ProbeReply): void {
    const peer = this.#peers.get(message.target);
    if (peer === undefined || peer.asked === 0) return;
    peer.answers++;
    if (!message.alive || peer.gray) return;
    peer.gray = true;
    if (peer.state === "suspect") this.#env.note({ what: "peer-gray", peer: peer.node });
  }

  /**
   * A request to this peer is overdue: pings it without waiting for the next round, unless its other messages show that
   * it is there. A ping would then only add to the load that has made it late.
   */
  onOverdue(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer?.linked !== true || peer.overdueSince !== undefined) return;
    if (this.#env.now - peer.heardAt >= this.#env.overdueMs() / 2) this.#ping(peer);
  }

  /**
   * This node's clock jumped, so everything sent to it meanwhile is late, and it blames no peer for the
   * silence. A hidden tab may wake only once a minute and see a jump each time; it gives up a peer that stays
   * silent over more than JUMPS_MAX of them.
   */
  onClockJump(): void {
    this.#health = HEALTH_MAX;
    for (const peer of this.#peers.values()) {
      if (!peer.linked) continue;
      const silent = peer.overdueSince !== undefined;
      const jumps = silent ? peer.jumps + 1 : 0;
      if (jumps > JUMPS_MAX) {
        this.#giveUp(peer);
        continue;
      }
      trust(peer);
      peer.jumps = jumps;
      peer.ourEpoch = peer.oldestEpoch = this.#nextEpoch();
      this.#ping(peer);
    }
  }

  /**
   * Gives every linked peer a new epoch. The earlier ones end when the peer uses the new one, so nothing that arrives
   * in order is lost. `renewed` is called once all peers do: then nothing older can still arrive; see `reaping.ts`.
   */
  renewEpochs(): void {
    this.#renewing = true;
    this.#env.note({ what: "epochs-renewed" });
    for (const peer of this.#peers.values()) {
      if (!peer.linked) continue;
      peer.ourEpoch = this.#nextEpoch();
      this.#ping(peer);
    }
    this.#judgeRenewal();
  }

  /** The peer has used this epoch, so earlier ones end. */
  #used(peer: Peer, epoch: Epoch): void {
    if (epoch !== peer.ourEpoch || peer.oldestEpoch === epoch) return;
    peer.oldestEpoch = epoch;
    this.#judgeRenewal();
  }

  #judgeRenewal(): void {
    if (!this.#renewing) return;
    for (const { linked, ourEpoch, oldestEpoch } of this.#peers.values())
      if (linked && ourEpoch !== oldestEpoch) return;
    this.#renewing = false;
    this.#node.renewed();
  }

  onTimer(): void {
    const { now, config } = this.#env;
    if (this.#tickDueAt !== undefined && now - this.#tickDueAt > config.pingMs) this.#worsen();
    this.#evaluate();
    this.#pingSome();
    this.#redial();
    const tickMs = config.pingMs / 2;
    this.#tickDueAt = now + tickMs;
    this.#env.timers.set("detector", this.#tickDueAt);
  }

  /**
   * How many times longer than configured this node waits before it suspects others: 1 to 3. A node whose
   * timers run late, or that no peer answers, is probably the faulty one itself, so it waits longer. Each
   * pong shortens the wait (Lifeguard).
   */
  get patience(): number {
    return 1 + this.#health / 2;
  }

  /** The same for one peer. Hidden tabs are late without being faulty, so they get HIDDEN_PATIENCE times as long. */
  patienceWith(node: NodeId): number {
    const { ring } = this.#env;
    const hidden = ring !== undefined && memberOf(ring.view, node)?.hidden === true;
    return hidden ? this.patience * HIDDEN_PATIENCE : this.patience;
  }

  #evaluate(): void {
    const { now, config } = this.#env;
    for (const peer of this.#peers.values()) {
      if (peer.tooManySince !== undefined && now - peer.tooManySince >= TOO_MANY_MS) this.turnAway(peer.node);
      if (!peer.linked || peer.overdueSince === undefined) continue;
      const silentMs = (now - peer.overdueSince) / this.patienceWith(peer.node);
      if (peer.state === "up") {
        if (peer.asked === 0 && silentMs >= config.suspectAfterMs * DOUBTED) this.#askOthers(peer);
        if (silentMs >= config.suspectAfterMs && this.#haveAnswered(peer)) this.#suspect(peer);
      } else if (silentMs >= config.downAfterMs) this.#giveUp(peer);
    }
  }

  #suspect(peer: Peer): void {
    peer.state = "suspect";
    if (peer.answers === 0 && !this.#hearsSomebody(peer.askedAt)) this.#worsen();
    this.#env.note({ what: "peer-suspect", peer: peer.node });
    if (peer.gray) this.#env.note({ what: "peer-gray", peer: peer.node });
    this.#node.down(peer.node);
  }

  #askOthers(doubted: Peer): void {
    const others = this.up().filter((node) => node !== doubted.node);
    for (const node of this.#env.random.shuffled(others).slice(0, this.#env.config.indirectProbes)) {
      this.#env.send(node, { kind: "probe", sequence: ++this.#sequence, target: doubted.node }, "foreground");
      doubted.asked++;
    }
    doubted.askedAt = this.#env.now;
  }

  /**
   * True when all nodes that were asked have replied or have had the time to, or when there was none to ask.
   * No peer is suspected before that (DynamoDB, ATC 2022, section 5.3).
   */
  #haveAnswered({ asked, askedAt, answers }: Peer): boolean {
    return answers >= asked || this.#env.now - askedAt >= ANSWER_MS;
  }

  #hearsSomebody(since: Millis): boolean {
    return [...this.#peers.values()].some((peer) => peer.linked && peer.heardAt > since);
  }

  #worsen(): void {
    this.#health = Math.min(HEALTH_MAX, this.#health + 1);
  }

  #giveUp(peer: Peer): void {
    const { gray } = peer;
    this.#lose(peer);
    this.#env.emit({ kind: "disconnect", peer: peer.node });
    peer.redialAt = this.#env.now + (gray ? 0 : peer.redialWaitMs);
    if (peer.light) this.#peers.delete(peer.node);
  }

  #lose(peer: Peer): void {
    const before = peer.state;
    peer.linked = false;
    peer.state = "down";
    peer.theirEpoch = 0;
    peer.ourEpoch = peer.oldestEpoch = this.#nextEpoch();
    trust(peer);
    this.#judgeRenewal();
    if (before === "down") return;
    this.#env.note({ what: "peer-down", peer: peer.node });
    if (before === "up") this.#node.down(peer.node);
  }

  #pingSome(): void {
    const linked = [...this.#peers.values()].filter((peer) => peer.linked);
    const others = linked.filter((peer) => !peer.light);
    const trusted = others.filter((peer) => peer.overdueSince === undefined);
    const isCalm = others.length > PINGED_ALL && trusted.length === others.length;
    const chosen = trusted.sort((a, b) => a.heardAt - b.heardAt).slice(0, isCalm ? 1 : PINGED_ALL);
    const { now, config } = this.#env;
    // While all replies are late, so are pongs, and more pings would make them later still.
    const lateMs = this.#env.overdueMs() - config.slowReplyMs;
    const quietMs = (isCalm ? others.length / 2 : 1) * config.pingMs + lateMs;
    for (const peer of linked) {
      const due = now - peer.heardAt >= (peer.light ? LIGHT_SILENCE_MS : quietMs);
      const again = peer.overdueSince !== undefined && now - peer.pingedAt >= lateMs;
      if ((due && (peer.light || chosen.includes(peer))) || again || peer.theirEpoch === 0) this.#ping(peer);
    }
  }

  #redial(): void {
    const { now, config } = this.#env;
    let links = [...this.#peers.values()].filter((peer) => peer.linked && !peer.light).length;
    for (const node of this.#node.wanted()) {
      if (links >= config.linksMax) return;
      const peer = this.#peer(node);
      if (peer.linked || now < peer.redialAt) continue;
      links++;
      peer.redialAt = now + peer.redialWaitMs + this.#env.random.below(peer.redialWaitMs);
      peer.redialWaitMs = Math.min(2 * peer.redialWaitMs, config.redialMaxMs);
      this.#env.emit({ kind: "connect", peer: node });
    }
  }

  #ping(peer: Peer): void {
    peer.overdueSince ??= this.#env.now;
    peer.pingedAt = this.#env.now;
    this.#emit(peer, { kind: "ping", sequence: ++this.#sequence, epoch: peer.ourEpoch });
  }

  /** Greetings are sent even before the peer has greeted. */
  #emit(peer: Peer, message: Ping | Pong): void {
    this.#env.emit({ kind: "send", to: peer.node, epoch: peer.theirEpoch, lane: "foreground", message });
  }

  #adopt(peer: Peer, epoch: Epoch): void {
    if (epoch > peer.theirEpoch) peer.theirEpoch = epoch;
  }

  #nextEpoch(): Epoch {
    return ++this.#lastEpoch;
  }

  #peer(node: NodeId): Peer {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      peer = {
        node,
        linked: false,
        reads: 0,
        light: false,
        tooManySince: undefined,
        state: "down",
        theirEpoch: 0,
        ourEpoch: 0,
        oldestEpoch: 0,
        heardAt: this.#env.now,
        wasHeard: false,
        overdueSince: undefined,
        pingedAt: 0,
        asked: 0,
        askedAt: 0,
        answers: 0,
        gray: false,
        jumps: 0,
        redialAt: 0,
        redialWaitMs: this.#env.config.redialMs,
      };
      this.#peers.set(node, peer);
    }
    return peer;
  }
}

/** Clears all suspicion of the peer. */
function trust(peer: Peer): void {
  peer.overdueSince = undefined;
  peer.asked = 0;
  peer.answers = 0;
  peer.gray = false;
  peer.jumps = 0;
}
