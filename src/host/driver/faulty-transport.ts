/**
 * A transport wrapper that injects network faults, for demonstrations and tests.
 * - Loss: all messages to muted peers are dropped, and a configurable fraction of all other messages.
 * - One-shot faults: the next message of a given kind to a given peer is dropped, delayed or duplicated.
 * - Latency: messages are delayed in both directions, and keep their order.
 * Links and their heartbeats are not affected. Delayed messages are lost if their link closes. Network partitions are
 * implemented by the wrapped transport, because they close links.
 *
 * Limits: CAUGHT_MAX one-shot faults, and the delay line's limit. A link that exceeds the latter is closed.
 */

import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import type { Codec } from "../wire/message-encoding.ts";
import { DelayLine } from "./delay-line.ts";
import type { Clock, Transport, TransportHandlers } from "./ports.ts";

export const CAUGHT_MAX = 64;

/** A one-shot fault, applied to the next message of the given kind that is sent to the given peer. */
export interface MessageFault {
  readonly to: NodeId;
  readonly kind: Message["kind"];
  readonly how: "drop" | "delay" | "duplicate";
  /** The delay, if `how` is "delay". Later messages may overtake the delayed message. */
  readonly byMs: Millis;
}

export class FaultyTransport implements Transport {
  readonly borrowsBytes = true;
  readonly #transport: Transport;
  readonly #random: (bytes: number) => Uint8Array;
  readonly #decode: Codec["decodeMessage"];
  readonly #onCaught: (fault: MessageFault, message: Message) => void;
  /** Has one line per peer and outgoing lane, one per peer for incoming messages, and one per "delay" fault. */
  readonly #delayLine: DelayLine<string>;
  muted: readonly NodeId[] = [];
  /** How many of a thousand messages are lost, 0 to 1,000. */
  perMilleLost = 0;
  /** The added latency in each direction. Changing it does not affect messages that are already queued. */
  latencyMs: Millis = 0;
  /** Up to CAUGHT_MAX one-shot faults. The first fault that matches a message is applied and then removed. */
  toCatch: readonly MessageFault[] = [];
  #delayed = 0;

  constructor(
    transport: Transport,
    random: (bytes: number) => Uint8Array,
    clock: Clock,
    decode: Codec["decodeMessage"],
    onCaught: (fault: MessageFault, message: Message) => void,
  ) {
    this.#transport = transport;
    this.#random = random;
    this.#decode = decode;
    this.#onCaught = onCaught;
    this.#delayLine = new DelayLine(clock);
  }

  open(handlers: TransportHandlers): Promise<void> {
    return this.#transport.open({
      connected: (peer, link) => handlers.connected(peer, link),
      lost: (peer, reason) => {
        this.#drop(peer);
        handlers.lost(peer, reason);
      },
      received: (peer, bytes) => {
        if (this.#hasNoDelay) return handlers.received(peer, bytes);
        this.#delay(peer, "received", bytes, () => handlers.received(peer, bytes));
      },
      progressed: (peer, progress) => handlers.progressed?.(peer, progress),
      refused: (error, peer) => handlers.refused(error, peer),
      moved: (peer, kind) => handlers.moved?.(peer, kind),
      cut: (peer, isCut) => handlers.cut?.(peer, isCut),
      seedChanged: () => handlers.seedChanged?.(),
    });
  }

  get servers(): Transport["servers"] {
    return this.#transport.servers;
  }

  connect: Transport["connect"] = (peer, ifPresent) => this.#transport.connect(peer, ifPresent);

  setAdmitted(guest: NodeId, isAdmitted: boolean): void {
    this.#transport.setAdmitted?.(guest, isAdmitted);
  }

  disconnect(peer: NodeId): void {
    this.#drop(peer);
    this.#transport.disconnect(peer);
  }

  send(peer: NodeId, lent: Uint8Array, lane: Lane, stream?: string): void {
    if (this.muted.includes(peer)) return;
    const isFaultless = this.#hasNoDelay && this.toCatch.length === 0 && this.perMilleLost <= 0;
    if (isFaultless && this.#transport.borrowsBytes === true) return this.#transport.send(peer, lent, lane, stream);
    const bytes = new Uint8Array(lent);
    const deliver = (): void => this.#transport.send(peer, bytes, lane, stream);
    const fault = this.#caught(peer, bytes);
    if (fault?.how === "drop" || this.#loses()) return;
    if (fault?.how === "delay") this.#delay(peer, `apart ${++this.#delayed}`, bytes, deliver, fault.byMs);
    else this.#delay(peer, lane, bytes, deliver);
    if (fault?.how === "duplicate") this.#delay(peer, lane, bytes, deliver);
  }

  close(): Promise<void> {
    this.#delayLine.dropWhere(() => true);
    return this.#transport.close();
  }

  get #hasNoDelay(): boolean {
    return this.latencyMs <= 0 && this.#delayLine.isEmpty;
  }

  #delay(peer: NodeId, line: string, bytes: Uint8Array, deliver: () => void, moreMs: Millis = 0): void {
    if (!this.#delayLine.put(`${peer} ${line}`, this.latencyMs + moreMs, bytes.length, deliver)) this.disconnect(peer);
  }

  #drop(peer: NodeId): void {
    this.#delayLine.dropWhere((line) => line.startsWith(peer));
  }

  /** Finds and removes the first fault matching this message. Decodes the message only if the peer has a fault. */
  #caught(peer: NodeId, bytes: Uint8Array): MessageFault | undefined {
    if (this.toCatch.every(({ to }) => to !== peer)) return undefined;
    const { message } = this.#decode(bytes);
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
