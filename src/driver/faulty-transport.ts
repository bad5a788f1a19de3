/**
 * Wraps a transport to inject the faults of a network, for demonstrations and tests.
 * - lost: all messages to muted peers, and a share of all other messages;
 * - caught: the next message of a kind to a peer is dropped, delayed or duplicated, once;
 * - late: messages wait for the added latency in both directions, in order.
 * Links and their heartbeats are not affected. Messages that wait for a link are lost with the link. The wrapped
 * transport makes the cuts itself, because they end links.
 *
 * Limits: CAUGHT_MAX messages to catch, and those of the delay line. A link that needs more room there is closed.
 */

import type { Lane } from "../core/protocol/effect.ts";
import type { Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { Message } from "../core/protocol/message.ts";
import { decodeMessage } from "../wire/codec.ts";
import { DelayLine } from "./delay-line.ts";
import type { Clock, Transport, TransportHandlers } from "./ports.ts";

export const CAUGHT_MAX = 64;

/** What happens to the next message of a kind to a peer. */
export interface MessageFault {
  readonly to: NodeId;
  readonly kind: Message["kind"];
  readonly how: "drop" | "delay" | "duplicate";
  /** The length of a delay. Later messages may overtake the delayed one. */
  readonly byMs: Millis;
}

export class FaultyTransport implements Transport {
  readonly borrowsBytes = true;
  readonly #transport: Transport;
  readonly #random: (bytes: number) => Uint8Array;
  readonly #onCaught: (fault: MessageFault, message: Message) => void;
  /** One line for each peer and lane, one for what a peer sends, and one for each message that is delayed alone. */
  readonly #late: DelayLine<string>;
  muted: readonly NodeId[] = [];
  /** How many of a thousand messages are lost, 0 to 1,000. */
  perMilleLost = 0;
  /** The added latency in each direction. A change does not affect messages that already wait. */
  latencyMs: Millis = 0;
  /** Up to CAUGHT_MAX faults. A message meets the first one that fits it, which is then removed. */
  toCatch: readonly MessageFault[] = [];
  #delayed = 0;

  constructor(
    transport: Transport,
    random: (bytes: number) => Uint8Array,
    clock: Clock,
    onCaught: (fault: MessageFault, message: Message) => void,
  ) {
    this.#transport = transport;
    this.#random = random;
    this.#onCaught = onCaught;
    this.#late = new DelayLine(clock);
  }

  open(handlers: TransportHandlers): Promise<void> {
    return this.#transport.open({
      connected: (peer, link) => handlers.connected(peer, link),
      lost: (peer, reason) => {
        this.#drop(peer);
        handlers.lost(peer, reason);
      },
      received: (peer, bytes) => {
        if (this.#isPrompt) return handlers.received(peer, bytes);
        this.#putOff(peer, "received", bytes, () => handlers.received(peer, bytes));
      },
      refused: (error, peer) => handlers.refused(error, peer),
      seedChanged: () => handlers.seedChanged?.(),
    });
  }

  connect: Transport["connect"] = (peer, ifPresent) => this.#transport.connect(peer, ifPresent);

  disconnect(peer: NodeId): void {
    this.#drop(peer);
    this.#transport.disconnect(peer);
  }

  send(peer: NodeId, lent: Uint8Array, lane: Lane): void {
    if (this.muted.includes(peer)) return;
    const isSound = this.#isPrompt && this.toCatch.length === 0 && this.perMilleLost <= 0;
    if (isSound && this.#transport.borrowsBytes === true) return this.#transport.send(peer, lent, lane);
    const bytes = new Uint8Array(lent);
    const goOn = (): void => this.#transport.send(peer, bytes, lane);
    const fault = this.#caught(peer, bytes);
    if (fault?.how === "drop" || this.#loses()) return;
    if (fault?.how === "delay") this.#putOff(peer, `apart ${++this.#delayed}`, bytes, goOn, fault.byMs);
    else this.#putOff(peer, lane, bytes, goOn);
    if (fault?.how === "duplicate") this.#putOff(peer, lane, bytes, goOn);
  }

  close(): Promise<void> {
    this.#late.dropThose(() => true);
    return this.#transport.close();
  }

  get #isPrompt(): boolean {
    return this.latencyMs <= 0 && this.#late.isEmpty;
  }

  #putOff(peer: NodeId, line: string, bytes: Uint8Array, goOn: () => void, moreMs: Millis = 0): void {
    if (!this.#late.put(`${peer} ${line}`, this.latencyMs + moreMs, bytes.length, goOn)) this.disconnect(peer);
  }

  #drop(peer: NodeId): void {
    this.#late.dropThose((line) => line.startsWith(peer));
  }

  /** Finds and removes the fault that this message meets. Decodes the message only if there is a fault for the peer. */
  #caught(peer: NodeId, bytes: Uint8Array): MessageFault | undefined {
    if (this.toCatch.every(({ to }) => to !== peer)) return undefined;
    const { message } = decodeMessage(bytes);
    const fault = this.toCatch.find(({ to, kind }) => to === peer && kind === message.kind);
    if (fault === undefined) return undefined;
    this.toCatch = this.toCatch.filter((each) => each !== fault);
    this.#onCaught(fault, message);
    return fault;
  }

  #loses(): boolean {
    if (this.perMilleLost <= 0) return false;
    const [high = 0, low = 0] = this.#random(2);
    return high * 256 + low < (this.perMilleLost * 65_536) / 1_000;
  }
}
