/**
 * Failure detection: this node's local estimate of which peers are responsive, based on their messages and on pings
 * (paper, section 4.8.3; SWIM; Lifeguard). It decides where requests go, never which nodes are members. States of a
 * peer, in order:
 *
 *   down     there is no link, or the peer has not announced its epoch on the link yet
 *   up       the peer has announced its epoch, and no ping is overdue
 *   probed   a ping has been unanswered for three quarters of `suspectAfterMs`. Up to `indirectProbes` other nodes are
 *            asked whether they hear the peer, which is still treated as up
 *   suspect  the peer is still silent after `suspectAfterMs`, and the probes have had time to return. New requests
 *            avoid the peer
 *   down     the peer is still silent after `downAfterMs`. The link is closed and dialled again
 *
 * A quiet link is pinged only once per beat (`idle-pace.ts`). Once a ping is sent, the times above are the same.
 *
 * A tick visits a guest only if it has been pinged or may have been silent for too long.
 *
 * Limits: one state per member or linked peer; `linksMax` links to members; `lightPeersMax` light clients.
 */

import { isGuestId } from "../protocol/person.ts";
import { EPOCHS_PER_INCARNATION } from "./epochs.ts";
import { BEAT_MS, IdlePace } from "./idle-pace.ts";
import { Renewals } from "./renewals.ts";
import type { Epoch, Key, Millis, NodeId } from "../protocol/identifiers.ts";
import { memberOf } from "./membership.ts";
import type { Message, Ping, Pong, Probe, ProbeReply } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import { TimerTable } from "../protocol/timers.ts";

/**
 * With up to this many linked peers, each is pinged after `pingMs` of silence. With more, the allowed silence is half
 * of `pingMs` times the number of peers, so that an idle node sends about one ping per `pingMs` in any cluster. An
 * overdue request still triggers a ping immediately. While any peer is overdue, each tick pings up to this many other
 * peers.
 */
const PINGED_ALL = 8;
const HEALTH_MAX = 4;
/** How long to wait for replies to indirect probes. */
const ANSWER_MS = 1_000;
/** Indirect probes are sent after this fraction of `suspectAfterMs`, so that their replies arrive in time. */
const PROBE_AFTER = 0.75;
const HIDDEN_TAB_FACTOR = 2;
/** See `onClockJump`. */
const JUMPS_MAX = 3;
/** A light client is pinged after this long without a message. The time is long because nothing waits for it. */
const LIGHT_SILENCE_MS = 15_000;
/** The same if links may be quiet. The client's own beat comes first, so that its radio is woken only once. */
const QUIET_LIGHT_SILENCE_MS = BEAT_MS + 5_000;
/** How long a light client over the limit stays linked, so that it can learn the members and connect to another. */
const TOO_MANY_MS = 1_000;

export type Reachability = "up" | "suspect" | "down";

interface Peer {
  readonly node: NodeId;
  /** Peers are visited in the order in which they became known. */
  readonly order: number;
  linked: boolean;
  /** True for a light client. This node does not gossip with it, send it probes or dial it. */
  light: boolean;
  /** Set if the peer is a light client over the limit: the time at which it identified itself. */
  tooManySince: Millis | undefined;
  state: Reachability;
  /** The epoch that messages to the peer must carry; 0 until the peer has announced one. */
  theirEpoch: Epoch;
  /**
   * The epoch that the peer's messages should carry. It changes when the link is opened or closed, when this node's
   * clock jumps, and when epochs are renewed.
   */
  ourEpoch: Epoch;
  /** Messages that are addressed to an earlier epoch are dropped. */
  oldestEpoch: Epoch;
  /** Since this epoch, only renewals have changed `ourEpoch`. Undefined until the first of them. */
  renewedFrom: Epoch | undefined;
  heardAt: Millis;
  wasHeard: boolean;
  /** When the oldest ping was sent that no message from the peer has followed. */
  overdueSince: Millis | undefined;
  pingedAt: Millis;
  /** The number of indirect probes sent since the peer fell silent, when they were sent, and how many were answered. */
  asked: number;
  askedAt: Millis;
  answers: number;
  /** Another node hears the peer, so only this node's link to it is bad: a gray failure. */
  gray: boolean;
  /** How many times this node's clock has jumped since the last message from the peer. */
  jumps: number;
  redialAt: Millis;
  redialWaitMs: Millis;
}

export interface DetectorActions {
  up(peer: NodeId): void;
  /** The peer is suspect or disconnected, so outstanding requests to it will probably not be answered. */
  down(peer: NodeId): void;
  /** This node has closed the link itself, so no `peer-lost` event follows. */
  closed?(peer: NodeId): void;
  /** All peers use their new epochs: nothing that was sent before `renewEpochs` is accepted any longer. */
  renewed(): void;
  /** Members to which this node wants a link. */
  wanted(): readonly NodeId[];
  /** True while the node still reads its disk, and drops all messages. */
  isStarting?(): boolean;
}

export class FailureDetector {
  readonly pace: IdlePace;
  readonly #env: Environment;
  readonly #node: DetectorActions;
  readonly #peers = new Map<NodeId, Peer>();
  /** The peers that have the secret, which are all but the guests. */
  readonly #insiders = new Set<Peer>();
  /** When the tick next has to look at each guest. */
  readonly #guestChecks = new TimerTable<NodeId>();
  readonly #lights = new Set<Peer>();
  #guestHeardAt: Millis = -Infinity;
  #known = 0;
  readonly #renewals = new Renewals();
  #lastEpoch: Epoch;
  #sequence = 0;
  #health = 0;
  #renewing = false;
  #tickDueAt: Millis | undefined;

  constructor(env: Environment, incarnation: number, actions: DetectorActions) {
    this.#env = env;
    this.#node = actions;
    this.pace = new IdlePace(env);
    // Start at a random offset, so that no epoch is reused if the disk, and with it the incarnation, is rolled back.
    this.#lastEpoch = incarnation * EPOCHS_PER_INCARNATION + env.random.below(EPOCHS_PER_INCARNATION / 2);
  }

  reachable(node: NodeId): boolean {
    return node === this.#env.self || this.#peers.get(node)?.state === "up";
  }

  /** The epoch for messages to the peer, even a suspect one; undefined unless it is linked and has announced one. */
  epochOf(node: NodeId): Epoch | undefined {
    const peer = this.#peers.get(node);
    return peer?.linked === true && peer.theirEpoch > 0 ? peer.theirEpoch : undefined;
  }

  /** All peers or, if `guests` is given, all but the other guests. */
  peers(
    guests?: readonly NodeId[],
  ): readonly { readonly node: NodeId; readonly reachability: Reachability; readonly linked: boolean }[] {
    const peers = guests === undefined ? [...this.#peers.values()] : this.#peersToCheck(guests);
    return peers.map(({ node, state, linked }) => ({ node, reachability: state, linked }));
  }

  /** The time since the peer's last message or, if it has never sent one, since this node first knew of it. */
  silentMs(node: NodeId): Millis {
    return this.#env.now - (this.#peers.get(node)?.heardAt ?? this.#env.now);
  }

  /** The time since the peer's last message; undefined if it has sent none since this node started. */
  heardMsAgo(node: NodeId): Millis | undefined {
    return this.#peers.get(node)?.wasHeard === true ? this.silentMs(node) : undefined;
  }

  /** Forgets the unlinked peers for which `isKept` returns false, so that past visitors use no memory. */
  keepOnly(isKept: (node: NodeId) => boolean): void {
    for (const peer of this.#insiders) if (!peer.linked && !isKept(peer.node)) this.#forget(peer);
  }

  /** Whether this node has a direct link to the peer, as opposed to a route. */
  isLinked(node: NodeId): boolean {
    return this.#peers.get(node)?.linked === true;
  }

  /** The peers that are up, excluding light clients. */
  up(): NodeId[] {
    return [...this.#insiders].filter((peer) => peer.state === "up" && !peer.light).map((peer) => peer.node);
  }

  isLight(node: NodeId): boolean {
    return this.#peers.get(node)?.light === true;
  }

  /** The number of linked light clients. */
  get lights(): number {
    return this.#lights.size;
  }

  get hasLinks(): boolean {
    return this.lights > 0 || [...this.#insiders].some(({ linked }) => linked);
  }

  get size(): number {
    return this.#peers.size;
  }

  get memory(): unknown {
    return [
      [...this.#peers.values()].map(({ order: _, ...peer }) => peer),
      this.#guestHeardAt,
      this.#lastEpoch,
      this.#sequence,
      this.#health,
      this.#renewing,
      this.#renewals.memory,
      this.#tickDueAt,
      this.pace.memory,
    ];
  }

  onConnected(node: NodeId): void {
    const peer = this.#peer(node);
    if (peer.linked) this.#markDown(peer);
    peer.linked = true;
    peer.light = false;
    peer.tooManySince = undefined;
    peer.theirEpoch = 0;
    this.#endEpochs(peer);
    trust(peer);
    this.#ping(peer);
  }

  onLost(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer?.linked !== true) return;
    this.#markDown(peer);
    peer.redialAt = this.#env.now + peer.redialWaitMs;
    // A light client reconnects under a new id, so its state can be dropped.
    if (peer.light) this.#forget(peer);
  }

  /** The peer identifies itself as a light client. If it is over the limit, it is disconnected after TOO_MANY_MS. */
  onLightHello(from: NodeId): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true || peer.light) return;
    if (this.lights >= this.#env.config.lightPeersMax) peer.tooManySince = this.#env.now;
    peer.light = true;
    this.#lights.add(peer);
    this.#env.note({ what: "light-client", peer: from });
  }

  /** Closes the link to an unwanted peer, and does not dial it again for at least `forMs`. */
  turnAway(node: NodeId, forMs: Millis = 0): void {
    const peer = this.#peers.get(node);
    if (peer?.linked !== true) return;
    this.#giveUp(peer);
    peer.redialAt = Math.max(peer.redialAt, this.#env.now + forMs);
  }

  /** Every incoming message passes here first. True if it should be dispatched: it is not stale, a ping or a pong. */
  passes(from: NodeId, epoch: Epoch, message: Message): message is Exclude<Message, Ping | Pong> {
    if (message.kind === "ping") this.onPing(from, epoch, message);
    else if (message.kind === "pong") this.onPong(from, epoch, message);
    else if (!this.accepts(from, epoch) && !this.#isExemptFromRenewal(from, epoch, message))
      this.#env.note({ what: "late-dropped", from, message: message.kind });
    else {
      this.pace.onMessage(from, message);
      this.heard(from);
      return true;
    }
    return false;
  }

  /**
   * True if the message is addressed to a current epoch of this node. A healed network partition or a resumed tab
   * delivers messages that are many seconds old, and those are addressed to an earlier epoch. Pings and pongs are
   * accepted in any epoch.
   */
  accepts(from: NodeId, epoch: Epoch): boolean {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true || epoch < peer.oldestEpoch || epoch > peer.ourEpoch) return false;
    this.#onEpochUsed(peer, epoch);
    return true;
  }

  /** Whether a message to a renewed epoch may pass, because it does not concern the reaped keys (`renewals.ts`). */
  #isExemptFromRenewal(from: NodeId, epoch: Epoch, message: Message): boolean {
    const { renewedFrom = Infinity, ourEpoch = 0 } = this.#peers.get(from) ?? {};
    return epoch >= renewedFrom && epoch < ourEpoch && this.#renewals.spare(epoch, message);
  }

  /** Every accepted message is a sign of life. */
  heard(from: NodeId): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true) return;
    peer.heardAt = this.#env.now;
    peer.wasHeard = true;
    if (isGuestId(from)) this.#guestHeardAt = this.#env.now;
    trust(peer);
    if (peer.theirEpoch > 0 && peer.state !== "up") {
      peer.state = "up";
      this.pace.onPeerUp(from);
      peer.redialWaitMs = this.#env.config.redialMs;
      this.#env.note({ what: "peer-up", peer: from });
      this.#node.up(from);
    }
  }

  onPing(from: NodeId, epoch: Epoch, message: Ping): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true) return;
    this.#onEpochUsed(peer, epoch);
    this.#adoptEpoch(peer, message.epoch);
    this.#emit(peer, { kind: "pong", sequence: message.sequence, epoch: peer.ourEpoch });
    this.heard(from);
    if (!peer.light) this.pace.onPingedByMember();
  }

  onPong(from: NodeId, epoch: Epoch, message: Pong): void {
    const peer = this.#peers.get(from);
    if (peer?.linked !== true) return;
    // The peer has adopted an epoch from before this node's disk was restored. Only a new link resets that epoch.
    if (epoch > peer.ourEpoch) return this.#giveUp(peer);
    this.#onEpochUsed(peer, epoch);
    this.#adoptEpoch(peer, message.epoch);
    if (this.#health > 0) this.#health--;
    this.heard(from);
  }

  onProbe(from: NodeId, { sequence, target }: Probe): void {
    const { self, now, config } = this.#env;
    const peer = this.#peers.get(target);
    const isHeard = peer !== undefined && now - peer.heardAt < config.suspectAfterMs;
    // With many peers, pings are rare, so silence means nothing until a ping has had time to be answered.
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
   * A request to this peer is overdue, so ping it without waiting for the next round. The ping is skipped if recent
   * messages show that the peer is alive, because it would only add to the load that made the peer late.
   */
  onOverdue(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer?.linked !== true || peer.overdueSince !== undefined) return;
    if (this.#env.now - peer.heardAt >= this.#env.overdueMs() / 2) this.#ping(peer);
  }

  /**
   * This node's clock has jumped, so everything sent to it in the meantime is stale, and no peer is blamed for the
   * silence. A hidden tab may wake only once a minute and see a jump each time, so a peer that stays silent for more
   * than JUMPS_MAX jumps is disconnected.
   */
  onClockJump(): void {
    this.pace.stir();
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
      this.#endEpochs(peer);
      this.#ping(peer);
    }
  }

  /**
   * Announces a new epoch to every linked peer. An earlier epoch ends when the peer uses the new one, so messages that
   * arrive in order are not lost. `renewed` is called once all peers have switched, after which no older message about
   * these keys can be accepted; see `reaping.ts`.
   */
  renewEpochs(keys: readonly Key[]): void {
    this.#renewals.add(this.#lastEpoch, keys);
    this.#renewing = true;
    this.#env.note({ what: "epochs-renewed" });
    for (const peer of this.#peers.values()) {
      if (!peer.linked) continue;
      peer.renewedFrom ??= peer.ourEpoch;
      peer.ourEpoch = this.#nextEpoch();
      // A guest could block the renewal by never switching, so its earlier epoch ends now. It retries what is dropped.
      if (isGuestId(peer.node)) peer.oldestEpoch = peer.ourEpoch;
      this.#ping(peer);
    }
    this.#evaluateRenewal();
  }

  /** The peer has used this epoch, so earlier ones end. */
  #onEpochUsed(peer: Peer, epoch: Epoch): void {
    if (epoch !== peer.ourEpoch || peer.oldestEpoch === epoch) return;
    peer.oldestEpoch = epoch;
    this.#evaluateRenewal();
  }

  #evaluateRenewal(): void {
    if (!this.#renewing) return;
    for (const { linked, ourEpoch, oldestEpoch } of this.#insiders) if (linked && ourEpoch !== oldestEpoch) return;
    this.#renewing = false;
    this.#node.renewed();
  }

  /** See `IdlePace.sleepsUntil`. A node that waits for a pong does not sleep. */
  sleepsUntil(): Millis {
    const until = this.pace.sleepsUntil;
    if (until === -Infinity) return until;
    for (const peer of this.#insiders) if (peer.linked && peer.overdueSince !== undefined) return -Infinity;
    return until;
  }

  /** The node had asked its host to wake it at this time, so a tick is not late before then. */
  onWakeDue(at: Millis): void {
    if (this.#tickDueAt !== undefined && at > this.#tickDueAt) this.#tickDueAt = at;
  }

  onTimer(): void {
    const { now, config } = this.#env;
    if (this.#tickDueAt !== undefined && now - this.#tickDueAt > config.pingMs) this.#lowerOwnHealth();
    this.pace.onTick();
    const peers = this.#peersToCheck(this.#guestChecks.expireAll(now));
    this.#evaluate(peers);
    this.#pingSome(peers);
    for (const peer of peers) this.#scheduleCheck(peer);
    this.dialWanted();
    const tickMs = config.pingMs / 2;
    this.#tickDueAt = now + tickMs;
    this.#env.timers.set("detector", this.#tickDueAt);
  }

  /**
   * The factor, from 1 to 3, by which this node extends its timeouts before it suspects a peer. A node whose timers run
   * late, or that no peer answers, is probably faulty itself, so it waits longer. Each pong lowers the factor
   * (Lifeguard's local health multiplier).
   */
  get patience(): number {
    return 1 + this.#health / 2;
  }

  /** The timeout factor for one peer. Hidden tabs are slow but healthy, so they get HIDDEN_TAB_FACTOR times as long. */
  patienceWith(node: NodeId): number {
    const { ring } = this.#env;
    const hidden = ring !== undefined && memberOf(ring.view, node)?.hidden === true;
    return hidden ? this.patience * HIDDEN_TAB_FACTOR : this.patience;
  }

  get #lightSilenceMs(): Millis {
    return this.pace.isOn ? QUIET_LIGHT_SILENCE_MS : LIGHT_SILENCE_MS;
  }

  #peersToCheck(guests: readonly NodeId[]): Peer[] {
    if (guests.length === 0) return [...this.#insiders];
    const known = guests.flatMap((node) => this.#peers.get(node) ?? []);
    return [...new Set([...this.#insiders, ...known])].sort((a, b) => a.order - b.order);
  }

  #scheduleCheck({ node, linked, state, overdueSince, tooManySince, heardAt }: Peer): void {
    if (!linked || !isGuestId(node)) return;
    const isCalm = state === "up" && overdueSince === undefined && tooManySince === undefined;
    this.#guestChecks.set(node, isCalm ? heardAt + this.#lightSilenceMs : this.#env.now);
  }

  #forget(peer: Peer): void {
    this.#peers.delete(peer.node);
    this.#insiders.delete(peer);
    this.#guestChecks.clear(peer.node);
  }

  #evaluate(peers: readonly Peer[]): void {
    const { now, config } = this.#env;
    for (const peer of peers) {
      if (peer.tooManySince !== undefined && now - peer.tooManySince >= TOO_MANY_MS) this.turnAway(peer.node);
      if (!peer.linked || peer.overdueSince === undefined) continue;
      const silentMs = (now - peer.overdueSince) / this.patienceWith(peer.node);
      if (peer.state === "up") {
        if (peer.asked === 0 && silentMs >= config.suspectAfterMs * PROBE_AFTER) this.#askOthers(peer);
        if (silentMs >= config.suspectAfterMs && this.#haveAnswered(peer)) this.#suspect(peer);
      } else if (silentMs >= config.downAfterMs) this.#giveUp(peer);
    }
  }

  #suspect(peer: Peer): void {
    peer.state = "suspect";
    if (peer.answers === 0 && !this.#hearsSomebody(peer.askedAt)) this.#lowerOwnHealth();
    this.#env.note({ what: "peer-suspect", peer: peer.node });
    if (peer.gray) this.#env.note({ what: "peer-gray", peer: peer.node });
    this.#node.down(peer.node);
  }

  #askOthers(peer: Peer): void {
    // This node's own network may be the cause, so check the other links too.
    if (!peer.light) this.pace.stir();
    const others = this.up().filter((node) => node !== peer.node);
    for (const node of this.#env.random.shuffled(others).slice(0, this.#env.config.indirectProbes)) {
      this.#env.send(node, { kind: "probe", sequence: ++this.#sequence, target: peer.node }, "foreground");
      peer.asked++;
    }
    peer.askedAt = this.#env.now;
  }

  /**
   * True if all indirect probes have been answered or have timed out, or if there was no node to probe through. No peer
   * is suspected before that (DynamoDB, ATC 2022, section 5.3).
   */
  #haveAnswered({ asked, askedAt, answers }: Peer): boolean {
    return answers >= asked || this.#env.now - askedAt >= ANSWER_MS;
  }

  #hearsSomebody(since: Millis): boolean {
    return this.#guestHeardAt > since || [...this.#insiders].some((peer) => peer.linked && peer.heardAt > since);
  }

  /** A node that is late itself would see all its peers as silent, so it waits longer for them (Lifeguard). */
  #lowerOwnHealth(): void {
    this.#health = Math.min(HEALTH_MAX, this.#health + 1);
  }

  #giveUp(peer: Peer): void {
    const { gray } = peer;
    this.#markDown(peer);
    this.#env.emit({ kind: "disconnect", peer: peer.node });
    peer.redialAt = this.#env.now + (gray ? 0 : peer.redialWaitMs);
    if (peer.light) this.#forget(peer);
    this.#node.closed?.(peer.node);
  }

  #markDown(peer: Peer): void {
    const before = peer.state;
    peer.linked = false;
    this.#lights.delete(peer);
    peer.state = "down";
    peer.theirEpoch = 0;
    this.#endEpochs(peer);
    trust(peer);
    this.#evaluateRenewal();
    if (before === "down") return;
    if (!peer.light) this.pace.stir();
    this.#env.note({ what: "peer-down", peer: peer.node });
    if (before === "up") this.#node.down(peer.node);
  }

  #pingSome(peers: readonly Peer[]): void {
    const linked = peers.filter((peer) => peer.linked);
    const others = linked.filter((peer) => !peer.light);
    const trusted = others.filter((peer) => peer.overdueSince === undefined);
    const isCalm = others.length > PINGED_ALL && trusted.length === others.length;
    const awake = trusted.filter((peer) => !this.pace.rests(peer.node, peer.heardAt));
    const chosen = awake.sort((a, b) => a.heardAt - b.heardAt).slice(0, isCalm ? 1 : PINGED_ALL);
    const { now, config } = this.#env;
    // While all replies are late, so are pongs, and more pings would make them later still.
    const lateMs = this.#env.overdueMs() - config.slowReplyMs;
    const quietMs = (isCalm ? others.length / 2 : 1) * config.pingMs + lateMs;
    for (const peer of linked) {
      const due = now - peer.heardAt >= (peer.light ? this.#lightSilenceMs : quietMs);
      const again = peer.overdueSince !== undefined && now - peer.pingedAt >= lateMs;
      if ((due && (peer.light || chosen.includes(peer))) || again || peer.theirEpoch === 0) this.#ping(peer);
    }
  }

  /** Dials the wanted peers that have no link, except those that were dialled a short while ago. */
  dialWanted(): void {
    const { now, config } = this.#env;
    let links = [...this.#insiders].filter((peer) => peer.linked && !peer.light).length;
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
    if (isGuestId(peer.node)) this.#guestChecks.set(peer.node, this.#env.now);
    // A ping would make the peer consider this node up, and send messages that it never repeats and that this node
    // would drop. The first tick after the start pings every peer that has not announced its epoch.
    if (this.#node.isStarting?.() === true) return;
    peer.overdueSince ??= this.#env.now;
    peer.pingedAt = this.#env.now;
    this.#emit(peer, { kind: "ping", sequence: ++this.#sequence, epoch: peer.ourEpoch });
  }

  /** Bypasses `Environment.send`, because pings and pongs must be sent before the peer has announced its epoch. */
  #emit(peer: Peer, message: Ping | Pong): void {
    this.#env.emit({ kind: "send", to: peer.node, epoch: peer.theirEpoch, lane: "foreground", message });
  }

  #adoptEpoch(peer: Peer, epoch: Epoch): void {
    if (epoch > peer.theirEpoch) peer.theirEpoch = epoch;
  }

  #endEpochs(peer: Peer): void {
    peer.ourEpoch = peer.oldestEpoch = this.#nextEpoch();
    peer.renewedFrom = undefined;
  }

  #nextEpoch(): Epoch {
    return ++this.#lastEpoch;
  }

  #peer(node: NodeId): Peer {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      peer = {
        node,
        order: this.#known++,
        linked: false,
        light: false,
        tooManySince: undefined,
        state: "down",
        theirEpoch: 0,
        ourEpoch: 0,
        oldestEpoch: 0,
        renewedFrom: undefined,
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
      if (!isGuestId(node)) this.#insiders.add(peer);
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
