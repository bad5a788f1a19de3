/**
 * Links on virtual time, with round trips, a bandwidth, and silences that nobody is told of. They carry whole messages
 * and verify grants, but have no handshake or frames, whose cryptography would take most of a seed's time.
 * With the workload "lines", they are paced and report progress as the simulator's links do (`sim/world/lines.ts`).
 */

import type { Prng } from "../../../base/prng.ts";
import { isGuestId, personIn } from "../../../core/dynamo/protocol/person.ts";
import type { Lane } from "../../../core/dynamo/protocol/effect.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock, TransportHandlers } from "../../../host/driver/ports.ts";
import { Lines, OVERHEAD_BYTES, Pipe, type Rate } from "../../world/lines.ts";
import type { StoreTransport } from "../../../client/store/parts.ts";
import { type GrantIssuer, passOf } from "../../../host/wire/grant.ts";
import { KnownVisits } from "../../../host/wire/known-visits.ts";
import { ANSWER_MS_MAX, PING_AFTER_MS, SILENT_AFTER_MS } from "../../../host/wire/link.ts";
import type { SignalingRoom } from "./signaling-room.ts";

const REDIAL_MS: Millis = 1_000;
const GREETED_MAX = 3;

/** One computer's connection to all others. */
export class Line {
  /** With "incoming", requests still leave the computer, but their replies do not arrive. */
  silence: "none" | "both" | "incoming" = "none";
  /** True during a silence that the operating system knows of, so that the signaling socket fails at once. */
  isUnplugged = false;
  /** A silence of the links to other computers alone, while the signaling socket works. */
  linkSilence: "none" | "both" | "incoming" | "outgoing" = "none";
  /** Computers on different sides of a partition cannot link. */
  side = 0;
  latencyMs: Millis = 1;
  /** A rate for each lane of each link, without progress reports. `Network.setRate` is the realistic one. */
  bytesPerMs = Infinity;
  /** If set, a firewall lets this computer link only to that node. */
  onlyPeer: NodeId | undefined;
}

export interface Endpoint {
  readonly self: NodeId;
  readonly line: Line;
  readonly grant?: (() => string) | undefined;
}

/** One end of a link. */
class End {
  readonly owner: VirtualTransport;
  other!: End;
  isOpen = true;
  /** What this end has sent, and a silence holds back. */
  readonly held: (() => void)[] = [];
  readonly busyUntil = new Map<Lane, Millis>();
  readonly arrivals = new Map<Lane, Millis>();
  pipe: Pipe<Line> | undefined;
  closedAt: Millis = Infinity;
  cancelTimeout: (() => void) | undefined;

  constructor(owner: VirtualTransport) {
    this.owner = owner;
  }
}

const sends = ({ silence, linkSilence }: Line): boolean =>
  silence !== "both" && (linkSilence === "none" || linkSilence === "incoming");
const receives = ({ silence, linkSilence }: Line): boolean =>
  silence === "none" && (linkSilence === "none" || linkSilence === "outgoing");
const passes = (from: Line, to: Line): boolean => from === to || (from.side === to.side && sends(from) && receives(to));
const isClear = (a: Line, b: Line): boolean => passes(a, b) && passes(b, a);
const allows = (a: Endpoint, b: Endpoint): boolean => a.line === b.line || (a.line.onlyPeer ?? b.self) === b.self;

export class Network {
  readonly clock: Clock;
  readonly seed: NodeId;
  readonly transports = new Map<NodeId, VirtualTransport>();
  /** Once a line has a rate, this is told of each message that is handed to a link between two computers. */
  meter: ((from: Endpoint, to: Endpoint, message: Uint8Array, bytes: number) => void) | undefined;
  /** Told when a node gives up a link. */
  onDisconnect: ((node: NodeId, peer: NodeId) => void) | undefined;
  /** Told when a line has changed, and when a node has started or stopped. */
  onChange: (() => void) | undefined;
  /** Set if there is no keeping server. */
  room: SignalingRoom | undefined;
  /**
   * The keeping servers that pages report as their signaling servers. Without them or a room, `seedState` is "none".
   */
  readonly signalingNodes = new Set<NodeId>();
  #lines: Lines<Line> | undefined;
  readonly #issuer: GrantIssuer;
  readonly #prng: Prng;
  readonly #dials = new Set<string>();
  readonly #holding = new Set<End>();

  constructor(clock: Clock, seed: NodeId, issuer: GrantIssuer, prng: Prng) {
    this.clock = clock;
    this.seed = seed;
    this.#issuer = issuer;
    this.#prng = prng;
  }

  setSilence(line: Line, silence: Line["silence"]): void {
    line.silence = silence;
    line.isUnplugged &&= silence !== "none";
    this.applyLines();
  }

  /** Delivers what can pass again, and lets the links time out that have become silent. */
  applyLines(): void {
    this.onChange?.();
    for (const end of this.#holding) {
      if (!passes(end.owner.line, end.other.owner.line)) continue;
      this.#holding.delete(end);
      // The operating system only sometimes retransmits for a socket that its page has closed.
      const isRetransmitted = end.isOpen || this.#prng.chance(0.25);
      for (const deliver of end.held.splice(0)) if (isRetransmitted) deliver();
      if (!end.isOpen) this.#lose(end.other, "closed by the peer");
    }
    for (const { ends } of this.transports.values()) for (const end of ends.values()) this.#watch(end);
  }

  /** Ends a silence without delivering what it has held back. */
  drop(line: Line): void {
    for (const end of this.#holding) if (end.owner.line === line || end.other.owner.line === line) end.held.length = 0;
    this.setSilence(line, "none");
  }

  dial(from: VirtualTransport, peer: NodeId): void {
    const to = this.transports.get(peer);
    const pair = [from.self, peer].sort().join();
    if (to === undefined || to === from || from.ends.has(peer) || this.#dials.has(pair)) return;
    if (!isClear(from.line, to.line) || !allows(from, to) || !allows(to, from)) return;
    if (isGuestId(from.self) && isGuestId(peer)) return;
    const isSignaled = from.seedState === "connected" && to.seedState === "connected";
    if (this.room !== undefined && from.line !== to.line && !isSignaled) return;
    this.#dials.add(pair);
    this.clock.after(4 * this.#latency(from, to), () => {
      this.#dials.delete(pair);
      if (from.handlers === undefined || to.handlers === undefined || !isClear(from.line, to.line)) return;
      const [near, far] = [new End(from), new End(to)];
      [near.other, far.other] = [far, near];
      for (const end of [far, near]) {
        const { owner } = end;
        const before = owner.ends.get(end.other.owner.self);
        if (before !== undefined) this.#lose(before, "replaced by a new link");
        owner.ends.set(end.other.owner.self, end);
      }
      for (const { owner, other } of [far, near]) {
        const { self, grant } = other.owner;
        const guest = grant && passOf(this.#issuer, grant(), personIn(self)!);
        owner.handlers?.connected(self, { kind: "memory", ...(guest && { guest }) });
        if (this.signalingNodes.has(self)) owner.handlers?.seedChanged?.();
      }
    });
  }

  setRate(line: Line, rate: Rate): void {
    const { clock } = this;
    this.#lines ??= new Lines(
      () => clock.now(),
      (delayMs, run) => void clock.after(delayMs, run),
    );
    this.#lines.setRate(line, rate);
  }

  /** The bytes that wait for a slow line. */
  get queuedBytes(): number {
    return this.#lines?.queuedBytes ?? 0;
  }

  send(end: End, bytes: Uint8Array, lane: Lane, stream: string | undefined): void {
    const [from, to] = [end.owner, end.other.owner];
    if (this.#lines === undefined || from.line === to.line) return this.#launch(end, bytes, lane);
    this.meter?.(from, to, bytes, bytes.length + OVERHEAD_BYTES);
    const done = (hasLeft: boolean): void => void (hasLeft && this.#launch(end, bytes, lane));
    this.#lines.send(this.#pipeOf(end), { bytes: bytes.length, lane, stream, done });
  }

  #pipeOf(end: End): Pipe<Line> {
    const [from, to] = [end.owner, end.other.owner];
    return (end.pipe ??= new Pipe({
      from: from.line,
      to: to.line,
      isClear: () => end.other.isOpen && isClear(from.line, to.line),
      back: () => this.#pipeOf(end.other),
      progressed: (progress) => void (end.isOpen && from.handlers?.progressed?.(to.self, progress)),
    }));
  }

  #launch(end: End, bytes: Uint8Array, lane: Lane): void {
    const [from, to] = [end.owner, end.other.owner];
    const bytesPerMs = from.line === to.line ? Infinity : Math.min(from.line.bytesPerMs, to.line.bytesPerMs);
    // Each lane has its own queue, so a small message can overtake a large one.
    const sentAt = Math.max(this.clock.now(), end.busyUntil.get(lane) ?? 0) + Math.floor(bytes.length / bytesPerMs);
    end.busyUntil.set(lane, sentAt);
    // A lane keeps its order when the latency drops.
    const arrivesAt = Math.max(sentAt + this.#latency(from, to), end.arrivals.get(lane) ?? 0);
    end.arrivals.set(lane, arrivesAt);
    this.#carry(end, arrivesAt, () => {
      // A page that is gone does not finish sending a large message.
      if (!end.other.isOpen || sentAt > end.closedAt) return;
      to.receivedBytes += bytes.length;
      to.handlers?.received(from.self, bytes);
    });
  }

  /** Closes one end. The other end is told, unless a silence holds the news back. */
  close(end: End): void {
    if (end.pipe !== undefined) this.#lines?.close(end.pipe);
    end.isOpen = false;
    end.cancelTimeout?.();
    end.owner.ends.delete(end.other.owner.self);
    end.closedAt = this.clock.now();
    const arrivesAt = end.closedAt + this.#latency(end.owner, end.other.owner);
    this.#carry(end, arrivesAt, () => this.#lose(end.other, "closed by the peer"));
  }

  #carry(end: End, arrivesAt: Millis, deliver: () => void): void {
    this.clock.after(arrivesAt - this.clock.now(), () => {
      if (passes(end.owner.line, end.other.owner.line)) return deliver();
      end.held.push(deliver);
      this.#holding.add(end);
    });
  }

  #watch(end: End): void {
    if (isClear(end.owner.line, end.other.owner.line)) {
      end.cancelTimeout?.();
      end.cancelTimeout = undefined;
      return;
    }
    // A link that carries nothing notices the silence only after its own ping.
    const ms = this.#prng.chance(0.75) ? SILENT_AFTER_MS : PING_AFTER_MS + ANSWER_MS_MAX;
    end.cancelTimeout ??= this.clock.after(ms, () => this.#lose(end, "silent"));
  }

  #lose(end: End, reason: string): void {
    if (!end.isOpen) return;
    this.close(end);
    end.owner.handlers?.lost(end.other.owner.self, reason);
    if (this.signalingNodes.has(end.other.owner.self)) end.owner.handlers?.seedChanged?.();
  }

  #latency(a: Endpoint, b: Endpoint): Millis {
    return a.line === b.line ? 1 : a.line.latencyMs + b.line.latencyMs;
  }
}

export class VirtualTransport implements StoreTransport, Endpoint {
  readonly self: NodeId;
  readonly line: Line;
  readonly grant: Endpoint["grant"];
  readonly isLight: boolean;
  readonly ends = new Map<NodeId, End>();
  handlers: TransportHandlers | undefined;
  receivedBytes = 0;
  readonly knownVisits = new KnownVisits(() => this.#network.clock.now());
  readonly #network: Network;
  /** The peers to dial as soon as the room lists them. */
  readonly #wanted = new Set<NodeId>();
  #inRoom: readonly NodeId[] | undefined;
  #leaveRoom: (() => void) | undefined;

  constructor(network: Network, { self, line, grant }: Endpoint, isLight = false) {
    this.isLight = isLight;
    this.#network = network;
    this.self = self;
    this.line = line;
    this.grant = grant;
  }

  get seedState(): StoreTransport["seedState"] {
    const { room, signalingNodes } = this.#network;
    if (room === undefined && (signalingNodes.size === 0 || signalingNodes.has(this.self))) return "none";
    return (this.#inRoom ?? this.seedNode) === undefined ? "connecting" : "connected";
  }

  /** A page's link to a keeping server is also its signaling socket. */
  get seedNode(): NodeId | undefined {
    return [...this.#network.signalingNodes].find((node) => this.ends.has(node));
  }

  get present(): readonly NodeId[] {
    const { seedState, seedNode } = this;
    if (seedState === "none") return [this.#network.seed];
    if (seedNode === undefined) return this.#inRoom ?? [];
    return [...this.ends.get(seedNode)!.other.owner.ends.keys()].filter(
      (node) => node !== this.self && !isGuestId(node),
    );
  }

  get visits(): StoreTransport["visits"] {
    return this.#network.room && this.knownVisits.current;
  }

  onVisits(): void {
    this.handlers?.seedChanged?.();
  }

  onRoom(present: readonly NodeId[] | undefined): void {
    const before = this.#inRoom;
    this.#inRoom = present;
    for (const node of present ?? [])
      if (this.#network.transports.get(node)?.seedState === "connected" && this.#wanted.delete(node))
        this.connect(node);
    if (String(before) !== String(present)) this.#greet();
    if ((before === undefined) !== (present === undefined)) this.handlers?.seedChanged?.();
  }

  async open(handlers: TransportHandlers): Promise<void> {
    this.handlers = handlers;
    this.#network.transports.set(this.self, this);
    this.#network.onChange?.();
    this.#leaveRoom = this.#network.room?.enter(this);
    this.#dialSeed();
  }

  connect(peer: NodeId, ifPresent = false): void {
    if (this.handlers === undefined) return;
    if (this.#network.room !== undefined && !ifPresent && !this.present.includes(peer)) this.#wanted.add(peer);
    this.#network.dial(this, peer);
  }

  disconnect(peer: NodeId): void {
    const end = this.ends.get(peer);
    if (end === undefined) return;
    this.#network.onDisconnect?.(this.self, peer);
    this.#network.close(end);
    // The node may be in the middle of a step.
    queueMicrotask(() => this.handlers?.lost(peer, "disconnected"));
  }

  send(peer: NodeId, bytes: Uint8Array, lane: Lane, stream?: string): void {
    const end = this.ends.get(peer);
    if (end !== undefined) this.#network.send(end, bytes, lane, stream);
  }

  async close(): Promise<void> {
    if (this.handlers === undefined) return;
    this.handlers = undefined;
    this.#network.transports.delete(this.self);
    this.#network.onChange?.();
    this.#leaveRoom?.();
    for (const end of [...this.ends.values()]) this.#network.close(end);
  }

  setCut(): void {}
  setServerCut(): void {}

  /** As in a real tab, only a node without any link turns to the nodes in the room by itself. */
  #greet(): void {
    if (this.ends.size === 0) for (const node of this.present.slice(0, GREETED_MAX)) this.connect(node);
  }

  /** A page keeps trying to reach its server. The node dials the other members by itself. */
  #dialSeed(): void {
    const { room, seed } = this.#network;
    if (this.handlers === undefined || (room === undefined && this.self === seed)) return;
    if (room === undefined) this.connect(seed);
    else this.#greet();
    this.#network.clock.after(REDIAL_MS, () => this.#dialSeed());
  }
}
