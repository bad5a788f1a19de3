/**
 * An in-process transport, for tests and for clusters within one page. Both ends run a real link, with frames,
 * encryption, handshake, lanes and heartbeats. Only the channel between them is replaced by an in-memory queue.
 *
 * An incoming dial replaces the existing link to that peer, because the peer would not dial if it still had a link. If
 * both sides dial simultaneously, the dial that arrives first wins. Limits: MEMBERS_MAX links to guests and as many
 * to other nodes; further links are neither dialled nor accepted.
 */

import { assert } from "../../base/assert.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import { OversizedError } from "../../base/errors.ts";
import { MEMBERS_MAX, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { FRAME_BYTES_MAX } from "../wire/frame.ts";
import { LARGE_MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { NONCE_BYTES, type Role } from "../wire/handshake.ts";
import type { LinkOptions } from "../wire/link.ts";
import { type Credentials, GuestLinks } from "./guest-links.ts";
import { type FrameChannel, LinkRunner, TurnFlusher } from "./link-runner.ts";
import { type LineSpeed, MemoryLine } from "./memory-line.ts";
import type { Clock, Transport, TransportHandlers } from "./ports.ts";

/** One end of an ordered channel. Frames sent before it closed are still delivered. */
class ChannelEnd implements FrameChannel {
  readonly #hub: MemoryHub;
  readonly from: NodeId;
  readonly to: NodeId;
  /** The deliveries in flight to the other end, in order. Each function delivers one frame or dial. */
  readonly deliveries: (() => void)[] = [];
  other: ChannelEnd | undefined;
  runner: LinkRunner | undefined;
  isClosed = false;
  bufferedBytes = 0;

  constructor(hub: MemoryHub, from: NodeId, to: NodeId) {
    this.#hub = hub;
    this.from = from;
    this.to = to;
  }

  send(delivery: () => void, bytes = 0): void {
    this.deliveries.push(delivery);
    this.#hub.cross(this, bytes);
  }

  put(frame: Uint8Array): void {
    const { lines } = this.#hub;
    // A sender cannot see what waits for a slow line.
    const visible = lines.has(this.from) || lines.has(this.to) ? 0 : frame.length;
    this.bufferedBytes += visible;
    this.send(() => {
      this.bufferedBytes -= visible;
      this.other?.runner?.receive(frame);
      this.runner?.drained();
    }, frame.length);
  }

  close(): void {
    this.isClosed = true;
  }
}

/**
 * Connects memory transports. Node ids are unique within a hub. Several clusters can share a hub, because the handshake
 * keeps them apart.
 */
export class MemoryHub {
  /** Runs a task later, in order with the deliveries. */
  readonly schedule: (task: () => void) => void;
  readonly transports = new Map<NodeId, MemoryTransport>();
  /** The lines of the nodes that are or were throttled. Several nodes on one device may be given the same line. */
  readonly lines = new Map<NodeId, MemoryLine>();
  readonly #cuts = new Set<string>();
  /** The channel ends blocked by a network partition, listed once per blocked delivery. */
  readonly #stuck: ChannelEnd[] = [];

  /**
   * `schedule` runs each delivery and the end of each turn later, in order: by default as a microtask. A test
   * passes its own queue, or `(task) => clock.after(delayMs, task)` for a network with latency.
   */
  constructor(schedule: (task: () => void) => void = (task) => queueMicrotask(task)) {
    this.schedule = schedule;
  }

  /** Partitions the two nodes from each other, in both directions. Neither node is notified, and frames are queued. */
  cut(a: NodeId, b: NodeId): void {
    this.#cuts.add(`${a} ${b}`).add(`${b} ${a}`);
  }

  /** Heals all network partitions. Queued frames are delivered if their link still exists. */
  heal(): void {
    this.#cuts.clear();
    for (const end of this.#stuck.splice(0)) this.#carry(end);
  }

  /** Slows a node's line down, or restores it if `speed` is null. The returned line counts its bytes. */
  throttle(node: NodeId, speed: LineSpeed | null, clock: Clock): MemoryLine {
    const line = this.lines.get(node) ?? new MemoryLine(clock);
    line.speed = speed ?? {};
    this.lines.set(node, line);
    return line;
  }

  /** For transports: opens a channel to a node of this hub. */
  dial(from: NodeId, to: NodeId): ChannelEnd {
    const near = new ChannelEnd(this, from, to);
    const far = new ChannelEnd(this, to, from);
    [near.other, far.other] = [far, near];
    near.send(() => {
      // The dial may have been abandoned while a network partition blocked it.
      if (!near.isClosed) this.transports.get(to)?.accept(far);
    });
    return near;
  }

  /** For channels: schedules one more delivery from this end, once its bytes have crossed the lines of both nodes. */
  cross(end: ChannelEnd, bytes: number): void {
    const [near, far] = [this.lines.get(end.from), this.lines.get(end.to)];
    const arrive = (): void => this.#carry(end);
    if (near === far) return arrive();
    const descend = far === undefined ? arrive : (): void => far.down.carry(bytes, arrive);
    if (near === undefined) descend();
    else near.up.carry(bytes, descend);
  }

  #carry(end: ChannelEnd): void {
    this.schedule(() => {
      if (this.#cuts.has(`${end.from} ${end.to}`)) this.#stuck.push(end);
      else end.deliveries.shift()?.();
    });
  }
}

export interface MemoryTransportOptions extends Credentials, Pick<LinkOptions, "protocol"> {
  readonly clock: Clock;
  /** Returns random bytes; in tests from a seeded generator. */
  readonly random: (bytes: number) => Uint8Array;
}

interface Session {
  readonly runner: LinkRunner;
  isUp: boolean;
}

export class MemoryTransport implements Transport {
  readonly borrowsBytes = true;
  readonly #hub: MemoryHub;
  readonly #options: MemoryTransportOptions;
  readonly #flusher: TurnFlusher;
  readonly #guests: GuestLinks;
  readonly #sessions = new Map<NodeId, Session>();
  #handlers: TransportHandlers | undefined;

  constructor(hub: MemoryHub, options: MemoryTransportOptions) {
    this.#hub = hub;
    this.#options = options;
    this.#flusher = new TurnFlusher(hub.schedule);
    this.#guests = new GuestLinks(options);
  }

  async open(handlers: TransportHandlers): Promise<void> {
    const { self } = this.#options;
    assert(!this.#hub.transports.has(self), `node ${self} is on this hub already`);
    this.#hub.transports.set(self, this);
    this.#handlers = handlers;
  }

  connect(peer: NodeId): void {
    const { self } = this.#options;
    if (this.#handlers === undefined || peer === self || !this.#hub.transports.has(peer)) return;
    if (this.#sessions.has(peer) || !this.#accepts(peer)) return;
    this.#begin(peer, "initiator", this.#hub.dial(self, peer));
  }

  disconnect(peer: NodeId): void {
    this.#drop(peer, "disconnected");
  }

  send(peer: NodeId, bytes: Uint8Array, lane: Lane, stream?: string): void {
    const session = this.#sessions.get(peer);
    if (session?.isUp !== true) return;
    if (bytes.length > LARGE_MESSAGE_BYTES_MAX) {
      const error = new OversizedError(
        `A message of ${bytes.length} bytes is over the limit of ${LARGE_MESSAGE_BYTES_MAX}. It was not sent; ` +
          "the link and the stored data are unchanged. Reconcile siblings, or split the value.",
      );
      this.#hub.schedule(() => this.#handlers?.refused(error, peer));
      // A link must never silently skip a message, so close it if the peer has left too much unread.
    } else if (!session.runner.send(bytes, lane, stream)) this.#drop(peer, `the ${lane} queue is full`);
  }

  async close(): Promise<void> {
    const handlers = this.#handlers;
    if (handlers === undefined) return;
    this.#hub.transports.delete(this.#options.self);
    // The node's last messages are still queued.
    for (const { runner } of [...this.#sessions.values()]) runner.flush();
    for (const peer of [...this.#sessions.keys()]) if (this.#end(peer, "closed")) handlers.lost(peer, "closed");
    this.#handlers = undefined;
  }

  /** For the hub: another node has dialled this one. */
  accept(end: ChannelEnd): void {
    const peer = end.to;
    if (!this.#sessions.has(peer) && !this.#accepts(peer)) return;
    const reason = "replaced by a new link";
    if (this.#end(peer, reason)) this.#handlers?.lost(peer, reason);
    this.#begin(peer, "responder", end);
  }

  #accepts(peer: NodeId): boolean {
    if (isGuestId(peer) && isGuestId(this.#options.self)) return false;
    return [...this.#sessions.keys()].filter((other) => isGuestId(other) === isGuestId(peer)).length < MEMBERS_MAX;
  }

  #begin(peer: NodeId, role: Role, end: ChannelEnd): void {
    const { clock, random, ...options } = this.#options;
    const link = { ...options, peer, role, nonce: random(NONCE_BYTES), binding: undefined, guests: this.#guests };
    end.runner = new LinkRunner({ ...link, frameBytesMax: FRAME_BYTES_MAX }, end, clock, this.#flusher, {
      up: (_, guest) => {
        session.isUp = true;
        this.#handlers?.connected(peer, { kind: "memory", ...(guest && { guest }) });
      },
      message: (bytes) => this.#handlers?.received(peer, bytes),
      progressed: (progress) => this.#handlers?.progressed?.(peer, progress),
      closed: (reason, error) => {
        this.#sessions.delete(peer);
        if (session.isUp) this.#handlers?.lost(peer, reason);
        if (error !== undefined) this.#handlers?.refused(error, peer);
      },
    });
    const session: Session = { runner: end.runner, isUp: false };
    this.#sessions.set(peer, session);
  }

  /** Ends a link and reports the loss asynchronously, because the host may be in the middle of a step. */
  #drop(peer: NodeId, reason: string): void {
    if (this.#end(peer, reason)) this.#hub.schedule(() => this.#handlers?.lost(peer, reason));
  }

  /** Ends a link with a goodbye frame. Returns true if the caller must report `lost` to the host. */
  #end(peer: NodeId, reason: string): boolean {
    const session = this.#sessions.get(peer);
    this.#sessions.delete(peer);
    session?.runner.close(reason);
    return session?.isUp === true;
  }
}
