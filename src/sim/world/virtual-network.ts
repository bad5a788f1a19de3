/**
 * Simulates the links between nodes, and their faults, in virtual time. A "cut" is a network partition in one direction
 * between two nodes.
 *
 * The two ends of a link may disagree about whether it is up. `connect` brings up both ends simultaneously, as a new
 * generation of the link, provided that both nodes are awake by then, no cut separates them, and neither is at its link
 * limit. An end goes down on `disconnect`, or when it notices a crash or a cut. It notices after a random delay or
 * never, in which case only the node's own pings can detect the failure. A message arrives only if the receiving end is
 * up and has the generation on which the message was sent. Each `connected` is followed by exactly one `lost`, unless
 * the node itself has stopped.
 *
 * A profile can be worse than the transport interface guarantees, with loss, duplication, reordering and late frames.
 * Messages take no time to leave, unless a node has a rate (`lines.ts`).
 * Limit: at most STALLED_MAX messages wait behind a cut; further messages are lost.
 */

import type { Prng } from "../../base/prng.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { Epoch, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type LinkProgress, streamOf } from "../../core/dynamo/protocol/link-progress.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import { lendMessage } from "../../host/wire/codec.ts";
import { Lines, OVERHEAD_BYTES, Pipe, type Rate, UNLIMITED } from "./lines.ts";

export const STALLED_MAX = 50_000;
/** The copy of a message that `duplicateFlight` duplicates arrives this much later. */
const DUPLICATE_AFTER_MS: Millis = 1;

/** A range of durations, including both bounds. */
export interface Span {
  readonly min: Millis;
  readonly max: Millis;
}

export interface NetworkProfile {
  /** The one-way latency, sampled once for each direction of each pair of nodes. */
  readonly latencyMs: Span;
  /** The upper bound of a random delay that is added to each message. */
  readonly jitterMs: Millis;
  /** Samples the total delay of each message, replacing `latencyMs` and `jitterMs`. */
  readonly drawMs?: (prng: Prng) => Millis;
  /** Whether messages may overtake each other within a lane. */
  readonly reordering: boolean;
  readonly lossProbability: number;
  readonly duplicationProbability: number;
  /**
   * Share of the messages that arrive up to `lateMsMax` late, on whatever link is up then. Browsers do this
   * after a partition heals.
   */
  readonly lateProbability: number;
  readonly lateMsMax: Millis;
  /** The time from `connect` until the link is up. */
  readonly connectMs: Span;
  /** The time from the failure of a link until an end that notices the failure reports `lost`. */
  readonly noticeMs: Span;
  /** The share of link ends that never notice a failure. */
  readonly unnoticedProbability: number;
  /** The share of messages sent across a cut that are queued until it heals. The others are lost. */
  readonly stallProbability: number;
}

export const calmNetwork: NetworkProfile = {
  latencyMs: { min: 5, max: 5 },
  jitterMs: 0,
  reordering: false,
  lossProbability: 0,
  duplicationProbability: 0,
  lateProbability: 0,
  lateMsMax: 0,
  connectMs: { min: 20, max: 20 },
  noticeMs: { min: 1_000, max: 1_000 },
  unnoticedProbability: 0,
  stallProbability: 0,
};

/** Encodes and decodes messages in transit, so that runs also exercise the codec. */
export interface MessageCodec {
  encode(message: Message, epoch: Epoch): Uint8Array;
  decode(bytes: Uint8Array, to: NodeId): { readonly message: Message; readonly epoch: Epoch };
}

/** What the network needs from the simulator. */
export interface NetworkHost {
  schedule(delayMs: Millis, run: () => void): void;
  /** Whether the node runs and is not frozen; otherwise no link to it can be made. */
  isAwake(node: NodeId): boolean;
  /** Whether the node's transport accepts a link to the peer while it has `links` links. A refusal is silent. */
  accepts?(node: NodeId, peer: NodeId, links: number): boolean;
  connected(node: NodeId, peer: NodeId): void;
  lost(node: NodeId, peer: NodeId): void;
  received(node: NodeId, from: NodeId, epoch: Epoch, message: Message): void;
  progressed?(node: NodeId, peer: NodeId, progress: LinkProgress): void;
}

/** Identifies a message in flight; each copy has a number of its own. Starts at 1. */
export type FlightId = number;

/**
 * Why a message never arrived:
 * - loss: random message loss
 * - cut: a network partition separates the nodes
 * - dead-link: no link is up, or the link on which the message was sent has been replaced
 * - never: the message is a reply from a gray node that answers no requests
 * - full: too many messages are already queued
 * - dropped: a user or a scenario dropped the message
 */
export type LossReason = "loss" | "cut" | "dead-link" | "never" | "full" | "dropped";

/**
 * Observes every message in flight. Each message is reported by `sent`, then by any number of `waits` and `goesOn`, and
 * finally by either `arrives` or `lost`, if the run lasts that long. Watching consumes no random numbers and reorders
 * nothing, so it does not change the run.
 */
export interface NetworkWatcher {
  /**
   * `arrivesAt` is the expected arrival time if nothing interferes. `copyOf` is the original if this message is a
   * duplicate. `epoch` is the value used to encode the message.
   */
  sent(
    flight: FlightId,
    from: NodeId,
    to: NodeId,
    message: Message,
    arrivesAt: Millis,
    copyOf: FlightId | undefined,
    epoch: Epoch,
  ): void;
  /** The message is held back until it is released or a cut ends. */
  waits(flight: FlightId): void;
  goesOn(flight: FlightId, arrivesAt: Millis): void;
  /** Called just before the message is received. A `late` message arrives on whatever link is up now. */
  arrives(flight: FlightId, late: boolean): void;
  lost(flight: FlightId, reason: LossReason): void;
}

interface End {
  readonly generation: number;
  /** When the latest message of each lane arrives. No later one may overtake it. */
  readonly arrival: Record<Lane, Millis>;
  /** What waits to leave this end. Undefined until it is needed, which it never is without a rate. */
  pipe?: Pipe<NodeId> | undefined;
}

interface Parcel {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly generation: number;
  readonly late: boolean;
  readonly message: Message;
  /** With a codec: the encoded message, which is decoded on arrival and delivered instead of `message`. */
  readonly bytes: Uint8Array | undefined;
  readonly epoch: Epoch;
  /** 0 if there was no watcher when the message was sent. */
  readonly flight: FlightId;
}

interface Watched {
  readonly watcher: NetworkWatcher;
  /** Flights that have neither arrived nor been lost, and when each is due; undefined while it is held back. */
  readonly inFlight: Map<FlightId, { readonly parcel: Parcel; dueAt: Millis | undefined }>;
}

/**
 * Samples a duration in quarter milliseconds. These are exact in binary, and expose code that assumes whole
 * milliseconds.
 */
export function draw(prng: Prng, span: Span): Millis {
  return span.max <= span.min ? span.min : span.min + Math.floor(prng.below((span.max - span.min) * 4 + 1)) / 4;
}

export class VirtualNetwork {
  profile: NetworkProfile;
  /** Once any node has a rate, this is told the size of each message that is handed to a link. */
  meter: ((from: NodeId, to: NodeId, message: Message, bytes: number) => void) | undefined;
  /** When any link last reported progress. */
  progressedAt: Millis = -Infinity;
  /** Undefined until a rate is set. */
  #lines: Lines<NodeId> | undefined;
  readonly #prng: Prng;
  readonly #host: NetworkHost;
  readonly #now: () => Millis;
  readonly #codec: MessageCodec | undefined;
  readonly #ends = new Map<NodeId, Map<NodeId, End>>();
  readonly #latency = new Map<NodeId, Map<NodeId, Millis>>();
  readonly #dialling = new Set<string>();
  /** Multiplies the latency to and from a slow node. */
  readonly #slowness = new Map<NodeId, number>();
  /** Added to the latency to and from a distant node. */
  readonly #distance = new Map<NodeId, Millis>();
  /** How much later the replies of gray nodes arrive. */
  readonly #grayness = new Map<NodeId, Millis>();
  readonly #cuts = new Map<NodeId, Set<NodeId>>();
  /** Directions in which messages, all or those of some kinds, are held back until released. For scenarios. */
  readonly #held = new Map<string, { readonly kinds: Set<Message["kind"]> | undefined; readonly parcels: Parcel[] }>();
  /** How many of the next messages of a kind are dropped in a direction. For scenarios. */
  readonly #doomed = new Map<string, number>();
  #stalled: Parcel[] = [];
  #generation = 0;
  #watched: Watched | undefined;
  #flights: FlightId = 0;

  constructor(
    prng: Prng,
    profile: NetworkProfile,
    now: () => Millis,
    host: NetworkHost,
    codec: MessageCodec | undefined,
  ) {
    this.#prng = prng;
    this.profile = profile;
    this.#now = now;
    this.#host = host;
    this.#codec = codec;
  }

  /** Reports every message sent from now on to the watcher. Call this only once. */
  watch(watcher: NetworkWatcher): void {
    this.#watched = { watcher, inFlight: new Map() };
  }

  /** The directions that are currently blocked. */
  get cuts(): readonly { readonly from: NodeId; readonly to: NodeId }[] {
    return [...this.#cuts].flatMap(([from, cut]) => [...cut].map((to) => ({ from, to })));
  }

  isLinked(node: NodeId, peer: NodeId): boolean {
    return this.#ends.get(node)?.has(peer) ?? false;
  }

  /** Links to guests are not counted, as in the real transport. */
  linksOf(node: NodeId): number {
    return [...(this.#ends.get(node)?.keys() ?? [])].filter((peer) => !isGuestId(peer)).length;
  }

  /** Whether messages from `from` to `to` are blocked. */
  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cuts.get(from)?.has(to) ?? false;
  }

  connect(node: NodeId, peer: NodeId): void {
    const pair = node < peer ? `${node} ${peer}` : `${peer} ${node}`;
    if (node === peer || this.isLinked(node, peer) || this.#dialling.has(pair)) return;
    this.#dialling.add(pair);
    this.#host.schedule(draw(this.#prng, this.profile.connectMs), () => {
      this.#dialling.delete(pair);
      if (!this.#host.isAwake(node) || !this.#host.isAwake(peer)) return;
      if (this.isCut(node, peer) || this.isCut(peer, node)) return;
      if (
        this.isLinked(node, peer) &&
        this.isLinked(peer, node) &&
        this.#generationOf(node, peer) === this.#generationOf(peer, node)
      )
        return;
      if (this.#refuses(node, peer) || this.#refuses(peer, node)) return;
      const generation = ++this.#generation;
      for (const [near, far] of [
        [node, peer],
        [peer, node],
      ] as const) {
        if (this.isLinked(near, far)) this.#lose(near, far);
        let ends = this.#ends.get(near);
        if (ends === undefined) this.#ends.set(near, (ends = new Map<NodeId, End>()));
        ends.set(far, { generation, arrival: { foreground: 0, background: 0 } });
      }
      this.#host.connected(node, peer);
      this.#host.connected(peer, node);
    });
  }

  /** Takes this end down immediately. The remote end notices later, or never. */
  disconnect(node: NodeId, peer: NodeId): void {
    if (!this.isLinked(node, peer)) return;
    this.#lose(node, peer);
    this.#noticeLater(peer, node);
  }

  /** Sends a message. */
  send(from: NodeId, to: NodeId, epoch: Epoch, lane: Lane, message: Message): void {
    const end = this.#ends.get(from)?.get(to);
    if (end === undefined) {
      this.#reportLost(from, to, message, "dead-link", epoch);
      return;
    }
    if (this.#lines === undefined) return this.#launch(end, from, to, epoch, lane, message);
    const bytes = lendMessage(message, epoch).length;
    this.meter?.(from, to, message, bytes + OVERHEAD_BYTES);
    this.#lines.send(this.#pipeOf(from, to)!, {
      bytes,
      lane,
      stream: streamOf(message),
      done: (hasLeft) => {
        if (hasLeft) this.#launch(end, from, to, epoch, lane, message);
        else this.#reportLost(from, to, message, "dead-link", epoch);
      },
    });
  }

  /** Limits the node's uplink and downlink, which all its links share. */
  setRate(node: NodeId, rate: Rate): void {
    this.#lines ??= new Lines(this.#now, (delayMs, run) => this.#host.schedule(delayMs, run));
    this.#lines.setRate(node, rate);
  }

  rateOf(node: NodeId): Rate {
    return this.#lines?.rateOf(node) ?? UNLIMITED;
  }

  /** The bytes that wait to leave any node. */
  get queuedBytes(): number {
    return this.#lines?.queuedBytes ?? 0;
  }

  #pipeOf(from: NodeId, to: NodeId): Pipe<NodeId> | undefined {
    const end = this.#ends.get(from)?.get(to);
    if (end === undefined) return undefined;
    // The peer's acknowledgements must get back too.
    const isOpen = (a: NodeId, b: NodeId): boolean =>
      this.#generationOf(a, b) === end.generation && this.#host.isAwake(a) && !this.isCut(a, b);
    return (end.pipe ??= new Pipe({
      from,
      to,
      isClear: () => isOpen(from, to) && isOpen(to, from),
      back: () => this.#pipeOf(to, from),
      progressed: (progress) => {
        this.progressedAt = this.#now();
        this.#host.progressed?.(from, to, progress);
      },
    }));
  }

  #discardQueued(end: End | undefined): void {
    if (end?.pipe !== undefined) this.#lines?.close(end.pipe);
  }

  /** Starts the journey of a message whose last byte has left its sender. */
  #launch(end: End, from: NodeId, to: NodeId, epoch: Epoch, lane: Lane, message: Message): void {
    const { profile } = this;
    const prng = this.#prng;
    if (profile.lossProbability > 0 && prng.chance(profile.lossProbability)) {
      this.#reportLost(from, to, message, "loss", epoch);
      return;
    }
    const bytes = this.#codec?.encode(message, epoch);
    const copies = profile.duplicationProbability > 0 && prng.chance(profile.duplicationProbability) ? 2 : 1;
    let original: FlightId | undefined;
    for (let copy = 0; copy < copies; copy++) {
      const late = profile.lateProbability > 0 && prng.chance(profile.lateProbability);
      const flight = this.#watched === undefined ? 0 : ++this.#flights;
      const { generation } = end;
      const parcel: Parcel = { from, to, generation, late, message, bytes, epoch, flight };
      let delay =
        profile.drawMs?.(prng) ??
        this.#latencyOf(from, to) + (profile.jitterMs > 0 ? prng.below(profile.jitterMs * 4) / 4 : 0);
      delay += (this.#distance.get(from) ?? 0) + (this.#distance.get(to) ?? 0);
      if (isReplicaReply(message)) delay += this.#grayness.get(from) ?? 0;
      if (delay === Infinity) {
        this.#watched?.watcher.sent(flight, from, to, message, Infinity, original, epoch);
        this.#watched?.watcher.lost(flight, "never");
        return;
      }
      if (late) delay += prng.below(profile.lateMsMax);
      else if (!profile.reordering && copy === 0 && !(this.#grayness.has(from) && isReplicaReply(message))) {
        const arrival = Math.max(end.arrival[lane], this.#now() + delay);
        end.arrival[lane] = arrival;
        delay = arrival - this.#now();
      }
      if (this.#watched !== undefined) {
        const dueAt = this.#now() + delay;
        this.#watched.inFlight.set(flight, { parcel, dueAt });
        this.#watched.watcher.sent(flight, from, to, message, dueAt, original, epoch);
        original ??= flight;
      }
      this.#host.schedule(delay, () => this.#arrive(parcel));
    }
  }

  /** Drops the message. False if it is not in flight. */
  dropFlight(flight: FlightId): boolean {
    if (this.#watched?.inFlight.has(flight) !== true) return false;
    this.#landed(flight, "dropped");
    return true;
  }

  /**
   * Delays the message by `byMs`; it then arrives on whatever link is up. False if it is not in flight or is held back.
   */
  delayFlight(flight: FlightId, byMs: Millis): boolean {
    const inFlight = this.#watched?.inFlight.get(flight);
    if (this.#watched === undefined || inFlight?.dueAt === undefined) return false;
    const parcel = { ...inFlight.parcel, late: true };
    const dueAt = inFlight.dueAt + byMs;
    this.#watched.inFlight.set(flight, { parcel, dueAt });
    this.#watched.watcher.goesOn(flight, dueAt);
    this.#host.schedule(dueAt - this.#now(), () => this.#arrive(parcel));
    return true;
  }

  /** Delivers the message twice, the copy a little later. False if it is not in flight or is held back. */
  duplicateFlight(flight: FlightId): boolean {
    const inFlight = this.#watched?.inFlight.get(flight);
    if (this.#watched === undefined || inFlight?.dueAt === undefined) return false;
    const parcel = { ...inFlight.parcel, flight: ++this.#flights };
    const dueAt = inFlight.dueAt + DUPLICATE_AFTER_MS;
    this.#watched.inFlight.set(parcel.flight, { parcel, dueAt });
    const { from, to, message, epoch } = parcel;
    this.#watched.watcher.sent(parcel.flight, from, to, message, dueAt, flight, epoch);
    this.#host.schedule(dueAt - this.#now(), () => this.#arrive(parcel));
    return true;
  }

  /** Called when a node crashes. The remote ends of its links notice later, or never. */
  nodeCrashed(node: NodeId): void {
    const peers = [...(this.#ends.get(node)?.keys() ?? [])];
    for (const end of this.#ends.get(node)?.values() ?? []) this.#discardQueued(end);
    this.#ends.delete(node);
    for (const peer of peers) this.#noticeLater(peer, node);
  }

  /** Called when a node shuts down cleanly. The remote ends of its links go down immediately. */
  nodeLeft(node: NodeId): void {
    const peers = [...(this.#ends.get(node)?.keys() ?? [])];
    for (const end of this.#ends.get(node)?.values() ?? []) this.#discardQueued(end);
    this.#ends.delete(node);
    for (const peer of peers) if (this.isLinked(peer, node)) this.#lose(peer, node);
  }

  /** The link breaks; both ends notice later, or never. */
  breakLink(a: NodeId, b: NodeId): void {
    const generation = ++this.#generation;
    for (const [near, far] of [
      [a, b],
      [b, a],
    ] as const) {
      const end = this.#ends.get(near)?.get(far);
      if (end === undefined) continue;
      // Each end gets a generation of its own, so that nothing sent by either side arrives any longer.
      this.#ends.get(near)!.set(far, { ...end, generation: near === a ? generation : -generation });
      this.#noticeLater(near, far);
    }
  }

  /** Partitions the network into these groups, plus one group of all remaining nodes. Replaces earlier cuts. */
  partition(groups: readonly (readonly NodeId[])[], nodes: readonly NodeId[]): void {
    const groupOf = new Map<NodeId, number>();
    groups.forEach((group, index) => group.forEach((node) => groupOf.set(node, index)));
    this.cutWhere(nodes, (from, to) => (groupOf.get(from) ?? -1) !== (groupOf.get(to) ?? -1));
  }

  /** Blocks messages from the muted nodes to the others, but not in the opposite direction. Replaces earlier cuts. */
  mute(muted: readonly NodeId[], nodes: readonly NodeId[]): void {
    this.cutWhere(nodes, (from, to) => muted.includes(from) && !muted.includes(to));
  }

  /** Blocks exactly the directions for which `isCut` returns true. Replaces earlier cuts. */
  cutWhere(nodes: readonly NodeId[], isCut: (from: NodeId, to: NodeId) => boolean): void {
    this.#cuts.clear();
    for (const from of nodes) for (const to of nodes) if (from !== to && isCut(from, to)) this.cutOneWay(from, to);
  }

  /** Heals all cuts, and delivers the messages that were queued behind them. */
  heal(): void {
    this.#cuts.clear();
    const stalled = this.#stalled;
    this.#stalled = [];
    for (const parcel of stalled) {
      const delay = draw(this.#prng, { min: 1, max: 200 });
      this.#continueDelivery(parcel, delay);
      this.#host.schedule(delay, () => this.#arrive(parcel));
    }
  }

  /** Multiplies the latency to and from this node by `factor`. A factor of 1 restores normal latency. */
  slow(node: NodeId, factor: number): void {
    if (factor === 1) this.#slowness.delete(node);
    else this.#slowness.set(node, factor);
  }

  slownessOf(node: NodeId): number {
    return this.#slowness.get(node) ?? 1;
  }

  /** Adds `delayMs` to every message to or from this node. A delay of 0 restores normal latency. */
  moveAway(node: NodeId, delayMs: Millis): void {
    if (delayMs === 0) this.#distance.delete(node);
    else this.#distance.set(node, delayMs);
  }

  distanceOf(node: NodeId): Millis {
    return this.#distance.get(node) ?? 0;
  }

  /**
   * Simulates a gray failure: the node's replies to replica requests arrive `delayMs` later, or never if that is
   * Infinity. All other messages arrive as usual. A delay of 0 ends the failure.
   */
  makeGray(node: NodeId, delayMs: Millis): void {
    if (delayMs === 0) this.#grayness.delete(node);
    else this.#grayness.set(node, delayMs);
  }

  grayMsOf(node: NodeId): Millis {
    return this.#grayness.get(node) ?? 0;
  }

  /** Blocks both directions between these two nodes, in addition to existing cuts. */
  cut(a: NodeId, b: NodeId): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Blocks the direction from `from` to `to`, in addition to existing cuts. */
  cutOneWay(from: NodeId, to: NodeId): void {
    let cut = this.#cuts.get(from);
    if (cut === undefined) this.#cuts.set(from, (cut = new Set<NodeId>()));
    cut.add(to);
    if (this.isLinked(from, to)) this.#noticeLater(from, to);
    if (this.isLinked(to, from)) this.#noticeLater(to, from);
  }

  /**
   * Holds back what `from` sends to `to` until `release`: everything, or only this kind and the kinds already
   * held back.
   */
  hold(from: NodeId, to: NodeId, kind?: Message["kind"]): void {
    const before = this.#held.get(`${from} ${to}`);
    const kinds = kind === undefined ? undefined : new Set([...(before?.kinds ?? []), kind]);
    this.#held.set(`${from} ${to}`, { kinds, parcels: before?.parcels ?? [] });
  }

  /** Drops the next `count` messages of this kind that `from` sends to `to`. */
  drop(from: NodeId, to: NodeId, kind: Message["kind"], count: number): void {
    this.#doomed.set(`${from} ${to} ${kind}`, count);
  }

  /** Delivers what was held back, on whatever link is up now. */
  release(from: NodeId, to: NodeId): void {
    const parcels = this.#held.get(`${from} ${to}`)?.parcels ?? [];
    this.#held.delete(`${from} ${to}`);
    for (const parcel of parcels) {
      const released = { ...parcel, late: true };
      this.#continueDelivery(released, 1);
      this.#host.schedule(1, () => this.#arrive(released));
    }
  }

  /** Reports a message that was lost before it left the sender. */
  #reportLost(from: NodeId, to: NodeId, message: Message, reason: LossReason, epoch: Epoch): void {
    if (this.#watched === undefined) return;
    const flight = ++this.#flights;
    this.#watched.watcher.sent(flight, from, to, message, Infinity, undefined, epoch);
    this.#watched.watcher.lost(flight, reason);
  }

  #continueDelivery(parcel: Parcel, delayMs: Millis): void {
    const inFlight = this.#watched?.inFlight.get(parcel.flight);
    if (this.#watched === undefined || inFlight === undefined) return;
    const dueAt = this.#now() + delayMs;
    this.#watched.inFlight.set(parcel.flight, { parcel, dueAt });
    this.#watched.watcher.goesOn(parcel.flight, dueAt);
  }

  #waits({ flight }: Parcel): void {
    const inFlight = this.#watched?.inFlight.get(flight);
    if (this.#watched === undefined || inFlight === undefined) return;
    inFlight.dueAt = undefined;
    this.#watched.watcher.waits(flight);
  }

  /** Reports that a message has arrived or was lost. */
  #landed(flight: FlightId, how: LossReason | "arrived" | "arrived late"): void {
    if (this.#watched?.inFlight.delete(flight) !== true) return;
    if (how === "arrived" || how === "arrived late") this.#watched.watcher.arrives(flight, how === "arrived late");
    else this.#watched.watcher.lost(flight, how);
  }

  #arrive(parcel: Parcel): void {
    const { from, to, flight } = parcel;
    // Ignore this parcel if the message was dropped in the meantime, perhaps while held back, or was delayed, in which
    // case another parcel has its flight id.
    if (flight > 0 && this.#watched?.inFlight.get(flight)?.parcel !== parcel) return;
    const { kind } = parcel.message;
    const held = this.#held.size === 0 ? undefined : this.#held.get(`${from} ${to}`);
    if (held !== undefined && (held.kinds === undefined || held.kinds.has(kind))) {
      if (held.parcels.length < STALLED_MAX) {
        held.parcels.push(parcel);
        this.#waits(parcel);
      } else this.#landed(flight, "full");
      return;
    }
    if (this.#doomed.size > 0) {
      const direction = `${from} ${to} ${kind}`;
      const doomed = this.#doomed.get(direction) ?? 0;
      if (doomed > 0) {
        this.#doomed.set(direction, doomed - 1);
        this.#landed(flight, "dropped");
        return;
      }
    }
    if (this.isCut(from, to)) {
      if (this.#stalled.length < STALLED_MAX && this.#prng.chance(this.profile.stallProbability)) {
        this.#stalled.push(parcel);
        this.#waits(parcel);
      } else this.#landed(flight, "cut");
      return;
    }
    const end = this.#ends.get(to)?.get(from);
    if (end === undefined || (!parcel.late && end.generation !== parcel.generation)) {
      this.#landed(flight, "dead-link");
      return;
    }
    this.#landed(flight, parcel.late ? "arrived late" : "arrived");
    const { bytes, epoch, message } = parcel;
    const parsed = bytes === undefined ? undefined : this.#codec?.decode(bytes, to);
    this.#host.received(to, from, parsed?.epoch ?? epoch, parsed?.message ?? message);
  }

  #refuses(node: NodeId, peer: NodeId): boolean {
    return !this.isLinked(node, peer) && this.#host.accepts?.(node, peer, this.linksOf(node)) === false;
  }

  #noticeLater(near: NodeId, far: NodeId): void {
    const generation = this.#generationOf(near, far);
    if (generation === undefined || this.#prng.chance(this.profile.unnoticedProbability)) return;
    this.#host.schedule(draw(this.#prng, this.profile.noticeMs), () => {
      if (this.#generationOf(near, far) !== generation) return;
      // A cut that healed before either end noticed has no effect, provided that the remote end is still up.
      const alive = this.#generationOf(far, near) === generation && !this.isCut(near, far) && !this.isCut(far, near);
      if (!alive) this.#lose(near, far);
    });
  }

  #generationOf(node: NodeId, peer: NodeId): number | undefined {
    return this.#ends.get(node)?.get(peer)?.generation;
  }

  #lose(node: NodeId, peer: NodeId): void {
    this.#discardQueued(this.#ends.get(node)?.get(peer));
    this.#ends.get(node)?.delete(peer);
    this.#host.lost(node, peer);
  }

  #latencyOf(from: NodeId, to: NodeId): Millis {
    let known = this.#latency.get(from);
    if (known === undefined) this.#latency.set(from, (known = new Map<NodeId, Millis>()));
    let latency = known.get(to);
    if (latency === undefined) known.set(to, (latency = draw(this.#prng, this.profile.latencyMs)));
    if (this.#slowness.size === 0) return latency;
    return latency * (this.#slowness.get(from) ?? 1) * (this.#slowness.get(to) ?? 1);
  }
}

function isReplicaReply({ kind }: Message): boolean {
  return kind === "replica-put-reply" || kind === "replica-get-reply";
}
